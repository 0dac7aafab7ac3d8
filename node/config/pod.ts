/**
 * Decides how a member in a pod of a StatefulSet starts. The decision depends only on the disk, and
 * on two mounted ConfigMaps that the operator writes. It needs no network lookups, and no probe or
 * lifecycle hook takes part in it.
 */

import { hexDigits, unseenEpoch } from '../../lib/wire/ids.ts'
import { classifyDisk } from './pod-disk.ts'
import { findForeignNamespace } from './pod-domain.ts'
import {
  isFirstStart,
  isMigrating,
  lineValueForId,
  type PodDisk,
  type PodEnvironment,
  savedMembersFile,
  uidOfClusterBeingCreated,
} from './pod-facts.ts'
import { parseProperties, printProperty } from './properties.ts'

const QUORUM_PORT = 2888
const ELECTION_PORT = 3888
const CLIENT_PORT = 2181

export type PodStart =
  | {
      readonly do: 'start'
      readonly id: number
      /**
       * If set, the member erases the disk before it starts. `version` identifies this request to
       * erase. The member records it on the disk, so that a later start doesn't erase the disk
       * again for the same request.
       */
      readonly wipe: { readonly version: string } | undefined
      /**
       * True if the disk is a copy of another member's disk. The member then keeps the data, but
       * discards the other member's identity and configuration.
       */
      readonly isCopy: boolean
      /**
       * Set if the disk's data was copied from another ensemble. The new ensemble then uses only
       * epochs above this number.
       */
      readonly epoch: number | undefined
      /**
       * The text to write to the file `conf/restored`. That file records that the member has taken
       * over a restored disk, so that later starts treat the disk as the member's own.
       */
      readonly restored: string | undefined
      /**
       * The ZkCluster's uid, to be written to the file `conf/first-start-of`. The file records
       * which ZkCluster this disk first started for (see `PodDisk.firstStartOf`). If the value is
       * undefined, nothing is written.
       */
      readonly firstStartOf: string | undefined
      readonly zooCfg: string
      /**
       * Whether to write the file `initialize`, which allows a member with an empty disk to vote.
       */
      readonly initialize: boolean
    }
  /**
   * The member can't start until the operator has updated the mounted ConfigMaps. Call
   * `planPodStart` again when their files have changed.
   */
  | { readonly do: 'wait'; readonly reason: string }
  | { readonly do: 'refuse'; readonly reason: string }

export function planPodStart(world: PodEnvironment, disk: PodDisk): PodStart {
  const ordinal = /-(\d+)$/.exec(world.podName)?.[1]
  if (ordinal === undefined) {
    return {
      do: 'refuse',
      reason: `POD_NAME=${world.podName}: expected a name that ends in -<ordinal>`,
    }
  }
  const id = world.firstId + Number(ordinal)
  const original = isMigrating(world)
    ? undefined
    : (world.migrating?.split('.')[1] ?? findForeignNamespace(world.members, world.domain))
  if (original !== undefined) {
    const reason = `the mounted list of members is a copy from namespace ${original}`
    return { do: 'wait', reason: `${reason}: the operator has to replace it first` }
  }
  const found = classifyDisk(world, disk, id)
  const { hasData } = disk
  switch (found.is) {
    case 'unusable':
      return { do: 'refuse', reason: found.reason }
    case 'snapshot':
      return startRestored(world, disk, id)
    case 'obsolete':
      return start(world, id, { hasData: false, wipe: { version: found.version } })
    case 'clone':
    case 'abandoned': {
      // Derive the new epoch from the cluster's creation time, so that all voters choose the same
      // epoch. If a voter chose a later epoch than the leader did, it couldn't follow that leader.
      const epoch = hasData ? epochAt(world.createdAt ?? 0, disk) : undefined
      return start(world, id, { hasData, copy: { epoch, hasVersion: found.is === 'clone' } })
    }
    case 'own': {
      // During a migration, a new member first follows the old ensemble without being in that
      // ensemble's configuration. If the member saved its zoo.cfg in that phase, the saved list of
      // servers doesn't include the member itself. So don't start with that zoo.cfg.
      const isShadow = isMigrating(world) && !listsVoter(savedMembersFile(disk), id)
      return start(world, id, { hasData, savedCfg: isShadow ? undefined : disk.zooCfg })
    }
  }
}

/** Describes what a starting member keeps of its disk's content. */
interface KeptState {
  readonly hasData: boolean
  readonly wipe?: { readonly version: string }
  /** The saved zoo.cfg. Without it, the member starts with the operator's list of members. */
  readonly savedCfg?: string | undefined
  readonly copy?: { readonly epoch: number | undefined; readonly hasVersion: boolean }
}

