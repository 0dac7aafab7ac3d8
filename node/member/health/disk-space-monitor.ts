/**
 * Refuses writes before the transaction log runs out of disk space, and accepts them again when
 * there is space. Between two checks of the volume it counts the logged bytes, so that a burst of
 * writes can't fill the disk unnoticed.
 *
 * A used-up quota or a lack of inodes doesn't show in the volume's free space. So if a write is
 * refused although there is space, the disk counts as full until a test file can be written.
 */
import { errorMessageOf } from '../../../lib/base/error-message.ts'
import type { Log } from '../../../lib/base/ports.ts'
import type { Disk } from '../../storage/disk.ts'
import { remedyFor } from '../../storage/error-reactions.ts'
import type { DataDirs } from '../../storage/file-names.ts'
import {
  ballastBytes,
  snapshotReserve,
  type VolumeSpace,
  writeReserve,
} from '../../storage/space.ts'
import { isDiskFullError } from '../../storage/storage-error.ts'

/**
 * The member refuses writes when the free space falls below `writeReserve`. It accepts them again
 * only when the free space reaches this multiple of `writeReserve`. The two different thresholds
 * keep the member from switching back and forth.
 */
const RECOVERED_FACTOR = 1.5

const BALLAST = 'ballast'

/** The free space that the epoch files and configuration files need on the snapshot volume. */
const SMALL_FILES_BYTES: number = 64 << 10

/** A test file has up to 8 MiB, so it is written only at every fourth check. */
const CHECKS_PER_TEST = 4

export interface DiskSpaceMonitorOptions {
  readonly disk: Disk
  readonly dirs: DataDirs
  readonly log: Log
  /**
   * The ways to free space, tried in order until there is enough. The list is empty if purging is
   * off.
   */
  readonly reclaimSpace: readonly (() => Promise<void>)[]
  /** Called when `isShort` has changed. */
  readonly onChange: () => void
  /**
   * Whether other voters can serve while this member can't write its transaction log. If so, this
   * member needs no ballast file. A ballast file only takes up disk space, and is deleted in an
   * emergency to free that space.
   */
  readonly hasOthers: () => boolean
}

export class DiskSpaceMonitor {
  readonly #options: DiskSpaceMonitorOptions
  #isShort = false
  #isChecking = false
  #reserveBytes = 0
  #freeBytes: number = Number.POSITIVE_INFINITY
  #hasWarned = false
  #hasBallast = false
  #isStopped = false
  /** True after a write has found no space, until the volume is seen full or a test file fits. */
  #wasRefused = false
  /** True while waiting writes are being tried again, although they will probably fail again. */
  #isRetrying = false
  #checksUntilTest = 0
  #hiddenLimit: string | undefined = undefined
  /** Writes that wait for space. */
  readonly #waiting: ((hasSpace: boolean) => void)[] = []
  /** Size of the volume that holds the log. */
  sizeBytes: number = Number.POSITIVE_INFINITY
  /**
   * The space on whichever volume has less of it free: that of `dataDir` or that of the transaction
   * log.
   */
  scarcest: VolumeSpace | undefined = undefined

  constructor(options: DiskSpaceMonitorOptions) {
    this.#options = options
  }

  get isShort(): boolean {
    return this.#isShort
  }

  /** The error with which the disk refuses writes although its volume has free space, if any. */
  get hiddenLimit(): string | undefined {
    return this.#hiddenLimit
  }

  /** Whether a write is waiting for space. */
  get isWaiting(): boolean {
    return this.#waiting.length > 0 || this.#isRetrying
  }

