/**
 * Whether the history of a learner is a prefix of its leader's. Zxids alone do not prove it: an
 * ensemble that was started afresh or restored from an old copy numbers its transactions as before.
 * So zkcluster members compare the checksum of one transaction before a DIFF or TRUNC begins.
 * Apache members send no checksum; with them the digest in the next transaction shows the
 * difference.
 */
import type { Zxid } from '../../../lib/wire/ids.ts'
import { UNUSED_ZXID } from '../../../lib/wire/records/quorum.ts'
import type { History } from '../history.ts'
import { checksumOf } from './terms.ts'

/** The newest transaction of a leader that its learner may also have. */
export interface CommonPoint {
  /** UNUSED_ZXID: the leader does not remember that far back. */
  readonly zxid: Zxid
  readonly checksum: number
}

export const NO_COMMON_POINT: CommonPoint = { zxid: UNUSED_ZXID, checksum: 0 }

/** `peer` is the end of the learner's log, and `max` the last transaction that it will be sent. */
export function commonPoint(history: History, peer: Zxid, max: Zxid): CommonPoint {
  const newest = peer < max ? peer : max
  if (newest < history.base) return NO_COMMON_POINT
  const index = history.indexAfter(newest) - 1
  const zxid = index < 0 ? history.base : history.zxidAt(index)
  return { zxid, checksum: checksumAt(history, zxid) }
}

/** Checksum of a transaction as it stands in the log; 0 if the history does not remember it. */
export function checksumAt(history: History, zxid: Zxid): number {
  const index = history.indexAfter(zxid) - 1
  if (index < 0 || history.zxidAt(index) !== zxid) return 0
  return checksumOf(history.at(index))
}
