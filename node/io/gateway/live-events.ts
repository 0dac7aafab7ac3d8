/**
 * Derives the events for the dashboard's timeline, by comparing an earlier state of the members
 * with a later one.
 */
import { formatDuration } from '../../../lib/base/amounts.ts'
import type { EventKind, LiveEvent, Member, Role } from '../../../lib/wire/status/live.ts'
import type { MemberView, QuorumView } from '../../admin/view.ts'

const ROLE_TEXTS: Readonly<Record<Exclude<Role, 'leading' | 'down'>, string>> = {
  following: 'is now a follower',
  observing: 'is now an observer',
  looking: 'has no leader',
  unknown: 'stopped reporting its role',
}

/**
 * Yields the events for the differences between two states of a member. Changes of the leader are
 * left to `ensembleEvents`.
 */
export function* eventsBetween(before: Member, after: Member, atMs: number): Generator<LiveEvent> {
  const { id: member, role } = after
  const event = (kind: EventKind, text: string): LiveEvent => ({ atMs, member, kind, text })
  const isLearner = role === 'following' || role === 'observing'
  const hasSynced = isLearner && after.isSynced && !before.isSynced
  if (role === 'down') {
    const what = after.isHeard === true ? 'accepts no new connections' : 'stopped responding'
    if (before.role !== 'down' || before.isHeard !== after.isHeard)
      yield event('down', `member ${member} ${what}`)
  } else {
    if (before.role === 'down') yield event('up', `member ${member} is responding again`)
    if (hasSynced) yield event('sync', `member ${member} is in sync`)
    else if (before.role !== role && before.role !== 'down' && role !== 'leading') {
      yield event('role', `member ${member} ${ROLE_TEXTS[role]}`)
    }
  }
  if (after.refusal !== null && beginningOf(after.refusal) !== beginningOf(before.refusal ?? '')) {
    yield event('refused', `member ${member}: ${beginningOf(after.refusal)}`)
  }
}

const TEXT_MAX_LENGTH = 120

/** Shortens a message for the timeline. The page shows the whole text elsewhere. */
function beginningOf(text: string): string {
  const [line = ''] = text.slice(0, TEXT_MAX_LENGTH).split('\n')
  return line === text ? text : `${line}…`
}

type Facts = Pick<QuorumView, 'epoch' | 'leaderId' | 'isAppointed' | 'members'>

/**
 * Yields events for a new leader and for changes of the configuration. `before` and `after` are
 * this member's own views of the ensemble, taken while it has a leader.
 *
 * We don't detect a new leader by polling the other members. The event must say whether the leader
 * was elected or took over in a handover, and this member may not know that yet when a poll reveals
 * the leader.
 */
export function* ensembleEvents(before: Facts, after: Facts, atMs: number): Generator<LiveEvent> {
  const { epoch, leaderId: member, isAppointed } = after
  if (member !== undefined && epoch !== before.epoch) {
    const text = isAppointed
      ? `leadership was handed over to member ${member}`
      : `member ${member} was elected leader`
    yield { atMs, member, kind: isAppointed ? 'handover' : 'election', text }
  }
  yield* changesBetween(before.members, after.members, atMs)
}

/**
 * Returns the timeline event for this member's start. The event marks where the timeline begins: a
 * member knows nothing of earlier events, even if its own restart caused the last election.
 */
export function startEvent(
  { peerId: member, leaderId, epoch }: QuorumView,
  atMs: number,
): LiveEvent {
  const role = leaderId === member ? 'became the leader' : `joined the leader, member ${leaderId},`
  return {
    atMs,
    member,
    kind: 'role',
    text: `member ${member} started and ${role} in epoch ${epoch}`,
  }
}

/** A shorter time without a page is only a reload. */
const UNOBSERVED_MIN_MS = 5000

/** Says that the timeline is incomplete for the `forMs` in which nobody polled the members. */
export function* unobservedEvents(
  quorum: QuorumView | undefined,
  forMs: number,
  atMs: number,
): Generator<LiveEvent> {
  if (quorum === undefined || forMs < UNOBSERVED_MIN_MS) return
  const text = `no page was open for ${formatDuration(forMs)}, so only new leaders and changes of the membership are listed for that time`
  yield { atMs, member: quorum.peerId, kind: 'unobserved', text }
}

function* changesBetween(
  before: readonly MemberView[],
  after: readonly MemberView[],
  atMs: number,
): Generator<LiveEvent> {
  const event = (member: number, what: string): LiveEvent => {
    return { atMs, member, kind: 'reconfig', text: `member ${member} ${what}` }
  }
  for (const { id } of before) {
    if (!after.some(each => each.id === id)) yield event(id, 'was removed')
  }
  for (const member of after) {
    const { id, isParticipant } = member
    const old = before.find(each => each.id === id)
    const role = isParticipant ? 'a voter' : 'an observer'
    if (old === undefined) yield event(id, `was added as ${role}`)
    else if (old.isParticipant !== isParticipant) yield event(id, `became ${role}`)
    else if (addressesOf(old) !== addressesOf(member)) yield event(id, 'changed its addresses')
  }
}

function addressesOf({ quorumAddresses, clientAddress }: MemberView): string {
  return JSON.stringify([quorumAddresses, clientAddress])
}
