/** Implements the Disk port on a real file system. Every error that leaves it has been named. */
import fs from 'node:fs'
import type { FileHandle } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileError } from '../../../lib/base/file-errors.ts'
import { nameSystemError, withNamedErrors } from '../../../lib/base/io/system-errors.ts'
import type { ByteSink, Disk, LogFile } from '../../storage/disk.ts'
import { snapshotReserve, type VolumeSpace } from '../../storage/space.ts'
import { isMissingFileError } from '../../storage/storage-error.ts'
import { diskSpaceFromStatfs } from './disk-space.ts'
import { makeDirs } from './make-dirs.ts'
import { createLog } from './open-log.ts'
import { syncDir } from './sync-dir.ts'

/**
 * A snapshot is synced to disk each time this many bytes have been written. Otherwise a write to
 * the transaction log might have to wait until a whole snapshot is flushed.
 */
const SINK_SYNC_BYTES: number = 8 << 20

const COPY_CHUNK_BYTES: number = 1 << 20
/**
 * The error codes which mean that a hard link can't be created. The file system may not support
 * hard links, or the file may have too many.
 */
const NO_LINKS: ReadonlySet<string> = new Set([
  'EPERM',
  'ENOTSUP',
  'EOPNOTSUPP',
  'ENOSYS',
  'EMLINK',
  'EXDEV',
  // Windows reports this code on FAT and exFAT, which have no hard links.
  'EISDIR',
])

const { O_CREAT, O_RDWR } = fs.constants

export class FileDisk implements Disk {
  readonly #isLogDirect: boolean

  /** config/keys/storage.ts explains `directIo`. */
  constructor({ directIo = true }: { readonly directIo?: boolean } = {}) {
    this.#isLogDirect = directIo
  }

  async list(dir: string): Promise<string[]> {
    return (await entriesOf(dir)).filter(entry => !entry.isDirectory()).map(entry => entry.name)
  }

  async size(file: string): Promise<number | undefined> {
    return fs.promises.stat(file).then(
      stat => stat.size,
      (error: unknown) => unlessMissing(error, undefined),
    )
  }

  stamp(file: string): Promise<string | undefined> {
    return fs.promises.stat(file, { bigint: true }).then(
      ({ dev, ino, size, mtimeNs }) => `${dev} ${ino} ${size} ${mtimeNs}`,
      (error: unknown) => {
        if (isMissingFileError(nameSystemError(error))) return undefined
        throw error
      },
    )
  }

  read(file: string, at: number, length: number, buffer?: Uint8Array): Promise<Uint8Array> {
    return withFile(file, 'r', async handle => {
      const { size } = await handle.stat()
      const maxBytes = Math.max(0, Math.min(length, size - at))
      const fits = buffer !== undefined && buffer.length >= maxBytes
      const bytes = fits ? buffer.subarray(0, maxBytes) : new Uint8Array(maxBytes)
      let filled = 0
      while (filled < bytes.length) {
        const { bytesRead } = await handle.read(bytes, filled, bytes.length - filled, at + filled)
        if (bytesRead === 0) break
        filled += bytesRead
      }
      return filled === bytes.length ? bytes : bytes.subarray(0, filled)
    })
  }

  async writeFile(file: string, bytes: Uint8Array, options: { sync: boolean }): Promise<void> {
    await fs.promises.writeFile(file, bytes, { flush: options.sync }).catch((error: unknown) => {
      throw naming(file, error)
    })
  }

  async overwrite(file: string, bytes: Uint8Array, options: { sync: boolean }): Promise<void> {
    await withFile(file, O_CREAT | O_RDWR, async handle => {
      await handle.write(bytes, 0, bytes.length, 0)
      if (options.sync) await handle.datasync()
    })
  }

  async duplicate(file: string, to: string): Promise<void> {
    try {
      // A hard link is safe, because `truncate` and `openLog` never change a file in place while it
      // has other links.
      await fs.promises.link(file, to)
    } catch (error) {
      if (!NO_LINKS.has((error as NodeJS.ErrnoException).code ?? '')) throw nameSystemError(error)
      await copy(file, to)
    }
  }

  async truncate(file: string, size: number): Promise<void> {
    const found = await withNamedErrors(() => fs.promises.stat(file))
    // A file with other hard links must be copied before it is shortened. Skip the copy if the size
    // stays the same. That happens at every start, because the member syncs its newest transaction
    // log by truncating it to its current size. Copying that log, including its preallocated
    // padding, could fail on a nearly full disk.
    if (found.nlink > 1 && found.size !== size) {
      // Replace the file with a shorter copy, so that its other hard links keep the full content.
      const temporary = join(dirname(file), 'cut.tmp')
      // This copy will become the transaction log, so it may use the free disk space that is
      // reserved for the log. Snapshots and other copies must leave that space free.
      await copy(file, temporary, { length: size, isLog: true })
      await this.rename(temporary, file)
      await this.syncDir(dirname(file))
      return
    }
    await withFile(file, 'r+', async handle => {
      await handle.truncate(size)
      await handle.sync()
    })
  }

  async remove(file: string): Promise<void> {
    await fs.promises.unlink(file).catch((error: unknown) => unlessMissing(error, undefined))
  }

