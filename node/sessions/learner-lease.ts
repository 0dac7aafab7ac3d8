import { Ring } from '../../lib/base/ring.ts'
import type { PeerId } from '../../lib/wire/ids.ts'

/** A time before all others. */
export const NEVER: number = Number.NEGATIVE_INFINITY

/**
 * What a leader or an observer master knows about the lease of the learner on one link. All times
 * are those of its own monotonic clock.
 */
export class LearnerLease {
  #member: PeerId | undefined = undefined
  /** When the pings without an answer were sent, oldest first. Answers keep that order. */
  readonly #pings = new Ring<number>()
  #followedAtMs = NEVER
  #reportedToMs = NEVER
  #heardAtMs = NEVER
  /** The learner's clock is at least this far ahead. Undefined: the learner takes no lease. */
  #offsetMs: number | undefined
  readonly #leaseMs: number

  /** `clockMs`: the learner's clock when it introduced itself. */
  constructor(leaseMs: number, clockMs: number | undefined, nowMs: number) {
    this.#leaseMs = leaseMs
    this.#offsetMs = clockMs === undefined ? undefined : clockMs - nowMs
  }

  /** Undefined before UPTODATE, while the learner serves no client. */
  get member(): PeerId | undefined {
    return this.#member
  }

  /** A synchronised learner had promised no later epoch at this time. */
  get followedAtMs(): number {
    return this.#followedAtMs
  }

  /** The learner has reported every session that it or its observers heard before this time. */
  get reportedToMs(): number {
    return this.#reportedToMs
  }

  /** No lease on this link lasts longer. */
  get endMs(): number {
    return this.#heardAtMs + this.#leaseMs
  }

  newLeaderSent(nowMs: number): void {
    this.#followedAtMs = nowMs
  }

  upToDateSent(member: PeerId, nowMs: number): void {
    this.#member = member
    this.#reportedToMs = nowMs
    this.#heardAtMs = nowMs
  }

  /** Learners answer only the pings that follow UPTODATE. */
  pingSent(nowMs: number): void {
    if (this.#member !== undefined) this.#pings.push(nowMs)
  }

  /** Any packet counts, because pings reach a follower late while proposals queue before them. */
  heard(nowMs: number): void {
    if (this.#member !== undefined) this.#heardAtMs = nowMs
  }

  /** `lagMs`: how old the reports of the learner's observers were. */
  pingAnswered(clockMs: number | undefined, lagMs: number, nowMs: number): void {
    const sentAtMs = this.#pings.shift()
    if (sentAtMs === undefined) return
    this.#followedAtMs = sentAtMs
    this.#reportedToMs = Math.max(this.#reportedToMs, sentAtMs - lagMs)
    this.heard(nowMs)
    if (clockMs !== undefined) this.#offsetMs = clockMs - nowMs
  }

  /**
   * The end of the learner's lease on the learner's clock, so that a delayed packet gains no time.
   * It is no later than `ownEndMs`, the end of the grantor's lease.
   */
  grant(ownEndMs: number): number | undefined {
    if (this.#offsetMs === undefined) return undefined
    return Math.max(0, Math.floor(Math.min(ownEndMs, this.endMs) + this.#offsetMs))
  }
}
