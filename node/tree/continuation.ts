/** Compares the znodes of two trees to find out whether they have a common history. */
import { epochOf, type Zxid, zxid } from '../../lib/wire/ids.ts'
import { parentOf } from '../../lib/wire/paths.ts'
import { Field } from './columns.ts'
import { type DataTree, NOT_FOUND, ROOT } from './data-tree.ts'
import type { Database } from './database.ts'

/**
 * How many znodes are compared. A sample is enough, because trees of different ensembles already
 * differ in the first znodes that clients created.
 */
const SAMPLE_COUNT = 1000

/**
 * Whether a new tree is a later state of the former one. Besides yes and no, there are three other
 * results:
 *
 * - behind: the trees have a common history, but a znode of the new tree lacks a committed change
 *   of the former tree.
 * - unclear: the difference could be explained by uncommitted transactions of the former tree.
 * - unrelated: the trees don't contradict each other, but have nothing in common.
 */
export type Continuation = 'yes' | 'behind' | 'unrelated' | 'unclear' | 'no'

/**
 * Decides whether an arriving tree can be a later state of the former one. The former tree is
 * needed only in the constructor, which is called when the first znodes of the new tree have
 * arrived.
 */
export class TreeComparison {
  readonly next: Database
  readonly #ofOldZnodes: Continuation
  readonly #committed: bigint
  readonly #newest: readonly Witness[]
  /** The fingerprints and the creation zxids of the former root's children. */
  readonly #marks: BigInt64Array
  readonly #czxids: BigInt64Array
  readonly #hasPersistent: boolean

  /**
   * Transactions of `former` after `committed` may never have been committed. If `committed` is
   * unknown, we check a sample of the znodes of `next` that were created up to the last zxid of
   * `former`. Each of them must be the same in both trees, unless a transaction in the last epoch
   * of `former` may have deleted it. The root's child count proves nothing, because a single
   * uncommitted create would change it. The result can be `behind` only with `isThorough`, which
   * reads all of `former`.
   */
  constructor(next: Database, former: Database, committed: Zxid | undefined, isThorough = false) {
    const { tree } = former
    this.next = next
    this.#ofOldZnodes = compareOldZnodes(next, former, committed)
    this.#committed = committed ?? 0n
    this.#newest = isThorough ? newestChanges(tree, this.#committed) : []
    const ids = topLevel(tree)
    this.#marks = BigInt64Array.from(ids, id => markOf(tree, id, next.tree)).sort()
    this.#czxids = BigInt64Array.from(ids, id => tree.long(id, Field.czxid))
    this.#hasPersistent = ids.some(id => tree.owner(id) === 0n)
  }

  /** Returns the verdict. Call this when `next` is complete. */
  result(): Continuation {
    const result = this.#ofOldZnodes === 'yes' ? this.#compareRoots() : this.#ofOldZnodes
    const isBehind = this.#newest.some(witness => lacks(this.next.tree, witness))
    return result === 'yes' && isBehind ? 'behind' : result
  }

