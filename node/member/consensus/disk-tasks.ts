/**
 * Carries out the disk operations that the consensus code asks for (node/zab/effects.ts), in order.
 * There are three kinds:
 * - `append` adds entries to the transaction log.
 * - `persist` makes a sequence of steps durable, one after the other.
 * - `settle` runs between two roles of the member, and makes the tree in memory agree with the
 *   disk.
 *
 * While files are lost, none of them runs (`halt`), so the member stays between two roles.
 */

import { InvariantError, invariant, unreachable } from '../../../lib/base/invariant.ts'
import { RingQueue } from '../../../lib/base/ring.ts'
import { pooledCopyOf } from '../../../lib/wire/byte-pool.ts'
import { type Membership, votersOf } from '../../../lib/wire/config-string.ts'
import type { Lineage } from '../../../lib/wire/disk-report.ts'
import { epochOf, NO_ZXID, zxid as toZxid, type Zxid } from '../../../lib/wire/ids.ts'
import type { Config } from '../../config/config.ts'
import type { SnapshotFile } from '../../storage/file-names.ts'
import type { LogWriter } from '../../storage/log/log-writer.ts'
import type { DiskRecords } from '../../storage/metadata/disk-records.ts'
import { EPOCH_FILES, type Epochs, writeEpoch } from '../../storage/metadata/epoch-files.ts'
import type { NeededFiles } from '../../storage/needed-files.ts'
import { installDatabase } from '../../storage/recovery/install.ts'
import { type RecoveryOptions } from '../../storage/recovery/recovery.ts'
import { rewriteDataDirs } from '../../storage/recovery/rewrite.ts'
import { setAside } from '../../storage/recovery/set-aside.ts'
import { loadDatabaseAt, truncateHistory } from '../../storage/recovery/truncate.ts'
import { keepTail } from '../../storage/recovery/truncated-tail.ts'
import { wrongTreeReason } from '../../storage/recovery/wrong-tree.ts'
import { SnapshotCancelled } from '../../storage/snapshots/snapshot.ts'
import type { SnapshotKeeper } from '../../storage/snapshots/snapshot-keeper.ts'
import { ioError, retryWhileDiskFull, StorageError } from '../../storage/storage-error.ts'
import type { Database } from '../../tree/database.ts'
import type { AddressedPacket, DiskStep, Effect } from '../../zab/effects.ts'
import type { DurableState, LinkId, LogSlice, TxnEntry } from '../../zab/inputs.ts'
import type { HistoryWriter } from '../recovery/lost-files.ts'
import { recoverWithRecentEntries } from '../recovery/member-disk.ts'
import type { ConfigStore } from './config-store.ts'
import { DiskDiffs } from './disk-diffs.ts'

/** Events for the member. They are never delivered synchronously from within a call. */
export interface DiskTaskEvents {
  /**
   * Reports that the log is durable up to `upTo`. `acks` lists the entries that leaders are waiting
   * for, in order.
   */
  durable(upTo: Zxid, acks: readonly Ack[], isDiskQuick: boolean): void
  persisted(token: number, thenSend: readonly AddressedPacket[]): void
  notTruncated(token: number): void
  /** Reports that another part of a long history has been written. */
  persisting(): void
  /** Delivers a slice of the log for a learner, or undefined if the log can't provide it. */
  logRead(token: number, slice: LogSlice | undefined): void
  /**
   * Returns how many bytes are queued for sending on a link, or undefined if the link is closed.
   */
  queuedBytes(link: LinkId): number | undefined
  settled(generation: number, state: DurableState): void
  /** From now on the tree in memory is that of `database`. */
  useDatabase(database: Database): void
  /** Reports a failed disk operation. No further task runs. */
  failed(error: StorageError): void
  /** Reports that no task runs because files are lost. The member must end its role. */
  halted(): void
  /** Whether the tree contains only changes up to its last zxid. */
  readonly isExact: boolean
}

