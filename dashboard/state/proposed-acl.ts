import { isDigestHidden } from '../../client/subtree/read.ts'
import { type AclEntry, CREATOR_ONLY } from '../../client/znodes.ts'

/**
 * Proposes the ACL of a new znode. ZooKeeper doesn't inherit ACLs, so a child of a protected znode
 * would otherwise be open. Entries whose hashes the server hides can't be copied, so the logged-in
 * user takes their place. The same applies if the parent's ACL is unknown.
 */
export function proposedAcl(parent: readonly AclEntry[] | undefined): readonly AclEntry[] {
  if (parent === undefined) return CREATOR_ONLY
  const visible = parent.filter(entry => !isDigestHidden(entry))
  return visible.length === parent.length ? parent : [...visible, ...CREATOR_ONLY]
}
