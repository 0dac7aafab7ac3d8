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
 * The maximum number of buffers, including those in use. It limits the memory that clients can tie
 * up by announcing large frames and never sending them.
 */
const BUFFERS_MAX = 4

const all: Uint8Array[] = []
const unused: Uint8Array[] = []

/**
 * Lends out a buffer for a frame of `sizeBytes`. Returns undefined if the frame is too small to
 * benefit, if it is too large for a buffer, or if all buffers are in use.
 */
export function borrowBuffer(sizeBytes: number): Uint8Array | undefined {
  if (sizeBytes < WORTH_BYTES || sizeBytes > BUFFER_BYTES) return undefined
  if (unused.length > 0 || all.length === BUFFERS_MAX) return unused.pop()
  all.push(new Uint8Array(BUFFER_BYTES))
  return all.at(-1)
}

/** Gives back a buffer from `borrowBuffer`. Any other array is ignored. */
export function returnBuffer(bytes: Uint8Array): void {
  if (all.includes(bytes)) unused.push(bytes)
}
