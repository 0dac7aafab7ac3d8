import type { Reader } from '../reader.ts'
import { Writer } from '../writer.ts'

/**
 * A list with a longer encoding than this isn't cached, because the cache would keep its many
 * objects in memory.
 */
const REMEMBERED_MAX_BYTES = 2048

/**
 * Caches the last list that was read or written, together with its encoding. An application gives
 * the same ACL to znode after znode, so most lists are converted only once. Consecutive equal lists
 * are also returned as the same object, so later code can compare them with `===`.
 */
export class RepeatedList<T> {
  readonly #encoded = new Writer()
  #list: readonly T[] | null = null

  /**
   * Reads a list, like `Reader.vector`. If its bytes equal those of the cached list, the cached
   * list is returned.
   */
  read(reader: Reader, element: (reader: Reader) => T): readonly T[] | null {
    const { view, length } = this.#encoded
    const isUsable = this.#list !== null && length <= reader.maxField
    if (isUsable && reader.skipIf(view, 0, length)) return this.#list
    const start = reader.position
    const list = reader.vector(element)
    this.#remember(list, reader.view, start, reader.position - start)
    return list
  }

  /** Like `Writer.vector`. The list must not change afterwards. */
  write(writer: Writer, list: readonly T[], element: (writer: Writer, value: T) => void): void {
    if (list === this.#list) {
      writer.rawRange(this.#encoded.view, 0, this.#encoded.length)
      return
    }
    const start = writer.length
    writer.vector(list, element)
    this.#remember(list, writer.view, start, writer.length - start)
  }

  #remember(list: readonly T[] | null, view: DataView, start: number, length: number): void {
    if (length > REMEMBERED_MAX_BYTES) return
    this.#list = list
    this.#encoded.clear()
    this.#encoded.rawRange(view, start, length)
  }
}
