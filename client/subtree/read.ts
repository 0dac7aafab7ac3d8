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
import type { AclResponse } from '../../lib/wire/records/proto.ts'
import { childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import { ZkError } from '../errors.ts'
import type { QuotaLimits } from '../quota.ts'
import { readEach, type Unread } from '../read-each.ts'
import { hasErrorCode } from '../retry.ts'
import type { AclEntry } from '../znodes.ts'
import { type ExportedZnode, toFullPath, toRelativePath } from './export-file.ts'
import { SubtreeError, type SubtreeJob } from './job.ts'
import { readChildLists, readSubtree, subtreePaths } from './paths.ts'
import {
  type Batch,
  ignoreDeletedZnode,
  mapConcurrently,
  rebatched,
  visitQueue,
} from './requests.ts'
import { sequenceCounterOf } from './sequence.ts'
import { pipelined } from './window.ts'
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
  const listing = new Listing(job, top)
  const leftOut = new Set<string>()
  const read = ({ items }: Batch<Listed>) => readData(zk, items, quotas)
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
        if (znode.obstacle === 'noAuth') skip(path)
        if (znode.obstacle === 'hidden') skip(path, 'its ACL is partly hidden')
      }
    }
    done += batch.length
    checkMemory?.()
    progress('reading', done, listing.count)
    yield znodes
  }
}

type Obstacle = Unread | 'ephemeral' | 'hidden'

/** A znode whose data is still to be read. */
interface Listed {
  readonly path: string
  /** The ACL, or the reason why the znode is left out. */
  acl: readonly AclEntry[] | Obstacle
  readonly czxid: bigint
  readonly aversion: number
  readonly dataLength: number
  readonly hasChildren: boolean
  children: readonly string[] | undefined
}

interface Omitted {
  readonly path: string
  readonly obstacle: Obstacle
}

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
  readonly #job: SubtreeJob
  readonly #top: string
  #lastAcl: readonly AclEntry[] = []

  constructor(job: SubtreeJob, top: string) {
    this.#job = job
    this.#top = top
  }

  async *batches(): AsyncGenerator<readonly Listed[]> {
    const queue = new RingQueue<string>()
    queue.push(this.#top)
    const visit = (paths: readonly string[], isAlone: boolean): Promise<readonly Listed[]> =>
      this.#visit(paths, isAlone && paths.length <= NARROW_COUNT)
    for await (const batch of visitQueue(queue, path => path.length, visit)) {
      for (const { path: parent, children } of batch) {
        if (children === undefined) continue
        this.#job.checkMemory?.()
        for (const name of children) {
          const path = childPathOf(parent, name)
          if (parent === '/' && !isIncludedInCopy(path, this.#top)) continue
          queue.push(path)
          this.count++
        }
      }
      yield batch
    }
  }

  async #visit(paths: readonly string[], isNarrow: boolean): Promise<readonly Listed[]> {
    const job = this.#job
    const [found, early] = await Promise.all([
      readEach(job.zk, 'getAcl', paths, (answer, i) => this.#describe(paths[i]!, answer)),
      isNarrow ? readChildLists(job, paths) : undefined,
    ])
    const batch = found.map((each, i) =>
      typeof each === 'string' ? unread(paths[i]!, each) : each,
    )
    const parents = isNarrow ? batch : batch.filter(each => each.hasChildren)
    const lists =
      early ??
      (await readChildLists(
        job,
        parents.map(({ path }) => path),
      ))
    for (const [i, parent] of parents.entries()) {
      const names = lists[i]!
      if (typeof names === 'string') parent.acl = names
      else if (typeof parent.acl !== 'string') parent.children = names
    }
    return batch
  }

  #describe(path: string, answer: AclResponse): Listed {
    const { czxid, aversion, dataLength, numChildren } = answer.stat
    const entries = aclEntriesOf(answer.acl)
    // Neighbours mostly have the same ACL, and sharing it saves memory and later work.
    if (!isSameAclList(entries, this.#lastAcl)) this.#lastAcl = entries
    const acl = obstacleOf(entries, answer.stat) ?? this.#lastAcl
    const hasChildren = numChildren > 0
    return { path, acl, czxid, aversion, dataLength, hasChildren, children: undefined }
  }
}

export function aclEntriesOf(acl: AclResponse['acl']): readonly AclEntry[] {
  return (acl ?? []).map(({ perms, scheme, id }) => ({ perms, scheme: scheme ?? '', id: id ?? '' }))
}

function unread(path: string, acl: Unread): Listed {
  return {
    path,
    acl,
    czxid: 0n,
    aversion: 0,
    dataLength: 0,
    hasChildren: false,
    children: undefined,
  }
}

function obstacleOf(acl: readonly AclEntry[], stat: Stat): Obstacle | undefined {
  if (stat.ephemeralOwner !== 0n) return 'ephemeral'
  return acl.some(isDigestHidden) ? 'hidden' : undefined
}

function bytesToRead({ path, dataLength }: Listed): number {
  return path.length + dataLength
}

async function readData(
  zk: ZkClient,
  batch: readonly Listed[],
  quotas: ReadonlyMap<string, QuotaLimits>,
): Promise<readonly (ReadZnode | Omitted)[]> {
  const wanted = batch.filter(({ acl }) => typeof acl !== 'string')
  const paths = wanted.map(({ path }) => path)
  const found = await readEach(zk, 'getData', paths, ({ data, stat }, i): ReadZnode | 'changed' => {
    const { path, acl, czxid, aversion } = wanted[i]!
    const isCurrent = stat.czxid === czxid && stat.aversion === aversion
    if (typeof acl === 'string' || !isCurrent) return 'changed'
    return znodeOf(path, data, acl, stat, quotas)
  })
  const znodes: (ReadZnode | Omitted)[] = []
  let at = 0
  for (const { path, acl } of batch) {
    let znode: ReadZnode | Obstacle | 'changed' = typeof acl === 'string' ? acl : found[at++]!
    // Since the listing, the znode may have been protected and given a secret value. That value
    // must not be copied with the earlier ACL.
    if (znode === 'changed') znode = await readAgain(zk, path, quotas)
    znodes.push(typeof znode === 'string' ? { path, obstacle: znode } : znode)
  }
  return znodes
}

async function readAgain(
  zk: ZkClient,
  path: string,
  quotas: ReadonlyMap<string, QuotaLimits>,
): Promise<ReadZnode | Obstacle> {
  try {
    const [{ data, stat }, { acl }] = await Promise.all([zk.getData(path), zk.getAcl(path)])
    return obstacleOf(acl, stat) ?? znodeOf(path, data, acl, stat, quotas)
  } catch (error) {
    if (!hasErrorCode(error, 'noNode', 'noAuth')) throw error
    return error.code as Unread
  }
}

function znodeOf(
  path: string,
  data: Uint8Array | null,
  acl: readonly AclEntry[],
  stat: Stat,
  quotas: ReadonlyMap<string, QuotaLimits>,
): ReadZnode {
  const sequence = sequenceCounterOf(stat) || undefined
  const quota = quotas.size === 0 ? undefined : quotas.get(path)
  return { path, data, acl: orLostAcl(acl), sequence, quota, version: stat.version }
}

function topError(top: string, obstacle: Obstacle): Error {
  if (obstacle === 'noNode' || obstacle === 'noAuth') {
    return new ZkError(obstacle, { operation: 'getData', path: top })
  }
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