function start(
  world: PodEnvironment,
  id: number,
  { hasData, wipe, savedCfg, copy }: KeptState,
): PodStart {
  const isListed = listsVoter(world.members, id)
  const isEmptyVoter = !hasData && isListed && world.isVoter
  if (isEmptyVoter && !isFirstStart(world) && !world.isEphemeral) {
    const reason = `the disk is empty, but member ${id} votes: it has to leave the configuration first`
    return { do: 'wait', reason }
  }
  if (savedCfg === undefined && !world.members.split('\n').some(isVoter)) {
    return { do: 'wait', reason: 'the mounted list of members names no voter' }
  }
  const version = isListed && copy?.hasVersion === true ? versionLine(copy.epoch) : ''
  return {
    do: 'start',
    id,
    wipe,
    isCopy: copy !== undefined,
    epoch: copy?.epoch,
    restored: lineValueForId(world.restored, id),
    firstStartOf: uidOfClusterBeingCreated(world),
    zooCfg: zooCfgOf(world, id, savedCfg) + version,
    initialize: isEmptyVoter && (isFirstStart(world) || isAlone(world)),
  }
}

/**
 * Plans how a member starts when its disk was restored from a copy of another member's disk. The
 * copied configuration is dropped, because it names the members of the original ensemble. Those
 * members may still be running, and this member must not vote in their elections.
 */
function startRestored(world: PodEnvironment, disk: PodDisk, id: number): PodStart {
  const epoch = epochAt(world.nowSeconds, disk)
  const zooCfg = zooCfgOf(world, id, undefined) + versionLine(epoch)
  const kept = { wipe: undefined, isCopy: true, epoch, firstStartOf: undefined }
  const restored = lineValueForId(world.restored, id)
  return { do: 'start', id, ...kept, restored, zooCfg, initialize: false }
}

function listsVoter(lines: string, id: number): boolean {
  return lines.split('\n').some(line => isVoterWithId(line, id))
}

function epochAt(seconds: number, { epoch = 0 }: PodDisk): number {
  return unseenEpoch(epoch, seconds * 1000)
}

/**
 * Returns a `version` line for zoo.cfg, with a version that is newer than any configuration in the
 * copied data. The copied transaction log still contains the original ensemble's reconfigs, which
 * name that ensemble's hosts. The newer version makes members ignore those reconfigs.
 */
function versionLine(epoch: number | undefined): string {
  return epoch === undefined ? '' : `version=${hexDigits(BigInt(epoch) << 32n)}\n`
}

function isVoter(line: string): boolean {
  return line.startsWith('server.') && !/:observer(;|$)/.test(line.trim())
}

function isVoterWithId(line: string, id: number): boolean {
  return line.startsWith(`server.${id}=`) && isVoter(line)
}

/**
 * Whether the ensemble has a single voter, whose disk is deleted with its pod. In that case, no
 * other member could restore the data.
 */
function isAlone({ isEphemeral, members }: PodEnvironment): boolean {
  return isEphemeral && members.split('\n').filter(isVoter).length === 1
}

/**
 * Builds the pod's zoo.cfg from the operator's settings and a server list. A voter that has joined
 * the ensemble uses the server list from its saved zoo.cfg (`kept`). Other members use the
 * operator's list. If a member is missing from the operator's list, it adds itself as an observer.
 * That way, members that are still joining can never form a quorum among themselves.
 */
function zooCfgOf(world: PodEnvironment, id: number, kept: string | undefined): string {
  const lines = [world.zooCfg.trimEnd()]
  if (!world.isVoter) lines.push('peerType=observer')
  if (world.isPinned || shadowsAsObserver(world)) lines.push('observer.pinned=true')
  const own = kept === undefined ? [] : membershipOf(kept)
  // Use the server list from the saved zoo.cfg only if this member is a voter that has joined the
  // ensemble. For any other member, the saved list may be older than the list that the operator
  // provides.
  const isOwn = own.some(line => line.startsWith('dynamicConfigFile') || isVoterWithId(line, id))
  if (world.isVoter && isOwn) return `${[...lines, ...own].join('\n')}\n`
  const given = world.members.split('\n').filter(line => line.trim() !== '')
  lines.push(...given)
  if (!given.some(line => line.startsWith(`server.${id}=`))) {
    const host = `${world.podName}.${world.domain}`
    lines.push(`server.${id}=${host}:${QUORUM_PORT}:${ELECTION_PORT}:observer;${CLIENT_PORT}`)
  }
  return `${lines.join('\n')}\n`
}

/**
 * Checks whether a new member follows the old ensemble as an observer during a migration. It
 * normally does, because an observer puts the least load on the old ensemble. But an old ensemble
 * with a single voter can't commit the reconfig that adds a second voter without the new member's
 * ack. In that case, the new member must be a follower.
 */
function shadowsAsObserver({ migrating, members }: PodEnvironment): boolean {
  return migrating !== undefined && members.split('\n').filter(isVoter).length > 1
}

function membershipOf(text: string): string[] {
  return [...parseProperties(text).entries]
    .filter(([key]) => /^(dynamicConfigFile$|version$|(server|group|weight)\.)/.test(key))
    .map(([key, value]) => printProperty(key, value))
}
