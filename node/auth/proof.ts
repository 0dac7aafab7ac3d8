import type { Acl, Id } from '../../lib/wire/records/data.ts'

/**
 * Whether one of `ids` proves who the client is. An `ip` id doesn't, because it only shows where
 * the client is. A `digest` id counts only if it appears in `acl`, because a client can get a
 * `digest` id by sending any name and password. Ids of the other schemes were verified: by the
 * super user's password, or by a certificate.
 */
export function isProven(ids: readonly Id[], acl: readonly Acl[]): boolean {
  return ids.some(({ scheme, id }) => {
    if (scheme === 'ip') return false
    if (scheme !== 'digest') return true
    return acl.some(entry => entry.id.scheme === scheme && entry.id.id === id)
  })
}
