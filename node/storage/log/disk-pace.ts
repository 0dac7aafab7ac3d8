/**
 * The event loop may block on a write only after at least this many consecutive writes without an
 * outlier. An outlier is an unusually slow write.
 */
const LEAST_RUN = 32
/**
 * The event loop may block on a log write only if at least this many writes in a row contained just
 * one transaction each. Writes with several transactions show that the member is busy, so other
 * requests would probably arrive while the event loop is blocked.
 */
const LEAST_LONE_RUN = 16
const LONGEST_RUN: number = 1 << 16
/**
 * A write counts as unusually slow (an outlier) if it takes at least `quickMs` times this factor.
 */
const OUTLIER_FACTOR = 10
/**
 * A disk counts as almost instant (`isQuick`) while its average write takes less than `quickMs`
 * times this factor. With disks that fast, sending a proposal to more members than a quorum doesn't
 * speed up the commit.
 */
const EVEN_FACTOR = 4
/** Weight of the newest write in the average. */
const WEIGHT: number = 1 / 16

/**
 * Decides whether a log write may block the event loop. On a very fast disk, blocking costs less
 * than handing the write to another thread and being woken up again. A round trip to the thread
 * pool takes 30 us of CPU and 70 us of latency, while a sync on a good disk takes 60 to 150 us.
 *
 * Blocking is allowed only after a series of fast writes. If a blocking write turns out to be
 * unusually slow, the required length of that series doubles.
 */
export class DiskPace {
  readonly #quickMs: number
  #averageMs: number
  #needed = LEAST_RUN
  /** The number of writes since the last unusually slow one. */
  #run = 0
  /** How many writes in a row have contained only one entry. */
  #loneRun = 0

  /**
   * `quickMs` is the average write time below which a disk counts as quick. With 0, the event loop
   * never waits for a write.
   */
  constructor(quickMs: number) {
    this.#quickMs = quickMs
    this.#averageMs = quickMs
  }

  /**
   * Whether a sync on this disk is almost instant. With such disks, a leader needs to send each
   * proposal only to a quorum, because sending it to more followers would hardly speed up the
   * commit.
   */
  get isQuick(): boolean {
    return this.#averageMs < this.#quickMs * EVEN_FACTOR
  }

  /** Whether the event loop may block on the next write that contains a single entry. */
  get mayWait(): boolean {
    if (this.#loneRun < LEAST_LONE_RUN || this.#run < this.#needed) return false
    return this.#averageMs < this.#quickMs
  }

  /**
   * Records the duration of a write that ran on another thread, and so didn't block the event loop.
   */
  written(durationMs: number, entries: number): void {
    this.#loneRun = entries === 1 ? this.#loneRun + 1 : 0
    const outlierMs = this.#quickMs * OUTLIER_FACTOR
    this.#averageMs += (Math.min(durationMs, outlierMs) - this.#averageMs) * WEIGHT
    this.#run = durationMs < outlierMs ? this.#run + 1 : 0
  }

  /** Records a write that the event loop waited for. */
  waited(durationMs: number): void {
    this.written(durationMs, 1)
    if (this.#run === 0) this.#needed = Math.min(this.#needed * 2, LONGEST_RUN)
    else if (this.#run > LONGEST_RUN) this.#needed = LEAST_RUN
  }
}
