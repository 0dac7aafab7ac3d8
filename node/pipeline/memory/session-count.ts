/**
 * Limits the number of sessions. A session outlives its connection, and uses memory on every
 * member. If a client keeps opening sessions and abandoning them, disconnecting it would free none
 * of that memory. So the member refuses the client's new sessions instead.
 */
import type { MemoryShares } from '../../config/memory.ts'

/** The memory that one session uses on the leader. Other members need less. */
const SESSION_BYTES = 512
/**
 * While the total number of sessions is high, the member counts the new sessions of each client
 * address. An address with fewer new sessions than this isn't blamed for the high total.
 */
const FEW = 100
/**
 * An address that has opened fewer than `FEW` sessions may open more even when the total number of
 * sessions is at its limit. Such an address is refused only when the total reaches this multiple of
 * the limit.
 */
const FOR_OTHERS = 1.25

export class SessionCount {
  readonly #budget: { readonly shares: MemoryShares }
  readonly #owner: { readonly sessionCount: number }
  readonly #opened = new Map<string, number>()

  constructor(budget: { readonly shares: MemoryShares }, owner: { readonly sessionCount: number }) {
    this.#budget = budget
    this.#owner = owner
  }

  get bytes(): number {
    return this.#owner.sessionCount * SESSION_BYTES
  }

  /**
   * Returns whether this address may open another session. While the total number of sessions is
   * high, this method also counts the sessions that it admits from each address.
   */
  admits(address: string): boolean {
    const part = this.bytes / (this.#budget.shares.clientBytes / 2)
    if (part < 1 / 2) {
      if (this.#opened.size > 0) this.#opened.clear()
      return true
    }
    const opened = this.#opened.get(address) ?? 0
    if (part >= (opened < FEW ? FOR_OTHERS : 1)) return false
    this.#opened.set(address, opened + 1)
    return true
  }
}
