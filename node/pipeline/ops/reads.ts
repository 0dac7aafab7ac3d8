/**
 * Handles exists (3), getData (4), getACL (6), getChildren (8), getChildren2 (12),
 * getAllChildrenNumber (104), getEphemerals (103), sync (9), ping (11) and whoAmI (107). See
 * client.md "Rules of each operation". Paths are looked up directly from the request's bytes,
 * without being decoded.
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { Perms } from '../../../lib/wire/opcodes.ts'
import type { Reader } from '../../../lib/wire/reader.ts'
import { writeAcl } from '../../../lib/wire/records/data.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import { maskDigests, mayAccess } from '../../auth/acl.ts'
import { type DataTree, NOT_FOUND } from '../../tree/data-tree.ts'
import type { Database } from '../../tree/database.ts'
import { EncodedPath } from '../../tree/encoded-path.ts'
import { Field } from '../../tree/memory/columns.ts'
import {
  writeChildNames,
  writeEphemeralPaths,
  writeNodeData,
  writeNodeStat,
} from '../../tree/replies/replies.ts'
import { SharedStream } from '../../tree/replies/shared-bytes.ts'
import { ValueStream } from '../../tree/replies/value-stream.ts'
import { WatchMode } from '../../tree/watches/watch-table.ts'
import type { Connection } from '../connections/connection.ts'
import { OUTPUT_PIECE_BYTES, STREAM_OVERHEAD_BYTES } from '../connections/output.ts'
import type { ReadHandler } from './operation.ts'

/**
 * At most this many bytes of a list of znode names are written into a reply at once. The rest of
 * the list is streamed as fast as the client reads it.
 */
const LIST_MAX_BYTES = 500_000

const requested = new EncodedPath()

/**
 * Returns how many bytes of a list of znode names are copied into the reply at once. The remaining
 * names are streamed by a `ListingStream`. A `ListingStream` itself needs memory, namely one bit
 * for each znode in the tree. So streaming is worthwhile only for a list that is larger than that.
 */
function listMaxBytes({ columns }: DataTree, { output }: Connection): number {
  return Math.min(
    LIST_MAX_BYTES,
    Math.max(output.roomBytes, STREAM_OVERHEAD_BYTES + columns.idLimit / 8),
  )
}

/**
 * Checks whether a znode's value or a list of names is copied into the reply instead of being
 * streamed. Short data is always copied. Medium-sized data is copied if the connection's memory
 * limit for output allows it.
 */
function isCopied(output: Connection['output'], length: number): boolean {
  return length <= STREAM_OVERHEAD_BYTES || length <= Math.min(OUTPUT_PIECE_BYTES, output.roomBytes)
}

export function writeValue(tree: DataTree, { output }: Connection, out: Writer, id: number): void {
  const length = tree.columns.get(id, Field.dataLength)
  if (isCopied(output, length)) {
    writeNodeData(tree, out, id)
    return
  }
  out.int(length)
  const shared = tree.replies.value(id)
  output.insert(shared === undefined ? new ValueStream(tree, id) : new SharedStream(shared))
}

export function writeChildren(
  tree: DataTree,
  connection: Connection,
  out: Writer,
  id: number,
): void {
  const { output } = connection
  const shared = tree.replies.childNames(id)
  if (shared === undefined) {
    output.insert(writeChildNames(tree, out, id, listMaxBytes(tree, connection)))
    return
  }
  out.int(tree.childCount(id))
  if (isCopied(output, shared.length)) out.raw(shared.bytes, 0, shared.length)
  else output.insert(new SharedStream(shared))
}

/**
 * Sets a one-shot watch. If the watch is refused, returns the error with which the whole read
 * fails.
 */
function watch(
  { watches }: Database,
  table: 'data' | 'child',
  reader: Reader,
  start: number,
  length: number,
  connection: Connection,
): ErrorCode {
  const path = requested.ofRequest(reader.view, start, length)
  const err = connection.watchRefusal(watches, path, table)
  if (err === ErrorCode.ok) watches[table].add(path, connection, WatchMode.standard)
  return err
}

