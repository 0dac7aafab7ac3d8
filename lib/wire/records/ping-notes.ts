/**
 * Numbers that zkcluster members tell each other in the `authinfo` of a PING (quorum.md
 * "Extensions of zkcluster"). Apache's leader ignores that field, and its learners send it back as
 * it came. So the two directions use different names. The first lease of a link uses notes on
 * FOLLOWERINFO or OBSERVERINFO, and on UPTODATE.
 */
import type { Id } from './data.ts'
import type { QuorumPacket } from './quorum.ts'

const SCHEME = 'zkcluster'

export interface PingNotes {
  /** Leader: the size of the tree from which it refuses growth, in bytes. */
  readonly 'tree-limit'?: number
  /** Leader, after a change: the id of a member, its `tree-room`, and so on. */
  readonly 'tree-rooms'?: readonly number[]
  /** Leader: this ticket of the learner may write its snapshot now; 0: none may. */
  readonly 'snapshot-turn'?: number
  /** Leader, while a voter catches up: the bytes that a connection may write in a second. */
  readonly 'write-rate'?: number
  /** Learner: the size of the tree that it can hold, in bytes. */
  readonly 'tree-room'?: number
  /** Learner: it waits for its turn to write a snapshot, or writes one; 0: neither. */
  readonly 'snapshot-ticket'?: number
  /** Leader: the learner's lease ends at this time of the learner's `clock`. */
  readonly 'lease-end'?: number
  /** Learner: its monotonic clock, in milliseconds. */
  readonly clock?: number
  /** Learner: for how many milliseconds members without a server line may hold leases of it. */
  readonly 'unlisted-lease'?: number
  /** Observer master: the age of the oldest report of its observers, in milliseconds. */
  readonly 'observer-lag'?: number
  /** Observer master: it has lost an observer, whose lease lasts for this many milliseconds. */
  readonly 'lost-lease'?: number
  /** Observer master: the observers that have joined it since its last report, a note for each. */
  readonly joined?: readonly number[]
}

const NOTE =
  /^(tree-limit|snapshot-turn|write-rate|tree-rooms?|snapshot-ticket|lease-end|clock|unlisted-lease|observer-lag|lost-lease|joined)=(\d{1,15})$/

export function encodePingNotes(notes: PingNotes): Id[] {
  const ids: Id[] = []
  for (const [name, value] of Object.entries<number | readonly number[]>({ ...notes })) {
    const values = typeof value === 'number' ? [value] : value
    for (const each of values) ids.push({ scheme: SCHEME, id: `${name}=${each}` })
  }
  return ids
}

/** The packet with these notes after those that it has. */
export function withNotes(packet: QuorumPacket, notes: PingNotes): QuorumPacket {
  return { ...packet, authinfo: [...(packet.authinfo ?? []), ...encodePingNotes(notes)] }
}

/** Ignores what it does not know. */
export function readPingNotes(authinfo: readonly Id[] | null): PingNotes {
  const notes: Record<string, number> = {}
  const lists: Record<string, number[]> = {}
  for (const { scheme, id } of authinfo ?? []) {
    const [, name, value] = (scheme === SCHEME && NOTE.exec(id)) || []
    if (name === 'joined' || name === 'tree-rooms') (lists[name] ??= []).push(Number(value))
    else if (name !== undefined) notes[name] = Number(value)
  }
  return Object.assign(notes, lists)
}
