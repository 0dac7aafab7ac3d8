/**
 * Rebuilds the database from the newest usable snapshot and the log after it (disk.md "Recovery").
 * Each snapshot that is tried is loaded into a new database. Apache reuses one database for all
 * attempts, so it keeps the sessions from a snapshot that turned out to be damaged.
 */

import { InvariantError } from '../../../lib/base/invariant.ts'
import type { Clock, Log, Timers } from '../../../lib/base/ports.ts'
import { counterOf, epochOf, hex, NO_ZXID, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError, Reader, UNLIMITED_FIELD_BYTES } from '../../../lib/wire/reader.ts'
import { readTxn, type Txn } from '../../../lib/wire/records/txn.ts'
import type { Database } from '../../tree/database.ts'
import { DigestCheck, type ExactPoint } from '../../tree/digests/digest-check.ts'
import type { Compression, Disk, SnapshotMethod } from '../disk.ts'
import {
  type DataDirs,
  listLogs,
  listSnapshots,
  listStrayFiles,
  type SnapshotFile,
  type StorageFile,
} from '../file-names.ts'
import { type LogRecord, scanLogs } from '../log/txn-log.ts'
import {
  borrowedSnapshotSource,
  readSnapshot,
  type SnapshotOptions,
  snapshotReadError,
  startSnapshot,
} from '../snapshots/snapshot.ts'
import {
  type DigestPoint,
  looksLikeSnapshot,
  type SnapshotTrailer,
} from '../snapshots/snapshot-format.ts'
import { StorageError } from '../storage-error.ts'
import { EpochGaps } from './epoch-gaps.ts'
import { ReplayLookAhead } from './look-ahead.ts'
import { findMisplaced } from './misplaced.ts'
import { finishReplacement } from './received-snapshot.ts'

/** How many snapshots recovery tries before it gives up. */
const SNAPSHOT_CANDIDATES_MAX = 100
/**
 * The replay checks whether the tree needs compacting each time it has applied this many bytes of
 * log. The tree can't grow by much more than this amount between two checks, which limits the extra
 * memory that a replay needs.
 */
const COMPACTED_EVERY_BYTES: number = 64 << 10
export const INITIALIZE_MARKER = 'initialize'

export interface RecoveryOptions {
  readonly disk: Disk
  readonly dirs: DataDirs
  readonly compression: Compression
  readonly timers: Timers
  readonly clock: Clock
  readonly log: Log
  /** Creates an empty database. Each attempt to load a snapshot gets a new one. */
  readonly newDatabase: () => Database
  /**
   * The setting zookeeper.db.autocreate. If true, an empty directory means a new member rather than
   * a lost disk.
   */
  readonly autocreate: boolean
  /**
   * The setting zookeeper.snapshot.trust.empty. If true, a log without a snapshot is replayed over
   * an empty tree.
   */
  readonly trustEmptySnapshot: boolean
  /**
   * Called to add initial content to the tree of a new member, before the tree is written to
   * snapshot.0.
   */
  readonly onNew?: (database: Database) => void
  /** The compression of the snapshot.0 that an empty member writes. */
  readonly snapshotMethod: SnapshotMethod
  /** The setting zookeeper.datadir.autocreate, which is true by default. */
  readonly createDirs?: boolean
  /**
   * True if the ensemble has other voters, so that a leader can replace damaged data on this
   * member.
   */
  readonly hasOthers?: boolean
  /**
   * A zxid at which the member is known to have been serving clients. From that transaction on, the
   * member's tree must match the digests in the log.
   */
  readonly servedZxid?: Zxid | undefined
  /**
   * Called with every replayed transaction, in order, to fill the committed-log cache. `record` is
   * reused afterwards, so don't keep it.
   */
  readonly onReplayed?: (txn: Txn, record: LogRecord) => void
}

