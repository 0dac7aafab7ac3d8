/** Ids from client certificates (client.md "Certificate identities"). */
import type { Id } from '../../lib/wire/records/data.ts'
import { isDistinguishedName } from './distinguished-name.ts'
import type { AuthScheme } from './schemes.ts'

export const X509 = 'x509'

/**
 * Creates the scheme `x509`. A client whose certificate has the subject `superUser` has all
 * permissions.
 */
export function x509Scheme(superUser: string | undefined): AuthScheme {
  return {
    name: X509,
    isAuthenticated: true,
    isValid: isDistinguishedName,
    matches: (id, aclId) => id === aclId || id === superUser,
    userName: id => id,
    authenticate: (_credentials, { subject }) => {
      if (subject === undefined) return { outcome: 'failed' }
      // Some certificates, such as SPIFFE's, name their holder only in an alternative name. Their
      // empty subject would give all of them the same identity.
      if (subject === '') return { outcome: 'ok', ids: [] }
      const ids: Id[] = [{ scheme: X509, id: subject }]
      if (subject === superUser) ids.unshift({ scheme: 'super', id: subject })
      return { outcome: 'ok', ids }
    },
  }
}
