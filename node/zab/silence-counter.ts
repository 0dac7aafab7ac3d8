/**
 * Measures how long a link has been silent, by counting how many times the member's half-tick timer
 * has fired. If the member's own process is paused, the timer fires only once afterwards. So such a
 * pause doesn't make the link look dead (quorum.md "Liveness").
 */
export class SilenceCounter {
  /** The number of times that something was received. */
  resets = 0
  #halfTicks = 0
  #limitTicks: number

  constructor(limitTicks: number) {
    this.#limitTicks = limitTicks
  }

  /** Called when something was received. */
  reset(): void {
    this.resets++
    this.#halfTicks = 0
  }

  setLimit(limitTicks: number): void {
    this.#limitTicks = limitTicks
    this.#halfTicks = 0
  }

  /** Called every half tick. Returns whether the link has been silent for longer than the limit. */
  tick(): boolean {
    this.#halfTicks++
    return this.#halfTicks > this.#limitTicks * 2
  }

  get halfTicks(): number {
    return this.#halfTicks
  }
}
