/**
 * Deletes only the znodes that a user has seen. A znode is identified by the zxid that created it,
 * because another client may replace it with a new one of the same name.
 */
import { formatCount } from '../../lib/base/amounts.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { ChildNameReader } from '../child-list.ts'
import type { ZkClient } from '../client.ts'
import { op } from '../multi.ts'
import { hasErrorCode, ignoreErrorCode } from '../retry.ts'
import { walkSubtree } from '../walk.ts'
import { countDeletable, DELETE_BATCH } from './delete.ts'
import { atLeastAfter, SubtreeError, type SubtreeWalkOptions, UnfinishedError } from './job.ts'
import { ignoreDeletedZnode, mapConcurrently, splitIntoBatches } from './requests.ts'

export interface SubtreeListing {
  readonly tops: readonly string[]
  /**
   * The czxid of each znode, with parents before their children. It is undefined if the user may
   * not read the znode.
   */
  readonly znodes: ReadonlyMap<string, bigint | undefined>
}

/** Lists the subtrees at `tops`, and leaves out those that don't exist. */
export async function listSubtrees(
  { zk, progress }: SubtreeWalkOptions,
  tops: readonly string[],
): Promise<SubtreeListing> {
  const znodes = new Map<string, bigint | undefined>()
  for (const top of tops) {
    await walkSubtree(top, {
      enter: async path => {
        try {
          const { children, stat } = await zk.getChildren(path)
          znodes.set(path, stat.czxid)
          return { state: null, children: children.toSorted() }
        } catch (error) {
          if (hasErrorCode(error, 'noAuth')) znodes.set(path, undefined)
          else if (!hasErrorCode(error, 'noNode')) throw error
          return undefined
        }
      },
      progress: () => progress?.('listing', znodes.size, undefined),
    })
  }
  return { tops, znodes }
}

/**
 * Deletes the znodes of a listing. It deletes nothing if the subtrees have gained a znode since
 * then, or if the user may not delete all of them. If a znode is created later, the deletion stops
 * there. Rejects with an UnfinishedError that says how many znodes are deleted.
 */
export async function deleteListed(
  walk: SubtreeWalkOptions,
  listing: SubtreeListing,
): Promise<void> {
  const { zk, progress } = walk
  let [deleted, total, isInDoubt] = [0, 0, false]
  try {
    for (const top of listing.tops) await ignoreDeletedZnode(countDeletable(walk, top))
    await zk.sync()
    const { znodes } = await listSubtrees(walk, listing.tops)
    for (const [path, czxid] of znodes) {
      if (!listing.znodes.has(path) || listing.znodes.get(path) !== czxid) throw createdError(path)
    }
    total = znodes.size
    const sizeOf = (path: string): number => 3 * (zk.chroot.length + path.length) + 20
    for (const batch of splitIntoBatches([...znodes.keys()].reverse(), DELETE_BATCH, sizeOf)) {
      // The batch fails if another client deletes one of its znodes first, so check it again then.
      for (let isDone = false; !isDone; ) {
        const paths = await remainingOf(zk, batch, listing)
        progress?.('deleting', deleted, total)
        isInDoubt = true
        isDone = await deleteAll(zk, paths)
        isInDoubt = false
      }
      deleted += batch.length
    }
  } catch (error) {
    const cause = error instanceof UnfinishedError ? error.cause : error
    const least = isInDoubt ? atLeastAfter(cause) : ''
    const part = `${least}${formatCount(deleted)} of ${formatCount(total)} znodes are deleted`
    throw new UnfinishedError(cause, deleted === 0 && least === '' ? 'nothing was deleted' : part)
  }
}

/**
 * Rejects if the subtree has a znode that was created after `zxid`. It is for a user who has seen
 * only the number of znodes, and needs no memory for a listing.
 */
export async function checkNothingCreatedSince(
  { zk, progress }: SubtreeWalkOptions,
  top: string,
  zxid: bigint,
): Promise<void> {
  await zk.sync(top)
  // The state of a znode says whether its list of children has changed.
  await walkSubtree<boolean>(top, {
    enter: async (path, hasParentChanged = false) => {
      try {
        const stat = await zk.exists(path)
        if (stat !== undefined && stat.czxid > zxid) throw createdError(path)
        if (stat === undefined || stat.numChildren === 0) return undefined
        return { state: stat.pzxid > zxid, children: await ChildNameReader.open(zk, path) }
      } catch (error) {
        if (!hasErrorCode(error, 'noAuth', 'noNode')) throw error
        // The age of an unreadable znode is unknown, so it counts as new if it could be.
        if (error.code === 'noAuth' && hasParentChanged)
          throw new SubtreeError(`Another client may have created ${escapeName(path)}`)
        return undefined
      }
    },
    progress: done => progress?.('checking', done, undefined),
  }).catch((error: unknown) => {
    throw new UnfinishedError(error, 'nothing was deleted', 'check the subtree, and try again')
  })
}

/** Returns the paths that still exist. Throws if one of the znodes has been replaced. */
async function remainingOf(
  zk: ZkClient,
  paths: readonly string[],
  { znodes }: SubtreeListing,
): Promise<readonly string[]> {
  const exists = await mapConcurrently(paths, async path => {
    const czxid = znodes.get(path)
    const found = await ignoreErrorCode(
      'noAuth',
      zk.exists(path).then(stat => ({ stat })),
    )
    if (found !== undefined && found.stat === undefined) return false
    if (czxid !== undefined && found?.stat?.czxid !== czxid) throw createdError(path)
    return true
  })
  return paths.filter((_, i) => exists[i])
}

/** Returns false if nothing was deleted because one of the znodes is already gone. */
async function deleteAll(zk: ZkClient, paths: readonly string[]): Promise<boolean> {
  try {
    if (paths.length > 0) await zk.multi(paths.map(path => op.delete(path)))
    return true
  } catch (error) {
    if (!hasErrorCode(error, 'noNode', 'notEmpty')) throw error
    if (error.code === 'noNode') return false
    throw new SubtreeError(`Another client has created a child of ${escapeName(error.path ?? '')}`)
  }
}

function createdError(path: string): SubtreeError {
  return new SubtreeError(`Another client has created ${escapeName(path)} in the meantime`)
}
