/**
 * Shares out the time of the member. Node.js reads up to 2 MB from one socket before it turns to
 * the next, which are 100,000 requests. So a connection pauses when it has used its share of a
 * round of the event loop, and the others are served first.
 */
import type { Clock, Timers } from '../../../lib/base/ports.ts'
import type { Connection } from '../connection.ts'
import { Pause } from '../pause.ts'
import type { TurnTime } from '../turn.ts'

export const SHARE_MS = 2
/** However many connections wait, a round has only this many further shares. */
const WOKEN_PER_ROUND = 2
/** The clock is read for one in this many cheap requests. A power of two. */
const REQUESTS_PER_CHECK = 16
/** With this much output, requests are not cheap. */
const MUCH_OUTPUT_BYTES: number = 64 << 10

export class Shares {
  readonly #clock: Clock
  readonly #timers: Pick<Timers, 'after' | 'nextRound'>
  /** Oldest first. */
  readonly #waiting: Connection[] = []
  #willWake = false

  constructor(clock: Clock, timers: Pick<Timers, 'after' | 'nextRound'>) {
    this.#clock = clock
    this.#timers = timers
  }

  /** A request of the connection was executed in this turn. */
  charge(connection: Connection, mayTakeLong: boolean, turn: TurnTime): void {
    const isDue =
      (connection.stats.received & (REQUESTS_PER_CHECK - 1)) === 0 ||
      mayTakeLong ||
      connection.output.length > MUCH_OUTPUT_BYTES
    if (isDue) this.#check(connection, turn.nowMs)
  }

  #check(connection: Connection, turnMs: number): void {
    const { share, heardAtMs, cameAtMs } = connection
    const nowMs = this.#clock.monotonicMs()
    // The chunks that one round reads from a socket have a turn each, and the same `cameAtMs`.
    const isNextChunk = heardAtMs === turnMs && cameAtMs === share.cameAtMs
    if (turnMs !== share.turnMs && !isNextChunk) share.beganMs = nowMs
    share.turnMs = turnMs
    share.cameAtMs = cameAtMs
    if (nowMs - share.beganMs < SHARE_MS) return
    share.turnMs = Number.NaN
    share.cameAtMs = Number.NaN
    connection.pause(Pause.share)
    this.#waiting.push(connection)
    this.#wakeNextRound()
  }

  #wakeNextRound(): void {
    if (this.#willWake) return
    this.#willWake = true
    if (this.#timers.nextRound === undefined) this.#timers.after(0, this.#wake)
    else this.#timers.nextRound(this.#wake)
  }

  readonly #wake = (): void => {
    this.#willWake = false
    const woken = this.#waiting.splice(0, WOKEN_PER_ROUND)
    if (this.#waiting.length > 0) this.#wakeNextRound()
    for (const connection of woken) connection.resume(Pause.share)
  }
}
