/**
 * Loads a snapshot with only the beginning of each long value. That is enough to list or check the
 * snapshot, which then needs little memory.
 */
import { Reader } from '../../lib/wire/reader.ts'
import { Writer } from '../../lib/wire/writer.ts'
import type { TreeTarget } from '../../node/storage/snapshots/tree-stream.ts'
import type { Database } from '../../node/tree/database.ts'
import { PREVIEW_BYTES } from './txn-text.ts'

/** Shortening a value up to this length would take longer than storing it. */
const LONG_BYTES = 4096

/** Adds to `dropped` how many bytes each shortened value has lost. */
export function shorteningValues(
  target: TreeTarget,
  { tree }: Database,
  dropped: Map<string, number>,
): TreeTarget {
  return {
    ...target,
    node: reader => {
      const { position: start, bytes, end } = reader
      const path = reader.remaining > LONG_BYTES ? reader.string() : null
      const lengthAt = reader.position
      const length = path === null ? 0 : reader.int()
      if (path === null || length <= LONG_BYTES) {
        reader.position = start
        return target.node(reader)
      }
      const valueAt = reader.position
      const record = new Writer()
        .raw(bytes, start, lengthAt - start)
        .buffer(bytes.subarray(valueAt, valueAt + PREVIEW_BYTES))
        .raw(bytes, valueAt + length, end - valueAt - length)
      target.node(new Reader(record.copy()))
      reader.position = end
      dropped.set(path || '/', length - PREVIEW_BYTES)
    },
    end: () => {
      target.end()
      for (const [path, bytes] of dropped) tree.quotas.dataChanged(path, bytes)
    },
  }
}
