import type { Clock, Log, Random, Timers } from '../../../lib/base/ports.ts'
import { hex, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import type { Config } from '../../config/config.ts'
import type { Database } from '../../tree/database.ts'
import { SNAPSHOT_NODE_BYTES } from '../../tree/snapshot-node.ts'
import type { Compression, Disk, SnapshotMethod } from '../disk.ts'
import { type DataDirs, listLogs, listSnapshots, type SnapshotFile } from '../file-names.ts'
import { logFilesFromZxid } from '../log/txn-log.ts'
import { SnapshotCancelled, type SnapshotWrite, startSnapshot, TooManyChanges } from './snapshot.ts'
import { SnapshotSchedule } from './snapshot-schedule.ts'

/**
 * A restart should have to replay at most this many log files after the newest snapshot. The two
 * files are the one that was in use when the snapshot began, and the one after it. Cleanup scripts
 * that keep only the newest few snapshots and logs rely on this limit.
 */
const LOGS_PER_SNAPSHOT_MAX = 2

/**
 * Before a member writes a snapshot of at least this size, it waits for its turn, so that members
 * don't all write at once. A smaller snapshot needs no such coordination, because it is written
 * almost instantly.
 */
const TURN_FROM_BYTES: number = 8 << 20
/**
 * The longest time that a member waits for its turn to write a snapshot. The limit keeps one
 * member's hanging snapshot from blocking the other members.
 */
const TURN_WAIT_MAX_MS = 600_000

/**
 * A snapshot is required when the tree has shrunk by this fraction of its size, and also by
 * `SHRUNK_BYTES`.
 */
const SHRUNK_PART: number = 1 / 4
const SHRUNK_BYTES: number = 32 << 20

/**
 * The number of times that `take` tries to write a snapshot. An attempt fails if too much data
 * changes while the snapshot is being written.
 */
const ATTEMPTS_MAX = 3

/**
 * Lets the members take turns at writing snapshots, so that a majority of the voters isn't busy
 * with snapshots at the same time.
 */
export interface SnapshotTurn {
  /**
   * Checks whether this member may write a snapshot now. If not, `startIfNeeded` is called later,
   * when it is this member's turn.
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
   * Returns whether the tree matches its zxid exactly. After a SNAP, the tree may contain newer
   * changes, so the result is false until the member is synchronised.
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
  readonly onTaken: (durationMs: number, file: SnapshotFile) => void
  readonly onError: () => void
  /** Called when the log must continue in a new file. */
  readonly onRoll: () => void
  /**
   * Resolves when every change in the tree is also in the transaction log (see `SnapshotOptions`).
   */
  readonly untilLogged: () => Promise<void>
  /** Runs before a snapshot that was requested with `take`. */
  readonly beforeTake?: () => Promise<void>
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
  #isSuspended = false
  /**
   * True if a snapshot must be taken soon. Otherwise the next start would have to replay too many
   * transactions or read too many log files, or it would find no snapshot at all.
   */
  #isRequired: boolean
  /**
   * True if the log has grown enough for a new snapshot. The snapshot may still have to wait for
   * this member's turn to write one.
   */
  #isDue = false
  /**
   * The kind of the next snapshot. If true, it will show the tree at a single moment (`isStill`).
   * If false, it will be fuzzy. Both kinds can fail with `TooManyChanges`, but writes that make one
   * kind fail may not affect the other. So after such a failure, the other kind is tried.
   */
  #isNextStill = false
  #waitsSinceMs: number | undefined = undefined
  /**
   * The log is reopened after a start or a truncation, and then continues in a new file even though
   * no snapshot was taken. This is the log's last zxid at that moment.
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
  /**
   * The size of the tree in bytes. `last` is the size at the last `checkSize`, and `most` is the
   * largest size since the latest snapshot began.
   */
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

  /** The number of logged transactions that aren't in the newest snapshot. */
  get txnsSinceLast(): number {
    return this.#txnsSinceLast
  }

  /**
   * Counts an appended transaction, and starts a snapshot if one is due. If the tree is large, the
   * snapshot is put off until the log has grown by about the size of the tree. Otherwise a busy
   * member would keep writing snapshots of the same znodes. The longer log adds little to the next
   * start, because replaying it takes no longer than reading the snapshot.
   *
   * A new log file is started only when the snapshot is complete. So no log file is added for a
   * snapshot that is put off, fails or is cancelled.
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
   * Schedules a snapshot if the tree has shrunk a lot. Call this regularly.
   *
   * A restarting member loads the last snapshot and replays the log. So it needs enough memory for
   * the largest size that the tree has had since that snapshot. After a large deletion, the memory
   * limit can't be lowered until there is a new snapshot.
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
   * Requires a new snapshot if a restart would have to replay too many log files. Reopening the log
   * adds a file, which may bring their number above `LOGS_PER_SNAPSHOT_MAX`.
   */
  async #oweForLogs(reopenedAt: Zxid): Promise<void> {
    this.#reopenedAt = undefined
    const { disk, dirs, log } = this.#options
    try {
      const [newest] = await listSnapshots(disk, dirs.snapshots)
      if (newest === undefined || newest.zxid >= reopenedAt) return
      const older = (await listLogs(disk, dirs.logs)).filter(file => file.zxid <= reopenedAt)
      if (logFilesFromZxid(older, zxid(newest.zxid + 1n)).length < LOGS_PER_SNAPSHOT_MAX) return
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
   * Starts a snapshot if one is needed and it is this member's turn to write one. A snapshot is
   * "due" if the log has grown enough (`#isDue`). It can also be "required" for another reason
   * (`#isRequired`).
   *
   * For example, a snapshot is required if the process had to replay many transactions when it
   * started. The snapshot makes the next start shorter. If a change of roles cancels a required
   * snapshot, it is started again in the next role.
   *
   * A required snapshot waits until the tree matches its zxid exactly (`isExact`), because only
   * then can the snapshot include a digest. When the member restarts, it needs the digest to detect
   * missing transactions after the snapshot.
   */
  startIfNeeded(): void {
    const isDue = this.#isDue
    if (!(isDue || this.#isRequired) || this.#running !== undefined || this.#stopped) return
    if (this.#options.database().isStandIn || this.#isSuspended) return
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
   * Takes a snapshot that can be used without the log. The snapshot shows the tree at a single
   * moment, no earlier than this call. If another snapshot is being written, the method first waits
   * for that one to end.
   */
  async take(): Promise<SnapshotFile> {
    if (this.#options.beforeTake !== undefined) await this.#options.beforeTake()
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
   * Runs `work`, which removes files that are no longer needed. During a truncation, this method
   * skips `work` and returns undefined, because the truncation might need the old files. It does
   * the same while another removal is running.
   */
  async remove<T>(work: () => Promise<T>): Promise<T | undefined> {
    if (this.#isQuiet || this.#isSuspended || this.#removal !== undefined) return undefined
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
    // One cancellation may not be enough. A call of `take` may be waiting for the running snapshot
    // to end, and then starts another one at once.
    while (this.#running !== undefined) {
      this.#running.cancel()
      await this.#running.done.catch(() => undefined)
    }
  }

  /** Like `abandon`, but writes and removes no file until `continueFrom` is called. */
  suspend(): Promise<void> {
    this.#isSuspended = true
    return this.abandon()
  }

  /** Ends `suspend`. `snapshot` is the one that the member has written in the meantime. */
  continueFrom(snapshot: SnapshotFile | null): void {
    this.#isSuspended = false
    this.#last = snapshot
    this.#txnsSinceLast = 0
  }

  /** Cancels the snapshot that is being written, and takes no more. */
  async stop(): Promise<void> {
    this.#stopped = true
    await this.abandon()
  }

  #start(isStill: boolean): SnapshotWrite {
    const { clock, log } = this.#options
    const database = this.#options.database()
    if (this.#stopped || this.#isSuspended || database.isStandIn) throw new SnapshotCancelled()
    this.#isDue = false
    this.#waitsSinceMs = undefined
    this.#loggedBytes = 0
    this.#treeBytes.most = database.tree.footprintBytes
    this.#share = this.#drawShare()
    const covered = this.#txnsSinceLast
    const startedMs = clock.monotonicMs()
    const wasExact = this.#options.isExact()
    const write = startSnapshot({
      ...this.#options,
      dir: this.#options.dirs.snapshots,
      database,
      // The member may begin to serve meanwhile. A start must then know where the fuzzy part ends,
      // or it would compare the tree with the log's digests too early.
      exact: () => wasExact || this.#options.isExact(),
      isStill,
      canBeRepeated: true,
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
    onTaken(durationMs, file)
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
