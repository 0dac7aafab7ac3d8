/** Decides whether to trust the certificates of peers. */
import type { X509Certificate } from 'node:crypto'
import type { TLSSocket } from 'node:tls'
import {
  type CertificateRejection,
  isSameCertificate,
  judgeCertificate,
  type TlsSide,
  type TrustSettings,
} from './certificate-path.ts'
import { peerCertificateOf } from './peer-certificate-of.ts'
import { findCertificateWeakness, JAVA_STRENGTH } from './weakness.ts'

/**
 * The maximum number of certificates that are read from a peer. No real certificate chain is this
 * long.
 */
const SHOWN_MAX = 20
const KNOWN_MAX = 100

interface PeerTrust extends TrustSettings {
  /** The configuration key that allows weak certificates. */
  readonly weakKey: string
}

export class PeerCertificates {
  readonly #trust: PeerTrust
  /**
   * The intermediate CAs from chains that were accepted earlier. We remember them because a resumed
   * TLS session contains only the client's own certificate.
   */
  readonly #known = new Map<string, X509Certificate>()

  constructor(trust: PeerTrust) {
    this.#trust = trust
  }

  /** Returns the problem with the certificate of a handshake, or undefined if it is accepted. */
  verifyPeer(socket: TLSSocket, side: TlsSide): string | undefined {
    const certificate = peerCertificateOf(socket)
    if (certificate === undefined) return 'there is none'
    const { strength, weakKey, authorities } = this.#trust
    const shown = issuersOf(certificate)
    if (socket.authorized) {
      // If the configuration allows weak certificates, OpenSSL doesn't check their strength at all,
      // and even accepts insecure signature algorithms. In that case, we check here that they are
      // at least as strong as Java requires.
      if (strength !== JAVA_STRENGTH) return undefined
      const own = [certificate, ...shown].filter(
        each => !authorities.some(ca => isSameCertificate(ca, each)),
      )
      return findCertificateWeakness(own, strength)
    }
    const verdict = this.#judge(certificate, shown, side)
    if (verdict === undefined) return undefined
    const { rejection, isAdmissible } = verdict
    const code = String(socket.authorizationError)
    const more = code === 'UNSPECIFIED' ? '' : ` (${code})`
    const advice = isAdmissible ? `; renew it, or admit it with ${weakKey}=true` : more
    return rejection + advice
  }

  /**
   * Checks a client's certificate against the trust store of this object. This is needed if the TLS
   * handshake used a different trust store, as it does on the AdminServer's port.
   */
  isVouchedFor(socket: TLSSocket): boolean {
    const certificate = peerCertificateOf(socket)
    if (certificate === undefined) return false
    return this.#judge(certificate, issuersOf(certificate), 'client') === undefined
  }

  #judge(
    certificate: X509Certificate,
    shown: readonly X509Certificate[],
    side: TlsSide,
  ): CertificateRejection | undefined {
    const verdict = judgeCertificate(
      certificate,
      [...shown, ...this.#known.values()],
      this.#trust,
      side,
    )
    if ('rejection' in verdict) return verdict
    for (const each of verdict.path.slice(1, -1)) {
      if (this.#known.size < KNOWN_MAX) this.#known.set(each.fingerprint256, each)
    }
    return undefined
  }
}

/** The certificates that a peer sent after its own, in order. */
export function issuersOf(certificate: X509Certificate): readonly X509Certificate[] {
  const shown: X509Certificate[] = []
  let next = certificate.issuerCertificate
  while (next !== undefined && shown.length < SHOWN_MAX) {
    shown.push(next)
    next = next.issuerCertificate
  }
  return shown
}
