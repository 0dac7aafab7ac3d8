/** Znodes whose ACL is unknown (disk.md "Lost ACLs"), and what we tell users about them. */
import { formatCount } from '../base/amounts.ts'
import { escapeName } from '../base/escape-text.ts'
import type { Acl, Id } from './records/data.ts'

type Entry = Id & { readonly perms: number }

/**
 * The ACL entry that replaces an unknown ACL. It grants nothing. It is an ordinary entry, so it
 * survives snapshots and exports, and Apache and earlier releases enforce it too.
 */
export const LOST_ACL_ENTRY: Entry = { scheme: 'digest', id: 'zkcluster:acl-lost', perms: 0 }
export const LOST_ACL: readonly Acl[] = [
  { perms: LOST_ACL_ENTRY.perms, id: { scheme: LOST_ACL_ENTRY.scheme, id: LOST_ACL_ENTRY.id } },
]

/**
 * Checks whether an ACL is marked as lost. An empty list counts too, because servers before 0.4.0
 * show a lost ACL that way.
 */
export function isLostAcl(acl: readonly Entry[]): boolean {
  return acl.every(({ scheme, id }) => scheme === LOST_ACL_ENTRY.scheme && id === LOST_ACL_ENTRY.id)
}

/**
 * Returns the ACL to use when a znode is copied. Servers refuse an empty ACL, so an empty one is
 * replaced by `LOST_ACL_ENTRY`, which marks the ACL as lost.
 */
export function orLostAcl(acl: readonly Entry[]): readonly Entry[] {
  return acl.length === 0 ? [LOST_ACL_ENTRY] : acl
}

/** How many znodes have lost their ACL, and the paths of some or all of them. */
export interface LostAcls {
  readonly count: number
  readonly paths: readonly string[]
}

/** A message names at most this many znodes. */
export const LOST_ACL_PATHS_MAX = 10

export const LOST_ACL_REMEDY =
  'As the super user, list these znodes with `zk find / --lost-acl`, and give each its ACL with `zk setAcl` (docs/troubleshooting/lost-acls.md).'

/** Describes the affected znodes, as in `12 znodes (/a, /b and 10 more)`. */
export function lostZnodesText({ count, paths }: LostAcls): string {
  const named = paths.slice(0, LOST_ACL_PATHS_MAX).map(escapeName)
  const more = count > named.length ? ` and ${formatCount(count - named.length)} more` : ''
  const znodes = `${formatCount(count)} ${count === 1 ? 'znode' : 'znodes'}`
  return named.length === 0 ? znodes : `${znodes} (${named.join(', ')}${more})`
}

export function lostAclsText(lost: LostAcls): string {
  return `The ACL of ${lostZnodesText(lost)} is lost, so only the super user has access.`
}
