/**
 * Finds the subtree that uses most of the memory. It samples znodes, so that the search itself
 * needs little memory.
 */

import type { DataTree } from './data-tree.ts'
import { Field } from './memory/columns.ts'
import { znodeBytes } from './znodes.ts'

const SAMPLES = 500
const PATH_MAX_BYTES = 200
const ZNODES_PER_STEP = 256
/**
 * If a single child holds at least this share of a subtree's memory, the search reports that child
 * instead of the whole subtree.
 */
const MOST = 0.8

export interface Subtree {
  readonly path: string
  /** The subtree's share of the tree's memory, from 0 to 1. */
  readonly part: number
}

/**
 * Finds the subtree that uses the most memory. The generator yields at intervals, and the tree may
 * change while it is paused.
 */
export function* largestSubtree(tree: DataTree): Generator<string, Subtree> {
  const { acls, columns } = tree
  const stepBytes = tree.footprintBytes / SAMPLES
  const samples: (readonly string[])[] = []
  let bytes = 0
  for (let id = columns.nextUsed(0), seen = 1; id !== -1; id = columns.nextUsed(id + 1), seen++) {
    bytes += znodeBytes(columns.get(id, Field.pathLength), columns.get(id, Field.dataLength))
    bytes += acls.bytesPerUser(columns.get(id, Field.aclId))
    for (; bytes >= stepBytes; bytes -= stepBytes) samples.push(leadingNames(tree, id))
    if (seen % ZNODES_PER_STEP === 0) yield ''
  }
  let within = samples
  let path = ''
  for (let depth = 0; ; depth++) {
    const children = [...Map.groupBy(within, names => names[depth])]
    const [name, below = []] = children.sort(([, a], [, b]) => b.length - a.length)[0] ?? []
    const least = depth === 0 ? samples.length / 10 : within.length * MOST
    if (name === undefined || below.length < least) break
    within = below
    path += `/${name}`
  }
  return { path: path || '/', part: within.length / Math.max(1, samples.length) }
}

/**
 * Returns the leading components of a znode's path. Only the first `PATH_MAX_BYTES` of the path are
 * read, and a component that this limit cuts off is left out.
 */
function leadingNames(tree: DataTree, id: number): readonly string[] {
  const names = tree.path(id, PATH_MAX_BYTES).slice(1).split('/')
  return tree.columns.get(id, Field.pathLength) > PATH_MAX_BYTES ? names.slice(0, -1) : names
}
