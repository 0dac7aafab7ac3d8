/**
 * Writes the parts of a znode into replies. It copies them straight from the tree's storage
 * (`columns.ts` and `slabs.ts`).
 */
import { STAT_BYTES } from '../../../lib/wire/records/data.ts'
import { isSameRange } from '../../../lib/wire/views.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import type { DataTree } from '../data-tree.ts'
import type { EncodedPath } from '../encoded-path.ts'
import { Field } from '../memory/columns.ts'
import { OwnerKind, ownerKind } from '../owner.ts'
import { ORDERED_CHILDREN_MAX, orderedChildren, writeNamesIfInOrder } from './child-order.ts'
import { ListingStream, writeName } from './listing.ts'
import { OrderedListingStream } from './ordered-listing.ts'
import type { Stream } from './streams.ts'

/** The Stat as clients see it (client.md "Stored owner of a node" and "Child version"). */
export function writeNodeStat(tree: DataTree, out: Writer, id: number): void {
  const page = tree.columns.page(id)
  const base = tree.columns.base(id)
  const at = out.reserve(STAT_BYTES)
  const { view } = out
  view.setInt32(at, page[base + Field.czxid]!)
  view.setInt32(at + 4, page[base + Field.czxid + 1]!)
  view.setInt32(at + 8, page[base + Field.mzxid]!)
  view.setInt32(at + 12, page[base + Field.mzxid + 1]!)
  view.setInt32(at + 16, page[base + Field.ctime]!)
  view.setInt32(at + 20, page[base + Field.ctime + 1]!)
  view.setInt32(at + 24, page[base + Field.mtime]!)
  view.setInt32(at + 28, page[base + Field.mtime + 1]!)
  view.setInt32(at + 32, page[base + Field.version]!)
  const children = page[base + Field.childCount]!
  view.setInt32(at + 36, page[base + Field.cversion]! * 2 - children)
  view.setInt32(at + 40, page[base + Field.aversion]!)
  const high = page[base + Field.owner]!
  const low = page[base + Field.owner + 1]!
  const isEphemeral =
    (high | low) !== 0 && ownerKind(high, low, tree.options) === OwnerKind.ephemeral
  view.setInt32(at + 44, isEphemeral ? high : 0)
  view.setInt32(at + 48, isEphemeral ? low : 0)
  view.setInt32(at + 52, Math.max(0, page[base + Field.dataLength]!))
  view.setInt32(at + 56, children)
  view.setInt32(at + 60, page[base + Field.pzxid]!)
  view.setInt32(at + 64, page[base + Field.pzxid + 1]!)
  out.length = at + STAT_BYTES
}

/** Writes the value as a Jute buffer, with the length -1 for null. */
export function writeNodeData(tree: DataTree, out: Writer, id: number): void {
  const length = tree.columns.get(id, Field.dataLength)
  if (length <= 0) {
    out.int(length)
    return
  }
  // Reserve room for the Stat too. Otherwise a long value could fill the buffer, and writing the
  // Stat after it would double the buffer's size.
  out.reserve(4 + length + STAT_BYTES)
  const ref = tree.columns.get(id, Field.dataRef)
  out.range(tree.slabs.view(ref), tree.slabs.offset(ref), length)
}

/**
 * The size of the vector of child names. Counting stops as soon as the size exceeds `mostBytes`.
 */
export function childNamesBytes(tree: DataTree, id: number, mostBytes: number): number {
  const knownBytes = tree.replies.childNamesBytes(id)
  if (knownBytes !== undefined) return 4 + knownBytes
  const nameAt = tree.columns.get(id, Field.pathLength) + 1
  let bytes = 4
  for (let child = tree.firstChild(id); child >= 0; child = tree.nextSibling(child)) {
    bytes += 4 + tree.columns.get(child, Field.pathLength) - nameAt
    if (bytes > mostBytes) break
  }
  return bytes
}

/**
 * Writes the names of the children as a vector of strings. It stops once it has written at least
 * `mostBytes`. If names remain, it returns a stream that writes them later.
 */
export function writeChildNames(
  tree: DataTree,
  out: Writer,
  id: number,
  mostBytes: number = Number.POSITIVE_INFINITY,
): Stream | undefined {
  const { columns, slabs } = tree
  const nameAt = columns.get(id, Field.pathLength) + 1
  const count = tree.childCount(id)
  const end = out.int(count).length + mostBytes
  if (count <= ORDERED_CHILDREN_MAX) {
    if (count === 0 || writeNamesIfInOrder(tree, out, id, mostBytes)) return undefined
    const ids = orderedChildren(tree, id)
    let at = 0
    while (at < count && out.length < end) writeName(tree, out, ids[at++]!, nameAt)
    return at === count ? undefined : new OrderedListingStream(tree, ids.slice(at), nameAt)
  }
  let child = tree.firstChild(id)
  // This loop may run a million times. So it reads a child's name and next sibling directly from
  // the array that holds the child's record (`page`), and looks that array up only once.
  while (child >= 0 && out.length < end) {
    const page = columns.page(child)
    const base = columns.base(child)
    const ref = page[base + Field.pathRef]!
    out.range(slabs.view(ref), slabs.offset(ref) + nameAt, page[base + Field.pathLength]! - nameAt)
    child = page[base + Field.next]! - 1
  }
  if (child < 0) return undefined
  const rest = new ListingStream(tree, nameAt)
  for (; child >= 0; child = tree.nextSibling(child)) rest.add(child)
  return rest
}

/** Like `writeChildNames`, for the paths of a session's ephemeral znodes that have this prefix. */
export function writeEphemeralPaths(
  tree: DataTree,
  out: Writer,
  owner: bigint,
  prefix: EncodedPath,
  mostBytes: number,
): ListingStream | undefined {
  const countAt = out.length
  let count = 0
  let rest: ListingStream | undefined
  out.int(0)
  for (const id of tree.ephemerals.of(owner)) {
    if (!startsWith(tree, id, prefix)) continue
    count++
    if (out.length - countAt < mostBytes) writeName(tree, out, id, 0)
    else (rest ??= new ListingStream(tree, 0)).add(id)
  }
  out.view.setInt32(countAt, count)
  return rest
}

function startsWith({ columns, slabs }: DataTree, id: number, prefix: EncodedPath): boolean {
  const { view, start, length } = prefix
  if (columns.get(id, Field.pathLength) < length) return false
  const ref = columns.get(id, Field.pathRef)
  return isSameRange(slabs.view(ref), slabs.offset(ref), view, start, length)
}
