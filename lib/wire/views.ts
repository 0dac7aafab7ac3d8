/**
 * Works on ranges of bytes, each given as a DataView, a start and a length. DataViews are used
 * because they read eight bytes as fast as a Uint8Array reads one. But creating a DataView takes as
 * long as copying 500 bytes, so code that owns an array should create its view once and keep it.
 */

export const EMPTY_DATA_VIEW: DataView = new DataView(new ArrayBuffer(0))

/**
 * Up to this length, copying in a loop is faster than `Uint8Array.set`, because `set` first needs a
 * new array object for the range.
 */
const LOOP_MAX_BYTES = 320

export function dataViewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** The range as an array, without a copy. */
export function bytesInRange(view: DataView, start: number, length: number): Uint8Array {
  return new Uint8Array(view.buffer, view.byteOffset + start, length)
}

/**
 * Copies a range of `from` into `toBytes` at offset `at`. `to` must be a view of `toBytes`, and the
 * two ranges must not overlap.
 */
export function copyRange(
  toBytes: Uint8Array,
  to: DataView,
  at: number,
  from: DataView,
  start: number,
  length: number,
): void {
  if (length > LOOP_MAX_BYTES) {
    toBytes.set(bytesInRange(from, start, length), at)
    return
  }
  if (length < 8) {
    for (let i = 0; i < length; i++) to.setUint8(at + i, from.getUint8(start + i))
    return
  }
  // Copy eight bytes at a time. Once V8 has optimised this loop, it allocates no bigints. The last
  // eight bytes are copied separately, and may overlap bytes that were already copied.
  const last = length - 8
  for (let i = 0; i < last; i += 8) to.setBigInt64(at + i, from.getBigInt64(start + i, true), true)
  to.setBigInt64(at + last, from.getBigInt64(start + last, true), true)
}

export function isSameRange(
  one: DataView,
  start: number,
  other: DataView,
  otherStart: number,
  length: number,
): boolean {
  if (length < 4) {
    for (let i = 0; i < length; i++) {
      if (one.getUint8(start + i) !== other.getUint8(otherStart + i)) return false
    }
    return true
  }
  let i = 0
  // Compare eight bytes at a time, as doubles. That is unreliable in two cases: +0 equals -0
  // although their bytes differ, and NaN doesn't equal itself. So this loop stops at a zero or at
  // any mismatch, and the next loop compares the remaining bytes as integers.
  for (; i + 8 <= length; i += 8) {
    const word = one.getFloat64(start + i, true)
    if (word !== other.getFloat64(otherStart + i, true) || word === 0) break
  }
  const last = length - 4
  for (; i < last; i += 4) {
    if (one.getInt32(start + i, true) !== other.getInt32(otherStart + i, true)) return false
  }
  return one.getInt32(start + last, true) === other.getInt32(otherStart + last, true)
}
