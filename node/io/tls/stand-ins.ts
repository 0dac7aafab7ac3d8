/**
 * Works around OpenSSL's handling of several CAs with the same name. OpenSSL checks signatures only
 * with the key of the first such CA, so certificates from the other CAs fail. After that failure,
 * Node.js ends the handshake if some of the client's messages haven't arrived yet.
 *
 * So instead of these CAs, OpenSSL gets one stand-in certificate with their name and a key that
 * can't sign. OpenSSL then reports an unknown issuer, and certificate-path.ts checks the peer's
 * certificate. OpenSSL still sends the CA's name to clients, which use it to choose their
 * certificate.
 */
import { X509Certificate } from 'node:crypto'
import { groupBy } from '../../../lib/base/node-20.ts'
import { type Der, derAt, parts } from '../../auth/der.ts'
import { ExtensionId, factsOf } from './certificate-facts.ts'

/** An X25519 key (RFC 8410), which can only be used for key agreement. */
const KEY = Buffer.concat([
  Buffer.from('302a300506032b656e032100', 'hex'),
  Buffer.from([9]),
  Buffer.alloc(31),
])
const SEQUENCE = 0x30
const VERSION = 0xa0

/**
 * Returns the CAs for OpenSSL, with each group that shares a name replaced by one certificate
 * without a usable key.
 */
export function withStandIns(authorities: readonly X509Certificate[]): readonly string[] {
  const names = groupBy(authorities, ({ subject }) => subject)
  return [...names.values()].flatMap(group => {
    const keys = new Set(group.map(({ publicKey }) => publicKey.export(AS_TEXT)))
    // Keep CAs that have name constraints, because only OpenSSL can evaluate those.
    const isLimited = group.some(each => factsOf(each).extensions.has(ExtensionId.nameConstraints))
    return keys.size === 1 || isLimited ? group.map(String) : [String(standInFor(group[0]!))]
  })
}

const AS_TEXT = { type: 'spki', format: 'pem' } as const

function standInFor({ raw }: X509Certificate): X509Certificate {
  const [signed, ...signature] = parts(raw, derAt(raw, 0))
  const fields = parts(raw, signed!)
  // The key follows serial number, algorithm, issuer, validity and subject.
  const keyAt = fields[0]!.tag === VERSION ? 6 : 5
  const bytesOf = ({ from, end }: Der): Uint8Array => raw.subarray(from, end)
  const changed = sequence(fields.map((field, at) => (at === keyAt ? KEY : bytesOf(field))))
  return new X509Certificate(sequence([changed, ...signature.map(bytesOf)]))
}

function sequence(values: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(values)
  const head = Buffer.from([SEQUENCE, 0x83, 0, 0, 0])
  head.writeUIntBE(content.length, 2, 3)
  return Buffer.concat([head, content])
}
