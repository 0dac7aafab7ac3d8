/**
 * Stores the fixed-size part of every znode, as a record of 26 32-bit words in pages of typed
 * arrays. Paths and values are stored in `slabs.ts`. A znode has no JavaScript object, so the
 * garbage collector has nothing to walk.
 */
import { freeArrayNow } from './free-array.ts'

/** Offsets in a record, in words. Longs take two words, high word first. */
export const Field = {
  pathRef: 0,
  pathLength: 1,
  dataRef: 2,
  /** The length of the data, or -1 for null. */
  dataLength: 3,
  parent: 4,
  firstChild: 5,
  next: 6,
  /**
   * The previous sibling. A first child has no previous sibling, so its record stores a count here
   * instead, as a negative number. The count is the total number of znodes below that child and
   * below its siblings.
   */
  previous: 7,
  aclId: 8,
  childCount: 9,
  czxid: 10,
  mzxid: 12,
  pzxid: 14,
  ctime: 16,
  mtime: 18,
  version: 20,
  /**
   * How many children were ever created; clients see a computed value (client.md "Child
   * version").
   */
  cversion: 21,
  aversion: 22,
  owner: 23,
  digest: 25,
} as const
export type Field = (typeof Field)[keyof typeof Field]

/** As in Apache, the field `cversion` stops at this value. */
export const CREATED_CHILDREN_MAX = 0x7fff_ffff

export const ZNODE_WORDS = 26
const PAGE_BITS = 12
const PAGE_RECORDS = 1 << PAGE_BITS
const PAGE_MASK = PAGE_RECORDS - 1
/** Free records aren't worth compacting until they take more memory than this. */
const SPARE_BYTES: number = 2 << 20
const MOVES_PER_STEP = 64

/** The value of the field `parent` in the root's record. */
export const NO_PARENT = -1
/**
 * The value of the field `parent` that marks a record as free. A record that is in use must never
 * have this value there.
 */
const FREE = -2
/**
 * In a free record, the word at this offset holds the id of the next free record in the same page.
 */
const NEXT_FREE = 0
const NO_PAGE: Int32Array = new Int32Array(0)

/**
 * Stores records of a fixed size. A new record goes to the lowest page with space, so that the
 * highest pages become empty when the number of records falls.
 */
export class Columns {
  readonly #words: number
  readonly #pages: Int32Array[] = []
  /**
   * For each page: how many records are in use, how many were ever used, and the first free record.
   */
  readonly #used: number[] = []
  readonly #touched: number[] = []
  readonly #firstFree: number[] = []
  /** The lowest page that may have space. All pages below it are full. */
  #lowestWithSpace = 0
  #count = 0
  #touchedCount = 0
  #emptyPages = 0
  /**
   * Ids that were freed during a scan. They aren't reused until the scan ends, because its cursor
   * may point to one of them.
   */
  readonly #quarantine: number[] = []
  #scans = 0

  constructor(words: number = ZNODE_WORDS) {
    this.#words = words
  }

  /**
   * The number of records in use. A record that is freed during a scan still counts until the scan
   * ends, because it can't be reused before then.
   */
  get count(): number {
    return this.#count
  }

  get usedBytes(): number {
    return this.#count * this.#words * 4
  }

  /** The memory that all records take, including the free ones. */
  get reservedBytes(): number {
    return this.#touchedCount * this.#words * 4
  }

  /** A number that is higher than the id of every record. */
  get idLimit(): number {
    return this.#pages.length * PAGE_RECORDS
  }

  get isScanned(): boolean {
    return this.#scans > 0
  }

  /** Whether `compact` would free enough memory, and may run now. */
  get isSparse(): boolean {
    const { usedBytes } = this
    return this.reservedBytes - usedBytes > SPARE_BYTES + usedBytes / 8 && this.#scans === 0
  }

  /** Whether `dropEmptyPages` would free any memory. */
  get hasEmptyPages(): boolean {
    return this.#emptyPages * PAGE_RECORDS * this.#words * 4 > SPARE_BYTES
  }

