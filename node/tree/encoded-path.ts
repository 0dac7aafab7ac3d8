import { decodeUtf8, encodeUtf8, utf8MaxLength } from '../../lib/wire/utf8.ts'
import { bytesInRange, dataViewOf, EMPTY_DATA_VIEW } from '../../lib/wire/views.ts'
import { hashBytes } from './memory/path-index.ts'

/**
 * A path, either as a string or as bytes. Hot code passes the bytes that it already has, and other
 * code passes a string.
 */
export type AnyPath = string | EncodedPath

/**
 * A path as a range of bytes. One instance is reused for many paths. It remembers its hash, so that
 * the tree and the watch tables compute it only once.
 */
export class EncodedPath {
  view: DataView = EMPTY_DATA_VIEW
  start = 0
  length = 0
  #ownBytes = new Uint8Array(256)
  #ownView = dataViewOf(this.#ownBytes)
  #hash = 0
  #hashSeed = 0
  #isHashed = false

  /**
   * Returns `path` itself if it is encoded already. Otherwise encodes it into this instance, and
   * returns this instance.
   */
  of(path: AnyPath): EncodedPath {
    if (typeof path !== 'string') return path
    const maxBytes = utf8MaxLength(path)
    if (maxBytes > this.#ownBytes.length) {
      this.#ownBytes = new Uint8Array(maxBytes * 2)
      this.#ownView = dataViewOf(this.#ownBytes)
    }
    return this.ofRange(this.#ownView, 0, encodeUtf8(path, this.#ownBytes, 0))
  }

  /** Refers to the bytes without copying or checking them. */
  ofRange(view: DataView, start: number, length: number): this {
    this.view = view
    this.start = start
    this.length = length
    this.#isHashed = false
    return this
  }

  /** Refers to the bytes that a client sent, and replaces any malformed UTF-8 in them. */
  ofRequest(view: DataView, start: number, length: number): EncodedPath {
    this.ofRange(view, start, length).repair()
    return this
  }

  /** Replaces malformed UTF-8, as Apache does it. */
  repair(): void {
    if (!isAscii(this.view, this.start, this.start + this.length)) this.of(this.text)
  }

  get text(): string {
    return decodeUtf8(bytesInRange(this.view, this.start, this.length), 0, this.length)
  }

  hash(seed: number): number {
    if (!this.#isHashed || seed !== this.#hashSeed) {
      this.#hash = hashBytes(this.view, this.start, this.length, seed)
      this.#hashSeed = seed
      this.#isHashed = true
    }
    return this.#hash
  }
}

function isAscii(view: DataView, start: number, end: number): boolean {
  let bits = 0
  let at = start
  for (; at + 4 <= end; at += 4) bits |= view.getInt32(at, true)
  for (; at < end; at++) bits |= view.getUint8(at)
  return (bits & 0x80808080) === 0
}
