/**
 * Measures the silence on a link in half ticks of the member's own alarm. So after a pause of its
 * own process, the member sees one late alarm, not a dead link (quorum.md "Liveness").
 */
export class Silence {
  /** How often something was received. */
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

  /** Called every half tick. Returns whether the limit is exceeded. */
  tick(): boolean {
    this.#halfTicks++
    return this.#halfTicks > this.#limitTicks * 2
  }

  get halfTicks(): number {
    return this.#halfTicks
  }
}
