/**
 * Decides when a client reconnects, and when it falls back to a read-only server, which has no
 * quorum.
 */

import { backoffMs } from '../lib/base/backoff.ts'
import type { Random } from '../lib/base/ports.ts'

const BACK_OFF_FIRST_MS = 50
const BACK_OFF_MAX_MS = 1000
/** A connection that lasted this long counts as a success. */
const PROVEN_MS = 1000
/**
 * After this many servers in a row have refused to resume its session, a client in read-only mode
 * asks a read-only server for a temporary session.
 */
const REFUSALS_MAX = 3

export class ConnectAttempts {
  readonly #random: Random
  /** Number of failed attempts in a row. */
  #failures = 0
  /** Number of servers in a row that closed the connection instead of accepting the session. */
  #refusals = 0
  /** When the current connection became usable, or undefined while there is none. */
  #upSinceMs: number | undefined = undefined

  constructor(random: Random) {
    this.#random = random
  }

  /**
   * Checks whether the client should stop trying to resume its session, and ask a read-only server
   * for a temporary one. That is the case after REFUSALS_MAX refusals in a row, or after one if
   * `isUrgent` is true.
   */
  isRefused(isUrgent: boolean): boolean {
    return this.#refusals >= (isUrgent ? 1 : REFUSALS_MAX)
  }

  refused(): void {
    this.#refusals++
  }

  accepted(): void {
    this.#refusals = 0
  }

  /** Records that the connection is ready for requests. */
  up(nowMs: number): void {
    this.#upSinceMs = nowMs
  }

  /**
   * Records that the client is closing the connection on purpose, in order to move to another
   * server.
   */
  moves(): void {
    this.#failures = 0
  }

  /**
   * Records a lost or failed connection, and returns how long to wait before the next attempt. The
   * first attempt starts at once. Later ones are spread out, so that many clients do not reconnect
   * at the same time.
   */
  lost(nowMs: number): number {
    const sinceMs = this.#upSinceMs
    this.#upSinceMs = undefined
    if (sinceMs !== undefined && nowMs - sinceMs >= PROVEN_MS) this.#failures = 0
    const delayMs = backoffMs(BACK_OFF_FIRST_MS, BACK_OFF_MAX_MS, this.#failures)
    const isFirst = this.#failures++ === 0 && sinceMs !== undefined
    return isFirst ? 0 : delayMs / 2 + this.#random.int(delayMs / 2)
  }
}
