/** Logs a client in as a SASL user by its certificate (docs/reference/security.md). */

export interface CertificateLogins {
  /** The user of each subject. */
  readonly users: ReadonlyMap<string, string>
  /** A subject with this ending must belong to a user, so removing the user revokes it. */
  readonly reservedSuffix: string | undefined
}

/** The user that a certificate stands for, if any. A revoked certificate isn't accepted at all. */
export type CertificateLogin = { readonly user: string } | 'revoked' | undefined

export function loginOfCertificate(
  { users, reservedSuffix }: CertificateLogins,
  subject: string,
  hasUser: (user: string) => boolean,
): CertificateLogin {
  const user = users.get(subject)
  if (user !== undefined) return hasUser(user) ? { user } : 'revoked'
  return reservedSuffix && subject.endsWith(reservedSuffix) ? 'revoked' : undefined
}
