/**
 * multiRead (22): client.md "multiRead". Each operation succeeds or fails alone; no watch is set.
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../../../lib/wire/reader.ts'
import { STAT_BYTES } from '../../../lib/wire/records/data.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import { Field } from '../../tree/columns.ts'
import { type DataTree, NOT_FOUND } from '../../tree/data-tree.ts'
import {
  childNamesBytes,
  writeChildNames,
  writeNodeData,
  writeNodeStat,
} from '../../tree/replies.ts'
import type { Connection } from '../connection.ts'
import { writeErrorResult, writeMultiEnd, writeMultiHeader } from './multi.ts'
import type { Read } from './operation.ts'

/** Longest reply: the frame of a request can name the same large value many times. */
const REPLY_MAX_BYTES: number = 64 << 20
const MULTI_HEADER_BYTES = 9

interface Part {
  readonly type: typeof OpCode.getData | typeof OpCode.getChildren
  readonly node: number
  readonly err: ErrorCode
}

/** Measures the reply first, so that one which is too long takes no memory. */
export const multiRead: Read = ({ tree }, connection, reader, out) => {
  const maxBytes = Math.min(REPLY_MAX_BYTES, connection.replyMaxBytes)
  const start = reader.position
  let bytes = MULTI_HEADER_BYTES
  for (const part of readParts(tree, connection, reader)) {
    bytes += MULTI_HEADER_BYTES + resultBytes(tree, part, maxBytes - bytes)
    if (bytes > maxBytes) throw new JuteError(`a multiRead of more than ${maxBytes} bytes`)
  }
  out.reserve(bytes)
  reader.position = start
  for (const part of readParts(tree, connection, reader)) writeResult(tree, out, part)
  writeMultiEnd(out)
  return ErrorCode.ok
}

function* readParts(tree: DataTree, connection: Connection, reader: Reader): Generator<Part> {
  for (;;) {
    const type = reader.int()
    const done = reader.boolean()
    reader.int()
    if (done) return
    if (type !== OpCode.getData && type !== OpCode.getChildren) {
      throw new JuteError(`operation ${type} inside a multiRead`)
    }
    const length = reader.range()
    const start = reader.rangeStart
    // The watch flag is read and has no effect.
    reader.boolean()
    if (length < 0) throw new JuteError('null path')
    const node = tree.findBytes(reader.view, start, length)
    if (node === NOT_FOUND) yield { type, node, err: ErrorCode.noNode }
    else
      yield {
        type,
        node,
        err: connection.mayRead(tree.acl(node)) ? ErrorCode.ok : ErrorCode.noAuth,
      }
  }
}

function resultBytes(tree: DataTree, { type, node, err }: Part, mostBytes: number): number {
  if (err !== ErrorCode.ok) return 4
  if (type === OpCode.getChildren) return childNamesBytes(tree, node, mostBytes)
  return 4 + Math.max(0, tree.columns.get(node, Field.dataLength)) + STAT_BYTES
}

function writeResult(tree: DataTree, out: Writer, { type, node, err }: Part): void {
  if (err !== ErrorCode.ok) {
    writeErrorResult(out, err)
    return
  }
  writeMultiHeader(out, type, false, ErrorCode.ok)
  if (type === OpCode.getChildren) {
    writeChildNames(tree, out, node)
    return
  }
  writeNodeData(tree, out, node)
  writeNodeStat(tree, out, node)
}
