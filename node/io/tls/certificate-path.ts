/**
 * Finds the CA that issued a certificate. Like Java, this module tries every CA that has the
 * issuer's name. OpenSSL gets two cases wrong:
 * - It tries only the first CA with that name. If two CAs share the name and the certificate
 *   doesn't identify its issuer's key, that may be the wrong CA.
 * - It treats a certificate as self-signed if its subject has the same name as its issuer.
 */
import type { X509Certificate } from 'node:crypto'
import { certificateSubjectOf } from '../../auth/distinguished-name.ts'
import { ExtensionId, keyUsesOf, pathLengthOf, readCertificateFacts } from './certificate-facts.ts'
import { findCertificateWeakness, JAVA_STRENGTH, type RequiredStrength } from './weakness.ts'

/** The role of a certificate's holder on a connection. */
export type TlsSide = 'client' | 'server'

export interface TrustSettings {
  readonly authorities: readonly X509Certificate[]
  readonly strength: RequiredStrength
}

/**
 * A chain from a certificate to a trusted CA. It has length one if the certificate is itself
 * trusted.
 */
type Path = readonly X509Certificate[]

/** Maximum number of certificates on a path. */
const LENGTH_MAX = 10
/**
 * The limit for signature checks on the certificates that a peer has sent. A peer could waste our
 * CPU time by sending many certificates with the same name and long keys.
 */
const SIGNATURES_MAX = 30

/**
 * Either a valid certificate chain, or the reason why the first chain that was tried is invalid.
 */
type Verdict = { readonly path: Path } | CertificateRejection

export interface CertificateRejection {
  /** A description of the problem. It starts with the subject name of the faulty certificate. */
  readonly rejection: string
  /**
   * True if the certificate is rejected only for being weak, and the setting that allows weak
   * certificates would admit it.
   */
  readonly isAdmissible: boolean
}

/**
 * Looks for a valid chain from `certificate` to a trusted CA. `shown` holds the untrusted
 * intermediate certificates that the peer sent, in any order.
 */
export function judgeCertificate(
  certificate: X509Certificate,
  shown: readonly X509Certificate[],
  trust: TrustSettings,
  side: TlsSide,
): Verdict {
  let first: CertificateRejection | undefined
  for (const path of pathsFrom([certificate], shown, trust.authorities, { left: SIGNATURES_MAX })) {
    const rejection = validatePath(path, trust.strength, side)
    if (rejection === undefined) return { path }
    first ??= rejection
  }
  const { raw } = certificate
  const untrusted = `${certificateSubjectOf(raw)} is signed by no authority that is trusted here`
  return first ?? { rejection: untrusted, isAdmissible: false }
}

function* pathsFrom(
  path: Path,
  shown: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
  signatures: { left: number },
): Generator<Path> {
  const last = path.at(-1)!
  if (authorities.some(each => isSameCertificate(each, last))) yield path
  if (path.length >= LENGTH_MAX) return
  const isNew = (by: X509Certificate): boolean => !path.some(each => isSameCertificate(each, by))
  for (const by of authorities) if (isNew(by) && isIssuedBy(last, by)) yield [...path, by]
  for (const by of shown) {
    if (!isNew(by) || !last.checkIssued(by)) continue
    if (signatures.left-- <= 0) return
    if (isIssuedBy(last, by)) yield* pathsFrom([...path, by], shown, authorities, signatures)
  }
}

/**
 * Checks whether `by` issued the certificate. The signature is verified as well as the name,
 * because several CAs may have the same name.
 */
export function isIssuedBy(certificate: X509Certificate, by: X509Certificate): boolean {
  try {
    return certificate.checkIssued(by) && certificate.verify(by.publicKey)
  } catch {
    // The check throws if OpenSSL doesn't support the type of the key.
    return false
  }
}

export function isSameCertificate(a: X509Certificate, b: X509Certificate): boolean {
  return a.fingerprint256 === b.fingerprint256
}

/** Whether the certificate is valid now. */
export function isWithinValidity({ validFromDate, validToDate }: X509Certificate): boolean {
  const nowMs = Date.now()
  return validFromDate.getTime() <= nowMs && nowMs <= validToDate.getTime()
}

