/**
 * Caches the serialized names of a znode's children. In a tree that has been in use for a while,
 * siblings are scattered across memory, so visiting them all is slow. The list therefore records
 * which children are added and removed, and applies only those changes when it is next read.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import { copyRange, dataViewOf } from '../../../lib/wire/views.ts'
import { Field } from '../memory/columns.ts'
import {
  compareSiblings,
  ORDERED_CHILDREN_MAX,
  orderedChildren,
  type ZnodeRecords,
} from './child-order.ts'
import { type MemoryAccount, SharedBytes } from './shared-bytes.ts'

/**
 * The memory per child in addition to its name: its id, its size, and its share of the sets of
 * added and removed children.
 */
export const CHILD_OVERHEAD_BYTES = 16
/**
 * Arrays are allocated larger than needed by this factor, so that adding a child rarely requires a
 * new array.
 */
const GROWTH: number = 9 / 8
/**
 * A quick filter for removed children, indexed by the low bits of their ids. If a child's entry is
 * 0, the child wasn't removed. For most children, this saves a lookup in `#removed`.
 */
const mayBeRemoved = new Uint8Array(4096)
const FILTER_MASK = mayBeRemoved.length - 1

export class ChildList {
  readonly #tree: ZnodeRecords
  readonly #parent: number
  readonly #nameAt: number
  #names: SharedBytes | undefined = undefined
  /** The id and the serialized size of each child in `#names`, in the same order. */
  #children = new Int32Array(0)
  #count = 0
  #added: Set<number> | undefined = undefined
  #removed: Set<number> | undefined = undefined
  #sizeBytes = 0
  /** Whether `#children` has the order of `child-order.ts`. */
  #isOrdered = false

  constructor(tree: ZnodeRecords, parent: number) {
    const { columns } = tree
    this.#tree = tree
    this.#parent = parent
    this.#nameAt = columns.get(parent, Field.pathLength) + 1
    this.#readChildren()
  }

  /**
   * The serialized size of all children's names. It already reflects the additions and removals
   * that `names` has yet to apply.
   */
  get sizeBytes(): number {
    return this.#sizeBytes
  }

