/**
 * Estimates another machine's clock from a time that it has reported, and how long ago that was.
 */
export class RemoteClock {
  #shownMs = 0
  #seenAtMs: number = performance.now()

  /** The estimated time on the other machine. It is never ahead of that machine's clock. */
  get nowMs(): number {
    return this.#shownMs + this.ageMs
  }

  get ageMs(): number {
    return performance.now() - this.#seenAtMs
  }

  see(wallMs: number): void {
    if (wallMs === this.#shownMs) return
    this.#shownMs = wallMs
    this.#seenAtMs = performance.now()
  }
}