export interface RecoveredDatabase {
  readonly database: Database
  /**
   * The newest durable zxid. It is -1 if there is no data and the member can't be sure that it is
   * new (disk.md "Recovery").
   */
  readonly lastZxid: Zxid
  readonly snapshot: SnapshotFile | null
  readonly txnsReplayed: number
  /**
   * How many times the tree's digest differed from the leader's digest after a transaction was
   * replayed (quorum.md "Tree digest").
   */
  readonly digestMismatches: number
  /** Whether the tree has passed the last of those comparisons. A wrong tree must not be served. */
  readonly digestVerdict: DigestCheck['verdict']
  /**
   * Set if the log ends before this zxid, although the fuzzy snapshot contains changes up to it.
   * The tree may then have only a part of a transaction, and must not be served as it is.
   */
  readonly exactAt?: Zxid | undefined
  /**
   * True if the marker `initialize` was there, with which an administrator declares the member to
   * be new.
   */
  readonly isMarkedNew: boolean
  /**
   * The zxid of a transaction that comes after a gap in the log (`hole.ts`). It is set only while
   * no leader has sent the missing transactions.
   */
  readonly holeUpTo?: Zxid | undefined
}

/**
 * Loads the database from the data directories, and writes snapshot.0 for a new member. It also
 * removes the marker file `initialize`, a last log file without any record, and interrupted
 * snapshots.
 *
 * Rejects with a StorageError of the kind `corrupt`, `gap`, `missing`, `misplaced` or `io`. `gap`
 * means that a transaction is missing between the snapshot and the log, or inside the log. Apache
 * ignores such gaps. `missing` means that there is a log but no usable snapshot.
 */
export async function recoverDatabase(options: RecoveryOptions): Promise<RecoveredDatabase> {
  const { disk, dirs, log } = options
  for (const dir of [dirs.snapshots, dirs.logs]) await prepareDir(options, dir)
  const misplaced = await findMisplaced(disk, dirs)
  if (misplaced !== undefined) throw misplaced
  await removeInterrupted(disk, dirs.snapshots)
  await finishReplacement(options)
  for (const dir of new Set([dirs.snapshots, dirs.logs])) {
    for (const name of await listStrayFiles(disk, dir)) {
      const file = `${dir}/${name}`
      log.warn('a file without the exact name of a transaction log or snapshot is ignored', {
        file,
      })
    }
  }
  const loaded = await loadSnapshot(options, null)
  const marked = await takeMarker(disk, dirs.marker)
  if (loaded !== null) {
    return { ...(await replayLog(options, loaded, null)).recovered, isMarkedNew: marked }
  }
  const logs = await scanLogs({ disk, dir: dirs.logs, from: NO_ZXID, visit: () => false })
  if (logs.stopped) {
    if (!options.trustEmptySnapshot) {
      await refuseRemains(options)
      const what =
        'a log, but no snapshot (data of ZooKeeper 3.4? snapshot.trust.empty=true accepts that)'
      throw new StorageError('missing', dirs.snapshots, undefined, what)
    }
    const nothing = { database: options.newDatabase(), file: null, digest: null }
    return (await replayLog(options, nothing, null)).recovered
  }
  await refuseRemains(options)
  await removeEmptyLog(options, logs.emptyLastFile)
  await syncLastChanges(options)
  return startEmpty(options, marked)
}

/**
 * Throws if any snapshot exists, even an incomplete one. A snapshot proves that there was data, so
 * the member must not start with an empty tree, although Apache would. A snapshot with the zxid 0
 * is ignored, because it comes from an interrupted first start.
 */
async function refuseRemains({ disk, dirs }: RecoveryOptions): Promise<void> {
  const [newest] = await listSnapshots(disk, dirs.snapshots)
  if (newest === undefined || newest.zxid === NO_ZXID) return
  const what = `not able to find valid snapshots (${newest.name} is incomplete)`
  throw new StorageError('missing', dirs.snapshots, undefined, what)
}

/** The database that was loaded from a snapshot, and to which the log is then applied. */
interface LoadedSnapshot {
  readonly database: Database
  readonly file: SnapshotFile | null
  readonly digest: DigestPoint | null
}

