/** Reads the data, ACLs and quotas of a subtree, for exports and copies. */

import { escapeName } from '../../lib/base/escape-text.ts'
import { RingQueue } from '../../lib/base/ring.ts'
import { orLostAcl } from '../../lib/wire/lost-acl.ts'
import {
  isWithin,
  parentOf,
  pathLimitedByQuota,
  QUOTA_LIMITS_NAME,
  QUOTA_PATH,
  SYSTEM_PATH,
} from '../../lib/wire/paths.ts'
import type { Stat } from '../../lib/wire/records/data.ts'
import { childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import type { QuotaLimits } from '../quota.ts'
import { hasErrorCode } from '../retry.ts'
import type { AclEntry } from '../znodes.ts'
import { type ExportedZnode, toFullPath, toRelativePath } from './export-file.ts'
import { SubtreeError, type SubtreeJob } from './job.ts'
import { readSubtree, subtreePaths } from './paths.ts'
import {
  BATCH_BYTES,
  BATCH_COUNT,
  type Batch,
  ignoreDeletedZnode,
  mapAll,
  mapConcurrently,
  rebatched,
} from './requests.ts'
import { sequenceCounterOf } from './sequence.ts'
import { pipelined, RequestWindow } from './window.ts'
import { isSameAclList } from './znode-json.ts'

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
  const { zk, progress, skip, checkMemory } = job
  const quotas = await readableQuotas(job, top)
  const listing = new Listing(zk, top)
  const leftOut = new Set<string>()
  const read = ({ items }: Batch<Listed>): Promise<(ReadZnode | Omitted)[]> =>
    mapAll(items, listed => readZnode(zk, listed, quotas.get(listed.path)))
  let done = 0
  progress('reading', done, undefined)
  for await (const batch of pipelined(rebatched(listing.batches(), bytesToRead), read)) {
    const znodes: ReadZnode[] = []
    for (const znode of batch) {
      const { path } = znode
      if (leftOut.size > 0 && leftOut.has(parentOf(path))) leftOut.add(path)
      else if (!('obstacle' in znode)) znodes.push(znode)
      else if (path === top) throw topError(top, znode.obstacle)
      else if (znode.obstacle === 'ephemeral') onEphemeral(path)
      else {
        leftOut.add(path)
        if (znode.obstacle === 'denied') skip(path)
        if (znode.obstacle === 'hidden') skip(path, 'its ACL is partly hidden')
      }
    }
    done += batch.length
    checkMemory?.()
    progress('reading', done, listing.count)
    yield znodes
  }
}

type Obstacle = 'gone' | 'ephemeral' | 'denied' | 'hidden'

interface Omitted {
  readonly path: string
  readonly obstacle: Obstacle
}

/** A znode whose data is still to be read. */
interface Described {
  readonly path: string
  readonly acl: readonly AclEntry[]
  readonly stat: Stat
  readonly children: readonly string[] | undefined
}

type Listed = Described | Omitted

/**
 * With at most this many znodes to visit, the listing asks for their children before it knows
 * whether they have any. Otherwise each level of a deep tree would take two round trips.
 */
const NARROW_COUNT = 16

/**
 * Lists a subtree level by level, with the children of each znode sorted by name. A leaf takes one
 * request, because the answer to getAcl also has the size of the data and the number of children.
 */
class Listing {
  /** The number of znodes that have been found so far. */
  count = 1
  readonly #zk: ZkClient
  readonly #top: string
  readonly #unvisited = new RingQueue<string>()
  #lastAcl: readonly AclEntry[] = []

  constructor(zk: ZkClient, top: string) {
    this.#zk = zk
    this.#top = top
    this.#unvisited.push(top)
  }

