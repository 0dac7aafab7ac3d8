/**
 * Reads the log on disk for learners that need older transactions than the leader keeps in memory
 * (quorum.md "DIFF, TRUNC or SNAP"). The log is read in slices while new entries are appended.
 *
 * The reader never returns transactions with a gap between them (ZOOKEEPER-2846, 2418). Within an
 * epoch, the zxid counters reveal a gap. At a change of epoch they don't, so the reader looks for a
 * snapshot whose zxid lies between the two log records. Such a snapshot shows that the member
 * received a SNAP, and never logged the transactions in between.
 */
import { epochOf, hex, type Zxid } from '../../../lib/wire/ids.ts'
import type { Disk } from '../disk.ts'
import { type DataDirs, listLogs, listSnapshots, type StorageFile } from '../file-names.ts'
import { canFollowZxid } from '../recovery/recovery.ts'
import { type LogRecord, LogScan, logFilesFromZxid } from './txn-log.ts'

/** How many bytes are read at a time, and parsed in one turn of the event loop. */
const CHUNK_BYTES: number = 512 << 10
/** How precisely `usedBytes` locates the start of the zero padding in a log file. */
const PADDING_STEP_BYTES: number = 64 << 10
const PROBE_BYTES = 1024

interface LogCursorEntry {
  readonly zxid: Zxid
  readonly bytes: Uint8Array
}

interface LogCursorSlice {
  /** The zxid of the transaction that comes just before `entries` in the log. */
  readonly base: Zxid
  /**
   * The log entry with the zxid `base`. It is present only if that is the learner's last
   * transaction (`LogCursorOptions.after`).
   */
  readonly baseEntry?: Uint8Array | undefined
  readonly entries: readonly LogCursorEntry[]
}

interface LogCursorOptions {
  readonly disk: Disk
  readonly dirs: DataDirs
  /** The learner's last transaction. */
  readonly after: Zxid
  /** The most bytes of the log to read, or undefined for no limit. */
  readonly limitBytes: number | undefined
}

export class LogCursor {
  readonly #scan: LogScan
  readonly #after: Zxid
  /** Zxids of the snapshots on disk. */
  readonly #snapshots: readonly Zxid[]
  /** The last record that was skipped or returned. */
  #last: Zxid | undefined = undefined
  #base: Zxid | undefined = undefined
  #entryOfAfter: Uint8Array | undefined = undefined
  #entries: LogCursorEntry[] = []
  #upTo: Zxid
  #entriesLeft = 0
  #bytesLeft = 0
  #problem: string | undefined = undefined
  #isBroken = false

