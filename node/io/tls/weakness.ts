/**
 * Detects keys and signatures below 112 bits of security (NIST SP 800-57 part 1),
 * which can be forged.
 */
import type { X509Certificate } from 'node:crypto'
import { certificateSubjectOf } from '../../auth/distinguished-name.ts'
import { readCertificateFacts } from './certificate-facts.ts'

/** The minimum length of RSA keys in bits, and whether signatures with SHA-1 are accepted. */
export interface RequiredStrength {
  readonly rsaBits: number
  readonly isSha1Enough: boolean
}

/** OpenSSL's requirements. */
export const OPENSSL_STRENGTH: RequiredStrength = { rsaBits: 2048, isSha1Enough: false }
/** The requirements of Java 17: `jdk.certpath.disabledAlgorithms` in its java.security. */
export const JAVA_STRENGTH: RequiredStrength = { rsaBits: 1024, isSha1Enough: true }
const CURVE_BITS = 224

const BROKEN_SIGNATURES: ReadonlyMap<string, string> = new Map([
  ['1.2.840.113549.1.1.2', 'MD2'],
  ['1.2.840.113549.1.1.3', 'MD4'],
  ['1.2.840.113549.1.1.4', 'MD5'],
])
const SHA1 = '1.3.14.3.2.26'
/**
 * The object identifiers of the signature algorithms that use SHA-1: two for RSA, one for DSA and
 * one for ECDSA.
 */
const SHA1_SIGNATURES: ReadonlySet<string> = new Set([
  '1.2.840.113549.1.1.5',
  '1.3.14.3.2.29',
  '1.2.840.10040.4.3',
  '1.2.840.10045.4.1',
])
const RSASSA_PSS = '1.2.840.113549.1.1.10'

/**
 * Describes the first weakness found in these certificates, or returns undefined if there is none.
 * For the certificate `trusted`, only the key is checked, because its signature doesn't matter.
 */
export function findCertificateWeakness(
  certificates: readonly X509Certificate[],
  strength: RequiredStrength,
  trusted?: X509Certificate,
): string | undefined {
  for (const certificate of certificates) {
    const weakness =
      weakKey(certificate, strength) ??
      (certificate === trusted ? undefined : weakSignature(certificate, strength))
    if (weakness !== undefined) return `${certificateSubjectOf(certificate.raw)} has ${weakness}`
  }
  return undefined
}

function weakKey(
  { publicKey }: X509Certificate,
  { rsaBits }: RequiredStrength,
): string | undefined {
  const { asymmetricKeyType: type = '', asymmetricKeyDetails: details } = publicKey
  const { modulusLength, namedCurve } = details ?? {}
  if (modulusLength !== undefined && modulusLength < rsaBits) {
    const name = type.startsWith('rsa') ? 'an RSA' : 'a DSA'
    return `${name} key of ${modulusLength} bits, ${rsaBits} are needed`
  }
  // A curve's name contains its size in bits, as in `prime256v1`.
  const curveBits = Number(/\d{3}/.exec(namedCurve ?? '')?.[0] ?? CURVE_BITS)
  if (curveBits >= CURVE_BITS) return undefined
  return `a key on the curve ${namedCurve}, ${CURVE_BITS} bits are needed`
}

function weakSignature(
  certificate: X509Certificate,
  { isSha1Enough }: RequiredStrength,
): string | undefined {
  const { signature, signatureDigest = SHA1 } = readCertificateFacts(certificate)
  const broken = BROKEN_SIGNATURES.get(signature)
  if (broken !== undefined) return `a signature with ${broken}, SHA-256 is needed`
  const isSha1 =
    SHA1_SIGNATURES.has(signature) || (signature === RSASSA_PSS && signatureDigest === SHA1)
  return isSha1 && !isSha1Enough ? 'a signature with SHA-1, SHA-256 is needed' : undefined
}
