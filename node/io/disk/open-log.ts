/**
 * A transaction log that is being written (docs/internals/decisions/0004-o-dsync.md).
 *
 * The preallocated part of the file has no disk blocks yet. A write that needs a new block is slow,
 * because it also has to wait until the file system has written its metadata. So we pad such a
 * write with zeros. That makes the file system allocate further blocks, and the next writes don't
 * have to wait.
 *
 * Where possible, writes bypass the page cache (direct I/O). If the file system refuses a direct
 * write or stores only a part of it, the same bytes are written again through the page cache.
 *
 * After a failed sync, Linux keeps the bytes in the page cache but never tries to write them again.
 * The next start would read them there, sync the file without an error, and take them for durable.
 * So a write that has failed for good is cut off the file.
 */
import fs from 'node:fs'
import { promisify } from 'node:util'
import { nameSystemError, withNamedErrors } from '../../../lib/base/io/system-errors.ts'
import { type LogFile, staleLogError } from '../../storage/disk.ts'
import { reactionTo } from '../../storage/error-reactions.ts'
import { isDiskFullError } from '../../storage/storage-error.ts'
import { alignedZeros, blockEnd, blockStart, DirectBlocks } from './direct-blocks.ts'
import { LogPlace } from './log-place.ts'

const ZEROS: Uint8Array = alignedZeros(256 << 10)
/**
 * The largest write that is padded with zeros to allocate disk blocks in advance. Larger writes
 * would fill those blocks so quickly that writing the zeros would just double the disk's work.
 */
const PADDED_WRITE_MAX_BYTES: number = 64 << 10

const { O_CREAT, O_EXCL, O_RDWR } = fs.constants
/**
 * The flag for synchronous writes. On platforms that lack it, each write is followed by fdatasync.
 */
const O_DSYNC: number | undefined = fs.constants.O_DSYNC
const O_DIRECT: number | undefined = fs.constants.O_DIRECT

const open = promisify(fs.open)
const close = promisify(fs.close)
const read = promisify(fs.read)

type Done = (error?: Error) => void

export interface LogFlags {
  readonly sync: boolean
  /** If true, synced writes may bypass the page cache. */
  readonly direct: boolean
}

/**
 * Creates the file. An existing file is deleted instead of truncated, because another hard link may
 * still need its content.
 */
export async function createLog(file: string, { sync, direct }: LogFlags): Promise<OpenLog> {
  const dsync = sync ? (O_DSYNC ?? 0) : 0
  const create = (): Promise<number> => open(file, O_CREAT | O_EXCL | O_RDWR | dsync, 0o644)
  const fd = await create().catch(async (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error
    await fs.promises.unlink(file)
    return create()
  })
  const directFd =
    direct && dsync !== 0 && O_DIRECT !== undefined
      ? await open(file, O_RDWR | dsync | O_DIRECT).catch(() => undefined)
      : undefined
  return new OpenLog(fd, sync && dsync === 0, directFd, await LogPlace.of(file))
}

export class OpenLog implements LogFile {
  readonly #fd: number
  /** A second descriptor for the file, opened with O_DIRECT and O_DSYNC. */
  readonly #directFd: number | undefined
  readonly #syncAfterWrite: boolean
  /**
   * Prepares the aligned blocks for direct writes. It is undefined if all writes go through the
   * page cache.
   */
  #blocks: DirectBlocks | undefined
  /** The preallocated size of the file. */
  #size = 0
  /** The highest offset that any write has reached. */
  #writtenTo = 0
  /** Absent only in tests and benchmarks of the writes themselves. */
  readonly #place: LogPlace | undefined
  /** The offset and the value of the last byte that was written. */
  #lastAt = -1
  #lastByte = 0
  /** What `isIntact` saw at its previous call. */
  #verified = { modifiedNs: -1n, at: -1, byte: 0 }
  /** The buffer of the last `#hasByte`. Each new one would cost three system calls. */
  #spareBlock: Uint8Array | undefined = undefined
  #running = 0
  #whenIdle: (() => void) | null = null

