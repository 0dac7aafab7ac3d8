/** Finds the `jute.maxbuffer` that restored data needs. A backup doesn't record that setting. */

import type { DataTree } from '../node/tree/data-tree.ts'
import { Field } from '../node/tree/memory/columns.ts'

const DEFAULT_MAX_BUFFER = 0xfffff
/** What a `setData` request has besides its path and its value: header, two lengths and version. */
const FIXED_BYTES: number = 8 + 4 + 4 + 4
/** Keeps the summary of a restore within the 4 KiB of a container's termination message. */
const PATH_MAX_BYTES = 256

export interface NeededLimit {
  /** The size of the request that rewrites `largestZnode`. */
  readonly maxBufferBytes: number
  readonly largestZnode: string
}

/** Returns undefined if the default limit lets clients rewrite every znode. */
export function neededLimit(tree: DataTree): NeededLimit | undefined {
  const { columns } = tree
  let largest = -1
  let maxBufferBytes = DEFAULT_MAX_BUFFER
  for (let id = columns.nextUsed(0); id !== -1; id = columns.nextUsed(id + 1)) {
    const bytes =
      FIXED_BYTES + columns.get(id, Field.pathLength) + columns.get(id, Field.dataLength)
    if (bytes <= maxBufferBytes) continue
    largest = id
    maxBufferBytes = bytes
  }
  if (largest === -1) return undefined
  return { maxBufferBytes, largestZnode: tree.path(largest, PATH_MAX_BYTES) }
}
