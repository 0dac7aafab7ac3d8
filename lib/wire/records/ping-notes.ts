/**
 * "Notes" are named numbers that zkcluster members send each other in the `authinfo` field of a
 * PING (quorum.md "Extensions of zkcluster"). Apache's leader ignores that field, and Apache's
 * learners send it back unchanged. Our leader must not mistake its own returned notes for a
 * learner's, so the two sides use different note names.
 *
 * Notes are also sent on FOLLOWERINFO, OBSERVERINFO and UPTODATE. There they set up a learner's
 * first lease, which is its time-limited permission to answer clients.
 */
import type { Id } from './data.ts'
import type { QuorumPacket } from './quorum.ts'

const SCHEME = 'zkcluster'

export interface PingNotes {
  /** From the leader: the tree size in bytes at which it refuses further growth. */
  readonly 'tree-limit'?: number
  /**
   * From the leader: the largest tree that each member can hold, as pairs of a member's id and its
   * `tree-room`. It is sent only when one of the values has changed.
   */
  readonly 'tree-rooms'?: readonly number[]
  /**
   * From the leader: tells the learner whether it may write a snapshot now. The value is the
   * learner's `snapshot-ticket` if it may, and 0 if it must wait.
   */
  readonly 'snapshot-turn'?: number
  /**
   * From the leader: a limit on the bytes that each client connection may write per second. It is
   * sent while a voter is catching up.
   */
  readonly 'write-rate'?: number
  /** From a learner: the size in bytes of the largest tree that it can hold. */
  readonly 'tree-room'?: number
  /**
   * From a learner: a number that identifies its request for permission to write a snapshot. The
   * learner sends it while it waits for permission and while it writes the snapshot. At other times
   * the value is 0.
   */
  readonly 'snapshot-ticket'?: number
  /** From the leader: when the learner's lease ends, as a time on the learner's `clock`. */
  readonly 'lease-end'?: number
  /** From a learner: its monotonic clock, in milliseconds. */
  readonly clock?: number
  /**
   * From a learner: for how many more milliseconds the leases that it granted to members without a
   * `server.N` line may last.
   */
  readonly 'unlisted-lease'?: number
  /**
   * From an observer master (a follower that observers connect to instead of the leader). Each
   * observer regularly reports its active sessions to the master. The value says how old the latest
   * report of the slowest observer is, in milliseconds.
   */
  readonly 'observer-lag'?: number
  /**
   * From an observer master that has lost the connection to an observer: the remaining time of that
   * observer's lease, in milliseconds.
   */
  readonly 'lost-lease'?: number
  /** From an observer master: the observers that have joined it since its last report. */
  readonly joined?: readonly number[]
  /** From an observer master: the observers that `lost-lease` refers to. */
  readonly lost?: readonly number[]
  /** From an observer master: all observers that hold a lease from it. */
  readonly observer?: readonly number[]
  /**
   * From the leader: how long the leases that it grants last. A leader that sends this note also
   * understands the note `notice`.
   */
  readonly 'lease-length'?: number
  /**
   * From the leader: the length of the longest lease that it grants. Ours equals
   * `lease-length`, but that of a leader of 0.8.0 can be longer.
   */
  readonly 'longest-lease'?: number
  /**
   * From the leader: how much longer two other kinds of leases may last. These are leases that
   * earlier leaders granted, and leases of members without a `server.N` line.
   */
  readonly 'other-leases'?: number
  /**
   * From a learner: 1 to announce that it may send PINGs on its own initiative (see `notice`). Only
   * 0.8.0 reads this note.
   */
  readonly notices?: number
  /**
   * From a learner: marks a PING that the learner sends on its own initiative, rather than as a
   * reply. The value is a `PingNotice`.
   */
  readonly notice?: number
  /** From a learner: the epoch of the last leader that sent it the note `other-leases`. */
  readonly 'known-epoch'?: number
  /**
   * From a learner: how much longer leases from the epoch in the note `known-epoch`, or from
   * earlier epochs, may last.
   */
  readonly 'known-lease'?: number
  /**
   * From a leader without reconfig: the members in its zoo.cfg. The next leader's zoo.cfg may lack
   * some of them.
   */
  readonly listed?: readonly number[]
  /** From a learner: the members that its last leaders have named in the note `listed`. */
  readonly 'known-member'?: readonly number[]
  /** From a former leader: the last epoch that it has led. */
  readonly 'led-epoch'?: number
  /** From a former leader: the members that held a lease at the end of `led-epoch`. */
  readonly holder?: readonly number[]
  /**
   * From a former leader: how much longer the members in the note `holder` may keep their leases.
   */
  readonly 'holder-lease'?: number
  /** From a former leader: the remaining time of leases for which it doesn't know the holders. */
  readonly 'unnamed-lease'?: number
  /** From the leader: its `leader.timeoutMs`. It pings at least four times within that time. */
  readonly 'leader-timeout'?: number
  /**
   * From the leader: 1 while it is stuck, which means that no quorum answers it or that its
   * proposals aren't getting committed.
   */
  readonly stuck?: number
}

export const PingNotice = { leaseReturned: 1, observerJoined: 2 } as const

/** Whether each note is a single number or a list. A list is sent as one note per number. */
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
  listed: 'list',
  'known-member': 'list',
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

/** Returns the packet with these notes appended. */
export function withPingNotes(packet: QuorumPacket, notes: PingNotes): QuorumPacket {
  return { ...packet, authinfo: [...(packet.authinfo ?? []), ...encodePingNotes(notes)] }
}

/** Reads the notes of a PING, and ignores unknown ones. */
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
