/** Works on paths as byte ranges, so that writes don't have to create strings. */

const SLASH = 0x2f
const DOT = 0x2e

/**
 * Returns the length of the parent's path, or 0 if the parent is the root. Returns -1 if the path
 * has no '/'.
 */
export function parentLength(view: DataView, start: number, length: number): number {
  let at = length - 1
  while (at >= 3 && !hasSlash(view.getInt32(start + at - 3, true))) at -= 4
  while (at >= 0 && view.getUint8(start + at) !== SLASH) at--
  return at
}

/**
 * Whether the path is valid, consists of ASCII, and has no name that begins with a dot. Nearly all
 * paths pass this fast check, and `invalidPathReason` validates the others.
 */
export function isPlainPath(view: DataView, start: number, length: number): boolean {
  if (length < 2 || view.getUint8(start) !== SLASH) return false
  let previous = SLASH
  const end = start + length
  for (let at = start + 1; at < end; at++) {
    // After the first byte of a name, skip ordinary characters four at a time.
    if (previous !== SLASH) while (at + 4 < end && isPartOfName(view.getInt32(at, true))) at += 4
    const byte = view.getUint8(at)
    if (byte < 0x20 || byte >= 0x7f) return false
    if (previous === SLASH && (byte === SLASH || byte === DOT)) return false
    previous = byte
  }
  return previous !== SLASH
}

const HIGH_BITS = 0x80808080 | 0

/**
 * Whether one of the four bytes is a slash. The XOR turns each slash into a zero byte, and the
 * subtraction sets the highest bit of a zero byte.
 */
function hasSlash(word: number): boolean {
  const difference = word ^ 0x2f2f2f2f
  return ((difference - 0x01010101) & ~difference & HIGH_BITS) !== 0
}

/** Whether all four bytes are printable ASCII (0x20 to 0x7e), and none is a slash. */
function isPartOfName(word: number): boolean {
  return ((word | (word - 0x20202020) | (word + 0x01010101)) & HIGH_BITS) === 0 && !hasSlash(word)
}

/**
 * Returns the length that Java reports for these bytes as a string. Java counts a character of two
 * or three bytes as one, and a character of four bytes as two.
 */
export function javaLength(view: DataView, start: number, length: number): number {
  const end = start + length
  let at = start
  while (at + 4 <= end && (view.getInt32(at) & 0x80808080) === 0) at += 4
  let characters = length
  for (; at < end; at++) {
    const byte = view.getUint8(at)
    if (byte >= 0xc0) characters -= byte >= 0xe0 ? 2 : 1
  }
  return characters
}
