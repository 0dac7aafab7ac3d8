import { invariant } from '../../lib/base/invariant.ts'
import type { SessionId } from '../../lib/wire/ids.ts'
import type { LostLease } from './lost-leases.ts'

const NO_LINKS: readonly number[] = []
const NO_LEASES: readonly LostLease[] = []

/**
 * A session that this member keeps alive. The client's connection holds a direct reference to this
 * object, so a request needn't look the session up by id.
 */
export class Session {
  readonly id: SessionId
  timeoutMs: number
  /**
   * True while the session's closeSession is in flight. During that time, no other request of the
   * session is accepted.
   */
  isClosing = false
  /** True once no tracker holds the session any more. */
  isGone = false
  /**
   * The link to the learner through which the session's requests arrive. It is LOCAL_OWNER for a
   * client of this member, and UNKNOWN_OWNER if the link isn't known.
   */
  owner: number = UNKNOWN_OWNER
  /** True if only this member knows the session (client.md "Local sessions"). */
  isLocal = false
  /**
   * True once the client has asked to close this local session. The close request may still be
   * queued behind earlier requests, but later writes of the session are already refused.
   */
  isCloseAsked = false
  /** Writes of a local session that this member has forwarded and that are not committed yet. */
  writesForwarded = 0
  /**
   * True if this member is a learner and has heard from the client since it last reported its
   * active sessions to the leader.
   */
  isTouched = false
  /**
   * The session's expiry bucket, which is a monotonic time in milliseconds and a multiple of the
   * tick.
   */
  expiresAtMs = 0
  /** When the session's timeout last restarted on this member, by the monotonic clock. */
  heardAtMs = 0
  /**
   * On the leader, the links of all learners that may be serving this session's client. `owner`
   * alone isn't enough, because a delayed packet can make `owner` point to a member that the client
   * has already left.
   */
  links: readonly number[] = NO_LINKS
  /** On the leader, the leases of disconnected learners that may still be serving this session. */
  lostLeases: readonly LostLease[] = NO_LEASES
  /**
   * On the leader, true if the session was created in an earlier epoch. A member may then still be
   * serving it under a lease from an earlier leader.
   */
  isInherited = false

  constructor(id: SessionId, timeoutMs: number) {
    this.id = id
    this.timeoutMs = timeoutMs
  }

  /** Records on the leader that the learner on this link has heard from the client. */
  heardOn(link: number): void {
    if (!this.links.includes(link)) this.links = [...this.links, link]
  }
}

/**
 * The timeout value that marks a session as being closed in the session table. Apache expires a
 * session with this timeout at its next tick.
 */
export const ENDING_TIMEOUT_MS = 0

/** The special values of `Session.owner`. All other values are the links of learners. */
export const UNKNOWN_OWNER = 0
export const LOCAL_OWNER = -1

interface Bucket {
  readonly expiresAtMs: number
  readonly sessions: readonly Session[]
}

/**
 * Tracks which sessions are alive (client.md "Session expiry"). The caller passes in the monotonic
 * time. Sessions are grouped by expiry time into buckets that are one tick wide. So a session
 * expires up to one tick after its timeout.
 */
export class SessionTracker {
  readonly #tickMs: number
  readonly #sessions = new Map<SessionId, Session>()
  readonly #buckets = new Map<number, Set<Session>>()
  /**
   * Sessions are grouped into buckets by their expiry time. This is the time of the first bucket
   * that isn't due yet.
   */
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

  /**
   * Starts tracking a session. If the session is already tracked, its timeout is set to `timeoutMs`
   * and restarted.
   */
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

  /**
   * Restarts the session's timeout, because the client was heard from. Expiry times are rounded up
   * to whole ticks, and the call is cheap if the rounded time doesn't change.
   */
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
   * Returns the sessions that have expired, and marks them as closing so that each is returned only
   * once. A session for which `mayExpire` returns false stays due, and is checked again by the next
   * call.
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

  /** Returns the sessions that are due to expire by `timeMs`, earliest first. */
  dueBy(timeMs: number): Session[] {
    const due = [...this.#buckets].filter(([bucketMs]) => bucketMs <= timeMs)
    return due.sort(([a], [b]) => a - b).flatMap(([, sessions]) => [...sessions])
  }

  /** Returns the milliseconds until the next bucket of sessions is due to expire. */
  untilNextMs(nowMs: number): number {
    return Math.max(1, this.#nextBucketMs - nowMs)
  }

  /** Returns the sessions grouped by expiry time, earliest first, for the `dump` command. */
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
