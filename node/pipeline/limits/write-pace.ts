/**
 * Slows heavy writers down while a voter catches up. Their writes wait in the leader's memory behind
 * the snapshot, so at full speed they would end each attempt.
 */
import type { Clock, Timers } from '../../../lib/base/ports.ts'
import type { Connection } from '../connection.ts'
import { Pause } from '../pause.ts'
import { RateLimiter } from './rate-limiter.ts'

/** The first rate lets one connection fill the backlog in this time. */
const FILL_SECONDS = 20
/** Locks and registrations stay far below this. */
const LEAST_BYTES_PER_SECOND: number = 32 << 10
/** A rate ends by itself, because the voter may never return. */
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

  /** For each connection; 0: no limit. */
  get bytesPerSecond(): number {
    if (this.#bytesPerSecond > 0 && this.#clock.monotonicMs() >= this.#untilMs) this.set(0)
    return this.#bytesPerSecond
  }

  set(bytesPerSecond: number): void {
    this.#bytesPerSecond = bytesPerSecond
    if (bytesPerSecond > 0) this.#untilMs = this.#clock.monotonicMs() + LASTS_MS
  }

  /** A backlog of this size has overflowed at the present rate. */
  lower(backlogBytes: number): void {
    const rate = this.bytesPerSecond / 4 || backlogBytes / FILL_SECONDS
    this.set(Math.floor(Math.max(LEAST_BYTES_PER_SECOND, rate)))
  }

  /** The transfer makes progress. */
  renew(): void {
    this.set(this.bytesPerSecond)
  }

  /** The write is taken in any case. Above the rate, the next request of its connection waits. */
  charge(connection: Connection, sizeBytes: number, nowMs: number): void {
    const { bytesPerSecond } = this
    if (bytesPerSecond === 0) return
    const waitMs = Math.min(
      this.#rate.waitMs(connection, (sizeBytes * 1000) / bytesPerSecond, nowMs),
      // Its pings wait too, and the client must not take that for silence.
      (connection.session?.timeoutMs ?? 0) / 4,
    )
    this.#rate.take(connection, waitMs, nowMs)
    if (waitMs <= 0) return
    connection.pause(Pause.writePace)
    this.#timers.after(Math.ceil(waitMs), () => connection.resume(Pause.writePace))
  }
}
