/** Limits how often other machines may run an admin command that changes something. */
export const REMOTE_CHANGE_INTERVAL_MS = 1000

/** Allows one use per interval. It limits the HTTP commands that change something. */
export class IntervalLimiter {
  readonly #intervalMs: number
  #nextAtMs = Number.NEGATIVE_INFINITY

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs
  }

  /**
   * Returns whether a use is allowed now. If it is, a new interval starts. `nowMs` is a monotonic
   * time.
   */
  tryUse(nowMs: number): boolean {
    if (nowMs < this.#nextAtMs) return false
    this.#nextAtMs = nowMs + this.#intervalMs
    return true
  }

  /** How long until the next use is allowed. */
  waitMs(nowMs: number): number {
    return Math.max(0, this.#nextAtMs - nowMs)
  }
}
