/**
 * Decides when to ask the kernel whether clients with full sockets are still reading. The kernel's
 * answer lists every socket, and reading it blocks the member for about 8 ms per thousand sockets.
 * So we ask only if such a client is about to lose its session, or may be disconnected to free
 * memory.
 */
import type { HeldMemory } from './held-memory.ts'

/**
 * A socket counts as "still" when its client has read nothing for this long. The kernel is asked
 * only if some socket is still. This is also the minimum time between two checks.
 */
const STILL_MS = 500
/**
 * How many times per session timeout we ask the kernel whether a client is still reading. It takes
 * two checks to see that the client is making progress, and both must happen before its session
 * expires.
 */
const CHECKS_PER_TIMEOUT = 5
/**
 * A fraction of the memory limit for all clients. Clients that seem to have stopped reading can tie
 * up that memory. If together they hold more than this fraction, the member asks the kernel whether
 * they are still reading. At twice this fraction, it disconnects stalled clients.
 */
const CONTESTED_PART: number = 1 / 8

export class KernelChecks {
  #checkedAtMs = Number.NEGATIVE_INFINITY
  #still: readonly HeldMemory[] = []

  /**
   * Records which clients seem to have stopped reading. Call this each time that the member has
   * measured the clients' memory use. `hasChecked` is true if that measurement asked the kernel
   * about the sockets.
   */
  measured(behind: readonly HeldMemory[], hasChecked: boolean, nowMs: number): void {
    this.#still = behind.filter(each => each.stillMs >= STILL_MS)
    if (hasChecked) this.#checkedAtMs = nowMs
  }

  /**
   * Checks whether the clients that seem to have stopped reading hold a large part of `maxBytes`,
   * the memory limit for all clients.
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