export const exists: ReadHandler = (database, connection, reader, out) => {
  const length = reader.range()
  const start = reader.rangeStart
  const watches = reader.boolean()
  if (length < 0) return ErrorCode.marshallingError
  const { tree } = database
  const node = tree.findBytes(reader.view, start, length)
  const isThere = node !== NOT_FOUND
  if (!isThere && reader.bytes.subarray(start, start + length).includes(0)) {
    return ErrorCode.badArguments
  }
  if (isThere && !tree.hasOpenAcl(node) && !connection.mayRead(tree.acl(node))) {
    return ErrorCode.noAuth
  }
  const err = watches ? watch(database, 'data', reader, start, length, connection) : ErrorCode.ok
  if (err !== ErrorCode.ok) return err
  if (!isThere) return ErrorCode.noNode
  writeNodeStat(tree, out, node)
  return ErrorCode.ok
}

/**
 * Finds the znode whose value or children a request asks for, and sets a watch if the request has
 * the watch flag. Returns the znode's id, or a negative ErrorCode if the request is refused.
 */
function askedFor(
  database: Database,
  connection: Connection,
  reader: Reader,
  table: 'data' | 'child',
): number {
  const length = reader.range()
  const start = reader.rangeStart
  const watches = reader.boolean()
  if (length < 0) return ErrorCode.marshallingError
  const { tree } = database
  const node = tree.findBytes(reader.view, start, length)
  if (node === NOT_FOUND) return ErrorCode.noNode
  if (!tree.hasOpenAcl(node) && !connection.mayRead(tree.acl(node))) return ErrorCode.noAuth
  const err = watches ? watch(database, table, reader, start, length, connection) : ErrorCode.ok
  return err === ErrorCode.ok ? node : err
}

export const getData: ReadHandler = (database, connection, reader, out) => {
  const node = askedFor(database, connection, reader, 'data')
  if (node < 0) return node as ErrorCode
  writeValue(database.tree, connection, out, node)
  writeNodeStat(database.tree, out, node)
  return ErrorCode.ok
}

export const getChildren: ReadHandler = (database, connection, reader, out) => {
  const node = askedFor(database, connection, reader, 'child')
  if (node < 0) return node as ErrorCode
  writeChildren(database.tree, connection, out, node)
  return ErrorCode.ok
}

export const getChildren2: ReadHandler = (database, connection, reader, out) => {
  const node = askedFor(database, connection, reader, 'child')
  if (node < 0) return node as ErrorCode
  writeChildren(database.tree, connection, out, node)
  writeNodeStat(database.tree, out, node)
  return ErrorCode.ok
}

export const getAllChildrenNumber: ReadHandler = (database, connection, reader, out) => {
  const length = reader.range()
  if (length < 0) return ErrorCode.marshallingError
  const { tree } = database
  const node = tree.findBytes(reader.view, reader.rangeStart, length)
  if (node === NOT_FOUND) return ErrorCode.noNode
  if (!connection.mayRead(tree.acl(node))) return ErrorCode.noAuth
  out.int(tree.descendantCount(node))
  return ErrorCode.ok
}

export const getAcl: ReadHandler = (database, connection, reader, out) => {
  const length = reader.range()
  if (length < 0) return ErrorCode.marshallingError
  const { tree } = database
  const { schemes, ids } = connection
  const node = tree.findBytes(reader.view, reader.rangeStart, length)
  if (node === NOT_FOUND) return ErrorCode.noNode
  const acl = tree.acl(node)
  if (!mayAccess(schemes, acl, Perms.read | Perms.admin, ids)) return ErrorCode.noAuth
  const isAdmin = mayAccess(schemes, acl, Perms.admin, ids)
  out.vector(isAdmin ? acl : maskDigests(acl), writeAcl)
  writeNodeStat(tree, out, node)
  return ErrorCode.ok
}

export const getEphemerals: ReadHandler = (database, connection, reader, out) => {
  const asked = reader.string() ?? ''
  const prefix = ['', '/'].includes(asked.trim()) ? '' : asked
  const { sessionId } = connection
  connection.output.insert(
    writeEphemeralPaths(
      database.tree,
      out,
      sessionId,
      requested.of(prefix),
      listMaxBytes(database.tree, connection),
    ),
  )
  return ErrorCode.ok
}

/** Echoes the path, which may be any string. */
export const sync: ReadHandler = (_database, _connection, reader, out) => {
  const length = reader.range()
  if (length < 0) out.int(-1)
  else out.range(reader.view, reader.rangeStart, length)
  return ErrorCode.ok
}

export const ping: ReadHandler = () => ErrorCode.ok

export const whoAmI: ReadHandler = (_database, { schemes, ids }, _reader, out) => {
  out.vector(ids, (writer, id) => writer.string(id.scheme).string(schemes.userName(id)))
  return ErrorCode.ok
}
