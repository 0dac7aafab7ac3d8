/**
 * Tracks which observers are connected to the leader and the observer masters, as they last
 * reported.
 */
import type { Clock } from '../../../lib/base/ports.ts'
import type { ConnectedObserver } from '../../../lib/wire/status/admin-answers.ts'

/**
 * How long a member's list of its connected observers stays valid. An overloaded leader fails to
 * answer some queries, and its observers shouldn't disappear from the dashboard each time that
 * happens.
 */
const VALID_MS = 10_000

interface Report {
  readonly atMs: number
  readonly observers: readonly ConnectedObserver[]
}

export class ObserverReports {
  readonly #clock: Clock
  readonly #byVoter = new Map<number, Report>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  set(voter: number, observers: readonly ConnectedObserver[]): void {
    this.#byVoter.set(voter, { atMs: this.#clock.monotonicMs(), observers })
  }

  all(): readonly ConnectedObserver[] {
    const nowMs = this.#clock.monotonicMs()
    return [...this.#byVoter.values()].flatMap(({ atMs, observers }) =>
      nowMs - atMs < VALID_MS ? observers : [],
    )
  }
}
