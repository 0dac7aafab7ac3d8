import type { Random } from '../../../lib/base/ports.ts'

const SNAP_COUNT_MIN = 2
/** The largest bound that `Random.int` accepts. */
const RANDOM_BELOW_MAX = 2 ** 31

/**
 * Decides when a snapshot is due, from the number and the total size of the transactions since the
 * last one. Each threshold is chosen at random between half of its configured limit and the full
 * limit. That way, the members of an ensemble don't all write a snapshot at once.
 */
export class SnapshotSchedule {
  readonly #snapCount: number
  readonly #snapSizeKb: number
  readonly #random: Random
  #txns = 0
  #bytes = 0
  #txnsLimit = 0
  #bytesLimit = 0

  /** If `snapSizeKb` is 0 or less, there is no size limit. */
  constructor(snapCount: number, snapSizeKb: number, random: Random) {
    this.#snapCount = Math.max(SNAP_COUNT_MIN, snapCount)
    this.#snapSizeKb = snapSizeKb
    this.#random = random
    this.#reset()
  }

  /**
   * Counts an entry. Returns true if the caller should now roll the log and start a snapshot, and
   * then restarts the count.
   */
  onAppend(entryBytes: number): boolean {
    this.#txns += 1
    this.#bytes += entryBytes
    if (this.#txns <= this.#txnsLimit && this.#bytes <= this.#bytesLimit) return false
    this.#reset()
    return true
  }

  #reset(): void {
    this.#txns = 0
    this.#bytes = 0
    const half = Math.floor(this.#snapCount / 2)
    this.#txnsLimit = half + this.#draw(half)
    const halfKb = Math.floor(this.#snapSizeKb / 2)
    this.#bytesLimit =
      this.#snapSizeKb > 0 ? (halfKb + this.#draw(halfKb)) * 1024 : Number.POSITIVE_INFINITY
  }

  #draw(below: number): number {
    return below < 1 ? 0 : this.#random.int(Math.min(below, RANDOM_BELOW_MAX))
  }
}