  /**
   * Whether so many children have changed since the last read that this cached list should be
   * dropped instead of updated.
   */
  get isOutdated(): boolean {
    return (this.#added?.size ?? 0) + (this.#removed?.size ?? 0) > 8 + this.#count / 4
  }

  /** How much memory the next call of `names` allocates. */
  get neededBytes(): number {
    const names = this.#names
    const size = this.#sizeBytes
    if (names !== undefined) {
      if (!this.#hasChanges()) return 0
      const { length } = names.bytes
      if (names.isExclusive && size <= length && size >= length / 2) return 0
    }
    return Math.ceil(size * GROWTH)
  }

  add(id: number): void {
    this.#sizeBytes += this.#sizeOf(id)
    this.#added ??= new Set()
    this.#added.add(id)
  }

  /** Records the removal of a child. Call this before the child's record in the tree is freed. */
  remove(id: number): void {
    this.#sizeBytes -= this.#sizeOf(id)
    if (this.#added?.delete(id) !== true) (this.#removed ??= new Set()).add(id)
  }

  /**
   * Applies the pending additions and removals, and returns the serialized names. A reply that is
   * still being sent keeps the old names.
   */
  names(account: MemoryAccount): SharedBytes {
    const old = this.#names
    if (old !== undefined && !this.#hasChanges()) return old
    const { neededBytes } = this
    const isInPlace = old !== undefined && neededBytes === 0
    const names = isInPlace ? old : new SharedBytes(account, new Uint8Array(neededBytes))
    if (old !== undefined) this.#keepRemaining(old, names)
    if (!isInPlace) old?.release()
    let written = old === undefined ? 0 : this.#count
    this.#pushAdded()
    if (!this.#isOrdered && this.#count <= ORDERED_CHILDREN_MAX) {
      this.#readChildren()
      names.length = written = 0
    }
    this.#write(names, written)
    this.#names = names
    this.#added = undefined
    this.#removed = undefined
    const isComplete = this.#count === this.#tree.columns.get(this.#parent, Field.childCount)
    invariant(isComplete && names.length === this.#sizeBytes, 'a shared list has every child')
    return names
  }

  close(): void {
    this.#names?.release()
  }

  #hasChanges(): boolean {
    return this.#added !== undefined || this.#removed !== undefined
  }

  /** Replaces `#children` with the children that the tree has now. */
  #readChildren(): void {
    const { columns } = this.#tree
    const count = columns.get(this.#parent, Field.childCount)
    this.#count = this.#sizeBytes = 0
    this.#reserve(count)
    this.#isOrdered = count <= ORDERED_CHILDREN_MAX
    if (this.#isOrdered) {
      for (const id of orderedChildren(this.#tree, this.#parent)) this.#sizeBytes += this.#push(id)
      return
    }
    let id = columns.get(this.#parent, Field.firstChild) - 1
    for (; id >= 0; id = columns.get(id, Field.next) - 1) this.#sizeBytes += this.#push(id)
  }

  /**
   * Appends the added children. That keeps the order, unless compaction has given an older child a
   * new id.
   */
  #pushAdded(): void {
    const tree = this.#tree
    const added = [...(this.#added ?? [])]
    this.#reserve(this.#count + added.length)
    if (this.#count + added.length > ORDERED_CHILDREN_MAX) this.#isOrdered = false
    if (this.#isOrdered && added.length > 0) {
      added.sort((a, b) => compareSiblings(tree, a, b))
      const last = this.#children[2 * (this.#count - 1)]
      this.#isOrdered = last === undefined || compareSiblings(tree, last, added[0]!) < 0
    }
    for (const id of added) this.#push(id)
  }

  #sizeOf(id: number): number {
    return 4 + this.#tree.columns.get(id, Field.pathLength) - this.#nameAt
  }

  #reserve(count: number): void {
    const old = this.#children
    if (2 * count <= old.length && 3 * count >= old.length) return
    this.#children = new Int32Array(2 * Math.ceil(count * GROWTH))
    this.#children.set(old.subarray(0, 2 * this.#count))
  }

  #push(id: number): number {
    const at = 2 * this.#count++
    this.#children[at] = id
    return (this.#children[at + 1] = this.#sizeOf(id))
  }

  /**
   * Copies the names of the remaining children, and leaves out the removed ones. Adjacent names are
   * copied in one operation. `from` and `to` may be the same buffer.
   */
  #keepRemaining(from: SharedBytes, to: SharedBytes): void {
    const children = this.#children
    const removed = this.#removed ?? new Set()
    const [childrenEnd, namesEnd] = [2 * this.#count, from.length]
    let runAt = 0
    let runOffset = 0
    const keepUpTo = (at: number, offset: number): void => {
      children.copyWithin(2 * this.#count, runAt, at)
      if (from === to) to.bytes.copyWithin(to.length, runOffset, offset)
      else to.bytes.set(from.bytes.subarray(runOffset, offset), to.length)
      this.#count += (at - runAt) / 2
      to.length += offset - runOffset
    }
    this.#count = 0
    to.length = 0
    for (const id of removed) mayBeRemoved[id & FILTER_MASK] = 1
    for (let at = 0, offset = 0, left = removed.size; left > 0 && at < childrenEnd; at += 2) {
      const id = children[at]!
      const nextOffset = offset + children[at + 1]!
      if (mayBeRemoved[id & FILTER_MASK] === 1 && removed.has(id)) {
        keepUpTo(at, offset)
        runAt = at + 2
        runOffset = nextOffset
        left--
      }
      offset = nextOffset
    }
    keepUpTo(childrenEnd, namesEnd)
    for (const id of removed) mayBeRemoved[id & FILTER_MASK] = 0
  }

  /** Appends the names of the children from index `first` on. */
  #write(names: SharedBytes, first: number): void {
    const { columns, slabs } = this.#tree
    const { bytes } = names
    const view = dataViewOf(bytes)
    for (let at = 2 * first; at < 2 * this.#count; at += 2) {
      const ref = columns.get(this.#children[at]!, Field.pathRef)
      const start = slabs.offset(ref) + this.#nameAt
      const length = this.#children[at + 1]! - 4
      view.setInt32(names.length, length)
      copyRange(bytes, view, names.length + 4, slabs.view(ref), start, length)
      names.length += 4 + length
    }
  }
}