interface DiskTasksOptions {
  readonly recovery: RecoveryOptions
  readonly snapshots: SnapshotKeeper
  readonly needed: Pick<NeededFiles, 'change' | 'check'>
  /** Opens a log writer whose next entry follows `lastZxid`. */
  readonly openLog: (lastZxid: Zxid, onDurable: (upTo: Zxid) => void) => LogWriter
  /**
   * Tries to free space on a full disk. Resolves to true if the failed write should be tried again
   * (see `LogWriterOptions`).
   */
  readonly reclaimSpace?: () => Promise<boolean>
  readonly configs: ConfigStore
  readonly events: DiskTaskEvents
  /**
   * The memory limit for the recent transactions that a member keeps for synchronising learners
   * (`MemoryShares.bufferBytes`).
   */
  readonly bufferBytes: number
  readonly storage: Pick<Config['storage'], 'commitLogCount' | 'snapshotSizeFactor'>
}

/** The state that was read from disk at the start. */
interface DiskState {
  readonly database: Database
  readonly lastLogged: Zxid
  readonly epochs: Epochs
  readonly records: DiskRecords
  /** See `DurableState`. */
  readonly isTreeWrong?: boolean
}

/**
 * An acknowledgement that is due. It names a log entry that has become durable, and the link to the
 * leader that is waiting for it.
 */
export interface Ack {
  readonly zxid: Zxid
  readonly link: LinkId
  /** True if this one ack stands for a whole batch of entries, which ends with `zxid`. */
  readonly isRun: boolean
}

/**
 * A long history from the leader is appended to the log in slices. This is the most entries that
 * are appended in one turn of the event loop.
 */
const APPEND_SLICE_COUNT = 2000
/**
 * While a snapshot is being received, the member keeps its current tree in memory if that tree is
 * smaller than this. Freeing a small tree gains little, and the tree would have to be reloaded from
 * disk if the transfer failed. The option `bufferBytes` lowers this limit if it is smaller.
 */
const SMALL_TREE_BYTES: number = 8 << 20

/**
 * After any of these steps, the history on disk is a leader's history. Either this member has
 * received it from a leader, or this member is the leader.
 */
const SYNCHRONISED_STEPS: ReadonlySet<DiskStep['step']> = new Set([
  'truncate',
  'install',
  'reset',
  'append',
  'currentEpoch',
])

type Task = () => Promise<void>

interface Awaited {
  readonly upTo: Zxid
  readonly resolve: () => void
  readonly reject: (error: SnapshotCancelled) => void
}

/** Ends the running task after `halt`. */
class Halted extends Error {}

export class DiskTasks implements HistoryWriter {
  readonly #options: DiskTasksOptions
  /** Reads the transaction log for learners. */
  readonly diffs: DiskDiffs
  #database: Database
  #log: LogWriter | undefined = undefined
  #lastAppended: Zxid
  #lastDurable: Zxid
  #acceptedEpoch: number
  #currentEpoch: number
  /** See `Epochs.isPromiseLost`. */
  #isAcceptedGuessed: boolean
  /** True from a load that fails its digest until the tree is replaced or accepted. */
  #isTreeWrong: boolean
  /** The appended entries that may not be in the tree yet, oldest first. */
  readonly #unapplied: RingQueue<readonly TxnEntry[]> = new RingQueue()
  #isHalted = false
  #whenHalted: (() => void) | undefined = undefined
  /** Resolves when no task is running. */
  #running: Promise<void> = Promise.resolve()
  /** The `generation` of the newest `settle`. */
  #generation = 0
  readonly #acks: RingQueue<Ack> = new RingQueue()
  readonly #tasks: RingQueue<Task> = new RingQueue()
  #isBusy = false
  #waitingBytes = 0
  #whenDurable: (() => void) | undefined = undefined
  /** Snapshots that can't be completed until the transaction log is durable up to their zxid. */
  #awaited: Awaited[] = []
  readonly #records: DiskRecords
  /** The last known commit. It is written to disk once its transaction is durable in the log. */
  #toRemember: readonly [Zxid, Lineage | undefined] | undefined = undefined
  /**
   * True if the log couldn't be truncated. The consensus code's later requests assume that the
   * truncation happened, so nothing is written until the member's current role has ended.
   */
  #isCutRefused = false
  /** True from the request for the step `refill` until that step has been carried out. */
  #isRefillQueued = false
  /** A snapshot that is being received or has been received, and isn't in use yet. */
  staged: Database | undefined = undefined
  #isReleasingTree = false

