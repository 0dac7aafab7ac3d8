/**
 * What this member knows about its own disk apart from the log: epochs, identity, the last commit,
 * and whether the data can be trusted. This state changes only through methods, and those that have
 * preconditions assert them.
 */

import { invariant } from '../../../lib/base/invariant.ts'
import type { DiskReport, Lineage, RecoveryDecision } from '../../../lib/wire/disk-report.ts'
import { epochOf, NO_ZXID, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import type { LogHistory } from '../history/history.ts'
import type { DurableState, TreeFacts } from '../inputs.ts'
import type { StateSummary } from '../synchronisation/epochs.ts'
import { confirmedEnsembleId, NO_ENSEMBLE_ID } from './ensemble-id.ts'
import { truncateTerms } from './terms.ts'

/** A requirement that the next synchronisation with a leader must use a snapshot. */
export interface SnapshotRequirement {
  /**
   * If true, the member examines the snapshot first, and installs it only if it turns out to be a
   * later state of the member's own data.
   */
  readonly isOnTrial: boolean
  /**
   * The reason for saving a copy of the local data before it is replaced, or undefined if the data
   * isn't worth keeping.
   */
  readonly setAside: string | undefined
}

export const FAILS_DIGEST = 'the tree has failed its digest'

export class OwnDisk {
  readonly #history: LogHistory
  readonly #isEmptyTrusted: boolean
  /**
   * The newest epoch that this member has accepted from a leader or proposed as one. It is never
   * below `#currentEpoch`.
   */
  #acceptedEpoch = 0
  #currentEpoch = 0
  #ensembleId = NO_ENSEMBLE_ID
  #recovery: RecoveryDecision | undefined = undefined
  /**
   * The last zxid that is known to be committed. It can be beyond the end of the log only while
   * `#isIncomplete` is true.
   */
  #committed = NO_ZXID
  /** True if the disk has lost transactions that it held. */
  #isIncomplete = false
  /**
   * If the log has a gap in the middle, this is the zxid of a transaction that follows the gap. It
   * is used only while `#isIncomplete` is true.
   */
  #holeUpTo: Zxid | undefined = undefined
  /** See `DurableState.isTreeWrong`. */
  #isLoadedTreeWrong = false
  /** True if the tree has failed the digest of a leader that is known to compute it as we do. */
  #isLiveTreeWrong = false
  /** True if another voter holds transactions, so the ensemble is not new. */
  #hasSeenHistory = false
  /**
   * True if this member has heard from every other voter in this election, and so knows which of
   * them has the newest history.
   */
  #hasHeardAll = false
  /**
   * True if an administrator has run a recovery on another member, and so has accepted the loss of
   * the transactions that are missing from this disk.
   */
  #isLossAccepted = false
  #isRecoverySuspended = false
  #resync: SnapshotRequirement | undefined = undefined
  #observedEpoch: number | undefined = undefined
  /**
   * The last epoch in which this member fetched a snapshot because its tree differed from the
   * leader's.
   */
  #repairedEpoch = -1

  /** `ZabOptions` explains `isEmptyTrusted`. */
  constructor(history: LogHistory, isEmptyTrusted: boolean) {
    this.#history = history
    this.#isEmptyTrusted = isEmptyTrusted
  }

  get acceptedEpoch(): number {
    return this.#acceptedEpoch
  }

  get currentEpoch(): number {
    return this.#currentEpoch
  }

  /** The id of the ensemble that the data belongs to, or 0 if it is unknown. */
  get ensembleId(): bigint {
    return this.#ensembleId
  }

  get recovery(): RecoveryDecision | undefined {
    return this.#recovery
  }

  /**
   * Whether an administrator has chosen this member's data with `zk recover`, and no leader has
   * been established with that data yet.
   */
  get isChosen(): boolean {
    return this.#recovery?.epoch === this.#currentEpoch
  }

  /**
   * Whether the recovery that chose this member's data is on hold until an administrator decides
   * again (see `suspendRecovery`).
   */
  get isRecoverySuspended(): boolean {
    return this.#isRecoverySuspended && this.isChosen
  }

  /** The zxid up to which all transactions are known to be committed. */
  get committed(): Zxid {
    return this.#committed
  }

  get resync(): SnapshotRequirement | undefined {
    if (!this.#isLoadedTreeWrong) return this.#resync
    return { isOnTrial: this.#resync?.isOnTrial ?? false, setAside: FAILS_DIGEST }
  }

  /**
   * Whether the tree has failed its digest. The member then never stands for election, because its
   * tree could win a tie. Its log still shows what it has acknowledged, so it keeps its vote, and
   * gives it only to a history that is at least as new. A shorter one passes its digest too.
   */
  get isTreeWrong(): boolean {
    return this.#isLoadedTreeWrong || this.#isLiveTreeWrong
  }

  /** Whether a start from the present files would fail the digest (see the step `acceptTree`). */
  get isLoadedTreeWrong(): boolean {
    return this.#isLoadedTreeWrong
  }

  /**
   * The epoch in which this member may act only as an observer, if any. It is set if the
   * established leader's epoch is lower than an epoch that this member has already accepted from
   * another leader.
   */
  get observedEpoch(): number | undefined {
    return this.#observedEpoch
  }

  /**
   * True if the disk stores neither an ensemble id nor a committed zxid. That is the case for a new
   * disk, and for files in Apache's format. We must then assume that the disk may have lost
   * transactions, and that every transaction on it may have been committed.
   */
  get hasNoRecord(): boolean {
    return this.#ensembleId === NO_ENSEMBLE_ID && this.#committed === NO_ZXID
  }

  /**
   * Whether the disk has no transaction and was never synchronised with a leader. A current epoch
   * above 0 normally proves that it was synchronised. But that epoch is ignored if the disk stores
   * neither an ensemble id nor a committed zxid (`hasNoRecord`). In that case, the transaction log
   * may have been deleted while the epoch files remained.
   */
  get #isEmpty(): boolean {
    return this.#history.last === 0n && (this.#currentEpoch === 0 || this.hasNoRecord)
  }

  /**
   * Whether the disk is empty although no administrator has marked it as new (`initialize`). Such a
   * disk may be the replacement for one that held data.
   */
  get isUnprovenEmpty(): boolean {
    return this.#isEmpty && !this.#isEmptyTrusted
  }

  /**
   * Whether this disk may have lost data. A voter that this member hasn't heard from yet might
   * still have that data.
   */
  get mayHaveLostData(): boolean {
    return (this.#isEmpty || this.hasNoRecord) && !this.#hasHeardAll && !this.#isLossAccepted
  }

  /**
   * Whether this member's disk seems to have been replaced: it is empty and not marked as new,
   * although another voter holds transactions. Such a member may help to elect a member that has
   * data, but must not become the leader itself.
   */
  get isReplaced(): boolean {
    return this.#hasSeenHistory && this.isUnprovenEmpty
  }

  /**
   * True if this member must not vote, because it has lost some or all of its data. Its vote could
   * help to elect a leader that lacks transactions which this member acknowledged before the loss.
   * The member may vote again after a leader has synchronised it, after it has heard from every
   * other voter, or after a recovery.
   */
  get isBlank(): boolean {
    if (this.#history.last === -1n) return true
    if (this.#hasHeardAll || this.#isLossAccepted) return false
    return this.#isIncomplete || this.isReplaced
  }

  /**
   * Whether this member has lost data, and may vote only because it has since heard from every
   * other voter.
   */
  get hasHeardAll(): boolean {
    return this.#hasHeardAll
  }

  /**
   * The current epoch that this member reports to others. If the log has lost transactions, the
   * currentEpoch file may name an epoch that the log no longer reaches. In that case, the member
   * reports the epoch of its last logged transaction instead.
   */
  get statedEpoch(): number {
    const isLost = this.#isIncomplete || this.isUnprovenEmpty
    return isLost ? epochOf(this.#history.last) : this.#currentEpoch
  }

  /** The last zxid that this member reports to others. It is -1 while this member may not vote. */
  get statedLast(): Zxid {
    return this.isBlank ? zxid(-1n) : this.#history.last
  }

  /**
   * Returns how far this member's history reaches, as it tells a leader with its promise. The
   * leader must know that even if it is to send a snapshot, or it might lack writes that only this
   * voter has. But only the zxid 0 makes an Apache leader send a snapshot (`canAskForSnapshot` is
   * false). Data that is on trial may be superseded, and must not make the leader step down.
   */
  statedInPromise(canAskForSnapshot: boolean): StateSummary {
    const { resync } = this
    const isHidden = resync !== undefined && (resync.isOnTrial || !canAskForSnapshot)
    return {
      currentEpoch: resync?.isOnTrial === true ? 0 : this.statedEpoch,
      lastZxid: isHidden && !this.isBlank ? NO_ZXID : this.statedLast,
    }
  }

  /**
   * Checks whether this member's log has a gap that no other member can fill, because the other
   * members' logs all end too early. `lasts` holds the last zxid of each other member.
   */
  hasHoleBeyond(lasts: readonly Zxid[]): boolean {
    const upTo = this.#holeUpTo
    return this.#isIncomplete && upTo !== undefined && lasts.every(last => last < upTo)
  }

  /** Returns the recent epochs of the history up to `last`, together with its last recovery. */
  lineage(last: Zxid): Lineage {
    return { terms: truncateTerms(this.#history.terms, last), recovery: this.#recovery }
  }

  /**
   * Builds the report that describes this member's disk. The report's `lastWrite` is the zxid of
   * the last change to a znode. If the log has transactions that haven't been applied to the tree
   * yet, we assume that they change znodes.
   */
  report(tree: TreeFacts): Omit<DiskReport, 'differsFrom' | 'isStarting' | 'staysOut'> {
    const { last, terms } = this.#history
    // Some transactions are known to be committed even if no file says so. A standalone server
    // (epoch 0) commits whatever it logs. In an ensemble, everything before the log's last epoch is
    // committed, because a leader commits the earlier epochs before it proposes anything.
    const proven = epochOf(last) === 0 ? last : (terms.at(-2)?.last ?? NO_ZXID)
    const committed = proven > this.#committed ? proven : this.#committed
    return {
      ensembleId: this.#ensembleId,
      acceptedEpoch: this.#acceptedEpoch,
      last,
      committed: committed < last ? committed : last,
      lastWrite: tree.lastZxid < last || tree.lastWrite > last ? last : tree.lastWrite,
      lastWriteMs: tree.lastWriteMs,
      znodes: tree.znodes,
      terms,
      recovery: this.#recovery,
    }
  }

  // -------------------------------------------------------------------------------- transitions

  /** Loads the stored epochs and history from `state`, before the member begins a new role. */
  load(state: DurableState): void {
    const { committed = NO_ZXID, delivered, lineage, recent } = state
    this.#acceptedEpoch = state.acceptedEpoch
    this.#currentEpoch = state.currentEpoch
    this.#ensembleId = state.ensembleId ?? this.#ensembleId
    this.#isIncomplete = state.isIncomplete ?? false
    this.#holeUpTo = this.#isIncomplete ? (state.holeUpTo ?? this.#holeUpTo) : undefined
    this.#isLoadedTreeWrong = state.isTreeWrong ?? false
    this.#recovery = lineage?.recovery
    if (committed > this.#committed) this.#committed = committed
    if (recent === undefined) {
      this.#history.settle(state.lastLogged, delivered)
    } else {
      this.#history.load(recent.base, recent.entries, delivered)
      this.#history.learnPast(lineage?.terms ?? [])
    }
    invariant(this.#acceptedEpoch >= this.#currentEpoch, 'an epoch is accepted before it begins')
  }

  beginElection(): void {
    this.#hasHeardAll = false
  }

  /**
   * Records that another voter holds transactions, so the ensemble isn't new. If this member's disk
   * is empty, that may show that the member has lost its data. Returns true if the member may no
   * longer vote as a result.
   */
  seeHistory(): boolean {
    const wasBlank = this.isBlank
    this.#hasSeenHistory = true
    return this.isBlank && !wasBlank
  }

  /**
   * Records that this member has heard the last zxid of every other voter. It then knows which
   * voter has the newest history.
   */
  hearAll(): void {
    invariant(this.isBlank, 'only a member without a vote waits for all voters')
    this.#hasHeardAll = true
  }

  /**
   * Records that an administrator, by running a recovery, has accepted that this disk has lost
   * transactions. The record is cleared when a leader has synchronised this member.
   */
  acceptLoss(): void {
    this.#isLossAccepted = true
  }

  /** Records that this member has accepted `epoch`, and that the file acceptedEpoch is durable. */
  accept(epoch: number): void {
    invariant(epoch > this.#acceptedEpoch, 'a member promises each epoch once', () => ({ epoch }))
    this.#acceptedEpoch = epoch
  }

  /**
   * Records that this disk durably has the history of the leader of `epoch`, which may be this
   * member.
   */
  enter(epoch: number, ensembleId: bigint, recovery: RecoveryDecision | undefined): void {
    invariant(epoch <= this.#acceptedEpoch, 'an epoch is accepted before it begins')
    const isAnotherHistory = this.resync !== undefined || ensembleId !== this.#ensembleId
    if (isAnotherHistory || this.#committed > this.#history.last) this.#committed = NO_ZXID
    this.#currentEpoch = epoch
    this.#ensembleId = ensembleId
    this.#recovery = recovery
    this.#isIncomplete = false
    this.#isLossAccepted = false
    this.#isLoadedTreeWrong = false
    this.#isLiveTreeWrong = false
    this.#resync = undefined
  }

  /**
   * Records that an administrator has chosen this member's history with a recovery. This method
   * doesn't update the accepted and current epochs. The next call of `load` does that.
   */
  recover(ensembleId: bigint, recovery: RecoveryDecision): void {
    invariant(recovery.epoch > this.#acceptedEpoch, 'a recovery takes an epoch of its own')
    if (this.#committed > this.#history.last) this.#committed = this.#history.last
    this.#ensembleId = ensembleId
    this.#isLiveTreeWrong = false
    this.#resync = undefined
    this.#observedEpoch = undefined
    this.#isRecoverySuspended = false
  }

  /**
   * Suspends a recovery that chose this member's data. This is needed if Apache members have kept
   * serving without that data. The recovery gave this member a high epoch, so it would win the
   * Apache members' next election and undo their writes. To prevent that, this member doesn't stand
   * for election until an administrator decides again.
   */
  suspendRecovery(): void {
    invariant(this.isChosen, 'only a recovery that waits for its quorum is suspended')
    this.#isRecoverySuspended = true
  }

  /**
   * Marks the ensemble id as final, because a leader with this id has a quorum. Returns true if the
   * id wasn't final before.
   */
  confirmIdentity(): boolean {
    const former = this.#ensembleId
    this.#ensembleId = confirmedEnsembleId(former)
    return this.#ensembleId !== former
  }

  /**
   * Records that all transactions up to `delivered` are committed. Call this only under an
   * established leader. Returns whether `committed` has advanced.
   */
  commit(delivered: Zxid): boolean {
    invariant(delivered <= this.#history.last, 'a commit is in the log')
    if (delivered <= this.#committed) return false
    this.#committed = delivered
    return true
  }

  /**
   * Requires the next synchronisation to use a snapshot. If `setAside` is given, a copy of the
   * local data is saved first, even if a later call omits `setAside`. These requirements last until
   * the data is replaced, or until `endTrial` cancels them.
   */
  requireSnapshot({ isOnTrial, setAside }: SnapshotRequirement): void {
    this.#resync = { isOnTrial, setAside: this.#resync?.setAside ?? setAside }
  }

  /**
   * Cancels the request for a snapshot if `isOnTrial` is set, which means that the snapshot would
   * have been examined before it was installed. The local data stays as it is. Call this when this
   * member leaves the leader that would have sent the snapshot.
   */
  endTrial(): void {
    if (this.#resync?.isOnTrial === true) this.#resync = undefined
  }

  /**
   * Requests a snapshot to repair the tree. Unless it is certain that the tree is wrong, that is
   * done only once in an epoch. Returns whether a snapshot is requested.
   */
  repairTree(epoch: number, reason: string, isCertain: boolean): boolean {
    if (this.#repairedEpoch === epoch && !isCertain) return false
    this.#isLiveTreeWrong = isCertain
    this.#repairedEpoch = epoch
    this.requireSnapshot({ isOnTrial: false, setAside: reason })
    return true
  }

  /**
   * Records that the leader's epoch, `epoch`, is lower than the epoch that this member has
   * accepted. This member may then act only as an observer. Pass undefined once the leader's epoch
   * is high enough for this member to vote again.
   */
  observe(epoch: number | undefined): void {
    invariant((epoch ?? -1) < this.#acceptedEpoch, 'a voter observes only below its promise')
    this.#observedEpoch = epoch
  }
}
