/** The paths of a subtree, in memory. */
import { RingQueue } from '../../lib/base/ring.ts'
import { baseNameOf } from '../../lib/wire/paths.ts'
import { childPathOf } from '../chroot.ts'
import { ZkError } from '../errors.ts'
import { readEach, type Unread } from '../read-each.ts'
import { hasErrorCode } from '../retry.ts'
import type { Watcher } from '../watches.ts'
import type { SubtreeWalkOptions } from './job.ts'
import { mapAll, visitQueue } from './requests.ts'

export interface SubtreeBranch {
  readonly path: string
  readonly name: string
  /** Sorted by name. */
  readonly children: readonly SubtreeBranch[]
}

/** A caller that prints the paths needs them again as lines, as one text and as bytes. */
const LIST_COPIES = 3

/** About the memory that a listed znode takes. */
const BRANCH_BYTES = 150
/** From this many children on, the memory for them is asked for in advance. */
const LONG_LIST = 10_000

interface Reading {
  /** A watch to set on every znode. */
  readonly watch?: Watcher | undefined
  readonly depth?: number | undefined
}

/**
 * Reads the paths of the subtree at `path`, down to `depth` levels. Rejects with ZkError if `path`
 * does not exist.
 */
export async function readSubtree(
  walk: SubtreeWalkOptions,
  path: string,
  { watch, depth = Number.POSITIVE_INFINITY }: Reading = {},
): Promise<SubtreeBranch> {
  const top: Growing = { path, name: baseNameOf(path), level: 0, children: NO_CHILDREN }
  const queue = new RingQueue<Growing>()
  if (depth > 0) queue.push(top)
  const list = async (branches: readonly Growing[]) => {
    const paths = branches.map(each => each.path)
    const lists = watch ? watchChildLists(walk, paths, watch) : readChildLists(walk, paths)
    return { branches, lists: await lists }
  }
  let [count, characters] = [0, 0]
  for await (const { branches, lists } of visitQueue(queue, each => each.path.length, list)) {
    for (const [i, branch] of branches.entries()) {
      const names = lists[i]!
      if (typeof names === 'string') {
        if (branch === top || (names === 'noAuth' && walk.skip === undefined)) {
          throw new ZkError(names, { operation: 'getChildren', path: branch.path })
        }
        if (names === 'noAuth') walk.skip?.(branch.path)
      } else if (names.length > 0) {
        const level = branch.level + 1
        walk.checkMemory?.()
        branch.children = names.map(name => {
          const child = { path: childPathOf(branch.path, name), name, level, children: NO_CHILDREN }
          if (level < depth) queue.push(child)
          characters += child.path.length
          return child
        })
      }
    }
    count += branches.length
    walk.checkMemory?.()
    walk.progress?.('listing', count, undefined)
  }
  walk.checkMemory?.(LIST_COPIES * characters)
  return top
}

interface Growing extends SubtreeBranch {
  readonly level: number
  children: readonly SubtreeBranch[]
}

const NO_CHILDREN: readonly never[] = []

/**
 * Reads the sorted names of each znode's children. The lists of one batch can be very large, so the
 * memory is checked as they arrive, and they are dropped if it runs out.
 */
export async function readChildLists(
  { zk, checkMemory }: SubtreeWalkOptions,
  paths: readonly string[],
): Promise<readonly (readonly string[] | Unread)[]> {
  let shortage: unknown
  const lists = await readEach(zk, 'getChildren', paths, names => {
    if (names === null || names.length === 0 || shortage !== undefined) return NO_CHILDREN
    try {
      checkMemory?.(names.length < LONG_LIST ? 0 : names.length * BRANCH_BYTES)
    } catch (error) {
      shortage = error
    }
    return names.toSorted()
  })
  if (shortage !== undefined) throw shortage
  return lists
}

async function watchChildLists(
  { zk }: SubtreeWalkOptions,
  paths: readonly string[],
  watch: Watcher,
): Promise<readonly (readonly string[] | Unread)[]> {
  return await mapAll(paths, async path => {
    try {
      return (await zk.getChildren(path, { watch })).children.toSorted()
    } catch (error) {
      if (!hasErrorCode(error, 'noNode', 'noAuth')) throw error
      return error.code as Unread
    }
  })
}

/** Returns all paths, with parents before their children. */
export function subtreePaths(top: SubtreeBranch): readonly string[] {
  const branches = [top]
  // The loop also visits the branches that it appends, so it walks the whole tree level by level.
  for (const branch of branches) for (const child of branch.children) branches.push(child)
  return branches.map(({ path }) => path)
}

/**
 * The paths in the order of `ls -R`: first the children of a znode, then the subtree of each child.
 */
export function listedPaths(top: SubtreeBranch): readonly string[] {
  const paths = [top.path]
  const open = [top]
  for (let branch = open.pop(); branch !== undefined; branch = open.pop()) {
    for (const { path } of branch.children) paths.push(path)
    for (const child of branch.children.toReversed()) open.push(child)
  }
  return paths
}
