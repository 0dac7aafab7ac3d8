/** The paths of a subtree, in memory. */
import { baseNameOf } from '../../lib/wire/paths.ts'
import { walkSubtree } from '../walk.ts'
import type { Watcher } from '../watches.ts'
import { ignoreSkippedZnode, type SubtreeWalkOptions } from './job.ts'

export interface SubtreeBranch {
  readonly path: string
  readonly name: string
  /** Sorted by name. */
  readonly children: readonly SubtreeBranch[]
}

/** A caller that prints the paths needs them again as lines, as one text and as bytes. */
const LIST_COPIES = 3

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
  interface Growing extends SubtreeBranch {
    readonly level: number
    readonly children: Growing[]
  }
  const top: Growing = { path, name: baseNameOf(path), level: 0, children: [] }
  let characters = 0
  await walkSubtree<Growing>(path, {
    enter: async (path, parent) => {
      const state = parent
        ? { path, name: baseNameOf(path), level: parent.level + 1, children: [] }
        : top
      characters += path.length
      parent?.children.push(state)
      if (state.level >= depth) return undefined
      const request = walk.zk.getChildren(path, { watch })
      const found = await (state === top ? request : ignoreSkippedZnode(walk, path, request))
      return { state, children: found?.children.toSorted() }
    },
    progress: count => {
      walk.checkMemory?.()
      walk.progress?.('listing', count, undefined)
    },
  })
  walk.checkMemory?.(LIST_COPIES * characters)
  return top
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