  constructor(options: DiskTasksOptions, state: DiskState) {
    this.#options = options
    this.#database = state.database
    this.#lastAppended = state.lastLogged
    this.#lastDurable = state.lastLogged
    this.#acceptedEpoch = state.epochs.accepted
    this.#currentEpoch = state.epochs.current
    this.#isAcceptedGuessed = state.epochs.isPromiseLost
    this.#isTreeWrong = state.isTreeWrong ?? false
    this.#records = state.records
    const { events, recovery, storage } = options
    this.diffs = new DiskDiffs({
      recovery,
      snapshotSizeFactor: storage.snapshotSizeFactor,
      treeBytes: () => this.#database.tree.approximateBytes,
      queuedBytes: link => events.queuedBytes(link),
      answer: (token, slice) => events.logRead(token, slice),
    })
  }

  /**
   * The total size of the entries that are queued behind other tasks, such as the installation of a
   * snapshot.
   */
  get waitingBytes(): number {
    return this.#waitingBytes
  }

  /** The newest zxid that is durable. */
  get acknowledged(): Zxid {
    return this.#lastDurable
  }

  /**
   * Whether so many bytes are waiting in the log writer that we should let them be written before
   * we append more. The writer copies entries into a buffer, which doubles whenever it is full.
   * Appending a whole backlog at once would make that buffer too large.
   */
  get #isBatchFull(): boolean {
    return (this.#log?.pendingBytes ?? 0) > this.#options.bufferBytes / 2
  }

  append({ entries, ackTo, isRun }: Extract<Effect, { do: 'append' }>): void {
    if (this.#isHalted) return
    if (this.#isBusy) {
      const sizeBytes = entries.reduce((sum, { bytes }) => sum + bytes.length, 0)
      this.#waitingBytes += sizeBytes
      this.#enqueue(async () => {
        this.#waitingBytes -= sizeBytes
        this.#appendNow(entries, ackTo, isRun)
        if (this.#isBatchFull) await this.#allDurable()
      })
      return
    }
    this.#appendNow(entries, ackTo, isRun)
  }

  /**
   * Starts writing the appended entries. This is called at the end of each `Pipeline.cycle`. If all
   * those entries are already committed, other members have made them durable. No client is waiting
   * for this member's disk in that case, so the write can be delayed.
   */
  flush(): void {
    const { lastZxid } = this.#database
    while ((this.#unapplied.peek()?.at(-1)?.zxid ?? lastZxid + 1n) <= lastZxid) {
      this.#unapplied.shift()
    }
    const isCommitted = this.#lastAppended <= lastZxid
    if (isCommitted) this.#log?.flushLater()
    else this.#log?.flush()
  }

  persist(token: number, steps: readonly DiskStep[], thenSend: readonly AddressedPacket[]): void {
    for (const step of steps) if (step.step === 'config') this.#options.configs.expect(step)
    this.#isRefillQueued ||= steps.some(({ step }) => step === 'refill')
    this.#enqueue(async () => {
      if (this.#isCutRefused) return
      await this.#allDurable()
      for (const step of steps) {
        await this.#checkFiles()
        if (await this.#take(step)) continue
        this.#isCutRefused = true
        this.#options.events.notTruncated(token)
        return
      }
      // After these steps, the disk holds a leader's complete history. So remove the marker file
      // `incomplete`, which says that the log has lost transactions.
      if (steps.some(({ step }) => SYNCHRONISED_STEPS.has(step))) await this.#records.complete()
      this.#endIfHalted()
      this.#options.events.persisted(token, thenSend)
    })
  }

  /** Whether this tree is too large to stay in memory together with another one. */
  isLarge({ tree }: Database): boolean {
    return tree.footprintBytes > Math.min(SMALL_TREE_BYTES, this.#options.bufferBytes)
  }

  /**
   * Frees the current tree, because the snapshot that is being received into `incoming` needs the
   * memory. If that snapshot is never installed, the tree is read from disk again when the role
   * ends.
   */
  releaseTreeFor(incoming: Database): void {
    this.staged = incoming
    this.#isReleasingTree = !this.#isHalted
    this.#enqueue(async () => {
      await this.#endSnapshots()
      await this.#checkFiles()
      this.#dropTree()
      this.#isReleasingTree = false
    })
  }

