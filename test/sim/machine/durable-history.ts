/**
 * What of a member's history is on its disk. Reads the files as a member would after a power loss.
 */

import type { Zxid } from '../../../lib/wire/ids.ts'
import { zxidOfName } from '../../../node/storage/file-names.ts'
import { LOG_HEADER_BYTES, RECORD_HEAD_BYTES } from '../../../node/storage/log/txn-log.ts'
import { type File, parentOf, type Volume } from './volume.ts'

/** Offsets in a record: of its length, and of the zxid in the entry's header. */
const LENGTH_AT = 8
const ZXID_AT = RECORD_HEAD_BYTES + 12

/** A torn record lacks this last byte. */
const END_OF_RECORD = 0x42

/** The records of a log, as far as they have been read. Properties ask after each commit. */
interface LogIndex {
  readonly records: Map<bigint, { readonly at: number; readonly next: number }>
  end: number
}

/** What the path of a file says. */
interface Name {
  readonly path: string
  readonly dir: string
  readonly isLog: boolean
  /** -1: the file is not a snapshot. */
  readonly snapshotAt: bigint
}

const indexes = new WeakMap<File, LogIndex>()
const names = new WeakMap<File, Name>()

/** Whether this transaction survives a power loss: in a log, or in a snapshot. */
export function isDurable(volume: Volume, dir: string, zxid: Zxid): boolean {
  // Most questions are about new transactions, which are in the newest file.
  return [...volume.durable.keys()].reverse().some(path => {
    const file = volume.durable.get(path)!
    const name = nameOf(file, path)
    if (name.dir !== dir) return false
    if (name.isLog) return isLogged(file, zxid)
    return name.snapshotAt >= zxid && file.isSynced(0, file.length)
  })
}

/** Whether this log has the transaction, and would after a power loss. */
export function isLogged(file: File, zxid: Zxid): boolean {
  const record = indexOf(file).records.get(zxid)
  return record !== undefined && file.isSynced(record.at, record.next)
}

function nameOf(file: File, path: string): Name {
  const known = names.get(file)
  if (known?.path === path) return known
  const dir = parentOf(path)
  const last = path.slice(dir.length + 1)
  const name = { path, dir, isLog: last.startsWith('log.'), snapshotAt: zxidOfName(last) ?? -1n }
  names.set(file, name)
  return name
}

/** Reads the records that are new, or all of them if a known one has changed. */
function indexOf(file: File): LogIndex {
  const unchangedBytes = file.takeUnchangedBytes()
  let index = indexes.get(file)
  if (index === undefined || unchangedBytes < index.end) {
    index = { records: new Map(), end: LOG_HEADER_BYTES }
    indexes.set(file, index)
  } else if (unchangedBytes === file.length) return index
  const bytes = file.content
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (let at = index.end; at + ZXID_AT + 8 < bytes.length; at = index.end) {
    const next = at + RECORD_HEAD_BYTES + view.getInt32(at + LENGTH_AT) + 1
    if (next <= at + ZXID_AT || next > bytes.length || bytes[next - 1] !== END_OF_RECORD) break
    const id = view.getBigInt64(at + ZXID_AT)
    if (!index.records.has(id)) index.records.set(id, { at, next })
    index.end = next
  }
  return index
}

/** The zxids in a log, in the order of their records. */
export function zxidsIn(file: File): Iterable<bigint> {
  return indexOf(file).records.keys()
}

/** The entries of a log whose zxids are above `after`, and at most `upTo`. */
export function* entriesIn(file: File, after: Zxid, upTo: Zxid): Generator<Uint8Array> {
  for (const [id, { at, next }] of indexOf(file).records) {
    if (id > after && id <= upTo) yield file.content.subarray(at + RECORD_HEAD_BYTES, next - 1)
  }
}
