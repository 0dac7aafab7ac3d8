/** Reads a client's first message (RFC 8446, 4.1.2). */

const [SUPPORTED_VERSIONS, TLS_1_2] = [0x002b, 0x0303]
/**
 * The size of the fixed fields at the start: record header, message header, version and random
 * bytes.
 */
const HEAD_BYTES = 5 + 4 + 2 + 32

/** Whether the client offers TLS 1.2 besides newer versions. False if the message is incomplete. */
export function alsoOffersTls12(hello: Buffer): boolean {
  try {
    let at = HEAD_BYTES
    at += 1 + hello.readUInt8(at)
    at += 2 + hello.readUInt16BE(at)
    at += 1 + hello.readUInt8(at)
    const end = at + 2 + hello.readUInt16BE(at)
    at += 2
    while (at < end && hello.readUInt16BE(at) !== SUPPORTED_VERSIONS) {
      at += 4 + hello.readUInt16BE(at + 2)
    }
    if (at >= end) return false
    // The list of versions starts 5 bytes in, after the extension's type and length and the list's
    // own length.
    const listEnd = at + 5 + hello.readUInt8(at + 4)
    for (at += 5; at < listEnd; at += 2) if (hello.readUInt16BE(at) === TLS_1_2) return true
    return false
  } catch {
    return false
  }
}
