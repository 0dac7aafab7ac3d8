/** Facts about a certificate that Node.js does not expose (RFC 5280, 4.1 and 4.2). */
import type { X509Certificate } from 'node:crypto'
import { type DerValue, derChildren, printOid, readDerValue } from '../../auth/der.ts'

interface Extension {
  readonly isCritical: boolean
  readonly value: Uint8Array
}

interface CertificateFacts {
  /** The X.509 version. Only version 3 has extensions. */
  readonly version: number
  /** The extensions by their object identifier, such as 2.5.29.15. */
  readonly extensions: ReadonlyMap<string, Extension>
  /** Object identifier of the signature algorithm. */
  readonly signature: string
  /** Object identifier of the digest for RSASSA-PSS, if the certificate names one. */
  readonly signatureDigest: string | undefined
}

const [BOOLEAN, INTEGER, OCTETS, VERSION, EXTENSIONS] = [0x01, 0x02, 0x04, 0xa0, 0xa3]
/** Tag of the digest in the parameters of RSASSA-PSS. */
const PSS_DIGEST = 0xa0

export function readCertificateFacts({ raw }: X509Certificate): CertificateFacts {
  const inside = (der: DerValue | undefined): DerValue[] =>
    der === undefined ? [] : derChildren(raw, der)
  const oidOf = (der: DerValue | undefined): string =>
    der === undefined ? '' : printOid(raw.subarray(der.start, der.end))
  const [signed, algorithm] = inside(readDerValue(raw, 0))
  const fields = inside(signed)
  const [signature, parameters] = inside(algorithm)
  const digest = inside(parameters).find(({ tag }) => tag === PSS_DIGEST)
  const version = fields[0]?.tag === VERSION ? (numberIn(raw, inside(fields[0])[0]) ?? 0) + 1 : 1
  const extensions = new Map<string, Extension>()
  const [list] = inside(fields.find(({ tag }) => tag === EXTENSIONS))
  for (const extension of inside(list)) {
    const [name, ...rest] = inside(extension)
    const value = rest.find(({ tag }) => tag === OCTETS)
    const critical = rest.find(({ tag }) => tag === BOOLEAN)
    extensions.set(oidOf(name), {
      isCritical: critical !== undefined && raw[critical.start] !== 0,
      value: value === undefined ? new Uint8Array() : raw.subarray(value.start, value.end),
    })
  }
  return {
    version,
    extensions,
    signature: oidOf(signature),
    signatureDigest: digest && oidOf(inside(inside(digest)[0])[0]),
  }
}

/** How many CAs may be below this one, or undefined if there is no limit. */
export function pathLengthOf({ extensions }: CertificateFacts): number | undefined {
  const value = extensions.get(ExtensionId.basicConstraints)?.value
  if (value === undefined) return undefined
  return numberIn(
    value,
    derChildren(value, readDerValue(value, 0)).find(({ tag }) => tag === INTEGER),
  )
}

/** The first eight key usage bits, or undefined if any use is allowed. */
export function keyUsesOf({ extensions }: CertificateFacts): number | undefined {
  const value = extensions.get(ExtensionId.keyUsage)?.value
  // Skip three bytes: the type, the length, and the number of unused bits.
  return value && (value[3] ?? 0)
}

export const ExtensionId = {
  subjectKeyIdentifier: '2.5.29.14',
  keyUsage: '2.5.29.15',
  subjectAltName: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  nameConstraints: '2.5.29.30',
  policies: '2.5.29.32',
  authorityKeyIdentifier: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
} as const

function numberIn(bytes: Uint8Array, der: DerValue | undefined): number | undefined {
  if (der === undefined) return undefined
  return bytes.subarray(der.start, der.end).reduce((sum, byte) => sum * 256 + byte, 0)
}
