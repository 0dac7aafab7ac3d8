/** Whether a new ACL takes away the access of the user who saves it. */
import type { Identity } from '../../client/client.ts'
import type { AclEntry } from '../../client/znodes.ts'
import { Perms } from '../../lib/wire/opcodes.ts'

/**
 * Returns the question to ask before saving, or undefined if the user certainly keeps `admin` and
 * `read`.
 */
export function lockOutQuestion(
  before: readonly AclEntry[],
  after: readonly AclEntry[],
  identities: readonly Identity[],
): string | undefined {
  const isOwn = (entry: AclEntry): boolean => matches(entry, identities)
  // Servers don't reveal the hash of the logged-in digest user, so an entry with the same user name
  // may be for another password. A digest entry certainly belongs to this user only if it is the
  // only entry that could give them the admin permission.
  const admins = before.filter(entry => isOwn(entry) && entry.perms & Perms.admin)
  const isProven = ({ scheme, id }: AclEntry): boolean =>
    scheme !== 'digest' || (admins.length === 1 && admins[0]?.id === id)
  const kept = after.filter(entry => isOwn(entry) && isProven(entry))
  const losses = [
    ...(kept.some(({ perms }) => perms & Perms.read) ? [] : ['read this znode']),
    ...(kept.some(({ perms }) => perms & Perms.admin) ? [] : ['change its ACL again']),
  ]
  if (losses.length === 0) return undefined
  return `This ACL may lock you out: none of its entries appears to let you ${losses.join(' or ')}. Save it?`
}

function matches({ scheme, id }: AclEntry, identities: readonly Identity[]): boolean {
  // `auth` always means the current user, because servers refuse that scheme without a login.
  if (scheme === 'world' || scheme === 'auth') return true
  const user = scheme === 'digest' ? id.split(':')[0] : id
  return identities.some(each => each.scheme === scheme && each.user === user)
}
