/** Checks ACLs, and validates those that clients send. */
import { Perms } from '../../lib/wire/opcodes.ts'
import type { Acl, Id, RawAcl } from '../../lib/wire/records/data.ts'
import { OPEN_ACL } from '../../lib/wire/records/data.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import type { AuthSchemes } from './schemes.ts'

/**
 * An ACL with more entries than this counts as long, and the results of its permission checks are
 * cached (`LongAcls`). A shorter ACL is searched at every check.
 */
const LONG_ACL = 20

/**
 * Checks whether a client with the identities `ids` has any of the permissions in `perm` (client.md
 * "Permission check"). If `acl` is empty, only the super user has access.
 */
export function mayAccess(
  schemes: AuthSchemes,
  acl: readonly Acl[],
  perm: number,
  ids: readonly Id[],
): boolean {
  if (acl === OPEN_ACL || schemes.skipAcl) return true
  for (const id of ids) if (id.scheme === 'super') return true
  if (acl.length > LONG_ACL) {
    return (schemes.longAcls.perms(acl, ids, entry => grants(schemes, entry, -1, ids)) & perm) !== 0
  }
  for (const entry of acl) if (grants(schemes, entry, perm, ids)) return true
  return false
}

/** Whether the ACL entry grants any permission in `perm` to a client with these identities. */
function grants(schemes: AuthSchemes, entry: Acl, perm: number, ids: readonly Id[]): boolean {
  if ((entry.perms & perm) === 0) return false
  const { scheme: name, id: aclId } = entry.id
  if (name === 'world' && aclId === 'anyone') return true
  const scheme = schemes.get(name)
  if (scheme === undefined) return false
  for (const id of ids) if (id.scheme === name && scheme.matches(id.id, aclId)) return true
  return false
}

/** The result for an ACL that no znode may have. The client gets error -114. */
export const INVALID_ACL = 'invalid ACL'
/**
 * The result for an ACL that has a null id, which would make Apache throw an exception. It is also
 * the result if `auth` entries expand to too many bytes. The client gets error -5.
 */
export const UNREADABLE_ACL = 'unreadable ACL'

/**
 * Returns the ACL to store for a create or setACL. Duplicates are dropped, and `auth` entries are
 * replaced by the connection's own ids. The ACL is rejected if those replacements take more than
 * `maxBytes`. Such an ACL could fill the memory, and its transaction could be too large for
 * learners to read.
 */
export function fixUpAcl(
  schemes: AuthSchemes,
  raw: readonly RawAcl[] | null,
  ids: readonly Id[],
  maxBytes: number,
): readonly Acl[] | typeof INVALID_ACL | typeof UNREADABLE_ACL {
  if (raw === null || raw.length === 0) return INVALID_ACL
  if (isOpen(raw)) return OPEN_ACL
  let grownBytes = 0
  const fixed: Acl[] = []
  for (const entry of withoutDuplicates(raw)) {
    const { perms, scheme, id } = entry
    if (scheme === null) return INVALID_ACL
    if (scheme === 'auth') {
      const own = ids.filter(one => schemes.get(one.scheme)?.isAuthenticated === true)
      if (own.length === 0) return INVALID_ACL
      const entries = own.map(one => ({ perms, id: one }))
      grownBytes += aclBytes(entries)
      if (grownBytes > maxBytes) return UNREADABLE_ACL
      fixed.push(...entries)
      continue
    }
    const provider = schemes.get(scheme)
    if (scheme !== 'world' && provider === undefined) return INVALID_ACL
    if (id === null) return UNREADABLE_ACL
    const isValid = scheme === 'world' ? id === 'anyone' : provider?.isValid(id) === true
    if (!isValid) return INVALID_ACL
    fixed.push({ perms, id: { scheme, id } })
  }
  return fixed
}

function isOpen(raw: readonly RawAcl[]): boolean {
  const [only] = raw
  return (
    raw.length === 1 &&
    only !== undefined &&
    only.perms === Perms.all &&
    only.scheme === 'world' &&
    only.id === 'anyone'
  )
}

/**
 * Removes duplicate entries. A request can hold tens of thousands, so they aren't compared
 * pairwise.
 */
function withoutDuplicates(raw: readonly RawAcl[]): Iterable<RawAcl> {
  if (raw.length === 1) return raw
  const byText = new Map<string, RawAcl>()
  for (const entry of raw) {
    const text = JSON.stringify([entry.perms, entry.scheme, entry.id])
    if (!byText.has(text)) byText.set(text, entry)
  }
  return byText.values()
}

/** The fixed size of an entry, which has the permissions and two length fields. */
const ENTRY_BYTES = 12

/** Returns the number of bytes that the entries of an ACL take up in a transaction. */
export function aclBytes(acl: readonly Acl[]): number {
  let bytes = 0
  for (const { id } of acl) bytes += ENTRY_BYTES + utf8Bytes(id.scheme + id.id).length
  return bytes
}

/**
 * Hides the password hashes in the `digest` entries of an ACL. This is for clients that lack the
 * ADMIN permission (client.md "Rules of each operation").
 */
export function maskDigests(acl: readonly Acl[]): readonly Acl[] {
  return acl.map(entry => {
    const { scheme, id } = entry.id
    const colon = id.indexOf(':')
    if (scheme !== 'digest' || colon < 0) return entry
    return { perms: entry.perms, id: { scheme, id: `${id.slice(0, colon)}:x` } }
  })
}

const LETTERS = [
  ['c', Perms.create],
  ['d', Perms.delete],
  ['r', Perms.read],
  ['w', Perms.write],
  ['a', Perms.admin],
] as const

/** Formats an ACL for the audit log, as `scheme:id:cdrwa` entries joined by commas. */
export function aclText(acl: readonly Acl[]): string {
  return acl
    .map(({ perms, id }) => {
      const letters = LETTERS.filter(([, bit]) => (perms & bit) !== 0).map(([letter]) => letter)
      return `${id.scheme}:${id.id}:${letters.join('')}`
    })
    .join(',')
}
