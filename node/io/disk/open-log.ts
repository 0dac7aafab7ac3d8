/**
 * A transaction log that is being written. Its preallocated part has no blocks, and a write that
 * needs a new block also waits for the file system's own records. So such a write carries zeros
 * behind its bytes, and the following writes find their blocks.
 */
import fs from 'node:fs'
import type { LogFile } from '../../storage/disk.ts'

const ZEROS: Uint8Array = new Uint8Array(256 << 10)
/** Longer writes would need new blocks so often that the zeros only double the disk's work. */
const ZEROS_BEHIND_MAX_BYTES: number = 64 << 10

type Done = (error?: Error) => void

export class OpenLog implements LogFile {
  readonly #fd: number
  readonly #syncAfterWrite: boolean
  /** As preallocated. */
  #size = 0
  /** No write has reached beyond this offset. */
  #writtenTo = 0
  #running = 0
  #whenIdle: (() => void) | null = null

  constructor(fd: number, syncAfterWrite: boolean) {
    this.#fd = fd
    this.#syncAfterWrite = syncAfterWrite
  }

  write(bytes: Uint8Array, at: number, done: Done): void {
    this.#running += 1
    this.#writeRest(bytes, at, this.#withZeros(bytes, at), done)
  }

  writeNow(bytes: Uint8Array, at: number): void {
    let written = fs.writevSync(this.#fd, this.#withZeros(bytes, at), at)
    while (written < bytes.length) {
      const more = fs.writeSync(this.#fd, bytes, written, bytes.length - written, at + written)
      if (more === 0) throw new Error('the disk accepted no bytes')
      written += more
    }
    if (this.#syncAfterWrite) fs.fdatasyncSync(this.#fd)
  }

  extend(size: number, done: Done): void {
    this.#running += 1
    fs.ftruncate(this.#fd, size, error => {
      if (error === null) this.#size = size
      this.#end(error, done)
    })
  }

  /**
   * Waits for running writes: the system may reuse the descriptor, and they would
   * hit another file.
   */
  async close(): Promise<void> {
    if (this.#running > 0) {
      await new Promise<void>(resolve => {
        this.#whenIdle = resolve
      })
    }
    await new Promise<void>((resolve, reject) => {
      fs.close(this.#fd, error => (error ? reject(error) : resolve()))
    })
  }

  /** A write that is repeated after a full disk carries no zeros. */
  #withZeros(bytes: Uint8Array, at: number): Uint8Array[] {
    const end = at + bytes.length
    if (end <= this.#writtenTo) return [bytes]
    const isShort = bytes.length <= ZEROS_BEHIND_MAX_BYTES
    const count = isShort ? Math.max(0, Math.min(ZEROS.length, this.#size - end)) : 0
    this.#writtenTo = end + count
    return count === 0 ? [bytes] : [bytes, ZEROS.subarray(0, count)]
  }

  /** `parts` begin with `rest`. The disk may leave out the others. */
  #writeRest(rest: Uint8Array, at: number, parts: Uint8Array[], done: Done): void {
    fs.writev(this.#fd, parts, at, (error, written) => {
      if (error !== null) this.#end(error, done)
      else if (written === 0) this.#end(new Error('the disk accepted no bytes'), done)
      else if (written < rest.length) {
        // A nearly full disk first writes a part. The next write reports the error.
        const left = rest.subarray(written)
        this.#writeRest(left, at + written, [left], done)
      } else if (this.#syncAfterWrite) fs.fdatasync(this.#fd, late => this.#end(late, done))
      else this.#end(null, done)
    })
  }

  #end(error: Error | null, done: Done): void {
    this.#running -= 1
    if (this.#running === 0) this.#whenIdle?.()
    if (error === null) done()
    else done(error)
  }
}
