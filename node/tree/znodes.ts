import { failInvariant } from '../../lib/base/invariant.ts'
import { int64FromWords } from '../../lib/wire/ids.ts'
import { javaLength } from '../../lib/wire/path-bytes.ts'
import { decodeUtf8 } from '../../lib/wire/utf8.ts'
import { type AnyPath, EncodedPath } from './encoded-path.ts'
import { LargeZnodes } from './large-znodes.ts'
import { Columns, Field, NO_PARENT, ZNODE_WORDS } from './memory/columns.ts'
import { compactSlabs } from './memory/compaction.ts'
import { firstSlot, hashBytes, nextSlot, PathIndex } from './memory/path-index.ts'
import { blockBytes, Slabs } from './memory/slabs.ts'
import { ReplyCache } from './replies/reply-cache.ts'
import { OpenStreams } from './replies/streams.ts'

const SLASH = 0x2f
export const NOT_FOUND = -1
export const ROOT = 0
/**
 * Compaction doesn't move a znode with more children than this. Moving a znode changes its id,
 * which would have to be updated in every child.
 */
const MOVED_CHILDREN_MAX = 50_000
/**
 * The average memory that a znode takes up in the path index and in lists of znodes. This is in
 * addition to the memory for its record, path and value.
 */
const INDEXED_BYTES = 24

/** Returns how much a znode adds to `footprintBytes`. A `dataLength` of -1 means a null value. */
export function znodeBytes(pathLength: number, dataLength: number): number {
  const blocksBytes = blockBytes(pathLength) + blockBytes(Math.max(0, dataLength))
  return ZNODE_WORDS * 4 + INDEXED_BYTES + blocksBytes
}

/** Called when compaction gives a znode a new id. `hash` is the hash of its path. */
export type OnZnodeMoved = (id: number, newId: number, hash: number) => void

/**
 * Stores the records of znodes. A znode can be found by its path through an index, or from its
 * parent through a list of children. A znode's id is valid until the znode is unlinked, or until
 * the next step of `compact`. This class knows nothing of versions, ACLs or digests.
 */
export class Znodes {
  readonly columns: Columns = new Columns()
  readonly slabs: Slabs = new Slabs()
  readonly streams: OpenStreams = new OpenStreams()
  readonly replies: ReplyCache = new ReplyCache(this)
  readonly large: LargeZnodes = new LargeZnodes(this.columns)
  readonly #index = new PathIndex()
  readonly #hashSeed: number
  readonly #encoded = new EncodedPath()
  #count = 0
  #isDiscarded = false
  #approximateBytes = 0
  /**
   * The difference between the total length of all paths in UTF-8 bytes and in Java characters. It
   * lets us report the data size as Apache counts it.
   */
  #encodingBytes = 0

  constructor(hashSeed: number) {
    this.#hashSeed = hashSeed
  }

  /**
   * The number of znodes, including the root. Apache's count is higher by one, because Apache
   * counts the root twice.
   */
  get nodeCount(): number {
    return this.#count
  }

  /** Bytes of paths and values. */
  get approximateBytes(): number {
    return this.#approximateBytes
  }

  /**
   * The total size of all paths and values, as Apache counts it. Paths are measured in Java
   * characters, and the root's path counts as one character ('/').
   */
  get approximateDataSize(): number {
    return this.#approximateBytes - this.#encodingBytes + 1
  }

  /**
   * The memory that the znodes need. It depends only on their number and sizes, so all members
   * compute the same value.
   */
  get footprintBytes(): number {
    return this.#count * (ZNODE_WORDS * 4 + INDEXED_BYTES) + this.slabs.usedBytes
  }

  /**
   * Returns roughly how much one znode contributes to `footprintBytes`. The result isn't exact,
   * because `footprintBytes` rounds paths and values up to whole memory blocks, and this method
   * doesn't.
   */
  footprintOf(id: number): number {
    const dataBytes = Math.max(0, this.columns.get(id, Field.dataLength))
    return ZNODE_WORDS * 4 + INDEXED_BYTES + this.columns.get(id, Field.pathLength) + dataBytes
  }

