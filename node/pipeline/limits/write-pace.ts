/**
 * Slows heavy writers down while a voter catches up. Their writes wait in the leader's memory behind
 * the snapshot, so at full speed they would end each attempt.
 */
import type { Clock, Timers } from '../../../lib/base/ports.ts'
import type { Connection } from '../connection.ts'

/** The first rate lets one connection fill the backlog in this time. */
const FILL_SECONDS = 20
/** Locks and registrations stay far below this. */
const LEAST_BYTES_PER_SECOND: number = 32 << 10
/** A rate ends by itself, because the voter may never return. */
const LASTS_MS = 10_000
/** A connection may write the bytes of this time at once. */
const BURST_MS = 1000

export class WritePace {
  readonly #clock: Clock
  readonly #timers: Pick<Timers, 'after'>
  readonly #onResume: () => void
  /** Monotonic: the writes of each connection have used the rate up to this time. */
  readonly #dueMs = new WeakMap<Connection, number>()
  #bytesPerSecond = 0
  #untilMs = 0

  /** `onResume`: a connection that waited may go on. */
  constructor(clock: Clock, timers: Pick<Timers, 'after'>, onResume: () => void) {
    this.#clock = clock
    this.#timers = timers
    this.#onResume = onResume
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
    const fromMs = Math.max(
      this.#dueMs.get(connection) ?? Number.NEGATIVE_INFINITY,
      nowMs - BURST_MS,
    )
    // Its pings wait too, and the client must not take that for silence.
    const latestMs = nowMs + (connection.session?.timeoutMs ?? 0) / 4
    const dueMs = Math.min(latestMs, fromMs + (sizeBytes * 1000) / bytesPerSecond)
    this.#dueMs.set(connection, dueMs)
    if (dueMs <= nowMs) return
    connection.throttleCount++
    this.#timers.after(Math.ceil(dueMs - nowMs), () => {
      connection.throttleCount--
      this.#onResume()
    })
  }
}
