/**
 * Reads past states from the data directory of a zkcluster or Apache member, without changing any
 * file.
 */
import { InvariantError } from '../lib/base/invariant.ts'
import type { Log } from '../lib/base/ports.ts'
import { counterOf, epochOf, hex, NO_ZXID, type Zxid, zxid } from '../lib/wire/ids.ts'
import { DIGEST_VERSION, type Txn } from '../lib/wire/records/txn.ts'
import type { Compression, Disk } from '../node/storage/disk.ts'
import { listLogs, listSnapshots, type SnapshotFile } from '../node/storage/file-names.ts'
import { scanLogs } from '../node/storage/log/txn-log.ts'
import { DiskRecords } from '../node/storage/metadata/disk-records.ts'
import { EPOCH_FILES, readEpoch } from '../node/storage/metadata/epoch-files.ts'
import { readLastLogged } from '../node/storage/metadata/last-logged.ts'
import { newestZxidInSnapshot } from '../node/storage/recovery/recovery.ts'
import { borrowedSnapshotSource, snapshotReadError } from '../node/storage/snapshots/snapshot.ts'
import { StorageError } from '../node/storage/storage-error.ts'
import type { Database } from '../node/tree/database.ts'
import { newestStatChange } from '../node/tree/last-write.ts'
import { digestOfTxn, type EpochBoundary, EpochBoundaryFinder, isHole } from './epoch-boundaries.ts'
import { ArchiveError, damagedObjectError, isDamageError, rethrowUnlessDamage } from './errors.ts'
import type { HistoryEnd, HistoryReader, PastState, SalvageableSource } from './history.ts'
import { decodeTxnAt, loadSnapshot, newDatabase, TxnReplay } from './replay.ts'
import { TreeScope, WHOLE_TREE } from './scope.ts'
import {
  describeRestoreTarget,
  isAfterTarget,
  NEWEST_TARGET,
  type RestoreTarget,
  timeText,
} from './target.ts'

interface Directories {
  readonly disk: Disk
  readonly compression: Compression
  readonly snapshots: string
  readonly logs: string
  readonly warn: (message: string) => void
}

interface Loaded {
  readonly database: Database
  /**
   * A snapshot is fuzzy: it may contain some of the changes of later transactions. The tree is
   * consistent only once the transaction log has been replayed up to this zxid.
   */
  readonly exactAt: Zxid
  /** The digest of the whole tree at `exactAt`, if the snapshot states it. */
  readonly digest: bigint | undefined
}

interface PlacedTxn {
  readonly txn: Txn
  /** The log file that holds it. */
  readonly place: string
}

const ignore = (): void => {}
const NO_LOG: Log = { trace: ignore, debug: ignore, info: ignore, warn: ignore, error: ignore }

const NAME_THE_LOGS =
  "--logs names the member's dataLogDir. `zk restore` and `zk snapshot` also take one snapshot file, without the writes after it"

export class DirectoryHistory implements SalvageableSource {
  readonly #of: Directories

  constructor(directories: Directories) {
    this.#of = directories
  }

