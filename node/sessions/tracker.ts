import { invariant } from '../../lib/base/invariant.ts'
import type { SessionId } from '../../lib/wire/ids.ts'
import type { LostLease } from './lost-leases.ts'

const NO_LINKS: readonly number[] = []
const NO_LEASES: readonly LostLease[] = []

/**
 * A session that this member keeps alive. Its connection refers to it, which saves a look-up per
 * request.
 */
export class Session {
  readonly id: SessionId
  timeoutMs: number
  /** Its closeSession is in flight: no other request of it is accepted. */
  isClosing = false
  /** No tracker has the session any more. */
  isGone = false
  /**
   * The link through which its requests come (LOCAL_OWNER: a client of this member); 0: unknown.
   */
  owner: number = UNKNOWN_OWNER
  /** Only this member knows the session (client.md "Local sessions"). */
  isLocal = false
  /**
   * The client has asked to close this local session. That waits for its turn, and no write may
   * follow.
   */
  isCloseAsked = false
  /** Writes of a local session that this member has forwarded and that are not committed yet. */
  writesForwarded = 0
  /** A learner has heard from the session since its last report to the leader. */
  isTouched = false
  /** The bucket of the session: a monotonic time in milliseconds, a multiple of the tick. */
  expiresAtMs = 0
  /** Monotonic: when its timeout last restarted here. */
  heardAtMs = 0
  /**
   * Leader: the links of all learners that may serve its client. `owner` is not enough, because a
   * delayed packet may name a member that the client has left.
   */
  links: readonly number[] = NO_LINKS
  /** Leader: the leases under which a lost learner may still serve it. */
  lostLeases: readonly LostLease[] = NO_LEASES
  /** Leader: it is older than the epoch, so a member may serve it under an earlier lease. */
  isInherited = false

  constructor(id: SessionId, timeoutMs: number) {
    this.id = id
    this.timeoutMs = timeoutMs
  }

  /** Leader: the learner on this link has heard from the client. */
  heardOn(link: number): void {
    if (!this.links.includes(link)) this.links = [...this.links, link]
  }
}

/**
 * The stored time-out of a session that has begun to end. Apache lets such a session expire at its
 * next tick.
 */
export const ENDING_TIMEOUT_MS = 0

/** Owners of sessions on a leader: other values are the links of learners. */
export const UNKNOWN_OWNER = 0
export const LOCAL_OWNER = -1

interface Bucket {
  readonly expiresAtMs: number
  readonly sessions: readonly Session[]
}

/**
 * Tracks which sessions are alive (client.md "Session expiry"). The caller passes the monotonic
 * time. Sessions are in buckets of one tick, so a session expires up to one tick after its
 * time-out.
 */
export class SessionTracker {
  readonly #tickMs: number
  readonly #sessions = new Map<SessionId, Session>()
  readonly #buckets = new Map<number, Set<Session>>()
  /** Earlier buckets are due. */
  #nextBucketMs: number

  constructor(tickMs: number, nowMs: number) {
    invariant(tickMs > 0, 'tickTime is positive')
    this.#tickMs = tickMs
    this.#nextBucketMs = this.#roundUp(nowMs)
  }

  get size(): number {
    return this.#sessions.size
  }

  get(id: SessionId): Session | undefined {
    return this.#sessions.get(id)
  }

  all(): Iterable<Session> {
    return this.#sessions.values()
  }

  /** Tracks a session from now on; a known one is touched with the new time-out. */
  add(id: SessionId, timeoutMs: number, nowMs: number): Session {
    let session = this.#sessions.get(id)
    if (session === undefined) {
      session = new Session(id, timeoutMs)
      this.#sessions.set(id, session)
    } else {
      session.timeoutMs = timeoutMs
    }
    this.touch(session, nowMs)
    return session
  }

  /** Takes over a session that another tracker has released. */
  adopt(session: Session, nowMs: number): void {
    this.#sessions.set(session.id, session)
    session.isGone = false
    session.expiresAtMs = 0
    session.links = NO_LINKS
    session.lostLeases = NO_LEASES
    this.touch(session, nowMs)
  }

  /** The client was heard from. Cheap if the session stays in its bucket. */
  touch(session: Session, nowMs: number): void {
    session.heardAtMs = nowMs
    const bucketMs = Math.max(this.#nextBucketMs, this.#roundUp(nowMs + session.timeoutMs))
    if (bucketMs === session.expiresAtMs || session.isClosing) return
    this.#leaveBucket(session)
    session.expiresAtMs = bucketMs
    const bucket = this.#buckets.get(bucketMs)
    if (bucket === undefined) this.#buckets.set(bucketMs, new Set([session]))
    else bucket.add(session)
  }

  remove(id: SessionId): void {
    const session = this.#sessions.get(id)
    if (session === undefined) return
    this.#leaveBucket(session)
    this.#sessions.delete(id)
    session.isGone = true
  }

  /**
   * Sessions that have expired. Each is marked as closing and returned once. One that `mayExpire`
   * refuses stays due.
   */
  expire(nowMs: number, mayExpire: (session: Session) => boolean = () => true): Session[] {
    this.#nextBucketMs = Math.max(this.#nextBucketMs, this.#roundUp(nowMs))
    const expired = this.dueBy(nowMs).filter(mayExpire)
    for (const session of expired) {
      session.isClosing = true
      this.#leaveBucket(session)
    }
    return expired
  }

  /** The sessions of all buckets up to this time, oldest first. */
  dueBy(timeMs: number): Session[] {
    const due = [...this.#buckets].filter(([bucketMs]) => bucketMs <= timeMs)
    return due.sort(([a], [b]) => a - b).flatMap(([, sessions]) => [...sessions])
  }

  /** Milliseconds until the next bucket is due. */
  untilNextMs(nowMs: number): number {
    return Math.max(1, this.#nextBucketMs - nowMs)
  }

  /** In order of time, for `dump`. */
  buckets(): Bucket[] {
    return [...this.#buckets.entries()]
      .map(([expiresAtMs, sessions]) => ({ expiresAtMs, sessions: [...sessions] }))
      .sort((a, b) => a.expiresAtMs - b.expiresAtMs)
  }

  #leaveBucket(session: Session): void {
    const bucket = this.#buckets.get(session.expiresAtMs)
    if (bucket === undefined) return
    bucket.delete(session)
    if (bucket.size === 0) this.#buckets.delete(session.expiresAtMs)
  }

  #roundUp(timeMs: number): number {
    return (Math.floor(timeMs / this.#tickMs) + 1) * this.#tickMs
  }
}
