/**
 * Decides what a learner does with its data when it connects to its leader (consensus.md "Wrong
 * disks"). The learner can keep its data and catch up, replace the data with a snapshot, or refuse
 * to join and leave the data untouched.
 *
 * To decide, the learner compares which transactions it and the leader have in each epoch
 * (`terms.ts`). That is usually enough. If it isn't, the learner compares the checksum of one
 * transaction, and examines the leader's snapshot.
 */

import { unreachable } from '../../../lib/base/invariant.ts'
import type { DiskReport, RecoveryDecision } from '../../../lib/wire/disk-report.ts'
import { counterOf, hex, NO_ZXID, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { type QuorumPacket, readAncestry, UNUSED_ZXID } from '../../../lib/wire/records/quorum.ts'
import { matchesAncestry } from '../../../lib/wire/records/txn-identity.ts'
import type { PeerCore } from '../core.ts'
import type { DiskStep } from '../effects.ts'
import type { ElectionResult } from '../election/vote.ts'
import type { PeerInput } from '../inputs.ts'
import { EPOCH_MAX, isAhead, type StateSummary } from '../synchronisation/epochs.ts'
import type { SyncKind } from '../synchronisation/sync-buffer.ts'
import {
  type AncestryFinding,
  findLogEntry,
  holdsLastWrite,
  judgeAncestry,
  needsSnapshot,
} from './ancestry.ts'
import {
  isForeignEnsemble,
  isSameEnsemble,
  NO_ENSEMBLE_ID,
  proposedEnsembleId,
} from './ensemble-id.ts'
import { historyContains, lastCommonZxid } from './terms.ts'
import { acknowledgedZxidOf, lacksAcknowledgedWrites, replacesByRecovery } from './verdict.ts'

const LACKS = 'the leader lacks acknowledged changes that this member holds'
const DIFFERS = 'the leader has another history'
const UNPROVEN = 'the leader cannot prove that it has this history'
const RECOVERED = 'a recovery chose another history'

/** The steps that adopting the leader's history needs, apart from storing that history. */
export interface AdmissionSteps {
  /** Copies the data that the leader lacks. */
  readonly rescue?: DiskStep | undefined
  readonly lineage?: DiskStep | undefined
  readonly ensembleId?: DiskStep | undefined
}

export class DiskAdmission {
  /** True if an observer master speaks in the leader's place. Its history may lag behind. */
  isThroughMaster = false
  readonly #core: PeerCore
  readonly #decision: ElectionResult
  /** This member's disk before the synchronisation. */
  readonly #own: DiskReport
  /** The epoch that the leader announced in LEADERINFO. */
  #epoch = -1
  /** The leader's ensemble id from ANCESTRY, which Apache's leaders don't send. */
  #leaderId: bigint | undefined = undefined
  #leader: DiskReport | undefined = undefined
  #isSnapshot = false
  /**
   * The reason for saving a copy of the local data before the leader's history replaces it.
   * Undefined if no copy is needed.
   */
  #setAside: string | undefined
  /**
   * True if this member and the leader may have different transactions under the same zxid. DIFF
   * and TRUNC rely on zxids, so a snapshot is needed.
   */
  #needsSnapshot = false
  /**
   * True if this member must examine the leader's snapshot before accepting it. That is needed when
   * there is no other evidence that the leader's history is a continuation of this member's
   * history.
   */
  #isOnTrial: boolean
  /** True if this member's epoch and zxid were newer than the leader's at the election. */
  readonly #isAhead: boolean

  constructor(core: PeerCore, decision: ElectionResult) {
    this.#core = core
    this.#decision = decision
    this.#own = core.report()
    const { disk, survey } = core
    const leader = survey.reports.get(Number(decision.leader))
    const own = { currentEpoch: disk.statedEpoch, lastZxid: disk.statedLast }
    // Use the zxid in the leader's disk report if it is newer. The zxid in its vote dates from its
    // election, and isn't updated afterwards.
    const lastZxid =
      leader !== undefined && leader.last > decision.zxid ? leader.last : decision.zxid
    const elected = { currentEpoch: Number(decision.peerEpoch), lastZxid }
    this.#isAhead = isAhead(own, elected)
    // Judging by epoch and zxid, this member may be ahead of the leader. If we reported that epoch
    // and zxid, the leader would step down. But the leader's report about its disk may show that
    // our history is obsolete, or lacks acknowledged writes. In that case, ask for a snapshot
    // instead.
    if (leader !== undefined && !decision.isEstablished && this.#isAhead) {
      const isSuperseded =
        lacksAcknowledgedWrites(this.#own, leader) || replacesByRecovery(leader, this.#own)
      if (isSuperseded) disk.requireSnapshot({ isOnTrial: true, setAside: undefined })
    }
    this.#setAside = disk.resync?.setAside
    this.#isOnTrial = disk.resync?.isOnTrial === true
  }

  /**
   * The ensemble id that this member will have after the synchronisation. If the leader has no id,
   * this member can't be sure that its own id is still the ensemble's. It then marks its id as
   * provisional. It doesn't discard the id, so that the next leader doesn't have to choose a new
   * one.
   */
  get ensembleId(): bigint {
    const { ensembleId } = this.#own
    if (this.#leaderId !== undefined && this.hasLeaderId) return this.#leaderId
    if (this.#leaderId === undefined && !this.#isSnapshot) return ensembleId
    return this.#setAside === undefined ? proposedEnsembleId(ensembleId) : NO_ENSEMBLE_ID
  }

  /**
   * Whether the leader has an ensemble id. If this member's own ensemble id is still provisional,
   * it can become final only under a leader that has an id.
   */
  get hasLeaderId(): boolean {
    return (this.#leaderId ?? NO_ENSEMBLE_ID) !== NO_ENSEMBLE_ID
  }

  /**
   * The latest recovery (`zk recover`) in the history that this member will have after the
   * synchronisation.
   */
  get recovery(): RecoveryDecision | undefined {
    return (this.#leader ?? this.#own).recovery
  }

  get isRecoveryNew(): boolean {
    return this.recovery?.epoch !== this.#own.recovery?.epoch
  }

  onLeaderInfo(epoch: number): void {
    this.#epoch = epoch
  }

  /**
   * Returns the history that this member reports with its promise. A leader steps down for a voter
   * that is ahead, but one with a wrong tree can't take over. Such a voter gives a promise that
   * doesn't count, so that the other voters can still form a quorum without it.
   */
  promise(canAskForSnapshot: boolean): StateSummary {
    const { disk } = this.#core
    const standsAside = disk.isTreeWrong && this.#isAhead && !this.#isOnTrial
    return standsAside
      ? { currentEpoch: 0, lastZxid: zxid(-1n) }
      : disk.statedInPromise(canAskForSnapshot)
  }

  /**
   * Called when the leader's epoch is lower than an epoch that this member has accepted from
   * another leader. Returns whether to keep the link to the present leader.
   *
   * By accepting the higher epoch, this member promised not to acknowledge proposals of older
   * epochs. The other leader may rely on that promise. So this member joins the present leader only
   * as an observer, and only if that leader has a quorum. This member then serves clients, but its
   * acks don't count until the next epoch.
   */
  mayObserve(epoch: number): boolean {
    const { disk, isObserver, survey } = this.#core
    const { acceptedEpoch, currentEpoch, observedEpoch, resync } = disk
    if (!this.#decision.isEstablished || epoch > EPOCH_MAX) {
      this.#core.leave(`epoch ${epoch} of the leader is below ${acceptedEpoch}, accepted before`)
      return false
    }
    if (epoch < currentEpoch && resync === undefined) {
      // A quorum follows this leader, yet this member's disk has a higher epoch than the leader.
      // That higher epoch can't have been established by a quorum of this ensemble. If it had been,
      // the leader would have chosen an even higher epoch.
      const what = `the ensemble is in epoch ${epoch}, the data here is of epoch ${currentEpoch}`
      const isReported = survey.reports.has(Number(this.#decision.leader))
      const isOurs = isSameEnsemble(this.#own.ensembleId, this.#decision.ensembleId)
      if (!isReported && !isOurs && this.#own.znodes > 0) return this.#refuse(what, false)
      disk.requireSnapshot({ isOnTrial: isReported, setAside: isReported ? undefined : what })
    } else if (observedEpoch === epoch || isObserver) {
      return true
    }
    disk.observe(epoch)
    this.#core.leave(`observes epoch ${epoch}: ${acceptedEpoch} was accepted before`)
    return false
  }

  /**
   * Handles ANCESTRY, which describes the leader's history before any of it is sent. Throws
   * JuteError.
   */
  onAncestry({ data, zxid: shared }: QuorumPacket): void {
    const { ensembleId, checksum, disk: leader } = readAncestry(data ?? new Uint8Array(0))
    const own = this.#own
    this.#leaderId = ensembleId
    this.#leader = leader
    if (leader !== undefined) this.#core.survey.hear(Number(this.#decision.leader), leader)
    // The zxid in the packet is normally the last one that both histories share. But a member that
    // asks for a snapshot doesn't tell the leader where its log really ends. The leader then can't
    // know the last shared zxid, so we ignore the one in the packet.
    const common = this.#core.disk.resync === undefined ? shared : UNUSED_ZXID
    const isSameTxn = matchesAncestry(findLogEntry(this.#core.history, common), checksum)
    const { hasNoRecord } = this.#core.disk
    const evidence = { own, hasNoRecord, leaderId: ensembleId, leader, common, isSameTxn }
    const finding = judgeAncestry(evidence)
    this.#needsSnapshot = needsSnapshot(evidence)
    if (finding !== 'no write is at risk' || this.#needsSnapshot) {
      const facts = { leader: Number(this.#decision.leader), finding, common: hex(common) }
      this.#core.note('compared histories with the leader', facts)
    }
    this.#actOn(finding, common)
  }

  #actOn(finding: AncestryFinding, common: Zxid): void {
    switch (finding) {
      case 'would truncate acknowledged writes':
      case 'leader lacks acknowledged writes':
        this.#object(LACKS, false)
        return
      case 'same zxid, different transaction':
        this.#object(DIFFERS, true)
        return
      case 'different identity, no proof of a common history':
        this.#isOnTrial = true
        return
      case 'would truncate writes that may be committed':
        this.#setAside ??= `the leader lacks what may have been committed after ${hex(common)}`
        return
      case 'no write is at risk':
        return
      default:
        unreachable(finding)
    }
  }

  get #isRecovered(): boolean {
    return this.#leader !== undefined && replacesByRecovery(this.#leader, this.#own)
  }

  /**
   * Whether the leader runs Apache, and was elected by voters that differ from those in this
   * member's committed configuration. Such a leader is sure to have every acknowledged write only
   * if the voters were changed by a reconfig.
   */
  get #isOfOtherVoters(): boolean {
    const { members, survey } = this.#core
    return members.hasUnprovenVoters && !survey.reports.has(Number(this.#decision.leader))
  }

  /** Whether a snapshot may replace the local tree. */
  mayInstall(continues: Extract<PeerInput, { on: 'snapshot' }>['continues']): boolean {
    const { ensembleId, last, terms, znodes } = this.#own
    // `isHeld` is true if the leader has this member's last write. The two trees may then still
    // differ harmlessly, if our log ends with extra transactions that the leader lacks. `isPrefix`
    // is true if we know of no such extra transactions. In that case, a difference between the
    // trees has no harmless explanation.
    const isPrefix = historyContains(this.#leader?.terms ?? [], terms, last) !== false
    const isHeld = holdsLastWrite(this.#leader, this.#own)
    if (znodes === 0 || (isHeld && !(continues === 'no' && isPrefix))) return true
    if (this.#isRecovered) return this.#object(DIFFERS, true)
    if (this.#isOfOtherVoters) {
      if (continues === 'behind') return this.#refuse(LACKS, false)
      // The leader was elected by different voters than the ones we knew. The version of their
      // configuration is a zxid. If its counter is 0, the new voters don't come from a reconfig, so
      // the leader may lack some of our writes. Comparing the two trees can't rule that out,
      // because we compare only a sample. So save a copy of the local data.
      if (counterOf(this.#core.members.committed.version as Zxid) === 0) this.#setAside ??= UNPROVEN
    }
    const isOurs = isSameEnsemble(this.#leaderId ?? NO_ENSEMBLE_ID, ensembleId)
    const hasForeignId = isForeignEnsemble(this.#leaderId ?? NO_ENSEMBLE_ID, ensembleId)
    const isRepair = this.#core.disk.resync?.isOnTrial === false
    if (!isRepair && (continues === 'no' || (hasForeignId && continues !== 'yes'))) {
      return this.#object(DIFFERS, true)
    }
    // `unrelated` means that the snapshot has none of our znodes. Either it is from another
    // ensemble, or clients have deleted everything. Only the ensemble id can tell these cases
    // apart.
    if (continues === 'unrelated' && !isOurs) {
      this.#setAside ??= 'the leader has none of the znodes here'
    } else if (continues === 'no' || continues === 'unclear') this.#setAside ??= DIFFERS
    else if (this.#isOnTrial) this.#setAside ??= UNPROVEN
    return true
  }

  /**
   * Checks whether a DIFF or TRUNC would start from a transaction that the leader doesn't have. If
   * so, this member disconnects from the leader, so that it can ask for a snapshot on its next
   * connection. Returns true if it has disconnected.
   */
  asksForSnapshot(): boolean {
    if (!this.#needsSnapshot || this.#core.disk.resync !== undefined) return false
    this.#core.disk.requireSnapshot({ isOnTrial: this.#isOnTrial, setAside: this.#setAside })
    this.#core.leave('histories differ: asks for a snapshot')
    return true
  }

  /**
   * Called when a synchronisation starts, to check whether the leader lacks committed transactions.
   * The leader is about to replace everything in the local history after the zxid `start`. So it
   * lacks such transactions if this member knows that a later zxid was committed. The check is
   * needed only with an Apache leader, because other leaders describe their history beforehand in
   * an ANCESTRY packet.
   */
  onStart(kind: SyncKind, start: Zxid): void {
    this.#isSnapshot = kind === 'snap'
    const { committed, hasNoRecord } = this.#core.disk
    const upTo = hasNoRecord ? this.#own.last : committed
    if (this.#leaderId !== undefined || start >= upTo) return
    const acknowledged = acknowledgedZxidOf(this.#own, this.#own)
    if (this.#isOfOtherVoters && start < acknowledged && counterOf(acknowledged) !== 0) {
      this.#refuse(LACKS, false)
      return
    }
    const what = hasNoRecord ? 'may have been' : 'was'
    this.#setAside ??= `the leader lacks what ${what} committed up to ${hex(upTo)}`
  }

  /**
   * Call this after the leader's history has replaced the local one in memory. `cut` is the step
   * that does the same on disk, if anything has to be removed there.
   */
  steps(cut: DiskStep | undefined): AdmissionSteps {
    const { history } = this.#core
    const { ensembleId, recovery } = this
    history.learnPast(this.#leader?.terms ?? [])
    const lineage = { terms: history.terms, recovery }
    const hasNewId = ensembleId !== this.#own.ensembleId
    return {
      rescue: this.#rescue(cut),
      lineage: this.isRecoveryNew ? { step: 'lineage', lineage } : undefined,
      ensembleId: hasNewId ? { step: 'ensembleId', id: ensembleId } : undefined,
    }
  }

  #rescue(cut: DiskStep | undefined): DiskStep | undefined {
    if (this.#setAside !== undefined) return { step: 'setAside', reason: this.#setAside }
    if (cut === undefined) return undefined
    const after = this.#lastKept(cut)
    return after < this.#own.last ? { step: 'keepTail', after } : undefined
  }

  /** Returns the last of this member's transactions that is known to survive the step `cut`. */
  #lastKept(cut: DiskStep): Zxid {
    if (cut.step === 'truncate') return cut.log
    if (cut.step !== 'install') return NO_ZXID
    const { committed, last, terms } = this.#own
    // An Apache leader doesn't say which transactions its snapshot has. Without a record of the
    // last commit, the whole log would be in doubt, and `onStart` decides about setting it aside.
    const certain = this.#core.disk.hasNoRecord ? last : committed
    return lastCommonZxid(terms, this.#leader?.terms ?? []) ?? certain
  }

  /**
   * Called when this member's tree has a different digest than the leader's at the same zxid. The
   * member asks the leader for a snapshot to repair the tree. Under an Apache leader, it does so at
   * most once per epoch. If the digests still differ after the snapshot, that leader must be
   * computing them differently, and another snapshot wouldn't help.
   */
  onWrongTree(epoch: number): void {
    // Stop assuming that the other members' disks match this one. This matters if this member
    // becomes leader before its tree is repaired. It will then send its Apache learners a snapshot
    // instead of a DIFF. A DIFF would leave them with a different tree than the leader's, and
    // Apache keeps serving even if its digest is wrong.
    this.#core.survey.doubtDisk(undefined)
    const reason = 'the tree differs from that of the leader'
    const isCertain = this.#leader !== undefined && !this.isThroughMaster
    if (!this.#core.disk.repairTree(epoch, reason, isCertain)) return
    this.#core.warn('asks for a snapshot', { why: reason, leader: Number(this.#decision.leader) })
    this.#core.leave(reason)
  }

  /**
   * Called when following the leader would lose acknowledged changes. Returns true if that loss is
   * allowed. Otherwise it refuses to follow the leader, and returns false.
   *
   * An administrator can allow the loss with `zk recover`, and so can an oracle (the tie-breaker
   * for two voters). `zk recover` can't be sent to an Apache leader. So with such a leader, the
   * loss is allowed if a quorum of the committed voters follows it.
   */
  #object(what: string, isDifferent: boolean): boolean {
    const hasForeignId = isForeignEnsemble(this.#leaderId ?? NO_ENSEMBLE_ID, this.#own.ensembleId)
    const isRecovered = this.#isRecovered
    const { isEstablished, peerEpoch } = this.#decision
    // To be sure that a quorum follows the leader, also check that the epoch in the votes equals
    // the epoch that the leader has announced. The two match only once the leader is established,
    // because votes don't contain its new epoch before then.
    const isFollowed = isEstablished && peerEpoch === BigInt(this.#epoch) && !this.#isOfOtherVoters
    const isOverruled = this.#core.options.hasOracle || (this.#leader === undefined && isFollowed)
    if (!isRecovered && (hasForeignId || !isOverruled)) return this.#refuse(what, isDifferent)
    this.#setAside ??= isRecovered ? RECOVERED : what
    return true
  }

  /** Leaves the leader, and refuses to follow it again until its epoch or history changes. */
  #refuse(what: string, isDifferent: boolean): false {
    this.#core.disk.endTrial()
    if (this.isThroughMaster) {
      // What an observer master lacks proves nothing about the leader.
      this.#core.masters.askLeader()
      this.#core.leave('the history of the observer master does not fit: asks the leader')
      return false
    }
    this.#core.stayOut(this.#decision, what, isDifferent)
    if (this.#isOfOtherVoters) this.#core.refuteHeard()
    this.#core.leave(what)
    return false
  }
}
