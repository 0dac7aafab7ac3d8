/**
 * The order in which clients get a znode's children: oldest first, and by name if one transaction
 * has created them. It depends only on the tree's content, so all members agree on it.
 *
 * New children are linked in front of their siblings, so the links are normally in the reverse of
 * this order. A snapshot may have any order. Such a list is sorted when it is first read, which
 * keeps that work out of the start.
 */
import { copyRange } from '../../../lib/wire/views.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import { type Columns, Field } from '../memory/columns.ts'
import type { Slabs } from '../memory/slabs.ts'

/** Longer lists are unordered, because sorting one would hold up all clients. */
export const ORDERED_CHILDREN_MAX = 1000

export interface ZnodeRecords {
  readonly columns: Columns
  readonly slabs: Slabs
}

const SCRATCH_BYTES: number = 32 << 10
const scratch = new Uint8Array(SCRATCH_BYTES)
const scratchView = new DataView(scratch.buffer)

/**
 * Writes the children's names as Jute strings, if their links are in order and the names fit into
 * `mostBytes` and a small buffer. Otherwise it writes nothing, and returns false.
 *
 * This is the hot loop of getChildren. Following the links takes half of its time, so it checks the
 * order and copies the names in the same pass, and fills the buffer from its end.
 */
export function writeNamesIfInOrder(
  { columns, slabs }: ZnodeRecords,
  out: Writer,
  parent: number,
  mostBytes: number,
): boolean {
  const nameAt = columns.get(parent, Field.pathLength) + 1
  const leastAt = Math.max(0, SCRATCH_BYTES - mostBytes)
  let at = SCRATCH_BYTES
  let laterHigh = 0
  let laterLow = 0
  let laterLength = 0
  for (let id = columns.get(parent, Field.firstChild) - 1; id >= 0; ) {
    const page = columns.page(id)
    const base = columns.base(id)
    const ref = page[base + Field.pathRef]!
    const length = page[base + Field.pathLength]! - nameAt
    const laterAt = at
    at -= 4 + length
    if (at < leastAt) return false
    scratchView.setInt32(at, length)
    copyRange(scratch, scratchView, at + 4, slabs.view(ref), slabs.offset(ref) + nameAt, length)
    const high = page[base + Field.czxid]!
    const low = page[base + Field.czxid + 1]!
    if (laterAt < SCRATCH_BYTES) {
      const order =
        compareZxids(high, low, laterHigh, laterLow) ||
        compareBytes(scratchView, at + 4, length, scratchView, laterAt + 4, laterLength)
      if (order > 0) return false
    }
    laterHigh = high
    laterLow = low
    laterLength = length
    id = page[base + Field.next]! - 1
  }
  out.rawRange(scratchView, at, SCRATCH_BYTES - at)
  return true
}

/** Returns the ids of the children, in order. There must be at most `ORDERED_CHILDREN_MAX`. */
export function orderedChildren(tree: ZnodeRecords, parent: number): Int32Array {
  const { columns } = tree
  const ids = new Int32Array(columns.get(parent, Field.childCount))
  let isInOrder = true
  for (let at = ids.length - 1, id = columns.get(parent, Field.firstChild) - 1; at >= 0; at--) {
    if (isInOrder && at + 1 < ids.length) isInOrder = compareSiblings(tree, id, ids[at + 1]!) < 0
    ids[at] = id
    id = columns.get(id, Field.next) - 1
  }
  if (!isInOrder) sortChildren(tree, parent, ids)
  return ids
}

/** Negative if the znode `a` is listed before its sibling `b`. */
export function compareSiblings({ columns, slabs }: ZnodeRecords, a: number, b: number): number {
  const older = compareZxids(
    columns.get(a, Field.czxid),
    columns.get(a, Field.czxid + 1),
    columns.get(b, Field.czxid),
    columns.get(b, Field.czxid + 1),
  )
  if (older !== 0) return older
  const refA = columns.get(a, Field.pathRef)
  const refB = columns.get(b, Field.pathRef)
  return compareBytes(
    slabs.view(refA),
    slabs.offset(refA),
    columns.get(a, Field.pathLength),
    slabs.view(refB),
    slabs.offset(refB),
    columns.get(b, Field.pathLength),
  )
}

function compareZxids(highA: number, lowA: number, highB: number, lowB: number): number {
  if (highA !== highB) return highA < highB ? -1 : 1
  if (lowA === lowB) return 0
  return lowA >>> 0 < lowB >>> 0 ? -1 : 1
}

function compareBytes(
  a: DataView,
  startA: number,
  lengthA: number,
  b: DataView,
  startB: number,
  lengthB: number,
): number {
  const length = Math.min(lengthA, lengthB)
  let at = 0
  while (at + 4 <= length && a.getInt32(startA + at) === b.getInt32(startB + at)) at += 4
  while (at < length && a.getUint8(startA + at) === b.getUint8(startB + at)) at++
  return at < length ? a.getUint8(startA + at) - b.getUint8(startB + at) : lengthA - lengthB
}

/** Sorts `ids`, and links the children accordingly, so that the next list needs no sorting. */
function sortChildren(tree: ZnodeRecords, parent: number, ids: Int32Array): void {
  const { columns } = tree
  ids.sort((a, b) => compareSiblings(tree, a, b))
  // A scan follows the links, and would skip or repeat znodes.
  if (columns.isScanned) return
  // The first child's `previous` holds a count of descendants, which the new first child takes over.
  let previous = columns.get(columns.get(parent, Field.firstChild) - 1, Field.previous)
  columns.set(parent, Field.firstChild, ids.at(-1)! + 1)
  for (let at = ids.length - 1; at >= 0; at--) {
    columns.set(ids[at]!, Field.previous, previous)
    columns.set(ids[at]!, Field.next, at === 0 ? 0 : ids[at - 1]! + 1)
    previous = ids[at]! + 1
  }
}