  async *batches(): AsyncGenerator<readonly Listed[]> {
    const window = new RequestWindow<readonly Listed[]>()
    try {
      while (this.#unvisited.length > 0 || !window.isEmpty) {
        const next = this.#peekBatch()
        if (next.count === 0 || !window.accepts(next)) {
          yield this.#addChildren(await window.take())
          continue
        }
        const isNarrow = window.isEmpty && next.count <= NARROW_COUNT
        const paths = Array.from({ length: next.count }, () => this.#unvisited.shift()!)
        window.add(
          next,
          mapAll(paths, path => this.#describe(path, isNarrow)),
        )
      }
    } finally {
      await window.settled()
    }
  }

  #peekBatch(): { count: number; bytes: number } {
    const countMax = Math.min(this.#unvisited.length, BATCH_COUNT)
    let [count, bytes] = [0, 0]
    while (count < countMax && bytes < BATCH_BYTES) bytes += this.#unvisited.at(count++)!.length
    return { count, bytes }
  }

  #addChildren(batch: readonly Listed[]): readonly Listed[] {
    for (const listed of batch) {
      if ('obstacle' in listed || listed.children === undefined) continue
      for (const name of listed.children) {
        const path = childPathOf(listed.path, name)
        if (listed.path === '/' && !isIncludedInCopy(path, this.#top)) continue
        this.#unvisited.push(path)
        this.count++
      }
    }
    return batch
  }

  async #describe(path: string, isNarrow: boolean): Promise<Listed> {
    const zk = this.#zk
    try {
      const both = isNarrow ? await Promise.all([zk.getChildren(path), zk.getAcl(path)]) : undefined
      const { acl, stat } = both?.[1] ?? (await zk.getAcl(path))
      const obstacle = obstacleOf(acl, stat)
      if (obstacle !== undefined) return { path, obstacle }
      const list = both?.[0] ?? (stat.numChildren === 0 ? undefined : await zk.getChildren(path))
      // Neighbours mostly have the same ACL, and sharing it saves memory and later work.
      if (!isSameAclList(acl, this.#lastAcl)) this.#lastAcl = acl
      return { path, acl: this.#lastAcl, stat, children: list?.children.toSorted() }
    } catch (error) {
      if (path === this.#top) throw error
      return omittedBy(error, path)
    }
  }
}

function obstacleOf(acl: readonly AclEntry[], stat: Stat): Obstacle | undefined {
  if (stat.ephemeralOwner !== 0n) return 'ephemeral'
  return acl.some(isDigestHidden) ? 'hidden' : undefined
}

function omittedBy(error: unknown, path: string): Omitted {
  if (!hasErrorCode(error, 'noNode', 'noAuth')) throw error
  return { path, obstacle: error.code === 'noNode' ? 'gone' : 'denied' }
}

function bytesToRead(listed: Listed): number {
  return listed.path.length + ('obstacle' in listed ? 0 : listed.stat.dataLength)
}

async function readZnode(
  zk: ZkClient,
  listed: Listed,
  quota: QuotaLimits | undefined,
): Promise<ReadZnode | Omitted> {
  if ('obstacle' in listed) return listed
  const { path } = listed
  try {
    const { data, stat } = await zk.getData(path)
    // Since the listing, the znode may have been protected and given a secret value. That value
    // must not be copied with the earlier ACL.
    const isCurrent = stat.czxid === listed.stat.czxid && stat.aversion === listed.stat.aversion
    const { acl } = isCurrent ? listed : await zk.getAcl(path)
    const obstacle = isCurrent ? undefined : obstacleOf(acl, stat)
    if (obstacle !== undefined) return { path, obstacle }
    const sequence = sequenceCounterOf(stat) || undefined
    return { path, data, acl: orLostAcl(acl), sequence, quota, version: stat.version }
  } catch (error) {
    return omittedBy(error, path)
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
  await mapConcurrently(tree === undefined ? [] : subtreePaths(tree), async path => {
    const subject = pathLimitedByQuota(path, QUOTA_LIMITS_NAME)
    if (subject === undefined || subject === '') return
    const quota = await root.getQuota(subject)
    if (quota !== undefined) quotas.set(toRelativePath(subject, chroot), quota.limits)
  })
  return quotas
}
