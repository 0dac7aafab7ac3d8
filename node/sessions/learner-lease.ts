import { invariant } from '../../lib/base/invariant.ts'
import { Ring } from '../../lib/base/ring.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import type { PingNotes } from '../../lib/wire/records/ping-notes.ts'
import { NEVER } from './lease-times.ts'

/**
 * What a leader or an observer master knows about the lease of the learner on one link. All times
 * are on the monotonic clock of that leader or observer master.
 */
export class LearnerLease {
  /** The notes with which the learner introduced itself. */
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
  readonly #pings = new Ring<number>()
  #followedAtMs = NEVER
  #observedAtMs = NEVER
  #reportedToMs = NEVER
  /** The latest lease end that has been granted to the learner. */
  #grantedToMs = NEVER
  #heardAtMs = NEVER
  /**
   * How far the learner's clock is ahead of ours, at least. It is undefined if the learner doesn't
   * use leases.
   */
  #offsetMs: number | undefined
  readonly #leaseMs: number

  /** `leaseMs` is how long the learner may serve the owners of ephemeral znodes without a ping. */
  constructor(leaseMs: number, introduction: PingNotes, nowMs: number) {
    const { clock } = introduction
    this.introduction = introduction
    this.#leaseMs = leaseMs
    this.#offsetMs = clock === undefined ? undefined : clock - nowMs
  }

  /** Whether the learner uses leases. Apache's members don't. */
  get takesLease(): boolean {
    return this.#offsetMs !== undefined
  }

  /** Whether the learner hands its lease back and names its observers. Version 0.2 does neither. */
  get sendsNotices(): boolean {
    return this.introduction.notices !== undefined
  }

  /** The learner's id. It is undefined before UPTODATE, while the learner serves no clients. */
  get member(): PeerId | undefined {
    return this.#member
  }

  /**
   * The latest time at which the learner is known to have been following this epoch. It hadn't
   * accepted a later epoch by then.
   */
  get followedAtMs(): number {
    return this.#followedAtMs
  }

  /**
   * If the learner is an observer master, the last time at which all its observers are known to
   * have been following it. Each observer in its last report has answered a packet that was sent at
   * this time or later.
   */
  get observedAtMs(): number {
    return this.#observedAtMs
  }

  /**
   * The time up to which the learner's reports of session activity are complete. They cover every
   * session that it or its observers heard from before this time.
   */
  get reportedToMs(): number {
    return this.#reportedToMs
  }

  /** The time by which every lease on this link has ended. */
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
   * Records the answer to a ping. If the learner is an observer master, its answer also covers the
   * sessions on its observers, but that information is older. `lagMs` says by how much, for the
   * observer that is furthest behind.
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
   * Grants a lease, and returns its end. The end is a time on the learner's clock, not a duration,
   * so that a delayed packet can't extend the lease. The lease never outlasts `ownEndMs`, the end
   * of the grantor's own lease.
   */
  grant(ownEndMs: number): number | undefined {
    if (this.#offsetMs === undefined) return undefined
    const endMs = Math.min(ownEndMs, this.endMs)
    invariant(endMs <= ownEndMs, "a grant never outlasts the grantor's lease")
    this.#grantedToMs = Math.max(this.#grantedToMs, endMs)
    return Math.max(0, Math.floor(endMs + this.#offsetMs))
  }
}
