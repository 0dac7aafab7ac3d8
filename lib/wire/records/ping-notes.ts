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
  /** Observer master: the observers that `lost-lease` is about. */
  readonly lost?: readonly number[]
  /** Observer master: all observers that hold a lease of it. */
  readonly observer?: readonly number[]
  /** Leader: the length of its leases. A leader that states it also reads notices. */
  readonly 'lease-length'?: number
  /** Leader: the length of its longest lease, which a learner of version 0.2 may hold. */
  readonly 'longest-lease'?: number
  /** Leader: how long the leases of earlier leaders and of unlisted members may last. */
  readonly 'other-leases'?: number
  /** Learner: 1 if it sends notices. */
  readonly notices?: number
  /** Learner: this PING answers no ping. The value is a `Notice`. */
  readonly notice?: number
  /** Learner: the last epoch whose leader sent it `other-leases`. */
  readonly 'known-epoch'?: number
  /** Learner: how long any lease of that epoch or an earlier one may last. */
  readonly 'known-lease'?: number
  /** Former leader: the last epoch that it has led. */
  readonly 'led-epoch'?: number
  /** Former leader: the members that held a lease at the end of that epoch. */
  readonly holder?: readonly number[]
  /** Former leader: how long their leases may last. */
  readonly 'holder-lease'?: number
  /** Former leader: how long the leases may last whose holders it cannot name. */
  readonly 'unnamed-lease'?: number
  /** Leader: its `leader.timeoutMs`. It pings at least four times within that time. */
  readonly 'leader-timeout'?: number
  /** Leader: 1 while no quorum answers it, or while its proposals aren't committed. */
  readonly stuck?: number
}

export const Notice = { leaseReturned: 1, observerJoined: 2 } as const

/** A list has one note for each of its numbers. */
const KINDS: Readonly<Record<string, 'number' | 'list'>> = {
  'tree-limit': 'number',
  'snapshot-turn': 'number',
  'write-rate': 'number',
  'tree-room': 'number',
  'snapshot-ticket': 'number',
  'lease-end': 'number',
  clock: 'number',
  'unlisted-lease': 'number',
  'observer-lag': 'number',
  'lost-lease': 'number',
  'lease-length': 'number',
  'longest-lease': 'number',
  'other-leases': 'number',
  notices: 'number',
  notice: 'number',
  'known-epoch': 'number',
  'known-lease': 'number',
  'led-epoch': 'number',
  'holder-lease': 'number',
  'unnamed-lease': 'number',
  'leader-timeout': 'number',
  stuck: 'number',
  'tree-rooms': 'list',
  joined: 'list',
  lost: 'list',
  observer: 'list',
  holder: 'list',
} satisfies Record<keyof PingNotes, 'number' | 'list'>

const NOTE = /^([a-z-]{1,32})=(\d{1,15})$/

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
    const [, name = '', value] = (scheme === SCHEME && NOTE.exec(id)) || []
    if (KINDS[name] === 'list') (lists[name] ??= []).push(Number(value))
    else if (KINDS[name] === 'number') notes[name] = Number(value)
  }
  return Object.assign(notes, lists)
}
