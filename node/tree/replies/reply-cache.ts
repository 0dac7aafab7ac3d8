/**
 * Caches large values and child lists that are read repeatedly, so that each is serialized once for
 * all readers (docs/internals/tree.md "Shared replies"). The cache holds neither Stats nor
 * permissions. `Znodes` tells the cache about every change. Replies that aren't in the cache are
 * written from the tree.
 */

import { Field } from '../memory/columns.ts'
import { CHILD_OVERHEAD_BYTES, ChildList } from './child-list.ts'
import type { ZnodeRecords } from './child-order.ts'
import { type MemoryAccount, SharedBytes } from './shared-bytes.ts'

/**
 * Lists and values below these sizes aren't cached, because copying them from the tree is about as
 * quick as a cache lookup.
 */
export const SHARED_CHILDREN_MIN = 32
const SHARED_VALUE_LEAST_BYTES: number = 32 << 10
/** An entry that hasn't been read for this long is evicted. */
export const UNUSED_MAX_MS = 120_000
/**
 * The maximum number of entries. It is limited because an eviction sorts all entries, which must
 * not hold up clients.
 */
const ENTRIES_MAX = 8192
/** An eviction shrinks the cache to this share of its limits, so that evictions are rare. */
const KEPT_PART: number = 3 / 4
/** The memory that one entry's JavaScript objects are assumed to take. */
const ENTRY_BYTES = 1024

/**
 * A cache entry. The first read of a znode only reserves memory for its entry, and the data is
 * copied into the entry on the second read. So a client that scans more data than the cache can
 * hold causes no useless copies.
 */
interface Entry {
  readonly table: Map<number, Entry>
  readonly id: number
  /**
   * The memory that the cache reserves for this entry. The size of the entry's `SharedBytes` is
   * counted separately.
   */
  reservedBytes: number
  usedAtMs: number
  value: SharedBytes | undefined
  list: ChildList | undefined
}

export class ReplyCache {
  readonly #tree: ZnodeRecords
  readonly #account: MemoryAccount = { bytes: 0 }
  readonly #values = new Map<number, Entry>()
  readonly #lists = new Map<number, Entry>()
  /** The bytes in `#account` that are reserved for entries that have no data yet. */
  #unfilledBytes = 0
  #maxBytes = 0
  #nowMs = 0

  constructor(tree: ZnodeRecords) {
    this.#tree = tree
  }

  /** The memory in use, including outdated values and lists that are still being sent. */
  get heldBytes(): number {
    return this.#account.bytes - this.#unfilledBytes
  }

