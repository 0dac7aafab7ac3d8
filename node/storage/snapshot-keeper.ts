import type { Clock, Log, Random, Timers } from '../../lib/base/ports.ts'
import { hex, type Zxid, zxid } from '../../lib/wire/ids.ts'
import type { Config } from '../config/config.ts'
import type { Database } from '../tree/database.ts'
import { SNAPSHOT_NODE_BYTES } from '../tree/snapshot-node.ts'
import type { Compression, Disk, SnapshotMethod } from './disk.ts'
import { type DataDirs, listLogs, listSnapshots, type SnapshotFile } from './file-names.ts'
import { SnapshotCancelled, type SnapshotWrite, startSnapshot, TooManyChanges } from './snapshot.ts'
import { SnapshotSchedule } from './snapshot-schedule.ts'
import { filesFrom } from './txn-log.ts'

/**
 * The maximum number of log files that should have to be replayed after the newest snapshot: the
 * file in which the snapshot began, and the next one. Scripts that keep only the newest few
 * snapshots and logs rely on this limit.
 */
const LOGS_PER_SNAPSHOT_MAX = 2

/**
 * A snapshot of at least this size waits for its turn, so that members don't all write at once. A
 * smaller one is written almost instantly.
 */
const TURN_FROM_BYTES: number = 8 << 20
/** The longest wait for a turn, so that one member's hanging snapshot can't block the others. */
const TURN_WAIT_MAX_MS = 600_000

/**
 * A snapshot is required once the tree has shrunk by this share of its size, and by a minimum
 * number of bytes.
 */
const SHRUNK_PART: number = 1 / 4
const SHRUNK_BYTES: number = 32 << 20

/**
 * How many times `take` tries to write a snapshot, if it keeps failing because too much data
 * changes meanwhile.
 */
const ATTEMPTS_MAX = 3

/** Keeps a majority of the voters from writing snapshots at the same time. */
export interface SnapshotTurn {
  /**
   * Whether this member may write a snapshot now. If not, `startIfNeeded` is called when it may.
   */
  ask(): boolean
  /** Gives up the turn, because the snapshot has ended or is no longer wanted. */
  end(): void
}

type SnapshotConfig = Pick<
  Config['storage'],
  'snapCount' | 'snapSizeLimitBytes' | 'snapshotLogSizeFactor' | 'serializeLastProcessedZxid'
>

export interface SnapshotKeeperOptions extends SnapshotConfig {
  /** Returns the current database, which a restore may replace. */
  readonly database: () => Database
  readonly disk: Disk
  readonly dirs: DataDirs
  readonly method: SnapshotMethod
  readonly compression: Compression
  readonly timers: Timers
  readonly clock: Clock
  readonly random: Random
  readonly log: Log
  /**
   * Returns false while the tree may contain changes that are newer than its zxid. That is the case
   * after a SNAP, until the member is synchronised.
   */
  readonly isExact: () => boolean
  /** The snapshot that was loaded at the start, or null if there was none. */
  readonly loaded: SnapshotFile | null
  /**
   * The number of transactions that were replayed when the process started. If it is at least half
   * of snapCount, a snapshot is due at once.
   */
  readonly txnsReplayed: number
  /** Called with the size of each entry that goes to the log. */
  readonly onLogged?: (bytes: number) => void
  readonly onTaken: (durationMs: number) => void
  readonly onError: () => void
  /** Called when the log must continue in a new file. */
  readonly onRoll: () => void
  /**
   * Resolves when every change in the tree is also in the transaction log (see `SnapshotOptions`).
   */
  readonly untilLogged: () => Promise<void>
  readonly spareBytes?: (() => number) | undefined
  /** Coordinates snapshots with the other members. Absent on a standalone server. */
  readonly turn?: SnapshotTurn | undefined
}

