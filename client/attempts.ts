/** When a client dials again, and when it gives up its session for a server without a quorum. */

import { backoffMs } from '../lib/base/backoff.ts'
import type { Random } from '../lib/base/ports.ts'

const BACK_OFF_FIRST_MS = 50
const BACK_OFF_MAX_MS = 1000
/** A connection that lasted this long counts as a success. */
const PROVEN_MS = 1000
/**
 * After this many servers have refused the session, the client asks a read-only server for a
 * temporary session.
 */
const REFUSALS_MAX = 3

export class Attempts {
  readonly #random: Random
  /** Number of failed attempts in a row. */
  #failures = 0
  /** Number of servers in a row that closed the connection instead of accepting the session. */
  #refusals = 0
  /** Undefined while no connection can be used. */
  #upSinceMs: number | undefined = undefined

  constructor(random: Random) {
    this.#random = random
  }

  /** Whether to ask for a temporary session. If that is urgent, one refusal is enough. */
  isRefused(isUrgent: boolean): boolean {
    return this.#refusals >= (isUrgent ? 1 : REFUSALS_MAX)
  }

  refused(): void {
    this.#refusals++
  }

  accepted(): void {
    this.#refusals = 0
  }

  /** The connection can be used. */
  up(nowMs: number): void {
    this.#upSinceMs = nowMs
  }

  /** The connection ends because the client wants another server. */
  moves(): void {
    this.#failures = 0
  }

  /**
   * The connection was lost, or could not be opened. Returns how long the client waits. The first
   * attempt starts at once. Later ones are spread out, so that many clients do not reconnect at the
   * same time.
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
