/**
 * Allocates small values inside a shared array, because allocating a separate array takes ten times
 * as long.
 */

const CHUNK_BYTES = 64 * 1024
/** A value that is longer than this gets its own array, instead of a part of the shared one. */
const POOLED_MAX_BYTES = 4096
/** Up to this length a loop is faster than `set`. */
const LOOP_MAX_BYTES = 48

let chunk = new ArrayBuffer(CHUNK_BYTES)
let chunkBytes = new Uint8Array(chunk)
let used = 0

/**
 * Returns a copy of bytes[start, end). Use it only briefly, because it keeps the whole shared array
 * in memory.
 */
export function pooledCopyOf(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const length = end - start
  if (length > POOLED_MAX_BYTES) return bytes.slice(start, end)
  if (used + length > CHUNK_BYTES) {
    chunk = new ArrayBuffer(CHUNK_BYTES)
    chunkBytes = new Uint8Array(chunk)
    used = 0
  }
  const at = used
  used += length
  if (length > LOOP_MAX_BYTES) chunkBytes.set(bytes.subarray(start, end), at)
  else for (let i = 0; i < length; i++) chunkBytes[at + i] = bytes[start + i]!
  return new Uint8Array(chunk, at, length)
}
