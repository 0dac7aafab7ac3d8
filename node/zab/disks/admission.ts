/**
 * Decides what a learner does with its data when it connects to its leader. The learner can build
 * on its data, replace the data with a snapshot, or refuse to join and leave the data untouched
 * (consensus.md "Wrong disks"). Usually it is enough to compare which transactions the two disks
 * have in each epoch (`terms.ts`). If that isn't enough, the learner compares the checksum of one
 * transaction, and examines the leader's snapshot.
 */

import { unreachable } from '../../../lib/base/invariant.ts'
import type { DiskReport, Recovery } from '../../../lib/wire/disk-report.ts'
import { counterOf, hex, type Zxid } from '../../../lib/wire/ids.ts'
import { type QuorumPacket, readAncestry, UNUSED_ZXID } from '../../../lib/wire/records/quorum.ts'
import { matchesAncestry } from '../../../lib/wire/records/txn-identity.ts'
import type { Core } from '../core.ts'
import type { Step } from '../effects.ts'
import { EPOCH_MAX, isAhead } from '../epochs.ts'
import type { Input } from '../inputs.ts'
import type { SyncKind } from '../sync-buffer.ts'
import type { Decision } from '../vote.ts'
import {
  type AncestryFinding,
  entryAt,
  holdsLastWrite,
  judgeAncestry,
  needsSnapshot,
} from './ancestry.ts'
import { isForeign, isSameEnsemble, NO_ID, proposedId } from './ensemble-id.ts'
import { contains } from './terms.ts'
import { acknowledgedOf, lacksAcknowledged, replaces } from './verdict.ts'

const LACKS = 'the leader lacks acknowledged changes that this member holds'
const DIFFERS = 'the leader has another history'
const UNPROVEN = 'the leader cannot prove that it has this history'
const RECOVERED = 'a recovery chose another history'

export class DiskAdmission {
  readonly #core: Core
  readonly #decision: Decision
  /** This member's disk before the synchronisation. */
  readonly #own: DiskReport
  /** The epoch that the leader announced in LEADERINFO. */
  #epoch = -1
  /** The features that both this member and the leader have. */
  #features = 0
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
   * True if this member must examine the leader's snapshot before accepting it, because nothing
   * else shows whether the leader's history continues this member's.
   */
  #isOnTrial: boolean

