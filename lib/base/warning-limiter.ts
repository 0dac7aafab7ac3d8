import type { Clock, Log, LogValue } from './ports.ts'

const PERIOD_MS = 60_000
/**
 * The maximum number of different warnings that are logged in one period. Without a limit, an
 * attacker could cause any number of them.
 */
const WARNINGS_MAX = 100

/**
 * Limits warnings about peers that retry every few seconds. Each warning is logged at most once a
 * minute, and at most a hundred different warnings are logged in that minute.
 */
export class WarningLimiter {
  readonly #log: Log
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #logged = new Set<string>()
  #sinceMs = Number.NEGATIVE_INFINITY

  constructor(log: Log, clock: Pick<Clock, 'monotonicMs'>) {
    this.#log = log
    this.#clock = clock
  }

  /**
   * Logs a warning unless it is a repeat. If `cause` is given, warnings with the same event and
   * cause count as repeats, even if their `facts` differ.
   */
  warn(event: string, facts: Readonly<Record<string, LogValue>>, cause?: string): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#sinceMs >= PERIOD_MS) {
      this.#logged.clear()
      this.#sinceMs = nowMs
    }
    const text = event + (cause ?? JSON.stringify(facts))
    if (this.#logged.size >= WARNINGS_MAX || this.#logged.has(text)) return
    this.#logged.add(text)
    this.#log.warn(event, facts)
  }
}
