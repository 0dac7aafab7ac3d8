import type { Zxid } from '../../../lib/wire/ids.ts'
import type { Acl } from '../../../lib/wire/records/data.ts'
import type { PathAndData } from '../../../lib/wire/records/path-and-data.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import { bytesInRange, EMPTY_DATA_VIEW, isSameRange } from '../../../lib/wire/views.ts'
import { Field } from '../../tree/memory/columns.ts'
import { NOT_FOUND } from '../../tree/znodes.ts'

/**
 * The offsets of the fields in a pending znode's Stat. The fields have the same order as the tree's
 * columns, from czxid to the ephemeral owner.
 */
export const CZXID = 0
export const MZXID: number = Field.mzxid - Field.czxid
export const PZXID: number = Field.pzxid - Field.czxid
export const CTIME: number = Field.ctime - Field.czxid
export const MTIME: number = Field.mtime - Field.czxid
export const VERSION: number = Field.version - Field.czxid
const CVERSION: number = Field.cversion - Field.czxid
const AVERSION: number = Field.aversion - Field.czxid
export const OWNER: number = Field.owner - Field.czxid
export const STAT_WORDS: number = OWNER + 2

const NO_ACL: readonly Acl[] = []

/** A znode as it will be after all transactions in flight. */
export class PendingNode {
  /** The tree's hash of the path. */
  readonly hash: number
  /**
   * The path's bytes are view[start, start + length), and must not change. The root's path is ''.
   */
  readonly view: DataView
  readonly start: number
  readonly length: number
  /**
   * The zxid of the pending transaction that last changed the znode, or 0 if the znode is still the
   * same as in the tree.
   */
  zxid: Zxid
  exists = true
  childCount = 0
  acl: readonly Acl[] = NO_ACL
  /**
   * This znode's Stat is stored in words[base, base + WORDS). Other pending znodes use the rest of
   * the array.
   */
  readonly words: Int32Array
  readonly base: number
  /**
   * Where the znode's value is stored. If no pending transaction has changed the value, this is the
   * znode's id in the tree. Otherwise this is NOT_FOUND, and the value is data[dataStart, dataStart
   * + dataLength). A `dataLength` of -1 means that the value is null.
   */
  valueOf: number = NOT_FOUND
  data: DataView = EMPTY_DATA_VIEW
  dataStart = 0
  dataLength = -1
  /** How many bytes the transaction `zxid` adds to the tree's memory for this znode. */
  growthBytes = 0
  digest = 0
  /**
   * True if this znode's digest has to be recomputed. Until that happens, the znode is left out of
   * the predicted digest, which is the digest that the tree will have after the pending
   * transactions.
   */
  isUndigested = false

  constructor(
    hash: number,
    view: DataView,
    start: number,
    length: number,
    zxid: Zxid,
    words: Int32Array,
    base: number,
  ) {
    this.hash = hash
    this.view = view
    this.start = start
    this.length = length
    this.zxid = zxid
    this.words = words
    this.base = base
  }

  get path(): string {
    return decodeUtf8(bytesInRange(this.view, this.start, this.length), 0, this.length)
  }

  isAt(view: DataView, start: number, length: number): boolean {
    return this.length === length && isSameRange(this.view, this.start, view, start, length)
  }

  setValue({ view, dataStart, dataLength }: PathAndData): void {
    this.valueOf = NOT_FOUND
    this.data = view
    this.dataStart = dataStart
    this.dataLength = dataLength
  }

  get version(): number {
    return this.words[this.base + VERSION]!
  }

  set version(value: number) {
    this.words[this.base + VERSION] = value
  }

  /** How many children were ever created. */
  get cversion(): number {
    return this.words[this.base + CVERSION]!
  }

  set cversion(value: number) {
    this.words[this.base + CVERSION] = value
  }

  get aversion(): number {
    return this.words[this.base + AVERSION]!
  }

  set aversion(value: number) {
    this.words[this.base + AVERSION] = value
  }

  get ownerHigh(): number {
    return this.words[this.base + OWNER]!
  }

  get ownerLow(): number {
    return this.words[this.base + OWNER + 1]!
  }
}

const FIRST_SLOTS = 64
/**
 * If a burst has grown the table beyond this many slots, it is replaced by a small one once it is
 * empty.
 */
const KEEP_SLOTS_MAX = 4096

/**
 * A hash table of the pending znodes, keyed by path. It uses open addressing, and hashes paths in
 * the same way as the tree does.
 *
 * A Map would be too costly, because every write adds and removes entries. V8 would then allocate a
 * new internal table for the Map every few hundred writes. Each old table points to the next one,
 * which keeps finished requests reachable. The garbage collector would have to copy megabytes of
 * those requests.
 */
export class PendingTable {
  #slots: (PendingNode | undefined)[] = emptySlots(FIRST_SLOTS)
  #size = 0

  get size(): number {
    return this.#size
  }

  /** Returns the pending znode whose path is the given range of `view`, if there is one. */
  get(hash: number, view: DataView, start: number, length: number): PendingNode | undefined {
    const slots = this.#slots
    const mask = slots.length - 1
    for (let at = hash & mask; ; at = (at + 1) & mask) {
      const node = slots[at]
      if (node === undefined || (node.hash === hash && node.isAt(view, start, length))) return node
    }
  }

  /**
   * Called when the tree has changed a znode's id from `id` to `newId`. Updates the pending znodes
   * that refer to the old id.
   */
  moved(id: number, newId: number, hash: number): void {
    const slots = this.#slots
    const mask = slots.length - 1
    for (let at = hash & mask; slots[at] !== undefined; at = (at + 1) & mask) {
      if (slots[at]!.valueOf === id) slots[at]!.valueOf = newId
    }
  }

  /** Stores `node`. If it replaces a node with the same path, returns that old node. */
  set(node: PendingNode): PendingNode | undefined {
    if (this.#size + 1 > this.#slots.length * 0.5) this.#resize(this.#slots.length * 2)
    const slots = this.#slots
    const mask = slots.length - 1
    let at = node.hash & mask
    for (let other = slots[at]; other !== undefined; other = slots[at]) {
      if (other.hash === node.hash && other.isAt(node.view, node.start, node.length)) {
        slots[at] = node
        return other
      }
      at = (at + 1) & mask
    }
    slots[at] = node
    this.#size++
    return undefined
  }

  /** Removes `node`. Does nothing if a newer node with the same path has replaced it. */
  delete(node: PendingNode): void {
    const slots = this.#slots
    const mask = slots.length - 1
    let hole = node.hash & mask
    while (slots[hole] !== node) {
      if (slots[hole] === undefined) return
      hole = (hole + 1) & mask
    }
    // A lookup stops at the first empty slot. So move later entries back into the freed slot if
    // they would otherwise become unreachable.
    let at = (hole + 1) & mask
    for (let next = slots[at]; next !== undefined; next = slots[at]) {
      if (((at - next.hash) & mask) >= ((at - hole) & mask)) {
        slots[hole] = next
        hole = at
      }
      at = (at + 1) & mask
    }
    slots[hole] = undefined
    this.#size--
    if (this.#size === 0 && slots.length > KEEP_SLOTS_MAX) this.#slots = emptySlots(FIRST_SLOTS)
  }

  #resize(length: number): void {
    const old = this.#slots
    this.#slots = emptySlots(length)
    this.#size = 0
    for (const node of old) if (node !== undefined) this.set(node)
  }
}

function emptySlots(length: number): (PendingNode | undefined)[] {
  return Array.from({ length }, () => undefined)
}
