/** Applies the JAAS file's users of certificates to connections. */
import type { CertificateLogin } from '../../auth/certificate-logins.ts'
import type { Connection } from '../connections/connection.ts'
import type { Pipeline } from '../pipeline.ts'

export const REVOKED_TEXT = 'its certificate belongs to no user of the JAAS file'

export function certificateLogin(
  { schemes }: Pipeline,
  { subject }: Connection['remote'],
): CertificateLogin {
  return subject === undefined ? undefined : schemes.sasl?.loginOfCertificate(subject)
}

/** Gives a new connection the same identity and subtrees as a login with the user's password. */
export function logInByCertificate(
  { schemes }: Pipeline,
  connection: Connection,
  user: string,
): void {
  connection.certificateUser = user
  connection.subtrees = schemes.sasl?.subtreesOf(user)
  connection.ids.push(...(schemes.sasl?.idsOf(user) ?? []))
}

/** Closes the connections whose certificate has been revoked, or now stands for another user. */
export function closeRevokedCertificates(pipeline: Pipeline): void {
  pipeline.cycle(() => {
    for (const connection of pipeline.connections) {
      const login = certificateLogin(pipeline, connection.remote)
      if (login === 'revoked') connection.close(REVOKED_TEXT)
      else if (login?.user !== connection.certificateUser) {
        connection.close('the user of its certificate has changed')
      }
    }
  })
}
