/**
 * Decides which members may lead, as a pure function of what their disks hold (consensus.md "Wrong
 * disks").
 *
 * A member may lead only if it has every acknowledged change of a znode that any disk holds.
 * Normally the winner of an election meets this rule anyway. But after an administrator has
 * intervened, for example by replacing or restoring a disk, there may be no member that meets it.
 * The members then wait for an administrator's decision.
 */
import type { DiskReport } from '../../../lib/wire/disk-report.ts'
import { epochOf, NO_ZXID, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import { isQuorumOfAll, type QuorumRule } from '../../../lib/wire/quorum-rule.ts'
import { isForeignEnsemble, NO_ENSEMBLE_ID, proposedEnsembleId } from './ensemble-id.ts'
import { haveCommonTerm, haveConflictingTerms, historyContains, termOfZxid } from './terms.ts'

/**
 * The time that the news of a `zk recover` may need to reach the other members. Members that are
 * serving keep accepting writes until they hear of it.
 */
const NOTICE_MS = 10_000

export type DiskReports = ReadonlyMap<PeerId, DiskReport>

export interface DiskVerdict {
  /** Members that must not lead. */
  readonly unfit: ReadonlySet<PeerId>
  /**
   * Members whose history has diverged from another member's, so that each of the two lacks a
   * change that the other has acknowledged.
   */
  readonly inConflict: ReadonlySet<PeerId>
}

/**
 * Decides from the disk reports which members must not lead, and which are in conflict. `disks`
 * must include the report of `me`.
 */
export function judgeDisks(
  disks: DiskReports,
  me: PeerId,
  rules: readonly QuorumRule[],
): DiskVerdict {
  const all = [...disks.values()]
  const valid = [...disks].filter(([, disk]) => !all.some(other => replacesByRecovery(other, disk)))
  const unfit = new Set([...disks.keys()].filter(id => !valid.some(([each]) => each === id)))
  const inConflict = new Set<PeerId>()
  const lacks = ([id, disk]: [PeerId, DiskReport], [otherId, other]: [PeerId, DiskReport]) =>
    disk.differsFrom.includes(otherId) ||
    other.differsFrom.includes(id) ||
    lacksAcknowledgedWrites(disk, other) ||
    lacksWriteOfQuorum(disk, other, disks, rules)
  const own = valid.find(([id]) => id === me)
  // A member with a conflicting history may have refused to join a leader, and a quorum may have
  // continued without it. Don't require the other members to have that member's changes. Otherwise
  // its disk would block the quorum's next election.
  const isLeftOut = (each: [PeerId, DiskReport]): boolean =>
    own !== undefined && each !== own && each[1].staysOut && lacks(each, own) && lacks(own, each)
  const claims = valid.filter(each => !isLeftOut(each))
  for (const each of valid) {
    for (const other of claims) {
      if (each === other || !lacks(each, other)) continue
      unfit.add(each[0])
      if (lacks(other, each)) inConflict.add(each[0])
    }
  }
  return { unfit, inConflict }
}

/**
 * The reason why a `zk recover` decision does or doesn't replace the data on a disk. These texts
 * appear in log messages.
 */
export type RecoveryFinding =
  | 'no newer recovery'
  | 'disk has no znodes'
  | 'disk has a later decision'
  | 'served writes while the chosen member was cut off'
  | 'served writes that the chosen member has not heard of'
  | 'unrelated ensemble'
  | 'term began after the decision'
  | 'written after the decision'
  | 'covered by the decision'

/**
 * Checks whether an administrator has decided, with `zk recover`, that the history of `chosen`
 * replaces that of `disk`.
 */
export function replacesByRecovery(chosen: DiskReport, disk: DiskReport): boolean {
  const finding = judgeRecovery(chosen, disk)
  return finding === 'covered by the decision' || finding === 'disk has no znodes'
}

/**
 * Decides whether the data on `disk` is replaced because an administrator ran `zk recover` on the
 * member with the disk `chosen`. The first rule that applies gives the result. A recovery doesn't
 * replace writes that were made after the administrator's decision. Such writes mean that members
 * that were thought to be down were still serving as a separate ensemble.
 */
export function judgeRecovery(chosen: DiskReport, disk: DiskReport): RecoveryFinding {
  const { recovery } = chosen
  if (recovery === undefined || recovery.epoch <= (disk.recovery?.epoch ?? 0)) {
    return 'no newer recovery'
  }
  if (disk.znodes === 0) return 'disk has no znodes'
  // The earlier of two recoveries can have the higher epoch, so compare their times too. A recovery
  // must not undo one that was decided later.
  if ((disk.recovery?.timeMs ?? 0) > recovery.timeMs) return 'disk has a later decision'

  // The administrator ran `zk recover` assuming that the member with this disk was dead. Check
  // whether that member has in fact served writes that the administrator wasn't shown.
  const { cutOffAt = -1n, heard } = recovery.scope ?? {}
  const wasCutOff = cutOffAt >= 0n
  if (wasCutOff && !disk.isStarting && disk.lastWrite > cutOffAt) {
    return 'served writes while the chosen member was cut off'
  }
  const id = proposedEnsembleId(disk.ensembleId)
  const isAmong = (ids: readonly bigint[]): boolean => id === NO_ENSEMBLE_ID || ids.includes(id)
  const isUnheard = heard !== undefined && !isAmong(recovery.replaced.slice(0, heard))
  if (isUnheard && !disk.isStarting && lacksAcknowledgedWrites(chosen, disk)) {
    return 'served writes that the chosen member has not heard of'
  }
  if (!isAmong(recovery.replaced) && !haveCommonTerm(chosen.terms, disk.terms)) {
    return 'unrelated ensemble'
  }

  // The next rules compare the time of the recovery with the times of the disk's writes. These
  // times come from different clocks, but a wrong clock can't destroy data. If the writes seem
  // later than they were, the recovery may not apply, and an administrator has to decide again. If
  // they seem earlier, writes made after the decision may be replaced, but the member first moves
  // its data to another folder.
  const termMs = termOfZxid(disk.terms, disk.lastWrite)?.timeMs ?? 0
  if (termMs > recovery.timeMs) return 'term began after the decision'
  const noticeMs = wasCutOff ? 0 : NOTICE_MS
  if (disk.lastWriteMs > recovery.timeMs + noticeMs) return 'written after the decision'
  return 'covered by the decision'
}

/**
 * Checks whether `disk` is known to lack an acknowledged znode change that the disk `other` has.
 * `acknowledgedZxidOf` decides which changes count as acknowledged.
 */
export function lacksAcknowledgedWrites(disk: DiskReport, other: DiskReport): boolean {
  const zxid = acknowledgedZxidOf(other, disk)
  const isThere = historyContains(disk.terms, other.terms, zxid)
  return isThere === undefined ? disk.lastWrite === 0n && zxid === other.lastWrite : !isThere
}

/**
 * Returns the zxid up to which the changes on `disk` count as acknowledged, or 0 if none do. Any
 * history that contains the transaction with this zxid also has all those changes.
 *
 * `towards` is the disk that `disk` is being compared with. If `towards` is from another ensemble,
 * every change on `disk` counts, even one that isn't known to be committed. We can't safely drop
 * such a change, because only a leader of its own ensemble could prove that it was never committed.
 */
export function acknowledgedZxidOf(disk: DiskReport, towards: DiskReport): Zxid {
  const { committed, ensembleId, lastWrite, terms, znodes } = disk
  if (znodes === 0) return NO_ZXID
  const isOtherEnsemble =
    isForeignEnsemble(ensembleId, towards.ensembleId) || haveConflictingTerms(terms, towards.terms)
  if (isOtherEnsemble || lastWrite < committed) return lastWrite
  if (historyContains(terms, terms, committed) !== false) return committed
  // The transaction `committed` isn't in the disk's history any more, because a snapshot has
  // replaced that history. Fall back to the end of the last epoch that the disk has before
  // `committed`.
  return terms.findLast(({ last }) => last < committed)?.last ?? NO_ZXID
}

/**
 * Checks whether `disk` lacks the other disk's last write, although a quorum has logged that write.
 * The write needn't be recorded as committed. Once a quorum has logged a write, every leader of a
 * later epoch has it, unless an administrator has changed the voters.
 */
function lacksWriteOfQuorum(
  disk: DiskReport,
  { lastWrite, terms, znodes }: DiskReport,
  disks: DiskReports,
  rules: readonly QuorumRule[],
): boolean {
  if (znodes === 0 || epochOf(disk.last) <= epochOf(lastWrite)) return false
  if (historyContains(disk.terms, terms, lastWrite) !== false) return false
  return isQuorumOfAll(rules, id => {
    const holder = disks.get(id)
    if (holder === undefined || termOfZxid(holder.terms, lastWrite) === undefined) return false
    return historyContains(holder.terms, terms, lastWrite) !== false
  })
}
