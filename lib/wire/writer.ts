import { encodeUtf8, utf8MaxLength } from './utf8.ts'
import { copyRange } from './views.ts'

/** Small records share buffers of this size. */
const SHARED_BYTES: number = 64 << 10
/**
 * Extra space that is reserved in a buffer, so that a record which is a little longer than expected
 * still fits.
 */
const SPARE_BYTES: number = 2 << 10

/**
 * Writes Jute primitives into one growing buffer. Used for replies (begin a frame, fill it, patch
 * its length), log entries and packets.
 */
export class Writer {
  bytes: Uint8Array
  length: number
  view: DataView

  constructor(capacity: number = 256) {
    this.bytes = new Uint8Array(capacity)
    this.view = new DataView(this.bytes.buffer)
    this.length = 0
  }

  clear(): void {
    this.length = 0
  }

  /** Discards what was written from `length` on. */
  rewind(length: number): void {
    this.length = length
  }

  /** Reserves `more` bytes and returns where they start. The caller must then update `length`. */
  reserve(more: number): number {
    const at = this.length
    if (at + more > this.bytes.length) this.#grow(at + more)
    return at
  }

  byte(value: number): this {
    const at = this.reserve(1)
    this.bytes[at] = value
    this.length = at + 1
    return this
  }

  boolean(value: boolean): this {
    return this.byte(value ? 1 : 0)
  }

  int(value: number): this {
    const at = this.reserve(4)
    this.view.setInt32(at, value)
    this.length = at + 4
    return this
  }

  long(value: bigint): this {
    const at = this.reserve(8)
    this.view.setBigInt64(at, value)
    this.length = at + 8
    return this
  }

  /** Writes a long given as its two signed halves. */
  longWords(high: number, low: number): this {
    const at = this.reserve(8)
    this.view.setInt32(at, high)
    this.view.setInt32(at + 4, low)
    this.length = at + 8
    return this
  }

  /** Writes a long given as an integer of at most 53 bits, such as a time. */
  longFromNumber(value: number): this {
    const high = Math.floor(value / 0x100000000)
    return this.longWords(high | 0, (value - high * 0x100000000) | 0)
  }

  string(text: string | null): this {
    if (text === null) return this.int(-1)
    const at = this.reserve(4 + utf8MaxLength(text))
    const end = encodeUtf8(text, this.bytes, at + 4)
    this.view.setInt32(at, end - at - 4)
    this.length = end
    return this
  }

  buffer(data: Uint8Array | null): this {
    if (data === null) return this.int(-1)
    return this.int(data.length).raw(data)
  }

  /** Writes a string or buffer whose bytes are a range of `source`. */
  range(source: DataView, start: number, length: number): this {
    return this.int(length).rawRange(source, start, length)
  }

  /** Writes a range of `source`, without a length prefix. */
  rawRange(source: DataView, start: number, length: number): this {
    const at = this.reserve(length)
    copyRange(this.bytes, this.view, at, source, start, length)
    this.length = at + length
    return this
  }

  /** Writes bytes without a length prefix. */
  raw(source: Uint8Array, start: number = 0, length: number = source.length - start): this {
    const at = this.reserve(length)
    const out = this.bytes
    if (length === source.length) out.set(source, at)
    // Copy a short range with a loop, which is faster than creating the subarray that `set` needs.
    else if (length <= 48) for (let i = 0; i < length; i++) out[at + i] = source[start + i]!
    else out.set(source.subarray(start, start + length), at)
    this.length = at + length
    return this
  }

  vector<T>(elements: readonly T[] | null, element: (writer: Writer, value: T) => unknown): this {
    if (elements === null) return this.int(-1)
    this.int(elements.length)
    for (const value of elements) element(this, value)
    return this
  }

  strings(texts: readonly string[] | null): this {
    return this.vector(texts, (writer, text) => writer.string(text))
  }

  /**
   * Begins a length-prefixed frame. Returns the offset of the length field, which you must pass to
   * `endFrame`.
   */
  beginFrame(): number {
    const mark = this.reserve(4)
    this.length = mark + 4
    return mark
  }

  endFrame(mark: number): void {
    this.view.setInt32(mark, this.length - mark - 4)
  }

  /** The written bytes, as a view of the buffer. */
  written(): Uint8Array {
    return this.bytes.subarray(0, this.length)
  }

  /** The written bytes, as a copy. */
  copy(): Uint8Array {
    return this.bytes.slice(0, this.length)
  }

  #grow(needed: number): void {
    // Add spare room, because a few short fields usually follow a large value, and would otherwise
    // double the buffer again.
    const spareBytes = needed > SHARED_BYTES / 4 ? SPARE_BYTES : 0
    const grown = new Uint8Array(Math.max(needed + spareBytes, this.bytes.length * 2))
    grown.set(this.bytes.subarray(0, this.length))
    this.bytes = grown
    this.view = new DataView(grown.buffer)
  }
}

/**
 * Writes short-lived records cheaply. They are written one after the other into a shared buffer,
 * and each is returned as a view without a copy. The buffer lives as long as any of its records.
 */
export class RecordWriter {
  #writer = new Writer(0)
  #start = 0

  /** The offset of the most recent record in the buffer of the `Writer` that `begin` returned. */
  get start(): number {
    return this.#start
  }

  /**
   * Begins a record and returns the writer for it. Call `end` afterwards to get the record's bytes.
   * If `sizeBytes` is omitted, the record is expected to be as long as the previous one.
   */
  begin(sizeBytes: number = Math.min(this.#writer.length - this.#start, SHARED_BYTES / 2)): Writer {
    const neededBytes = sizeBytes + SPARE_BYTES
    const { bytes, length } = this.#writer
    if (length + neededBytes > Math.min(bytes.length, SHARED_BYTES)) {
      this.#writer = new Writer(Math.max(SHARED_BYTES, neededBytes))
    }
    this.#start = this.#writer.length
    return this.#writer
  }

  end(): Uint8Array {
    return this.#writer.bytes.subarray(this.#start, this.#writer.length)
  }
}
