/**
 * Checks whether a learner's history is a prefix of its leader's history. Zxids alone can't prove
 * that, because an ensemble reuses zxids after it was started afresh or restored from an old
 * backup. So zkcluster members compare the checksum of one transaction before a DIFF or TRUNC
 * begins. Apache members send no checksum. With them, a difference is noticed only later, when the
 * tree doesn't match the digest in the next transaction.
 */
import type { DiskReport } from '../../../lib/wire/disk-report.ts'
import { counterOf, epochOf, type Zxid } from '../../../lib/wire/ids.ts'
import { UNUSED_ZXID } from '../../../lib/wire/records/quorum.ts'
import type { LogHistory } from '../history/history.ts'
import { areDifferentIds, isConfirmedId } from './ensemble-id.ts'
import { historyContains } from './terms.ts'
import { acknowledgedZxidOf, lacksAcknowledgedWrites } from './verdict.ts'

/** The newest transaction in the leader's history that the learner may also have. */
export interface CommonPoint {
  /**
   * The zxid of the common transaction. It is UNUSED_ZXID if the leader's history doesn't reach
   * back that far.
   */
  readonly zxid: Zxid
  readonly entry: Uint8Array | undefined
}

export const NO_COMMON_POINT: CommonPoint = { zxid: UNUSED_ZXID, entry: undefined }

/**
 * Finds the newest transaction that the leader and a learner may have in common. `peer` is the last
 * zxid in the learner's log. `max` is the last zxid that the leader will send to the learner.
 */
export function commonPoint(history: LogHistory, peer: Zxid, max: Zxid): CommonPoint {
  const newest = peer < max ? peer : max
  if (newest < history.base) return NO_COMMON_POINT
  const index = history.indexAfter(newest) - 1
  const zxid = index < 0 ? history.base : history.zxidAt(index)
  return { zxid, entry: findLogEntry(history, zxid) }
}

/** Returns a transaction's log entry, if the history still has it in memory. */
export function findLogEntry(history: LogHistory, zxid: Zxid): Uint8Array | undefined {
  const index = history.indexAfter(zxid) - 1
  return index < 0 || history.zxidAt(index) !== zxid ? undefined : history.at(index).bytes
}

/**
 * The data that a learner uses to check its leader's history against its own, after the ANCESTRY
 * packet has arrived.
 */
export interface AncestryEvidence {
  readonly own: DiskReport
  /**
   * True if the learner's disk has no record of what it held before, because the disk is new or in
   * Apache's format (`OwnDisk.hasNoRecord`).
   */
  readonly hasNoRecord: boolean
  readonly leaderId: bigint
  /** The leader's disk report, if it has sent a readable one. */
  readonly leader: DiskReport | undefined
  /** The newest zxid that both histories have, or UNUSED_ZXID. */
  readonly common: Zxid
  /**
   * Whether the leader's and the learner's transactions with the zxid `common` have the same
   * checksum. Undefined if the checksums can't be compared.
   */
  readonly isSameTxn: boolean | undefined
}

/**
 * How the leader's history relates to the learner's history. This determines what happens to the
 * learner's data if the learner follows that leader. The strings appear in log messages.
 */
export type AncestryFinding =
  | 'would truncate acknowledged writes'
  | 'leader lacks acknowledged writes'
  | 'same zxid, different transaction'
  | 'different identity, no proof of a common history'
  | 'would truncate writes that may be committed'
  | 'no write is at risk'

/**
 * Determines whether the learner would put writes at risk by following the leader. The first
 * matching rule decides.
 */
export function judgeAncestry(evidence: AncestryEvidence): AncestryFinding {
  const { common, hasNoRecord, isSameTxn, leader, own } = evidence
  const isTruncated = (zxid: Zxid): boolean =>
    common !== UNUSED_ZXID && common < zxid && counterOf(zxid) !== 0
  if (isTruncated(acknowledgedZxidOf(own, leader ?? own)))
    return 'would truncate acknowledged writes'
  if (leader !== undefined && lacksAcknowledgedWrites(leader, own)) {
    return 'leader lacks acknowledged writes'
  }
  if (isSameTxn === false && !holdsLastWrite(leader, own, epochOf(common))) {
    return 'same zxid, different transaction'
  }
  if (isUnproven(evidence) && !holdsLastWrite(leader, own)) {
    return 'different identity, no proof of a common history'
  }
  if (hasNoRecord && isTruncated(own.lastWrite) && own.znodes > 0) {
    return 'would truncate writes that may be committed'
  }
  return 'no write is at risk'
}

/**
 * Checks whether the learner needs a snapshot, because it may have a different transaction than the
 * leader under the same zxid. DIFF and TRUNC can't repair that, because they rely on zxids.
 */
export function needsSnapshot(evidence: AncestryEvidence): boolean {
  if (evidence.isSameTxn === false || haveSameTerm(evidence) === false) return true
  return isUnproven(evidence) && evidence.own.last > 0n
}

/**
 * Checks whether the leader's history is known to contain the learner's last write. If `epoch` is
 * given, that write must also be from an earlier epoch. Each member records the first and last
 * transaction of every recent epoch (`terms.ts`), and the check compares these records. The result
 * is always true for a learner without znodes.
 */
export function holdsLastWrite(
  leader: DiskReport | undefined,
  { lastWrite, terms, znodes }: DiskReport,
  epoch: number = Number.POSITIVE_INFINITY,
): boolean {
  if (znodes === 0) return true
  if (leader === undefined || epochOf(lastWrite) >= epoch) return false
  return historyContains(leader.terms, terms, lastWrite) === true
}

/**
 * Checks whether the leader and the learner may have unrelated histories. That is the case if their
 * ensemble ids differ and nothing proves that they share a transaction. Equal checksums of a
 * transaction are such a proof. So are matching records of that transaction's epoch (see
 * `terms.ts`).
 */
function isUnproven(evidence: AncestryEvidence): boolean {
  const { common, isSameTxn, leaderId, own } = evidence
  if (!isConfirmedId(own.ensembleId) || !areDifferentIds(leaderId, own.ensembleId)) return false
  return common === UNUSED_ZXID || (isSameTxn ?? haveSameTerm(evidence)) !== true
}

function haveSameTerm({ common, leader, own }: AncestryEvidence): boolean | undefined {
  return leader && historyContains(leader.terms, own.terms, common)
}