  /** Subtracts the bytes that are written to the transaction log from the estimated free space. */
  logged(bytes: number): void {
    this.#freeBytes -= bytes
    if (this.#freeBytes < this.#reserveBytes && !this.#isShort) this.#judge()
  }

  /**
   * Deletes the ballast file, which reserves space, after a write has found the disk full. Returns
   * true if the file existed, in which case the write is worth retrying.
   */
  releaseBallast(): Promise<boolean> {
    this.#refused()
    return this.#dropBallast()
  }

  /**
   * Waits after a write has found no space. Resolves to true once there is space, or to false if
   * the member stops first.
   */
  async waitForSpace(): Promise<boolean> {
    this.#refused()
    if (this.#isStopped) return false
    return new Promise(resolve => this.#waiting.push(resolve))
  }

  #refused(): void {
    this.#wasRefused = true
    this.#freeBytes = 0
    this.#judge()
  }

  /** Releases all waiting writes, because the member is stopping. */
  stop(): void {
    this.#isStopped = true
    this.#resume(false)
  }

  /** Lets the waiting writes fail, because their files are gone. */
  abandonWrites(): void {
    this.#resume(false)
  }

  #resume(hasSpace: boolean): void {
    for (const resolve of this.#waiting.splice(0)) resolve(hasSpace)
  }

  /**
   * Checks the free disk space. It is called periodically, and when a snapshot has failed for lack
   * of space. It never rejects.
   */
  async check(): Promise<void> {
    if (this.#isChecking) return
    this.#isChecking = true
    this.#checksUntilTest = Math.max(0, this.#checksUntilTest - 1)
    try {
      let isTight = await this.#see()
      for (const reclaim of this.#options.reclaimSpace) {
        if (!isTight) break
        await reclaim()
        isTight = await this.#see()
      }
      this.#judge()
      this.#isRetrying = this.#wasRefused && this.#waiting.length > 0
      if (this.#mayResume) this.#resume(true)
      if (this.#isShort) await this.#dropBallast()
      else if (!isTight) await this.#takeBallast()
    } catch (error) {
      this.#isRetrying = false
      this.#resume(false)
      if (!this.#hasWarned) {
        this.#options.log.warn('the free disk space cannot be read', { error: String(error) })
      }
      this.#hasWarned = true
    } finally {
      this.#isChecking = false
    }
  }

  /** Measures the free space. Returns whether it is time to free some. */
  async #see(): Promise<boolean> {
    const { disk, dirs } = this.#options
    const space = await disk.space(dirs.logs)
    this.sizeBytes = space.sizeBytes
    this.#freeBytes = space.freeBytes
    this.#reserveBytes = writeReserve(space.sizeBytes)
    // If snapshots have their own volume, that volume can fill up too.
    const other = dirs.snapshots === dirs.logs ? space : await disk.space(dirs.snapshots)
    this.scarcest = other.freeBytes < space.freeBytes ? other : space
    if (!(await this.#hasHiddenLimit())) return isTight(space) || isTight(other)
    this.#freeBytes = 0
    this.scarcest = { sizeBytes: space.sizeBytes, freeBytes: 0 }
    return true
  }

  /** Finds out whether the disk still refuses writes for which its volume seems to have space. */
  async #hasHiddenLimit(): Promise<boolean> {
    if (!this.#wasRefused) return false
    const isVisible = this.#freeBytes < this.#reserveBytes || this.#isFull
    if (!isVisible && this.#checksUntilTest > 0) return true
    const refusal = isVisible ? undefined : await this.#testWriting()
    if (refusal !== undefined && this.#hiddenLimit === undefined) {
      this.#options.log.error('the disk refuses writes although its volume has free space', {
        error: errorMessageOf(refusal),
        advice: `Check the quotas, and the free inodes (df -i). ${remedyFor(refusal)}`,
      })
    }
    this.#wasRefused = refusal !== undefined
    this.#hiddenLimit = refusal === undefined ? undefined : errorMessageOf(refusal)
    this.#checksUntilTest = refusal === undefined ? 0 : CHECKS_PER_TEST
    return this.#wasRefused
  }

  /**
   * Writes and removes test files, and returns the error if there is no space for them. They have
   * the ballast's name, so that one which a crash leaves behind is deleted when space is short.
   */
  async #testWriting(): Promise<unknown> {
    const { disk, dirs } = this.#options
    // The test must need more than the space that deleting the ballast has just freed.
    const logBytes = Math.max(2 * ballastBytes(this.sizeBytes), SMALL_FILES_BYTES)
    const sizes = new Map([
      [`${dirs.snapshots}/${BALLAST}`, SMALL_FILES_BYTES],
      [this.#ballast, logBytes],
    ])
    this.#hasBallast = false
    for (const [file, bytes] of sizes) {
      try {
        await disk.writeFile(file, incompressible(bytes), { sync: true })
      } catch (error) {
        if (isDiskFullError(error)) return error
        throw error
      } finally {
        await disk.remove(file)
      }
    }
    return undefined
  }

  /**
   * Whether the waiting writes should be tried again. A member with other voters waits until it has
   * its reserve back. One without them tries as soon as it may be able to log a session, because no
   * client can connect anywhere else.
   */
  get #mayResume(): boolean {
    if (this.#options.hasOthers()) return !this.#isShort && !this.#isFull
    return this.#wasRefused || !this.#isFull
  }

  /**
   * Whether the log volume or the snapshot volume is too full even for a small file, such as
   * `currentEpoch`.
   */
  get #isFull(): boolean {
    return this.scarcest !== undefined && this.scarcest.freeBytes < SMALL_FILES_BYTES
  }

  get #ballast(): string {
    return `${this.#options.dirs.logs}/${BALLAST}`
  }

  async #takeBallast(): Promise<void> {
    const { disk, hasOthers } = this.#options
    if (this.#hasBallast || hasOthers()) return
    this.#hasBallast = true
    const bytes = 4 * Math.floor(ballastBytes(this.sizeBytes) / 4)
    // An earlier process may already have written the ballast file.
    if ((await disk.size(this.#ballast)) === bytes) return
    try {
      await disk.writeFile(this.#ballast, incompressible(bytes), { sync: true })
    } catch (error) {
      if (!isDiskFullError(error)) throw error
      this.#refused()
    }
  }

  /**
   * Deletes the ballast file, which reserves disk space, and returns true if the file existed. It
   * checks the disk, because an earlier process may have written the file.
   */
  async #dropBallast(): Promise<boolean> {
    const { disk, dirs } = this.#options
    if ((await disk.size(this.#ballast)) === undefined) return false
    this.#hasBallast = false
    await disk.remove(this.#ballast)
    // The sync only makes some file systems free the space sooner, so it is allowed to find none.
    await disk.syncDir(dirs.logs).catch((error: unknown) => {
      if (!isDiskFullError(error)) throw error
    })
    return true
  }

  #judge(): void {
    const { log, dirs, reclaimSpace, onChange } = this.#options
    const needed = this.#reserveBytes * (this.#isShort ? RECOVERED_FACTOR : 1)
    const isShort = this.#freeBytes < needed
    if (isShort === this.#isShort) return
    this.#isShort = isShort
    const facts = { dir: dirs.logs, freeBytes: Math.max(0, Math.round(this.#freeBytes)) }
    if (isShort) {
      log.error('the disk is nearly full: writes are refused until there is space', {
        ...facts,
        neededBytes: Math.round(this.#reserveBytes * RECOVERED_FACTOR),
        // The cause of a refused write may be a quota, which the next check finds out.
        ...(reclaimSpace.length === 0 && !this.#wasRefused
          ? { advice: 'autopurge.purgeInterval=1 removes old files' }
          : {}),
      })
    } else log.info('there is disk space again: writes are accepted', facts)
    onChange()
  }
}

/** Pseudo-random data, because zeros would take no space on a file system that compresses. */
function incompressible(bytes: number): Uint8Array {
  const words = new Int32Array(Math.floor(bytes / 4))
  for (let i = 0, x = 1; i < words.length; i++) {
    x = Math.imul(x, 1_103_515_245) + 12_345
    words[i] = x
  }
  return new Uint8Array(words.buffer)
}

/**
 * Whether the next snapshot wouldn't fit on the volume, or the transaction log will soon run out of
 * space.
 */
function isTight({ freeBytes, sizeBytes }: VolumeSpace): boolean {
  return freeBytes < 1.5 * snapshotReserve(sizeBytes)
}
