/** How many wrong passwords an address may try without a pause. */
const GUESSES_AT_ONCE = 10
/**
 * Once an address has used up its `GUESSES_AT_ONCE`, it must wait this long before each further
 * guess.
 */
const GUESS_INTERVAL_MS = 1000
/**
 * The most addresses that are tracked. Beyond that, the one that has been quiet the longest is
 * forgotten.
 */
const ADDRESSES_MAX = 10_000

interface Guesses {
  /** The time at which this address has its full allowance of `GUESSES_AT_ONCE` again. */
  readonly forgottenAtMs: number
  readonly last: string
}

/**
 * Limits how many passwords each address can guess. Repeating a wrong password doesn't count, so
 * pages and scripts that still use an old password don't lock out the user who types the new one.
 * Callers pass a digest instead of the password itself, so that long passwords can't use up memory.
 */
export class PasswordGuessLimiter {
  readonly #byAddress = new Map<string, Guesses>()

  /**
   * Returns how long `address` must wait before its password may be checked. `nowMs` comes from the
   * monotonic clock.
   */
  waitMs(address: string, password: string, nowMs: number): number {
    const { forgottenAtMs = nowMs, last } = this.#byAddress.get(networkOf(address)) ?? {}
    const waitMs = forgottenAtMs - nowMs - (GUESSES_AT_ONCE - 1) * GUESS_INTERVAL_MS
    return last === password ? 0 : Math.max(0, waitMs)
  }

  /**
   * Records a wrong password. Returns false if it is the same password that this address tried
   * last.
   */
  wasWrong(address: string, password: string, nowMs: number): boolean {
    const network = networkOf(address)
    const { forgottenAtMs = nowMs, last } = this.#byAddress.get(network) ?? {}
    if (last === password) return false
    this.#byAddress.delete(network)
    this.#byAddress.set(network, {
      forgottenAtMs: Math.max(nowMs, forgottenAtMs) + GUESS_INTERVAL_MS,
      last: password,
    })
    const [oldest] = this.#byAddress.keys()
    if (this.#byAddress.size > ADDRESSES_MAX && oldest !== undefined) {
      this.#byAddress.delete(oldest)
    }
    return true
  }
}

/**
 * Returns the /64 network of an IPv6 address, because a single internet customer usually controls
 * all addresses in such a network. `address` must be written without `::`.
 */
function networkOf(address: string): string {
  return address.split(':').slice(0, 4).join(':')
}
