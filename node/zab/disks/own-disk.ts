/**
 * What this member knows about its own disk apart from the log: epochs, identity, the last commit,
 * and whether the data can be trusted. This state changes only through methods, and those that have
 * preconditions assert them.
 */
import { invariant } from '../../../lib/base/invariant.ts'
import type { DiskReport, Lineage, Recovery } from '../../../lib/wire/disk-report.ts'
import { epochOf, NO_ZXID, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import type { History } from '../history.ts'
import type { DurableState, TreeFacts } from '../inputs.ts'
import { confirmedId, NO_ID } from './ensemble-id.ts'
import { endingAt } from './terms.ts'

/** Records that the next synchronisation must use a snapshot. */
export interface Resync {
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

export class OwnDisk {
  readonly #history: History
  readonly #isEmptyTrusted: boolean
  /** The last promised epoch, which is never below `#currentEpoch`. */
  #acceptedEpoch = 0
  #currentEpoch = 0
  #ensembleId = NO_ID
  #recovery: Recovery | undefined = undefined
  /** The last known commit. It is beyond the end of the log only while the disk is incomplete. */
  #committed = NO_ZXID
  /** True if the disk has lost transactions that it held. */
  #isIncomplete = false
  /**
   * If transactions are missing from the middle of the log, the zxid of a transaction after them.
   * It is used only while `#isIncomplete` is true.
   */
  #holeUpTo: Zxid | undefined = undefined
  /** True if another voter holds transactions, so the ensemble is not new. */
  #hasSeenHistory = false
  /**
   * True if every other voter was heard in this election, so this member knows which of them has
   * the newest history.
   */
  #hasHeardAll = false
  /**
   * True if an administrator has run a recovery on another member, and so has accepted the loss of
   * the transactions that are missing here.
   */
  #isLossAccepted = false
  #isRecoverySuspended = false
  #resync: Resync | undefined = undefined
  #observedEpoch: number | undefined = undefined
  /**
   * The last epoch in which this member fetched a snapshot because its tree differed from the
   * leader's.
   */
  #repairedEpoch = -1

  /** `ZabOptions` explains `isEmptyTrusted`. */
  constructor(history: History, isEmptyTrusted: boolean) {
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

  get recovery(): Recovery | undefined {
    return this.#recovery
  }

  /**
   * Whether an administrator has chosen this member's data with `zk recover`, and no leader has
   * been established with that data yet.
   */
  get isChosen(): boolean {
    return this.#recovery?.epoch === this.#currentEpoch
  }

  /** Whether a recovery waits for a new decision of an administrator (`suspendRecovery`). */
  get isRecoverySuspended(): boolean {
    return this.#isRecoverySuspended && this.isChosen
  }

  /** The zxid up to which all transactions are known to be committed. */
  get committed(): Zxid {
    return this.#committed
  }

  get resync(): Resync | undefined {
    return this.#resync
  }

  /**
   * The epoch in which this member may only observe, if any. It is set if the established leader's
   * epoch is lower than one that this member has promised to another leader.
   */
  get observedEpoch(): number | undefined {
    return this.#observedEpoch
  }

  /**
   * Whether the disk has no record of what it held before, because it is new or its files are in
   * Apache's format. We must then assume that it may have lost transactions, and that every
   * transaction on it may have been committed.
   */
  get hasNoRecord(): boolean {
    return this.#ensembleId === NO_ID && this.#committed === NO_ZXID
  }

  /**
   * Whether the disk has no transaction and was never synchronised with a leader. If `hasNoRecord`
   * is true, the epoch files prove nothing, because the transaction log may have been deleted while
   * they stayed.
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
   * Whether this disk may have lost data that another voter still holds, although that voter can't
   * be reached yet.
   */
  get mayHaveLostData(): boolean {
    return (this.#isEmpty || this.hasNoRecord) && !this.#hasHeardAll && !this.#isLossAccepted
  }

  /**
   * Whether the disk was evidently replaced. Such a member may help to elect a member that has
   * data, but must not become the leader itself.
   */
  get isReplaced(): boolean {
    return this.#hasSeenHistory && this.isUnprovenEmpty
  }

  /**
   * Whether this member may not vote, because its disk was lost or replaced, in whole or in part. A
   * quorum that includes this member could elect a leader without transactions that the former disk
   * had acknowledged. The member may vote again once a leader has synchronised it, once it has
   * heard from every other voter, or after a recovery.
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
   * epoch files may be newer than the log, so the epoch of the last transaction is used.
   */
  get statedEpoch(): number {
    const isLost = this.#isIncomplete || this.isUnprovenEmpty
    return isLost ? epochOf(this.#history.last) : this.#currentEpoch
  }

  /** The last zxid that this member reports to others, which is -1 if it has no vote. */
  get statedLast(): Zxid {
    return this.isBlank ? zxid(-1n) : this.#history.last
  }

  /**
   * Whether transactions are missing from the middle of this member's log, and no other member's
   * log reaches far enough to supply them. `lasts` are the last zxids of the other members.
   */
  hasHoleBeyond(lasts: readonly Zxid[]): boolean {
    const upTo = this.#holeUpTo
    return this.#isIncomplete && upTo !== undefined && lasts.every(last => last < upTo)
  }

  /** The lineage of the history up to `last`. */
  lineage(last: Zxid): Lineage {
    return { terms: endingAt(this.#history.terms, last), recovery: this.#recovery }
  }

  /**
   * Builds the disk report. Logged transactions that haven't been applied to the tree yet are
   * assumed to change znodes.
   */
  report(tree: TreeFacts): Omit<DiskReport, 'differsFrom' | 'isStarting' | 'staysOut'> {
    const { last, terms } = this.#history
    // Some transactions are known to be committed even if no file says so. A standalone server
    // commits whatever it logs, and a leader commits all earlier epochs before it proposes anything
    // in its own.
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

  /** Takes over the state of disk and memory before a role begins. */
  load(state: DurableState): void {
    const { committed = NO_ZXID, delivered, lineage, recent } = state
    this.#acceptedEpoch = state.acceptedEpoch
    this.#currentEpoch = state.currentEpoch
    this.#ensembleId = state.ensembleId ?? this.#ensembleId
    this.#isIncomplete = state.isIncomplete ?? false
    this.#holeUpTo = this.#isIncomplete ? (state.holeUpTo ?? this.#holeUpTo) : undefined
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
   * Records that another voter holds transactions. Returns whether this member loses its vote as a
   * result.
   */
  seeHistory(): boolean {
    const wasBlank = this.isBlank
    this.#hasSeenHistory = true
    return this.isBlank && !wasBlank
  }

  /**
   * Records that every other voter has reported the end of its log, so no better history can
   * appear.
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
  enter(epoch: number, ensembleId: bigint, recovery: Recovery | undefined): void {
    invariant(epoch <= this.#acceptedEpoch, 'an epoch is accepted before it begins')
    const isAnotherHistory = this.#resync !== undefined || ensembleId !== this.#ensembleId
    if (isAnotherHistory || this.#committed > this.#history.last) this.#committed = NO_ZXID
    this.#currentEpoch = epoch
    this.#ensembleId = ensembleId
    this.#recovery = recovery
    this.#isIncomplete = false
    this.#isLossAccepted = false
    this.#resync = undefined
  }

  /**
   * Records that an administrator has accepted this history as it is. The accepted and current
   * epochs are updated by the next `load`.
   */
  recover(ensembleId: bigint, recovery: Recovery): void {
    invariant(recovery.epoch > this.#acceptedEpoch, 'a recovery takes an epoch of its own')
    if (this.#committed > this.#history.last) this.#committed = this.#history.last
    this.#ensembleId = ensembleId
    this.#resync = undefined
    this.#observedEpoch = undefined
    this.#isRecoverySuspended = false
  }

  /**
   * Suspends a recovery that chose this member's data, because Apache members have kept serving
   * without that data. The recovery gave this member a high epoch, so it would win their next
   * election and undo their writes. So it isn't a candidate until an administrator decides again.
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
    this.#ensembleId = confirmedId(former)
    return this.#ensembleId !== former
  }

  /**
   * Records that everything an established leader has delivered is committed. Returns whether the
   * commit point has advanced.
   */
  commit(delivered: Zxid): boolean {
    invariant(delivered <= this.#history.last, 'a commit is in the log')
    if (delivered <= this.#committed) return false
    this.#committed = delivered
    return true
  }

  /**
   * Requires a snapshot at the next synchronisation. Once any call has asked for the data to be set
   * aside, later calls keep that request. It ends when the data is replaced, or when `endTrial`
   * cancels the snapshot.
   */
  requireSnapshot({ isOnTrial, setAside }: Resync): void {
    this.#resync = { isOnTrial, setAside: this.#resync?.setAside ?? setAside }
  }

  /**
   * Cancels the request to examine the leader's snapshot, because this member is leaving that
   * leader. The local data stays as it is.
   */
  endTrial(): void {
    if (this.#resync?.isOnTrial === true) this.#resync = undefined
  }

  /**
   * Requests a snapshot to repair the tree. Returns false if that has already been done in this
   * epoch.
   */
  repairTree(epoch: number, reason: string): boolean {
    if (this.#repairedEpoch === epoch) return false
    this.#repairedEpoch = epoch
    this.requireSnapshot({ isOnTrial: false, setAside: reason })
    return true
  }

  /**
   * Records the epoch in which this member can only observe. Pass undefined once the leader's epoch
   * is high enough for this member to vote again.
   */
  observe(epoch: number | undefined): void {
    invariant((epoch ?? -1) < this.#acceptedEpoch, 'a voter observes only below its promise')
    this.#observedEpoch = epoch
  }
}
