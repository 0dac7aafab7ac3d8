/**
 * Keytabs from Active Directory often hold the right key under another version number than tickets
 * name. Java then takes the newest key of the principal. MIT's library does so for version 0. The
 * number is only a hint outside the ticket's ciphertext, so changing it weakens no check.
 */

/**
 * The DER tags on the path from the first token (RFC 4121, 4.1) to `ticket.enc-part.kvno` (RFC
 * 4120, 5.5.1).
 */
const PATH: readonly number[] = [0x60, 0x6e, 0x30, 0xa3, 0x61, 0x30, 0xa3, 0x30, 0xa1, 0x02]

const LONG_LENGTH = 0x80

/** A copy of the token whose ticket names key version 0. Undefined if it names no version. */
export function withoutKeyVersion(token: Uint8Array): Uint8Array | undefined {
  const copy = Uint8Array.from(token)
  let part: Uint8Array | undefined = copy
  for (const tag of PATH) part &&= findElement(part, tag)
  part?.fill(0)
  return part && copy
}

/**
 * The content of the first element with this tag. The token id 01 00 parses as an empty element.
 */
function findElement(bytes: Uint8Array, tag: number): Uint8Array | undefined {
  for (let at = 0; at + 2 <= bytes.length; ) {
    const first = bytes[at + 1]!
    const start = at + 2 + Math.max(0, first - LONG_LENGTH)
    const digits = first < LONG_LENGTH ? [first] : [...bytes.subarray(at + 2, start)]
    const end = start + digits.reduce((length, digit) => length * 256 + digit, 0)
    if (end > bytes.length) return undefined
    if (bytes[at] === tag) return bytes.subarray(start, end)
    at = end
  }
  return undefined
}