  /**
   * True while `releaseTreeFor` waits for the disk. The member must not read more of the snapshot
   * meanwhile, or a slow disk would leave it with two whole trees.
   */
  get isReleasingTree(): boolean {
    return this.#isReleasingTree
  }

  /** The last committed zxid that was recorded on disk, or undefined if none was recorded. */
  get committed(): Zxid | undefined {
    return this.#records.committed
  }

  /**
   * Saves `committed` on disk as the last known commit. The write happens in the background, after
   * that transaction has become durable in the log.
   */
  remember(committed: Zxid, lineage?: Lineage): void {
    this.#toRemember = [committed, lineage]
    this.#rememberDurable()
  }

  /** See `DiskRecords.serveWith`. */
  serveWith(membership: Membership): void {
    this.#records.serveWith(votersOf(membership).map(({ id }) => id))
  }

  #rememberDurable(): void {
    const [committed, lineage] = this.#toRemember ?? []
    if (committed === undefined || committed > this.#lastDurable) return
    this.#toRemember = undefined
    this.#records.remember(committed, lineage)
  }

  settle(generation: number, reload: boolean): void {
    this.diffs.clear()
    this.#generation = generation
    this.#enqueue(async () => {
      // Don't close the transaction log, so that the next role can keep appending to the same file.
      await this.#allDurable()
      await this.#endSnapshots()
      await this.#checkFiles()
      this.#toRemember = undefined
      this.staged?.tree.discard()
      this.staged = undefined
      this.#acks.clear()
      const isBehind = this.#database.lastZxid > this.#lastDurable || this.#database.isStandIn
      const mustReload = reload || isBehind || this.#isCutRefused
      this.#isCutRefused = false
      const kept = { recent: undefined, lineage: this.#records.lineage }
      const { recent, lineage } = mustReload ? await this.#reload() : kept
      this.#endIfHalted()
      this.#options.events.settled(generation, {
        lastLogged: this.#lastDurable,
        delivered: this.#database.lastZxid,
        acceptedEpoch: this.#acceptedEpoch,
        currentEpoch: this.#currentEpoch,
        ensembleId: this.#records.ensembleId,
        committed: this.#records.committed,
        isIncomplete: this.#records.isIncomplete,
        holeUpTo: this.#records.holeAfter(this.#lastDurable),
        isTreeWrong: this.#isTreeWrong,
        lineage,
        configs: this.#options.configs.stored,
        recent,
      })
    })
  }

  /**
   * Replaces everything on disk with another history. The caller must end the member's role in the
   * same turn of the event loop. Ending the role runs `settle`, which loads the new history into
   * memory before the next role begins. The files acceptedEpoch and currentEpoch are written first,
   * so that the history on disk never has a later epoch than they do.
   */
  replace(database: Database): Promise<void> {
    const epoch = epochOf(database.lastZxid)
    return new Promise(resolve => {
      this.#enqueue(async () => {
        await this.#quiet()
        if (epoch > this.#acceptedEpoch) await this.#take({ step: 'acceptedEpoch', epoch })
        if (epoch > this.#currentEpoch) await this.#take({ step: 'currentEpoch', epoch })
        await this.#records.cutTo(database.lastZxid)
        await this.#options.needed.change(() => installDatabase(this.#options.recovery, database))
        resolve()
      })
    })
  }

  /**
   * Resolves when everything appended is durable and the log is closed, or when files are lost. No
   * task follows.
   */
  stop(): Promise<void> {
    if (this.#isHalted) return Promise.resolve()
    return new Promise(resolve => {
      this.#whenHalted = resolve
      this.#enqueue(async () => {
        await this.#quiet()
        await this.#records.sync()
        resolve()
      })
    })
  }

  async halt(): Promise<void> {
    this.#isHalted = true
    this.#tasks.clear()
    this.#waitingBytes = 0
    this.#isReleasingTree = false
    this.#whenDurable?.()
    this.#whenHalted?.()
    this.#options.events.halted()
    await Promise.all([this.#running, this.#quiet()])
  }

  async rewrite(): Promise<SnapshotFile | null> {
    const [database, appended] = [this.#database, this.#unapplied]
    const unapplied = Array.from({ length: appended.length }, (_, i) => appended.at(i)!).flat()
    const { disk, dirs } = this.#options.recovery
    await disk.makeDir(dirs.snapshots)
    // The configurations may already be those of a recovery whose history `halt` has dropped.
    if (this.#isRefillQueued) await this.#take({ step: 'refill' })
    if (this.#isTreeWrong) {
      // The saved tree will pass the digest in its own snapshot. So that it still can't win an
      // election after a restart, the member then votes only for a longer history.
      await this.#records.lose(wrongTreeReason(database.lastZxid), toZxid(database.lastZxid + 1n))
    }
    await this.#options.configs.writeAgain(database.lastZxid)
    return rewriteDataDirs(this.#options.recovery, {
      database,
      isExact: this.#options.events.isExact,
      unapplied: unapplied.filter(({ zxid }) => zxid > database.lastZxid),
      records: this.#records,
      epochs: {
        accepted: this.#isAcceptedGuessed ? undefined : this.#acceptedEpoch,
        current: this.#currentEpoch,
      },
    })
  }

  /**
   * Consensus assumes that the tasks which `halt` has dropped were carried out. So the member reads
   * its state back from the disk, as it would at a start.
   */
  resume(): void {
    this.#isHalted = false
    this.#isBusy = false
    this.#whenDurable = undefined
    this.settle(this.#generation, true)
  }

  /** Ends the running task if files are lost. A task calls this before it relies on the files. */
  async #checkFiles(): Promise<void> {
    await this.#options.needed.check()
    this.#endIfHalted()
  }

  #endIfHalted(): void {
    if (this.#isHalted) throw new Halted()
  }

  #enqueue(task: Task): void {
    if (this.#isHalted) return
    this.#tasks.push(task)
    if (!this.#isBusy) this.#run()
  }

  #run(): void {
    this.#isBusy = true
    const loop = async (): Promise<void> => {
      for (let task = this.#tasks.shift(); task !== undefined; task = this.#tasks.shift()) {
        await task()
      }
      this.#isBusy = false
    }
    this.#running = loop().catch((error: unknown) => {
      if (error instanceof InvariantError || error instanceof TypeError) throw error
      if (this.#isHalted) return
      // Later tasks stay in the queue: nothing may be written after a failure.
      const { dirs } = this.#options.recovery
      this.#options.events.failed(ioError(dirs.snapshots, undefined, error))
    })
  }

  #appendNow(entries: readonly TxnEntry[], ackTo: LinkId | undefined, isRun: boolean): void {
    if (this.#isCutRefused || this.#isHalted) return
    if (entries.length > 0) this.#unapplied.push(entries)
    this.#log ??= this.#options.openLog(this.#lastAppended, upTo => this.#onDurable(upTo))
    const log = this.#log
    for (const { zxid, bytes } of entries) {
      this.#options.snapshots.appended(log.appendEntry(zxid, bytes))
      if (ackTo !== undefined && !isRun) this.#acks.push({ zxid, link: ackTo, isRun })
    }
    this.#lastAppended = log.lastZxid
    if (ackTo !== undefined && isRun) this.#acks.push({ zxid: log.lastZxid, link: ackTo, isRun })
    // Appends are normally flushed at the end of the `Pipeline.cycle` that made them. A queued disk
    // task runs outside any `Pipeline.cycle`, so it must flush the log itself.
    if (this.#isBusy) log.flush()
  }

  /**
   * Resolves when the log is durable up to `upTo`, even if that entry is still queued behind other
   * tasks. Rejects with SnapshotCancelled if the log is truncated or closed first.
   */
  logged(upTo: Zxid): Promise<void> {
    if (upTo <= this.#lastDurable) return Promise.resolve()
    return new Promise((resolve, reject) => this.#awaited.push({ upTo, resolve, reject }))
  }

  #onDurable(upTo: Zxid): void {
    if (this.#isHalted) return
    this.#lastDurable = upTo
    if (this.#awaited.length > 0) {
      for (const each of this.#awaited) if (each.upTo <= upTo) each.resolve()
      this.#awaited = this.#awaited.filter(each => each.upTo > upTo)
    }
    if (this.#toRemember !== undefined) this.#rememberDurable()
    const acks: Ack[] = []
    for (let ack = this.#acks.peek(); ack !== undefined && ack.zxid <= upTo; ) {
      if (ack.isRun && acks.at(-1)?.link === ack.link) acks.pop()
      acks.push(ack)
      this.#acks.shift()
      ack = this.#acks.peek()
    }
    this.#options.events.durable(upTo, acks, this.#log?.pace.isQuick === true)
    if (upTo === this.#lastAppended) {
      const resume = this.#whenDurable
      this.#whenDurable = undefined
      resume?.()
    }
  }

  /** Resolves when everything appended is durable. */
  async #allDurable(): Promise<void> {
    this.#endIfHalted()
    if (this.#log === undefined || this.#lastDurable === this.#lastAppended) return
    this.#log.flush()
    await new Promise<void>(resolve => {
      this.#whenDurable = resolve
    })
    this.#endIfHalted()
  }

  /** Closes the log and ends any snapshot that is being written. */
  async #quiet(): Promise<void> {
    const log = this.#log
    if (log !== undefined) {
      await log.close()
      this.#log = undefined
      this.#lastAppended = this.#lastDurable
    }
    await this.#endSnapshots()
  }

  async #endSnapshots(): Promise<void> {
    for (const { reject } of this.#awaited.splice(0)) reject(new SnapshotCancelled())
    await this.#options.snapshots.abandon()
  }

  /**
   * Carries out one step. Returns false, without changing anything, if the log can't be truncated
   * as requested.
   */
  async #take(step: DiskStep): Promise<boolean> {
    const { recovery } = this.#options
    const dir = recovery.dirs.snapshots
    switch (step.step) {
      case 'truncate':
        return this.#truncate(step.log, step.tree)
      case 'install':
        await this.#install()
        return true
      case 'reset':
        await this.#reset()
        return true
      case 'acceptTree':
        await this.#acceptTree(step.zxid)
        return true
      case 'append':
        await this.#appendMany(step.entries)
        return true
      case 'acceptedEpoch':
        await this.#write(() => writeEpoch(recovery.disk, dir, EPOCH_FILES.accepted, step.epoch))
        this.#acceptedEpoch = step.epoch
        this.#isAcceptedGuessed = false
        return true
      case 'currentEpoch':
        await this.#write(() => writeEpoch(recovery.disk, dir, EPOCH_FILES.current, step.epoch))
        this.#currentEpoch = step.epoch
        return true
      case 'ensembleId':
        await this.#write(() => this.#records.belongTo(step.id))
        return true
      case 'lineage':
        await this.#write(() => this.#records.descendFrom(step.lineage))
        await this.#records.acceptLoss(this.#lastDurable)
        return true
      case 'setAside':
        await this.#quiet()
        await setAside(recovery, step.reason)
        return true
      case 'keepTail':
        await keepTail(recovery, step.after)
        return true
      case 'refill':
        await this.#write(() => this.#records.beginRefill())
        this.#isRefillQueued = false
        return true
      case 'config':
        await this.#write(() => this.#options.configs.store(step))
        return true
      default:
        return unreachable(step)
    }
  }

  /**
   * Writes a small file. On a full disk it waits for free space, just like a write to the
   * transaction log.
   */
  #write(write: () => Promise<void>): Promise<void> {
    return retryWhileDiskFull(write, this.#options.reclaimSpace)
  }

  /** Appends a long history in slices, so that other work gets its turn in between. */
  async #appendMany(entries: readonly TxnEntry[]): Promise<void> {
    for (const slice of slicesOf(entries, this.#options.bufferBytes / 4)) {
      this.#appendNow(slice, undefined, false)
      if (this.#isBatchFull) await this.#allDurable()
      this.#options.events.persisting()
      const { timers } = this.#options.recovery
      await new Promise<void>(resolve => timers.soon(resolve))
    }
    await this.#allDurable()
  }

  async #truncate(log: Zxid, tree: Zxid): Promise<boolean> {
    const { recovery } = this.#options
    let isDone = false
    await this.#changeFiles(async () => {
      const isAhead = this.#database.lastZxid > tree
      if (isAhead) this.#dropTree()
      const database = isAhead ? await loadDatabaseAt(recovery, tree) : this.#database
      if (database === undefined) return undefined
      const unapplied: TxnEntry[] = []
      const onReplayed: RecoveryOptions['onReplayed'] = ({ zxid }, { bytes, start, end }) => {
        if (zxid > database.lastZxid)
          unapplied.push({ zxid, bytes: pooledCopyOf(bytes, start, end) })
      }
      try {
        const beforeCut = (): Promise<void> => this.#records.cutTo(log)
        const { snapshot } = await truncateHistory({ ...recovery, onReplayed }, log, beforeCut)
        this.#became(database, log)
        if (unapplied.length > 0) this.#unapplied.push(unapplied)
        isDone = true
        return snapshot
      } catch (error) {
        if (error instanceof StorageError && error.kind === 'truncate') return undefined
        throw error
      }
    })
    return isDone
  }

  #install(): Promise<void> {
    const { staged } = this
    const { recovery, events } = this.#options
    invariant(staged !== undefined, 'a received snapshot is waiting')
    return this.#changeFiles(async () => {
      await this.#records.cutTo(staged.lastZxid)
      const snapshot = await installDatabase(recovery, staged, () => events.persisting())
      this.staged = undefined
      this.#isTreeWrong = false
      this.#became(staged, staged.lastZxid)
      return snapshot
    })
  }

  #reset(): Promise<void> {
    const { recovery } = this.#options
    return this.#changeFiles(async () => {
      await this.#records.cutTo(NO_ZXID)
      const database = recovery.newDatabase()
      recovery.onNew?.(database)
      const snapshot = await installDatabase(recovery, database)
      this.#isTreeWrong = false
      this.#became(database, NO_ZXID)
      return snapshot
    })
  }

  #acceptTree(zxid: Zxid): Promise<void> {
    const database = this.#database
    invariant(database.lastZxid === this.#lastDurable, 'nothing is logged after a wrong tree')
    return this.#changeFiles(async () => {
      database.lastZxid = zxid
      const snapshot = await installDatabase(this.#options.recovery, database)
      this.#isTreeWrong = false
      this.#became(database, zxid)
      return snapshot
    })
  }

  async #reload(): Promise<Pick<DurableState, 'recent' | 'lineage'>> {
    let state: Pick<DurableState, 'recent' | 'lineage'> = { recent: undefined }
    await this.#changeFiles(async () => {
      this.#dropTree()
      const { recovered, recent, lineage } = await recoverWithRecentEntries(
        this.#options.recovery,
        this.#records,
        { count: this.#options.storage.commitLogCount, bytes: this.#options.bufferBytes },
      )
      this.#isTreeWrong ||= recovered.digestVerdict === 'wrong'
      this.#became(recovered.database, recovered.lastZxid)
      state = { recent: recent.of(recovered), lineage }
      return recovered.snapshot
    })
    return state
  }

  /**
   * Runs `work`, which replaces the files or the tree (see `NeededFiles.change`). The files are
   * checked first, because the tree must stay if it is the last copy.
   */
  async #changeFiles(work: () => Promise<SnapshotFile | null | undefined>): Promise<void> {
    await this.#quiet()
    await this.#checkFiles()
    await this.#options.needed.change(work)
  }

  #dropTree(): void {
    const former = this.#database
    if (!this.isLarge(former)) return
    this.#database = former.standIn()
    this.#options.events.useDatabase(this.#database)
    former.tree.discard()
  }

  #became(database: Database, lastLogged: Zxid): void {
    this.#lastAppended = lastLogged
    this.#lastDurable = lastLogged
    this.#unapplied.clear()
    if (database === this.#database) return
    this.#database = database
    this.#options.events.useDatabase(database)
  }
}

function* slicesOf(
  entries: readonly TxnEntry[],
  mostBytes: number,
): Generator<readonly TxnEntry[]> {
  let [start, sizeBytes] = [0, 0]
  for (let end = 1; end <= entries.length; end++) {
    sizeBytes += entries[end - 1]!.bytes.length
    if (end < entries.length && end - start < APPEND_SLICE_COUNT && sizeBytes < mostBytes) continue
    yield entries.slice(start, end)
    start = end
    sizeBytes = 0
  }
}
