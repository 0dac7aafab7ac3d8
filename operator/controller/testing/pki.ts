/** Certificates without cryptography. Each is a line of text: `cert ID ISSUER FROM UNTIL`. */
import { secretText } from '../../ports/kube-api.ts'
import type { Certificate, CertificateRequest, KeyPair, Pki } from '../../ports/pki.ts'

export class TestPki implements Pki {
  #count = 0

  read(text: string): readonly Certificate[] {
    return [...text.matchAll(/^cert (\d+) \d+ (\d+) (\d+)\n/gm)].map(
      ([pem, fingerprint = '', from, until]) => ({
        pem,
        fingerprint,
        fromMs: Number(from),
        untilMs: Number(until),
      }),
    )
  }

  hasKey({ fingerprint }: Certificate, key: string): boolean {
    return key === fingerprint
  }

  isIssuedBy({ pem }: Certificate, { fingerprint }: Certificate): boolean {
    return pem.split(' ')[2] === fingerprint
  }

  createAuthority(request: CertificateRequest): Promise<KeyPair> {
    return this.issue(request, '', { key: String(this.#count + 1), certificate: '' })
  }

  issue({ fromMs, untilMs }: CertificateRequest, _hosts: unknown, by: KeyPair): Promise<KeyPair> {
    const key = String(++this.#count)
    return Promise.resolve({ key, certificate: `cert ${key} ${by.key} ${fromMs} ${untilMs}\n` })
  }

  /**
   * Returns a member's own certificate from a Secret, followed by the CAs that the member trusts.
   * Returns undefined if the Secret is unusable.
   */
  load(secret: unknown): readonly Certificate[] | undefined {
    const [own] = this.read(secretText(secret, 'tls.crt'))
    const trusted = this.read(secretText(secret, 'ca.crt'))
    const isUsable = own && trusted.length > 0 && this.hasKey(own, secretText(secret, 'tls.key'))
    return isUsable ? [own, ...trusted] : undefined
  }

  /** Whether every member would accept a new connection from every other. */
  areCompatible(members: readonly (readonly Certificate[])[], nowMs: number): boolean {
    const isValid = ({ fromMs, untilMs }: Certificate): boolean =>
      fromMs <= nowMs && nowMs < untilMs
    return members.every(
      ([own]) =>
        own !== undefined &&
        isValid(own) &&
        members.every(([, ...trusted]) =>
          trusted.some(ca => isValid(ca) && this.isIssuedBy(own, ca)),
        ),
    )
  }
}
