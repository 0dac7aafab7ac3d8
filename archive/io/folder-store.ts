/** An archive in a folder: a volume, or a mounted network file system. */
import { randomBytes } from 'node:crypto'
import { createReadStream } from 'node:fs'
import {
  mkdir,
  readdir,
  readFile,
  rename,
  rm,
  rmdir,
  stat,
  unlink,
  writeFile,
} from 'node:fs/promises'
import { dirname, join, relative, resolve, sep } from 'node:path'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { fileErrorKind } from '../../lib/base/file-errors.ts'
import { nameSystemError } from '../../lib/base/io/system-errors.ts'
import { syncDir } from '../../node/io/disk/sync-dir.ts'
import { remedyFor } from '../../node/storage/error-reactions.ts'
import { isDiskFullError } from '../../node/storage/storage-error.ts'
import { ArchiveError, damagedObjectError } from '../errors.ts'
import { type ByteChunks, fullObjectName, type ListedObject, type ObjectStore } from '../store.ts'

const CHUNK_BYTES: number = 1 << 20

const UNFINISHED = /\.[0-9a-f]{8}\.unfinished$/
/** A temporary file that hasn't changed for this long is no longer being written. */
const ABANDONED_MS = 3_600_000
const STATS_AT_ONCE = 64
const LISTINGS_MAX = 2

export class FolderStore implements ObjectStore {
  readonly location: string
  /** True after a failed write, which may have created folders that aren't durable yet. */
  #mustSyncAll = false

  constructor(folder: string) {
    this.location = resolve(folder)
  }

