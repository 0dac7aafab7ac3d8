/**
 * Slows down clients that write a lot while a voter catches up. The leader has to keep all new
 * writes in memory until that voter has received its snapshot. If clients wrote at full speed, that
 * backlog would overflow, and every attempt to synchronise the voter would fail.
 */
import type { Clock, Timers } from '../../../lib/base/ports.ts'
import type { Connection } from '../connections/connection.ts'
import { RateLimiter } from './rate-limiter.ts'

/**
 * While a voter catches up, the leader keeps new writes for it in a backlog of limited size. The
 * initial rate limit is chosen so that one connection needs this many seconds to fill that backlog.
 */
const FILL_SECONDS = 20
/** The lowest rate. The writes for locks and service registrations stay far below this rate. */
const LEAST_BYTES_PER_SECOND: number = 32 << 10
/**
 * How long a rate limit applies unless it is renewed. The limit has to expire, because the voter
 * that was catching up may never return, and writers would then be slowed down forever.
 */
const LASTS_MS = 10_000

export class WritePace {
  readonly #clock: Clock
  readonly #timers: Pick<Timers, 'after'>
  readonly #rate = new RateLimiter()
  #bytesPerSecond = 0
  #untilMs = 0

  constructor(clock: Clock, timers: Pick<Timers, 'after'>) {
    this.#clock = clock
    this.#timers = timers
  }

  /** The rate for each connection, or 0 if there is no limit. */
  get bytesPerSecond(): number {
    if (this.#bytesPerSecond > 0 && this.#clock.monotonicMs() >= this.#untilMs) this.set(0)
    return this.#bytesPerSecond
  }

  set(bytesPerSecond: number): void {
    this.#bytesPerSecond = bytesPerSecond
    if (bytesPerSecond > 0) this.#untilMs = this.#clock.monotonicMs() + LASTS_MS
  }

  /**
   * Lowers the allowed write rate. Call this when the leader's backlog of writes for a voter has
   * overflowed at the current rate. `backlogBytes` is the size of that backlog.
   */
  lower(backlogBytes: number): void {
    const rate = this.bytesPerSecond / 4 || backlogBytes / FILL_SECONDS
    this.set(Math.floor(Math.max(LEAST_BYTES_PER_SECOND, rate)))
  }

  /**
   * Keeps the current rate limit from expiring. The member calls this whenever a long transfer to
   * or from another member makes progress, even if that member isn't the voter that is catching up.
   */
  renew(): void {
    this.set(this.bytesPerSecond)
  }

  /**
   * Counts a write against the connection's rate limit. The write itself is always accepted. If the
   * connection exceeds the limit, its next request has to wait.
   */
  charge(connection: Connection, sizeBytes: number, nowMs: number): void {
    const { bytesPerSecond } = this
    if (bytesPerSecond === 0) return
    const waitMs = Math.min(
      this.#rate.waitMs(connection, (sizeBytes * 1000) / bytesPerSecond, nowMs),
      // Limit the pause, because the client's pings wait too, and the client must not conclude that
      // the server is dead.
      (connection.session?.timeoutMs ?? 0) / 4,
    )
    this.#rate.take(connection, waitMs, nowMs)
    if (waitMs > 0) connection.delay(waitMs, this.#timers)
  }
}
