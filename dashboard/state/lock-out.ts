/** Checks whether a new ACL would take away the access of the user who saves it. */
import type { Identity } from '../../client/client.ts'
import type { AclEntry } from '../../client/znodes.ts'
import { Perms } from '../../lib/wire/opcodes.ts'

/**
 * Returns a question that asks the user to confirm the new ACL. Returns undefined if the user is
 * sure to keep the permissions `admin` and `read`.
 */
export function lockOutQuestion(
  before: readonly AclEntry[],
  after: readonly AclEntry[],
  identities: readonly Identity[],
): string | undefined {
  const isOwn = (entry: AclEntry): boolean => matches(entry, identities)
  // A digest entry holds a user name and a password hash, but servers don't tell us the hash of the
  // logged-in user. So an entry with this user's name may be for another password. We trust a
  // digest entry only if it is the sole entry in the current ACL that could give the user the admin
  // permission. A user who can change the ACL at all must then match that entry.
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
  // The scheme `auth` stands for the user who saves the ACL, so it always matches. If that user
  // isn't logged in, the server refuses the ACL.
  if (scheme === 'world' || scheme === 'auth') return true
  const user = scheme === 'digest' ? id.split(':')[0] : id
  return identities.some(each => each.scheme === scheme && each.user === user)
}
