/**
 * Keeps the administrator's secret in files that only the member's user can read. A failure to
 * write them never stops the member.
 */
import { randomBytes } from 'node:crypto'
import { rmSync, type Stats } from 'node:fs'
import { lstat, readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import {
  COPY_PREFIX,
  SECRET_FILE,
  SHARED_MEMORY,
  secretFileText,
  TEMPORARY_FOLDER,
} from '../../../lib/base/io/admin-secret.ts'
import type { Log } from '../../../lib/base/ports.ts'

/** A file that was deleted comes back within this time. */
const RENEW_MS = 2000
const COPY_NAME = new RegExp(`^${COPY_PREFIX}\\d+-(\\d+)-[0-9a-f]+$`)

export interface SecretFolders {
  readonly dataDir: string
  /** Tools find this copy without knowing `dataDir`, and it outlasts a failure of that disk. */
  readonly temporary: string
  /** The last resort, because the other containers of a pod share this folder. */
  readonly sharedMemory: string
}

/** Each run of a member has its own secret, so a copy in a backup is worthless. */
export function newSecret(): string {
  return randomBytes(32).toString('hex')
}

/** Writes the files, keeps them there, and removes them when the process exits. */
export function publishSecret(secret: string, port: number, dataDir: string, log: Log): void {
  const folders = { dataDir, temporary: TEMPORARY_FOLDER, sharedMemory: SHARED_MEMORY }
  const files = new SecretFiles(secret, port, folders, log)
  process.once('exit', () => files.remove())
  void files.renew()
  void removeLeftovers(folders, files.copyName)
  setInterval(() => void files.renew(), RENEW_MS).unref()
}

export class SecretFiles {
  readonly copyName: string
  readonly #usual: readonly SecretFile[]
  readonly #lastResort: SecretFile
  readonly #log: Log
  #logged: string | undefined = undefined

  constructor(secret: string, port: number, folders: SecretFolders, log: Log) {
    // With the random part, no other user can take the name beforehand.
    this.copyName = `${COPY_PREFIX}${port}-${process.pid}-${randomBytes(6).toString('hex')}`
    const fileAt = (folder: string, name: string): SecretFile =>
      new SecretFile(join(folder, name), secretFileText(secret))
    this.#usual = [fileAt(folders.dataDir, SECRET_FILE), fileAt(folders.temporary, this.copyName)]
    this.#lastResort = fileAt(folders.sharedMemory, this.copyName)
    this.#log = log
  }

  /** Writes the files that are missing. Never rejects. */
  async renew(): Promise<void> {
    await Promise.all(this.#usual.map(file => file.renew()))
    if (this.#usual.some(file => file.isWritten)) this.#lastResort.remove()
    else await this.#lastResort.renew()
    const written = [...this.#usual, this.#lastResort].filter(file => file.isWritten)
    const files = written.map(({ path }) => path).join()
    if (files === this.#logged) return
    this.#logged = files
    if (files !== '') this.#log.info("the administrator's secret is written", { files })
    else {
      const errors = [...this.#usual, this.#lastResort].map(({ error }) => error).join('; ')
      this.#log.warn("the administrator's secret cannot be written", { errors })
    }
  }

  remove(): void {
    for (const file of [...this.#usual, this.#lastResort]) file.remove()
  }
}

class SecretFile {
  readonly path: string
  error = 'its disk does not answer'
  readonly #text: string
  #written: Stats | undefined = undefined
  #isBusy = false

  constructor(path: string, text: string) {
    this.path = path
    this.#text = text
  }

  get isWritten(): boolean {
    return this.#written !== undefined
  }

  /** Returns at once if an earlier call still waits for a disk that hangs. */
  async renew(): Promise<void> {
    if (this.#isBusy) return
    this.#isBusy = true
    try {
      if (!(await this.#isIntact())) await this.#write()
    } catch (error) {
      this.error = String(error)
    } finally {
      this.#isBusy = false
    }
  }

  remove(): void {
    if (this.#written === undefined || this.#isBusy) return
    this.#written = undefined
    try {
      rmSync(this.path, { force: true })
    } catch {
      // The secret is worthless once this process has ended.
    }
  }

  async #isIntact(): Promise<boolean> {
    const written = this.#written
    const found = written && (await lstat(this.path).catch(() => undefined))
    return found !== undefined && found.ino === written?.ino && found.mtimeMs === written.mtimeMs
  }

  /** It never writes into an existing file, which somebody else may own or have open. */
  async #write(): Promise<void> {
    this.#written = undefined
    await rm(this.path, { force: true })
    try {
      await writeFile(this.path, this.#text, { flag: 'wx', mode: 0o600 })
    } catch (error) {
      // A full disk leaves an empty file.
      await rm(this.path, { force: true })
      throw error
    }
    this.#written = await lstat(this.path)
  }
}

/** Removes the copies of members that were killed. In a container, they had this member's pid. */
export async function removeLeftovers(folders: SecretFolders, ownName: string): Promise<void> {
  for (const folder of [folders.temporary, folders.sharedMemory]) {
    for (const name of await readdir(folder).catch(() => [])) {
      const pid = Number(COPY_NAME.exec(name)?.[1])
      if (!(pid > 0) || name === ownName || (pid !== process.pid && isRunning(pid))) continue
      await rm(join(folder, name)).catch(() => undefined)
    }
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ESRCH'
  }
}
