import type { Clock, Timers } from '../../../lib/base/ports.ts'

/**
 * Records when the event loop began to read from the sockets in this turn. A request that is read
 * late in the round has waited for the others, but its own `data` event does not show that.
 */
export class ReadTurn {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #timers: Pick<Timers, 'soon'>
  #beganMs: number | undefined

  /** `soon` calls back at the end of the turn. */
  constructor(clock: Pick<Clock, 'monotonicMs'>, timers: Pick<Timers, 'soon'>) {
    this.#clock = clock
    this.#timers = timers
  }

  beganMs(): number {
    if (this.#beganMs === undefined) {
      this.#beganMs = this.#clock.monotonicMs()
      this.#timers.soon(() => {
        this.#beganMs = undefined
      })
    }
    return this.#beganMs
  }
}
