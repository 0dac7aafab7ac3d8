/** Reads the data, ACLs and quotas of a subtree, for exports and copies. */

import { shownName } from '../../lib/base/shown.ts'
import { orLostAcl } from '../../lib/wire/lost-acl.ts'
import {
  isWithin,
  LIMITS_NAME,
  parentOf,
  QUOTA_PATH,
  quotaSubject,
  SYSTEM_PATH,
} from '../../lib/wire/paths.ts'
import type { ZkClient } from '../client.ts'
import { hasCode } from '../persist.ts'
import type { QuotaLimits } from '../quota.ts'
import type { AclEntry } from '../znodes.ts'
import { atTop, belowTop, type Znode } from './export-file.ts'
import { type Job, SubtreeError } from './job.ts'
import { pathsOf, readSubtree } from './paths.ts'
import { unlessGone, valueBatches } from './requests.ts'
import { sequenceOf } from './sequence.ts'

export interface ReadZnode extends Znode {
  readonly version: number
}

/**
 * Yields the znodes of a subtree, parents first. /zookeeper is left out unless `top` lies in it. If
 * the user may not read a znode's data or its full ACL, the znode and its descendants are skipped.
 * Containers and TTL znodes are yielded as ordinary znodes, because servers don't reveal those
 * modes to clients.
 */
export async function* readZnodes(
  job: Job,
  top: string,
  onEphemeral: (path: string) => void,
): AsyncGenerator<readonly ReadZnode[]> {
  const { zk, progress, skip } = job
  const leftOut = new Set<string>()
  const leaveOut = (path: string, reason?: string): void => {
    leftOut.add(path)
    if (isCopied(path, top)) skip(path, reason)
  }
  const tree = await readSubtree({ ...job, skip: leaveOut }, top)
  const paths = pathsOf(tree).filter(path => isCopied(path, top))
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
    const found = await unlessGone(Promise.all([zk.getData(path), zk.getAcl(path)]))
    if (found === undefined) return 'gone'
    const [{ data, stat }, { acl }] = found
    if (stat.ephemeralOwner !== 0n) return 'ephemeral'
    if (acl.some(isHidden)) return 'hidden'
    const sequence = sequenceOf(stat) || undefined
    return { path, data, acl: orLostAcl(acl), sequence, quota, version: stat.version }
  } catch (error) {
    if (hasCode(error, 'noAuth')) return 'denied'
    throw error
  }
}

function topError(top: string, obstacle: Obstacle): SubtreeError {
  if (obstacle !== 'hidden') return new SubtreeError(`${shownName(top)} is ephemeral, or has gone`)
  return new SubtreeError(
    `The ACL of ${shownName(top)} is partly hidden: a copy would lock its users out`,
    'log in as a user with the permission `a`: ZK_AUTH=digest:user:password',
  )
}

async function readableQuotas(job: Job, top: string): Promise<ReadonlyMap<string, QuotaLimits>> {
  try {
    return await quotasWithin(job.zk, top)
  } catch (error) {
    if (!hasCode(error, 'noAuth', 'marshallingError')) throw error
    job.note(`Quotas are left out: ${shownName(error.message)}`)
    return new Map()
  }
}

/**
 * Checks whether `path` should be included when the subtree at `top` is copied. Paths in /zookeeper
 * are included only if `top` itself is in /zookeeper.
 */
export function isCopied(path: string, top: string): boolean {
  return isWithin(top, SYSTEM_PATH) || !isWithin(path, SYSTEM_PATH)
}

/**
 * Whether the server has hidden the hash of a digest user, which it does for clients that may not
 * change the ACL.
 */
export function isHidden({ scheme, id }: AclEntry): boolean {
  return scheme === 'digest' && id.endsWith(':x')
}

/** Returns the quotas at and below `top`. The keys are paths relative to the client's chroot. */
export async function quotasWithin(
  zk: ZkClient,
  top: string,
): Promise<ReadonlyMap<string, QuotaLimits>> {
  const root = zk.withChroot('')
  const chroot = zk.chroot || '/'
  const tree = await unlessGone(readSubtree({ zk: root }, atTop(QUOTA_PATH, atTop(chroot, top))))
  const quotas = new Map<string, QuotaLimits>()
  for (const path of tree === undefined ? [] : pathsOf(tree)) {
    const subject = quotaSubject(path, LIMITS_NAME)
    if (subject === undefined || subject === '') continue
    const quota = await root.getQuota(subject)
    if (quota !== undefined) quotas.set(belowTop(subject, chroot), quota.limits)
  }
  return quotas
}
