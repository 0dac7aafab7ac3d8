/** The digest of the tree, which is the sum of one CRC-32 per znode (quorum.md "Tree digest"). */
import type { Crc32 } from '../../lib/base/ports.ts'
import { int64FromWords } from '../../lib/wire/ids.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { bytesInRange, dataViewOf, isSameRange } from '../../lib/wire/views.ts'
import { Field, ZnodeMarks } from './columns.ts'
import type { Znodes } from './znodes.ts'

const TABLES = crcTables()

/** Builds eight CRC lookup tables, so that the CRC can process up to eight bytes per step. */
function crcTables(): Int32Array {
  const tables = new Int32Array(8 * 256)
  for (let i = 0; i < 256; i++) {
    let crc = i
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0xedb88320 : crc >>> 1
    tables[i] = crc
  }
  for (let i = 0; i < 256; i++) {
    for (let k = 1; k < 8; k++) {
      const before = tables[(k - 1) * 256 + i]!
      tables[k * 256 + i] = (before >>> 8) ^ tables[before & 0xff]!
    }
  }
  return tables
}

/** The initial value of a CRC. Pass it to `crcUpdate`, and finish with `crcValue`. */
export const CRC_START = -1

export function crcUpdate(crc: number, view: DataView, start: number, end: number): number {
  const tables = TABLES
  let at = start
  for (; at + 8 <= end; at += 8) {
    const first = crc ^ view.getInt32(at, true)
    const second = view.getInt32(at + 4, true)
    // The table lookups that don't depend on the previous iteration come first, so that the CPU can
    // overlap the iterations.
    crc =
      tables[768 + (second & 0xff)]! ^
      tables[512 + ((second >>> 8) & 0xff)]! ^
      tables[256 + ((second >>> 16) & 0xff)]! ^
      tables[second >>> 24]! ^
      tables[1792 + (first & 0xff)]! ^
      tables[1536 + ((first >>> 8) & 0xff)]! ^
      tables[1280 + ((first >>> 16) & 0xff)]! ^
      tables[1024 + (first >>> 24)]!
  }
  if (at + 4 <= end) {
    crc = crcUpdateWord(crc, view.getInt32(at))
    at += 4
  }
  for (; at < end; at++) crc = (crc >>> 8) ^ tables[(crc ^ view.getUint8(at)) & 0xff]!
  return crc
}

/** Like `crcUpdate`, for the four bytes of a word, high byte first. */
export function crcUpdateWord(crc: number, word: number): number {
  const tables = TABLES
  // `crcUpdate` reads its words with the low byte first. This word has the high byte first, so its
  // bytes are looked up in the opposite order.
  return (
    tables[768 + ((crc ^ (word >>> 24)) & 0xff)]! ^
    tables[512 + (((crc >>> 8) ^ (word >>> 16)) & 0xff)]! ^
    tables[256 + (((crc >>> 16) ^ (word >>> 8)) & 0xff)]! ^
    tables[((crc >>> 24) ^ word) & 0xff]!
  )
}

/** Like `crcUpdateWord`, for two words in one step of eight bytes. */
export function crcUpdateWords(crc: number, first: number, second: number): number {
  const tables = TABLES
  return (
    tables[768 + (second >>> 24)]! ^
    tables[512 + ((second >>> 16) & 0xff)]! ^
    tables[256 + ((second >>> 8) & 0xff)]! ^
    tables[second & 0xff]! ^
    tables[1792 + ((crc ^ (first >>> 24)) & 0xff)]! ^
    tables[1536 + (((crc >>> 8) ^ (first >>> 16)) & 0xff)]! ^
    tables[1280 + (((crc >>> 16) ^ (first >>> 8)) & 0xff)]! ^
    tables[1024 + (((crc >>> 24) ^ first) & 0xff)]!
  )
}

/** Finishes a CRC, and returns it as an unsigned 32-bit number. */
export function crcValue(crc: number): number {
  return ~crc >>> 0
}

/** A sum of unsigned 32-bit numbers, modulo 2^64. It avoids creating a bigint for each addition. */
export class DigestSum {
  #high = 0
  #low = 0

