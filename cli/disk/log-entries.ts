/** Reads one transaction log, under any file name, as far as it can be read. */

import { type Zxid, zxid } from '../../lib/wire/ids.ts'
import { Reader, UNLIMITED_FIELD_BYTES } from '../../lib/wire/reader.ts'
import { readTxn, type Txn } from '../../lib/wire/records/txn.ts'
import type { Disk } from '../../node/storage/disk.ts'
import { type FileEnd, FileScan, type RecordVisitor } from '../../node/storage/log/txn-log.ts'
import { StorageError } from '../../node/storage/storage-error.ts'

export interface LogEntry {
  readonly zxid: Zxid
  /** A copy of the entry's bytes, without the checksum and length of its record. */
  readonly bytes: Uint8Array
  /** Offset of its record in the file. */
  readonly offset: number
  /** True if the checksum is wrong, so that any byte of the entry may be wrong. */
  readonly isDamaged: boolean
}

export interface LogEnd {
  /**
   * How the log ends:
   *
   * - end: only zeros or nothing follow.
   * - torn: an incomplete record follows.
   * - empty: the file doesn't even have a header.
   * - damaged: the rest can't be read.
   */
  readonly kind: Exclude<FileEnd, 'stopped'> | 'damaged'
  /** The offset at which the readable part of the file ends. */
  readonly offset: number
  /** A description of the damage, with the file name and the offset. */
  readonly problem: string | undefined
}

/** How many bytes of entries are held in memory at a time. */
const BATCH_BYTES = 1 << 20
/** The scan starts at the lowest possible zxid, because a damaged entry may have any zxid. */
const LOWEST: Zxid = zxid(-(1n << 63n))

/** Rejects with StorageError `io` if the file cannot be read. */
export async function* logEntries(disk: Disk, path: string): AsyncGenerator<LogEntry, LogEnd> {
  let batch: LogEntry[] = []
  let size = 0
  const taking = (isDamaged: boolean): RecordVisitor => {
    return ({ zxid, bytes, start, end, offset }) => {
      if (size >= BATCH_BYTES) return false
      batch.push({ zxid, bytes: bytes.slice(start, end), offset, isDamaged })
      size += end - start
      return true
    }
  }
  const options = { disk, from: LOWEST, visit: taking(false), visitDamaged: taking(true) }
  const scan = new FileScan(options, { name: path, path, zxid: LOWEST })
  let damagedAt = -1
  for (;;) {
    let end: LogEnd | undefined
    try {
      const kind = await scan.run(true)
      if (kind !== 'stopped') end = { kind, offset: scan.position, problem: undefined }
    } catch (error) {
      if (!(error instanceof StorageError) || error.kind !== 'corrupt') throw error
      // Report damage only if a second read fails at the same position. A running member may have
      // been writing there during the first read.
      if (damagedAt === scan.position) {
        end = { kind: 'damaged', offset: error.offset ?? 0, problem: error.message }
      }
      damagedAt = scan.position
    }
    yield* batch
    if (end !== undefined) return end
    batch = []
    size = 0
  }
}

/** Decodes an entry. Throws JuteError if its bytes aren't a transaction. */
export function decodeLogEntry({ bytes }: LogEntry): Txn {
  return readTxn(new Reader(bytes, UNLIMITED_FIELD_BYTES, true))
}
