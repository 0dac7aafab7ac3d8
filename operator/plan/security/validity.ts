/** How long the certificates that the operator issues are valid, and when it renews them. */
import { CERTIFICATE_LIFETIME_SECONDS } from '../../api/tls-fields.ts'
import type { Certificate } from '../../ports/pki.ts'

/**
 * A certificate's validity begins this long before it is issued, so that a member whose clock is
 * behind the operator's accepts it too.
 */
const BACKDATED_MS = 86_400_000
/** A CA is valid this many times as long as a certificate, and is replaced halfway through. */
const AUTHORITY_LIFETIMES = 10

type Period = Pick<Certificate, 'fromMs' | 'untilMs'>

export class Validity {
  readonly lifetimeMs: number
  readonly #nowMs: number

  constructor(nowMs: number, lifetimeSeconds: number = CERTIFICATE_LIFETIME_SECONDS) {
    this.lifetimeMs = lifetimeSeconds * 1000
    this.#nowMs = nowMs
  }

  get ofCertificate(): Period {
    return { fromMs: this.#nowMs - BACKDATED_MS, untilMs: this.#nowMs + this.lifetimeMs }
  }

  get ofAuthority(): Period {
    return { ...this.ofCertificate, untilMs: this.#nowMs + this.lifetimeMs * AUTHORITY_LIFETIMES }
  }

  isValid({ fromMs, untilMs }: Period): boolean {
    return fromMs <= this.#nowMs && this.#nowMs < untilMs
  }

  /** The time since the certificate was issued. */
  ageMs({ fromMs }: Period): number {
    return this.#nowMs - fromMs - BACKDATED_MS
  }

  /**
   * Renewal is due after a third of the lifetime, so that the certificate stays valid during a long
   * outage of the operator.
   */
  isDue(certificate: Period): boolean {
    const ownMs = certificate.untilMs - certificate.fromMs - BACKDATED_MS
    return this.ageMs(certificate) >= Math.min(ownMs, this.lifetimeMs) / 3
  }

  isAuthorityDue(authority: Period): boolean {
    const neededMs = (this.lifetimeMs * AUTHORITY_LIFETIMES) / 2
    return !this.isValid(authority) || authority.untilMs - this.#nowMs <= neededMs
  }
}
