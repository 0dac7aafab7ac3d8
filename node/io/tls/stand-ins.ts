/**
 * Replaces authorities that share a name, for OpenSSL only. OpenSSL would check a signature only
 * with the key of the first one, which fails for certificates of the others. Node.js then ends
 * the handshake if some of the client's messages have not arrived yet. So OpenSSL gets a
 * certificate with the same name and a key that cannot sign. It reports an unknown issuer, but
 * still sends the name to clients, which choose their certificate by it. certificate-path.ts then
 * checks those certificates.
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
    // Only OpenSSL evaluates name constraints.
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
