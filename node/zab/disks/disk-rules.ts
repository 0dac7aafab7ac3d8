/**
 * The rules for wrong and lost disks during one election (consensus.md "Wrong disks"): which
 * members may lead, which have a vote, and how long to wait for members that can't be reached.
 */

import { NO_VOTE, type Notification, SenderState } from '../../../lib/wire/frames/notification.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { PeerCore } from '../core.ts'
import type { ElectionResult, Vote } from '../election/vote.ts'
import { isForeignEnsemble, NO_ENSEMBLE_ID, proposedEnsembleId } from './ensemble-id.ts'
import { historyContains } from './terms.ts'
import { type DiskVerdict, lacksAcknowledgedWrites, replacesByRecovery } from './verdict.ts'

export class DiskRules {
  readonly #core: PeerCore
  #verdict: DiskVerdict
  readonly #confirming = new Set<PeerId>()
  /**
   * The voters that may not vote, because their disks are empty or have lost transactions while
   * other members hold data.
   */
  readonly #voteless = new Set<PeerId>()
  /** The votes that this member received while it wasn't allowed to vote itself. */
  readonly #overheard = new Map<PeerId, Notification>()

  constructor(core: PeerCore) {
    this.#core = core
    this.#verdict = core.judge()
  }

  get verdict(): DiskVerdict {
    return this.#verdict
  }

  /**
   * The members that have sent a disk report since this member last changed its view of who may
   * lead (`verdict`). The reports of the other members may be outdated.
   */
  get confirming(): ReadonlySet<PeerId> {
    return this.#confirming
  }

  onNewRound(): void {
    this.#verdict = this.#core.judge()
    this.#confirming.clear()
  }

