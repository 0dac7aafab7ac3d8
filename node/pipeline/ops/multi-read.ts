/**
 * The operation multiRead, opcode 22 (client.md "Multi operations"). Each of its reads succeeds or
 * fails independently, and none of them sets a watch.
 */
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../../../lib/wire/reader.ts'
import { STAT_BYTES } from '../../../lib/wire/records/data.ts'
import type { Writer } from '../../../lib/wire/writer.ts'
import type { Config } from '../../config/config.ts'
import { type DataTree, NOT_FOUND } from '../../tree/data-tree.ts'
import { Field } from '../../tree/memory/columns.ts'
import { childNamesBytes, writeNodeStat } from '../../tree/replies/replies.ts'
import type { Connection } from '../connections/connection.ts'
import { writeErrorResult, writeMultiEnd, writeMultiHeader } from './multi.ts'
import type { ReadHandler } from './operation.ts'
import { writeChildren, writeValue } from './reads.ts'

/**
 * The maximum size of a reply. A limit is needed because one small request can ask for the same
 * large value many times.
 */
const REPLY_MAX_BYTES: number = 64 << 20
const MULTI_HEADER_BYTES = 9

interface Part {
  readonly type: typeof OpCode.getData | typeof OpCode.getChildren
  readonly node: number
  readonly err: ErrorCode
}

/**
 * Answers a multiRead. It computes the size of the reply before building it, so that a reply that
 * is too long uses no memory.
 */
export const multiRead: ReadHandler = ({ tree }, connection, reader, out, { limits }) => {
  const maxBytes = Math.min(REPLY_MAX_BYTES, connection.replyMaxBytes)
  const parts: Part[] = []
  const bytes = multiReadBytes(tree, connection, reader, maxBytes, parts)
  if (exceedsSettings(tree, parts, limits.multiRead)) return ErrorCode.badArguments
  if (bytes > maxBytes) throw new JuteError(`a multiRead of more than ${maxBytes} bytes`)
  out.reserve(Math.min(bytes, connection.output.roomBytes))
  for (const part of parts) writeResult(tree, connection, out, part)
  writeMultiEnd(out)
  return ErrorCode.ok
}

/** Like Apache, counts only the values, and each child's name with its four bytes of length. */
function exceedsSettings(
  tree: DataTree,
  parts: readonly Part[],
  { maxOps, maxResponseBytes }: Config['limits']['multiRead'],
): boolean {
  if (maxOps > 0 && parts.length > maxOps) return true
  if (maxResponseBytes <= 0) return false
  let bytes = 0
  for (const part of parts) {
    if (part.err !== ErrorCode.ok) continue
    const framingBytes = part.type === OpCode.getData ? 4 + STAT_BYTES : 4
    const mostBytes = Math.min(REPLY_MAX_BYTES, maxResponseBytes - bytes + framingBytes)
    bytes += resultBytes(tree, part, mostBytes) - framingBytes
    if (bytes > maxResponseBytes) return true
  }
  return false
}

type Rights = Pick<Connection, 'mayRead'>

/**
 * Returns the size of the reply to a multiRead, but stops counting once the size exceeds
 * `mostBytes`. The reader's position doesn't change. Each operation is added to `parts` with the
 * znode that it refers to.
 */
export function multiReadBytes(
  tree: DataTree,
  rights: Rights,
  reader: Reader,
  mostBytes: number,
  parts?: Part[],
): number {
  const start = reader.position
  let bytes = MULTI_HEADER_BYTES
  try {
    while (bytes <= mostBytes) {
      const part = readPart(tree, rights, reader)
      if (part === undefined) break
      parts?.push(part)
      bytes += MULTI_HEADER_BYTES + resultBytes(tree, part, mostBytes - bytes)
    }
    return bytes
  } finally {
    reader.position = start
  }
}

/** Reads and looks up the next part. Returns undefined after the last one. */
function readPart(tree: DataTree, rights: Rights, reader: Reader): Part | undefined {
  const type = reader.int()
  const done = reader.boolean()
  reader.int()
  if (done) return undefined
  if (type !== OpCode.getData && type !== OpCode.getChildren) {
    throw new JuteError(`operation ${type} inside a multiRead`)
  }
  const length = reader.range()
  const start = reader.rangeStart
  // The watch flag is read and has no effect.
  reader.boolean()
  if (length < 0) throw new JuteError('null path')
  const node = tree.findBytes(reader.view, start, length)
  if (node === NOT_FOUND) return { type, node, err: ErrorCode.noNode }
  return { type, node, err: rights.mayRead(tree.acl(node)) ? ErrorCode.ok : ErrorCode.noAuth }
}

function resultBytes(tree: DataTree, { type, node, err }: Part, mostBytes: number): number {
  if (err !== ErrorCode.ok) return 4
  if (type === OpCode.getChildren) return childNamesBytes(tree, node, mostBytes)
  return 4 + Math.max(0, tree.columns.get(node, Field.dataLength)) + STAT_BYTES
}

function writeResult(
  tree: DataTree,
  connection: Connection,
  out: Writer,
  { type, node, err }: Part,
): void {
  if (err !== ErrorCode.ok) {
    writeErrorResult(out, err)
    return
  }
  writeMultiHeader(out, type, false, ErrorCode.ok)
  if (type === OpCode.getChildren) {
    writeChildren(tree, connection, out, node)
    return
  }
  writeValue(tree, connection, out, node)
  writeNodeStat(tree, out, node)
}
