import type { Connection } from '../connections/connection.ts'

/**
 * The size of the allowed burst, expressed as a time. A connection may send this many milliseconds'
 * worth of requests at once.
 */
export const BURST_MS = 1000

/**
 * A token bucket for each connection. The cost of a request is a time: at 100 requests per second,
 * for example, each request costs 10 ms.
 */
export class RateLimiter {
  /**
   * For each connection, the monotonic time until which it has used up its rate limit. Each request
   * moves this time forward by the request's cost.
   */
  readonly #dueMs = new WeakMap<Connection, number>()

  /**
   * Returns how long the connection has to wait after a request that costs `costMs`. The result is
   * 0 or less if the connection is within its rate limit.
   */
  waitMs(connection: Connection, costMs: number, nowMs: number): number {
    const dueMs = this.#dueMs.get(connection) ?? Number.NEGATIVE_INFINITY
    return Math.max(dueMs - nowMs, -BURST_MS) + costMs
  }

  /** Charges a request to the connection. `waitMs` is the result of `waitMs()` for that request. */
  take(connection: Connection, waitMs: number, nowMs: number): void {
    this.#dueMs.set(connection, nowMs + waitMs)
  }
}