  async read(reader: HistoryReader): Promise<void> {
    const snapshots = (await this.#snapshots()).map(file => file.zxid)
    let last: Zxid | undefined
    await this.#scan(NO_ZXID, txn => {
      if (last !== undefined && txn.zxid <= last) return true
      if (last === undefined || isHole(last, txn.zxid, snapshots)) reader.begin(zxid(txn.zxid - 1n))
      last = txn.zxid
      reader.take(txn)
      return true
    })
  }

  async end(): Promise<HistoryEnd> {
    let end: HistoryEnd | undefined
    // Try older log files too, because the newest one may have no record yet.
    for (const start of (await this.#logStarts()).toReversed()) {
      await this.#scan(start, txn => {
        end = { zxid: txn.zxid, untilMs: txn.timeMs }
        return true
      })
      if (end !== undefined) return end
    }
    throw this.#noLog()
  }

  async stateAt(target: RestoreTarget, scope: TreeScope = WHOLE_TREE): Promise<PastState> {
    await this.#logStarts()
    if (target.kind === 'newest') return await this.#newest(scope)
    if (target.kind === 'time') return await this.#atTime(target, scope)
    return await this.#restore(target, scope, target.zxid)
  }

  async salvage(target: RestoreTarget, scope: TreeScope): Promise<PastState> {
    const files = await this.#snapshots()
    const zxids = files.map(file => file.zxid)
    for (const file of files) {
      const loaded = await this.#load(file, scope).catch(rethrowUnlessDamage)
      if (loaded === undefined) continue
      const { database, exactAt } = loaded
      if (isAfterTarget(target, exactAt, database.lastWrite().timeMs)) continue
      const replay = new TxnReplay(database, target, scope)
      const take = (txn: Txn, place: string): boolean =>
        txn.zxid <= database.lastZxid ||
        (!isHole(database.lastZxid, txn.zxid, zxids) && replay.take(txn, place))
      await this.#scan(zxid(file.zxid + 1n), take).catch(rethrowUnlessDamage)
      // A fuzzy snapshot may show transactions that the log lacks.
      if (database.lastZxid < exactAt) database.lastZxid = exactAt
      return { database, timeMs: replay.timeMs, timeline: undefined }
    }
    const remedy = '`zk snapshot --export` saves the readable part of a damaged one'
    throw outside(target, `${this.#of.snapshots} holds no readable snapshot before it; ${remedy}`)
  }

  /**
   * Returns the newest state. Fails if the snapshots or the member's other files show that the
   * transaction log lacks its last transactions.
   */
  async #newest(scope: TreeScope): Promise<PastState> {
    const { disk, snapshots, logs } = this.#of
    // Read the transaction log last. A running member updates its log before its other files. If we
    // read the log first, the other files could be newer by the time we read them, and the log
    // would seem incomplete.
    const records = await DiskRecords.load(disk, snapshots, NO_LOG)
    const { isIncomplete, committed: inEnsemble = NO_ZXID } = records
    const alone = await readLastLogged({ disk, dirs: { snapshots } })
    const committed = alone > inEnsemble ? alone : inEnsemble
    const file = (await this.#snapshots()).find(each => counterOf(each.zxid) !== 0)
    const end = await this.end()
    const logged = end.zxid
    if (file !== undefined && logged < file.zxid) {
      throw damagedObjectError(
        logs,
        `the log ends at ${hex(logged)}, before ${file.name}; ${NAME_THE_LOGS}`,
      )
    }
    // After each snapshot, a member starts a new log file at its next write. So if no log file
    // starts after the newest snapshot, either the member wrote nothing more, or a log file is
    // missing.
    const newestLog = (await this.#logStarts()).at(-1) ?? NO_ZXID
    if (committed === NO_ZXID && file !== undefined && newestLog <= file.zxid) {
      this.#of.warn(`no log follows ${file.path}: its member wrote no more, or a file is missing`)
    }
    await this.#warnOfBadCopy(end, committed !== NO_ZXID)
    const state = await this.#restore(NEWEST_TARGET, scope)
    const { lastZxid } = state.database
    if (!isIncomplete && (committed <= lastZxid || counterOf(committed) === 0)) return state
    const known = isIncomplete ? 'has lost transactions' : `has committed ${hex(committed)}`
    const remedy = `use the files of another member, or accept the loss with --at ${hex(lastZxid)}`
    throw damagedObjectError(
      logs,
      `the log ends at ${hex(lastZxid)}, but the member ${known}; ${remedy}`,
    )
  }

  /**
   * Warns if the files seem to have been copied incompletely, or to come from different ensembles.
   * These are warnings rather than errors, because intact files can look the same after a crash,
   * after a run in standalone mode, or if a clock was wrong.
   */
  async #warnOfBadCopy({ zxid: logged, untilMs }: HistoryEnd, hasCommit: boolean): Promise<void> {
    const { disk, snapshots, logs, warn } = this.#of
    const accepted = await readEpoch(disk, snapshots, EPOCH_FILES.accepted).catch(() => undefined)
    if (accepted !== undefined && accepted < epochOf(logged)) {
      warn(
        `the log reaches ${hex(logged)}, but acceptedEpoch is ${accepted}: the files may be of two ensembles`,
      )
    }
    await this.#scan(NO_ZXID, ({ timeMs }, place) => {
      if (timeMs > untilMs)
        warn(`${place} is newer than the end of the log: the files may be of two ensembles`)
      return false
    }).catch(rethrowUnlessDamage)
    if (hasCommit) return
    const scan = scanLogs({ disk, dir: logs, from: logged, visit: () => true })
    const torn = (await scan.catch(() => undefined))?.torn
    if (torn)
      warn(
        `${torn.file.path} ends within a record: if the copy was cut off, later writes are missing`,
      )
  }

  /**
   * Returns the state at a time. Snapshots carry no time, so the last zxid before that time is
   * looked up in the transaction log.
   */
  async #atTime(target: RestoreTarget, scope: TreeScope): Promise<PastState> {
    const { logs, warn } = this.#of
    let last: Pick<Txn, 'zxid' | 'timeMs'> | undefined
    let next: Pick<Txn, 'zxid' | 'timeMs'> | undefined
    await this.#scan(NO_ZXID, ({ zxid, timeMs }) => {
      if (isAfterTarget(target, zxid, timeMs)) next = { zxid, timeMs }
      else last = { zxid, timeMs }
      return next === undefined
    })
    if (last === undefined) {
      if (next === undefined) throw this.#noLog()
      throw outside(target, `${logs} holds transactions from ${timeText(next.timeMs)} on`)
    }
    // `last` is the newest logged transaction that isn't later than the target time. Don't use a
    // snapshot that is newer than `last`. Such a snapshot may hold transactions that are missing
    // from the log and are later than the target time.
    if (next !== undefined) {
      return await this.#restore({ kind: 'before', zxid: next.zxid }, scope, last.zxid, target)
    }
    const state = await this.#newest(scope)
    const end = `the log in ${logs} ends at ${hex(last.zxid)} (${timeText(last.timeMs)})`
    // A running member may have logged more transactions since the log was scanned above. If
    // `state` includes any that are later than the target time, start again.
    if (state.database.lastZxid > last.zxid && isAfterTarget(target, NO_ZXID, state.timeMs)) {
      return await this.#atTime(target, scope)
    }
    if (state.timeMs === 0 && newestStatChange(state.database.tree)[0] > last.zxid) {
      throw outside(target, `${end}, before its newest snapshot`)
    }
    warn(`${end}; if its member has stopped, later writes are missing`)
    return state
  }

  /**
   * Restores the state at `target`. Snapshots that are newer than `upTo` are skipped. `named` is
   * the target that the user asked for, and appears in error messages.
   */
  async #restore(
    target: RestoreTarget,
    scope: TreeScope,
    upTo?: Zxid,
    named = target,
  ): Promise<PastState> {
    const files = await this.#snapshots()
    const zxids = files.map(file => file.zxid)
    let firstDamage: ArchiveError | undefined
    for (const file of files) {
      if (isAfterTarget(target, file.zxid, 0) || file.zxid > (upTo ?? file.zxid)) continue
      try {
        const state = await this.#replay(file, target, scope, zxids)
        if (state === undefined) continue
        if (firstDamage !== undefined)
          this.#of.warn(`${firstDamage.message}; ${file.name} was used`)
        return state
      } catch (error) {
        if (!isDamageError(error)) throw error
        firstDamage ??= error
      }
    }
    const oldest = files.at(-1)
    const held = oldest === undefined ? 'no snapshot' : `nothing before the end of ${oldest.name}`
    throw firstDamage ?? outside(named, `${this.#of.snapshots} holds ${held}`)
  }

  /**
   * Loads a snapshot and replays the transaction log up to `target`. Returns undefined if the
   * snapshot already contains transactions that come after `target`.
   */
  async #replay(
    file: SnapshotFile,
    target: RestoreTarget,
    scope: TreeScope,
    snapshots: readonly Zxid[],
  ): Promise<PastState | undefined> {
    const { database, exactAt, digest } = await this.#load(file, scope)
    if (isAfterTarget(target, exactAt, 0)) return undefined
    const replay = new TxnReplay(database, target, scope)
    const finder = new EpochBoundaryFinder(exactAt, digest)
    const known = [...snapshots, exactAt]
    let foreign: PlacedTxn | undefined
    const take = (txn: Txn, place: string): boolean => {
      const { lastZxid } = database
      if (!scope.isWhole && txn.zxid === exactAt && differ(digestOfTxn(txn), digest)) {
        foreign = { txn, place }
      }
      if (txn.zxid <= lastZxid) return true
      if (txn.zxid > exactAt) finder.take(txn)
      if (!replay.isDone) {
        if (isHole(lastZxid, txn.zxid, known)) throw this.#hole(lastZxid, txn.zxid)
        replay.take(txn, place)
      }
      return !replay.isDone || finder.needsWitness
    }
    try {
      if (!replay.isDone) await this.#scan(scope.isWhole ? zxid(file.zxid + 1n) : file.zxid, take)
    } finally {
      // Another history would also explain a hole, so its error replaces that of the scan.
      if (foreign !== undefined) await this.#checkSameHistory(foreign, file, scope)
    }
    if (database.lastZxid < exactAt) {
      throw damagedObjectError(
        this.#of.logs,
        `the log ends before ${hex(exactAt)}, which ${file.name} needs`,
      )
    }
    try {
      replay.compareDigest(file.path)
    } catch (error) {
      throw isDamageError(error) ? this.#mixed(error.message) : error
    }
    // Transactions may be missing from the log where the epoch changes. If the whole tree is
    // loaded, the digest comparison above has already ruled that out up to the last applied
    // transaction. In that case, check only the later epoch changes.
    const seams = finder.seams.filter(each => !scope.isWhole || each.witness > database.lastZxid)
    await this.#checkSeams(file, seams, scope)
    replay.checkTarget()
    return { database, timeMs: replay.timeMs, timeline: undefined }
  }

  /**
   * Checks that no transactions are missing from the log where the epoch changes (see
   * epoch-boundaries.ts). In each new epoch, it finds the first transaction that carries a digest,
   * and verifies that digest. To do so, it loads the snapshot and replays the log a second time,
   * but only for the znodes that the verified transactions change.
   */
  async #checkSeams(
    file: SnapshotFile,
    all: readonly EpochBoundary[],
    outer: TreeScope,
  ): Promise<void> {
    const seams = all.filter(({ paths, difference }) => paths.length > 0 || difference !== 0n)
    const last = seams.at(-1)
    if (last === undefined) return
    const paths = seams.flatMap(seam => seam.paths)
    const scope = new TreeScope(paths, 'znode', outer.checkMemory)
    const { database } = await this.#load(file, scope)
    const { digests } = database.tree
    const suspects = new Map<EpochBoundary, Txn>()
    await this.#scan(zxid(file.zxid + 1n), txn => {
      if (txn.zxid <= database.lastZxid) return true
      const seam = seams.find(({ witness }) => witness === txn.zxid)
      const expected = seam && digests.variants.map(each => each + seam.difference)
      scope.apply(database, txn)
      if (seam && !expected?.some(each => digests.matches(BigInt.asUintN(64, each)))) {
        suspects.set(seam, txn)
      }
      return txn.zxid < last.witness
    })
    for (const [{ after, next }, witness] of suspects) {
      if (!(await this.#isProven(witness, file, outer))) throw this.#hole(after, next)
    }
  }

  async #checkSameHistory(
    { txn, place }: PlacedTxn,
    file: SnapshotFile,
    scope: TreeScope,
  ): Promise<void> {
    if (await this.#isProven(txn, file, scope)) return
    throw this.#mixed(`${place}: belongs to another history than ${file.path}`)
  }

  /**
   * Whether the whole tree, replayed from a snapshot, matches the digest in `txn`. Two servers that
   * hash paths in different charsets have different digests for the same tree, and a part of the
   * tree can't tell that from damage. Returns false if the whole tree doesn't fit into memory.
   */
  async #isProven(txn: Txn, file: SnapshotFile, { checkMemory }: TreeScope): Promise<boolean> {
    const whole = new TreeScope(['/'], 'subtree', checkMemory)
    try {
      const state = await this.#replay(file, { kind: 'zxid', zxid: txn.zxid }, whole, [])
      return state?.database.tree.digests.matches(digestOfTxn(txn) ?? null) === true
    } catch (error) {
      if (error instanceof ArchiveError && error.kind !== 'store') return false
      throw error
    }
  }

  async #load(file: SnapshotFile, scope: TreeScope): Promise<Loaded> {
    const source = borrowedSnapshotSource(this.#of.disk, this.#of.compression, file)
    const { database, trailer } = await loadSnapshot(source, scope).catch((cause: unknown) => {
      const isOurs = cause instanceof InvariantError || cause instanceof ArchiveError
      throw isOurs ? cause : converted(snapshotReadError(file, cause))
    })
    database.lastZxid = file.zxid
    const stated = newestZxidInSnapshot(file, trailer)
    const point = trailer.digest
    if (stated > NO_ZXID && point?.zxid === stated && point.version === DIGEST_VERSION) {
      return { database, exactAt: stated, digest: point.treeDigest ?? undefined }
    }
    // A snapshot doesn't record its last zxid if it was received from a leader or written by an
    // older version. So also look for the newest zxid in the znodes' stats.
    const [seen] = newestStatChange(database.tree)
    const exactAt = seen > stated ? seen : stated
    const digest = exactAt === NO_ZXID ? newDatabase().tree.digest : undefined
    return { database, exactAt, digest }
  }

  #snapshots(): Promise<readonly SnapshotFile[]> {
    return listSnapshots(this.#of.disk, this.#of.snapshots)
  }

  /**
   * Returns the first zxid of each log file. Throws if there are no transaction logs, because
   * snapshots alone would give an outdated state that looks complete.
   */
  async #logStarts(): Promise<readonly Zxid[]> {
    const files = await listLogs(this.#of.disk, this.#of.logs)
    if (files.length === 0) throw this.#noLog()
    return files.map(file => file.zxid)
  }

  #noLog(): ArchiveError {
    return new ArchiveError('target', `${this.#of.logs} holds no transaction log; ${NAME_THE_LOGS}`)
  }

  /**
   * Returns the error for a snapshot and a transaction log that come from different ensembles.
   * After this error, the restore doesn't fall back to an older snapshot. Such a fallback could
   * hide the mix-up, because a member's very first snapshot is empty and so matches any log.
   */
  #mixed(what: string): ArchiveError {
    const remedy = `check that ${this.#of.logs} has the whole log of this member. Only if it has, move that snapshot away`
    return new ArchiveError('target', `${what}; ${remedy}`, this.#of.logs)
  }

  #hole(after: Zxid, next: Zxid): ArchiveError {
    const what = `transactions are missing between ${hex(after)} and ${hex(next)}`
    const remedy = `use the files of another member, or the state before the hole: --at ${hex(after)}`
    return damagedObjectError(this.#of.logs, `${what}; ${remedy}`)
  }

  async #scan(from: Zxid, visit: (txn: Txn, place: string) => boolean): Promise<void> {
    const { disk, logs: dir } = this.#of
    for (let attempt = 1; ; attempt++) {
      let next = from
      try {
        await scanLogs({
          disk,
          dir,
          from,
          visit: ({ zxid: at, bytes, start, end, file }) => {
            next = zxid(at + 1n)
            return visit(decodeTxnAt(bytes, start, end, file.path), file.path)
          },
        })
        return
      } catch (error) {
        if (!(error instanceof StorageError)) throw error
        // Try again, because a running member may have been writing while its log was read. Give up
        // if a retry fails at the same place, because that indicates real damage.
        if (next === from && attempt > 1) throw converted(error)
        from = next
      }
    }
  }
}

function converted({ kind, message }: StorageError): ArchiveError {
  return new ArchiveError(kind === 'io' ? 'store' : 'damaged', message)
}

function outside(target: RestoreTarget, held: string): ArchiveError {
  return new ArchiveError(
    'target',
    `${describeRestoreTarget(target)} is outside the window: ${held}`,
  )
}

function differ(a: bigint | undefined, b: bigint | undefined): boolean {
  return a !== undefined && b !== undefined && a !== b
}