  constructor(fd: number, syncAfterWrite: boolean, directFd?: number, place?: LogPlace) {
    this.#place = place
    this.#fd = fd
    this.#directFd = directFd
    this.#syncAfterWrite = syncAfterWrite
    this.#blocks = directFd === undefined ? undefined : new DirectBlocks()
  }

  write(bytes: Uint8Array, at: number, done: Done): void {
    this.#running += 1
    let waits = 2
    let failure: Error | null = null
    const end = (error: Error | null): void => {
      failure ??= error
      if (--waits > 0) return
      if (failure === null) this.#wrote(bytes, at)
      else if (mustCutOff(failure)) {
        this.#size = at
        fs.ftruncate(this.#fd, at, () => this.#end(failure, done))
        return
      }
      this.#end(failure, done)
    }
    this.#startWrite(bytes, at, end)
    // The path is checked while the bytes are being written, so the check adds no delay.
    this.#checkPlace(end)
  }

  #startWrite(bytes: Uint8Array, at: number, end: fs.NoParamCallback): void {
    const blocks = this.#blocksFor(bytes, at)
    if (blocks === undefined) {
      this.#writeRest(bytes, at, this.#withZeros(bytes, at), end)
      return
    }
    const from = blockStart(at)
    fs.writev(this.#directFd!, this.#withZeros(blocks, from), from, (error, written) => {
      if (error === null ? written >= blocks.length : !this.#mayRepeatAfter(error)) end(error)
      else this.#writeRest(bytes, at, [bytes], end)
    })
  }

