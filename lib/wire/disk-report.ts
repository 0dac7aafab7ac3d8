/** What a member tells others about its disk (quorum.md "Disk reports"). */
import { type PeerId, type Zxid, zxid } from './ids.ts'
import { JuteError, Reader } from './reader.ts'
import { Writer } from './writer.ts'

/**
 * Describes the transactions that a member has from one epoch. Two unrelated ensembles may use the
 * same epoch number. To tell such epochs apart, a `Term` also has the time and checksum of the
 * epoch's first transaction.
 */
export interface Term {
  /**
   * The zxid of the newest transaction in this epoch. A counter of 0 means that the epoch has no
   * transactions.
   */
  readonly last: Zxid
  /** The time of the epoch's first transaction, or 0 if the member never saw that transaction. */
  readonly timeMs: number
  /**
   * The Adler-32 of the TxnHeader of the epoch's first transaction. Absent if a version before
   * 0.3.0 recorded the term.
   */
  readonly headerChecksum?: number
}

/** An administrator's decision, made with `zk recover`, that one history is the right one. */
export interface RecoveryDecision {
  /**
   * The epoch with which the ensemble continued after the recovery. It is higher than the epoch of
   * every earlier recovery that was known at the time.
   */
  readonly epoch: number
  readonly timeMs: number
  /** The ensemble ids of the histories that the recovery replaces. */
  readonly replaced: readonly bigint[]
  /**
   * The ids of the voters and of the observers after the recovery. These lists override the roles
   * that zoo.cfg assigns. Both lists are empty if reconfig is enabled.
   */
  readonly voters: readonly PeerId[]
  readonly observers: readonly PeerId[]
  /** Absent if the recovery was recorded by version 0.2.0. */
  readonly scope?: RecoveryScope
}

export interface RecoveryScope {
  /**
   * Usually -1. It is set only if the chosen member was cut off from the other members when `zk
   * recover` ran. In that case, it is the newest zxid on any disk that the chosen member knew of.
   */
  readonly cutOffAt: Zxid
  /**
   * The number of transactions with which the leader closes the sessions from before the recovery.
   * It is 0 if those sessions stay open.
   */
  readonly closings: number
  /**
   * The number of ids at the start of `RecoveryDecision.replaced` that come from disks which the
   * chosen member knew of when `zk recover` ran. The remaining ids were carried over from earlier
   * recoveries.
   */
  readonly heard?: number
}

/** The recent epochs of a transaction history, and its last recovery. */
export interface Lineage {
  /** One `Term` for each of the most recent epochs, oldest first. The list has no gaps. */
  readonly terms: readonly Term[]
  /** The newest recovery in this history. */
  readonly recovery: RecoveryDecision | undefined
}

export interface DiskReport extends Lineage {
  /** The id of the ensemble that the data belongs to, or 0 if it has none. */
  readonly ensembleId: bigint
  readonly acceptedEpoch: number
  /** The last zxid in the transaction log, or -1 if the member has no database. */
  readonly last: Zxid
  /** All transactions up to this zxid are known to be committed. It is never above `last`. */
  readonly committed: Zxid
  /**
   * The newest transaction that changed a znode for a client, or 0 if there is none. It is never
   * above `last`.
   */
  readonly lastWrite: Zxid
  /** The time of `lastWrite`, or 0 if it is unknown. */
  readonly lastWriteMs: number
  /** The number of znodes that clients have created. */
  readonly znodes: number
  /**
   * The members that tried to synchronise this member, and turned out to have a different history.
   */
  readonly differsFrom: readonly PeerId[]
  /** True if the member has not served since its process started. */
  readonly isStarting: boolean
  /**
   * True if the member refuses to join the ensemble, although the other members have a leader and a
   * quorum.
   */
  readonly staysOut: boolean
}

/** The third field of each term, which readers skip. */
const UNUSED = 0