/**
 * Loads the newest usable snapshot. If `notAfter` is given, the snapshot must contain no
 * transaction after that zxid. A snapshot that was begun after `begunBy` is skipped. Returns null
 * if there is no complete snapshot to try. Rejects with StorageError `missing` if there are some,
 * but none of them loads.
 */
export async function loadSnapshot(
  options: RecoveryOptions,
  notAfter: Zxid | null,
  begunBy: Zxid | null = notAfter,
): Promise<LoadedSnapshot | null> {
  const { disk, dirs, compression, log } = options
  let candidates = 0
  let newestDamage: StorageError | null = null
  for (const file of await listSnapshots(disk, dirs.snapshots)) {
    if (begunBy !== null && file.zxid > begunBy) continue
    if (candidates === SNAPSHOT_CANDIDATES_MAX) break
    if (!(await looksLikeSnapshot(disk, file))) {
      log.warn('snapshot is incomplete', { file: file.path })
      continue
    }
    candidates += 1
    const database = options.newDatabase()
    try {
      const trailer = await readSnapshot(borrowedSnapshotSource(disk, compression, file), database)
      const touched = newestZxidInSnapshot(file, trailer)
      if (notAfter !== null && touched > notAfter) {
        candidates -= 1
        log.warn('snapshot holds traces of newer transactions', {
          file: file.path,
          zxid: hex(touched),
        })
        continue
      }
      database.lastZxid = file.zxid
      return { database, file, digest: trailer.digest }
    } catch (cause) {
      if (cause instanceof InvariantError) throw cause
      const error = snapshotReadError(file, cause)
      newestDamage ??= error
      log.warn('snapshot does not load', { file: file.path, error: error.message })
    }
  }
  if (candidates === 0) return null
  const what = `not able to find valid snapshots (${newestDamage?.message})`
  throw new StorageError('missing', dirs.snapshots, undefined, what)
}

/**
 * Returns the zxid of the newest transaction whose changes may be in the snapshot. Snapshots are
 * fuzzy, so this can be later than the zxid in the file's name.
 */
export function newestZxidInSnapshot(file: SnapshotFile, trailer: SnapshotTrailer): Zxid {
  let newest = file.zxid
  for (const seen of [trailer.digest?.zxid, trailer.lastZxid]) {
    if (typeof seen === 'bigint' && seen > newest) newest = seen
  }
  return newest
}

/** The beginning of a record in a log file. */
export interface LogPosition {
  readonly path: string
  readonly offset: number
}

interface Replayed {
  readonly recovered: RecoveredDatabase
  /**
   * The position of the first record that wasn't replayed because it comes after the zxid
   * `notAfter` (see `replayLog`). It is null if there is no such record.
   */
  readonly cut: LogPosition | null
}

/** Applies the records after the snapshot, up to and including `notAfter` if it is given. */
export async function replayLog(
  options: RecoveryOptions,
  base: LoadedSnapshot,
  notAfter: Zxid | null,
): Promise<Replayed> {
  const { disk, dirs, log } = options
  const run = new Replay(options, base, notAfter)
  const result = await scanLogs({
    disk,
    dir: dirs.logs,
    from: zxid(base.database.lastZxid + 1n),
    visit: record => run.take(record),
  }).catch((error: unknown) => {
    const isDamage = error instanceof StorageError && error.kind !== 'io'
    if (isDamage) error.after ??= base.database.lastZxid
    throw error
  })
  await removeEmptyLog(options, result.emptyLastFile)
  if (notAfter === null) await syncLastChanges(options)
  if (result.torn !== null) {
    const { file, offset } = result.torn
    log.warn('incomplete last record is ignored', { file: file.path, offset })
  }
  run.digests.end()
  run.gaps?.end()
  return { recovered: run.result(), cut: run.cut }
}

/**
 * Flushes to disk the last changes of the previous process. If that process was killed, it may have
 * written log records, or renamed a snapshot or an epoch file, without an fsync. The member now
 * relies on those changes, so they must survive a power loss. Only the newest log file can have
 * unsynced records.
 */
