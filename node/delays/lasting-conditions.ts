/**
 * Distinguishes lasting conditions from brief ones. Each condition has a time counter, called its
 * credit. The credit grows while the condition is true and shrinks while it is false. So the count
 * doesn't restart from zero when a problem goes away for a moment.
 */
import { DELAY_WINDOW_MS } from './link-meter.ts'

/**
 * How long a condition must be true before it counts as lasting. A single pause distorts the
 * measured averages for DELAY_WINDOW_MS. This limit is twice as long, so that one pause doesn't
 * count as a lasting problem.
 */
const LASTS_FROM_MS = 2 * DELAY_WINDOW_MS
/**
 * The upper limit of a condition's time counter. So a condition that has become false is forgotten
 * after this time at the latest.
 */
const CREDIT_MOST_MS = 20_000

interface Tracked<T> {
  readonly value: T
  readonly creditMs: number
  readonly holds: boolean
  readonly lasts: boolean
}

export class LastingConditions<T> {
  #tracked: ReadonlyMap<string, Tracked<T>> = new Map()
  #updatedAtMs = 0

  /**
   * The conditions that have been true long enough to count as lasting, each with its newest value.
   */
  get lasting(): ReadonlyMap<string, T> {
    const lasting = [...this.#tracked].filter(([, { lasts }]) => lasts)
    return new Map(lasting.map(([key, { value }]) => [key, value]))
  }

  /**
   * Updates the time counter (`creditMs`) of each condition. `holding` contains the conditions that
   * are true now. Their counters grow by the time since the last call, and the counters of all
   * other conditions shrink by that time.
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
