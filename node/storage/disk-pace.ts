/**
 * How many writes in a row must finish without an unusually slow one (an outlier) before the event
 * loop may block on a write.
 */
const LEAST_RUN = 32
/**
 * The event loop may block on a write only after this many consecutive writes have contained a
 * single entry each. Writes with several entries show that the member is busy, so other requests
 * would probably arrive while the event loop is blocked.
 */
const LEAST_LONE_RUN = 16
const LONGEST_RUN: number = 1 << 16
/** An outlier is a write that takes this many times as long as a quick one. */
const OUTLIER_FACTOR = 10
/**
 * The disk counts as quick while its average write takes less than this multiple of `quickMs`. With
 * such disks, sending a proposal to more members than a quorum needs doesn't make the commit any
 * faster.
 */
const EVEN_FACTOR = 4
/** Weight of the newest write in the average. */
const WEIGHT: number = 1 / 16

/**
 * Decides whether a log write may block the event loop. On a very quick disk, that costs less than
 * handing the write to another thread and being woken up again. A round trip to the thread pool
 * takes 30 us of CPU and 70 us of latency, while a sync on a good disk takes 60 to 150 us. If a
 * blocking write turns out to be unusually slow, the number of quick writes that must be seen
 * before blocking again is doubled.
 */
export class DiskPace {
  readonly #quickMs: number
  #averageMs: number
  #needed = LEAST_RUN
  /** Writes since the last outlier. */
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
   * Whether the disk is so quick that logging on more members than necessary would hardly speed up
   * a commit.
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
