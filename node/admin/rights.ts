/**
 * Decides what a caller may do with the whole tree over HTTP. The answer is what the client port
 * would let the same caller do, znode by znode.
 */
import { Perms } from '../../lib/wire/opcodes.ts'
import { SYSTEM_PATH } from '../../lib/wire/paths.ts'
import type { Acl, Id } from '../../lib/wire/records/data.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { mayAccess } from '../auth/acl.ts'
import type { AuthSchemes } from '../auth/schemes.ts'
import { clientsNeedCertificate } from '../config/client-certificates.ts'
import type { Config } from '../config/config.ts'
import type { Pipeline } from '../pipeline/pipeline.ts'
import type { AclInUse } from '../tree/acl-table.ts'
import { type DataTree, ROOT } from '../tree/data-tree.ts'
import { Field } from '../tree/memory/columns.ts'
import type { Requester, TreeRight } from './view.ts'

type Member = Pick<Pipeline, 'config' | 'database' | 'schemes' | 'isServing'>

const CHANGES = [Perms.write, Perms.create, Perms.delete, Perms.admin]
/**
 * Clients can create znodes below `/zookeeper`. To keep a check cheap, those beyond this number are
 * treated like the znodes outside.
 */
const SYSTEM_ZNODES_MAX = 30_000

export function hasRight(member: Member, right: TreeRight, requester: Requester): boolean {
  const { config, database, schemes } = member
  const ids = idsOf(schemes, requester)
  if (ids.some(({ scheme }) => scheme === 'super')) return true
  // While a member replaces its tree, it doesn't know the ACLs.
  if (database.isStandIn || !isServed(config, ids, requester)) return false
  const { tree } = database
  const allows = (acl: readonly Acl[], perm: number): boolean => mayAccess(schemes, acl, perm, ids)
  const allowsChanges = (acl: readonly Acl[]): boolean => CHANGES.every(perm => allows(acl, perm))
  switch (right) {
    case 'listRoot':
      return allows(tree.acl(ROOT), Perms.read)
    case 'readAll':
      // An empty member that hasn't joined yet doesn't know whether its ensemble protects data.
      // So it hides its details, but only if it has a super user. Otherwise no administrator on
      // another machine could log in to read why this member can't join.
      if (awaitsItsTree(member) && hasSuperUser(config)) return false
      return holdsEverywhere(tree, tree.acls.notWorldReadable, acl => allows(acl, Perms.read))
    case 'download':
      return holdsEverywhere(tree, tree.acls.all(), acl =>
        // A snapshot has the password hashes of digest users, which getACL hides from the public.
        acl.some(({ id }) => id.scheme === 'digest') && !allows(acl, Perms.admin)
          ? allows(acl.filter(isForSomebody), Perms.read)
          : allows(acl, Perms.read),
      )
    case 'restore':
      return holdsEverywhere(tree, tree.acls.all(), allowsChanges)
    case 'recover':
      // A recovery replaces the data of the other members too. Their ACLs are unknown here, and a
      // member whose disk was emptied has none of its own.
      return !hasSuperUser(config) && holdsEverywhere(tree, tree.acls.all(), allowsChanges)
  }
}

function awaitsItsTree({ config, database, isServing }: Member): boolean {
  return config.quorum !== undefined && !isServing && database.lastZxid <= 0n
}

function isForSomebody({ id }: Acl): boolean {
  return id.scheme !== 'world'
}

/** As on the client port, the address and the certificate count without a login. */
function idsOf(schemes: AuthSchemes, { login, address, subject }: Requester): readonly Id[] {
  const peer = { address: address ?? '', subject }
  const idsFor = (scheme: string, auth: string | null = null): readonly Id[] => {
    const result = schemes.get(scheme)?.authenticate(auth === null ? null : utf8Bytes(auth), peer)
    return result?.outcome === 'ok' ? result.ids : []
  }
  return [
    ...(address === undefined ? [] : idsFor('ip')),
    ...(subject ? idsFor('x509') : []),
    ...(login === undefined ? [] : idsFor(login.scheme, login.auth)),
  ]
}

/** Whether the client port would serve this caller at all. */
function isServed(config: Config, ids: readonly Id[], requester: Requester): boolean {
  const isAdmitted = requester.subject !== undefined || requester.hasDashboardPassword === true
  if (!isAdmitted && clientsNeedCertificate(config)) return false
  const { enabled, schemes } = config.auth.enforce
  return !enabled || ids.some(({ scheme }) => schemes.includes(scheme))
}

function hasSuperUser({ auth: { digest, x509, sasl } }: Config): boolean {
  const hasSaslSuper = sasl.superUsers.length > 0 || sasl.users?.has('super') === true
  return digest.superDigest !== undefined || x509.superUser !== undefined || hasSaslSuper
}

/**
 * Whether `isAllowed` holds for each of `lists` that a znode outside `/zookeeper` uses. Znodes
 * share their lists, so the time doesn't depend on the size of the tree.
 */
function holdsEverywhere(
  tree: DataTree,
  lists: Iterable<AclInUse>,
  isAllowed: (acl: readonly Acl[]) => boolean,
): boolean {
  let systemUsers: ReadonlyMap<number, number> | undefined
  for (const { id, list, users } of lists) {
    if (isAllowed(list)) continue
    systemUsers ??= countSystemUsers(tree)
    if (users > (systemUsers.get(id) ?? 0)) return false
  }
  return true
}

/** Counts the znodes in `/zookeeper` by the id of their ACL. */
function countSystemUsers(tree: DataTree): ReadonlyMap<number, number> {
  const counts = new Map<number, number>()
  const waiting = [tree.find(SYSTEM_PATH)].filter(id => id >= 0)
  for (const id of waiting) {
    const aclId = tree.columns.get(id, Field.aclId)
    counts.set(aclId, (counts.get(aclId) ?? 0) + 1)
    let child = tree.firstChild(id)
    for (; child >= 0 && waiting.length < SYSTEM_ZNODES_MAX; child = tree.nextSibling(child)) {
      waiting.push(child)
    }
  }
  return counts
}
