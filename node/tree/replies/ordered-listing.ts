/**
 * Like `ListingStream`, for children whose order matters (`child-order.ts`). It keeps their ids
 * instead of one bit for each znode of the tree.
 */
import type { Writer } from '../../../lib/wire/writer.ts'
import { Field } from '../memory/columns.ts'
import type { Znodes } from '../znodes.ts'
import type { Stream } from './streams.ts'

/** Replaces the id of a znode whose name has been copied. */
const COPIED = -1
/** The memory of a copied name in addition to its bytes: a typed array, and its entry in a map. */
const COPY_OVERHEAD_BYTES = 256

export class OrderedListingStream implements Stream {
  readonly #tree: Znodes
  readonly #nameAt: number
  readonly #ids: Int32Array
  /** The index of the name that is being written, and how much of its Jute string is written. */
  #next = 0
  #writtenBytes = 0
  /** All ids from this index on are `COPIED`. */
  #copiedFrom: number
  /** The names of the znodes that have since been deleted or got a new id, by their index. */
  #copies: Map<number, Uint8Array> | undefined = undefined
  #copiesBytes = 0
  #leftBytes = 0

  /** Takes over `ids`, which must be siblings. A name begins at the offset `nameAt` of its path. */
  constructor(tree: Znodes, ids: Int32Array, nameAt: number) {
    this.#tree = tree
    this.#nameAt = nameAt
    this.#ids = ids
    this.#copiedFrom = ids.length
    for (const id of ids) this.#leftBytes += 4 + tree.columns.get(id, Field.pathLength) - nameAt
    tree.streams.listings.add(this)
  }

  get leftBytes(): number {
    return this.#leftBytes
  }

  get heldBytes(): number {
    return this.#ids.byteLength + this.#copiesBytes
  }

  /** Copies a znode's name if the reply still needs it, and returns the size of the copy. */
  keep(id: number): number {
    const ids = this.#ids
    // Most deletions are elsewhere in the tree. The parent tells that without a search, but its id
    // can change, so it is looked up through a child.
    if (this.#copiedFrom <= this.#next) return 0
    if (this.#tree.parent(id) !== this.#tree.parent(ids[this.#copiedFrom - 1]!)) return 0
    const index = ids.indexOf(id, this.#next)
    if (index < 0) return 0
    const copy = this.#nameInTree(id).slice()
    this.#copies ??= new Map()
    this.#copies.set(index, copy)
    ids[index] = COPIED
    while (ids[this.#copiedFrom - 1] === COPIED) this.#copiedFrom--
    this.#copiesBytes += copy.length + COPY_OVERHEAD_BYTES
    return copy.length + COPY_OVERHEAD_BYTES
  }

  writeTo(out: Writer, count: number): void {
    this.#leftBytes -= count
    for (const end = out.length + count; out.length < end; ) {
      const id = this.#ids[this.#next]!
      const name = id === COPIED ? this.#copies!.get(this.#next)! : this.#nameInTree(id)
      for (; this.#writtenBytes < 4 && out.length < end; this.#writtenBytes++) {
        out.byte((name.length >>> (24 - 8 * this.#writtenBytes)) & 0xff)
      }
      if (out.length === end) return
      const from = this.#writtenBytes - 4
      const length = Math.min(name.length - from, end - out.length)
      out.raw(name, from, length)
      this.#writtenBytes += length
      if (from + length === name.length) this.#endName(name)
    }
  }

  close(): void {
    this.#tree.streams.listings.delete(this)
    this.#copies = undefined
    this.#copiesBytes = 0
  }

  #endName({ length }: Uint8Array): void {
    if (this.#copies?.delete(this.#next) === true) this.#copiesBytes -= length + COPY_OVERHEAD_BYTES
    this.#next++
    this.#writtenBytes = 0
  }

  #nameInTree(id: number): Uint8Array {
    const { columns, slabs } = this.#tree
    const ref = columns.get(id, Field.pathRef)
    const start = slabs.offset(ref)
    return slabs
      .bytes(ref)
      .subarray(start + this.#nameAt, start + columns.get(id, Field.pathLength))
  }
}
