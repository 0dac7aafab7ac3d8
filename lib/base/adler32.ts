/** Adler-32 (RFC 1950), the checksum of log entries and snapshots. */

/** The checksum of no bytes. */
export const ADLER_START = 1

const BASE = 65_521
/**
 * How many bytes are summed before the modulo is taken. For up to this many bytes, both sums stay
 * below 2^30, so they can't overflow.
 */
const RUN_BYTES = 2048
const STEP_BYTES = 16
/** A mask that selects two bytes of a word, each in its own 16-bit lane. */
const LANES = 0xff00ff
/**
 * The minimum number of bytes for which we use a DataView. For fewer bytes, creating the view costs
 * more than it saves.
 */
const VIEW_FROM_BYTES = 64

/**
 * Continues a checksum over bytes[start, end), and returns it as an unsigned 32-bit number.
 * `before` is the checksum of all earlier bytes. If the caller already has a DataView of `bytes`,
 * it can pass that as `view`.
 */
export function adler32(
  before: number,
  bytes: Uint8Array,
  start: number,
  end: number,
  view?: DataView,
): number {
  if (end - start < VIEW_FROM_BYTES) return byBytes(before, bytes, start, end)
  const words = view ?? new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const wordsEnd = end - ((end - start) % STEP_BYTES)
  return byBytes(byWords(before, words, start, wordsEnd), bytes, wordsEnd, end)
}

/**
 * Computes the checksum byte by byte. Callers pass at most VIEW_FROM_BYTES bytes, so the sums can't
 * overflow before the modulo is taken.
 */
function byBytes(before: number, bytes: Uint8Array, start: number, end: number): number {
  let a = before & 0xffff
  let b = before >>> 16
  for (let at = start; at < end; at++) {
    a += bytes[at]!
    b += a
  }
  return (((b % BASE) << 16) | (a % BASE)) >>> 0
}

/**
 * Computes the checksum four 32-bit words at a time. Two 16-bit sums are packed into each variable:
 * `even` sums up bytes 0 and 2 of the words, and `odd` sums up bytes 1 and 3. One multiplication
 * weights both sums and adds them: after multiplying by `(x << 16) | y`, the upper 16 bits hold `x
 * * lowerSum + y * upperSum`.
 */
function byWords(before: number, view: DataView, start: number, end: number): number {
  let a = before & 0xffff
  let b = before >>> 16
  for (let at = start; at < end; ) {
    for (const stop = Math.min(at + RUN_BYTES, end); at < stop; at += STEP_BYTES) {
      const word1 = view.getInt32(at, true)
      const word2 = view.getInt32(at + 4, true)
      const word3 = view.getInt32(at + 8, true)
      const word4 = view.getInt32(at + 12, true)
      const even1 = word1 & LANES
      const even2 = even1 + (word2 & LANES)
      const even3 = even2 + (word3 & LANES)
      const even = even3 + (word4 & LANES)
      const odd1 = (word1 >> 8) & LANES
      const odd2 = odd1 + ((word2 >> 8) & LANES)
      const odd3 = odd2 + ((word3 >> 8) & LANES)
      const odd = odd3 + ((word4 >> 8) & LANES)
      // Adler-32 adds each byte to `a`, and then adds `a` to `b`. So a byte is added to `b` again
      // with every byte that follows it. `own` covers the additions within the byte's own word: 4
      // for the first byte, 3 for the second, and so on. `later` covers the 4 additions for each
      // later word of this step.
      const own = Math.imul(even, 0x40002) + Math.imul(odd, 0x30001)
      const later = Math.imul(even1 + even2 + even3 + odd1 + odd2 + odd3, 0x40004)
      b = (b + Math.imul(a, STEP_BYTES) + ((own + later) >>> 16)) | 0
      a = (a + (Math.imul(even + odd, 0x10001) >>> 16)) | 0
    }
    a %= BASE
    b %= BASE
  }
  return ((b << 16) | a) >>> 0
}
