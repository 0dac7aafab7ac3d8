/**
 * One znode in a snapshot: `ustring path, buffer data, long aclId, StatPersisted` (disk.md
 * "Snapshot layout").
 */
import { parentLength } from '../../lib/wire/path-bytes.ts'
import { JuteError, type Reader } from '../../lib/wire/reader.ts'
import { copyRange } from '../../lib/wire/views.ts'
import type { Writer } from '../../lib/wire/writer.ts'
import { readStoredAclId } from './acl-table.ts'
import type { DataTree } from './data-tree.ts'
import { Field, NO_PARENT } from './memory/columns.ts'
import type { Slabs } from './memory/slabs.ts'
import { NOT_FOUND, type Znodes } from './znodes.ts'

/**
 * The positions of a znode's 32-bit words, in the order in which StatPersisted stores them. A
 * 64-bit field takes two words.
 */
const PERSISTED = [
  Field.czxid,
  Field.czxid + 1,
  Field.mzxid,
  Field.mzxid + 1,
  Field.ctime,
  Field.ctime + 1,
  Field.mtime,
  Field.mtime + 1,
  Field.version,
  Field.cversion,
  Field.aversion,
  Field.owner,
  Field.owner + 1,
  Field.pzxid,
  Field.pzxid + 1,
] as const
const STAT_PERSISTED_BYTES = PERSISTED.length * 4

/**
 * The size of a record without the bytes of its path and value: two length fields, aclId and
 * StatPersisted.
 */
export const SNAPSHOT_NODE_BYTES: number = 4 + 4 + 8 + STAT_PERSISTED_BYTES

/** Appends the record of a znode. */
export function writeSnapshotNode(
  znodes: Znodes,
  writer: Writer,
  id: number,
  aclId: number = znodes.columns.get(id, Field.aclId),
): void {
  const { columns, slabs } = znodes
  const page = columns.page(id)
  const base = columns.base(id)
  const pathLength = page[base + Field.pathLength]!
  const dataLength = page[base + Field.dataLength]!
  const maxBytes = SNAPSHOT_NODE_BYTES + pathLength + Math.max(0, dataLength)
  let at = writer.reserve(maxBytes)
  const { view } = writer
  view.setInt32(at, pathLength)
  at = copyBlock(slabs, writer, at + 4, page[base + Field.pathRef]!, pathLength)
  view.setInt32(at, dataLength)
  at = copyBlock(slabs, writer, at + 4, page[base + Field.dataRef]!, dataLength)
  view.setInt32(at, aclId >> 31)
  view.setInt32(at + 4, aclId)
  at += 8
  for (let i = 0; i < PERSISTED.length; i++, at += 4) {
    view.setInt32(at, page[base + PERSISTED[i]!]!)
  }
  writer.length = at
}

/**
 * Copies the bytes that `ref` points to in `slabs` to position `at` of the writer. Returns the
 * position after them.
 */
function copyBlock(slabs: Slabs, writer: Writer, at: number, ref: number, length: number): number {
  if (length <= 0) return at
  copyRange(writer.bytes, writer.view, at, slabs.view(ref), slabs.offset(ref), length)
  return at + length
}

const words = new Int32Array(PERSISTED.length)

/**
 * Loads one znode into the tree. The reader must hold the znode's whole record. Throws JuteError if
 * the znode's parent is missing.
 */
export function readSnapshotNode(tree: DataTree, reader: Reader): void {
  const pathLength = reader.range()
  const pathStart = reader.rangeStart
  if (pathLength < 0) throw new JuteError('a znode without a path')
  const dataLength = reader.range()
  const dataStart = reader.rangeStart
  const aclId = readStoredAclId(reader)
  for (let i = 0; i < PERSISTED.length; i++) words[PERSISTED[i]! - Field.czxid] = reader.int()
  const parent = parentOf(tree, reader.view, pathStart, pathLength)
  tree.load(reader.view, pathStart, pathLength, parent, dataStart, dataLength, aclId, words)
}

function parentOf(tree: DataTree, view: DataView, start: number, length: number): number {
  if (length === 0) return NO_PARENT
  const slash = parentLength(view, start, length)
  if (slash < 0) throw new JuteError('a path without a slash')
  const parent = tree.findBytes(view, start, slash)
  if (parent === NOT_FOUND) throw new JuteError('a znode before its parent')
  return parent
}