/** Takes snapshots when they are due, one at a time, while the member serves. */
export class SnapshotKeeper {
  readonly #options: SnapshotKeeperOptions
  readonly #schedule: SnapshotSchedule
  #removal: Promise<unknown> | undefined = undefined
  /**
   * True while a truncation may be changing the files. It is set by `abandon`, and cleared by the
   * next append or by `resume`.
   */
  #isQuiet = false
  #running: SnapshotWrite | undefined = undefined
  #last: SnapshotFile | null
  #stopped = false
  /**
   * True if a snapshot must be taken soon. Without one, the next start would have too many
   * transactions to replay, too many log files to read, or no snapshot at all.
   */
  #isRequired: boolean
  /** True if enough has been logged for a snapshot, which may still be waiting for its turn. */
  #isDue = false
  /**
   * Whether the next snapshot shows the tree at a single moment (`isStill`), instead of being
   * fuzzy. The two kinds fail under different loads, so after one kind fails with `TooManyChanges`,
   * the other kind is tried.
   */
  #isNextStill = false
  #waitsSinceMs: number | undefined = undefined
  /**
   * The zxid at which the transaction log was reopened. The next entry starts a new file, although
   * no snapshot was taken.
   */
  #reopenedAt: Zxid | undefined = undefined
  /**
   * A snapshot is due once this many bytes have been logged, regardless of the size of the tree.
   */
  logMaxBytes: number = Number.POSITIVE_INFINITY
  /** Bytes of entries since the last snapshot was begun. */
  #loggedBytes = 0
  /**
   * The random fraction of `logMaxBytes`, between 0.5 and 1, at which this member takes its
   * snapshot. It is random because all members log the same entries, and would otherwise write
   * their snapshots at the same time.
   */
  #share: number
  /**
   * The number of entries logged since the snapshot `#last` was started, including those that were
   * replayed when the process started.
   */
  #txnsSinceLast: number
  /** The size of the tree at the last `checkSize`, and the largest since a snapshot began. */
  readonly #treeBytes = { last: 0, most: 0 }

