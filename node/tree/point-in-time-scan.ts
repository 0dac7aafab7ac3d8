import { Writer } from '../../lib/wire/writer.ts'
import { ZnodeMarks } from './memory/columns.ts'
import { writeSnapshotNode } from './snapshot-node.ts'
import type { Znodes } from './znodes.ts'

const SAVED_START_BYTES = 4096

/**
 * Lets a long scan see the tree as it was at one moment, although the tree keeps changing. If a
 * znode changes before the scan has reached it, its old record is saved first.
 */
export class PointInTimeScan {
  /**
   * True if too many znodes changed between two calls of `takeSaved`, so that their saved old
   * records exceeded the size limit. The scan's result is then unusable.
   */
  hasOverflowed = false
  readonly #znodes: Znodes
  readonly #savedMaxBytes: number
  /**
   * The znodes that the scan must skip, because they were already written or saved, or were created
   * after the scan began.
   */
  readonly #done = new ZnodeMarks()
  /**
   * The old records of the znodes that changed before the scan reached them. Parents come before
   * their children.
   */
  readonly #saved = new Writer(SAVED_START_BYTES)

  constructor(znodes: Znodes, savedMaxBytes: number = Number.POSITIVE_INFINITY) {
    this.#savedMaxBytes = savedMaxBytes
    this.#znodes = znodes
  }

  /** Marks a new znode, so that the scan skips it. Ids aren't reused while the scan runs. */
  created(id: number): void {
    this.#done.add(id)
  }

  /**
   * Saves a znode's record if the scan still needs it. Call this right before the znode is changed
   * or deleted.
   */
  before(id: number): void {
    if (this.hasOverflowed || this.#done.has(id)) return
    const line = [id]
    for (let at = this.#znodes.parent(id); at >= 0 && !this.#done.has(at); ) {
      line.push(at)
      at = this.#znodes.parent(at)
    }
    for (let i = line.length - 1; i >= 0; i--) {
      this.hasOverflowed = this.#saved.length > this.#savedMaxBytes
      if (this.hasOverflowed) return
      this.#write(this.#saved, line[i]!)
    }
  }

  /**
   * Writes the record of a znode that the scan has reached, unless it was already written or saved,
   * or was created after the scan began.
   */
  visit(writer: Writer, id: number): void {
    if (!this.#done.has(id)) this.#write(writer, id)
  }

  /**
   * Writes the records that were saved since the last call. Call this each time before the scan
   * continues, and once more when the scan ends.
   */
  takeSaved(writer: Writer): void {
    writer.raw(this.#saved.bytes, 0, this.#saved.length)
    this.#saved.clear()
  }

  #write(writer: Writer, id: number): void {
    writeSnapshotNode(this.#znodes, writer, id)
    this.#done.add(id)
  }
}
