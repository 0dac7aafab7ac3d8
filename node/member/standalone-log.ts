/**
 * Logs the transactions of a standalone server, and commits each as soon as it is durable.
 *
 * While the server's files are lost, it refuses writes but still opens and closes sessions, in
 * memory only. Without a session, no client could read what may be the last copy of the data.
 */
import { epochOf, makeZxid, type Zxid } from '../../lib/wire/ids.ts'
import { type Txn, writeTxn } from '../../lib/wire/records/txn.ts'
import { Writer } from '../../lib/wire/writer.ts'
import type { Pipeline } from '../pipeline/pipeline.ts'
import type { ProposalPort } from '../pipeline/ports.ts'
import type { WriteRequest } from '../pipeline/requests/request.ts'
import { stopServing } from '../pipeline/role-change.ts'
import { adoptSessions, type PeriodicRoleTasks } from '../pipeline/sessions/expiry.ts'
import { deliverUpTo } from '../pipeline/writes/commit.ts'
import type { SnapshotFile } from '../storage/file-names.ts'
import type { LogWriter } from '../storage/log/log-writer.ts'
import type { RecoveryOptions } from '../storage/recovery/recovery.ts'
import { rewriteDataDirs } from '../storage/recovery/rewrite.ts'
import type { SnapshotKeeper } from '../storage/snapshots/snapshot-keeper.ts'
import type { HistoryWriter } from './recovery/lost-files.ts'
import type { StandaloneDisk } from './recovery/standalone-branch.ts'

interface StandaloneLogOptions extends Pick<StandaloneDisk, 'lastLogged' | 'onFirst' | 'records'> {
  readonly recovery: RecoveryOptions
  readonly snapshots: SnapshotKeeper
  readonly pipeline: () => Pipeline
  readonly roleTasks: () => PeriodicRoleTasks
  /** Opens a log writer whose next entry follows `lastZxid`. */
  readonly openLog: (lastZxid: Zxid, onDurable: (upTo: Zxid) => void) => LogWriter
}

export class StandaloneLog implements ProposalPort, HistoryWriter {
  readonly #options: StandaloneLogOptions
  /** Undefined while the files are lost. */
  #log: LogWriter | undefined
  #onFirst: StandaloneDisk['onFirst']
  /** True while the tree is being saved, and must not change. */
  #isSaving = false

  constructor(options: StandaloneLogOptions, lastZxid: Zxid) {
    this.#options = options
    this.#onFirst = options.onFirst
    this.#log = this.#open(lastZxid)
  }

  /** The newest zxid that a start must find. A restore raises it without a log entry. */
  get acknowledged(): Zxid {
    const { lastZxid } = this.#options.pipeline().database
    const durable = this.#log?.durableZxid ?? lastZxid
    return durable > lastZxid ? durable : lastZxid
  }

  propose({ txn }: WriteRequest): number {
    this.#onFirst?.(txn)
    this.#onFirst = undefined
    if (this.#log !== undefined) return this.#append(this.#log, txn)
    const entry = new Writer()
    writeTxn(entry, txn)
    this.#options.recovery.timers.soon(() => this.#commitInMemory())
    return entry.length
  }

  flush(): void {
    this.#log?.flush()
  }

  async closeLog(): Promise<void> {
    await this.#log?.close()
  }

  /** Makes the file `lastLogged` durable. Nothing may be logged or saved afterwards. */
  closeRecord(): Promise<void> {
    return this.#options.lastLogged.close()
  }

  async halt(): Promise<void> {
    const log = this.#log
    this.#log = undefined
    this.#isSaving = false
    const pipeline = this.#options.pipeline()
    pipeline.cycle(() => pipeline.commits.finish())
    if (pipeline.proposed.length > 0) this.#abandonProposals(pipeline)
    await log?.close()
  }

  async rewrite(): Promise<SnapshotFile | null> {
    const { recovery, records, lastLogged } = this.#options
    const pipeline = this.#options.pipeline()
    this.#isSaving = true
    pipeline.cycle(() => pipeline.commits.finish())
    const { database } = pipeline
    try {
      const data = { database, isExact: true, unapplied: [], records }
      const snapshot = await rewriteDataDirs(recovery, data)
      lastLogged.advance(database.lastZxid)
      return snapshot
    } catch (error) {
      this.#isSaving = false
      this.#commitInMemory()
      throw error
    }
  }

  resume(): void {
    const { database, proposed } = this.#options.pipeline()
    const log = this.#open(database.lastZxid)
    this.#log = log
    this.#isSaving = false
    for (let i = 0; i < proposed.length; i++) this.#append(log, proposed.at(i)!.txn)
    log.flush()
  }

  #open(lastZxid: Zxid): LogWriter {
    const log = this.#options.openLog(lastZxid, upTo => {
      if (log !== this.#log) return
      deliverUpTo(this.#options.pipeline(), upTo)
      this.#options.lastLogged.advance(upTo)
    })
    return log
  }

  #append(log: LogWriter, txn: Txn): number {
    const sizeBytes = log.append(txn)
    this.#options.snapshots.appended(sizeBytes)
    return sizeBytes
  }

  #commitInMemory(): void {
    const pipeline = this.#options.pipeline()
    if (this.#log === undefined && !this.#isSaving) deliverUpTo(pipeline, pipeline.lastProposed)
  }

  /**
   * Drops the writes that aren't durable yet. Some of them may be in a log that comes back, so their
   * outcome is unknown. A closed connection is the only way to say that to a client.
   */
  #abandonProposals(pipeline: Pipeline): void {
    const { database, isServing, lastProposed } = pipeline
    const roleTasks = this.#options.roleTasks()
    roleTasks.end()
    pipeline.cycle(() => stopServing(pipeline, 'the transaction log is lost'))
    pipeline.startOver(database)
    // Stay in the epoch that this server has begun on the data of an ensemble member.
    const epochStart = makeZxid(epochOf(lastProposed), 0)
    if (epochStart > pipeline.lastProposed) pipeline.lastProposed = epochStart
    if (!isServing) return
    pipeline.isServing = true
    adoptSessions(pipeline)
    roleTasks.begin('standalone')
  }
}
