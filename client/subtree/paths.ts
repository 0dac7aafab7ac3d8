/** The paths of a subtree, in memory. */
import { nameOf } from '../../lib/wire/paths.ts'
import { childOf } from '../chroot.ts'
import type { Watcher } from '../watches.ts'
import { unlessSkipped, type Walk } from './job.ts'
import { mapMany } from './requests.ts'

export interface Branch {
  readonly path: string
  readonly name: string
  /** Sorted by name. */
  readonly children: readonly Branch[]
}

interface Reading {
  /** Set on every znode. */
  readonly watch?: Watcher | undefined
  readonly depth?: number | undefined
}

/** Reads `depth` levels below the top. Rejects with ZkError if the top does not exist. */
export async function readSubtree(
  walk: Walk,
  path: string,
  { watch, depth = Number.POSITIVE_INFINITY }: Reading = {},
): Promise<Branch> {
  interface Growing extends Branch {
    readonly children: Growing[]
  }
  const top: Growing = { path, name: nameOf(path), children: [] }
  let level = [top]
  let count = 0
  const list = async (branch: Growing): Promise<void> => {
    const request = walk.zk.getChildren(branch.path, { watch })
    const found = await (branch === top ? request : unlessSkipped(walk, branch.path, request))
    for (const name of [...(found?.children ?? [])].sort()) {
      branch.children.push({ path: childOf(branch.path, name), name, children: [] })
    }
    count++
  }
  for (let at = 0; level.length > 0 && at < depth; at++) {
    await mapMany(level, list, () => walk.progress?.('listing', count, undefined))
    level = level.flatMap(({ children }) => children)
  }
  return top
}

/** Parents before their children. */
export function pathsOf(top: Branch): readonly string[] {
  const branches = [top]
  // The list grows during the loop.
  for (const branch of branches) for (const child of branch.children) branches.push(child)
  return branches.map(({ path }) => path)
}

/**
 * The paths in the order of `ls -R`: first the children of a znode, then the subtree of each child.
 */
export function listedPaths(top: Branch): readonly string[] {
  const paths = [top.path]
  const open = [top]
  for (let branch = open.pop(); branch !== undefined; branch = open.pop()) {
    for (const { path } of branch.children) paths.push(path)
    for (const child of branch.children.toReversed()) open.push(child)
  }
  return paths
}
