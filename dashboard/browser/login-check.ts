/**
 * Looks for evidence that the password of a digest user is right. Servers accept every digest
 * password: a wrong password simply gives the session a different identity, which no ACL names.
 */
import { childPathOf } from '../../client/chroot.ts'
import type { ZkClient } from '../../client/client.ts'
import { hasErrorCode } from '../../client/retry.ts'
import type { AclEntry } from '../../client/znodes.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { foldersAbove } from '../state/tree.ts'

const ZNODES_MAX = 1000
const CHILDREN_MAX = 100
const AT_ONCE = 50

/**
 * Checks a password by comparing the ACLs that two sessions can read. The session `member` is
 * logged in, and `anonymous` is not. The search starts at the path `selected`, and then covers the
 * tree from the root. Returns undefined if the logged-in session can see more, which proves that
 * the password is right. Otherwise returns a message that says why the password may be wrong.
 */
export async function findPasswordDoubt(
  user: string,
  member: ZkClient,
  anonymous: ZkClient,
  selected: string,
): Promise<string | undefined> {
  const paths = new Set([selected, ...foldersAbove(selected)])
  let denied: string | undefined
  let wrong: string | undefined
  let isProven = false
  const compare = async (path: string): Promise<void> => {
    const [own, open] = await Promise.all([aclOf(member, path), aclOf(anonymous, path)])
    if (own === 'gone' || open === 'gone') return
    if (own === 'denied') {
      denied ??= path
      return
    }
    if (JSON.stringify(own) !== JSON.stringify(open)) isProven = true
    // A digest entry in an ACL normally reads `user:hash`. The server replaces the hash with `x`
    // for clients that lack the admin permission. So if an entry gives this user the admin
    // permission and we still see `user:x`, the password must be wrong.
    if (own.some(({ id, perms }) => id === `${user}:x` && perms & Perms.admin)) wrong ??= path
    const { children = [] } = (await member.getChildren(path).catch(() => undefined)) ?? {}
    for (const name of children.slice(0, CHILDREN_MAX)) paths.add(childPathOf(path, name))
  }
  for (let at = 0; at < Math.min(paths.size, ZNODES_MAX); ) {
    const batch = [...paths].slice(at, at + AT_ONCE)
    at += batch.length
    await Promise.all(batch.map(compare))
    if (isProven) return undefined
  }
  if (wrong !== undefined)
    return `Wrong password: the ACL of ${wrong} has a different password for ${user}.`
  if (denied !== undefined) {
    return `Wrong password, or ${user} has no permissions here: ${denied} is still unreadable after logging in.`
  }
  return `The password cannot be checked, and may be wrong. ZooKeeper accepts any password, and no ACL for this user was found.`
}

async function aclOf(zk: ZkClient, path: string): Promise<readonly AclEntry[] | 'denied' | 'gone'> {
  try {
    return (await zk.getAcl(path)).acl
  } catch (error) {
    if (hasErrorCode(error, 'noNode')) return 'gone'
    // A closed session counts as denied, because servers that require a login close anonymous
    // sessions.
    if (hasErrorCode(error, 'noAuth', 'sessionClosedRequireSaslAuth') || zk.isOver) return 'denied'
    throw error
  }
}