export function writeDiskReport(writer: Writer, report: DiskReport): void {
  const { recovery } = report
  writer.long(report.ensembleId).int(report.acceptedEpoch).long(report.last).long(report.committed)
  writer.long(report.lastWrite).longFromNumber(report.lastWriteMs).int(report.znodes)
  writer.boolean(report.isStarting).boolean(report.staysOut)
  writeList(writer, report.differsFrom, id => writer.int(id))
  writeList(writer, report.terms, ({ last, timeMs }) => {
    writer.long(last).longFromNumber(timeMs).int(UNUSED)
  })
  writer.boolean(recovery !== undefined)
  if (recovery !== undefined) writeRecovery(writer, recovery)
  // The last fields that `writeRecovery` writes are optional. If any of them was omitted, omit the
  // header checksums too. Otherwise a reader would mistake the checksums for the omitted fields.
  const mayExtend = recovery === undefined || recovery.scope?.heard !== undefined
  const checksums = report.terms.map(({ headerChecksum = 0 }) => headerChecksum)
  if (mayExtend && checksums.some(each => each !== 0)) {
    writeList(writer, checksums, each => writer.int(each))
  }
}

function writeRecovery(writer: Writer, recovery: RecoveryDecision): void {
  writer.int(recovery.epoch).longFromNumber(recovery.timeMs)
  writeList(writer, recovery.replaced, id => writer.long(id))
  writeList(writer, recovery.voters, id => writer.int(id))
  writeList(writer, recovery.observers, id => writer.int(id))
  const { scope } = recovery
  if (scope !== undefined) writer.long(scope.cutOffAt).int(scope.closings)
  if (scope?.heard !== undefined) writer.int(scope.heard)
}

/**
 * Reads a report. Returns undefined if the remaining bytes aren't one, and ignores any bytes after
 * it.
 */
export function readDiskReport(reader: Reader): DiskReport | undefined {
  if (reader.remaining === 0) return undefined
  try {
    const report = {
      ensembleId: reader.long(),
      acceptedEpoch: reader.int(),
      last: zxid(reader.long()),
      committed: zxid(reader.long()),
      lastWrite: zxid(reader.long()),
      lastWriteMs: reader.longAsNumber(),
      znodes: reader.int(),
      isStarting: reader.boolean(),
      staysOut: reader.boolean(),
      differsFrom: readList(reader, () => reader.int()),
      terms: readList(reader, () => readTerm(reader)),
      recovery: reader.boolean() ? readRecovery(reader) : undefined,
    }
    return { ...report, terms: readHeaderChecksums(reader, report.terms) }
  } catch (error) {
    if (error instanceof JuteError) return undefined
    throw error
  }
}

/** Encodes a report in hexadecimal, for the AdminServer. */
export function printDiskReport(report: DiskReport): string {
  const writer = new Writer()
  writeDiskReport(writer, report)
  return Array.from(writer.written(), byte => byte.toString(16).padStart(2, '0')).join('')
}

export function parseDiskReport(text: string): DiskReport | undefined {
  const bytes = Uint8Array.from(text.match(/../g) ?? [], pair => Number.parseInt(pair, 16))
  return readDiskReport(new Reader(bytes))
}

function readTerm(reader: Reader): Term {
  const term = { last: zxid(reader.long()), timeMs: reader.longAsNumber() }
  reader.int()
  return term
}

function readHeaderChecksums(reader: Reader, terms: readonly Term[]): readonly Term[] {
  if (reader.remaining < 4 * (1 + terms.length) || reader.int() !== terms.length) return terms
  return terms.map(term => {
    const headerChecksum = reader.int()
    return headerChecksum === 0 ? term : { ...term, headerChecksum }
  })
}

function readRecovery(reader: Reader): RecoveryDecision {
  return {
    epoch: reader.int(),
    timeMs: reader.longAsNumber(),
    replaced: readList(reader, () => reader.long()),
    voters: readList(reader, () => reader.int()),
    observers: readList(reader, () => reader.int()),
    ...(reader.remaining < 12 ? {} : { scope: readScope(reader) }),
  }
}

function readScope(reader: Reader): RecoveryScope {
  const scope = { cutOffAt: zxid(reader.long()), closings: reader.int() }
  return reader.remaining < 4 ? scope : { ...scope, heard: reader.int() }
}

function writeList<T>(writer: Writer, items: readonly T[], write: (item: T) => void): void {
  writer.int(items.length)
  for (const item of items) write(item)
}

function readList<T>(reader: Reader, read: () => T): T[] {
  return reader.vector(read) ?? []
}
