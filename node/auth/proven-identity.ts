import type { Acl, Id } from '../../lib/wire/records/data.ts'

/**
 * Checks whether one of `ids` proves who the client is.
 * - An `ip` id doesn't, because it only shows where the client is.
 * - A `digest` id does only if it appears in `acl`, because a client can get a `digest` id by
 *   sending any name and password.
 * - Any other id does, because the member has verified it, for example by the super user's password
 *   or by a certificate.
 */
export function hasProvenIdentity(ids: readonly Id[], acl: readonly Acl[]): boolean {
  return ids.some(({ scheme, id }) => {
    if (scheme === 'ip') return false
    if (scheme !== 'digest') return true
    return acl.some(entry => entry.id.scheme === scheme && entry.id.id === id)
  })
}
