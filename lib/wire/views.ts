/**
 * Ranges of bytes, given as a DataView with a start and a length. A DataView reads four bytes in
 * the time in which an array reads one. Creating one takes as long as copying 500 bytes, so the
 * owner of an array keeps its view.
 */

export const NO_VIEW: DataView = new DataView(new ArrayBuffer(0))

/** Up to this length a loop is faster than `set`, which needs an array for the range. */
const LOOP_MAX_BYTES = 320

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** The range as an array, without a copy. */
export function bytesIn(view: DataView, start: number, length: number): Uint8Array {
  return new Uint8Array(view.buffer, view.byteOffset + start, length)
}

/** Copies a range of `from` to `at`. `to` is the view of `toBytes`. The ranges do not overlap. */
export function copyRange(
  toBytes: Uint8Array,
  to: DataView,
  at: number,
  from: DataView,
  start: number,
  length: number,
): void {
  if (length > LOOP_MAX_BYTES) {
    toBytes.set(bytesIn(from, start, length), at)
    return
  }
  let i = 0
  for (; i + 8 <= length; i += 8) {
    to.setInt32(at + i, from.getInt32(start + i, true), true)
    to.setInt32(at + i + 4, from.getInt32(start + i + 4, true), true)
  }
  for (; i < length; i++) to.setUint8(at + i, from.getUint8(start + i))
}

export function isSameRange(
  one: DataView,
  start: number,
  other: DataView,
  otherStart: number,
  length: number,
): boolean {
  let i = 0
  for (; i + 4 <= length; i += 4) {
    if (one.getInt32(start + i, true) !== other.getInt32(otherStart + i, true)) return false
  }
  for (; i < length; i++) {
    if (one.getUint8(start + i) !== other.getUint8(otherStart + i)) return false
  }
  return true
}
