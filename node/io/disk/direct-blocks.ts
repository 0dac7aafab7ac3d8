/**
 * Turns appends to a file into what O_DIRECT takes: whole blocks, from memory that begins at the
 * border of a block (open(2)).
 */

/** A multiple of the sector of nearly all disks. Others refuse the write with EINVAL. */
const BLOCK_BYTES = 4096
/** The copy of a longer write would need too much memory. */
const MAX_BYTES: number = 4 << 20

/**
 * V8 takes whole pages from the system for a buffer that is resizable. They need memory only once
 * they are written. Were they not aligned, the write would be refused with EINVAL.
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
  /** Begins with the bytes that the file has in its last block. */
  readonly #buffer = alignedZeros(MAX_BYTES)
  /** The end of the bytes in the file. NaN, which equals no offset: it is unknown. */
  #end = 0

  /**
   * The blocks from `blockStart(at)` on as they are after this write. They are valid until
   * `written`. Undefined: the write must go through the page cache.
   */
  blocksFor(bytes: Uint8Array, at: number): Uint8Array | undefined {
    const head = at % BLOCK_BYTES
    const length = blockEnd(head + bytes.length)
    if (at !== this.#end || length > MAX_BYTES) return undefined
    this.#buffer.set(bytes, head)
    return this.#buffer.fill(0, head + bytes.length, length).subarray(0, length)
  }

  /** The file has these bytes now, whichever way they took. */
  written(bytes: Uint8Array, at: number): void {
    const end = at + bytes.length
    const tail = end % BLOCK_BYTES
    if (bytes.length >= tail) this.#buffer.set(bytes.subarray(bytes.length - tail))
    else this.#buffer.set(bytes, tail - bytes.length)
    // After a write at another place the last block is unknown for good.
    this.#end = at === this.#end ? end : Number.NaN
  }
}