  async rename(from: string, to: string): Promise<void> {
    await withNamedErrors(() => fs.promises.rename(from, to))
  }

  async makeDir(dir: string): Promise<void> {
    const created = await withNamedErrors(async () => makeDirs(dir))
    if (created !== undefined) await this.syncDir(dirname(created))
    // Check that the directory is writable, because an existing directory may belong to another
    // user or be on a read-only file system.
    await withNamedErrors(() => fs.promises.access(dir, fs.constants.W_OK))
  }

  async listDirs(dir: string): Promise<string[]> {
    return (await entriesOf(dir)).filter(entry => entry.isDirectory()).map(entry => entry.name)
  }

  async removeDir(dir: string): Promise<void> {
    await withNamedErrors(() => fs.promises.rm(dir, { recursive: true, force: true }))
  }

  async space(dir: string): Promise<VolumeSpace> {
    return diskSpaceFromStatfs(await withNamedErrors(() => fs.promises.statfs(dir)))
  }

  async syncDir(dir: string): Promise<void> {
    await syncDir(dir).catch((error: unknown) => {
      throw naming(dir, error)
    })
  }

  openLog(file: string, { sync }: { sync: boolean }): Promise<LogFile> {
    return withNamedErrors(() => createLog(file, { sync, direct: this.#isLogDirect }))
  }

  async openForWrite(file: string): Promise<ByteSink> {
    return new FileSink(await openFile(file, 'w'), file)
  }
}

class FileSink implements ByteSink {
  readonly #handle: FileHandle
  readonly #file: string
  readonly #isLog: boolean
  #unsynced = 0
  #open = true

  constructor(handle: FileHandle, file: string, isLog: boolean = false) {
    this.#handle = handle
    this.#file = file
    this.#isLog = isLog
  }

  write(bytes: Uint8Array): Promise<void> {
    return withNamedErrors(() => this.#write(bytes))
  }

  async #write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length; ) {
      const { bytesWritten } = await this.#handle.write(bytes, at, bytes.length - at)
      if (bytesWritten === 0) throw new Error('the disk accepted no bytes')
      at += bytesWritten
    }
    this.#unsynced += bytes.length
    if (this.#unsynced < SINK_SYNC_BYTES) return
    this.#unsynced = 0
    await this.#handle.datasync()
    if (this.#isLog) return
    // Leave the last free space to the transaction log. A member can run without a new snapshot,
    // but not without writing that log.
    const { sizeBytes, freeBytes } = diskSpaceFromStatfs(
      await fs.promises.statfs(dirname(this.#file)),
    )
    const reserveBytes = snapshotReserve(sizeBytes)
    if (freeBytes < reserveBytes) {
      const reserve = `the last ${Math.round(reserveBytes)} bytes of the volume`
      throw fileError('ENOSPC', `${reserve} are reserved for the transaction log`)
    }
  }

  async close(): Promise<void> {
    await withNamedErrors(() => this.#handle.sync())
    this.#open = false
    await withNamedErrors(() => this.#handle.close())
  }

  async abort(): Promise<void> {
    if (this.#open) {
      this.#open = false
      await this.#handle.close().catch(() => undefined)
    }
    await fs.promises.unlink(this.#file).catch(() => undefined)
  }
}

/** Copies the first `length` bytes, or all. If the disk is full, the partial copy is removed. */
async function copy(
  from: string,
  to: string,
  { length = Number.POSITIVE_INFINITY, isLog = false } = {},
): Promise<void> {
  const sink = new FileSink(await openFile(to, 'w'), to, isLog)
  try {
    if (length > 0) {
      const chunks: AsyncIterable<Uint8Array> = fs.createReadStream(from, {
        end: length - 1,
        highWaterMark: COPY_CHUNK_BYTES,
      })
      for await (const chunk of chunks) await sink.write(chunk)
    }
    await sink.close()
  } catch (error) {
    await sink.abort()
    throw naming(to, error)
  }
}

async function withFile<T>(
  file: string,
  flags: string | number,
  use: (handle: FileHandle) => Promise<T>,
): Promise<T> {
  const handle = await openFile(file, flags)
  try {
    return await use(handle)
  } catch (error) {
    throw naming(file, error)
  } finally {
    // NFS reports a failed write only now.
    await withNamedErrors(() => handle.close())
  }
}

function openFile(file: string, flags: string | number): Promise<FileHandle> {
  return withNamedErrors(() => fs.promises.open(file, flags, 0o644))
}

function entriesOf(dir: string): Promise<fs.Dirent[]> {
  return fs.promises.readdir(dir, { withFileTypes: true }).catch(error => unlessMissing(error, []))
}

/**
 * Adds the file's name to an error message. Node.js omits the name if the error comes from a file
 * that is already open.
 */
function naming(file: string, error: unknown): unknown {
  if (error instanceof Error && !error.message.includes(file)) error.message += ` '${file}'`
  return nameSystemError(error)
}

function unlessMissing<T>(error: unknown, instead: T): T {
  if ((error as NodeJS.ErrnoException).code === 'ENOENT') return instead
  throw nameSystemError(error)
}
