/**
 * Finds znodes by the bytes of their path. It is a hash table with open addressing, without a
 * string or an object per znode. A large index is split into 32 segments that grow separately, so
 * no single insertion has to move many entries. A small index has only one segment, because there
 * can be many small indexes: a connection with watches has its own.
 */
import { freeArrayNow } from './free-array.ts'

/**
 * We use only 32 segments. With more, each segment would be small enough for the C library to
 * allocate it on its heap, and that heap seldom returns memory to the operating system.
 */
const SEGMENT_BITS = 5
const SEGMENTS = 1 << SEGMENT_BITS
const SEGMENT_SHIFT = 32 - SEGMENT_BITS
const SEGMENT_START = 32
/**
 * When an index with a single segment reaches this size, the segment is split instead of growing
 * further.
 */
const SPLITS_AT_WORDS: number = 32 << 10
/** A segment with fewer words than this never shrinks. */
const SHRINKS_FROM_WORDS = 1024
/** The shared placeholder for a segment without entries. It is never written. */
const EMPTY: Int32Array = new Int32Array(2 * SEGMENT_START)
/** Most lookups end within this many 32-bit words of the slot at which they start. */
const SEARCHED_WORDS = 14
const LONG_PATH_BYTES = 48

export class PathIndex {
  /**
   * The segments of the hash table. Each slot is a pair of 32-bit words: the hash of a path, and
   * the znode's id + 1 (0 if the slot is empty). The stored hash lets a lookup skip other znodes
   * without reading their records. In a large tree, each such read would be a cache miss.
   */
  readonly #slots: Int32Array[] = [EMPTY]
  readonly #counts: number[] = [0]
  #segmentMask = 0
  #bytes = 0

  /** Size of all segments. */
  get bytes(): number {
    return this.#bytes
  }

  /**
   * Returns the segment in which a path with this hash is stored. Search it with `firstSlot` and
   * `nextSlot`.
   */
  segment(hash: number): Int32Array {
    return this.#slots[(hash >>> SEGMENT_SHIFT) & this.#segmentMask]!
  }

  /**
   * Loads the slots for the first `count` hashes into the processor's cache. In a large index, each
   * lookup would otherwise wait for main memory. When the loads directly follow each other, the
   * processor can wait for several at once. This method overwrites `hashes` with the loaded values,
   * because V8 would optimise away a load whose value isn't used.
   */
  warm(hashes: Int32Array, count: number): void {
    for (let i = 0; i < count; i++) {
      const slots = this.segment(hashes[i]!)
      const at = firstSlot(slots, hashes[i]!)
      hashes[i] = slots[at]! ^ slots[(at + SEARCHED_WORDS) & (slots.length - 1)]!
    }
  }

  insert(hash: number, id: number): void {
    const segment = (hash >>> SEGMENT_SHIFT) & this.#segmentMask
    let slots = this.#slots[segment]!
    if (slots === EMPTY) slots = this.#resize(segment, EMPTY.length)
    if (this.#counts[segment]! + 1 > slots.length * 0.35 * staggered(segment)) {
      if (this.#segmentMask === 0 && slots.length === SPLITS_AT_WORDS) {
        this.#split()
        this.insert(hash, id)
        return
      }
      slots = this.#resize(segment, slots.length * 2)
    }
    place(slots, hash, id + 1)
    this.#counts[segment]!++
  }

  remove(hash: number, id: number): void {
    const segment = (hash >>> SEGMENT_SHIFT) & this.#segmentMask
    const slots = this.#slots[segment]!
    const mask = slots.length - 1
    let hole = firstSlot(slots, hash)
    while (slots[hole + 1] !== id + 1) hole = nextSlot(slots, hole)
    // A lookup stops at the first empty slot. So move later entries back into the freed slot if
    // they would otherwise become unreachable.
    for (let at = nextSlot(slots, hole); slots[at + 1] !== 0; at = nextSlot(slots, at)) {
      const home = firstSlot(slots, slots[at]!)
      if (((at - home) & mask) >= ((at - hole) & mask)) {
        slots[hole] = slots[at]!
        slots[hole + 1] = slots[at + 1]!
        hole = at
      }
    }
    slots[hole + 1] = 0
    const count = --this.#counts[segment]!
    if (slots.length >= SHRINKS_FROM_WORDS && count < slots.length * 0.1 * staggered(segment)) {
      this.#resize(segment, slots.length / 2)
    }
  }