async function syncLastChanges({ disk, dirs }: RecoveryOptions): Promise<void> {
  const newest = (await listLogs(disk, dirs.logs)).at(-1)
  const size = newest === undefined ? undefined : await disk.size(newest.path)
  // Truncating to the current size changes nothing, but syncs the file.
  if (newest !== undefined && size !== undefined) await disk.truncate(newest.path, size)
  for (const dir of new Set([dirs.snapshots, dirs.logs])) await disk.syncDir(dir)
}

class Replay {
  readonly digests: DigestCheck
  cut: LogPosition | null = null
  readonly gaps: EpochGaps | undefined
  readonly #options: RecoveryOptions
  readonly #base: LoadedSnapshot
  readonly #notAfter: Zxid | null
  /**
   * This reader returns views instead of copying values. That is safe, because each transaction is
   * applied before `scanLogs` reuses its buffer.
   */
  readonly #reader: Reader = new Reader(undefined, UNLIMITED_FIELD_BYTES, true)
  readonly #ahead: ReplayLookAhead
  #txns = 0
  /**
   * True if the last change was logged without a digest. An earlier mismatch then says nothing,
   * because `digest.enabled=false` is how an administrator gets past digests in an unknown charset.
   */
  #endsWithoutDigest = false
  #uncompactedBytes = 0

  constructor(options: RecoveryOptions, base: LoadedSnapshot, notAfter: Zxid | null) {
    this.#options = options
    this.#base = base
    this.#notAfter = notAfter
    this.#ahead = new ReplayLookAhead(base.database.tree)
    this.digests = new DigestCheck(base.database, exactPointOf(base, options), options.log)
    if (!base.database.tree.options.digestEnabled) return
    const emptyDigest = (): bigint => options.newDatabase().tree.digest
    this.gaps = new EpochGaps(base.database, base.digest, emptyDigest, options.servedZxid)
  }

  take(record: LogRecord): boolean {
    if (this.#notAfter !== null && record.zxid > this.#notAfter) {
      this.cut = { path: record.file.path, offset: record.offset }
      return false
    }
    const { database } = this.#base
    const previous = database.lastZxid
    // Skip the records up to and including the database's last zxid, because they have already been
    // applied. Applying one of them again would undo newer changes.
    if (record.zxid <= previous) return true
    if (!canFollowZxid(previous, record.zxid)) throw gapBefore(record, previous)
    const txn = this.#parse(record)
    this.#ahead.from(this.#reader.view, record.start)
    this.gaps?.before(record)
    database.apply(txn)
    this.gaps?.after(txn)
    this.#txns += 1
    this.digests.after(txn)
    if (txn.body.type !== OpCode.error) this.#endsWithoutDigest = txn.digest === null
    this.#options.onReplayed?.(txn, record)
    this.#uncompactedBytes += record.end - record.start
    if (this.#uncompactedBytes >= COMPACTED_EVERY_BYTES) this.#compact()
    return true
  }

  /**
   * Compacts the tree during the replay. That way, the member needs no more memory at startup than
   * it needed when it first accepted these writes.
   */
  #compact(): void {
    const { database } = this.#base
    this.#uncompactedBytes = 0
    if (database.isWasteful) while (database.compact());
  }

  result(): RecoveredDatabase {
    const { database, file, digest } = this.#base
    return {
      database,
      ...(digest !== null && digest.zxid > database.lastZxid && { exactAt: digest.zxid }),
      lastZxid: database.lastZxid,
      snapshot: file,
      txnsReplayed: this.#txns,
      digestMismatches: this.digests.mismatches,
      digestVerdict: this.#endsWithoutDigest ? 'unknown' : this.digests.verdict,
      isMarkedNew: false,
    }
  }

  #parse(record: LogRecord): Txn {
    this.#reader.reset(record.bytes, record.start, record.end)
    try {
      return readTxn(this.#reader)
    } catch (cause) {
      if (!(cause instanceof JuteError)) throw cause
      const what = `entry ${hex(record.zxid)} cannot be read: ${cause.message}`
      throw new StorageError('corrupt', record.file.path, record.offset, what)
    }
  }
}

