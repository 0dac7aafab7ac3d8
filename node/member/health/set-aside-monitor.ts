/**
 * Warns while the member has set-aside data. That is a copy of the member's files, which the member
 * made before it overwrote them. The warning is repeated until an administrator removes the folder
 * with the copy.
 */
import type { Clock, Log } from '../../../lib/base/ports.ts'
import type { Disk } from '../../storage/disk.ts'
import type { DataDirs } from '../../storage/file-names.ts'
import { listSetAside } from '../../storage/recovery/set-aside.ts'

const WARN_AGAIN_MS = 600_000

export class SetAsideMonitor {
  readonly #disk: Disk
  readonly #dirs: DataDirs
  readonly #clock: Clock
  readonly #log: Log
  #isChecking = false
  #warnAtMs: number = Number.NEGATIVE_INFINITY
  /** Paths of the folders at the last check, oldest first. */
  folders: readonly string[] = []

  constructor(disk: Disk, dirs: DataDirs, clock: Clock, log: Log) {
    this.#disk = disk
    this.#dirs = dirs
    this.#clock = clock
    this.#log = log
  }

  /**
   * Looks for folders with set-aside data. If the directory can't be read, the previous result is
   * kept. It never rejects.
   */
  async check(): Promise<void> {
    if (this.#isChecking) return
    this.#isChecking = true
    this.folders = await listSetAside(this.#disk, this.#dirs).catch(() => this.folders)
    this.#isChecking = false
    const nowMs = this.#clock.monotonicMs()
    if (this.folders.length === 0 || nowMs < this.#warnAtMs) return
    this.#warnAtMs = nowMs + WARN_AGAIN_MS
    this.#log.warn('a folder holds data that the ensemble may not have', {
      folders: this.folders.join(', '),
      remedy: 'inspect it, restore what is needed, then delete the folder',
    })
  }
}
