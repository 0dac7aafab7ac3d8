/** Compares the znodes of two trees to find out whether they have a common history. */
import { epochOf, type Zxid, zxid } from '../../lib/wire/ids.ts'
import { parentOf } from '../../lib/wire/paths.ts'
import type { Stat } from '../../lib/wire/records/data.ts'
import { type DataTree, NOT_FOUND, ROOT } from './data-tree.ts'
import type { Database } from './database.ts'
import { CREATED_CHILDREN_MAX, Field } from './memory/columns.ts'

/**
 * The number of znodes that are compared. A sample is enough, because different ensembles differ
 * even in the first znodes that their clients created.
 */
const SAMPLE_COUNT = 1000

/**
 * Whether a new tree is a later state of the former one. Besides `yes` and `no`, there are three
 * other results:
 *
 * - `behind`: the trees have a common history, but the former tree has a committed change to a
 *   znode that the new tree lacks.
 * - `unclear`: the trees differ, but uncommitted transactions in the former tree could explain
 *   that.
 * - `unrelated`: the trees don't contradict each other, but have nothing in common.
 */
export type ContinuationVerdict = 'yes' | 'behind' | 'unrelated' | 'unclear' | 'no'

/**
 * Decides whether a tree that is being received can be a later state of the tree that it replaces.
 * Call the constructor once the first znodes of the new tree have arrived. The former tree isn't
 * needed after that.
 */
export class TreeComparison {
  readonly next: Database
  readonly #ofOldZnodes: ContinuationVerdict
  readonly #committed: bigint
  readonly #newest: readonly Witness[]
  /**
   * `#marks` holds a fingerprint of each top-level znode in the former tree (see `markOf`).
   * `#czxids` holds the czxids of the same znodes.
   */
  readonly #marks: BigInt64Array
  readonly #czxids: BigInt64Array
  readonly #hasPersistent: boolean

  /**
   * `next` is the database that is being received, and `former` is the one that it replaces.
   * `committed` is the last zxid of `former` that is known to be committed. If it is undefined, any
   * transaction in the last epoch of `former` may be uncommitted.
   *
   * We check a sample of the znodes in `next` that are old enough to be in `former` too. Each must
   * be the same in both trees, unless an uncommitted transaction may have deleted it from `former`.
   * We don't compare the root's child count, because a single uncommitted create would change it.
   *
   * `isThorough` also checks whether `next` lacks the newest committed changes of `former`, which
   * gives the result `behind`. Finding those changes means reading all of `former`.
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
  result(): ContinuationVerdict {
    const result = this.#ofOldZnodes === 'yes' ? this.#compareRoots() : this.#ofOldZnodes
    const isBehind = this.#newest.some(witness => lacks(this.next.tree, witness))
    return result === 'yes' && isBehind ? 'behind' : result
  }

  /**
   * Compares the top-level znodes, to detect a new tree that comes from a later epoch of an
   * unrelated history. `compareOldZnodes` can miss such a tree, because all its znodes may be newer
   * than the former tree.
   *
   * An unrelated tree shares no top-level znode with the former tree. But neither does a real
   * successor in which all those znodes were deleted. The root's cversion helps to tell the two
   * cases apart. In a real successor, it still counts the creation of the deleted znodes.
   */
  #compareRoots(): ContinuationVerdict {
    const { tree, lastZxid } = this.next
    const ids = topLevel(tree)
    if (ids.some(id => includes(this.#marks, markOf(tree, id, tree)))) return 'yes'
    const result = this.#hasPersistent ? 'unrelated' : 'yes'
    const common = this.#committed < lastZxid ? this.#committed : lastZxid
    let creations = this.#czxids.filter(czxid => czxid <= common).length
    if (creations === 0) return result
    // The root's cversion counts all top-level znodes that were ever created. So in a real
    // successor of the former tree, it is at least `creations`. Add the top-level znodes that the
    // new tree has gained since, but only up to the snapshot's zxid. In a fuzzy snapshot, the
    // cversion may not count later ones.
    for (const id of ids) {
      const czxid = tree.long(id, Field.czxid)
      if (czxid > common && czxid <= lastZxid) creations++
    }
    return tree.columns.get(ROOT, Field.cversion) < creations ? 'no' : result
  }
}

/**
 * Checks the first `SAMPLE_COUNT` znodes of `next`. If a znode's czxid is at most the last zxid of
 * `former`, the znode must also exist in `former`, with the same czxid and ctime.
 */
function compareOldZnodes(
  next: Database,
  former: Database,
  committed: Zxid | undefined,
): ContinuationVerdict {
  const { tree } = next
  let result: ContinuationVerdict = 'yes'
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
    // In `former`, this path is either missing or belongs to a different znode. Our znode may have
    // been deleted there. If so, that happened at the zxid `changedAt` or earlier.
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
 * `newestChanges` leaves out a znode's ancestors if their paths are longer than this. In a very
 * deep tree, the paths of all ancestors together could need as much memory as the whole tree.
 */
const ANCESTOR_PATH_MAX = 2048

/** The path and Stat of a znode in the former tree, kept for comparison with the new tree. */
interface Witness {
  readonly path: string
  readonly stat: ReturnType<DataTree['stat']>
}

/**
 * Finds the client-created znode with the newest committed change. Returns that znode and its
 * ancestors. They are the best znodes to compare, because the newest changes are the ones that a
 * diverged history lacks.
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
 * Checks whether `tree` has the same znode as the former tree, but in an older state. Within one
 * history, a znode's zxids and versions only grow.
 */
function lacks(tree: DataTree, { path, stat: former }: Witness): boolean {
  const id = tree.find(path)
  if (id === NOT_FOUND) return false
  const stat = tree.stat(id)
  if (stat.czxid !== former.czxid) return false
  if (stat.mzxid < former.mzxid || stat.pzxid < former.pzxid) return true
  // A version wraps around, so one that seems lower may be more than 2^31 writes ahead. That is the
  // likelier explanation if the znode has been written since, and hasn't reached 2^32 writes.
  const mayBeFarAhead = stat.mzxid > former.mzxid && stat.version >>> 0 > former.version >>> 0
  if (((stat.version - former.version) | 0) < 0 && !mayBeFarAhead) return true
  // Once the count of created children has stopped, each further create lowers the cversion.
  if (tree.columns.get(id, Field.cversion) === CREATED_CHILDREN_MAX) return false
  return childChangesOf(stat) < childChangesOf(former)
}

/** The Stat's cversion as it would be if it didn't wrap around. */
function childChangesOf({ cversion, numChildren }: Stat): number {
  return ((cversion + numChildren) >>> 0) - numChildren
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
 * Whether a child of this znode was ever deleted. That is the case if more children were created
 * than exist now. The stored `cversion` is the number of created children. The root's `cversion`
 * doesn't count its child /zookeeper, so we add one there.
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
 * Returns a 64-bit fingerprint of a znode's path and czxid. Fingerprints from two trees can be
 * compared if both were computed with the same `hasher`.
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
