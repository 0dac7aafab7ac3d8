/**
 * Decides what a running member does when files that it needs are deleted. Its memory may then be
 * the last copy of the data. So the member stops writing and acknowledging, keeps its tree, and
 * waits for an administrator to save that tree.
 */
import { errorMessageOf } from '../../../lib/base/error-message.ts'
import type { Alarm } from '../../../lib/base/ports.ts'
import { hex, type Zxid } from '../../../lib/wire/ids.ts'
import type { ByteSink } from '../../storage/disk.ts'
import type { SnapshotFile } from '../../storage/file-names.ts'
import { NeededFiles } from '../../storage/needed-files.ts'
import type { RecoveryOptions } from '../../storage/recovery/recovery.ts'
import type { ExpectedHistory } from '../../storage/recovery/usable-snapshot.ts'
import { type SnapshotStream, streamSnapshot } from '../../storage/snapshots/snapshot.ts'
import type { SnapshotKeeper } from '../../storage/snapshots/snapshot-keeper.ts'
import type { StorageError } from '../../storage/storage-error.ts'
import type { Database } from '../../tree/database.ts'

const PAGE = 'docs/troubleshooting/deleted-files.md'
const CHECK_MS = 1000
/** The interval at which the member repeats an error in its log. */
const AGAIN_MS = 30_000
/** The pause after which a stopping member repeats a failed save. */
const SAVE_AGAIN_MS = 2000

/** The part of the member that writes its history: `StandaloneLog` or `DiskTasks`. */
export interface HistoryWriter {
  /** Stops writing and acknowledging at once. Resolves when the running operations have ended. */
  halt(): Promise<void>
  /** Writes a new data directory from memory (`rewriteDataDirs`), and returns its snapshot. */
  rewrite(): Promise<SnapshotFile | null>
  /** Continues after `rewrite` has succeeded. */
  resume(): void
}

interface LostFilesOptions extends ExpectedHistory {
  readonly recovery: RecoveryOptions
  readonly snapshots: SnapshotKeeper
  readonly writer: () => HistoryWriter
  readonly database: () => Database
  readonly isExact: () => boolean
  readonly rollLog: () => void
  /** Called when `problem` has been set or cleared. */
  readonly onChange: () => void
  /** Writes the small files again that the next start needs beside the data. */
  readonly putBackFiles: () => Promise<void>
  readonly onFatal: (error: StorageError) => void
}

export class LostFiles {
  readonly needed: NeededFiles
  readonly #options: LostFilesOptions
  #alarm: Alarm | undefined = undefined
  #isChecking = false
  #isStopping = false
  #loggedAtMs = 0
  #halted: Promise<unknown> = Promise.resolve()
  #saving: Promise<Zxid> | undefined = undefined
  readonly #downloads = new Set<SnapshotStream>()

  constructor(options: LostFilesOptions) {
    this.#options = options
    this.needed = new NeededFiles({
      ...options,
      onLost: () => this.#halt(),
      onStaleLog: options.rollLog,
    })
  }

  /** See `AdminView.lostFiles`. */
  get problem(): string | undefined {
    const { loss } = this.needed
    if (loss === undefined) return undefined
    return (
      `This member has lost files that it needs to start again: ${loss}. ` +
      "It acknowledges no more writes. Its memory may hold the last copy of the data, so don't " +
      `kill it. Save that copy with the AdminServer's command save (${PAGE}).`
    )
  }

  start(): void {
    this.#alarm = this.#options.recovery.timers.every(CHECK_MS, () => void this.#check())
  }

  /** Handles a failed disk operation, which stops the member unless its files are lost. */
  async onFailure(error: StorageError): Promise<void> {
    if (!(await this.needed.explains(error))) this.#options.onFatal(error)
  }

  /**
   * Writes the member's data from memory to its data directories, and lets the member continue.
   * Returns the zxid of the saved tree. If this rejects, the member still has its tree.
   */
  save(): Promise<Zxid> {
    this.#saving ??= this.#save().finally(() => {
      this.#saving = undefined
    })
    return this.#saving
  }

  /** Writes a snapshot of the tree to `sink`, without using the disk. */
  download(sink: Pick<ByteSink, 'write'>): SnapshotStream {
    const { recovery, database, isExact } = this.#options
    if (database().isStandIn) throw new Error('this member has no tree in memory')
    const options = { ...recovery, database: database(), exact: isExact(), isStill: true }
    const stream = streamSnapshot(options, sink)
    this.#downloads.add(stream)
    const end = (): void => void this.#downloads.delete(stream)
    stream.done.then(end, end)
    return stream
  }

  /**
   * Saves the tree if files are lost. Call this last when the member stops. It doesn't give up,
   * because the AdminServer can deliver the tree for as long as the process runs.
   */
  async saveBeforeStop(): Promise<void> {
    const { clock, log, timers } = this.#options.recovery
    this.#alarm?.cancel()
    let loggedAtMs = Number.NEGATIVE_INFINITY
    while (!(await this.needed.check()) && !this.#isEmpty) {
      try {
        await this.save()
      } catch (error) {
        if (clock.monotonicMs() - loggedAtMs >= AGAIN_MS) {
          loggedAtMs = clock.monotonicMs()
          log.error('the member does not stop, because its data cannot be saved', {
            error: errorMessageOf(error),
            advice: `Repair the disk, or download a snapshot and then kill the process (${PAGE})`,
          })
        }
        await new Promise<void>(resolve => timers.after(SAVE_AGAIN_MS, resolve))
      }
    }
  }

  /** From now on, the member doesn't continue after a save. */
  prepareToStop(): void {
    this.#isStopping = true
  }

  /**
   * Whether no client has ever changed the tree. Saving such a tree would only displace the files
   * that an administrator has copied into the directory of a new member.
   */
  get #isEmpty(): boolean {
    const database = this.#options.database()
    return database.lastWrite().zxid <= 0n && this.#options.acknowledged() <= database.lastZxid
  }

  async #check(): Promise<void> {
    if (this.#isChecking) return
    this.#isChecking = true
    const isWhole = await this.needed.check()
    this.#isChecking = false
    const nowMs = this.#options.recovery.clock.monotonicMs()
    if (!isWhole && nowMs - this.#loggedAtMs >= AGAIN_MS) this.#report()
  }

  #report(): void {
    const { clock, log } = this.#options.recovery
    this.#loggedAtMs = clock.monotonicMs()
    log.error('data files are lost: writes are no longer acknowledged', { reason: this.problem })
  }

  #halt(): void {
    const { snapshots, writer, onChange } = this.#options
    this.#report()
    this.#halted = Promise.all([writer().halt(), snapshots.suspend()])
    onChange()
  }

  async #save(): Promise<Zxid> {
    const { recovery, snapshots, writer, database, putBackFiles, onChange } = this.#options
    if (await this.needed.check()) return database().lastZxid
    await this.#halted
    await putBackFiles()
    const snapshot = await writer().rewrite()
    const { lastZxid } = database()
    await this.needed.startFrom(snapshot)
    recovery.log.info('the data is saved', { zxid: hex(lastZxid), file: snapshot?.path })
    if (this.#isStopping) return lastZxid
    // The member may now replace the tree that these downloads are reading.
    for (const download of this.#downloads) download.cancel()
    snapshots.continueFrom(snapshot)
    writer().resume()
    onChange()
    return lastZxid
  }
}
