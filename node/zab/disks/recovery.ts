/**
 * Plans a recovery, which is an administrator's decision that this member's data is the right
 * history (`zk recover`).
 */
import { type Membership, memberOf, votersOf } from '../../../lib/wire/config-string.ts'
import type { DiskReport, Lineage, Recovery } from '../../../lib/wire/disk-report.ts'
import {
  counterOf,
  epochOf,
  hex,
  isPlausibleEpoch,
  makeZxid,
  type PeerId,
  unseenEpoch,
  zxid,
} from '../../../lib/wire/ids.ts'
import type { RecoveryOrder } from '../inputs.ts'
import type { Members } from '../members.ts'
import { giveUpText, named } from './disk-text.ts'
import { NO_ID, proposedId } from './ensemble-id.ts'
import type { Disks } from './verdict.ts'

/**
 * The most ensemble ids that a recovery lists as replaced. Those of older recoveries are forgotten
 * first.
 */
const REPLACED_MAX = 32

export interface RecoveryPlan {
  readonly recovery: Recovery
  /** The configuration from now on. */
  readonly membership: Membership
}

/** What the member knew at the moment when it received `zk recover`. */
export interface Situation {
  readonly heard: readonly DiskReport[]
  /** True if it was leading a quorum. */
  readonly isLeading: boolean
  /** True if the member was looking for a leader, and couldn't reach any member that has one. */
  readonly isCutOff: boolean
}

/**
 * Whether sessions survive the recovery. They do only if the chosen member is the leader and keeps
 * all its voters. In any other case, the data may lack the znode of a lock that a client believes
 * it holds, so the sessions must end.
 */
export function keepsSessions(
  isLeading: boolean,
  former: readonly PeerId[],
  voters: readonly PeerId[],
): boolean {
  return isLeading && former.every(id => voters.includes(id))
}

/**
 * Whether a new leader of this history must end all sessions. The first transactions after a
 * recovery close the old sessions. If the history doesn't have all of those transactions yet, no
 * new session can have been created, so all existing sessions must be ended.
 */
export function mustEndSessions({ recovery, terms }: Lineage): boolean {
  if (recovery?.scope === undefined) return false
  const since = terms.filter(({ last }) => epochOf(last) > recovery.epoch)
  // If even the oldest recorded epoch is after the recovery, the sessions were closed long ago.
  if (since.length === terms.length) return false
  return since.reduce((sum, { last }) => sum + counterOf(last), 0) < recovery.scope.closings
}

/**
 * Returns a token that identifies the current state, so that we can tell whether it has changed
 * since an administrator saw it. This member's disk must come first in `disks`. The token changes
 * with every recovery that the member hears of, but not with the writes that it serves.
 */
export function stateToken(disks: Disks, isServing: boolean): string {
  const [own] = disks.values()
  const recovered = Math.max(0, ...[...disks.values()].map(({ recovery }) => recovery?.epoch ?? 0))
  return [hex(own?.ensembleId ?? NO_ID), recovered, isServing ? 'serves' : own?.last].join('.')
}

/**
 * Returns the message that refuses a recovery on `me`, because the Apache members `ids` can serve
 * without it.
 */
export function apacheRefusal(me: PeerId, ids: readonly PeerId[]): string {
  return (
    `Apache ZooKeeper ignores a recovery, and would keep serving its own data on ${named(ids)}. ` +
    `To keep the data of member ${me}, stop ${named(ids)} first, and wait ten ticks. ` +
    giveUpText(`member ${me}`)
  )
}

/** Returns why `me` can't lead with these voters, or undefined if it can. */
export function recoveryRefusal(
  me: PeerId,
  voters: readonly PeerId[] | undefined,
  membership: Membership,
): string | undefined {
  const unknown = voters?.find(id => memberOf(membership, id) === undefined)
  if (unknown !== undefined) {
    return `member ${me} has no server line for ${unknown}: correct the id, or add the line and restart member ${me}`
  }
  const ids = voters ?? votersOf(membership).map(({ id }) => id)
  if (ids.includes(me) && (voters !== undefined || membership.weights.get(me) !== 0))
    return undefined
  return `member ${me} must lead, so it must be one of the voters: name them, with ${me}`
}

export function planRecovery(
  { heard, isCutOff, isLeading, sessions, voters, wallMs }: RecoveryOrder & Situation,
  own: DiskReport,
  members: Members,
): RecoveryPlan {
  const disks = [own, ...heard]
  const epochs = disks.map(({ acceptedEpoch }) => acceptedEpoch)
  const known = Math.max(...epochs.filter(epoch => isPlausibleEpoch(epoch, own.acceptedEpoch)))
  const epoch = unseenEpoch(known, wallMs)
  // Date the recovery no earlier than the newest write on any known disk. The current time may be
  // too early, if that write was made by a leader whose clock was ahead.
  const timeMs = Math.max(
    Math.floor(wallMs),
    ...disks.flatMap(({ lastWriteMs, terms }) => [lastWriteMs, terms.at(-1)?.timeMs ?? 0]),
    ...disks.map(({ recovery }) => recovery?.timeMs ?? 0),
  )
  const ids = new Set(disks.map(disk => proposedId(disk.ensembleId)).filter(id => id !== NO_ID))
  const replaced = [...new Set([...ids, ...(own.recovery?.replaced ?? [])])].slice(0, REPLACED_MAX)
  const { committed, filed, isReconfigEnabled } = members
  const former = votersOf(committed).map(({ id }) => id)
  const roles = voters ?? former
  const others = committed.members.map(({ id }) => id).filter(id => !roles.includes(id))
  // Count at least one session to close. The last transactions in the log may not have been applied
  // yet, and one of them may create a session.
  const closings = keepsSessions(isLeading, former, roles) ? 0 : Math.max(1, sessions)
  const newest = disks.map(({ last }) => last).reduce((a, b) => (b > a ? b : a))
  // A recovery through the file `recover` runs before any other member has been heard, and is meant
  // to replace the data of all of them.
  const isBlind = own.isStarting && heard.length === 0 && !isCutOff
  const scope = {
    cutOffAt: isCutOff ? newest : zxid(-1n),
    closings,
    ...(isBlind ? {} : { heard: ids.size }),
  }
  const decided = { epoch, timeMs, replaced, voters: roles, observers: others, scope }
  const membership = withRoles(isReconfigEnabled ? committed : filed, decided)
  const isRecorded = !isReconfigEnabled && membership !== filed
  const recovery = isRecorded ? decided : { ...decided, voters: [], observers: [] }
  const version = isReconfigEnabled ? makeZxid(epoch, 0) : filed.version
  return { recovery, membership: { ...membership, version } }
}

/**
 * Applies the roles of a recovery to a configuration. Nothing changes if the roles are the same, or
 * if zoo.cfg no longer lists any of the recovery's voters. Groups and weights are dropped, because
 * they were meant for the former voters.
 */
export function withRoles(membership: Membership, recovery: Recovery | undefined): Membership {
  if (recovery === undefined) return membership
  const members = membership.members.map(member => {
    if (recovery.voters.includes(member.id)) return { ...member, role: 'participant' as const }
    return recovery.observers.includes(member.id)
      ? { ...member, role: 'observer' as const }
      : member
  })
  const isSame = members.every(({ role }, at) => role === membership.members[at]?.role)
  if (isSame || !members.some(({ id }) => recovery.voters.includes(id))) return membership
  return { ...membership, members, groups: [], weights: new Map() }
}
