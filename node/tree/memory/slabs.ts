import { invariant } from '../../../lib/base/invariant.ts'
import { copyRange, isSameRange } from '../../../lib/wire/views.ts'
import { freeArrayNow } from './free-array.ts'

/** Blocks are counted in units of 4 bytes, so that 32 bits address 16 GiB. */
const UNIT_SHIFT = 2
const SLAB_UNIT_BITS = 20
const SLAB_UNITS = 1 << SLAB_UNIT_BITS
/**
 * The initial size of the first slab. It starts small because most trees are small, and doubles as
 * needed.
 */
const FIRST_UNITS = 1 << 14
const OFFSET_MASK = SLAB_UNITS - 1
const SLABS_MAX = 1 << (32 - SLAB_UNIT_BITS)
/**
 * Up to 1 KiB, there is one list of free blocks for every multiple of 4 bytes. Above that, the
 * range from each power of two to the next is divided among eight lists.
 */
const EXACT_UNITS = 256
const CLASSES = EXACT_UNITS + 1 + 8 * 24
/**
 * For each size of block, a slab has a record of three numbers. `FIRST` is the offset of the number
 * that refers to the slab's first free block of that size. `PREVIOUS` and `NEXT` are the offsets of
 * the links to other slabs that have free blocks of that size.
 */
const FIRST = 0
const PREVIOUS = 1
const NEXT = 2
const WORDS = 3

/**
 * Compaction isn't worthwhile until the free blocks take more memory than this. The value is larger
 * than one slab, because up to a whole slab of free blocks may lie in the current slab, which is
 * never compacted.
 */
const SPARE_BYTES: number = 6 << 20

/** The reference of an empty block. */
export const NO_BLOCK = 0

/**
 * Stores the bytes of paths and values as blocks in a few large arrays, called slabs. A block isn't
 * an object, so the garbage collector doesn't have to visit a million znodes.
 *
 * Each slab keeps its free blocks in lists by size. A free block can only be reused for the same
 * size, so values that grow over weeks leave unusable blocks behind. To get that memory back, a
 * slab without used blocks is released as a whole. If only a few blocks keep a slab in use,
 * `compaction.ts` moves those blocks. A block larger than a quarter of a slab gets an array of its
 * own.
 */
export class Slabs {
  readonly #slabs: (Uint8Array | undefined)[] = []
  readonly #views: (DataView | undefined)[] = []
  readonly #lists: (Int32Array | undefined)[] = []
  readonly #usedUnits: number[] = []
  /**
   * For each slab, how many units were ever handed out. The rest of the slab has never been
   * touched, so it uses no physical memory yet.
   */
  readonly #touchedUnits: number[] = []
  /** Marks the slabs that compaction is emptying. No new blocks are allocated in them. */
  readonly #isRetired: boolean[] = []
  #retiredCount = 0
  readonly #freeSlots: number[] = []
  /**
   * For each size of block, the slabs that have free blocks of that size form a linked list. This
   * array holds the first slab of each list, as the slab's index plus 1. The value 0 means that the
   * list is empty.
   */
  readonly #slabWith = new Int32Array(CLASSES)
  /** New blocks are cut from the slab `#current`, starting at the offset `#nextUnit`. */
  #current = -1
  #nextUnit = 0
  /** The size of the `#current` slab, in units. */
  #currentUnits = 0
  #usedBytes = 0
  #freeBytes = 0

  /** Bytes that used blocks occupy, which may be more than was asked for. */
  get usedBytes(): number {
    return this.#usedBytes
  }

  /** Bytes of used and free blocks. */
  get reservedBytes(): number {
    return this.#usedBytes + this.#freeBytes
  }

  /** Whether `retireSparsest` would free enough memory to be worthwhile. */
  get isSparse(): boolean {
    return this.#freeBytes > SPARE_BYTES + this.#usedBytes / 6
  }

  get hasRetired(): boolean {
    return this.#retiredCount > 0
  }

