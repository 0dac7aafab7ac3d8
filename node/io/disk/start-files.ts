/**
 * Remembers the small files beside `version-2` that the next start needs, so that the member can
 * write them again if a whole data directory is deleted. Without its marker files, a pod would even
 * take the saved data for a leftover, and erase it.
 */
import { readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Config } from '../../config/config.ts'
import { keptMembersPaths } from '../../config/kept-members.ts'
import { ENSEMBLE_DEFAULTS_FILE } from '../../config/new-ensemble.ts'
import { type Disk, writeAtomically } from '../../storage/disk.ts'

/**
 * The name of a marker file on a pod's transaction log volume. It shows that the volume belongs with
 * this member's data volume.
 */
export const LOG_MARK = 'zkcluster-member'

type Places = Pick<Config, 'configPath' | 'dataDir' | 'dataLogDir'>

export class StartFiles {
  readonly #places: Places
  readonly #isPod: boolean
  readonly #contents = new Map<string, Uint8Array>()

  constructor(places: Places, isPod: boolean) {
    this.#places = places
    this.#isPod = isPod
  }

  /** Reads the files. Call this again after a reconfig has changed them. It never rejects. */
  async remember(): Promise<void> {
    for (const path of await this.#paths()) {
      const bytes = await readFile(path).catch(() => undefined)
      if (bytes !== undefined) this.#contents.set(path, bytes)
    }
  }

  /** Writes the files that are missing. */
  async putBack(disk: Disk): Promise<void> {
    for (const [path, bytes] of this.#contents) {
      if ((await disk.size(path)) !== undefined) continue
      const dir = dirname(path)
      await disk.makeDir(dir)
      await writeAtomically(disk, dir, path.slice(dir.length + 1), bytes)
    }
  }

  async #paths(): Promise<readonly string[]> {
    const { configPath, dataDir, dataLogDir } = this.#places
    const paths = [
      join(dataDir, 'myid'),
      join(dataDir, ENSEMBLE_DEFAULTS_FILE),
      join(dataLogDir, LOG_MARK),
    ]
    if (configPath === undefined) return paths
    const kept = keptMembersPaths(configPath, dataDir)
    if (kept !== undefined) return [...paths, kept.committed]
    // zoo.cfg is inside the data directory. A pod keeps its other marker files next to it.
    const folder = dirname(configPath)
    const inFolder = (await readdir(folder).catch(() => [])).map(name => join(folder, name))
    const isNeeded = (path: string): boolean =>
      !/\.(next|new|tmp)$/.test(path) && (this.#isPod || path.startsWith(configPath))
    return [...paths, ...inFolder.filter(isNeeded)]
  }
}