  /** Allocates a record with all words set to zero. */
  allocate(): number {
    const page = this.#pageWithSpace()
    if ((this.#pages[page] ?? NO_PAGE) === NO_PAGE) this.#open(page)
    if (this.#used[page]!++ === 0) this.#emptyPages--
    this.#count++
    const id = this.#firstFree[page]!
    if (id < 0) {
      this.#touchedCount++
      return (page << PAGE_BITS) | this.#touched[page]!++
    }
    const words = this.#pages[page]!
    const base = this.base(id)
    this.#firstFree[page] = words[base + NEXT_FREE]!
    for (let at = base + this.#words - 1; at >= base; at--) words[at] = 0
    return id
  }

  free(id: number): void {
    this.set(id, Field.parent, FREE)
    if (this.#scans > 0) this.#quarantine.push(id)
    else this.#release(id)
  }

  /**
   * Checks whether a record has been freed. Code that scans the records in several steps must check
   * this when it resumes, because its current record may have been freed between the steps.
   */
  isFree(id: number): boolean {
    return this.get(id, Field.parent) === FREE
  }

  /**
   * Whether an id belongs to a record that is in use. It is safe to pass the id of a record that
   * has been freed.
   */
  has(id: number): boolean {
    return (id & PAGE_MASK) < (this.#touched[id >>> PAGE_BITS] ?? 0) && !this.isFree(id)
  }

  /** The first record in use from this id on; -1 if there is none. */
  nextUsed(from: number): number {
    for (let id = from; id >>> PAGE_BITS < this.#pages.length; id++) {
      if (this.#used[id >>> PAGE_BITS] === 0) id |= PAGE_MASK
      else if (this.has(id)) return id
    }
    return -1
  }

  beginScan(): void {
    this.#scans++
  }

  endScan(): void {
    this.#scans--
    if (this.#scans > 0) return
    for (const id of this.#quarantine) this.#release(id)
    this.#quarantine.length = 0
  }

  get(id: number, field: number): number {
    return this.#pages[id >>> PAGE_BITS]![(id & PAGE_MASK) * this.#words + field]!
  }

  set(id: number, field: number, value: number): void {
    this.#pages[id >>> PAGE_BITS]![(id & PAGE_MASK) * this.#words + field] = value
  }

  /**
   * Returns the page that holds a record. The record's first word is at `base(id)`. A loop that
   * reads many fields is faster if it looks up the page only once.
   */
  page(id: number): Int32Array {
    return this.#pages[id >>> PAGE_BITS]!
  }

  base(id: number): number {
    return (id & PAGE_MASK) * this.#words
  }

  /** Copies a record to the lowest page with space, frees it, and returns its new id. */
  move(id: number): number {
    const newId = this.allocate()
    const from = this.page(id)
    const to = this.page(newId)
    const [fromBase, toBase] = [this.base(id), this.base(newId)]
    for (let i = 0; i < this.#words; i++) to[toBase + i] = from[fromBase + i]!
    this.free(id)
    return newId
  }

  /**
   * Moves records from the highest pages into free slots in the lowest pages, and yields between
   * steps. For each record that should move, this method calls `relocate`. That callback must call
   * `move` and update all references to the record. Compaction stops as soon as other code begins
   * to scan the records.
   */
  *compact(relocate: (id: number) => void): Generator<undefined> {
    if (!this.isSparse) return
    yield* this.dropEmptyPages()
    for (let page = this.#pages.length - 1; page > 0 && this.isSparse; page--) {
      for (let at = 0; at < this.#touched[page]!; at++) {
        if (this.#scans > 0 || this.#pageWithSpace() >= page) return
        const id = (page << PAGE_BITS) | at
        if (!this.isFree(id)) relocate(id)
        if (at % MOVES_PER_STEP === 0) yield
      }
      this.#dropIfEmpty(page)
    }
  }

  *dropEmptyPages(): Generator<undefined> {
    for (let page = 0; page < this.#pages.length; page++) if (this.#dropIfEmpty(page)) yield
  }

  /** Frees all memory at once. No record may be used afterwards. */
  discard(): void {
    for (const page of this.#pages) freeArrayNow(page)
  }

  #pageWithSpace(): number {
    while (this.#used[this.#lowestWithSpace] === PAGE_RECORDS) this.#lowestWithSpace++
    return this.#lowestWithSpace
  }

  #open(page: number): void {
    this.#pages[page] = new Int32Array(PAGE_RECORDS * this.#words)
    this.#used[page] = 0
    this.#touched[page] = 0
    this.#firstFree[page] = -1
    this.#emptyPages++
  }

  #release(id: number): void {
    const page = id >>> PAGE_BITS
    this.set(id, NEXT_FREE, this.#firstFree[page]!)
    this.#firstFree[page] = id
    this.#count--
    if (--this.#used[page]! === 0) this.#emptyPages++
    if (page < this.#lowestWithSpace) this.#lowestWithSpace = page
  }

  #dropIfEmpty(page: number): boolean {
    if (this.#used[page] !== 0 || this.#pages[page] === NO_PAGE) return false
    freeArrayNow(this.#pages[page]!)
    this.#pages[page] = NO_PAGE
    this.#touchedCount -= this.#touched[page]!
    this.#touched[page] = 0
    this.#emptyPages--
    return true
  }
}

/** A set of marked znode ids. It uses one byte per id, in an array that grows as needed. */
export class ZnodeMarks {
  #bytes = new Uint8Array(1024)

  has(id: number): boolean {
    return this.#bytes[id] === 1
  }

  add(id: number): void {
    if (id >= this.#bytes.length) {
      const grown = new Uint8Array(Math.max(id + 1, this.#bytes.length * 2))
      grown.set(this.#bytes)
      this.#bytes = grown
    }
    this.#bytes[id] = 1
  }

  /** Removes the mark of a znode, which must have one. */
  remove(id: number): void {
    this.#bytes[id] = 0
  }
}
