/**
 * Decides how a member in a pod of a StatefulSet starts. The decision depends only on the disk, and
 * on two mounted ConfigMaps that the operator writes. It needs no network lookups, and no probe or
 * lifecycle hook takes part in it.
 */

import { hexDigits, unseenEpoch } from '../../lib/wire/ids.ts'
import { classifyDisk } from './pod-disk.ts'
import { otherNamespace } from './pod-domain.ts'
import {
  isFirstStart,
  isMigrating,
  lineOf,
  membersOf,
  type PodDisk,
  type PodWorld,
  presentCreation,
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
       * If set, the member first deletes everything on the disk, and then records this version next
       * to the data.
       */
      readonly wipe: { readonly version: string } | undefined
      /**
       * If true, only the data is kept, because the identity and the configuration on the disk
       * belong to another member.
       */
      readonly isCopy: boolean
      /** For copied data, the epoch after which the new ensemble begins. */
      readonly epoch: number | undefined
      /** A marker to write next to the data, after which the disk no longer counts as a copy. */
      readonly restored: string | undefined
      /** The uid to record next to the data. If it is undefined, the current value stays. */
      readonly firstStartOf: string | undefined
      readonly zooCfg: string
      /** Whether to write the marker that allows a member with an empty disk to vote. */
      readonly initialize: boolean
    }
  /** The operator has to act first. Plan again when the mounted files have changed. */
  | { readonly do: 'wait'; readonly reason: string }
  | { readonly do: 'refuse'; readonly reason: string }

export function planPodStart(world: PodWorld, disk: PodDisk): PodStart {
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
    : (world.migrating?.split('.')[1] ?? otherNamespace(world.members, world.domain))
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
      // All voters must choose the same epoch, so it is based on the cluster's creation time. A
      // voter with a later epoch could not follow the leader.
      const epoch = hasData ? epochAt(world.createdAt ?? 0, disk) : undefined
      return start(world, id, { hasData, copy: { epoch, hasVersion: found.is === 'clone' } })
    }
    case 'own': {
      // During a migration, a new member first follows the old ensemble without being in its
      // configuration. Its saved configuration doesn't list it then, so it can't start from that.
      const isShadow = isMigrating(world) && !listsVoter(membersOf(disk), id)
      return start(world, id, { hasData, savedCfg: isShadow ? undefined : disk.zooCfg })
    }
  }
}

/** What a member keeps of its disk. */
interface KeptState {
  readonly hasData: boolean
  readonly wipe?: { readonly version: string }
  /** The saved zoo.cfg. Without it, the member starts with the operator's list of members. */
  readonly savedCfg?: string | undefined
  readonly copy?: { readonly epoch: number | undefined; readonly hasVersion: boolean }
}

function start(
  world: PodWorld,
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
    restored: lineOf(world.restored, id),
    firstStartOf: presentCreation(world),
    zooCfg: zooCfgOf(world, id, savedCfg) + version,
    initialize: isEmptyVoter && (isFirstStart(world) || isAlone(world)),
  }
}

/**
 * Starts from a copy of another member's disk. The configuration on that disk is dropped, because
 * it names the members of the original ensemble. They may still be running, and this member would
 * vote in their elections.
 */
function startRestored(world: PodWorld, disk: PodDisk, id: number): PodStart {
  const epoch = epochAt(world.nowSeconds, disk)
  const zooCfg = zooCfgOf(world, id, undefined) + versionLine(epoch)
  const kept = { wipe: undefined, isCopy: true, epoch, firstStartOf: undefined }
  const restored = lineOf(world.restored, id)
  return { do: 'start', id, ...kept, restored, zooCfg, initialize: false }
}

function listsVoter(lines: string, id: number): boolean {
  return lines.split('\n').some(line => isVoterWithId(line, id))
}

function epochAt(seconds: number, { epoch = 0 }: PodDisk): number {
  return unseenEpoch(epoch, seconds * 1000)
}

/**
 * Returns a `version` line for zoo.cfg that is newer than any configuration in the copied data. The
 * transaction log of a copy still contains the reconfigurations of the original, with its host
 * names. With the newer version, members ignore those reconfigurations.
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
 * Whether this is the only voter of an ensemble whose data is deleted with the pod, so that no
 * other member could restore it.
 */
function isAlone({ isEphemeral, members }: PodWorld): boolean {
  return isEphemeral && members.split('\n').filter(isVoter).length === 1
}

/**
 * Builds the pod's zoo.cfg. The settings come from the operator. The server list is the one that
 * this member has saved, or else the operator's. If the operator's list lacks this member, it is
 * added as an observer. That way, members that are still joining can never form a quorum among
 * themselves.
 */
function zooCfgOf(world: PodWorld, id: number, kept: string | undefined): string {
  const lines = [world.zooCfg.trimEnd()]
  if (!world.isVoter) lines.push('peerType=observer')
  if (world.isPinned || shadowsAsObserver(world)) lines.push('observer.pinned=true')
  const own = kept === undefined ? [] : membershipOf(kept)
  // Use the saved server list only for a voter that has joined the ensemble. On an observer, or on
  // a member that hasn't joined yet, the saved list may be less up to date than the operator's.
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
 * Whether a new member follows the old ensemble as an observer during a migration, which puts the
 * least load on that ensemble. With a single old voter, the new member must be a follower instead.
 * That voter needs the new member's acknowledgement for the reconfig that gives it a vote.
 */
function shadowsAsObserver({ migrating, members }: PodWorld): boolean {
  return migrating !== undefined && members.split('\n').filter(isVoter).length > 1
}

function membershipOf(text: string): string[] {
  return [...parseProperties(text).entries]
    .filter(([key]) => /^(dynamicConfigFile$|version$|(server|group|weight)\.)/.test(key))
    .map(([key, value]) => printProperty(key, value))
}
