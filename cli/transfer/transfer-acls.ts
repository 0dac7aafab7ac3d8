/**
 * A znode's ACL may forbid the rest of its copy, such as the creation of its children. A user who is
 * logged in gets around that with a temporary ACL. A user who isn't has no identity that others
 * don't share, so such a copy is refused.
 */
import { childPathOf } from '../../client/chroot.ts'
import type { ZkClient } from '../../client/client.ts'
import { ZkError } from '../../client/errors.ts'
import { op } from '../../client/multi.ts'
import type { ExportedZnode } from '../../client/subtree/export-file.ts'
import type { SubtreeJob } from '../../client/subtree/job.ts'
import {
  BATCH_COUNT,
  batchesOf,
  mapConcurrently,
  probeWrite,
} from '../../client/subtree/requests.ts'
import { type AclEntry, CREATOR_ONLY, grantsToEveryone } from '../../client/znodes.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { CommandError } from '../errors.ts'
import {
  parentOrRoot,
  type TransferPlan,
  UNFINISHED_ACL_ENTRY,
  type UsedAclId,
  type ZnodeSource,
} from './transfer-plan.ts'

const PROBE_NAME = 'zk-acl-probe'

/**
 * Returns the permissions that the copy still needs on a znode after giving it its ACL, or 0 if the
 * ACL grants them to everyone. They include `r`, with which a later run compares the znode.
 */
export function permsAtRisk(
  { states, counters }: TransferPlan,
  { path, acl }: ExportedZnode,
): number {
  if (grantsToEveryone(acl, Perms.all)) return 0
  const counter = counters.get(path)
  let perms = states.get(path) === 'otherBoth' ? Perms.write : 0
  if (counter?.getsChildren === true) perms |= Perms.create
  if (counter !== undefined && counter.wanted > counter.reached)
    perms |= Perms.create | Perms.delete
  return perms === 0 || grantsToEveryone(acl, perms | Perms.read) ? 0 : perms | Perms.read
}

/** Adds all permissions for the users that this client is logged in as. */
export function temporaryAcl(acl: readonly AclEntry[]): readonly AclEntry[] {
  return [...acl, ...CREATOR_ONLY, UNFINISHED_ACL_ENTRY]
}

/** Tries out the scheme `auth`, because `whoAmI` is missing in servers before 3.7. */
export async function isLoggedIn(zk: ZkClient): Promise<boolean> {
  const create = op.create(`/${PROBE_NAME}`, null, { acl: CREATOR_ONLY })
  return (await probeWrite(zk, create)) !== 'invalidAcl'
}

/**
 * Rejects with `invalidAcl` if the server would refuse one of the ids, for example because it lacks
 * the provider of that scheme. A server checks the ACL of a create before it looks for the parent.
 */
export async function checkAclIds(zk: ZkClient, ids: readonly UsedAclId[]): Promise<void> {
  const areValid = async (some: readonly UsedAclId[]): Promise<boolean> => {
    const acl = some.map(({ entry }) => entry)
    return (await probeWrite(zk, op.create(`/${PROBE_NAME}/child`, null, { acl }))) !== 'invalidAcl'
  }
  const sizeOf = ({ entry }: UsedAclId): number => 3 * (entry.scheme.length + entry.id.length) + 12
  await mapConcurrently([...batchesOf(ids, BATCH_COUNT, sizeOf)], async ({ items }) => {
    if (await areValid(items)) return
    for (const each of items) {
      if (await areValid([each])) continue
      throw new ZkError('invalidAcl', { operation: 'create', path: each.path })
    }
  })
}

/**
 * Rejects with CommandError if the user isn't logged in, and one of the ACLs would keep that user
 * from finishing the copy.
 */
export async function checkAcls(
  { zk, progress }: SubtreeJob,
  plan: TransferPlan,
  source: ZnodeSource,
  overwrites: boolean,
): Promise<void> {
  if (!plan.writesProtectedZnodes || (await isLoggedIn(zk))) return
  const tried = new Set<string>()
  let count = 0
  for await (const batch of source()) {
    progress('checking', count, plan.states.size)
    count += batch.length
    const untried = batch.filter(znode => {
      const state = plan.states.get(znode.path)
      const isReplaced = overwrites && (state === 'otherAcl' || state === 'otherBoth')
      const perms = state === 'missing' || isReplaced ? permsAtRisk(plan, znode) : 0
      if (perms === 0) return false
      const key = JSON.stringify([perms, znode.acl])
      return !tried.has(key) && tried.add(key)
    })
    await mapConcurrently(untried, znode => tryAcl(zk, plan, znode))
  }
}

/** Only the server can evaluate an ACL, because it knows the client's address and `skipACL`. */
async function tryAcl(zk: ZkClient, plan: TransferPlan, znode: ExportedZnode): Promise<void> {
  const { path, acl } = znode
  let existing = parentOrRoot(path)
  const isMissing = (each: string): boolean =>
    plan.states.get(each) === 'missing' || plan.parents.includes(each)
  while (existing !== '/' && isMissing(existing)) existing = parentOrRoot(existing)
  const probe = childPathOf(existing, PROBE_NAME)
  const perms = permsAtRisk(plan, znode)
  const failure = await probeWrite(
    zk,
    op.create(probe, null, { acl }),
    op.check(probe),
    ...(perms & Perms.write ? [op.setData(probe, null)] : []),
    ...(perms & Perms.create ? [op.create(`${probe}/child`)] : []),
    ...(perms & Perms.delete ? [op.delete(`${probe}/child`)] : []),
  )
  if (failure === undefined) return
  if (failure === 'invalidAcl') throw new ZkError(failure, { operation: 'create', path })
  throw new CommandError(
    `The ACL of ${escapeName(path)} would keep you from finishing the copy, because you aren't logged in`,
    'nothing was changed; log in as any user, such as with ZK_AUTH=digest:user:password, and repeat the command',
  )
}
