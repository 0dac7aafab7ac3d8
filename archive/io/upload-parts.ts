/** Cuts an upload into parts, so that a large object is never in memory as a whole. */
import { createHash } from 'node:crypto'
import type { ByteChunks } from '../store.ts'

/**
 * S3 allows 10,000 parts, so an object can have up to 80 GB. The size is fixed, because some stores
 * require parts of equal size, and Google requires a multiple of 256 KiB.
 */
export const PART_BYTES: number = 8 << 20

export function md5Of(part: Uint8Array): Buffer {
  return createHash('md5').update(part).digest()
}

/** Regroups the chunks into one or more parts of PART_BYTES. Only the last part may be shorter. */
export async function* inParts(chunks: ByteChunks): AsyncGenerator<Buffer> {
  let kept: Uint8Array[] = []
  let length = 0
  let isFirst = true
  for await (const chunk of chunks) {
    kept.push(chunk)
    for (length += chunk.length; length >= PART_BYTES; length -= PART_BYTES) {
      const all = Buffer.concat(kept)
      kept = [all.subarray(PART_BYTES)]
      isFirst = false
      yield all.subarray(0, PART_BYTES)
    }
  }
  if (length > 0 || isFirst) yield Buffer.concat(kept)
}
