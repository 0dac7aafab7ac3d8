/**
 * Distinguishes lasting conditions from brief ones. Each condition has a time counter, its credit,
 * which grows while the condition is true and shrinks while it is false. So a problem that goes
 * away for a moment doesn't have to start again from zero.
 */
import { WINDOW_MS } from './link-meter.ts'

/**
 * How long a condition must hold to count as lasting. A single pause distorts the averages for one
 * averaging window. Requiring two windows keeps such a pause from counting.
 */
const LASTS_FROM_MS = 2 * WINDOW_MS
/** A condition that has ended is forgotten after this time at the latest. */
const CREDIT_MOST_MS = 20_000

interface Tracked<T> {
  readonly value: T
  readonly creditMs: number
  readonly holds: boolean
  readonly lasts: boolean
}

export class Lasting<T> {
  #tracked: ReadonlyMap<string, Tracked<T>> = new Map()
  #updatedAtMs = 0

  /** The conditions that have lasted, each with its newest value. */
  get lasting(): ReadonlyMap<string, T> {
    const lasting = [...this.#tracked].filter(([, { lasts }]) => lasts)
    return new Map(lasting.map(([key, { value }]) => [key, value]))
  }

  /** The lasting conditions that aren't about to be forgotten. */
  get confirmed(): readonly T[] {
    const confirmed = [...this.#tracked.values()].filter(
      ({ creditMs }) => creditMs >= LASTS_FROM_MS,
    )
    return confirmed.map(({ value }) => value)
  }

  /**
   * Updates the credit of every condition for the time that has passed. `holding` contains the
   * conditions that are true at this moment.
   */
  update(holding: ReadonlyMap<string, T>, nowMs: number): void {
    const elapsedMs = nowMs - this.#updatedAtMs
    const tracked = new Map<string, Tracked<T>>()
    for (const [key, former] of this.#tracked) {
      const creditMs = former.creditMs - elapsedMs
      if (creditMs > 0) tracked.set(key, { ...former, creditMs, holds: false })
    }
    for (const [key, value] of holding) {
      const former = this.#tracked.get(key)
      const gainedMs = former?.holds === true ? elapsedMs : 0
      const creditMs = Math.min((former?.creditMs ?? 0) + gainedMs, CREDIT_MOST_MS)
      const lasts = former?.lasts === true || creditMs >= LASTS_FROM_MS
      tracked.set(key, { value, creditMs, holds: true, lasts })
    }
    this.#tracked = tracked
    this.#updatedAtMs = nowMs
  }
}
