/** Reads the configuration with which the member would start now, without blocking the member. */
import { readFile, stat } from 'node:fs/promises'
import type { Config } from '../../config/config.ts'
import { FILE_BYTES_MAX, type FileContent, type MemberSettings } from '../process/member-config.ts'

/** Thrown through the parser when it needs a file that hasn't been fetched yet. */
class Unfetched extends Error {
  readonly path: string

  constructor(path: string) {
    super(path)
    this.path = path
  }
}

export class NextConfig {
  readonly #settings: MemberSettings
  #files = new Map<string, FileContent>()
  #result: Config | Error | undefined = undefined

  constructor(settings: MemberSettings) {
    this.#settings = settings
  }

  /** Returns the configuration, or the error with which the start would fail. */
  async read(): Promise<Config | Error> {
    const files = new Map<string, FileContent>()
    for (const path of this.#files.keys()) files.set(path, await this.#fetch(path))
    const isUnchanged = [...files].every(([path, now]) => isSame(now, this.#files.get(path)))
    if (this.#result !== undefined && isUnchanged) return this.#result
    this.#files = new Map()
    this.#result = await this.#parse(files)
    return this.#result
  }

  /** The parser reads files synchronously, so it starts again for each file that it asks for. */
  async #parse(files: Map<string, FileContent>): Promise<Config | Error> {
    try {
      return this.#settings.reread(path => {
        const content = files.get(path)
        if (content === undefined) throw new Unfetched(path)
        this.#files.set(path, content)
        return content
      })
    } catch (error) {
      if (!(error instanceof Unfetched)) return error as Error
      return await this.#parse(files.set(error.path, await this.#fetch(error.path)))
    }
  }

  /**
   * A pod prepares zoo.cfg, its server list and myid anew at each start, so later changes to them
   * don't count. A voter that joins, for example, first stores a server list without itself.
   */
  async #fetch(path: string): Promise<FileContent> {
    const { pod, config, filesAtStart } = this.#settings
    const isPrepared = pod !== undefined && path.startsWith(`${config.dataDir}/`)
    return (isPrepared ? filesAtStart.get(path) : undefined) ?? (await fetchFile(path))
  }
}

async function fetchFile(path: string): Promise<FileContent> {
  try {
    const { size } = await stat(path)
    return size > FILE_BYTES_MAX ? size : await readFile(path)
  } catch (error) {
    return error as NodeJS.ErrnoException
  }
}

function isSame(a: FileContent, b: FileContent | undefined): boolean {
  if (a instanceof Error) return b instanceof Error && a.code === b.code
  return a instanceof Uint8Array && b instanceof Uint8Array ? Buffer.compare(a, b) === 0 : a === b
}
