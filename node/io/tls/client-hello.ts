/** Reads a client's first message (RFC 8446, 4.1.2). */

const [SUPPORTED_VERSIONS, TLS_1_2] = [0x002b, 0x0303]
/** Size of the headers of record and message, the version and the random bytes. */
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
    // After type and length of the extension, and the length of the list.
    const listEnd = at + 5 + hello.readUInt8(at + 4)
    for (at += 5; at < listEnd; at += 2) if (hello.readUInt16BE(at) === TLS_1_2) return true
    return false
  } catch {
    return false
  }
}
