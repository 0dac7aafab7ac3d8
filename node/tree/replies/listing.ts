/**
 * Streams the names of a set of znodes, for a reply that is too long to be held in memory. A
 * listing keeps one bit for each znode, and writes the names when the client is ready for them. If
 * a znode is about to be deleted or moved, its name is copied first. So the reply still shows the
 * state at the time of the request. The names are written in the order of the znodes' ids, which
 * differs between members.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { Field } from '../memory/columns.ts'
import type { Znodes } from '../znodes.ts'
import { ByteStream, type Stream } from './streams.ts'

const lengthField = new Writer(4)

export class ListingStream implements Stream {
  readonly #tree: Znodes
  readonly #nameAt: number
  /** The znodes whose names are not written yet. */
  readonly #bits: Int32Array
  /** The index of the first element of `#bits` that may be non-zero. */
  #word = 0
  #leftBytes = 0
  /**
   * Copied bytes that are sent before the names of the znodes in `#bits`. They hold the names of
   * znodes that have since been deleted or got a new id, and the rest of a name that was only
   * partly written.
   */
  readonly #copied = new ByteStream()

  /** `nameAt` is the offset at which the name begins in each path. */
  constructor(tree: Znodes, nameAt: number) {
    this.#tree = tree
    this.#nameAt = nameAt
    this.#bits = new Int32Array(Math.ceil(tree.columns.idLimit / 32))
    tree.streams.listings.add(this)
  }

  get leftBytes(): number {
    return this.#leftBytes
  }

  get heldBytes(): number {
    return this.#bits.byteLength + this.#copied.heldBytes
  }

  /** Adds a znode. All znodes must be added before the tree changes again. */
  add(id: number): void {
    this.#bits[id >>> 5]! |= 1 << id
    this.#leftBytes += 4 + this.#nameBytes(id)
  }

  /**
   * Called before a znode is deleted or gets a new id. If the znode's name hasn't been written to
   * the reply yet, this method saves a copy of the name in `#copied`. Returns the size of the copy.
   */
  keep(id: number): number {
    if (((this.#bits[id >>> 5] ?? 0) & (1 << id)) === 0) return 0
    this.#bits[id >>> 5]! &= ~(1 << id)
    const { columns, slabs } = this.#tree
    const ref = columns.get(id, Field.pathRef)
    const length = this.#nameBytes(id)
    lengthField.view.setInt32(0, length)
    this.#copied.append(lengthField.bytes, 0, 4)
    this.#copied.append(slabs.bytes(ref), slabs.offset(ref) + this.#nameAt, length)
    return 4 + length
  }

  writeTo(out: Writer, count: number): void {
    const end = out.length + count
    const bits = this.#bits
    this.#leftBytes -= count
    this.#copied.writeTo(out, Math.min(count, this.#copied.leftBytes))
    while (out.length < end) {
      while (bits[this.#word] === 0) this.#word++
      invariant(this.#word < bits.length, 'a listing has the size that it announced')
      const id = this.#word * 32 + 31 - Math.clz32(bits[this.#word]!)
      if (out.length + 4 + this.#nameBytes(id) <= end) {
        bits[this.#word]! &= ~(1 << id)
        writeName(this.#tree, out, id, this.#nameAt)
      } else {
        this.keep(id)
        this.#copied.writeTo(out, end - out.length)
      }
    }
  }

  close(): void {
    this.#tree.streams.listings.delete(this)
    this.#copied.close()
  }

  #nameBytes(id: number): number {
    return this.#tree.columns.get(id, Field.pathLength) - this.#nameAt
  }
}

/** Writes the path of a znode, from the offset `nameAt` on, as a Jute string. */
export function writeName(
  { columns, slabs }: Znodes,
  out: Writer,
  id: number,
  nameAt: number,
): void {
  const page = columns.page(id)
  const base = columns.base(id)
  const ref = page[base + Field.pathRef]!
  out.range(slabs.view(ref), slabs.offset(ref) + nameAt, page[base + Field.pathLength]! - nameAt)
}
