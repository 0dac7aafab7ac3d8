/** The result of `zk du`: the largest subtrees, values and child lists. */

import { walkSubtree } from '../client/walk.ts'
import { formatBytes, formatCount } from '../lib/base/amounts.ts'
import { escapeName } from '../lib/base/escape-text.ts'
import { LargestItems } from '../lib/base/largest.ts'
import { ZnodeMemoryEstimator } from './footprint.ts'
import { type AclAndStat, type SubtreeSurvey, utf8Length } from './subtree-survey.ts'
import { formatTable } from './table.ts'

export interface SubtreeSize {
  readonly znodes: number
  /**
   * The total size of the paths and values, counted in the same way as the metric
   * `approximate_data_size`.
   */
  readonly bytes: number
  /** Bytes that a member needs for the znodes, their paths, values and ACLs. */
  readonly memory: number
}

interface Row extends SubtreeSize {
  readonly path: string
}

export interface DuOptions {
  /** The number of rows in each list. */
  readonly rows: number
  readonly by: keyof SubtreeSize
  /** If set, all subtrees down to this level are listed, and none below it. */
  readonly depth: number | undefined
}

export interface SubtreeUsage extends Row {
  readonly subtrees: readonly Row[]
  readonly values: readonly { readonly path: string; readonly bytes: number }[]
  readonly childLists: readonly {
    readonly path: string
    readonly children: number
    readonly bytes: number
  }[]
}

/**
 * If one child accounts for at least this fraction of a subtree's size, the table lists that child
 * instead of the subtree.
 */
const MOSTLY = 0.9
/** Longer paths are shortened in the middle. */
const PATH_MAX_LENGTH = 300

/**
 * A row that may be listed for a subtree in the table of largest subtrees. That is decided later,
 * when the subtree's ancestors have been measured, because the table may list an ancestor instead.
 */
interface Candidate {
  readonly row: Row
  /** The size of the whole subtree. */
  readonly size: number
  /**
   * True if both of these conditions hold:
   * - The subtree's root has just one child, or one child holds nearly all of the subtree's size.
   * - No single row below the root can stand for the whole subtree.
   *
   * Such znodes can form a long chain, and only the topmost znode of a chain gets a row in the
   * table.
   */
  readonly isChain: boolean
}

interface Sum extends Record<'znodes' | 'bytes' | 'memory', number> {
  readonly level: number
  readonly children: number
  /**
   * The `Candidate` for the largest subtree directly below this znode. Children that have no
   * children of their own are ignored.
   */
  largest?: Candidate
}

export async function measureSubtree(
  survey: SubtreeSurvey,
  top: string,
  { rows, by, depth }: DuOptions,
): Promise<SubtreeUsage> {
  const subtrees = new LargestItems<Row>(rows, each => each[by])
  const values = new LargestItems<SubtreeUsage['values'][number]>(rows, ({ bytes }) => bytes)
  const lists = new LargestItems<SubtreeUsage['childLists'][number]>(rows, each =>
    by === 'znodes' ? each.children : each.bytes,
  )
  const footprints = new ZnodeMemoryEstimator()
  let total: Row = { path: top, znodes: 0, bytes: 0, memory: 0 }
  await walkSubtree<Sum, AclAndStat | undefined>(top, {
    readBatch: survey.readBatch,
    enter: async (path, parent, known) => {
      const found = await survey.read(path, known)
      if (found === undefined) return undefined
      const { dataLength, numChildren: children } = found.stat
      values.add({ path, bytes: dataLength })
      if (children > 0) lists.add({ path, children, bytes: found.listBytes })
      const pathBytes = utf8Length(path)
      const memory = footprints.of(pathBytes, dataLength, found.acl)
      const level = parent === undefined ? 0 : parent.level + 1
      const state = { level, children, znodes: 1, bytes: pathBytes + dataLength, memory }
      return { state, children: found.children }
    },
    leave: (path, sum, parent) => {
      const { znodes, bytes, memory, level, largest } = sum
      const row = { path, znodes, bytes, memory }
      if (parent === undefined) {
        total = row
        if (largest !== undefined) subtrees.add(largest.row)
        return
      }
      parent.znodes += znodes
      parent.bytes += bytes
      parent.memory += memory
      if (depth !== undefined && level <= depth) subtrees.add(row)
      if (depth !== undefined || znodes === 1) return
      const own = candidateFor(row, sum, by, subtrees)
      const rival = parent.largest
      const isLargest = rival === undefined || own.size > rival.size
      if (isLargest) parent.largest = own
      if (rival !== undefined) subtrees.add(isLargest ? rival.row : own.row)
    },
    progress: survey.progress,
  })
  return { ...total, subtrees: subtrees.items, values: values.items, childLists: lists.items }
}

/**
 * Returns the `Candidate` that represents a znode's subtree in the table. If one descendant holds
 * nearly all of the subtree's size, that descendant's row represents the subtree.
 *
 * Otherwise the znode's own row does, and the row for its largest child is added to `subtrees`.
 * That child's row is left out if the znode and the child belong to one chain (see `isChain`).
 */
function candidateFor(
  row: Row,
  { largest, children }: Sum,
  by: keyof SubtreeSize,
  subtrees: LargestItems<Row>,
): Candidate {
  const size = row[by]
  if (largest === undefined) return { row, size, isChain: false }
  if (!largest.isChain && largest.row[by] >= size * MOSTLY) return { ...largest, size }
  const isChain = children === 1 || largest.size >= size * MOSTLY
  if (!(isChain && largest.isChain)) subtrees.add(largest.row)
  return { row, size, isChain }
}

export function formatSubtreeUsage(usage: SubtreeUsage, by: keyof SubtreeSize): string {
  const { path, znodes, bytes, memory, subtrees, values, childLists } = usage
  const part = (size: SubtreeSize): string => `${Math.round((100 * size[by]) / usage[by])} %`
  const tables = [
    [
      ['MEMORY', 'BYTES', 'ZNODES', 'PART', 'SUBTREE'],
      ...subtrees.map(each => [
        formatBytes(each.memory),
        formatBytes(each.bytes),
        formatCount(each.znodes),
        part(each),
        shortPath(each.path),
      ]),
    ],
    [['BYTES', 'VALUE OF'], ...values.map(each => [formatBytes(each.bytes), shortPath(each.path)])],
    [
      ['BYTES', 'CHILDREN', 'CHILD LIST OF'],
      ...childLists.map(each => [
        formatBytes(each.bytes),
        formatCount(each.children),
        shortPath(each.path),
      ]),
    ],
  ]
  const count = `${formatCount(znodes)} ${znodes === 1 ? 'znode' : 'znodes'}`
  return [
    `${escapeName(path)} has ${count} with ${formatBytes(bytes)} of paths and values. A member needs ${formatBytes(memory)} for them.`,
    ...tables.filter(rows => rows.length > 1).map(rows => formatTable(rows).join('\n')),
  ].join('\n\n')
}

function shortPath(path: string): string {
  const half = PATH_MAX_LENGTH / 2
  return escapeName(
    path.length > PATH_MAX_LENGTH ? `${path.slice(0, half)}…${path.slice(-half)}` : path,
  )
}
