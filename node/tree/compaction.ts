/**
 * Moves blocks out of slabs that are mostly free, so that a few small blocks don't keep a whole
 * slab allocated.
 */
import type { Columns } from './columns.ts'
import type { Slabs } from './slabs.ts'

/** A step ends after this much work. Looking at a record counts as copying 16 bytes. */
const STEP_BYTES: number = 64 << 10
const RECORD_BYTES = 16

/**
 * Moves the blocks of sparse slabs, in steps. Blocks don't point back to their records, so all
 * records are read. `refFields` are the words of a record that refer to a block. Each of them is
 * followed by the block's length. The records may change between two steps.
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
