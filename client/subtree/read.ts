/** Reads the data, ACLs and quotas of a subtree, for exports and copies. */

import { escapeName } from '../../lib/base/escape-text.ts'
import { orLostAcl } from '../../lib/wire/lost-acl.ts'
import {
  isWithin,
  parentOf,
  pathLimitedByQuota,
  QUOTA_LIMITS_NAME,
  QUOTA_PATH,
  SYSTEM_PATH,
} from '../../lib/wire/paths.ts'
import type { ZkClient } from '../client.ts'
import type { QuotaLimits } from '../quota.ts'
import { hasErrorCode } from '../retry.ts'
import type { AclEntry } from '../znodes.ts'
import { type ExportedZnode, toFullPath, toRelativePath } from './export-file.ts'
import { SubtreeError, type SubtreeJob } from './job.ts'
import { readSubtree, subtreePaths } from './paths.ts'
import { ignoreDeletedZnode, valueBatches } from './requests.ts'
import { sequenceCounterOf } from './sequence.ts'

export interface ReadZnode extends ExportedZnode {
  readonly version: number
}

/**
 * Yields the znodes of a subtree, parents first. /zookeeper is left out unless `top` lies in it. If
 * the user may not read a znode's data or its full ACL, the znode and its descendants are skipped.
 * Containers and TTL znodes are yielded as ordinary znodes, because servers don't reveal those
 * modes to clients.
 */
export async function* readZnodes(
  job: SubtreeJob,
  top: string,
  onEphemeral: (path: string) => void,
): AsyncGenerator<readonly ReadZnode[]> {
  const { zk, progress, skip } = job
  const leftOut = new Set<string>()
  const leaveOut = (path: string, reason?: string): void => {
    leftOut.add(path)
    if (isIncludedInCopy(path, top)) skip(path, reason)
  }
  const tree = await readSubtree({ ...job, skip: leaveOut }, top)
  const paths = subtreePaths(tree).filter(path => isIncludedInCopy(path, top))
  const quotas = await readableQuotas(job, top)
  let done = 0
  for await (const batch of valueBatches(zk, paths)) {
    progress('reading', done, paths.length)
    done += batch.length
    const found = await Promise.all(batch.map(path => readZnode(zk, path, quotas.get(path))))
    const znodes: ReadZnode[] = []
    for (const [i, path] of batch.entries()) {
      const znode = found[i] ?? 'gone'
      if (path === top && typeof znode === 'string') throw topError(top, znode)
      if (leftOut.has(path) || leftOut.has(parentOf(path)) || znode === 'gone') leftOut.add(path)
      else if (znode === 'ephemeral') onEphemeral(path)
      else if (znode === 'denied') leaveOut(path)
      else if (znode === 'hidden') leaveOut(path, 'its ACL is partly hidden')
      else znodes.push(znode)
    }
    yield znodes
  }
}

type Obstacle = 'gone' | 'ephemeral' | 'denied' | 'hidden'

async function readZnode(
  zk: ZkClient,
  path: string,
  quota: QuotaLimits | undefined,
): Promise<ReadZnode | Obstacle> {
  try {
    const found = await ignoreDeletedZnode(Promise.all([zk.getData(path), zk.getAcl(path)]))
    if (found === undefined) return 'gone'
    const [{ data, stat }, { acl }] = found
    if (stat.ephemeralOwner !== 0n) return 'ephemeral'
    if (acl.some(isDigestHidden)) return 'hidden'
    const sequence = sequenceCounterOf(stat) || undefined
    return { path, data, acl: orLostAcl(acl), sequence, quota, version: stat.version }
  } catch (error) {
    if (hasErrorCode(error, 'noAuth')) return 'denied'
    throw error
  }
}

function topError(top: string, obstacle: Obstacle): SubtreeError {
  if (obstacle !== 'hidden') return new SubtreeError(`${escapeName(top)} is ephemeral, or has gone`)
  return new SubtreeError(
    `The ACL of ${escapeName(top)} is partly hidden: a copy would lock its users out`,
    'log in as a user with the permission `a`: ZK_AUTH=digest:user:password',
  )
}

async function readableQuotas(
  job: SubtreeJob,
  top: string,
): Promise<ReadonlyMap<string, QuotaLimits>> {
  try {
    return await quotasWithin(job.zk, top)
  } catch (error) {
    if (!hasErrorCode(error, 'noAuth', 'marshallingError')) throw error
    job.note(`Quotas are left out: ${escapeName(error.message)}`)
    return new Map()
  }
}

/**
 * Checks whether `path` should be included when the subtree at `top` is copied. Paths in /zookeeper
 * are included only if `top` itself is in /zookeeper.
 */
export function isIncludedInCopy(path: string, top: string): boolean {
  return isWithin(top, SYSTEM_PATH) || !isWithin(path, SYSTEM_PATH)
}

/**
 * Whether the server has hidden the hash of a digest user, which it does for clients that may not
 * change the ACL.
 */
export function isDigestHidden({ scheme, id }: AclEntry): boolean {
  return scheme === 'digest' && id.endsWith(':x')
}

/** Returns the quotas at and below `top`. The keys are paths relative to the client's chroot. */
export async function quotasWithin(
  zk: ZkClient,
  top: string,
): Promise<ReadonlyMap<string, QuotaLimits>> {
  const root = zk.withChroot('')
  const chroot = zk.chroot || '/'
  const tree = await ignoreDeletedZnode(
    readSubtree({ zk: root }, toFullPath(QUOTA_PATH, toFullPath(chroot, top))),
  )
  const quotas = new Map<string, QuotaLimits>()
  for (const path of tree === undefined ? [] : subtreePaths(tree)) {
    const subject = pathLimitedByQuota(path, QUOTA_LIMITS_NAME)
    if (subject === undefined || subject === '') continue
    const quota = await root.getQuota(subject)
    if (quota !== undefined) quotas.set(toRelativePath(subject, chroot), quota.limits)
  }
  return quotas
}
