/**
 * Decides which members may lead, as a pure function of what their disks hold
 * (consensus.md "Wrong disks").
 *
 * A candidate must hold every acknowledged change of a znode that any disk holds. Unless an
 * administrator intervenes, the best candidate of every quorum meets this rule, so the verdict
 * doesn't change the result of an election. After an intervention, such as replacing or restoring a
 * disk, it can happen that no disk meets the rule. The members then wait for an administrator's
 * decision.
 */
import type { DiskReport } from '../../../lib/wire/disk-report.ts'
import { epochOf, NO_ZXID, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import { isQuorumOfAll, type QuorumRule } from '../quorum.ts'
import { isForeign, NO_ID, proposedId } from './ensemble-id.ts'
import { areDifferent, contains, haveCommonTerm, termOf } from './terms.ts'

/**
 * The time that members may need to hear of a recovery. Members that are serving keep accepting
 * writes until they hear of it.
 */
const NOTICE_MS = 10_000

export type Disks = ReadonlyMap<PeerId, DiskReport>

export interface Verdict {
  /** Members that must not lead. */
  readonly unfit: ReadonlySet<PeerId>
  /**
   * Members whose history has diverged from another member's, so that each of the two lacks a
   * change that the other has acknowledged.
   */
  readonly inConflict: ReadonlySet<PeerId>
}

/** Judges the disks, which must include that of `me`. */
export function judgeDisks(disks: Disks, me: PeerId, rules: readonly QuorumRule[]): Verdict {
  const all = [...disks.values()]
  const valid = [...disks].filter(([, disk]) => !all.some(other => replaces(other, disk)))
  const unfit = new Set([...disks.keys()].filter(id => !valid.some(([each]) => each === id)))
  const inConflict = new Set<PeerId>()
  const lacks = ([id, disk]: [PeerId, DiskReport], [otherId, other]: [PeerId, DiskReport]) =>
    disk.differsFrom.includes(otherId) ||
    other.differsFrom.includes(id) ||
    lacksAcknowledged(disk, other) ||
    lacksWriteOfQuorum(disk, other, disks, rules)
  const own = valid.find(([id]) => id === me)
  // Ignore the disk of a member that has refused to join a leader, if a quorum went on without it.
  // That disk must not block the quorum's next election.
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

/** Why a recovery replaces a disk or leaves it alone. These names appear in log messages. */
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

/** Whether an administrator chose the history of `chosen` over that of `disk`. */
export function replaces(chosen: DiskReport, disk: DiskReport): boolean {
  const finding = judgeRecovery(chosen, disk)
  return finding === 'covered by the decision' || finding === 'disk has no znodes'
}

/**
 * Judges whether a recovery replaces a disk. The first rule that applies decides. A recovery
 * doesn't replace writes that were made after the administrator's decision. Such writes mean that
 * the unreachable members were still serving as a separate ensemble.
 */
export function judgeRecovery(chosen: DiskReport, disk: DiskReport): RecoveryFinding {
  const { recovery } = chosen
  if (recovery === undefined || recovery.epoch <= (disk.recovery?.epoch ?? 0)) {
    return 'no newer recovery'
  }
  if (disk.znodes === 0) return 'disk has no znodes'
  // Compare the times of the two recoveries, because an older recovery may have the higher epoch.
  // It must not undo a recovery that was decided later.
  if ((disk.recovery?.timeMs ?? 0) > recovery.timeMs) return 'disk has a later decision'

  // The administrator assumed that this member was dead, but it has served writes that `zk recover`
  // did not show.
  const { cutOffAt = -1n, heard } = recovery.scope ?? {}
  const wasCutOff = cutOffAt >= 0n
  if (wasCutOff && !disk.isStarting && disk.lastWrite > cutOffAt) {
    return 'served writes while the chosen member was cut off'
  }
  const id = proposedId(disk.ensembleId)
  const isAmong = (ids: readonly bigint[]): boolean => id === NO_ID || ids.includes(id)
  const isUnheard = heard !== undefined && !isAmong(recovery.replaced.slice(0, heard))
  if (isUnheard && !disk.isStarting && lacksAcknowledged(chosen, disk)) {
    return 'served writes that the chosen member has not heard of'
  }
  if (!isAmong(recovery.replaced) && !haveCommonTerm(chosen.terms, disk.terms)) {
    return 'unrelated ensemble'
  }

  // These rules compare the clocks of two machines. If the disk's clock was ahead, an administrator
  // has to decide again. If it was behind, later writes may be replaced, but they are set aside
  // first.
  const termMs = termOf(disk.terms, disk.lastWrite)?.timeMs ?? 0
  if (termMs > recovery.timeMs) return 'term began after the decision'
  const noticeMs = wasCutOff ? 0 : NOTICE_MS
  if (disk.lastWriteMs > recovery.timeMs + noticeMs) return 'written after the decision'
  return 'covered by the decision'
}

/** Whether `disk` is known to lack a change of a znode that `other` has acknowledged. */
export function lacksAcknowledged(disk: DiskReport, other: DiskReport): boolean {
  const zxid = acknowledgedOf(other, disk)
  const isThere = contains(disk.terms, other.terms, zxid)
  return isThere === undefined ? disk.lastWrite === 0n && zxid === other.lastWrite : !isThere
}

/**
 * Returns the zxid up to which the changes on `disk` count as acknowledged, or 0 if there are none.
 * A history that contains this transaction has all those changes. If `towards` is from another
 * ensemble, every change on `disk` counts, because only a leader of the same ensemble can prove
 * that the end of a log was never committed.
 */
export function acknowledgedOf(disk: DiskReport, towards: DiskReport): Zxid {
  const { committed, ensembleId, lastWrite, terms, znodes } = disk
  if (znodes === 0) return NO_ZXID
  const isOtherEnsemble =
    isForeign(ensembleId, towards.ensembleId) || areDifferent(terms, towards.terms)
  if (isOtherEnsemble || lastWrite < committed) return lastWrite
  if (contains(terms, terms, committed) !== false) return committed
  // The recorded commit belongs to a history that a snapshot has since replaced, so use the end of
  // the last term before it instead.
  return terms.findLast(({ last }) => last < committed)?.last ?? NO_ZXID
}

/**
 * Whether `disk` lacks a write that a quorum has logged, even if no commit was recorded for it yet.
 * No leader of a later epoch drops such a write, unless an administrator has changed the voters.
 */
function lacksWriteOfQuorum(
  disk: DiskReport,
  { lastWrite, terms, znodes }: DiskReport,
  disks: Disks,
  rules: readonly QuorumRule[],
): boolean {
  if (znodes === 0 || epochOf(disk.last) <= epochOf(lastWrite)) return false
  if (contains(disk.terms, terms, lastWrite) !== false) return false
  return isQuorumOfAll(rules, id => {
    const holder = disks.get(id)
    if (holder === undefined || termOf(holder.terms, lastWrite) === undefined) return false
    return contains(holder.terms, terms, lastWrite) !== false
  })
}
