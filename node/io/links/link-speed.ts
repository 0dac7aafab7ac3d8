/** Below this speed (200 Mbit/s), sending data takes longer than compressing it. */
const SLOW_BYTES_PER_MS = 25_000
/**
 * The speed is judged only after this much waiting, because shorter waits can also come from a busy
 * event loop.
 */
const JUDGED_AFTER_MS = 50

/** The speed of a link, as measured while its socket was full. */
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
