/**
 * multiRead (22): client.md "multiRead". Each operation succeeds or fails alone; no watch is set.
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../../../lib/wire/reader.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import { NOT_FOUND } from '../../tree/data-tree.ts'
import type { Database } from '../../tree/database.ts'
import { writeChildNames, writeNodeData, writeNodeStat } from '../../tree/replies.ts'
import type { Connection } from '../connection.ts'
import { writeErrorResult, writeMultiEnd, writeMultiHeader } from './multi.ts'
import type { Read } from './operation.ts'

/** Longest reply: the frame of a request can name the same large value many times. */
const REPLY_MAX_BYTES: number = 64 << 20

export const multiRead: Read = (database, connection, reader, out) => {
  const maxBytes = Math.min(REPLY_MAX_BYTES, connection.replyMaxBytes)
  const end = out.length + maxBytes
  for (;;) {
    const type = reader.int()
    const done = reader.boolean()
    reader.int()
    if (done) break
    if (type !== OpCode.getData && type !== OpCode.getChildren) {
      throw new JuteError(`operation ${type} inside a multiRead`)
    }
    one(database, connection, type, reader, out, end)
    if (out.length >= end) throw new JuteError(`a multiRead of more than ${maxBytes} bytes`)
  }
  writeMultiEnd(out)
  return ErrorCode.ok
}

function one(
  database: Database,
  connection: Connection,
  type: typeof OpCode.getData | typeof OpCode.getChildren,
  reader: Reader,
  out: Writer,
  end: number,
): void {
  const { tree } = database
  const length = reader.range()
  const start = reader.rangeStart
  // The watch flag is read and has no effect.
  reader.boolean()
  if (length < 0) throw new JuteError('null path')
  const node = tree.findBytes(reader.view, start, length)
  if (node === NOT_FOUND) {
    writeErrorResult(out, ErrorCode.noNode)
    return
  }
  if (!connection.mayRead(tree.acl(node))) {
    writeErrorResult(out, ErrorCode.noAuth)
    return
  }
  writeMultiHeader(out, type, false, ErrorCode.ok)
  if (type === OpCode.getChildren) {
    writeChildNames(tree, out, node, end - out.length)?.close()
    return
  }
  writeNodeData(tree, out, node)
  writeNodeStat(tree, out, node)
}