  /**
   * Compares the top-level znodes. This is needed because all znodes of an unrelated tree from a
   * later epoch may be newer than the former tree, so that `compareOldZnodes` finds nothing to
   * compare. If such a tree really is a later state, all former top-level znodes were deleted, and
   * the root's cversion still counts their creation.
   */
  #compareRoots(): Continuation {
    const { tree, lastZxid } = this.next
    const ids = topLevel(tree)
    if (ids.some(id => includes(this.#marks, markOf(tree, id, tree)))) return 'yes'
    const result = this.#hasPersistent ? 'unrelated' : 'yes'
    const common = this.#committed < lastZxid ? this.#committed : lastZxid
    let creations = this.#czxids.filter(czxid => czxid <= common).length
    if (creations === 0) return result
    // Count the creation of a top-level znode only up to the snapshot's zxid. In a fuzzy snapshot,
    // the root's cversion may not include znodes that were created later.
    for (const id of ids) {
      const czxid = tree.long(id, Field.czxid)
      if (czxid > common && czxid <= lastZxid) creations++
    }
    return tree.columns.get(ROOT, Field.cversion) < creations ? 'no' : result
  }
}

/**
 * Checks the first znodes of `next`. Each one that was created at or before the last zxid of
 * `former` must also exist in `former`, with the same czxid and ctime.
 */
function compareOldZnodes(
  next: Database,
  former: Database,
  committed: Zxid | undefined,
): Continuation {
  const { tree } = next
  let result: Continuation = 'yes'
  let count = 0
  for (let id = tree.beginScan(); id !== -1 && result !== 'no'; id = tree.nextInScan(id)) {
    const { czxid, ctime } = tree.stat(id)
    if (++count > SAMPLE_COUNT) break
    if (czxid === 0n || czxid > former.lastZxid) continue
    const path = tree.path(id)
    const own = former.tree.find(path)
    const stat = own === NOT_FOUND ? undefined : former.tree.stat(own)
    if (stat?.czxid === czxid && stat.ctime === ctime) continue
    const above = ancestorOf(former.tree, path)
    // `former` may lack the znode because the znode was deleted. In that case, `changedAt` is the
    // latest zxid at which the delete can have happened.
    const changedAt = zxid(stat?.czxid ?? former.tree.stat(above).pzxid)
    const mayBeVoid =
      committed === undefined
        ? changedAt > czxid && isInLastEpoch(former, changedAt) && hasLostChild(former.tree, above)
        : changedAt > committed
    result = mayBeVoid ? 'unclear' : 'no'
  }
  tree.endScan()
  return result
}

/**
 * Ancestors are compared only if their paths are within this length. In a very deep tree, the paths
 * of all ancestors together could need as much memory as the whole tree.
 */
const ANCESTOR_PATH_MAX = 2048

/** The path and Stat of a znode in the former tree, kept for comparison with the new tree. */
interface Witness {
  readonly path: string
  readonly stat: ReturnType<DataTree['stat']>
}

/**
 * Returns the client-created znode that has the newest committed change, and its ancestors. These
 * are the best test, because a history that has diverged from this one lacks the newest changes.
 */
function newestChanges(tree: DataTree, committed: bigint): readonly Witness[] {
  const changedAt = (id: number): bigint => {
    const [mzxid, pzxid] = [tree.long(id, Field.mzxid), tree.long(id, Field.pzxid)]
    return mzxid > pzxid ? mzxid : pzxid
  }
  let [newest, newestAt] = [ROOT, 0n]
  for (let id = tree.beginScan(); id !== -1; id = tree.nextInScan(id)) {
    const at = changedAt(id)
    if (at <= newestAt || at > committed || tree.long(id, Field.czxid) === 0n) continue
    newest = id
    newestAt = at
  }
  tree.endScan()
  const ids = [newest]
  while (ids[0] !== ROOT) ids.unshift(ancestorOf(tree, tree.path(ids[0]!)))
  return ids
    .filter(id => changedAt(id) <= committed)
    .filter(id => id === newest || tree.columns.get(id, Field.pathLength) <= ANCESTOR_PATH_MAX)
    .map(id => ({ path: tree.path(id), stat: tree.stat(id) }))
}

/**
 * Whether the tree has an older version of this znode. Within one history, a znode's zxids and
 * versions only grow.
 */
function lacks(tree: DataTree, { path, stat: former }: Witness): boolean {
  const id = tree.find(path)
  if (id === NOT_FOUND) return false
  const stat = tree.stat(id)
  if (stat.czxid !== former.czxid) return false
  if (stat.mzxid < former.mzxid || stat.pzxid < former.pzxid) return true
  // Versions wrap around.
  return ((stat.version - former.version) | 0) < 0 || ((stat.cversion - former.cversion) | 0) < 0
}

/** The nearest znode above this path. */
function ancestorOf(tree: DataTree, path: string): number {
  let parent = parentOf(path)
  while (tree.find(parent) === NOT_FOUND) parent = parentOf(parent)
  return tree.find(parent)
}

function isInLastEpoch({ lastZxid }: Database, at: Zxid): boolean {
  return epochOf(at) === epochOf(lastZxid)
}

/**
 * Whether a child of this znode was ever deleted. `cversion` counts the children that were created.
 * The root's `cversion` doesn't include /zookeeper, so we add one for it.
 */
function hasLostChild(tree: DataTree, id: number): boolean {
  const created = tree.columns.get(id, Field.cversion) + (id === ROOT ? 1 : 0)
  return created > tree.childCount(id)
}

/** The children of the root that clients created. */
function topLevel(tree: DataTree): readonly number[] {
  const ids: number[] = []
  for (let id = tree.firstChild(ROOT); id >= 0; id = tree.nextSibling(id)) {
    if (tree.long(id, Field.czxid) !== 0n) ids.push(id)
  }
  return ids
}

/**
 * Returns a 64-bit fingerprint of a znode's path and creation. Fingerprints of two trees are
 * comparable if both use the same `hasher`.
 */
function markOf(tree: DataTree, id: number, hasher: DataTree): bigint {
  return tree.long(id, Field.czxid) ^ (BigInt(hasher.pathHash(id, tree)) << 32n)
}

function includes(sorted: BigInt64Array, value: bigint): boolean {
  let [low, high] = [0, sorted.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if (sorted[middle]! < value) low = middle + 1
    else high = middle
  }
  return sorted[low] === value
}
