/**
 * The speed (200 Mbit/s) below which compression pays off, because sending data takes longer than
 * compressing it.
 */
const SLOW_BYTES_PER_MS = 25_000
/**
 * A link can count as slow only after writes to its socket have waited this long in total. A
 * shorter wait may be due to a busy event loop rather than a slow link.
 */
const JUDGED_AFTER_MS = 50

/**
 * Measures the speed of a link between members. It counts only the periods in which the socket's
 * send buffer was full.
 */
export class LinkSpeed {
  #bytes = 0
  #waitedMs = 0

  /** Records how long the socket took to accept these bytes. */
  waited(bytes: number, ms: number): void {
    this.#bytes += bytes
    this.#waitedMs += ms
  }

  /** Whether compression saves time. False until enough data was sent to measure the speed. */
  get isSlow(): boolean {
    return this.#waitedMs >= JUDGED_AFTER_MS && this.#bytes < this.#waitedMs * SLOW_BYTES_PER_MS
  }
}