function validatePath(
  path: Path,
  strength: RequiredStrength,
  side: TlsSide,
): CertificateRejection | undefined {
  for (const [at, certificate] of path.entries()) {
    const rejection =
      validityError(certificate) ??
      usageError(certificate, side, at === 0) ??
      (at === 0 ? undefined : issuerError(path, at))
    if (rejection === undefined) continue
    return {
      rejection: `${certificateSubjectOf(certificate.raw)} ${rejection}`,
      isAdmissible: false,
    }
  }
  const rejection = findCertificateWeakness(path, strength, path.at(-1))
  if (rejection === undefined) return undefined
  const isAdmissible = findCertificateWeakness(path, JAVA_STRENGTH, path.at(-1)) === undefined
  return { rejection, isAdmissible }
}

function validityError(certificate: X509Certificate): string | undefined {
  if (isWithinValidity(certificate)) return undefined
  const { validFromDate, validToDate } = certificate
  return validToDate.getTime() < Date.now()
    ? `expired at ${validToDate.toISOString()}`
    : `is not valid before ${validFromDate.toISOString()}`
}

const PURPOSES: Readonly<Record<TlsSide, string>> = {
  client: '1.3.6.1.5.5.7.3.2',
  server: '1.3.6.1.5.5.7.3.1',
}
const ANY_PURPOSE = '2.5.29.37.0'
const [SIGNS, ENCIPHERS_KEYS, AGREES_ON_KEYS] = [0x80, 0x20, 0x08]
const KEY_USES: Readonly<Record<TlsSide, number>> = {
  client: SIGNS | AGREES_ON_KEYS,
  server: SIGNS | ENCIPHERS_KEYS | AGREES_ON_KEYS,
}

/**
 * The extensions that are checked by this module or by OpenSSL. A certificate is rejected if it
 * marks any other extension as critical.
 */
const KNOWN: ReadonlySet<string> = new Set(
  Object.values(ExtensionId).filter(id => id !== ExtensionId.nameConstraints),
)

function usageError(
  certificate: X509Certificate,
  side: TlsSide,
  isHolder: boolean,
): string | undefined {
  if (!isUsableForSide(certificate, side)) return `is not for ${side}s (extended key usage)`
  const facts = readCertificateFacts(certificate)
  const uses = keyUsesOf(facts)
  if (isHolder && uses !== undefined && (uses & KEY_USES[side]) === 0) {
    return `is not for TLS ${side}s (key usage)`
  }
  for (const [id, { isCritical }] of facts.extensions) {
    // Refuse a certificate with name constraints, because this module can't evaluate them. OpenSSL
    // can, but this code checks chains that OpenSSL hasn't accepted.
    const isUnread = id === ExtensionId.nameConstraints || (isCritical && !KNOWN.has(id))
    if (isUnread) return `has an extension that is not understood here (${id})`
  }
  return undefined
}

/**
 * Whether the certificate's extended key usage allows its use as a TLS client or server, as `side`
 * says. A certificate without that extension allows both.
 */
export function isUsableForSide({ keyUsage }: X509Certificate, side: TlsSide): boolean {
  // In Node.js, `keyUsage` is the extended key usage.
  return (
    keyUsage === undefined || keyUsage.includes(PURPOSES[side]) || keyUsage.includes(ANY_PURPOSE)
  )
}

function issuerError(path: Path, at: number): string | undefined {
  const issuer = path[at]!
  const facts = readCertificateFacts(issuer)
  // X.509 versions before 3 have no field that marks a CA. So a certificate of such a version
  // counts as a CA if it is trusted and self-signed.
  const isOldRoot = at === path.length - 1 && facts.version < 3 && issuer.subject === issuer.issuer
  if (!issuer.ca && !isOldRoot) return 'is no authority'
  const below = path.slice(1, at).filter(({ subject, issuer: by }) => subject !== by).length
  const maxDepth = pathLengthOf(facts)
  return maxDepth !== undefined && below > maxDepth
    ? 'may not vouch for other authorities'
    : undefined
}
