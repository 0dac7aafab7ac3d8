/**
 * Keytabs from Active Directory often hold the right key, but under a different version number than
 * the one in the tickets. In that case Java uses the principal's newest key. MIT's Kerberos library
 * does the same only if the ticket names version 0, so we change the version in the ticket to 0.
 * That is safe, because the version is only a hint for finding the key, and lies outside the
 * encrypted part of the ticket.
 */

/**
 * The tags of the nested DER elements that lead to the ticket's key version. The path starts at the
 * client's first token (RFC 4121, 4.1), and ends at `ticket.enc-part.kvno` (RFC 4120, 5.5.1).
 */
const PATH: readonly number[] = [0x60, 0x6e, 0x30, 0xa3, 0x61, 0x30, 0xa3, 0x30, 0xa1, 0x02]

const LONG_LENGTH = 0x80

/**
 * Returns a copy of the token in which the ticket's key version is 0. Returns undefined if the
 * ticket names no key version.
 */
export function withoutKeyVersion(token: Uint8Array): Uint8Array | undefined {
  const copy = Uint8Array.from(token)
  let part: Uint8Array | undefined = copy
  for (const tag of PATH) part &&= findElement(part, tag)
  part?.fill(0)
  return part && copy
}

/**
 * Returns the content of the first DER element with this tag. A Kerberos token also contains the
 * two-byte token id 01 00, which isn't DER. It needs no special handling, because it looks like an
 * empty element.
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
