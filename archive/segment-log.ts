/** The transactions of a segment, in the format of a transaction log (disk.md "Transaction log"). */
import type { Zxid } from '../lib/wire/ids.ts'
import { intAt, longAsNumberAt } from '../lib/wire/reader.ts'
import { Writer } from '../lib/wire/writer.ts'
import {
  beginRecord,
  endRecord,
  LOG_HEADER_BYTES,
  RECORD_HEAD_BYTES,
  writeLogHeader,
} from '../node/storage/log/txn-log.ts'

/** Offset of `time` in TxnHeader: clientId 8, cxid 4, zxid 8. */
const TIME_OFFSET = 20
const TYPE_OFFSET = TIME_OFFSET + 8

export function entryTimeMs(entry: Uint8Array): number {
  return longAsNumberAt(entry, TIME_OFFSET)
}

export function entryTxnType(entry: Uint8Array): number {
  return intAt(entry, TYPE_OFFSET)
}

/** Collects the transactions of the next segment. */
export class SegmentLog {
  count = 0
  /** The zxid of the transaction before the last one. */
  beforeLast: Zxid
  last: Zxid
  /** The latest time of any transaction. */
  timeMs = 0
  readonly #writer: Writer = new Writer(4096)
  #lastStart = 0

  constructor(after: Zxid) {
    this.beforeLast = after
    this.last = after
    writeLogHeader(this.#writer)
  }

  get bytes(): Uint8Array {
    return this.#writer.written()
  }

  get length(): number {
    return this.#writer.length
  }

  /** A copy of the last transaction. */
  lastEntry(): Uint8Array {
    return this.bytes.slice(this.#lastStart, -1)
  }

  add(zxid: Zxid, entry: Uint8Array): void {
    const writer = this.#writer
    const mark = beginRecord(writer)
    writer.raw(entry)
    endRecord(writer, mark)
    this.#lastStart = mark + RECORD_HEAD_BYTES
    this.beforeLast = this.last
    this.last = zxid
    this.timeMs = Math.max(this.timeMs, entryTimeMs(entry))
    this.count++
  }
}

/**
 * Calls `visit` with the byte range of each entry, until `visit` returns false. The checksums of
 * the records are ignored, because the caller has already checked the SHA-256 of the whole log.
 */
export function visitEntries(
  log: Uint8Array,
  visit: (start: number, end: number) => boolean,
): void {
  for (let start = LOG_HEADER_BYTES + RECORD_HEAD_BYTES; start < log.length; ) {
    const end = Math.min(start + (intAt(log, start - 4) >>> 0), log.length)
    if (!visit(start, end)) return
    start = end + 1 + RECORD_HEAD_BYTES
  }
}
