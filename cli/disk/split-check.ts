/**
 * Works out whether the members that `zk recover` can reach form one ensemble, before and after the
 * recovery.
 */

import { escapeName } from '../../lib/base/escape-text.ts'
import { standaloneText } from '../../lib/verdicts/findings/diagnose.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import { memberListText } from '../../node/zab/disks/disk-text.ts'
import { isForeignEnsemble } from '../../node/zab/disks/ensemble-id.ts'
import { twoLeadersText } from '../status/status.ts'
import { isServing, type ReportedDisk } from './recovery-text.ts'

/** A server that is running, but doesn't report what is on its disk. */
export interface ServerWithoutReport {
  /** Undefined if only the server's address is known. */
  readonly id: PeerId | undefined
  readonly address: string
  /** Its mode as `srvr` names it. Undefined if it doesn't serve or doesn't report one. */
  readonly mode: string | undefined
  readonly isApache: boolean
}

export interface ReachedMembers {
  readonly disks: readonly ReportedDisk[]
  readonly servers: readonly ServerWithoutReport[]
}

const PAGE = '(docs/troubleshooting/split-brain.md)'

/** Describes the split if these members serve as two ensembles, and otherwise returns undefined. */
export function describeSplit(sides: ReachedMembers): string | undefined {
  const { disks, servers } = sides
  const witness = disks.find(({ split }) => split !== undefined)
  if (witness !== undefined)
    return `Member ${witness.member} says: ${escapeName(witness.split ?? '')}.`
  if (disks.filter(isServing).every(disk => rivalsOf(disk, sides).length === 0)) return undefined
  const alone = servers.find(({ mode }) => mode === 'standalone')
  if (alone !== undefined) return standaloneText(escapeName(alone.address))
  const ids = disks.filter(isServing).map(({ report }) => report.ensembleId)
  if (!ids.some(id => ids.some(other => isForeignEnsemble(id, other))))
    return twoLeadersText('Two members')
  return `The members are split into two ensembles, with different leaders ${PAGE}.`
}

function servesApart(own: ReportedDisk, other: ReportedDisk): boolean {
  if (own.member === other.member || !isServing(other)) return false
  const bothLead = own.state === 'leads' && other.state === 'leads'
  return bothLead || isForeignEnsemble(own.report.ensembleId, other.report.ensembleId)
}

/** Returns the names of the servers that serve clients in a different ensemble than `own`. */
function rivalsOf(own: ReportedDisk, { disks, servers }: ReachedMembers): readonly string[] {
  const isRival = ({ id, isApache, mode }: ServerWithoutReport): boolean => {
    // Don't count a zkcluster leader with an unknown id as a second leader. It may be the member
    // that `own` describes, reached at another address.
    const isOther = id !== undefined || isApache
    return mode === 'standalone' || (mode === 'leader' && own.state === 'leads' && isOther)
  }
  return [
    ...disks.filter(disk => servesApart(own, disk)).map(({ member }) => `member ${member}`),
    ...servers
      .filter(isRival)
      .map(({ id, address }) => (id === undefined ? escapeName(address) : `member ${id}`)),
  ]
}

/** What the user still has to do after a recovery. */
export interface StepsAfterRecovery {
  readonly isSplit: boolean
  readonly text: string
}

/**
 * Returns what the user still has to do after a recovery, or undefined if `zk` finds no remaining
 * problem. `chosen` is the disk report of the chosen member from before the recovery.
 */
export function stepsAfterRecovery(
  chosen: ReportedDisk,
  before: ReachedMembers,
  now: ReachedMembers,
): StepsAfterRecovery | undefined {
  const own = now.disks.find(({ member }) => member === chosen.member)
  const rivals = own === undefined ? [] : rivalsOf(own, now)
  const remedy = 'Check the network, and that the zoo.cfg of each member lists all members.'
  if (rivals.length > 0) {
    const names = rivals.join(', ')
    const text =
      `There are still two ensembles: clients get different data from ${names}. Stop ${names} now. ` +
      `${remedy} Then start what you stopped, and run \`zk recover\` again ${PAGE}.`
    return { isSplit: true, text }
  }
  const split = describeSplit(now)
  if (split !== undefined) return { isSplit: true, text: split }
  const missing = before.disks
    .filter(disk => servesApart(chosen, disk))
    .map(({ member }) => member)
    .filter(id => !now.disks.some(disk => disk.member === id && isServing(disk)))
  if (missing.length === 0) return undefined
  return {
    isSplit: false,
    text: `The ensemble is still waiting for ${memberListText(missing)} to join. ${remedy}`,
  }
}

/**
 * Returns the voters to suggest for a recovery if the chosen member isn't a voter. Usually these
 * are the current `voters` plus the chosen member. In a split ensemble, however, an earlier
 * recovery may have turned the chosen member's whole side into observers. In that case, all members
 * of that side are added.
 */
export function suggestVoters(
  chosen: ReportedDisk,
  disks: readonly ReportedDisk[],
  voters: readonly PeerId[],
): readonly PeerId[] {
  const side = disks
    .filter(({ state }) => state !== 'not reached')
    .filter(({ report }) => report.ensembleId === chosen.report.ensembleId)
    .map(({ member }) => member)
  // If the chosen member's side of the split already has a voter, add only the chosen member. The
  // other observers on that side are then ordinary observers, and keep that role.
  const added = side.some(id => voters.includes(id)) ? [chosen.member] : side
  return [...voters, ...added].sort((a, b) => a - b)
}

/** Tells the user what to do if the chosen member reports no disk. */
export function noDiskAdvice(member: PeerId, servers: readonly ServerWithoutReport[]): string {
  const server = servers.find(({ id }) => id === member)
  if (server?.isApache === true) {
    return (
      `member ${member} runs Apache ZooKeeper, so it can't be chosen. To keep its data, ` +
      'discard the data of the members that disagree with it (docs/troubleshooting/quorum-lost.md#give-up-one-member)'
    )
  }
  if (server?.mode === 'standalone') {
    return `member ${member} runs standalone: restart it with the server lines of all members`
  }
  const start = server === undefined ? 'start that member if it is down' : 'that member is running'
  return `${start}. If it runs zkcluster, pass the address of its AdminServer: zk recover host:port --member N`
}