  constructor(core: Core, decision: Decision) {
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
    // This member's history is ahead of the leader's by epoch and zxid. But the leader's disk
    // report may show that our history is obsolete, or lacks acknowledged writes. In that case, ask
    // for a snapshot. If we reported our epoch and zxid instead, the leader would step down.
    if (leader !== undefined && !decision.isEstablished && isAhead(own, elected)) {
      const isSuperseded = lacksAcknowledged(this.#own, leader) || replaces(leader, this.#own)
      if (isSuperseded) disk.requireSnapshot({ isOnTrial: true, setAside: undefined })
    }
    this.#setAside = disk.resync?.setAside
    this.#isOnTrial = disk.resync?.isOnTrial === true
  }

  /**
   * The ensemble id that this member will have after the synchronisation. If the leader has no id,
   * this member can't be sure that its own id is still the ensemble's. It then marks its id as
   * provisional instead of final. It keeps the id's value, so that the next leader doesn't have to
   * choose a new one.
   */
  get ensembleId(): bigint {
    const { ensembleId } = this.#own
    if (this.#leaderId !== undefined && this.hasLeaderId) return this.#leaderId
    if (this.#leaderId === undefined && !this.#isSnapshot) return ensembleId
    return this.#setAside === undefined ? proposedId(ensembleId) : NO_ID
  }

  /**
   * Whether the leader has an ensemble id. This member's own ensemble id can change from
   * provisional to final only under a leader that has one.
   */
  get hasLeaderId(): boolean {
    return (this.#leaderId ?? NO_ID) !== NO_ID
  }

  /**
   * The latest recovery (`zk recover`) in the history that this member will have after the
   * synchronisation.
   */
  get recovery(): Recovery | undefined {
    return (this.#leader ?? this.#own).recovery
  }

  onLeaderInfo(epoch: number, features: number): void {
    this.#features = features
    this.#epoch = epoch
  }

  /**
   * Handles a leader whose epoch is lower than one that this member has accepted from another
   * leader. By accepting that epoch, this member promised not to acknowledge proposals of older
   * epochs, and the other leader may rely on the promise. So if the present leader has a quorum,
   * this member joins it only as an observer. It serves clients, but its acks don't count until the
   * next epoch. Returns whether to keep the link to the leader.
   */
  mayObserve(epoch: number): boolean {
    const { disk, isObserver, survey } = this.#core
    const { acceptedEpoch, currentEpoch, observedEpoch, resync } = disk
    if (!this.#decision.isEstablished || epoch > EPOCH_MAX) {
      this.#core.leave(`epoch ${epoch} of the leader is below ${acceptedEpoch}, accepted before`)
      return false
    }
    if (epoch < currentEpoch && resync === undefined) {
      // A quorum follows this leader, yet this disk has a higher epoch than the leader. If a quorum
      // of this ensemble had ever established that higher epoch, the leader's epoch would be higher
      // still. So the disk's epoch was never established in this ensemble.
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
  onAncestry({ data, zxid }: QuorumPacket): void {
    const { ensembleId, checksum, disk: leader } = readAncestry(data ?? new Uint8Array(0))
    const own = this.#own
    this.#leaderId = ensembleId
    this.#leader = leader
    if (leader !== undefined) this.#core.survey.hear(Number(this.#decision.leader), leader)
    // The zxid in the packet is normally the last one that both histories share. But if this member
    // has asked for a snapshot, it hasn't told the leader where its log really ends. In that case
    // the zxid in the packet means nothing.
    const common = this.#core.disk.resync === undefined ? zxid : UNUSED_ZXID
    const isSameTxn = matchesAncestry(entryAt(this.#core.history, common), checksum, this.#features)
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
    return this.#leader !== undefined && replaces(this.#leader, this.#own)
  }

  /**
   * Whether the leader runs Apache and was elected by different voters than those in this member's
   * committed configuration. If the voters were changed by a reconfig, the leader has every
   * acknowledged change. Otherwise it may lack some.
   */
  get #isOfOtherVoters(): boolean {
    const { members, survey } = this.#core
    return members.hasUnprovenVoters && !survey.reports.has(Number(this.#decision.leader))
  }

  /** Whether a snapshot may replace the local tree. */
  mayInstall(continues: Extract<Input, { on: 'snapshot' }>['continues']): boolean {
    const { ensembleId, last, terms, znodes } = this.#own
    // `isHeld` means that the leader has this member's last write. A difference between the trees
    // is then harmless if our log ends with extra transactions that the leader lacks. `isPrefix`
    // means that no such extra transactions are known, so they can't explain a difference.
    const isPrefix = contains(this.#leader?.terms ?? [], terms, last) !== false
    const isHeld = holdsLastWrite(this.#leader, this.#own)
    if (znodes === 0 || (isHeld && !(continues === 'no' && isPrefix))) return true
    if (this.#isRecovered) return this.#object(DIFFERS, true)
    if (this.#isOfOtherVoters) {
      if (continues === 'behind') return this.#refuse(LACKS, false)
      // The leader was elected by different voters than the ones we knew. If their configuration
      // version (a zxid) has the counter 0, it doesn't come from a reconfig. Nothing then proves
      // that the leader has all our changes, because we have compared only a sample of the two
      // trees. So save a copy of the local data.
      if (counterOf(this.#core.members.committed.version as Zxid) === 0) this.#setAside ??= UNPROVEN
    }
    const isOurs = isSameEnsemble(this.#leaderId ?? NO_ID, ensembleId)
    const hasForeignId = isForeign(this.#leaderId ?? NO_ID, ensembleId)
    const isRepair = this.#core.disk.resync?.isOnTrial === false
    if (!isRepair && (continues === 'no' || (hasForeignId && continues !== 'yes'))) {
      return this.#object(DIFFERS, true)
    }
    // The snapshot has none of our znodes. Either it is from another ensemble, or clients have
    // deleted everything. Only the ensemble id can tell these cases apart.
    if (continues === 'unrelated' && !isOurs) {
      this.#setAside ??= 'the leader has none of the znodes here'
    } else if (continues === 'no' || continues === 'unclear') this.#setAside ??= DIFFERS
    else if (this.#isOnTrial) this.#setAside ??= UNPROVEN
    return true
  }

  /**
   * Disconnects from the leader in order to ask for a snapshot, if a DIFF or TRUNC would start from
   * a transaction that the leader doesn't have. Returns true if it has disconnected.
   */
  asksForSnapshot(): boolean {
    if (!this.#needsSnapshot || this.#core.disk.resync !== undefined) return false
    this.#core.disk.requireSnapshot({ isOnTrial: this.#isOnTrial, setAside: this.#setAside })
    this.#core.leave('histories differ: asks for a snapshot')
    return true
  }

  /**
   * Called when a synchronisation starts. The leader is about to replace everything in the local
   * history after the zxid `start`. If `start` is lower than a zxid that this member knows to be
   * committed, the leader lacks committed transactions. This check is only needed with an Apache
   * leader, because other leaders describe their history beforehand in an ANCESTRY packet.
   */
  onStart(kind: SyncKind, start: Zxid): void {
    this.#isSnapshot = kind === 'snap'
    const { committed, hasNoRecord } = this.#core.disk
    const upTo = hasNoRecord ? this.#own.last : committed
    if (this.#leaderId !== undefined || start >= upTo) return
    const acknowledged = acknowledgedOf(this.#own, this.#own)
    if (this.#isOfOtherVoters && start < acknowledged && counterOf(acknowledged) !== 0) {
      this.#refuse(LACKS, false)
      return
    }
    const what = hasNoRecord ? 'may have been' : 'was'
    this.#setAside ??= `the leader lacks what ${what} committed up to ${hex(upTo)}`
  }

  /**
   * Adds the steps that record the leader's history on disk. Call this after that history has
   * replaced the local one in memory.
   */
  addSteps(steps: Step[]): void {
    const { history } = this.#core
    const { ensembleId, recovery } = this
    history.learnPast(this.#leader?.terms ?? [])
    if (this.#setAside !== undefined) steps.unshift({ step: 'setAside', reason: this.#setAside })
    if (recovery?.epoch !== this.#own.recovery?.epoch) {
      steps.push({ step: 'lineage', lineage: { terms: history.terms, recovery } })
    }
    if (ensembleId !== this.#own.ensembleId) steps.push({ step: 'ensembleId', id: ensembleId })
  }

  /**
   * Handles a local tree whose digest differs from the leader's although the zxids match. The
   * member asks the leader for a snapshot to repair the tree, but at most once per epoch. If the
   * digests still differ after the snapshot, the leader must be computing them differently, and
   * another snapshot wouldn't help.
   */
  onWrongTree(epoch: number): void {
    // Stop assuming that the other members' disks match this one. Then, if this member becomes
    // leader before its tree is repaired, it sends snapshots to its Apache learners. After a mere
    // DIFF, their trees would differ from the leader's, and Apache keeps serving even if its digest
    // is wrong.
    this.#core.survey.doubtDisk(undefined)
    const reason = 'the tree differs from that of the leader'
    if (!this.#core.disk.repairTree(epoch, reason)) return
    this.#core.warn('asks for a snapshot', { why: reason, leader: Number(this.#decision.leader) })
    this.#core.leave(reason)
  }

  /**
   * Called when following the leader would lose acknowledged changes. Returns true if that loss is
   * allowed, and otherwise refuses the leader. An administrator (with `zk recover`) or an oracle
   * can allow the loss. It is also allowed if the leader runs Apache and a quorum of the committed
   * voters follows it, because `zk recover` can't be sent to an Apache leader.
   */
  #object(what: string, isDifferent: boolean): boolean {
    const hasForeignId = isForeign(this.#leaderId ?? NO_ID, this.#own.ensembleId)
    const isRecovered = this.#isRecovered
    const { isEstablished, peerEpoch } = this.#decision
    // To be sure that a quorum follows the leader, also compare the epoch in the votes with the
    // epoch that the leader has announced. Votes contain a leader's new epoch only after that
    // leader is established.
    const isFollowed = isEstablished && peerEpoch === BigInt(this.#epoch) && !this.#isOfOtherVoters
    const isOverruled = this.#core.options.hasOracle || (this.#leader === undefined && isFollowed)
    if (!isRecovered && (hasForeignId || !isOverruled)) return this.#refuse(what, isDifferent)
    this.#setAside ??= isRecovered ? RECOVERED : what
    return true
  }

  /** Leaves the leader, and refuses to follow it again until its epoch or history changes. */
  #refuse(what: string, isDifferent: boolean): false {
    this.#core.disk.endTrial()
    this.#core.stayOut(this.#decision, what, isDifferent)
    if (this.#isOfOtherVoters) this.#core.refuteHeard()
    this.#core.leave(what)
    return false
  }
}