  /** Sets the size limit, which is 0 at first, and evicts unused entries. Call it regularly. */
  limit(maxBytes: number, nowMs: number): void {
    this.#maxBytes = maxBytes
    if (Math.floor(nowMs / 1000) !== Math.floor(this.#nowMs / 1000)) {
      for (const entry of this.#entries()) {
        if (nowMs - entry.usedAtMs > UNUSED_MAX_MS) this.#evict(entry)
      }
    }
    this.#nowMs = nowMs
    this.#makeRoom(0)
  }

  clear(): void {
    this.limit(0, this.#nowMs)
  }

  /**
   * Returns the cached value of a znode, or undefined if the caller must read it from the tree. The
   * result is valid only until the tree or the cache is used again, so retain or copy it first.
   */
  value(id: number): SharedBytes | undefined {
    const { columns, slabs } = this.#tree
    const length = columns.get(id, Field.dataLength)
    if (length < SHARED_VALUE_LEAST_BYTES) return undefined
    const entry = this.#values.get(id)
    if (entry === undefined) return this.#reserve(this.#values, id, length)
    entry.usedAtMs = this.#nowMs
    if (entry.value === undefined) {
      const ref = columns.get(id, Field.dataRef)
      const start = slabs.offset(ref)
      this.#recount(entry, ENTRY_BYTES)
      entry.value = new SharedBytes(this.#account, slabs.bytes(ref).slice(start, start + length))
      entry.value.length = length
    }
    return entry.value
  }

  /**
   * Returns the cached names of a znode's children. The bytes don't include the number of names. As
   * with `value`, retain or copy the result before the tree or the cache is used again.
   */
  childNames(id: number): SharedBytes | undefined {
    const count = this.#tree.columns.get(id, Field.childCount)
    if (count < SHARED_CHILDREN_MIN) return undefined
    const entry = this.#lists.get(id)
    if (entry === undefined) return this.#reserve(this.#lists, id, this.#estimate(id, count))
    entry.usedAtMs = this.#nowMs
    this.#recount(entry, ENTRY_BYTES + count * CHILD_OVERHEAD_BYTES)
    entry.list ??= new ChildList(this.#tree, id)
    if (this.#makeRoom(entry.list.neededBytes, entry)) return entry.list.names(this.#account)
    this.#evict(entry)
    return undefined
  }

  /** The size of `childNames`, if it is known without visiting the children. */
  childNamesBytes(id: number): number | undefined {
    return this.#lists.get(id)?.list?.sizeBytes
  }

  valueChanged(id: number): void {
    if (this.#values.size > 0) this.#evict(this.#values.get(id))
  }

  childAdded(parent: number, id: number): void {
    this.#listToUpdate(parent)?.add(id)
  }

  /** Called just before a znode is deleted or is given a new id. */
  beforeIdEnds(parent: number, id: number): void {
    this.valueChanged(id)
    if (this.#lists.size > 0) this.#evict(this.#lists.get(id))
    this.#listToUpdate(parent)?.remove(id)
  }

  #listToUpdate(parent: number): ChildList | undefined {
    const entry = this.#lists.size > 0 ? this.#lists.get(parent) : undefined
    if (entry?.list?.isOutdated !== true) return entry?.list
    this.#evict(entry)
    return undefined
  }

  /**
   * Estimates the size of a child list from one child, because siblings usually have names of
   * similar length.
   */
  #estimate(id: number, count: number): number {
    const { columns } = this.#tree
    const child = columns.get(id, Field.firstChild) - 1
    const nameBytes = columns.get(child, Field.pathLength) - columns.get(id, Field.pathLength)
    return count * (4 + nameBytes + CHILD_OVERHEAD_BYTES)
  }

  #reserve(table: Map<number, Entry>, id: number, bytes: number): undefined {
    const reservedBytes = ENTRY_BYTES + bytes
    if (!this.#makeRoom(reservedBytes)) return
    const usedAtMs = this.#nowMs
    table.set(id, { table, id, reservedBytes, usedAtMs, value: undefined, list: undefined })
    this.#account.bytes += reservedBytes
    this.#unfilledBytes += reservedBytes
  }

  /**
   * Updates how much memory is reserved for an entry. Call this just before the entry is filled,
   * updated or evicted.
   */
  #recount(entry: Entry, reservedBytes: number): void {
    if (!isFilled(entry)) this.#unfilledBytes -= entry.reservedBytes
    this.#account.bytes += reservedBytes - entry.reservedBytes
    entry.reservedBytes = reservedBytes
  }

  /** Evicts the least recently read entries if necessary. Returns whether the bytes fit. */
  #makeRoom(bytes: number, spared?: Entry): boolean {
    if (this.#fits(bytes, 1)) return true
    if (bytes > this.#maxBytes * KEPT_PART) return false
    const entries = this.#entries().sort(
      (a, b) => a.usedAtMs - b.usedAtMs || Number(isFilled(a)) - Number(isFilled(b)),
    )
    for (const entry of entries) {
      if (entry !== spared) this.#evict(entry)
      if (this.#fits(bytes, KEPT_PART)) break
    }
    return this.#fits(bytes, 1)
  }

  #fits(bytes: number, part: number): boolean {
    if (this.#values.size + this.#lists.size > ENTRIES_MAX * part) return false
    return this.#account.bytes + bytes <= this.#maxBytes * part
  }

  #entries(): Entry[] {
    return [...this.#values.values(), ...this.#lists.values()]
  }

  #evict(entry: Entry | undefined): void {
    if (entry === undefined) return
    this.#recount(entry, 0)
    entry.table.delete(entry.id)
    entry.value?.release()
    entry.list?.close()
  }
}

function isFilled({ list, value }: Entry): boolean {
  return list !== undefined || value !== undefined
}