  add(value: number): void {
    this.#low += value
    if (this.#low >= 0x100000000) {
      this.#low -= 0x100000000
      this.#high = (this.#high + 1) | 0
    }
  }

  subtract(value: number): void {
    this.#low -= value
    if (this.#low < 0) {
      this.#low += 0x100000000
      this.#high = (this.#high - 1) | 0
    }
  }

  copyFrom(other: DigestSum): void {
    this.#high = other.#high
    this.#low = other.#low
  }

  equals(other: DigestSum): boolean {
    return this.#high === other.#high && this.#low === other.#low
  }

  /** The sum, as an unsigned 64-bit number. */
  get value(): bigint {
    return BigInt.asUintN(64, int64FromWords(this.#high, this.#low))
  }
}

/**
 * The digest covers the Stat fields from czxid to ephemeralOwner. The tree stores these fields next
 * to each other, as `WORDS` 32-bit words that begin at `FIRST`.
 */
const FIRST = Field.czxid
const WORDS = Field.owner + 2 - Field.czxid
const SYSTEM = dataViewOf(utf8Bytes('/zookeeper/'))
const SYSTEM_BYTES = SYSTEM.byteLength

/**
 * CRC-32 of path, value and Stat of a znode. It is 0 below /zookeeper, where members may differ
 * (quorum.md "Tree digest"). If `crc32` is given, it is used for long values.
 */
export function nodeDigest(znodes: Znodes, id: number, crc32?: Crc32): number {
  const { columns } = znodes
  return digestWithWords(znodes, id, columns.page(id), columns.base(id) + FIRST, crc32)
}

/** Like `nodeDigest`, but reads the Stat from `words`, where its czxid is at `words[base]`. */
export function digestWithWords(
  { columns, slabs }: Znodes,
  id: number,
  words: Int32Array,
  base: number,
  crc32?: Crc32,
): number {
  const pathLength = columns.get(id, Field.pathLength)
  let crc = CRC_START
  if (pathLength > 0) {
    const ref = columns.get(id, Field.pathRef)
    const view = slabs.view(ref)
    const offset = slabs.offset(ref)
    if (isSystemPath(view, offset, pathLength)) return 0
    crc = crcOfValue(crc, view, offset, offset + pathLength, crc32)
  }
  const dataLength = columns.get(id, Field.dataLength)
  if (dataLength > 0) {
    const ref = columns.get(id, Field.dataRef)
    const offset = slabs.offset(ref)
    crc = crcOfValue(crc, slabs.view(ref), offset, offset + dataLength, crc32)
  }
  return digestWords(crc, words, base)
}

/**
 * The data of a znode, for computing its digest without reading the tree. This is used if the znode
 * isn't in the tree yet, or if the tree holds a different value for it.
 */
interface Undigested {
  /** Holds the znode's path, in the `length` bytes that begin at `start`. */
  readonly view: DataView
  readonly start: number
  readonly length: number
  /** Holds the znode's value, which begins at `dataStart`. */
  readonly data: DataView
  readonly dataStart: number
  /** The length of the value, or -1 for null. */
  readonly dataLength: number
  /**
   * Holds the znode's Stat fields from czxid to owner, in the order of `Field`. They begin at
   * `words[base]`.
   */
  readonly words: Int32Array
  readonly base: number
}

export function pendingDigest(node: Undigested, crc32?: Crc32): number {
  const { view, start, length, dataStart, dataLength } = node
  if (isSystemPath(view, start, length)) return 0
  let crc = crcOfValue(CRC_START, view, start, start + length, crc32)
  if (dataLength > 0) crc = crcOfValue(crc, node.data, dataStart, dataStart + dataLength, crc32)
  return digestWords(crc, node.words, node.base)
}

/**
 * Values of at least this length use the native CRC function. For shorter values, the overhead of
 * the native call outweighs its speed.
 */
const NATIVE_FROM_BYTES = 512

function crcOfValue(
  crc: number,
  view: DataView,
  start: number,
  end: number,
  crc32: Crc32 | undefined,
): number {
  if (crc32 === undefined || end - start < NATIVE_FROM_BYTES) {
    return crcUpdate(crc, view, start, end)
  }
  // `crc32` takes and returns finished CRCs, whereas our intermediate value has all bits inverted.
  // So invert the bits before and after the call.
  return ~crc32(bytesInRange(view, start, end - start), ~crc >>> 0)
}

function digestWords(crc: number, words: Int32Array, base: number): number {
  let updated = crc
  const last = base + WORDS - 1
  for (let at = base; at < last; at += 2) {
    updated = crcUpdateWords(updated, words[at]!, words[at + 1]!)
  }
  // The number of words is odd, so the last one is added separately.
  return crcValue(crcUpdateWord(updated, words[last]!))
}

/** Whether a path lies below /zookeeper. */
export function isSystemPath(view: DataView, start: number, length: number): boolean {
  return length > SYSTEM_BYTES && isSameRange(view, start, SYSTEM, 0, SYSTEM_BYTES)
}

/**
 * The maximum number of changed znodes whose digest has not been computed yet. When the limit is
 * reached, all of their digests are computed. So a tree that is being loaded gets its digests in
 * small batches.
 */
const WAITING_MAX = 1024

interface DigestOptions {
  /** The setting zookeeper.digest.enabled. If it is false, every sum is 0. */
  readonly digestEnabled: boolean
  /** A fast CRC for long values. Without it, our own implementation is used. */
  readonly crc32?: Crc32 | undefined
}

/**
 * Keeps a tree's digest, which is the sum of its znodes' CRCs, up to date. The CRC of a changed
 * znode isn't recomputed until the digest is needed. Under load, that happens only once for many
 * transactions, so a znode that changes several times costs just one CRC.
 */
export class TreeDigest {
  readonly #znodes: Znodes
  readonly #options: DigestOptions
  /**
   * The sum of the znodes' digests. It leaves out the changed znodes whose digest has yet to be
   * computed.
   */
  readonly #sum = new DigestSum()
  readonly #waiting = new Int32Array(WAITING_MAX)
  #count = 0
  /**
   * The set of znodes whose digest has yet to be computed. The array `#waiting` holds the same
   * znodes, but may also hold some that have been deleted since.
   */
  readonly #marks = new ZnodeMarks()

  constructor(znodes: Znodes, options: DigestOptions) {
    this.#znodes = znodes
    this.#options = options
  }

  /** Digest of the tree as it is now. */
  get sum(): DigestSum {
    if (this.#count > 0) this.#settle()
    return this.#sum
  }

  /** Records that a znode is new, or that its value, Stat or owner has changed. */
  changed(id: number): void {
    if (this.#marks.has(id) || !this.#options.digestEnabled) return
    if (this.#count === WAITING_MAX) this.#settle()
    this.#marks.add(id)
    this.#waiting[this.#count++] = id
    this.#sum.subtract(this.#znodes.columns.get(id, Field.digest) >>> 0)
  }

  /** Removes a znode from the sum. Call this right before it is unlinked. */
  deleted(id: number): void {
    if (this.#marks.has(id)) this.#marks.remove(id)
    else this.#sum.subtract(this.#znodes.columns.get(id, Field.digest) >>> 0)
  }

  /**
   * Returns the znode's own digest, which is one summand of the sum, as an unsigned 32-bit number.
   */
  of(id: number): number {
    if (this.#marks.has(id)) this.#take(id)
    return this.#znodes.columns.get(id, Field.digest) >>> 0
  }

  #settle(): void {
    // Put no code after the loop. V8 optimises this function in the middle of the loop's first long
    // run, before any later code has run. That code would then make V8 deoptimise the function on
    // every call.
    const count = this.#count
    this.#count = 0
    for (let i = 0; i < count; i++) {
      const id = this.#waiting[i]!
      if (this.#marks.has(id)) this.#take(id)
    }
  }

  #take(id: number): void {
    this.#marks.remove(id)
    const digest = nodeDigest(this.#znodes, id, this.#options.crc32)
    this.#znodes.columns.set(id, Field.digest, digest | 0)
    this.#sum.add(digest)
  }
}