  private constructor(options: LogCursorOptions, snapshots: readonly Zxid[]) {
    const { disk, dirs, after } = options
    this.#after = after
    this.#upTo = after
    this.#snapshots = snapshots
    this.#scan = new LogScan({
      disk,
      dir: dirs.logs,
      from: after,
      showsEarlier: true,
      chunkBytes: CHUNK_BYTES,
      visit: record => this.#visit(record),
    })
  }

  /**
   * Opens a cursor. Returns undefined if so much of the log would have to be read that a snapshot
   * is cheaper.
   */
  static async open(options: LogCursorOptions): Promise<LogCursor | undefined> {
    const { disk, dirs, after, limitBytes } = options
    if (limitBytes !== undefined) {
      let bytes = 0
      for (const file of logFilesFromZxid(await listLogs(disk, dirs.logs), after)) {
        bytes += await usedBytes(disk, file)
        if (bytes > limitBytes) return undefined
      }
    }
    const snapshots = await listSnapshots(disk, dirs.snapshots)
    return new LogCursor(
      options,
      snapshots.map(file => file.zxid),
    )
  }

  /** The reason why the last call of `next` returned undefined. */
  get problem(): string | undefined {
    return this.#problem
  }

  /**
   * True if `problem` means that transactions may be missing from the log files. Calling `next`
   * again won't help in that case.
   */
  get isBroken(): boolean {
    return this.#isBroken
  }

  /**
   * The last zxid that the cursor has reached. If `problem` is set, the log is usable up to this
   * zxid.
   */
  get last(): Zxid {
    return this.#last ?? this.#after
  }

  /**
   * Returns the next transactions, up to the zxid `upTo`. That transaction must already be durable.
   * The first call starts with the first transaction that is newer than the option `after`. Returns
   * undefined if the log has a gap or ends before `upTo`. Rejects with StorageError if a file is
   * damaged or a disk operation fails.
   */
  async next(
    upTo: Zxid,
    maxEntries: number,
    maxBytes: number,
  ): Promise<LogCursorSlice | undefined> {
    this.#entries = []
    this.#base = undefined
    this.#upTo = upTo
    this.#entriesLeft = maxEntries
    this.#bytesLeft = maxBytes
    const isThere = this.#last !== undefined && this.#last >= upTo
    if (this.#problem === undefined && !isThere) await this.#scan.run()
    const base = this.#base
    if (base === undefined) this.#problem ??= `the log ends before ${hex(upTo)}`
    if (base === undefined || this.#problem !== undefined) return undefined
    const entries = this.#entries
    return base === this.#after
      ? { base, baseEntry: this.#entryOfAfter, entries }
      : { base, entries }
  }

  /**
   * Handles one record, and returns whether the scan continues. If it stops, the same record is
   * visited again later.
   */
  #visit({ zxid, bytes, start, end }: LogRecord): boolean {
    const previous = this.#last
    if (zxid <= this.#after) {
      if (previous === undefined || zxid > previous) this.#last = zxid
      if (zxid === this.#after) this.#entryOfAfter = bytes.slice(start, end)
      return true
    }
    if (previous === undefined) {
      return this.#breaks(`the log begins with ${hex(zxid)}`)
    }
    if (zxid <= previous) return true
    if (this.#entriesLeft === 0 || this.#bytesLeft <= 0 || zxid > this.#upTo) return false
    if (!this.#isWhole(previous, zxid)) {
      return this.#breaks(`${hex(previous)} and ${hex(zxid)}: something between may be missing`)
    }
    this.#base ??= previous
    this.#entries.push({ zxid, bytes: bytes.slice(start, end) })
    this.#last = zxid
    this.#entriesLeft--
    this.#bytesLeft -= end - start
    // Stop at `upTo`, because the next record may be half written.
    return zxid < this.#upTo
  }

  #breaks(problem: string): false {
    this.#problem = problem
    this.#isBroken = true
    return false
  }

  #isWhole(previous: Zxid, next: Zxid): boolean {
    if (!canFollowZxid(previous, next)) return false
    if (epochOf(previous) === epochOf(next)) return true
    return !this.#snapshots.some(snapshot => snapshot > previous && snapshot < next)
  }
}

/**
 * Returns the size of a log file without its zero padding, accurate to `PADDING_STEP_BYTES`. The
 * result may be too small if the records contain a long run of zeros.
 */
async function usedBytes(disk: Disk, file: StorageFile): Promise<number> {
  const size = (await disk.size(file.path)) ?? 0
  let low = 0
  let high = size
  while (high - low > PADDING_STEP_BYTES) {
    const middle = Math.floor((low + high) / 2)
    const probe = await disk.read(file.path, middle, PROBE_BYTES)
    if (probe.some(byte => byte !== 0)) low = middle
    else high = middle
  }
  return high
}

/**
 * Returns the maximum number of log bytes to read for a learner. A learner that needs more gets a
 * snapshot instead. The limit is `factor` (`zookeeper.snapshotSizeFactor`) times the size of the
 * newest snapshot or of the current tree, whichever is larger. The tree's size counts because the
 * snapshot may be outdated. For example, a member that started without data may have a large tree
 * but only an empty snapshot.
 */
export async function maxLogBytesForLearner(
  disk: Disk,
  dirs: DataDirs,
  factor: number,
  treeBytes: number,
): Promise<number | undefined> {
  if (factor === 0) return undefined
  const [newest] = await listSnapshots(disk, dirs.snapshots)
  const fileBytes = newest === undefined ? 0 : ((await disk.size(newest.path)) ?? 0)
  return Math.max(fileBytes, treeBytes) * factor
}
