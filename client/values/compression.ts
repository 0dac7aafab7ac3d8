/**
 * Recognises compressed values, and frames edited ones as their application expects. Helix and
 * Curator use gzip, and Solr uses zlib. The callers supply the algorithms, because Node.js and
 * browsers have different ones.
 */
import { formatBytes } from '../../lib/base/amounts.ts'
import { dataViewOf } from '../../lib/wire/views.ts'

export type Compression = 'gzip' | 'zlib'

/**
 * Values that decompress to more than this are left compressed. Without a limit, a value of one
 * megabyte could expand to a gigabyte.
 */
export const DECOMPRESSED_MAX_BYTES: number = 64 << 20

/** A value without its compression. */
export interface DecompressedValue {
  /** The decompressed bytes, or the value itself if `compression` is undefined. */
  readonly bytes: Uint8Array
  readonly compression: Compression | undefined
  /** Why a value that seems to be compressed was left as it is. It continues "The value …". */
  readonly fault: string | undefined
}

/** The result of decompressing at most `DECOMPRESSED_MAX_BYTES`. */
export type InflateResult = Uint8Array | 'tooLarge' | 'invalid'

export interface CompressedStream {
  readonly compression: Compression
  readonly stream: Uint8Array
}

/** The first byte of a zlib stream with the usual window of 32 KiB (RFC 1950). */
const ZLIB_METHOD = 0x78
/** The second byte, for each of the four compression levels that a zlib header can state. */
const ZLIB_FLAGS: readonly number[] = [0x01, 0x5e, 0x9c, 0xda]

/**
 * Solr's ZLibCompressor appends two integers to the zlib stream: the decompressed size, and that
 * size XORed with this number.
 */
const SOLR_SIZE_MASK = 2_018_370_979
const SOLR_TRAILER_BYTES = 8

/** Returns the compressed stream in a value, or undefined if the value has no such header. */
export function findCompressedStream(data: Uint8Array): CompressedStream | undefined {
  const [first, second = 0, third] = data
  if (first === 0x1f && second === 0x8b && third === 8) return { compression: 'gzip', stream: data }
  if (first !== ZLIB_METHOD || !ZLIB_FLAGS.includes(second)) return undefined
  const stream = hasSolrTrailer(data) ? data.subarray(0, -SOLR_TRAILER_BYTES) : data
  return { compression: 'zlib', stream }
}

export function plainContent(data: Uint8Array): DecompressedValue {
  return { bytes: data, compression: undefined, fault: undefined }
}

/** Returns the content of a value, given the result of decompressing its stream. */
export function inflatedContent(
  data: Uint8Array,
  compression: Compression,
  inflated: InflateResult,
): DecompressedValue {
  if (typeof inflated !== 'string') return { bytes: inflated, compression, fault: undefined }
  if (inflated === 'tooLarge') {
    const fault = `is compressed with ${compression}, and expands to more than ${formatBytes(DECOMPRESSED_MAX_BYTES)}`
    return { ...plainContent(data), fault }
  }
  // One of the zlib headers is `x^`, with which ordinary text can begin.
  if (data[1] === 0x5e) return plainContent(data)
  return { ...plainContent(data), fault: `begins like ${compression}, but can't be decompressed` }
}

/**
 * Frames a newly compressed stream like the value that it replaces. Solr recognises zlib only by
 * the header of the fastest level, and fails on well-compressed data that lacks its trailer. The
 * level in a header is only informative, so the old header suits any stream.
 */
export function frameLikeOriginal(
  old: Uint8Array,
  stream: Uint8Array,
  contentBytes: number,
): Uint8Array {
  if (old[0] !== ZLIB_METHOD) return stream
  const hasTrailer = hasSolrTrailer(old)
  const data = new Uint8Array(stream.length + (hasTrailer ? SOLR_TRAILER_BYTES : 0))
  data.set(stream)
  data.set(old.subarray(0, 2))
  if (hasTrailer) {
    const view = dataViewOf(data)
    view.setInt32(stream.length, contentBytes)
    view.setInt32(stream.length + 4, contentBytes ^ SOLR_SIZE_MASK)
  }
  return data
}

function hasSolrTrailer(data: Uint8Array): boolean {
  const at = data.length - SOLR_TRAILER_BYTES
  if (at < 2) return false
  const view = dataViewOf(data)
  return (view.getInt32(at) ^ SOLR_SIZE_MASK) === view.getInt32(at + 4)
}
