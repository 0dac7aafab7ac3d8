/**
 * The texts that members show to an administrator who has to decide which member's data to keep.
 */
import type { DiskReport } from '../../../lib/wire/disk-report.ts'
import { hex } from '../../../lib/wire/ids.ts'
import type { DiskReports } from './verdict.ts'

const TO_DECIDE =
  'To decide: `zk recover` shows the disks, and `zk recover --member N` keeps the data of member N'
const REMEDY = `${TO_DECIDE} (docs/troubleshooting/quorum-lost.md)`

/** A message with its advice, and without it for tools that give their own. */
export interface Advised {
  readonly text: string
  readonly cause: string
}

function advised(cause: string, advice: string): Advised {
  return { text: `${cause} ${advice}`, cause }
}

/** The last millisecond that a Date can hold. */
const TIME_MAX_MS = 8.64e15

/**
 * Builds the message that asks an administrator which member's data to keep. `what` is its first
 * sentence, without the full stop.
 */
export function adminQuestionText(what: string, disks: DiskReports): Advised {
  const held = [...disks].sort(([a], [b]) => a - b).map(([id, disk]) => diskText(id, disk))
  return advised(`${what}. On disk: ${held.join('; ')}.`, REMEDY)
}

function diskText(id: number, disk: DiskReport): string {
  if (disk.last <= 0n) return `member ${id} has no data`
  const znodes = disk.znodes === 1 ? '1 znode' : `${disk.znodes} znodes`
  const time = lastWriteTime(disk)
  const written = time === undefined ? '' : `, last write ${time}`
  return `member ${id} has ${znodes} up to zxid ${hex(disk.last)}${written}`
}

/** The time of the last write in ISO 8601, or undefined if it is unknown. */
export function lastWriteTime({ lastWriteMs }: DiskReport): string | undefined {
  if (!(lastWriteMs > 0 && lastWriteMs <= TIME_MAX_MS)) return undefined
  return new Date(lastWriteMs).toISOString()
}

export function wrongTreeText(id: number): string {
  return (
    `the tree of member ${id} has failed its digest, and no voter with a right tree has all its ` +
    'transactions. If an Apache server with an unusual charset wrote them, restart with ' +
    'digest.enabled=false (docs/troubleshooting/startup.md#the-tree-fails-its-digest)'
  )
}

export function duplicateIdText(id: number): string {
  return (
    `another process is member ${id} of this ensemble, and keeps its role. ` +
    'Stop this one, or give it an id and a server line of its own'
  )
}

export function foreignMemberText(id: number, theirs: bigint, own: bigint): string {
  return (
    `member ${id} is of ensemble ${hex(theirs)}, the data here is of ensemble ${hex(own)}. ` +
    'Correct the server line if the address of that member is wrong, or else see ' +
    'docs/troubleshooting/quorum-lost.md'
  )
}

export function otherVotersText(ids: readonly number[], voters: readonly number[]): string {
  return (
    `a second ensemble was formed by ${memberListText(ids)}, with voters that no reconfig of this history ` +
    `has chosen. The voters here are ${voters.join(', ')}: start them, and stop ${memberListText(ids)} ` +
    '(docs/troubleshooting/split-brain.md)'
  )
}

/**
 * Returns instructions for discarding a member's data and resetting its server list. The list must
 * be reset because a recovery may have changed the voters in it. If the member kept the changed
 * list, it would become leader with an empty tree, and replicate that tree to the others.
 */
export function giveUpText(whom: string): string {
  return (
    `To give it up, stop ${whom}, and reset both its data and its list of members as ` +
    'docs/troubleshooting/quorum-lost.md#give-up-one-member says'
  )
}

export function splitBrainText(
  ownLeader: number,
  otherLeader: number,
  rivals: readonly number[],
  areApache: boolean,
): Advised {
  const page = '(docs/troubleshooting/split-brain.md)'
  const remedy = areApache
    ? `To keep the data here, stop ${memberListText(rivals)} and all others of that side. Prepare their ` +
      `return before you start them ${page}. ` +
      giveUpText('each member of this side')
    : `${TO_DECIDE} ${page}`
  return advised(
    `the members are split into two ensembles, and both accept writes. Member ${ownLeader} leads ` +
      `here, and member ${otherLeader} leads the other one (heard from ${memberListText(rivals)}).`,
    remedy,
  )
}

export function memberListText(ids: readonly number[]): string {
  return `member${ids.length > 1 ? 's' : ''} ${ids.join(', ')}`
}
