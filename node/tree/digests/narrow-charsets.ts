/**
 * Apache hashes a znode's path in Java's default charset (quorum.md "Tree digest"). Up to Java 17,
 * the locale decides that charset, so it isn't always UTF-8.
 */
import { CRC_START, crcUpdate, crcUpdateByte, crcUpdateZeros } from './crc.ts'

/** A charset with one byte per character. Java writes `?` for a character above `highest`. */
interface NarrowCharset {
  readonly name: string
  readonly highest: number
}

/** Java uses the first one if there is no locale, and the second one for a locale like `en_US`. */
export const NARROW_CHARSETS: readonly NarrowCharset[] = [
  { name: 'US-ASCII', highest: 0x7f },
  { name: 'ISO-8859-1', highest: 0xff },
]

const QUESTION_MARK = 0x3f

/** A path in valid UTF-8. */
interface PathBytes {
  readonly view: DataView
  readonly start: number
  readonly end: number
}

export function isAscii(view: DataView, start: number, end: number): boolean {
  let bits = 0
  let at = start
  for (; at + 4 <= end; at += 4) bits |= view.getInt32(at, true)
  for (; at < end; at++) bits |= view.getUint8(at)
  return (bits & 0x80808080) === 0
}

/**
 * Converts the `digest` of a znode to the one that it has if its path is hashed in `charset`.
 * `restBytes` is the number of hashed bytes after the path. They aren't read again, so a large
 * value costs no extra time.
 */
export function narrowDigest(
  charset: NarrowCharset,
  { view, start, end }: PathBytes,
  restBytes: number,
  digest: number,
): number {
  let narrow = CRC_START
  for (let at = start; at < end; ) {
    const lead = view.getUint8(at)
    const length = lead < 0x80 ? 1 : Math.clz32(~(lead << 24))
    let code = length === 1 ? lead : lead & (0x7f >> length)
    const next = Math.min(at + length, end)
    for (at++; at < next; at++) code = (code << 6) | (view.getUint8(at) & 0x3f)
    narrow = crcUpdateByte(narrow, code > charset.highest ? QUESTION_MARK : code)
  }
  const difference = narrow ^ crcUpdate(CRC_START, view, start, end)
  return (digest ^ crcUpdateZeros(difference, restBytes)) >>> 0
}
