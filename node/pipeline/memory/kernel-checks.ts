/**
 * Decides when to ask the kernel whether clients with full sockets are still reading. The kernel's
 * answer lists every socket, and reading it blocks the member for about 8 ms per thousand sockets.
 * So we ask only if such a client is about to lose its session, or may be disconnected to free
 * memory.
 */
import type { Holding } from './holdings.ts'

/**
 * A socket counts as "still" once its client has read nothing for this long. Only still sockets
 * give a reason to ask the kernel. This is also the minimum time between two checks.
 */
const STILL_MS = 500
/**
 * How many times the kernel is asked within one session timeout. Two checks are needed to see that
 * a client is making progress, and both must happen before its session expires.
 */
const CHECKS_PER_TIMEOUT = 5
/**
 * The member asks the kernel about clients that seem to have stopped reading once they hold this
 * share of the clients' memory. That is half of the share at which stalled clients are
 * disconnected.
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

  /**
   * Whether the clients that seem to have stopped reading hold a large share of the clients'
   * memory.
   */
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
