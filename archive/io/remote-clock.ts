/** The clock of another machine: a time that it has shown, and how long ago that was seen. */
export class RemoteClock {
  #shownMs = 0
  #seenAtMs: number = performance.now()

  /** Never later than that clock is. */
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
