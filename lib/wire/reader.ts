import { pooledCopyOf } from './byte-pool.ts'
import { decodeUtf8 } from './utf8.ts'
import { dataViewOf, EMPTY_DATA_VIEW, isSameRange } from './views.ts'

/**
 * Thrown when bytes can't be decoded as the expected record. The caller decides what that means for
 * its connection or file.
 */
export class JuteError extends Error {
  constructor(what: string) {
    super(what)
    this.name = 'JuteError'
  }
}

/** A field exceeds the size limit, or its length is invalid. */
export class LengthError extends JuteError {
  readonly length: number

  constructor(length: number) {
    super(`unreasonable length ${length}`)
    this.length = length
  }
}

/**
 * The default size limit for a string or buffer, which is jute.maxbuffer + extrasize
 * (client.md "Primitive types").
 */
export const DEFAULT_MAX_FIELD_BYTES: number = 0xfffff * 2
/**
 * A size limit that allows any string or buffer. Use it for data that has already passed a limit,
 * such as a transaction log or the transactions from a leader.
 */
export const UNLIMITED_FIELD_BYTES: number = 2 ** 31 - 1

const EMPTY: Uint8Array = new Uint8Array(0)

/**
 * Reads the signed big-endian 32-bit integer at offset `at`. Use it for an array that has no
 * DataView.
 */
export function intAt(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!
}

/** Reads a long that is known to fit in 53 bits. */
export function longAsNumberAt(bytes: Uint8Array, at: number): number {
  return intAt(bytes, at) * 0x100000000 + (intAt(bytes, at + 4) >>> 0)
}

/**
 * Reads Jute primitives out of bytes[position, end) in place. One reader is reused for many
 * frames; nothing is copied unless a method says so. Every method throws JuteError when the bytes
 * run out.
 */
export class Reader {
  bytes: Uint8Array = EMPTY
  /** A view of `bytes`. */
  view: DataView = EMPTY_DATA_VIEW
  position: number
  end: number
  maxField: number
  /**
   * Whether the source bytes stay unchanged for as long as the values read from them are in use. If
   * so, values can be views into the source instead of copies.
   */
  readonly bytesStay: boolean
  /** Set by `range()`: where the bytes of the last string or buffer start. */
  rangeStart: number
  /**
   * The ArrayBuffer behind `bytes`. It is cached, because accessing `bytes.buffer` takes longer
   * than decoding a field of a record.
   */
  #buffer: ArrayBufferLike = EMPTY.buffer
  #isWhole = false

  constructor(
    bytes: Uint8Array = EMPTY,
    maxField: number = DEFAULT_MAX_FIELD_BYTES,
    bytesStay: boolean = false,
  ) {
    this.bytesStay = bytesStay
    if (bytes !== EMPTY) this.#use(bytes)
    this.position = 0
    this.end = bytes.length
    this.maxField = maxField
    this.rangeStart = 0
  }

  /** Points the reader at other bytes. */
  reset(bytes: Uint8Array, position: number, end: number): void {
    if (bytes !== this.bytes) this.#use(bytes)
    this.position = position
    this.end = end
  }

  /**
   * Points the reader at the record in `part`. Use this method if consecutive records are likely to
   * lie in the same ArrayBuffer. It sets `this.bytes` to the whole ArrayBuffer, so the next record
   * from that buffer doesn't need a new DataView.
   */
  resetToPart(part: Uint8Array): void {
    const { buffer, byteOffset } = part
    if (buffer !== this.#buffer || !this.#isWhole) {
      this.#use(new Uint8Array(buffer))
      this.#isWhole = true
    }
    this.position = byteOffset
    this.end = byteOffset + part.length
  }

  get remaining(): number {
    return this.end - this.position
  }

  byte(): number {
    return (this.bytes[this.#take(1)]! << 24) >> 24
  }

  boolean(): boolean {
    return this.byte() !== 0
  }

  int(): number {
    return this.view.getInt32(this.#take(4))
  }

  long(): bigint {
    return this.view.getBigInt64(this.#take(8))
  }

  /** Reads a long that is known to fit in 53 bits, such as a time, without creating a bigint. */
  longAsNumber(): number {
    const at = this.#take(8)
    return this.view.getInt32(at) * 0x100000000 + this.view.getUint32(at + 4)
  }

  /**
   * Skips a string or buffer, stores the offset of its first byte in `rangeStart` and returns its
   * length, -1 for null.
   */
  range(): number {
    const length = this.int()
    if (length === -1) return -1
    if (length < 0 || length > this.maxField) throw new LengthError(length)
    this.rangeStart = this.#take(length)
    return length
  }

  string(): string | null {
    const length = this.range()
    if (length < 0) return null
    return decodeUtf8(this.bytes, this.rangeStart, this.rangeStart + length)
  }

  /** Reads a string that must not be null. */
  text(): string {
    const text = this.string()
    if (text === null) throw new JuteError('null string')
    return text
  }

  /** Reads a buffer. The result is a copy, or a view of the source if `bytesStay` is true. */
  buffer(): Uint8Array | null {
    const length = this.range()
    if (length < 0) return null
    if (length === 0) return EMPTY
    const start = this.rangeStart
    if (!this.bytesStay) return pooledCopyOf(this.bytes, start, start + length)
    // Avoid `subarray`, which returns a Node.js Buffer if the source is one. We want a plain
    // Uint8Array.
    return new Uint8Array(this.#buffer, this.bytes.byteOffset + start, length)
  }

  /**
   * Reads a vector, or null if its count is -1. Nothing is allocated in advance for the announced
   * count, which may be false. If the count is too high, reading fails when the bytes run out.
   */
  vector<T>(element: (reader: Reader) => T): T[] | null {
    const count = this.int()
    if (count === -1) return null
    if (count < 0) throw new JuteError(`unreasonable count ${count}`)
    const elements: T[] = []
    for (let i = 0; i < count; i++) elements.push(element(this))
    return elements
  }

  strings(): string[] | null {
    return this.vector(reader => reader.text())
  }

  /** If the next bytes equal the given range of `expected`, skips them and returns true. */
  skipIf(expected: DataView, start: number, length: number): boolean {
    const at = this.position
    if (at + length > this.end || !isSameRange(this.view, at, expected, start, length)) return false
    this.position = at + length
    return true
  }

  #use(bytes: Uint8Array): void {
    this.bytes = bytes
    this.view = dataViewOf(bytes)
    this.#buffer = bytes.buffer
    this.#isWhole = false
  }

  #take(bytes: number): number {
    const at = this.position
    const next = at + bytes
    if (next > this.end) throw new JuteError(`needs ${next - this.end} more bytes`)
    this.position = next
    return at
  }
}
