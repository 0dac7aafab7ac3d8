/** What a member tells others about its disk (quorum.md "Disk reports"). */
import { type PeerId, type Zxid, zxid } from './ids.ts'
import { JuteError, Reader } from './reader.ts'
import { Writer } from './writer.ts'

/**
 * The transactions of one epoch in a history. Two ensembles may use the same epoch, but not the
 * same first transaction.
 */
export interface Term {
  /** The newest transaction of that epoch. A counter of 0 means that there is none. */
  readonly last: Zxid
  /** The time of the first transaction. 0: the member never saw it. */
  readonly timeMs: number
  /** Adler-32 of that log entry, or 0. Only versions before 0.3.0 compare it. */
  readonly checksum: number
  /** Adler-32 of its TxnHeader. Absent if a version before 0.3.0 recorded or sent the term. */
  readonly headerChecksum?: number
}

/** A person has decided that one history is right (`zk recover`). */
export interface Recovery {
  /** The epoch that the chosen member took. It is above that of every earlier recovery. */
  readonly epoch: number
  readonly timeMs: number
  /** Identities of the histories that give way. */
  readonly replaced: readonly bigint[]
  /** Roles that count instead of those in zoo.cfg. Both are empty if reconfig is enabled. */
  readonly voters: readonly PeerId[]
  readonly observers: readonly PeerId[]
  /** Version 0.2.0 records none. */
  readonly scope?: RecoveryScope
}

export interface RecoveryScope {
  /** If the chosen member was cut off: the newest zxid of the disks that it knew. Otherwise -1. */
  readonly cutOffAt: Zxid
  /** This many transactions after the recovery end the former sessions. 0: the sessions go on. */
  readonly closings: number
  /** The chosen member heard this many leading entries of `replaced`, and inherited the rest. */
  readonly heard?: number
}

/** Where a history comes from. */
export interface Lineage {
  /** The newest terms, oldest first, without a gap. */
  readonly terms: readonly Term[]
  /** The newest recovery in this history. */
  readonly recovery: Recovery | undefined
}

export interface DiskReport extends Lineage {
  /** Identity of the ensemble that the data belongs to; 0: none. */
  readonly ensembleId: bigint
  readonly acceptedEpoch: number
  /** The end of the log; -1: the member has no database. */
  readonly last: Zxid
  /** Everything up to here is known to be committed. Never above `last`. */
  readonly committed: Zxid
  /** The newest transaction that changed a znode for a client; 0: none. Never above `last`. */
  readonly lastWrite: Zxid
  /** 0: unknown. */
  readonly lastWriteMs: number
  /** Znodes that clients created. */
  readonly znodes: number
  /** Members that turned out to hold another history when they tried to synchronise this one. */
  readonly differsFrom: readonly PeerId[]
  /** The member has not served since its process started. */
  readonly isStarting: boolean
  /** The member stays out although a quorum follows a leader. */
  readonly staysOut: boolean
}

export function writeDiskReport(writer: Writer, report: DiskReport): void {
  const { recovery } = report
  writer.long(report.ensembleId).int(report.acceptedEpoch).long(report.last).long(report.committed)
  writer.long(report.lastWrite).longFromNumber(report.lastWriteMs).int(report.znodes)
  writer.boolean(report.isStarting).boolean(report.staysOut)
  writeList(writer, report.differsFrom, id => writer.int(id))
  writeList(writer, report.terms, ({ last, timeMs, checksum }) => {
    writer.long(last).longFromNumber(timeMs).int(checksum)
  })
  writer.boolean(recovery !== undefined)
  if (recovery !== undefined) writeRecovery(writer, recovery)
  // After a recovery that lacks its last fields, readers would mistake more bytes for those fields.
  const mayExtend = recovery === undefined || recovery.scope?.heard !== undefined
  const checksums = report.terms.map(({ headerChecksum = 0 }) => headerChecksum)
  if (mayExtend && checksums.some(each => each !== 0)) {
    writeList(writer, checksums, each => writer.int(each))
  }
}

function writeRecovery(writer: Writer, recovery: Recovery): void {
  writer.int(recovery.epoch).longFromNumber(recovery.timeMs)
  writeList(writer, recovery.replaced, id => writer.long(id))
  writeList(writer, recovery.voters, id => writer.int(id))
  writeList(writer, recovery.observers, id => writer.int(id))
  const { scope } = recovery
  if (scope !== undefined) writer.long(scope.cutOffAt).int(scope.closings)
  if (scope?.heard !== undefined) writer.int(scope.heard)
}

/** Undefined if the rest of the reader holds no report. Bytes behind a report are ignored. */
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

/** In hexadecimal, for the AdminServer. */
export function printReport(report: DiskReport): string {
  const writer = new Writer()
  writeDiskReport(writer, report)
  return Array.from(writer.written(), byte => byte.toString(16).padStart(2, '0')).join('')
}

export function parseReport(text: string): DiskReport | undefined {
  const bytes = Uint8Array.from(text.match(/../g) ?? [], pair => Number.parseInt(pair, 16))
  return readDiskReport(new Reader(bytes))
}

function readTerm(reader: Reader): Term {
  return { last: zxid(reader.long()), timeMs: reader.longAsNumber(), checksum: reader.int() }
}

function readHeaderChecksums(reader: Reader, terms: readonly Term[]): readonly Term[] {
  if (reader.remaining < 4 * (1 + terms.length) || reader.int() !== terms.length) return terms
  return terms.map(term => {
    const headerChecksum = reader.int()
    return headerChecksum === 0 ? term : { ...term, headerChecksum }
  })
}

function readRecovery(reader: Reader): Recovery {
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
