/**
 * Converts appends to a file into the form that O_DIRECT requires: whole blocks, from memory that
 * is aligned to a block (open(2)).
 */

/**
 * The block size. It is a multiple of the sector size of nearly all disks. On the few other disks,
 * direct writes fail with EINVAL.
 */
const BLOCK_BYTES = 4096
/**
 * The size limit for a direct write. Each write is first copied into an aligned buffer, so a larger
 * limit would cost too much memory.
 */
const MAX_BYTES: number = 4 << 20

/**
 * Allocates zeroed memory that is aligned to a page, as O_DIRECT requires. V8 takes whole pages
 * from the system for a resizable buffer, and a page uses physical memory only once it is written
 * to.
 */
export function alignedZeros(length: number): Uint8Array {
  return new Uint8Array(new ArrayBuffer(length, { maxByteLength: length }), 0, length)
}

export function blockStart(offset: number): number {
  return offset - (offset % BLOCK_BYTES)
}

export function blockEnd(offset: number): number {
  return blockStart(offset + BLOCK_BYTES - 1)
}

export class DirectBlocks {
  /**
   * The buffer for writes. It starts with the bytes that the file already has in its last block.
   */
  readonly #buffer = alignedZeros(MAX_BYTES)
  /** The offset at which the file's data ends, or NaN if that is unknown. */
  #end = 0

  /**
   * Returns the whole blocks that must be written, starting at `blockStart(at)`, to put `bytes` at
   * offset `at`. The result is valid until `written` is called. Returns undefined if the write must
   * go through the page cache.
   */
  blocksFor(bytes: Uint8Array, at: number): Uint8Array | undefined {
    const head = at % BLOCK_BYTES
    const length = blockEnd(head + bytes.length)
    if (at !== this.#end || length > MAX_BYTES) return undefined
    this.#buffer.set(bytes, head)
    return this.#buffer.fill(0, head + bytes.length, length).subarray(0, length)
  }

  /**
   * Records that `bytes` were written at offset `at`. Call this after every write, including writes
   * through the page cache.
   */
  written(bytes: Uint8Array, at: number): void {
    const end = at + bytes.length
    const tail = end % BLOCK_BYTES
    if (bytes.length >= tail) this.#buffer.set(bytes.subarray(bytes.length - tail))
    else this.#buffer.set(bytes, tail - bytes.length)
    // A direct write must include the bytes that the file's last block already has. We know those
    // bytes only if each write starts where the previous one ended. After a write anywhere else, we
    // stop using direct writes for this file.
    this.#end = at === this.#end ? end : Number.NaN
  }
}