  constructor(options: SnapshotKeeperOptions) {
    this.#options = options
    this.#last = options.loaded
    this.#share = this.#drawShare()
    this.#txnsSinceLast = options.txnsReplayed
    const hasNone = options.loaded === null && options.txnsReplayed > 0
    this.#isRequired = hasNone || options.txnsReplayed >= options.snapCount / 2
    this.#schedule = new SnapshotSchedule(
      options.snapCount,
      Math.floor(options.snapSizeLimitBytes / 1024),
      options.random,
    )
  }

  get isWriting(): boolean {
    return this.#running !== undefined
  }

  /** The newest snapshot, taken or loaded. */
  get last(): SnapshotFile | null {
    return this.#last
  }

  /** Logged transactions that the newest snapshot lacks. */
  get txnsSinceLast(): number {
    return this.#txnsSinceLast
  }

  /**
   * Counts an appended transaction, and starts a snapshot if one is due. For a large tree, the
   * snapshot waits until the log has grown to the size of the tree. Otherwise a busy member would
   * write the same znodes again and again. Waiting is cheap, because replaying a log of that size
   * takes no longer than reading the snapshot.
   *
   * A new log file is started only when the snapshot is complete. So a snapshot that waits, fails
   * or is cancelled adds no log file.
   */
  appended(entryBytes: number): void {
    this.#isQuiet = false
    this.#options.onLogged?.(entryBytes)
    this.#loggedBytes += entryBytes
    this.#txnsSinceLast++
    if (this.#reopenedAt !== undefined) void this.#oweForLogs(this.#reopenedAt)
    const { snapshotLogSizeFactor } = this.#options
    const isMuch = this.#running === undefined && this.#loggedBytes > this.logMaxBytes * this.#share
    if (!this.#schedule.onAppend(entryBytes) && !isMuch) {
      this.startIfNeeded()
      return
    }
    if (!isMuch && this.#loggedBytes < snapshotLogSizeFactor * this.#nextSizeBytes()) return
    if (this.#running !== undefined) {
      this.#options.log.warn('snapshot skipped, the previous one is still being written', {
        zxid: this.#running.zxid,
      })
      return
    }
    this.#isDue = true
    this.startIfNeeded()
  }

  /**
   * Schedules a snapshot if the tree has shrunk a lot. Call this regularly. A restarting member
   * replays the log from the last snapshot, so it needs enough memory for the largest size that the
   * tree has had since then. Without a new snapshot, the memory limit couldn't be lowered after a
   * large deletion.
   */
  checkSize(): void {
    const { isStandIn, tree } = this.#options.database()
    const [bytes, { last, most }] = [tree.footprintBytes, this.#treeBytes]
    Object.assign(this.#treeBytes, { last: bytes, most: isStandIn ? 0 : Math.max(most, bytes) })
    const hasShrunk = most - bytes >= Math.max(SHRUNK_BYTES, most * SHRUNK_PART)
    if (!hasShrunk || bytes < last || this.#isQuiet) return
    this.#isRequired = true
    this.startIfNeeded()
  }

  /** Makes the next `startIfNeeded` take a snapshot, however short the log is. */
  require(): void {
    this.#isRequired = true
  }

  /**
   * Records that the log was reopened after a start or a truncation, so the entry after `lastZxid`
   * begins a new file.
   */
  logReopened(lastZxid: Zxid): void {
    this.#reopenedAt = lastZxid
  }

  /**
   * Schedules a new snapshot if the log file that is about to be created would be one too many. At
   * most `LOGS_PER_SNAPSHOT_MAX` log files should be needed after the newest snapshot.
   */
  async #oweForLogs(reopenedAt: Zxid): Promise<void> {
    this.#reopenedAt = undefined
    const { disk, dirs, log } = this.#options
    try {
      const [newest] = await listSnapshots(disk, dirs.snapshots)
      if (newest === undefined || newest.zxid >= reopenedAt) return
      const older = (await listLogs(disk, dirs.logs)).filter(file => file.zxid <= reopenedAt)
      if (filesFrom(older, zxid(newest.zxid + 1n)).length < LOGS_PER_SNAPSHOT_MAX) return
    } catch (error) {
      log.warn('the log files cannot be counted', { error: String(error) })
    }
    this.#isRequired = true
    if (!this.#isQuiet) this.startIfNeeded()
  }

  /** Approximate size of a snapshot taken now. */
  #nextSizeBytes(): number {
    const { tree } = this.#options.database()
    return tree.approximateBytes + tree.nodeCount * SNAPSHOT_NODE_BYTES
  }

  /**
   * Starts a snapshot that is due or required, if it is this member's turn. A snapshot is required
   * after a start that had much to replay, so that the next start has less. If a change of roles
   * cancels it, the next role starts it again. A required snapshot waits until `isExact` is true,
   * because only then can it include a digest. A later start needs that digest to detect missing
   * transactions after the snapshot.
   */
  startIfNeeded(): void {
    const isDue = this.#isDue
    if (!(isDue || this.#isRequired) || this.#running !== undefined || this.#stopped) return
    if (this.#options.database().isStandIn) return
    if (!(isDue || this.#options.isExact()) || !this.#hasTurn()) return
    this.#start(this.#isNextStill).done.then(
      isDue ? this.#options.onRoll : undefined,
      () => undefined,
    )
  }

  #hasTurn(): boolean {
    const { clock, turn } = this.#options
    if (turn === undefined || this.#nextSizeBytes() < TURN_FROM_BYTES || turn.ask()) return true
    const nowMs = clock.monotonicMs()
    this.#waitsSinceMs ??= nowMs
    const isLogLong = this.#loggedBytes > 2 * this.logMaxBytes
    return isLogLong || nowMs - this.#waitsSinceMs > TURN_WAIT_MAX_MS
  }

  /**
   * Takes a snapshot that shows the tree at one moment, no earlier than this call, so it can be
   * used without the log. Waits for a snapshot that is being written already.
   */
  async take(): Promise<SnapshotFile> {
    for (let attempt = 1; ; attempt++) {
      while (this.#running !== undefined) await this.#running.done.catch(() => undefined)
      try {
        return await this.#start(true).done
      } catch (error) {
        if (!(error instanceof TooManyChanges) || attempt === ATTEMPTS_MAX) throw error
      }
    }
  }

  /**
   * Runs `work`, which removes files that are no longer needed. While files are being truncated, it
   * skips `work` and returns undefined, because the truncation might need the old files.
   */
  async remove<T>(work: () => Promise<T>): Promise<T | undefined> {
    if (this.#isQuiet || this.#removal !== undefined) return undefined
    const removal = work()
    this.#removal = removal
    try {
      return await removal
    } finally {
      this.#removal = undefined
    }
  }

  /**
   * Records that the truncation is over, so that snapshots and purges may run again. Without this
   * call they would stay paused until the next append, which may be a long time away.
   */
  resume(): void {
    this.#isQuiet = false
  }

  /**
   * Cancels the snapshot that is being written. Call this before the files on disk are truncated or
   * replaced.
   */
  async abandon(): Promise<void> {
    this.#isQuiet = true
    this.#isRequired ||= this.#isDue
    this.#isDue = false
    await this.#removal?.catch(() => undefined)
    // Loop, because a caller of `take` that was waiting for the cancelled snapshot immediately
    // starts another one.
    while (this.#running !== undefined) {
      this.#running.cancel()
      await this.#running.done.catch(() => undefined)
    }
  }

  /** Cancels the snapshot that is being written, and takes no more. */
  async stop(): Promise<void> {
    this.#stopped = true
    await this.abandon()
  }

  #start(isStill: boolean): SnapshotWrite {
    const { clock, log } = this.#options
    const database = this.#options.database()
    if (this.#stopped || database.isStandIn) throw new SnapshotCancelled()
    this.#isDue = false
    this.#waitsSinceMs = undefined
    this.#loggedBytes = 0
    this.#treeBytes.most = database.tree.footprintBytes
    this.#share = this.#drawShare()
    const covered = this.#txnsSinceLast
    const startedMs = clock.monotonicMs()
    const write = startSnapshot({
      ...this.#options,
      dir: this.#options.dirs.snapshots,
      database,
      exact: this.#options.isExact(),
      isStill,
    })
    this.#running = write
    log.info('snapshot started', { zxid: hex(write.zxid), znodes: database.tree.nodeCount })
    write.done.then(
      file => {
        this.#txnsSinceLast -= covered
        this.#taken(file, clock.monotonicMs() - startedMs)
      },
      (error: unknown) => this.#failed(error),
    )
    return write
  }

  #drawShare(): number {
    return 1 - this.#options.random.int(500) / 1000
  }

  #taken(file: SnapshotFile, durationMs: number): void {
    const { log, onTaken } = this.#options
    this.#running = undefined
    this.#options.turn?.end()
    this.#last = file
    this.#isRequired = false
    this.#isNextStill = false
    onTaken(durationMs)
    log.info('snapshot written', {
      zxid: hex(file.zxid),
      file: file.path,
      durationMs: Math.round(durationMs),
    })
  }

  #failed(error: unknown): void {
    this.#running = undefined
    this.#options.turn?.end()
    if (error instanceof TooManyChanges) {
      this.#options.log.info('snapshot begins again, because too many values changed meanwhile')
      this.#isNextStill = !this.#isNextStill
      this.#isDue = !this.#isQuiet
    }
    if (error instanceof SnapshotCancelled) return
    this.#isRequired = false
    // A failed snapshot isn't fatal. The transaction log still has all the data, so the next start
    // just takes longer.
    this.#options.onError()
    this.#options.log.error('snapshot failed', { error: String(error) })
  }
}
