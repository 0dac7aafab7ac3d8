import { EMPTY_DATA_VIEW } from '../../../lib/wire/views.ts'
import type { Znodes } from '../../tree/znodes.ts'
import { ENTRY_MIN_BYTES, RECORD_HEAD_BYTES } from '../log/txn-log.ts'

const ENTRIES_AHEAD = 32
/**
 * The offset of the znode path within a log entry. If an entry has a path, it comes after the
 * entry's header and a 4-byte length.
 */
const PATH_OFFSET: number = ENTRY_MIN_BYTES + 4

type Index = Pick<Znodes, 'hashOf' | 'warm'>

/**
 * Speeds up the replay of a transaction log. It reads the znode paths of the next few entries, and
 * prefetches the matching parts of the tree's path index into the CPU cache. The checksums of these
 * entries haven't been verified yet, and some entries have no path. That is harmless: prefetching
 * for something that isn't a path only wastes time.
 */
export class ReplayLookAhead {
  readonly #index: Index
  readonly #hashes = new Int32Array(ENTRIES_AHEAD)
  #view: DataView = EMPTY_DATA_VIEW
  /** The first entry in `#view` that hasn't been prefetched yet. */
  #next = 0

  constructor(index: Index) {
    this.#index = index
  }

  /**
   * Prefetches the parts of the path index that the next log entries will need. `start` is the
   * offset of the next entry to be replayed.
   */
  from(view: DataView, start: number): void {
    if (view !== this.#view || start >= this.#next) this.#warm(view, start)
  }

  #warm(view: DataView, start: number): void {
    const end = view.byteLength
    let count = 0
    let at = start
    for (let seen = 0; seen < ENTRIES_AHEAD && at + PATH_OFFSET <= end; seen++) {
      const length = view.getInt32(at - 4)
      if (length < ENTRY_MIN_BYTES || at + length > end) break
      const pathLength = view.getInt32(at + PATH_OFFSET - 4)
      if (pathLength > 0 && PATH_OFFSET + pathLength <= length) {
        this.#hashes[count++] = this.#index.hashOf(view, at + PATH_OFFSET, pathLength)
      }
      at += length + 1 + RECORD_HEAD_BYTES
    }
    this.#index.warm(this.#hashes, count)
    this.#view = view
    this.#next = at
  }
}