  get isDiscarded(): boolean {
    return this.#isDiscarded
  }

  get isWasteful(): boolean {
    return this.slabs.isSparse || this.columns.isSparse
  }

  /** Frees unused memory, in steps. The tree may change between two steps. */
  *compact(onMoved: OnZnodeMoved): Generator<undefined> {
    yield* this.columns.compact(id => {
      if (this.childCount(id) <= MOVED_CHILDREN_MAX) this.relocate(id, onMoved)
    })
    yield* compactSlabs(this.slabs, this.columns, [Field.pathRef, Field.dataRef])
  }

  /**
   * Frees all memory at once, unless a scan or a stream is still reading the tree. The tree is
   * unusable afterwards.
   */
  discard(): void {
    this.replies.clear()
    if (this.columns.isScanned || this.streams.size > 0) return
    this.#isDiscarded = true
    this.large.clear()
    this.columns.discard()
    this.slabs.discard()
    this.#index.discard()
  }

  /** Returns the id of a znode, or NOT_FOUND. Both '' and '/' mean the root. */
  find(path: AnyPath): number {
    const encoded = this.#encoded.of(path)
    const { view, start, length } = encoded
    if (length <= 1) return this.findBytes(view, start, length)
    return this.findHashed(encoded.hash(this.#hashSeed), view, start, length)
  }

  findBytes(view: DataView, start: number, length: number): number {
    if (length === 0 || (length === 1 && view.getUint8(start) === SLASH)) return ROOT
    return this.findHashed(this.hashOf(view, start, length), view, start, length)
  }

  /**
   * Loads the path index's slots for these hashes into the processor's cache (`PathIndex.warm`).
   */
  warm(hashes: Int32Array, count: number): void {
    this.#index.warm(hashes, count)
  }

  /** Returns the hash that the path index uses for this path. */
  hashOf(view: DataView, start: number, length: number): number {
    return hashBytes(view, start, length, this.#hashSeed)
  }

  /** The znode of a path whose hash is known; NOT_FOUND when there is none. */
  findHashed(hash: number, view: DataView, start: number, length: number): number {
    if (length === 0) return ROOT
    const slots = this.#index.segment(hash)
    for (let at = firstSlot(slots, hash); slots[at + 1] !== 0; at = nextSlot(slots, at)) {
      const id = slots[at + 1]! - 1
      if (slots[at] === hash && this.#hasPath(id, view, start, length)) return id
    }
    return NOT_FOUND
  }

  #hasPath(id: number, view: DataView, start: number, length: number): boolean {
    const page = this.columns.page(id)
    const base = this.columns.base(id)
    if (page[base + Field.pathLength] !== length) return false
    return this.slabs.holds(page[base + Field.pathRef]!, view, start, length)
  }

  /**
   * Returns the path of a znode, or '' for the root. A path may be a megabyte long, so code that
   * searches the tree passes `maxBytes` to read only the beginning.
   */
  path(id: number, maxBytes: number = Number.MAX_SAFE_INTEGER): string {
    const length = Math.min(this.columns.get(id, Field.pathLength), maxBytes)
    if (length === 0) return ''
    const ref = this.columns.get(id, Field.pathRef)
    const offset = this.slabs.offset(ref)
    return decodeUtf8(this.slabs.bytes(ref), offset, offset + length)
  }

  /** A copy of the value, null when it is null. */
  data(id: number): Uint8Array | null {
    const borrowed = this.borrowedData(id)
    return borrowed === null || borrowed === EMPTY ? borrowed : borrowed.slice()
  }

  /** Like `data`, but without a copy. The result is valid only until the tree changes. */
  borrowedData(id: number): Uint8Array | null {
    const length = this.columns.get(id, Field.dataLength)
    if (length < 0) return null
    if (length === 0) return EMPTY
    const ref = this.columns.get(id, Field.dataRef)
    const offset = this.slabs.offset(ref)
    return this.slabs.bytes(ref).subarray(offset, offset + length)
  }

  childCount(id: number): number {
    return this.columns.get(id, Field.childCount)
  }

  /** The number of all znodes below this one. */
  descendantCount(id: number): number {
    const first = this.firstChild(id)
    return first < 0 ? 0 : this.childCount(id) - this.columns.get(first, Field.previous)
  }

  /**
   * Updates the descendant counts of the ancestors of `parent`, which has gained or lost a child.
   */
  #countInAncestors(parent: number, change: 1 | -1): void {
    const { columns } = this
    for (let id = this.parent(parent); id !== NO_PARENT; id = this.parent(id)) {
      const first = columns.get(id, Field.firstChild) - 1
      columns.page(first)[columns.base(first) + Field.previous]! -= change
    }
  }

  parent(id: number): number {
    return this.columns.get(id, Field.parent)
  }

  firstChild(id: number): number {
    return this.columns.get(id, Field.firstChild) - 1
  }

  nextSibling(id: number): number {
    return this.columns.get(id, Field.next) - 1
  }

  /** Names of the children, in no particular order. */
  childNames(id: number): string[] {
    const names: string[] = []
    for (let child = this.firstChild(id); child >= 0; child = this.nextSibling(child)) {
      const path = this.path(child)
      names.push(path.slice(path.lastIndexOf('/') + 1))
    }
    return names
  }

  /** Reads a 64-bit field. */
  long(id: number, field: number): bigint {
    return int64FromWords(this.columns.get(id, field), this.columns.get(id, field + 1))
  }

  /** Like `long`, for a value that is known to fit in 53 bits. */
  number(id: number, field: number): number {
    return this.columns.get(id, field) * 0x100000000 + (this.columns.get(id, field + 1) >>> 0)
  }

  /**
   * Returns the next znode of a depth-first scan, with parents before children, or -1 at the end.
   * It skips znodes that were deleted since `beginScan`.
   */
  nextInScan(id: number): number {
    let at = id
    let descend = !this.columns.isFree(at)
    for (;;) {
      let next = descend ? this.firstChild(at) : -1
      while (next < 0) {
        if (at === ROOT) return -1
        next = this.nextSibling(at)
        if (next < 0) at = this.#parentInScan(at)
      }
      if (!this.columns.isFree(next)) return next
      at = next
      descend = false
    }
  }

  /**
   * Returns the parent of a znode, even if the znode was deleted during the scan. A freed record
   * stores its parent's id in the field `firstChild`.
   */
  #parentInScan(id: number): number {
    return this.columns.isFree(id) ? this.columns.get(id, Field.firstChild) : this.parent(id)
  }

  /** Creates a record for a new path under `parent`. */
  link(hash: number, view: DataView, start: number, length: number, parent: number): number {
    const { columns } = this
    const id = columns.allocate()
    if (parent === NO_PARENT && id !== ROOT) failInvariant('only the root has no parent', { id })
    const page = columns.page(id)
    const base = columns.base(id)
    page[base + Field.pathRef] = this.slabs.store(view, start, length)
    page[base + Field.pathLength] = length
    page[base + Field.parent] = parent
    this.#index.insert(hash, id)
    this.#count++
    this.#approximateBytes += length
    this.#encodingBytes += length - javaLength(view, start, length)
    if (parent === NO_PARENT) return id
    // Put the new znode at the front of its parent's list of children. The fields that link this
    // list store id + 1, so that 0 can mean "no znode".
    const parentPage = columns.page(parent)
    const parentBase = columns.base(parent)
    const first = parentPage[parentBase + Field.firstChild]!
    page[base + Field.next] = first
    if (first > 0) {
      page[base + Field.previous] = columns.get(first - 1, Field.previous)
      columns.set(first - 1, Field.previous, id + 1)
    }
    parentPage[parentBase + Field.firstChild] = id + 1
    this.large.childAdded(parent, id, ++parentPage[parentBase + Field.childCount]!)
    this.#countInAncestors(parent, 1)
    this.replies.childAdded(parent, id)
    return id
  }

  /** Unlinks a znode without children, and frees its record and blocks. */
  unlink(id: number): void {
    const { columns } = this
    this.streams.beforeIdEnds(id)
    this.#index.remove(this.pathHash(id), id)
    const parent = columns.get(id, Field.parent)
    this.replies.beforeIdEnds(parent, id)
    this.#countInAncestors(parent, -1)
    const next = columns.get(id, Field.next)
    const previous = columns.get(id, Field.previous)
    if (previous > 0) columns.set(previous - 1, Field.next, next)
    else columns.set(parent, Field.firstChild, next)
    if (next > 0) columns.set(next - 1, Field.previous, previous)
    const childCount = columns.get(parent, Field.childCount)
    this.large.childRemoved(parent, id, childCount)
    columns.set(parent, Field.childCount, childCount - 1)
    // A running scan may be positioned at this znode, and needs its next sibling and its parent to
    // continue. So leave `next` as it is, and store the parent's id in `firstChild`, which is no
    // longer needed.
    columns.set(id, Field.firstChild, parent)
    const pathLength = columns.get(id, Field.pathLength)
    const dataLength = Math.max(0, columns.get(id, Field.dataLength))
    const ref = columns.get(id, Field.pathRef)
    const characters = javaLength(this.slabs.view(ref), this.slabs.offset(ref), pathLength)
    this.#encodingBytes -= pathLength - characters
    this.slabs.free(ref, pathLength)
    this.slabs.free(columns.get(id, Field.dataRef), dataLength)
    this.#approximateBytes -= pathLength + dataLength
    this.large.valueResized(id, dataLength, 0)
    this.#count--
    columns.free(id)
  }

  /** Sets the value to a range of bytes. A length of -1 means null. */
  storeRange(id: number, view: DataView, start: number, length: number): void {
    this.streams.beforeValueChanges(id)
    this.replies.valueChanged(id)
    const { columns, slabs } = this
    const page = columns.page(id)
    const base = columns.base(id)
    const before = Math.max(0, page[base + Field.dataLength]!)
    const size = Math.max(0, length)
    let ref = page[base + Field.dataRef]!
    if (!slabs.fits(before, size)) {
      slabs.free(ref, before)
      ref = slabs.allocate(size)
    }
    slabs.write(ref, view, start, size)
    page[base + Field.dataRef] = ref
    page[base + Field.dataLength] = length
    this.#approximateBytes += size - before
    this.large.valueResized(id, before, size)
  }

  /** Gives a znode a new, lower id, and returns that id. The znode must not be the root. */
  protected relocate(id: number, onMoved: OnZnodeMoved): number {
    const { columns } = this
    this.streams.beforeIdEnds(id)
    const hash = this.pathHash(id)
    this.replies.beforeIdEnds(this.parent(id), id)
    const newId = columns.move(id)
    this.replies.childAdded(this.parent(newId), newId)
    this.#index.replace(hash, id, newId)
    this.large.moved(id, newId)
    const next = columns.get(newId, Field.next)
    const previous = columns.get(newId, Field.previous)
    if (previous > 0) columns.set(previous - 1, Field.next, newId + 1)
    else columns.set(this.parent(newId), Field.firstChild, newId + 1)
    if (next > 0) columns.set(next - 1, Field.previous, newId + 1)
    for (let child = this.firstChild(newId); child >= 0; child = this.nextSibling(child)) {
      columns.set(child, Field.parent, newId)
    }
    onMoved(id, newId, hash)
    return newId
  }

  /**
   * The hash of a znode's path. Pass another tree as the second argument to hash one of its znodes
   * with this tree's seed.
   */
  pathHash(id: number, { columns, slabs }: Znodes = this): number {
    const ref = columns.get(id, Field.pathRef)
    return this.hashOf(slabs.view(ref), slabs.offset(ref), columns.get(id, Field.pathLength))
  }
}

const EMPTY: Uint8Array = new Uint8Array(0)