  /** Updates an entry after its znode has got a new id. */
  replace(hash: number, id: number, newId: number): void {
    const slots = this.segment(hash)
    let at = firstSlot(slots, hash)
    while (slots[at + 1] !== id + 1) at = nextSlot(slots, at)
    slots[at + 1] = newId + 1
  }

  /** Frees all memory at once, and forgets all entries. */
  discard(): void {
    for (const [segment, slots] of this.#slots.entries()) {
      freeArrayNow(slots)
      this.#slots[segment] = EMPTY
    }
  }

  #split(): void {
    const old = this.#slots[0]!
    this.#segmentMask = SEGMENTS - 1
    this.#bytes = 2 * old.byteLength
    for (let segment = 0; segment < SEGMENTS; segment++) {
      this.#slots[segment] = new Int32Array((2 * old.length) / SEGMENTS)
      this.#counts[segment] = 0
    }
    for (let at = 0; at < old.length; at += 2) {
      if (old[at + 1] !== 0) this.insert(old[at]!, old[at + 1]! - 1)
    }
    freeArrayNow(old)
  }

  #resize(segment: number, length: number): Int32Array {
    const old = this.#slots[segment]!
    const slots = new Int32Array(length)
    this.#bytes += slots.byteLength - (old === EMPTY ? 0 : old.byteLength)
    for (let at = 0; at < old.length; at += 2) {
      if (old[at + 1] !== 0) place(slots, old[at]!, old[at + 1]!)
    }
    this.#slots[segment] = slots
    if (length < old.length) freeArrayNow(old)
    return slots
  }
}

/**
 * Returns a factor close to 1 that shifts the thresholds at which a segment grows or shrinks. All
 * segments fill at the same rate. With equal thresholds, one batch of writes would resize several
 * segments at once.
 */
function staggered(segment: number): number {
  return 0.94 + (0.12 * segment) / SEGMENTS
}

/**
 * Returns the slot at which a lookup of this hash begins. The lookup continues until it finds the
 * entry or an empty slot.
 */
export function firstSlot(slots: Int32Array, hash: number): number {
  return (hash << 1) & (slots.length - 1)
}

export function nextSlot(slots: Int32Array, at: number): number {
  return (at + 2) & (slots.length - 1)
}

function place(slots: Int32Array, hash: number, entry: number): void {
  let at = firstSlot(slots, hash)
  while (slots[at + 1] !== 0) at = nextSlot(slots, at)
  slots[at] = hash
  slots[at + 1] = entry
}

/**
 * Returns the hash of a range of bytes. Each process chooses a random `seed`, so that clients
 * cannot pick names that collide. Every 32-bit word goes through the full `mixBits` function. With
 * only one multiplication per word, a client could flip the highest bit of one word and cancel the
 * effect with the next word. That would produce collisions for every seed.
 */
export function hashBytes(view: DataView, start: number, length: number, seed: number): number {
  const end = start + length
  let hash = seed
  let at = start
  if (length >= LONG_PATH_BYTES) {
    at += length & ~15
    hash = hashBlocks(view, start, at, seed)
  }
  for (; at + 4 <= end; at += 4) hash = mixBits(hash ^ view.getInt32(at, true))
  let last = 1
  for (; at < end; at++) last = (last << 8) | view.getUint8(at)
  return mixBits(hash ^ last)
}

/**
 * Hashes blocks of 16 bytes. Each of the four words in a block goes into a separate running hash,
 * so that the processor can compute all four in parallel.
 */
function hashBlocks(view: DataView, start: number, end: number, seed: number): number {
  let a = seed | 0
  let b = mixBits(a + 1)
  let c = mixBits(a + 2)
  let d = mixBits(a + 3)
  for (let at = start; at < end; at += 16) {
    a = mixBits(a ^ view.getInt32(at, true))
    b = mixBits(b ^ view.getInt32(at + 4, true))
    c = mixBits(c ^ view.getInt32(at + 8, true))
    d = mixBits(d ^ view.getInt32(at + 12, true))
  }
  return a ^ b ^ c ^ d
}

/** Spreads each bit of a word over all bits. */
export function mixBits(word: number): number {
  let hash = Math.imul(word ^ (word >>> 16), 0x7feb352d)
  hash = Math.imul(hash ^ (hash >>> 15), 0x846ca68b)
  return hash ^ (hash >>> 16)
}
