/**
 * Decides when to ask the kernel whether clients with full sockets are still reading. The answer
 * lists every socket, and blocks the member for about 8 ms per thousand of them. So we ask only if
 * such a client is about to lose its session, or may be disconnected to free memory.
 */
import type { Holding } from './holdings.ts'

/**
 * A socket whose client has read nothing for this long counts as still, that is, as a candidate for
 * a check. Checks are at least this far apart.
 */
const STILL_MS = 500
/**
 * The number of checks within a session timeout. It takes two to see progress, and both have to
 * come before the session expires.
 */
const CHECKS_PER_TIMEOUT = 5
/**
 * Still sockets are checked once they hold this share of the clients' memory. It is half the share
 * at which stalled clients are disconnected.
 */
const CONTESTED_PART: number = 1 / 8

export class KernelChecks {
  #checkedAtMs = Number.NEGATIVE_INFINITY
  #still: readonly Holding[] = []

  /** Call this after each measurement of all clients. */
  measured(behind: readonly Holding[], hasChecked: boolean, nowMs: number): void {
    this.#still = behind.filter(each => each.stillMs >= STILL_MS)
    if (hasChecked) this.#checkedAtMs = nowMs
  }

  /** Whether the clients with still sockets hold much of the clients' memory. */
  holdMuchOf(maxBytes: number): boolean {
    const bytes = this.#still.reduce((sum, each) => sum + each.replyBytes + each.requestBytes, 0)
    return bytes > maxBytes * CONTESTED_PART
  }

  isDue(isMemoryContested: boolean, nowMs: number): boolean {
    const ageMs = nowMs - this.#checkedAtMs
    if (this.#still.length === 0 || ageMs < STILL_MS) return false
    if (isMemoryContested) return true
    return this.#still.some(({ holder }) => {
      const timeoutMs = holder.endangeredTimeoutMs?.(nowMs)
      return timeoutMs !== undefined && ageMs >= timeoutMs / CHECKS_PER_TIMEOUT
    })
  }
}
