/**
 * Works around a problem that OpenSSL has when several CAs have the same name. OpenSSL checks
 * signatures only with the key of the first such CA, so it rejects certificates from the other CAs.
 * We can't reliably overrule that rejection, because Node.js ends the handshake if some of the
 * client's messages haven't arrived yet.
 *
 * So we give OpenSSL one stand-in certificate instead of these CAs. The stand-in has their name,
 * but its key can't be used for signatures. OpenSSL then merely reports an unknown issuer, and
 * certificate-path.ts checks the peer's certificate. OpenSSL still sends the CAs' name to clients,
 * which use it to choose their certificate.
 */
import { X509Certificate } from 'node:crypto'
import { groupBy } from '../../../lib/base/node-20.ts'
import { type DerValue, derChildren, readDerValue } from '../../auth/der.ts'
import { ExtensionId, readCertificateFacts } from './certificate-facts.ts'

/**
 * The public key of every stand-in certificate. It is an X25519 key (RFC 8410), which can't be used
 * for signatures.
 */
const KEY = Buffer.concat([
  Buffer.from('302a300506032b656e032100', 'hex'),
  Buffer.from([9]),
  Buffer.alloc(31),
])
const SEQUENCE = 0x30
const VERSION = 0xa0

/**
 * Returns the CA certificates to pass to OpenSSL. CAs that have the same name but different keys
 * are replaced by one stand-in certificate, whose key can't sign.
 */
export function withStandInCas(authorities: readonly X509Certificate[]): readonly string[] {
  const names = groupBy(authorities, ({ subject }) => subject)
  return [...names.values()].flatMap(group => {
    const keys = new Set(group.map(({ publicKey }) => publicKey.export(AS_TEXT)))
    // Don't replace the CAs by a stand-in if any of them has name constraints. Only OpenSSL can
    // check those constraints.
    const isLimited = group.some(each =>
      readCertificateFacts(each).extensions.has(ExtensionId.nameConstraints),
    )
    return keys.size === 1 || isLimited ? group.map(String) : [String(standInFor(group[0]!))]
  })
}

const AS_TEXT = { type: 'spki', format: 'pem' } as const

function standInFor({ raw }: X509Certificate): X509Certificate {
  const [signed, ...signature] = derChildren(raw, readDerValue(raw, 0))
  const fields = derChildren(raw, signed!)
  // The public key comes after the optional version, the serial number, the algorithm, the issuer,
  // the validity and the subject.
  const keyAt = fields[0]!.tag === VERSION ? 6 : 5
  const bytesOf = ({ from, end }: DerValue): Uint8Array => raw.subarray(from, end)
  const changed = sequence(fields.map((field, at) => (at === keyAt ? KEY : bytesOf(field))))
  return new X509Certificate(sequence([changed, ...signature.map(bytesOf)]))
}

function sequence(values: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(values)
  const head = Buffer.from([SEQUENCE, 0x83, 0, 0, 0])
  head.writeUIntBE(content.length, 2, 3)
  return Buffer.concat([head, content])
}