/**
 * Returns the point after which the tree must match the digests in the log. A leader's snapshot
 * doesn't name that point, but the tree was exact by the time that the member served with it.
 */
function exactPointOf(
  { database, digest }: LoadedSnapshot,
  { servedZxid = NO_ZXID }: RecoveryOptions,
): ExactPoint | null {
  const isFromLeader = digest?.zxid === NO_ZXID && database.lastZxid > NO_ZXID
  if (!isFromLeader || servedZxid <= database.lastZxid) return digest
  return { zxid: zxid(servedZxid - 1n), treeDigest: null }
}

/**
 * Whether `next` can directly follow `previous`. It can if its counter is one higher, or if it is
 * the first transaction of a later epoch.
 */
export function canFollowZxid(previous: Zxid, next: Zxid): boolean {
  if (next === previous + 1n) return true
  return epochOf(next) > epochOf(previous) && counterOf(next) === 1
}

function gapBefore(record: LogRecord, previous: Zxid): StorageError {
  const what = `${hex(record.zxid)} follows ${hex(previous)}: transactions are missing`
  return new StorageError('gap', record.file.path, record.offset, what)
}

async function prepareDir(options: RecoveryOptions, dir: string): Promise<void> {
  if (options.createDirs ?? true) await options.disk.makeDir(dir)
  else if ((await options.disk.size(dir)) === undefined) {
    throw new StorageError('io', dir, undefined, 'the directory is missing and may not be created')
  }
}

/**
 * Removes snapshots that a crash interrupted. `currentEpoch.tmp` is kept, because the epoch checks
 * read it.
 */
async function removeInterrupted(disk: Disk, dir: string): Promise<void> {
  for (const name of await disk.list(dir)) {
    if (name.startsWith('snapshot.') && name.endsWith('.tmp')) await disk.remove(`${dir}/${name}`)
  }
}

/**
 * Removes the marker file `initialize`, and returns whether it was there. The file declares the
 * member to be new, and is valid for one start only (disk.md "Recovery").
 */
async function takeMarker(disk: Disk, dir: string): Promise<boolean> {
  const path = `${dir}/${INITIALIZE_MARKER}`
  if ((await disk.size(path)) === undefined) return false
  await disk.remove(path)
  await disk.syncDir(dir)
  return true
}

async function removeEmptyLog(options: RecoveryOptions, file: StorageFile | null): Promise<void> {
  if (file === null) return
  options.log.warn('log without a record is removed', { file: file.path })
  await options.disk.remove(file.path)
  await options.disk.syncDir(options.dirs.logs)
}

async function startEmpty(
  options: RecoveryOptions,
  isMarkedNew: boolean,
): Promise<RecoveredDatabase> {
  const database = options.newDatabase()
  options.onNew?.(database)
  let snapshot: SnapshotFile | null = null
  if (isMarkedNew || options.autocreate) snapshot = await writeFirstSnapshot(options, database)
  else database.lastZxid = zxid(-1n)
  const { lastZxid } = database
  const replay = { txnsReplayed: 0, digestMismatches: 0, digestVerdict: 'unknown' } as const
  return { database, lastZxid, snapshot, ...replay, isMarkedNew }
}

/**
 * Writes the first snapshot of a data directory, either of an empty database or of one that was
 * received from a leader. The snapshot contains no digest, because a received tree may already
 * include changes from transactions that arrive later.
 */
export function writeFirstSnapshot(
  options: RecoveryOptions,
  database: Database,
  how: Pick<SnapshotOptions, 'onProgress' | 'prefix'> = {},
): Promise<SnapshotFile> {
  const { disk, dirs, snapshotMethod: method, compression, timers } = options
  const target = { disk, dir: dirs.snapshots, method, compression }
  return startSnapshot({ ...target, database, timers, exact: false, ...how }).done
}
