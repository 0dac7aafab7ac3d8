import type { Writer } from '../../../lib/wire/writer.ts'
import { Field } from '../memory/columns.ts'
import { freeArrayNow } from '../memory/free-array.ts'
import type { Znodes } from '../znodes.ts'
import type { Stream } from './streams.ts'

/**
 * One version of a znode's value that is being streamed to clients. When the znode changes, the old
 * value is copied once, and all of its readers share that copy.
 */
class SharedValue {
  readers = 0
  copy: Uint8Array | null = null
  readonly tree: Znodes

  constructor(tree: Znodes) {
    this.tree = tree
  }

  keep(id: number): number {
    this.copy = this.tree.data(id)
    this.tree.streams.values.delete(id)
    return this.copy?.length ?? 0
  }
}

/** Streams the current value of a znode, which must not be empty. */
export class ValueStream implements Stream {
  readonly #id: number
  readonly #value: SharedValue
  readonly #sizeBytes: number
  #at = 0

  constructor(tree: Znodes, id: number) {
    const shared = tree.streams.values.get(id)
    this.#id = id
    this.#value = shared instanceof SharedValue ? shared : new SharedValue(tree)
    this.#value.readers++
    this.#sizeBytes = tree.columns.get(id, Field.dataLength)
    tree.streams.values.set(id, this.#value)
  }

  get leftBytes(): number {
    return this.#sizeBytes - this.#at
  }

  get heldBytes(): number {
    const { copy, readers } = this.#value
    return copy === null ? 0 : Math.ceil(copy.length / readers)
  }

  writeTo(out: Writer, count: number): void {
    const { copy, tree } = this.#value
    if (copy === null) {
      // Look up the value's position on every call, because a compaction of the tree's memory may
      // have moved it.
      const ref = tree.columns.get(this.#id, Field.dataRef)
      out.raw(tree.slabs.bytes(ref), tree.slabs.offset(ref) + this.#at, count)
    } else out.raw(copy, this.#at, count)
    this.#at += count
  }

  close(): void {
    if (--this.#value.readers > 0) return
    const { copy, tree } = this.#value
    if (copy === null) tree.streams.values.delete(this.#id)
    else freeArrayNow(copy)
  }
}