  /** Allocates an uninitialised block for `length` bytes. A length of 0 gives NO_BLOCK. */
  allocate(length: number): number {
    if (length === 0) return NO_BLOCK
    const units = unitsFor(length)
    if (units > SLAB_UNITS >> 2) return this.#allocateLarge(units)
    this.#usedBytes += units << UNIT_SHIFT
    const sizeClass = classOf(units)
    const slab = this.#slabWith[sizeClass]!
    if (slab !== 0) return this.#takeFree(slab - 1, sizeClass, units)
    if (this.#nextUnit + units > this.#currentUnits) this.#grow(units)
    const ref = (this.#current << SLAB_UNIT_BITS) | this.#nextUnit
    this.#nextUnit += units
    this.#usedUnits[this.#current]! += units
    this.#touchedUnits[this.#current]! += units
    return ref
  }

  /** Copies `length` bytes of `from` into a new block, and returns the block's reference. */
  store(from: DataView, start: number, length: number): number {
    const ref = this.allocate(length)
    this.write(ref, from, start, length)
    return ref
  }

  write(ref: number, from: DataView, start: number, length: number): void {
    if (length > 0)
      copyRange(this.bytes(ref), this.view(ref), this.offset(ref), from, start, length)
  }

  /** Checks whether the block `ref` begins with the bytes view[start, start + length). */
  holds(ref: number, view: DataView, start: number, length: number): boolean {
    return isSameRange(this.view(ref), this.offset(ref), view, start, length)
  }

  /**
   * Whether `length` bytes and `other` bytes need blocks of the same size, so that one value can
   * reuse the block of the other.
   */
  fits(length: number, other: number): boolean {
    return length > 0 && other > 0 && unitsFor(length) === unitsFor(other)
  }

  /** Frees a block. `length` must be the length with which the block was allocated. */
  free(ref: number, length: number): void {
    if (ref === NO_BLOCK) return
    const units = unitsFor(length)
    this.#usedBytes -= units << UNIT_SHIFT
    const slot = ref >>> SLAB_UNIT_BITS
    if (units > SLAB_UNITS >> 2) {
      this.#drop(slot)
      return
    }
    this.#freeBytes += units << UNIT_SHIFT
    this.#usedUnits[slot]! -= units
    if (this.#usedUnits[slot] === 0) this.#empty(slot)
    else if (this.#isRetired[slot] !== true) this.#list(slot, ref, units)
  }

  /**
   * Retires the least used slabs, which means that no new blocks are allocated in them. The caller
   * must then move the blocks out of those slabs. Moving needs extra memory, because a slab is
   * released only after its last block has been moved. So one call retires only a limited amount: a
   * sixteenth of all used bytes, or the size of one slab if that is more.
   */
  retireSparsest(): void {
    const share = (slot: number): number => this.#usedUnits[slot]! / this.#touchedUnits[slot]!
    const sparse = [...this.#lists.keys()]
      .filter(slot => this.#lists[slot] !== undefined && slot !== this.#current)
      .filter(slot => !this.#isRetired[slot] && share(slot) < 7 / 8)
      .sort((a, b) => share(a) - share(b))
    let unitsLeft = Math.max(SLAB_UNITS, this.#usedBytes / 4 / 16)
    for (const slot of sparse) {
      unitsLeft -= this.#usedUnits[slot]!
      if (unitsLeft < 0) return
      this.#unlist(slot)
      this.#isRetired[slot] = true
      this.#retiredCount++
    }
  }

  isRetired(ref: number): boolean {
    return ref !== NO_BLOCK && this.#isRetired[ref >>> SLAB_UNIT_BITS] === true
  }

  /** Moves a block out of a slab that compaction is emptying. Returns the block's new reference. */
  move(ref: number, length: number): number {
    const copy = this.store(this.view(ref), this.offset(ref), length)
    this.free(ref, length)
    return copy
  }

  /** Frees all memory at once. No block may be used afterwards. */
  discard(): void {
    for (const slab of this.#slabs) if (slab !== undefined) freeArrayNow(slab)
  }

  /**
   * Returns the array that holds a block, which begins at `offset(ref)`. The array is valid until
   * the next allocation.
   */
  bytes(ref: number): Uint8Array {
    return this.#slabs[ref >>> SLAB_UNIT_BITS]!
  }

  /** Returns a DataView of the array that `bytes(ref)` returns. */
  view(ref: number): DataView {
    return this.#views[ref >>> SLAB_UNIT_BITS]!
  }

  offset(ref: number): number {
    return (ref & OFFSET_MASK) << UNIT_SHIFT
  }

  /** Takes the first free block from a slab that has one of this size. */
  #takeFree(slot: number, sizeClass: number, units: number): number {
    const at = sizeClass * WORDS
    const lists = this.#lists[slot]!
    const ref = lists[at + FIRST]!
    const next = this.#views[slot]!.getInt32(this.offset(ref))
    lists[at + FIRST] = next
    if (next === NO_BLOCK) this.#unlink(lists, at)
    this.#usedUnits[slot]! += units
    this.#freeBytes -= units << UNIT_SHIFT
    return ref
  }

  /** Puts a free block into the list of its size. */
  #list(slot: number, ref: number, units: number): void {
    const at = classOf(units) * WORDS
    const lists = this.#lists[slot]!
    const first = lists[at + FIRST]!
    this.#views[slot]!.setInt32(this.offset(ref), first)
    lists[at + FIRST] = ref
    if (first === NO_BLOCK) this.#link(slot, at)
  }

  /**
   * Adds a slab to the front of the list of slabs that have free blocks of one size. Called when
   * the slab gets its first free block of that size.
   */
  #link(slot: number, at: number): void {
    const lists = this.#lists[slot]!
    const next = this.#slabWith[at / WORDS]!
    lists[at + PREVIOUS] = 0
    lists[at + NEXT] = next
    if (next !== 0) this.#lists[next - 1]![at + PREVIOUS] = slot + 1
    this.#slabWith[at / WORDS] = slot + 1
  }

  #unlink(lists: Int32Array, at: number): void {
    const previous = lists[at + PREVIOUS]!
    const next = lists[at + NEXT]!
    if (previous === 0) this.#slabWith[at / WORDS] = next
    else this.#lists[previous - 1]![at + NEXT] = next
    if (next !== 0) this.#lists[next - 1]![at + PREVIOUS] = previous
  }

  /** Stops handing out the free blocks of a slab. */
  #unlist(slot: number): void {
    const lists = this.#lists[slot]!
    for (let at = 0; at < lists.length; at += WORDS) {
      if (lists[at + FIRST] === NO_BLOCK) continue
      this.#unlink(lists, at)
      lists[at + FIRST] = NO_BLOCK
    }
  }

  /** Handles a slab whose last used block has been freed. */
  #empty(slot: number): void {
    this.#unlist(slot)
    this.#freeBytes -= this.#touchedUnits[slot]! << UNIT_SHIFT
    this.#touchedUnits[slot] = 0
    if (slot === this.#current) this.#nextUnit = 1
    else this.#drop(slot)
  }

  #drop(slot: number): void {
    freeArrayNow(this.#slabs[slot]!)
    if (this.#isRetired[slot] === true) this.#retiredCount--
    this.#isRetired[slot] = false
    this.#slabs[slot] = undefined
    this.#views[slot] = undefined
    this.#lists[slot] = undefined
    this.#freeSlots.push(slot)
  }

  #allocateLarge(units: number): number {
    const slot = this.#freeSlot()
    // Leave unit 0 unused in the array of a large block too, so that the block's reference can't
    // equal NO_BLOCK.
    this.#open(slot, (units + 1) << UNIT_SHIFT)
    this.#usedBytes += units << UNIT_SHIFT
    return (slot << SLAB_UNIT_BITS) | 1
  }

  /** Makes room for a block after `#nextUnit`, by growing the first slab or opening another one. */
  #grow(units: number): void {
    if (this.#current < 0) this.#openSlab(FIRST_UNITS)
    let wanted = this.#currentUnits
    while (wanted < this.#nextUnit + units) wanted *= 2
    if (wanted > SLAB_UNITS) this.#openSlab(SLAB_UNITS)
    else if (wanted > this.#currentUnits) this.#lengthen(wanted)
  }

  #lengthen(units: number): void {
    const old = this.#slabs[this.#current]!
    this.#open(this.#current, units << UNIT_SHIFT)
    this.#slabs[this.#current]!.set(old)
    this.#currentUnits = units
  }

  #openSlab(units: number): void {
    this.#current = this.#freeSlot()
    this.#currentUnits = units
    this.#open(this.#current, units << UNIT_SHIFT)
    this.#lists[this.#current] = new Int32Array(CLASSES * WORDS)
    this.#usedUnits[this.#current] = 0
    this.#touchedUnits[this.#current] = 0
    // Unit 0 of every slab stays unused: reference 0 means "no block".
    this.#nextUnit = 1
  }

  #freeSlot(): number {
    const slot = this.#freeSlots.pop() ?? this.#slabs.length
    invariant(slot < SLABS_MAX, 'the tree holds at most 16 GiB of paths and values')
    return slot
  }

  #open(slot: number, sizeBytes: number): void {
    const slab = new Uint8Array(sizeBytes)
    this.#slabs[slot] = slab
    this.#views[slot] = new DataView(slab.buffer)
    this.#isRetired[slot] = false
  }
}

/** The memory of a block for `length` bytes. */
export function blockBytes(length: number): number {
  return unitsFor(length) << UNIT_SHIFT
}

/**
 * Returns how many 4-byte units a block of `length` bytes occupies. Above 1 KiB, the size is
 * rounded up by at most an eighth.
 */
function unitsFor(length: number): number {
  const units = (length + 3) >>> UNIT_SHIFT
  if (units <= EXACT_UNITS) return units
  const step = 1 << (28 - Math.clz32(units - 1))
  return Math.ceil(units / step) * step
}

function classOf(units: number): number {
  if (units <= EXACT_UNITS) return units
  const exponent = 31 - Math.clz32(units - 1)
  return EXACT_UNITS + 1 + (exponent - 8) * 8 + ((units - 1) >>> (exponent - 3)) - 8
}
