/**
 * Decides what a learner does with its data when it meets its leader. It can build on its data,
 * replace the data with a snapshot, or refuse to join and leave the data untouched
 * (consensus.md "Wrong disks"). Usually it is enough to compare the terms of the two disks, which
 * are their ranges of transactions per epoch (`terms.ts`). Otherwise the learner compares the
 * checksum of one transaction, and examines the leader's snapshot.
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
    // The election preferred this leader because of what its disk holds, although its epoch and
    // zxid are lower than ours. It would step down if we reported our newer history, so ask for a
    // snapshot instead.
    if (leader !== undefined && !decision.isEstablished && isAhead(own, elected)) {
      const isSuperseded = lacksAcknowledged(this.#own, leader) || replaces(leader, this.#own)
      if (isSuperseded) disk.requireSnapshot({ isOnTrial: true, setAside: undefined })
    }
    this.#setAside = disk.resync?.setAside
    this.#isOnTrial = disk.resync?.isOnTrial === true
  }

  /**
   * The ensemble id that the data will have after the synchronisation. If the leader has no id,
   * this member can't be sure that its own id is still the ensemble's, so it no longer marks that
   * id as final. It keeps the id as a provisional one, so that the next leader doesn't have to
   * choose a new id.
   */
  get ensembleId(): bigint {
    const { ensembleId } = this.#own
    if (this.#leaderId !== undefined && this.hasLeaderId) return this.#leaderId
    if (this.#leaderId === undefined && !this.#isSnapshot) return ensembleId
    return this.#setAside === undefined ? proposedId(ensembleId) : NO_ID
  }

  /** Whether the leader has an ensemble id. Only such a leader can make this member's id final. */
  get hasLeaderId(): boolean {
    return (this.#leaderId ?? NO_ID) !== NO_ID
  }

  /**
   * The most recent recovery (`zk recover`) that this member's history will include after the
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
   * Handles a leader whose epoch is lower than one that this member promised to another leader. If
   * the leader has a quorum, this member joins it as an observer. It then serves clients, but its
   * acks do not count until the next epoch, because the other leader may rely on its promise.
   * Returns whether to continue on this link.
   */
  mayObserve(epoch: number): boolean {
    const { disk, isObserver, survey } = this.#core
    const { acceptedEpoch, currentEpoch, observedEpoch, resync } = disk
    if (!this.#decision.isEstablished || epoch > EPOCH_MAX) {
      this.#core.leave(`epoch ${epoch} of the leader is below ${acceptedEpoch}, accepted before`)
      return false
    }
    if (epoch < currentEpoch && resync === undefined) {
      // This disk's epoch is higher than the leader's, although a quorum follows that leader. So no
      // quorum of this ensemble can ever have entered the disk's epoch.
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
    // If this member has asked for a snapshot, the zxid in the packet isn't a common point, because
    // the member hasn't told the leader where its log really ends.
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
   * Whether the leader is an Apache member that was elected by different voters than this member's
   * committed ones. If those voters result from reconfigs, that leader holds every acknowledged
   * change.
   */
  get #isOfOtherVoters(): boolean {
    const { members, survey } = this.#core
    return members.hasUnprovenVoters && !survey.reports.has(Number(this.#decision.leader))
  }

  /** Whether a snapshot may replace the local tree. */
  mayInstall(continues: Extract<Input, { on: 'snapshot' }>['continues']): boolean {
    const { ensembleId, last, terms, znodes } = this.#own
    // The two trees may differ just because this member's log ends with transactions that the
    // leader lacks. `isPrefix` rules that explanation out.
    const isPrefix = contains(this.#leader?.terms ?? [], terms, last) !== false
    const isHeld = holdsLastWrite(this.#leader, this.#own)
    if (znodes === 0 || (isHeld && !(continues === 'no' && isPrefix))) return true
    if (this.#isRecovered) return this.#object(DIFFERS, true)
    if (this.#isOfOtherVoters) {
      if (continues === 'behind') return this.#refuse(LACKS, false)
      // Save a copy of the local data if the leader's voters don't come from a reconfig. We then
      // have no proof that the leader has all our changes, because comparing the trees only checks
      // a sample.
      if (counterOf(this.#core.members.committed.version as Zxid) === 0) this.#setAside ??= UNPROVEN
    }
    const isOurs = isSameEnsemble(this.#leaderId ?? NO_ID, ensembleId)
    const hasForeignId = isForeign(this.#leaderId ?? NO_ID, ensembleId)
    const isRepair = this.#core.disk.resync?.isOnTrial === false
    if (!isRepair && (continues === 'no' || (hasForeignId && continues !== 'yes'))) {
      return this.#object(DIFFERS, true)
    }
    // The snapshot has none of our znodes. Either it is from another ensemble, or clients have
    // deleted everything. Only the ensemble id shows which.
    if (continues === 'unrelated' && !isOurs) {
      this.#setAside ??= 'the leader has none of the znodes here'
    } else if (continues === 'no' || continues === 'unclear') this.#setAside ??= DIFFERS
    else if (this.#isOnTrial) this.#setAside ??= UNPROVEN
    return true
  }

  /**
   * If a DIFF or TRUNC would start from a transaction that the leader doesn't have, leaves the
   * leader in order to ask for a snapshot. Returns whether it did so.
   */
  asksForSnapshot(): boolean {
    if (!this.#needsSnapshot || this.#core.disk.resync !== undefined) return false
    this.#core.disk.requireSnapshot({ isOnTrial: this.#isOnTrial, setAside: this.#setAside })
    this.#core.leave('histories differ: asks for a snapshot')
    return true
  }

  /**
   * Called when the leader is about to replace the local history after `start`. An Apache leader
   * sends no ANCESTRY packet, so `start` is our only way to notice that it lacks transactions that
   * this member knows to be committed.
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
   * Adds the steps that record the new history on disk, after it has replaced the local one in
   * memory.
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
   * Handles a local tree that differs from the leader's although the zxids match. A snapshot
   * repairs that, at most once per epoch. If the digests still differ after the snapshot, the
   * leader must be computing them differently, and another snapshot wouldn't help.
   */
  onWrongTree(epoch: number): void {
    // If this member is elected before its tree is repaired, it must send snapshots to its Apache
    // learners. So stop assuming that their disks match ours. A DIFF would leave Apache learners
    // with a tree that differs from this member's, and they keep serving even when their digest
    // differs.
    this.#core.survey.doubtDisk(undefined)
    const reason = 'the tree differs from that of the leader'
    if (!this.#core.disk.repairTree(epoch, reason)) return
    this.#core.warn('asks for a snapshot', { why: reason, leader: Number(this.#decision.leader) })
    this.#core.leave(reason)
  }

  /**
   * Called when the leader's history would drop acknowledged changes. Returns true only if an
   * administrator or an oracle has allowed that. It also counts as allowed if a quorum of the
   * committed voters follows an Apache leader, because `zk recover` can't be sent to such a leader.
   */
  #object(what: string, isDifferent: boolean): boolean {
    const hasForeignId = isForeign(this.#leaderId ?? NO_ID, this.#own.ensembleId)
    const isRecovered = this.#isRecovered
    const { isEstablished, peerEpoch } = this.#decision
    // Check the epoch in the votes too. They name the leader's new epoch only once that leader is
    // established, so a match shows that a quorum follows it.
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
