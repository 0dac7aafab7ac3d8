/** Measures roles, elections, transactions and synchronisations in an ensemble. */
import type { Metrics, Summary } from '../../../lib/base/metrics.ts'
import type { Clock } from '../../../lib/base/ports.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { longAsNumberAt } from '../../../lib/wire/reader.ts'
import type { Effect, Role } from '../../zab/effects.ts'
import type { TxnEntry } from '../../zab/inputs.ts'

/** Offset of the leader's wall clock time in the header of a transaction. */
const TIME_AT = 20

export class QuorumMetrics {
  readonly #metrics: Metrics
  readonly #clock: Clock
  #role: Role | undefined
  #roleSinceMs: number
  /** When this member stopped serving clients, or undefined while it serves them. */
  #unavailableSinceMs: number | undefined

  constructor(metrics: Metrics, clock: Clock) {
    this.#metrics = metrics
    this.#clock = clock
    this.#roleSinceMs = clock.monotonicMs()
    this.#unavailableSinceMs = this.#roleSinceMs
  }

  /** Monotonic time at which the present role began. */
  get roleSinceMs(): number {
    return this.#roleSinceMs
  }

  became(role: Role): void {
    const nowMs = this.#clock.monotonicMs()
    if (role === 'looking') {
      // Count each loss of a role once, although `looking` is reported twice: when the role ends,
      // and when the election begins.
      if (this.#role !== 'looking') this.#metrics.looking_count.value++
      this.#unavailableSinceMs ??= nowMs
    } else {
      this.#metrics.election_time.observe(nowMs - this.#roleSinceMs)
    }
    this.#role = role
    this.#roleSinceMs = nowMs
  }

  served(): void {
    const metrics = this.#metrics
    const nowMs = this.#clock.monotonicMs()
    if (this.#role === 'following') metrics.follower_sync_time.observe(nowMs - this.#roleSinceMs)
    if (this.#role === 'observing') metrics.observer_sync_time.observe(nowMs - this.#roleSinceMs)
    if (this.#unavailableSinceMs === undefined) return
    const unavailableMs = nowMs - this.#unavailableSinceMs
    metrics.unavailable_time.observe(unavailableMs)
    if (this.#role === 'leading') metrics.leader_unavailable_time.observe(unavailableMs)
    this.#unavailableSinceMs = undefined
  }

  /**
   * Counts the proposals that a follower has just received and is about to log. `wallMs` is the
   * current wall-clock time.
   */
  proposed(entries: readonly TxnEntry[], wallMs: number): void {
    if (this.#role !== 'following') return
    this.#metrics.learner_proposal_received_count.value += entries.length
    observe(this.#metrics.proposal_latency, entries, wallMs)
  }

  /**
   * Records the time from a proposal to its ack, including the network. Both times come from this
   * member's clock, so clock differences between members don't affect the result.
   */
  acked(by: PeerId, { bytes }: TxnEntry, wallMs: number): void {
    const latencyMs = wallMs - longAsNumberAt(bytes, TIME_AT)
    this.#metrics.ack_latency.of(String(by)).observe(latencyMs)
  }

  committed(entries: readonly TxnEntry[], wallMs: number): void {
    if (this.#role === 'leading') {
      observe(this.#metrics.quorum_ack_latency, entries, wallMs)
      return
    }
    this.#metrics.learner_commit_received_count.value += entries.length
    observe(this.#metrics.commit_propagation_latency, entries, wallMs)
  }

  /** Adds an event of the consensus protocol to the metric that Apache has for that event. */
  count({ what, running }: Extract<Effect, { do: 'count' }>): void {
    const metrics = this.#metrics
    if (what === 'voterLost') {
      metrics.quit_leading_due_to_disloyal_voter.value++
    } else if (what === 'diff') {
      metrics.diff_count.value++
      metrics.inflight_diff_count.observe(running)
    } else {
      metrics.snap_count.value++
      metrics.inflight_snap_count.observe(running)
    }
  }
}

/**
 * Records the time since the leader created the entries. The result is only as accurate as the two
 * members' clocks.
 */
function observe(latency: Summary, entries: readonly TxnEntry[], wallMs: number): void {
  for (const { bytes } of entries) latency.observe(wallMs - longAsNumberAt(bytes, TIME_AT))
}
