const FIRST_HALF_TICKS = 2

/**
 * Decides how long an elected leader waits for a quorum to join it. The quorum may never come,
 * because voters can fail after voting, or change their vote (ZOOKEEPER-3109). When the wait is
 * over, the leader steps down if some voter is still looking for a leader. Without this early
 * limit, all members would be stuck until initLimit has passed. The wait doubles each time that it
 * ends without a quorum, so that slow followers get enough time. If `fixedMs`
 * (`leader.maxTimeToWaitForEpoch`) is set, the wait is always that long.
 */
export class QuorumWait {
  readonly #firstHalfTicks: number
  readonly #mostHalfTicks: number
  #halfTicks: number

  /** The first wait is one tick, or half a tick if `leaderTimeoutMs` is no longer than that. */
  constructor(
    tickTimeMs: number,
    initLimitTicks: number,
    fixedMs: number | undefined,
    leaderTimeoutMs: number = 0,
  ) {
    const timeout = Math.ceil((leaderTimeoutMs * 2) / tickTimeMs) || FIRST_HALF_TICKS
    const limit = initLimitTicks * 2
    const fixed = fixedMs === undefined ? undefined : Math.ceil((fixedMs * 2) / tickTimeMs)
    this.#firstHalfTicks = fixed ?? Math.min(FIRST_HALF_TICKS, timeout, limit)
    this.#mostHalfTicks = fixed ?? limit
    this.#halfTicks = this.#firstHalfTicks
  }

  isOver(halfTicks: number): boolean {
    return halfTicks >= this.#halfTicks
  }

  /** Doubles the wait, up to its limit. Call this after a wait has ended without a quorum. */
  backOff(): void {
    this.#halfTicks = Math.min(this.#halfTicks * 2, this.#mostHalfTicks)
  }

  /** Resets the wait, because an ensemble has been established. */
  reset(): void {
    this.#halfTicks = this.#firstHalfTicks
  }
}
