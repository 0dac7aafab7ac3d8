/**
 * Limits how many znodes a bulk operation changes per second. Servers can apply such an operation
 * much faster than hundreds of watchers can take its events.
 */

/** Small requests keep the events flowing evenly, and let the user stop the operation quickly. */
const REQUESTS_PER_SECOND = 10

export interface PaceClock {
  monotonicMs(): number
  sleep(ms: number): Promise<void>
}

export class WritePace {
  readonly #perSecond: number
  readonly #clock: PaceClock
  #freeCount: number
  #nextMs: number = Number.NEGATIVE_INFINITY

  /** The first `freeCount` changes don't wait. */
  constructor(perSecond: number, clock: PaceClock, freeCount: number = 0) {
    this.#freeCount = freeCount
    this.#perSecond = perSecond
    this.#clock = clock
  }

  /** How many changes may be sent together, if `usual` would be without a limit. */
  batchSize(usual: number): number {
    return Math.min(usual, Math.ceil(this.#perSecond / REQUESTS_PER_SECOND))
  }

  /**
   * Waits until `count` changes may be sent. Time in which nothing was sent isn't made up for,
   * because that would cause a burst.
   */
  async wait(count: number): Promise<void> {
    this.#freeCount -= count
    if (this.#freeCount >= 0) return
    const nowMs = this.#clock.monotonicMs()
    const atMs = Math.max(nowMs, this.#nextMs)
    this.#nextMs = atMs + (1000 * count) / this.#perSecond
    if (atMs > nowMs) await this.#clock.sleep(atMs - nowMs)
  }
}
