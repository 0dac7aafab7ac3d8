/** The digest of the tree, which is the sum of one CRC-32 per znode (quorum.md "Tree digest"). */
import type { Crc32 } from '../../../lib/base/ports.ts'
import { int64FromWords } from '../../../lib/wire/ids.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { bytesInRange, dataViewOf, isSameRange } from '../../../lib/wire/views.ts'
import { Field, ZnodeMarks } from '../memory/columns.ts'
import type { Znodes } from '../znodes.ts'
import { CRC_START, crcUpdate, crcUpdateWord, crcUpdateWords, crcValue } from './crc.ts'
import { isAscii, NARROW_CHARSETS, narrowDigest } from './narrow-charsets.ts'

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
const STAT_BYTES = 4 * WORDS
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
  /** For each of `NARROW_CHARSETS`, what has to be added to `#sum` to get that charset's digest. */
  readonly #offsets = NARROW_CHARSETS.map(() => new DigestSum())
  /** As long as this is false, a change doesn't have to look at its znode's path. */
  #hasHadNonAsciiPath = false

  constructor(znodes: Znodes, options: DigestOptions) {
    this.#znodes = znodes
    this.#options = options
  }

  /** Digest of the tree as it is now. */
  get sum(): DigestSum {
    if (this.#count > 0) this.#settle()
    return this.#sum
  }

  /**
   * Every digest that a server with this tree may have computed: our own, and then one for each of
   * `NARROW_CHARSETS`. They are all equal if the paths are ASCII.
   */
  get variants(): readonly bigint[] {
    const own = this.sum.value
    return [own, ...this.#offsets.map(({ value }) => BigInt.asUintN(64, own + value))]
  }

  /** Whether a server that has computed the unsigned digest `stated` had this tree. */
  matches(stated: bigint | null): boolean {
    if (stated === null) return false
    return stated === this.sum.value || (this.#hasHadNonAsciiPath && this.variants.includes(stated))
  }

  /** Records a new znode, which must already have its path. */
  created(id: number): void {
    if (!this.#options.digestEnabled) return
    this.#hasHadNonAsciiPath ||= this.#isHashedByCharset(id)
    this.#mark(id)
  }

  /** Call this right before a znode's value, Stat or owner changes. */
  changing(id: number): void {
    if (this.#marks.has(id) || !this.#options.digestEnabled) return
    this.#account(id, 'subtract')
    this.#mark(id)
  }

  /** Removes a znode from the sum. Call this right before it is unlinked. */
  deleted(id: number): void {
    if (this.#marks.has(id)) this.#marks.remove(id)
    else this.#account(id, 'subtract')
  }

  /**
   * Returns the znode's own digest, which is one summand of the sum, as an unsigned 32-bit number.
   */
  of(id: number): number {
    if (this.#marks.has(id)) this.#take(id)
    return this.#znodes.columns.get(id, Field.digest) >>> 0
  }

  #mark(id: number): void {
    if (this.#count === WAITING_MAX) this.#settle()
    this.#marks.add(id)
    this.#waiting[this.#count++] = id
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
    this.#account(id, 'add')
  }

  /** Adds a znode's stored digest to the sums, or subtracts it. That digest must be up to date. */
  #account(id: number, how: 'add' | 'subtract'): void {
    const digest = this.#znodes.columns.get(id, Field.digest) >>> 0
    if (how === 'add') this.#sum.add(digest)
    else this.#sum.subtract(digest)
    if (this.#hasHadNonAsciiPath) this.#accountForCharsets(id, digest, how)
  }

  /** This rare work has its own method, so that V8 can inline `#account` into every change. */
  #accountForCharsets(id: number, digest: number, how: 'add' | 'subtract'): void {
    if (!this.#isHashedByCharset(id)) return
    const { columns, slabs } = this.#znodes
    const ref = columns.get(id, Field.pathRef)
    const start = slabs.offset(ref)
    const path = { view: slabs.view(ref), start, end: start + columns.get(id, Field.pathLength) }
    const restBytes = Math.max(0, columns.get(id, Field.dataLength)) + STAT_BYTES
    for (const [i, offset] of this.#offsets.entries()) {
      const narrow = narrowDigest(NARROW_CHARSETS[i]!, path, restBytes, digest)
      offset.add(how === 'add' ? narrow : digest)
      offset.subtract(how === 'add' ? digest : narrow)
    }
  }

  #isHashedByCharset(id: number): boolean {
    const { columns, slabs } = this.#znodes
    const length = columns.get(id, Field.pathLength)
    if (length === 0) return false
    const ref = columns.get(id, Field.pathRef)
    const view = slabs.view(ref)
    const start = slabs.offset(ref)
    return !isAscii(view, start, start + length) && !isSystemPath(view, start, length)
  }
}
