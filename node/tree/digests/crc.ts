/** CRC-32, as zlib and Java compute it. */

const POLYNOMIAL = 0xedb88320
const TABLES = crcTables()

/** Builds eight CRC lookup tables, so that the CRC can process up to eight bytes per step. */
function crcTables(): Int32Array {
  const tables = new Int32Array(8 * 256)
  for (let i = 0; i < 256; i++) {
    let crc = i
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ POLYNOMIAL : crc >>> 1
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

/** Like `crcUpdate`, for one byte. */
export function crcUpdateByte(crc: number, byte: number): number {
  return (crc >>> 8) ^ TABLES[(crc ^ byte) & 0xff]!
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

/** The polynomial x^8. A CRC has the coefficient of x^0 in its highest bit. */
const ONE_BYTE = 1 << 23
/** Entry `i` is the factor by which 2^i zero bytes multiply a CRC. */
const ZERO_RUNS = new Int32Array(31)
for (let i = 0, factor = ONE_BYTE; i < ZERO_RUNS.length; i++, factor = multiply(factor, factor)) {
  ZERO_RUNS[i] = factor
}

/**
 * Like `crcUpdate` for `count` zero bytes, in logarithmic time. A CRC is linear. So if two CRCs
 * differ by the bits `crc`, the result is by which bits they differ after the same `count` bytes
 * have been added to both, whatever those bytes are.
 */
export function crcUpdateZeros(crc: number, count: number): number {
  let updated = crc
  for (let i = 0, rest = count; rest > 0; i++, rest >>>= 1) {
    if (rest & 1) updated = multiply(updated, ZERO_RUNS[i]!)
  }
  return updated
}

/** Multiplies two polynomials modulo that of the CRC. */
function multiply(first: number, second: number): number {
  let product = 0
  let term = second
  for (let rest = first; rest !== 0; rest <<= 1) {
    product ^= term & (rest >> 31)
    term = (term >>> 1) ^ (POLYNOMIAL & -(term & 1))
  }
  return product
}
