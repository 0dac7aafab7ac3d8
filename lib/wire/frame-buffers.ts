/**
 * Reusable buffers in which large frames are assembled. A newly allocated buffer of a megabyte
 * comes straight from the kernel, and its page faults cost several times as much as copying the
 * frame.
 */

/**
 * The size of a buffer, which fits the largest frame that the default jute.maxbuffer allows,
 * including its length field.
 */
const BUFFER_BYTES: number = (1 << 20) + 4
const WORTH_BYTES: number = 32 << 10
/**
 * The maximum number of buffers, including those in use. Clients that announce large frames and
 * never send them therefore can't tie up more memory than these buffers.
 */
const BUFFERS_MAX = 4

const all: Uint8Array[] = []
const unused: Uint8Array[] = []

/** Returns undefined if the size doesn't suit these buffers, or if all of them are in use. */
export function borrowBuffer(sizeBytes: number): Uint8Array | undefined {
  if (sizeBytes < WORTH_BYTES || sizeBytes > BUFFER_BYTES) return undefined
  if (unused.length > 0 || all.length === BUFFERS_MAX) return unused.pop()
  all.push(new Uint8Array(BUFFER_BYTES))
  return all.at(-1)
}

/** Ignores an array that wasn't borrowed. */
export function returnBuffer(bytes: Uint8Array): void {
  if (all.includes(bytes)) unused.push(bytes)
}
