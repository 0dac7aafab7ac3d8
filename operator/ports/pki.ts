/** The operator's interface to X.509. Keys and certificates are PEM text. */

export interface Certificate {
  readonly pem: string
  /** The SHA-256 fingerprint, in the format in which members report it. */
  readonly fingerprint: string
  readonly fromMs: number
  readonly untilMs: number
}

export interface KeyPair {
  readonly key: string
  readonly certificate: string
}

export interface CertificateRequest {
  readonly name: string
  readonly organization?: string
  readonly fromMs: number
  readonly untilMs: number
}

export interface Pki {
  /** Parses certificates. It skips anything that isn't one, because users can edit Secrets. */
  read(pem: string): readonly Certificate[]
  /** Whether the key belongs to the certificate. It is also false if `key` isn't a valid key. */
  hasKey(certificate: Certificate, key: string): boolean
  isIssuedBy(certificate: Certificate, authority: Certificate): boolean
  createAuthority(request: CertificateRequest): Promise<KeyPair>
  /**
   * Issues a new key and a certificate that is valid for both servers and clients. A host may be a
   * wildcard. Without any host, the certificate is only valid for a client.
   */
  issue(
    request: CertificateRequest,
    hosts: string | readonly string[],
    authority: KeyPair,
  ): Promise<KeyPair>
}