  async list(prefix: string, after: string = ''): Promise<readonly ListedObject[]> {
    return await this.#call(prefix, async () => {
      for (let attempt = 1; ; attempt++) {
        const found = await this.#listOnce(prefix, after, attempt === LISTINGS_MAX)
        const objects = found.filter(each => each !== undefined)
        // List the folder again if a file was deleted during the listing. The deleted file may have
        // been a mark, which is a file that records an idle period. The archiver replaces each mark
        // with a newer one, so this listing could miss both the old and the new mark.
        if (objects.length === found.length || attempt === LISTINGS_MAX) return objects
      }
    })
  }

  async #listOnce(
    prefix: string,
    after: string,
    isLast: boolean,
  ): Promise<readonly (ListedObject | undefined)[]> {
    // Fail if the folder is missing, so that a volume that isn't mounted doesn't look like an empty
    // archive.
    await stat(this.location)
    const how = { recursive: true, withFileTypes: true } as const
    const entries = await readdir(this.#path(prefix), how).catch(unlessMissing)
    const keys = (entries ?? [])
      .filter(entry => entry.isFile() && !UNFINISHED.test(entry.name))
      .map(entry => relative(this.location, join(entry.parentPath, entry.name)))
      .map(path => path.replaceAll(sep, '/'))
      .filter(key => key > after)
    const objects: (ListedObject | undefined)[] = []
    for (let at = 0; at < keys.length; at += STATS_AT_ONCE) {
      const some = keys.slice(at, at + STATS_AT_ONCE).map(key => this.#describe(key, isLast))
      objects.push(...(await Promise.all(some)))
    }
    return objects
  }

  /**
   * Returns the size and modification time of a file, or undefined if the file no longer exists.
   */
  async #describe(key: string, isLast: boolean): Promise<ListedObject | undefined> {
    const found = await stat(this.#path(key)).catch((error: unknown) => {
      // NFS gives this answer for a file that another machine has just deleted. If the file is
      // listed and stale again, it must not pass for deleted.
      if (!isLast && fileErrorKind(nameSystemError(error)) === 'stale') return undefined
      return unlessMissing(error)
    })
    return found && { key, bytes: found.size, writtenMs: Math.floor(found.mtimeMs), isCold: false }
  }

  async *read(key: string): AsyncGenerator<Uint8Array> {
    try {
      // Most objects are small segments. A large buffer for each would keep V8 collecting garbage.
      const path = this.#path(key)
      if ((await stat(path)).size <= CHUNK_BYTES) yield await readFile(path)
      else yield* createReadStream(path, { highWaterMark: CHUNK_BYTES })
    } catch (error) {
      if (!isMissing(error)) throw this.#failure(key, error)
      // A volume that isn't mounted must not look like a damaged archive.
      await this.#call(key, () => stat(this.location))
      throw damagedObjectError(fullObjectName(this, key), 'is missing')
    }
  }

  async write(key: string, chunks: ByteChunks): Promise<void> {
    const path = this.#path(key)
    const folder = dirname(path)
    const temporary = `${path}.${randomBytes(4).toString('hex')}.unfinished`
    const syncsAll = this.#mustSyncAll
    this.#mustSyncAll = false
    await this.#call(key, async () => {
      await stat(this.location)
      const created = await this.#makeFolders(key)
      if (key.endsWith('.snapshot.gz')) await removeAbandoned(folder)
      try {
        await writeFile(temporary, chunks, { flush: true, mode: 0o660 })
        await rename(temporary, path)
      } catch (error) {
        await rm(temporary, { force: true }).catch(() => undefined)
        throw error
      }
      const top = syncsAll ? this.location : created === undefined ? folder : dirname(created)
      for (let each = folder; each.length >= top.length; each = dirname(each)) {
        await syncDir(each)
        if (each === top) break
      }
    }).catch((error: unknown) => {
      this.#mustSyncAll = true
      throw error
    })
  }

  /**
   * Creates the folders of a key, and returns the first that was missing. The recursive `mkdir` of
   * Node.js would loop forever in a mounted folder that has been deleted on the host.
   */
  async #makeFolders(key: string): Promise<string | undefined> {
    if ((await stat(dirname(this.#path(key))).catch(unlessMissing)) !== undefined) return undefined
    let first: string | undefined
    let folder = this.location
    for (const name of key.split('/').slice(0, -1)) {
      folder = join(folder, name)
      try {
        await mkdir(folder, { mode: 0o770 })
        first ??= folder
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error
      }
    }
    return first
  }

  async remove(key: string): Promise<void> {
    const path = this.#path(key)
    await this.#call(key, () => unlink(path).catch(unlessMissing))
    // `timeline.json` is the last file to be deleted from a timeline (one continuous history in the
    // archive). So remove the timeline's empty folders along with that file.
    if (!key.endsWith('/timeline.json')) return
    for (const name of ['copies', 'segments', 'marks', '']) {
      await rmdir(join(dirname(path), name)).catch(() => undefined)
    }
  }

  #path(key: string): string {
    return join(this.location, key)
  }

  async #call<T>(key: string, work: () => Promise<T>): Promise<T> {
    try {
      return await work()
    } catch (error) {
      throw error instanceof ArchiveError ? error : this.#failure(key, error)
    }
  }

  #failure(key: string, error: unknown): ArchiveError {
    const isGone = isMissing(error) && (error as NodeJS.ErrnoException).path === this.location
    const message = isGone
      ? `${this.location}: no such folder; expected one that exists`
      : `${fullObjectName(this, key)}: ${explain(nameSystemError(error))}`
    return Object.assign(new ArchiveError('store', message), { cause: error })
  }
}

/**
 * Adds a remedy to the error's message. Unlike a member, the archiver retries after every kind of
 * error, because each attempt writes a whole new file.
 */
function explain(error: unknown): string {
  const kind = fileErrorKind(error)
  // This may also be an error of the chunks that were to be written.
  if (kind === 'unknown') return errorMessageOf(error)
  const makeRoom = kind === 'quota' ? 'Raise the disk quota' : 'Enlarge the volume'
  const remedy = isDiskFullError(error)
    ? `${makeRoom}, or keep backups for less time`
    : remedyFor(error)
  return `${errorMessageOf(error)}. ${remedy}`
}

/**
 * Deletes old temporary files. They can be large, because an archiver may have been killed while it
 * was writing a full copy of the tree.
 */
async function removeAbandoned(folder: string): Promise<void> {
  for (const name of (await readdir(folder)).filter(each => UNFINISHED.test(each))) {
    const found = await stat(join(folder, name)).catch(unlessMissing)
    if (found === undefined || Date.now() - found.mtimeMs < ABANDONED_MS) continue
    await rm(join(folder, name), { force: true })
  }
}

/** Unlike a stale handle or a file in a folder's place, this proves that an object is absent. */
function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT'
}

function unlessMissing(error: unknown): undefined {
  if (isMissing(error)) return undefined
  throw error
}
