/** Tests now and then whether one other voter's quorum port can be reached. */

const CHECK_EVERY_MS = 10_000
/**
 * A port counts as closed after this many failed tests. One failure isn't enough, because a port
 * also closes for a moment when its member changes roles.
 */
const FAILURES_LEAST = 3

export class PortCheck {
  #failures = 0
  #dueAtMs = 0

  get isClosed(): boolean {
    return this.#failures >= FAILURES_LEAST
  }

  /**
   * Calls `check` if the port is due for a test. A failed test is repeated without a pause, until a
   * test succeeds or the port has failed often enough to count as closed.
   */
  run(nowMs: number, check: (done: (isOpen: boolean) => void) => void): void {
    if (nowMs < this.#dueAtMs) return
    this.#dueAtMs = Number.POSITIVE_INFINITY
    check(isOpen => {
      this.#failures = isOpen ? 0 : this.#failures + 1
      this.#dueAtMs = isOpen || this.isClosed ? nowMs + CHECK_EVERY_MS : 0
    })
  }

  /**
   * Records that the port is open, without a test. Called while this member follows the port's
   * owner, which proves that the port can be reached.
   */
  confirm(): void {
    this.#failures = 0
  }
}