  /**
   * Handles a member's disk report, and returns its effect on the election. `candidates` means that
   * the set of members that may lead has changed. `ownVote` means that a conflict between this
   * member's history and another member's has appeared or gone away.
   */
  onReport(from: PeerId, state: SenderState): 'nothing' | 'candidates' | 'ownVote' {
    const { me } = this.#core
    const former = this.#verdict
    this.#verdict = this.#core.judge()
    const isTurned = former.inConflict.has(me) !== this.#verdict.inConflict.has(me)
    if (isTurned || !isSameSet(former.unfit, this.#verdict.unfit)) {
      this.#confirming.clear()
      return isTurned ? 'ownVote' : 'candidates'
    }
    if (state === SenderState.looking) this.#confirming.add(from)
    return 'nothing'
  }

  /**
   * Returns this member's own vote. If its history conflicts with another member's, this member
   * doesn't vote for itself. Members that run Apache know nothing of the conflict, so they could
   * adopt such a vote and elect this member.
   */
  ownVote(): Vote {
    const vote = this.#core.ownVote()
    const { disk, me } = this.#core
    return this.#verdict.inConflict.has(me) || disk.isRecoverySuspended
      ? { ...vote, leader: NO_VOTE }
      : vote
  }

  /**
   * Returns the other voters' votes if this member lost its data, and may vote again only because
   * it has heard from all of them. Otherwise returns an empty list. Such a member no longer knows
   * what it has acknowledged. So in every election round, it may support a candidate only if the
   * candidate's history is at least as new as the best of these votes.
   */
  get votesForLostHistory(): readonly Vote[] {
    if (!this.#core.disk.hasHeardAll) return []
    return [...this.#overheard.values()].filter(({ leader }) => !this.#voteless.has(Number(leader)))
  }

  isFit({ leader }: Vote): boolean {
    return !this.#verdict.unfit.has(Number(leader))
  }

  /**
   * Whether the vote is for this member, although this member has stopped standing for election
   * (see `suspendRecovery` and `isTreeWrong`). Apache's members may still pass such a vote on.
   */
  isWithdrawn({ leader }: Vote): boolean {
    const { disk, me } = this.#core
    return Number(leader) === me && (disk.isRecoverySuspended || disk.isTreeWrong)
  }

  isVoteless(id: PeerId): boolean {
    return id === this.#core.me ? this.#core.disk.isBlank : this.#voteless.has(id)
  }

  /**
   * Records the vote of a member that is looking for a leader. A zxid of -1 means that the sender
   * has lost its data and may not vote (disk.md "Recovery").
   */
  hear(from: PeerId, vote: Notification): void {
    if (vote.zxid === -1n) this.#voteless.add(from)
    else this.#voteless.delete(from)
    if (!this.#core.disk.isBlank) return
    if (vote.zxid === -1n) this.#overheard.delete(from)
    else this.#overheard.set(from, vote)
  }

  /**
   * Checks whether this notification makes this member lose its right to vote. That happens if this
   * member's disk is empty and the sender has data.
   */
  loseVoteBy({ zxid }: Notification): boolean {
    if (zxid <= 0n || !this.#core.disk.seeHistory()) return false
    this.#core.note('no vote for an empty disk', {
      why: 'another voter holds transactions',
      until: 'in sync with their leader, or every voter was heard',
      override: 'a file `initialize` beside the log directory, if this member is new',
    })
    return true
  }

  /**
   * Checks whether this member may vote again because an administrator has chosen the sender's data
   * with `zk recover`. With that choice, the administrator accepts the loss of whatever this member
   * had stored before the recovery. Once the sender has entered a later epoch, this member may have
   * acknowledged new transactions and then lost them. So the choice then counts only if this disk
   * still has an ensemble id that the recovery replaces, because a learner stores the new id before
   * it acknowledges anything. A learner that has crashed in between may already have the sender's
   * history, or even the decision.
   */
  regainVoteBy(from: PeerId, { disk: chosen, leader, peerEpoch }: Notification): boolean {
    const { disk } = this.#core
    if (chosen?.recovery === undefined || Number(leader) !== from) return false
    const { epoch, replaced } = chosen.recovery
    const hasFormerId = replaced.includes(proposedEnsembleId(disk.ensembleId))
    const ownEpoch = disk.recovery?.epoch ?? 0
    const isBeforeAck = hasFormerId || (ownEpoch === epoch && disk.ensembleId === NO_ENSEMBLE_ID)
    if (peerEpoch < epoch || (peerEpoch > epoch && !isBeforeAck)) return false
    const own = this.#core.report()
    const isPrefix = historyContains(chosen.terms, own.terms, own.last) !== false
    const isCatchingUp = isBeforeAck && isPrefix && ownEpoch <= epoch
    if (!isCatchingUp && !replacesByRecovery(chosen, own)) return false
    const wasBlank = disk.isBlank
    disk.acceptLoss()
    return wasBlank && !disk.isBlank
  }

  /**
   * Lets this member vote again after it has lost transactions, provided that it has heard from
   * every other voter. Voting earlier would be unsafe. A committed transaction might survive only
   * on a member that is down, and a leader could be elected that lacks the transaction. Once every
   * voter has sent its vote, this member knows the newest history that exists. Returns the other
   * voters' votes if this member may vote again.
   */
  regainVoteByAll(): ReadonlyMap<PeerId, Notification> | undefined {
    const { disk, members, me, history, survey } = this.#core
    const isHeard = (id: PeerId): boolean =>
      id === me || this.#voteless.has(id) || this.#overheard.has(id)
    if (history.last < 0n || !members.voters.every(isHeard)) return undefined
    const lasts = [...this.#overheard.values()].map(({ zxid }) => zxid)
    // If no voter has the transactions that this member has lost, an election would certainly lose
    // acknowledged writes. In that case this member must not vote until an administrator has chosen
    // a history with `zk recover`.
    const isDecided = [...survey.reports.values()].some(each =>
      replacesByRecovery(each, this.#core.report()),
    )
    if (!isDecided && disk.hasHoleBeyond(lasts)) return undefined
    disk.hearAll()
    this.#core.note('votes without its lost history', { why: 'every other voter was heard' })
    return this.#overheard
  }

  /**
   * Decides whether to refuse an established leader without even connecting to it, so that nothing
   * is written to this member's disk. We refuse only if both this member and the leader have
   * changes that the other lacks. It isn't enough that the leader seems to lack some of our
   * changes, because the leader's notification may just be old. `DiskAdmission` decides all other
   * cases after connecting, using the leader's current state.
   */
  staysOut(ballot: Omit<ElectionResult, 'isEstablished'>): boolean {
    const { options, survey } = this.#core
    const leader = survey.reports.get(Number(ballot.leader))
    const own = this.#core.report()
    if (leader === undefined || replacesByRecovery(leader, own)) return false
    if (options.hasOracle && !isForeignEnsemble(leader.ensembleId, own.ensembleId)) return false
    if (!lacksAcknowledgedWrites(leader, own) || !lacksAcknowledgedWrites(own, leader)) return false
    this.#core.stayOut({ ...ballot, isEstablished: true }, 'the leader has another history', false)
    return true
  }

  /**
   * Returns the observers that this election should wait for. A reconfig may have turned an
   * observer into a voter while this member was down, and this member wouldn't know that yet.
   */
  awaitedObservers(): readonly PeerId[] {
    const { history, isReporting, me, members, survey } = this.#core
    if (!isReporting || !survey.standing.isStarting || history.last <= 0n) return []
    if (!members.isVoter(me)) return []
    return members.known.members.map(({ id }) => id).filter(id => !members.isVoter(id))
  }

  /** How long to wait for members that can't be reached yet, or 0 if there is no need to wait. */
  graceMs(voted: readonly PeerId[]): number {
    const { disk, isReporting, me, members, options, survey } = this.#core
    const hasAllVotes = members.voters.every(id => voted.includes(id))
    if (disk.mayHaveLostData && !hasAllVotes) return options.emptyWaitMs
    if (!isReporting || !survey.standing.isStarting) return 0
    const isStarting = (id: PeerId): boolean =>
      id === me || survey.reports.get(id)?.isStarting === true
    return voted.every(isStarting) ? options.startWaitMs : 0
  }
}

function isSameSet(a: ReadonlySet<PeerId>, b: ReadonlySet<PeerId>): boolean {
  return a.size === b.size && [...a].every(id => b.has(id))
}
