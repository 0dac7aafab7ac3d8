import { invariant } from '../../lib/base/invariant.ts'
import { RingQueue } from '../../lib/base/ring.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import type { PingNotes } from '../../lib/wire/records/ping-notes.ts'
import { NEVER } from './lease-times.ts'

/**
 * What a leader or an observer master knows about the lease of the learner on one link. All times
 * are on the monotonic clock of that leader or observer master.
 */
export class LearnerLease {
  /** The values that the learner sent when it connected, such as the reading of its clock. */
  readonly introduction: PingNotes
  /**
   * If the learner is an observer master, the observers that it serves. They get their leases from
   * it.
   */
  readonly observers: Set<PeerId> = new Set()
  #member: PeerId | undefined = undefined
  /**
   * The send times of the pings that haven't been answered yet, oldest first. The answers arrive in
   * the same order.
   */
  readonly #pings = new RingQueue<number>()
  #followedAtMs = NEVER
  #observedAtMs = NEVER
  #reportedToMs = NEVER
  /** The latest lease end that has been granted to the learner. */
  #grantedToMs = NEVER
  #heardAtMs = NEVER
  /**
   * A lower bound for how far the learner's clock is ahead of ours. It is undefined if the learner
   * doesn't use leases.
   */
  #offsetMs: number | undefined
  readonly #leaseMs: number

  /**
   * `leaseMs` is the length of a lease. While its lease lasts, the learner may serve sessions that
   * own ephemeral znodes. Pings renew the lease.
   */
  constructor(leaseMs: number, introduction: PingNotes, nowMs: number) {
    const { clock } = introduction
    this.introduction = introduction
    this.#leaseMs = leaseMs
    this.#offsetMs = clock === undefined ? undefined : clock - nowMs
  }

  /**
   * Whether the learner uses leases, gives them back, and reports its observers. Apache's members
   * don't.
   */
  get takesLease(): boolean {
    return this.#offsetMs !== undefined
  }

  /** The learner's id. It is undefined before UPTODATE, while the learner serves no clients. */
  get member(): PeerId | undefined {
    return this.#member
  }

  /**
   * The latest time at which the learner is known to have been following the leader of the current
   * epoch. Up to that time, the learner can't have accepted a later epoch.
   */
  get followedAtMs(): number {
    return this.#followedAtMs
  }

  /**
   * For an observer master, the latest time at which all its observers are known to have been
   * following it. Each observer in the master's last report has proved that by answering a packet
   * that was sent at this time or later.
   */
  get observedAtMs(): number {
    return this.#observedAtMs
  }

  /**
   * The time up to which the learner has reported all session activity. If a client contacted the
   * learner or one of its observers before this time, the learner has reported that client's
   * session.
   */
  get reportedToMs(): number {
    return this.#reportedToMs
  }

  /** The time by which all leases that were granted to this learner will have ended. */
  get endMs(): number {
    const endMs = this.#heardAtMs + this.#leaseMs
    invariant(this.#grantedToMs <= endMs, 'a grantor waits for every lease that it has granted')
    return endMs
  }

  newLeaderSent(nowMs: number): void {
    this.#followedAtMs = nowMs
  }

  upToDateSent(member: PeerId, nowMs: number): void {
    this.#member = member
    this.#reportedToMs = nowMs
    this.#heardAtMs = nowMs
  }

  /** Records that a ping was sent. Learners answer only the pings that follow UPTODATE. */
  pingSent(nowMs: number): void {
    if (this.#member !== undefined) this.#pings.push(nowMs)
  }

  /**
   * Records a packet from the learner. Any packet counts as a sign of life, not only the answer to
   * a ping, because pings reach a follower late when proposals are queued before them.
   */
  heard(nowMs: number): void {
    if (this.#member !== undefined) this.#heardAtMs = Math.max(this.#heardAtMs, nowMs)
  }

  /**
   * Records the learner's answer to a ping. If the learner is an observer master, its answer also
   * lists the active sessions that its observers reported to it earlier. `lagMs` is the age of the
   * oldest of those reports.
   */
  pingAnswered(clockMs: number | undefined, lagMs: number, nowMs: number): void {
    const sentAtMs = this.#pings.shift()
    if (sentAtMs === undefined) return
    this.#followedAtMs = sentAtMs
    this.#observedAtMs = sentAtMs - lagMs
    this.#reportedToMs = Math.max(this.#reportedToMs, this.#observedAtMs)
    this.heard(nowMs)
    if (clockMs !== undefined) this.#offsetMs = clockMs - nowMs
  }

  /**
   * Grants a lease to the learner, and returns the time at which the lease ends, on the learner's
   * clock. A duration wouldn't do, because a delayed packet would then extend the lease. The lease
   * never lasts beyond `ownEndMs`, which is when this member's own lease ends.
   */
  grant(ownEndMs: number): number | undefined {
    if (this.#offsetMs === undefined) return undefined
    const endMs = Math.min(ownEndMs, this.endMs)
    invariant(endMs <= ownEndMs, "a grant never outlasts the grantor's lease")
    this.#grantedToMs = Math.max(this.#grantedToMs, endMs)
    return Math.max(0, Math.floor(endMs + this.#offsetMs))
  }
}
