import { OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../../../lib/wire/reader.ts'
import { type DataTree, NOT_FOUND } from '../../tree/data-tree.ts'
import { Field } from '../../tree/memory/columns.ts'
import { childNamesBytes } from '../../tree/replies/replies.ts'
import { multiReadBytes } from '../ops/multi-read.ts'

/** A read whose reply is shorter than this never has to wait for memory. */
const LARGE_OUTPUT_BYTES: number = 32 << 10
/** Operations whose reply or notifications repeat the paths in the request. */
const ECHOES: ReadonlySet<number> = new Set([OpCode.sync, OpCode.setWatches, OpCode.setWatches2])

/**
 * Estimates whether a read will have a large reply. `reader` must be past the header, and isn't
 * moved.
 */
export function isLargeRead(tree: DataTree, type: number, reader: Reader): boolean {
  const { position, remaining, view } = reader
  const isList = type === OpCode.getChildren || type === OpCode.getChildren2
  if (ECHOES.has(type)) return remaining > LARGE_OUTPUT_BYTES
  if (type === OpCode.multiRead) return isLargeMultiRead(tree, reader)
  if (!isList && type !== OpCode.getData) return false
  const length = remaining < 4 ? -1 : view.getInt32(position)
  if (length < 0 || length > remaining - 4) return false
  const id = tree.findBytes(view, position + 4, length)
  if (id === NOT_FOUND) return false
  if (!isList) return tree.columns.get(id, Field.dataLength) > LARGE_OUTPUT_BYTES
  return childNamesBytes(tree, id, LARGE_OUTPUT_BYTES) > LARGE_OUTPUT_BYTES
}

function isLargeMultiRead(tree: DataTree, reader: Reader): boolean {
  try {
    const mayReadAll = { mayRead: () => true }
    return multiReadBytes(tree, mayReadAll, reader, LARGE_OUTPUT_BYTES) > LARGE_OUTPUT_BYTES
  } catch (error) {
    // The reply to a malformed request is only a header.
    if (error instanceof JuteError) return false
    throw error
  }
}
