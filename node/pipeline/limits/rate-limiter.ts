import type { Connection } from '../connection.ts'

/**
 * The size of the allowed burst, expressed as a time. A connection may send all the requests that
 * its rate allows in this period at once.
 */
export const BURST_MS = 1000

/**
 * A token bucket for each connection. The cost of a request is a time: at 100 requests per second,
 * for example, each request costs 10 ms.
 */
export class RateLimiter {
  /** For each connection, the monotonic time up to which its requests have used up the rate. */
  readonly #dueMs = new WeakMap<Connection, number>()

  /**
   * Returns how long the connection has to wait after a request that costs `costMs`. The result is
   * 0 or less if it is within its rate.
   */
  waitMs(connection: Connection, costMs: number, nowMs: number): number {
    const dueMs = this.#dueMs.get(connection) ?? Number.NEGATIVE_INFINITY
    return Math.max(dueMs - nowMs, -BURST_MS) + costMs
  }

  /** Counts the request for which `waitMs` was computed. */
  take(connection: Connection, waitMs: number, nowMs: number): void {
    this.#dueMs.set(connection, nowMs + waitMs)
  }
}