  writeNow(bytes: Uint8Array, at: number): void {
    if (this.#place?.holdsNow(this.#leastSize) === false) throw staleLogError()
    try {
      if (!this.#writeDirectNow(bytes, at)) this.#writeCachedNow(bytes, at)
    } catch (error) {
      if (mustCutOff(error)) this.#cutOffNow(at)
      throw error
    }
    this.#wrote(bytes, at)
  }

  #cutOffNow(at: number): void {
    this.#size = at
    try {
      fs.ftruncateSync(this.#fd, at)
    } catch {
      // Such a file system has to be mounted again, which also empties its page cache.
    }
  }

  #writeCachedNow(bytes: Uint8Array, at: number): void {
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
    // Check first, because extending the file would hide that it has been truncated.
    this.#checkPlace(stale => {
      if (stale !== null) return queueMicrotask(() => this.#end(stale, done))
      fs.ftruncate(this.#fd, size, error => {
        if (error === null) this.#size = size
        this.#end(error, done)
      })
    })
  }

  /**
   * A backup that is copied over the file leaves its inode and its preallocated size unchanged. So
   * if the file has been modified, this method also reads the last byte that was written, and the
   * byte that was the last one at the previous call.
   */
  async isIntact(): Promise<boolean> {
    if (this.#place === undefined) return true
    const [before, at, byte] = [this.#verified, this.#lastAt, this.#lastByte]
    this.#running += 1
    try {
      const modifiedNs = await this.#place.modifiedNs(this.#leastSize)
      if (modifiedNs === undefined) return false
      if (modifiedNs === before.modifiedNs) return true
      if (!(await this.#hasByte(at, byte))) return false
      if (before.at !== at && !(await this.#hasByte(before.at, before.byte))) return false
      this.#verified = { modifiedNs, at, byte }
      return true
    } finally {
      this.#end(null, () => undefined)
    }
  }

  async #hasByte(at: number, byte: number): Promise<boolean> {
    if (at < 0) return true
    // Read the way we write. A read through the page cache can race with a direct write, and leave
    // an outdated page there.
    const fd = this.#blocks === undefined ? this.#fd : this.#directFd!
    const from = blockStart(at)
    const block = this.#spareBlock ?? alignedZeros(blockEnd(at + 1) - from)
    this.#spareBlock = undefined
    const { bytesRead } = await withNamedErrors(() => read(fd, block, 0, block.length, from))
    this.#spareBlock = block
    return bytesRead > at - from && block[at - from] === byte
  }

  get #leastSize(): number {
    return Math.max(this.#size, this.#lastAt + 1)
  }

  #checkPlace(done: fs.NoParamCallback): void {
    if (this.#place === undefined) done(null)
    else this.#place.holds(this.#leastSize, isThere => done(isThere ? null : staleLogError()))
  }

  #wrote(bytes: Uint8Array, at: number): void {
    this.#blocks?.written(bytes, at)
    this.#lastAt = at + bytes.length - 1
    this.#lastByte = bytes[bytes.length - 1] ?? 0
  }

  /**
   * Closes the file once the running writes have ended. Otherwise the system could reuse the
   * descriptor, and those writes would go to another file.
   */
  async close(): Promise<void> {
    if (this.#running > 0) {
      await new Promise<void>(resolve => {
        this.#whenIdle = resolve
      })
    }
    const fds = [this.#fd, this.#directFd].filter(fd => fd !== undefined)
    await Promise.all(fds.map(fd => close(fd)))
  }

  /**
   * Returns `bytes` as whole blocks for a direct write. Returns undefined if a direct write isn't
   * possible, for example because rounding up to whole blocks would make the file longer.
   */
  #blocksFor(bytes: Uint8Array, at: number): Uint8Array | undefined {
    if (blockEnd(at + bytes.length) > this.#size) return undefined
    return this.#blocks?.blocksFor(bytes, at)
  }

  /**
   * Tries a synchronous write that bypasses the page cache. Returns false if the bytes must be
   * written through the page cache instead.
   */
  #writeDirectNow(bytes: Uint8Array, at: number): boolean {
    const blocks = this.#blocksFor(bytes, at)
    if (blocks === undefined) return false
    const from = blockStart(at)
    try {
      return fs.writevSync(this.#directFd!, this.#withZeros(blocks, from), from) >= blocks.length
    } catch (error) {
      if (this.#mayRepeatAfter(error as NodeJS.ErrnoException)) return false
      throw error
    }
  }

  /**
   * Whether a failed direct write may be retried through the page cache. That is allowed if direct
   * writes are unsupported or the disk is full. After any other error, a successful retry wouldn't
   * prove that the data is durable.
   */
  #mayRepeatAfter(error: NodeJS.ErrnoException): boolean {
    if (error.code !== 'EINVAL') return isDiskFullError(nameSystemError(error))
    this.#blocks = undefined
    return true
  }

  /**
   * Returns the buffers to write: `bytes`, followed by zeros. The zeros make the file system
   * allocate the next blocks. No zeros are added when a write is retried because the disk was full.
   */
  #withZeros(bytes: Uint8Array, at: number): Uint8Array[] {
    const end = at + bytes.length
    if (end <= this.#writtenTo) return [bytes]
    const isShort = bytes.length <= PADDED_WRITE_MAX_BYTES
    const freeBytes = blockStart(this.#size) - end
    const count = isShort ? Math.max(0, Math.min(ZEROS.length, freeBytes)) : 0
    this.#writtenTo = end + count
    return count === 0 ? [bytes] : [bytes, ZEROS.subarray(0, count)]
  }

  /**
   * Writes `parts`. The first part is `rest`, which must be written completely. Any other part is
   * padding, and may be cut short.
   */
  #writeRest(rest: Uint8Array, at: number, parts: Uint8Array[], end: fs.NoParamCallback): void {
    fs.writev(this.#fd, parts, at, (error, written) => {
      if (error !== null) end(error)
      else if (written === 0) end(new Error('the disk accepted no bytes'))
      else if (written < rest.length) {
        // On a nearly full disk, a write succeeds only partly. The next write then reports the
        // error.
        const left = rest.subarray(written)
        this.#writeRest(left, at + written, [left], end)
      } else if (this.#syncAfterWrite) fs.fdatasync(this.#fd, end)
      else end(null)
    })
  }

  #end(error: Error | null, done: Done): void {
    this.#running -= 1
    if (this.#running === 0) this.#whenIdle?.()
    if (error === null) done()
    else done(nameSystemError(error))
  }
}

/**
 * Whether the bytes of a failed write must be removed. After a full disk they are written again,
 * and a log that has been moved may now be part of a backup.
 */
function mustCutOff(error: unknown): boolean {
  return reactionTo(nameSystemError(error)) === 'stop'
}
