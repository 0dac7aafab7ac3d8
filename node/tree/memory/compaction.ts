/**
 * Compacts the slabs, the large buffers from which blocks of memory are allocated. Blocks are moved
 * out of slabs that are mostly free, so that a few small blocks don't keep a whole slab allocated.
 */
import type { Columns } from './columns.ts'
import type { Slabs } from './slabs.ts'

/**
 * The amount of work in one step of compaction, measured in bytes copied. Looking at a record
 * counts as copying 16 bytes.
 */
const STEP_BYTES: number = 64 << 10
const RECORD_BYTES = 16

/**
 * Moves blocks of memory out of slabs (large buffers) that are mostly free. A block doesn't know
 * which record refers to it, so this function scans all records. `refFields` lists the fields of a
 * record that refer to a block. Each of these fields is followed by one that holds the block's
 * length. The function yields after each step of work, and the caller may change the records
 * between steps.
 */
export function* compactSlabs(
  slabs: Slabs,
  records: Columns,
  refFields: readonly number[],
): Generator<undefined> {
  if (!slabs.isSparse) return
  slabs.retireSparsest()
  let work = 0
  for (let id = records.nextUsed(0); id !== -1 && slabs.hasRetired; id = records.nextUsed(id + 1)) {
    for (const field of refFields) {
      const ref = records.get(id, field)
      if (!slabs.isRetired(ref)) continue
      const length = records.get(id, field + 1)
      records.set(id, field, slabs.move(ref, length))
      work += length
    }
    work += RECORD_BYTES
    if (work < STEP_BYTES) continue
    work = 0
    yield
  }
}
