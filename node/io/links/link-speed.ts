/**
 * The speed (200 Mbit/s) below which compression pays off, because sending data takes longer than
 * compressing it.
 */
const SLOW_BYTES_PER_MS = 25_000
/**
 * The speed isn't evaluated until the sender has waited this long for the socket in total. A
 * shorter wait could also be caused by a busy event loop.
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
