/** Pause between two uses of a command that changes something, if other machines send it. */
export const REMOTE_CHANGE_INTERVAL_MS = 1000

/** One use per interval: the limit on commands over HTTP that change something. */
export class RateLimiter {
  readonly #intervalMs: number
  #nextAtMs = Number.NEGATIVE_INFINITY

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs
  }

  /** Whether this use is allowed; an allowed one starts the interval. `nowMs` is monotonic. */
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
