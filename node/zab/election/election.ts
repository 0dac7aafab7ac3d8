/**
 * Runs one member's side of the fast leader election, while that member is looking for a leader
 * (quorum.md "Fast leader election").
 */
import { invariant } from '../../../lib/base/invariant.ts'
import {
  type LeaderContactReport,
  NO_LEADER_CONTACT_REPORT,
  NO_VOTE,
  type Notification,
  SenderState,
} from '../../../lib/wire/frames/notification.ts'
import { hex, type PeerId } from '../../../lib/wire/ids.ts'
import { isQuorum, isQuorumOfAll, loneVoterRule } from '../../../lib/wire/quorum-rule.ts'
import type { PeerCore } from '../core.ts'
import { DiskRules } from '../disks/disk-rules.ts'
import { confirmedEnsembleId, isSameEnsemble, NO_ENSEMBLE_ID } from '../disks/ensemble-id.ts'
import { haveCommonTerm } from '../disks/terms.ts'
import { AlarmName } from '../inputs.ts'
import { Oracle } from '../membership/oracle.ts'
import { CandidateFilter } from './candidates.ts'
import { adminQuestionOf, type ElectionStatus, statusFacts } from './no-leader.ts'
import type { ElectionResult, Vote } from './vote.ts'

/** The last notification of a member. */
interface Ballot extends Vote {
  readonly state: SenderState
  readonly version: number
  readonly ensembleId: bigint
  readonly stance?: LeaderContactReport | undefined
}

/** Compares two votes by epoch, then by zxid, and then by id. Weights are ignored. */
function compareVotes(a: Vote, b: Vote): number {
  if (a.peerEpoch !== b.peerEpoch) return a.peerEpoch > b.peerEpoch ? 1 : -1
  if (a.zxid !== b.zxid) return a.zxid > b.zxid ? 1 : -1
  return a.leader === b.leader ? 0 : a.leader > b.leader ? 1 : -1
}

/**
 * Whether two ballots support the same leader, so that they count towards the same quorum
 * (quorum.md "Election rounds").
 */
function agrees(a: Ballot, b: Ballot): boolean {
  if (a.state === SenderState.looking || b.state === SenderState.looking) {
    return a.round === b.round && compareVotes(a, b) === 0
  }
  // Both senders already follow or lead. Don't require their zxids and rounds to be equal, because
  // they may remember different values for the same leader (ZOOKEEPER-1732, 1805).
  if (a.leader !== b.leader) return false
  return (a.version === 0) !== (b.version === 0) || a.peerEpoch === b.peerEpoch
}

/**
 * A member that finds no leader logs the reason after it has resent its vote 5 times, which takes a
 * few seconds. It repeats the message after every 15 further resends, which take half a minute.
 */
const FIRST_REMINDER_RESEND = 5
const REMINDER_RESENDS = 15
/**
 * How many times the member resends its vote before it may ask an administrator for a decision.
 * Early in an election, the members' reports about their disks date from different moments.
 * Together they may suggest a conflict that doesn't exist, so the member waits for newer reports.
 */
const QUESTION_RESEND = 3
/**
 * A voter that hasn't been heard from counts as absent only after the `notify` timer has fired this
 * many times. Before that, its messages may just be delayed by a long distance.
 */
const HEARD_RESEND = 2
/**
 * How many of one peer's votes are answered between two firings of the `notify` timer. An answer is
 * a vote too, so two members can answer each other without end: a voter answers every vote of an
 * observer, and the observer answers every vote from an earlier round than its own.
 */
const ANSWERS_MAX = 8

export class Election {
  readonly #core: PeerCore
  readonly #unreachable: ReadonlySet<PeerId>
  readonly #received = new Map<PeerId, Ballot>()
  /**
   * The ballots of members that already follow or lead. They count regardless of their election
   * round.
   */
  readonly #established = new Map<PeerId, Ballot>()
  /** The state that each member last reported in this election. */
  readonly #heard = new Map<PeerId, SenderState>()
  /** The voters whose last notification names no candidate. */
  readonly #abstaining = new Set<PeerId>()
  /** The peers whose return has restarted the `notify` timer. */
  readonly #returned = new Set<PeerId>()
  readonly #answerCounts = new Map<PeerId, number>()
  readonly #disks: DiskRules
  #resends = 0
  #proposal: Vote
  #intervalMs: number
  #isWaiting = false
  /**
   * The length of the running wait for late members (`DiskRules.graceMs`), or 0. That wait goes on
   * if the quorum falls apart. Otherwise a member that keeps beginning new rounds would prolong it
   * forever, as an observer does that doesn't know of the reconfig which promotes it.
   */
  #runningGraceMs = 0
  /** How long this election has been running. It is updated each time the `notify` timer fires. */
  #elapsedMs = 0
  readonly #candidates: CandidateFilter
  #decided: ElectionResult | undefined = undefined
  readonly #oracle: Oracle

  constructor(core: PeerCore, unreachable: ReadonlySet<PeerId>) {
    this.#core = core
    this.#unreachable = unreachable
    this.#disks = new DiskRules(core)
    this.#candidates = new CandidateFilter(core)
    this.#proposal = core.ownVote()
    this.#intervalMs = core.options.minNotificationMs
    this.#oracle = new Oracle(core)
  }

  /** The outcome, once there is one. */
  get decided(): ElectionResult | undefined {
    return this.#decided
  }

  start(): void {
    invariant(this.#decided === undefined, 'an election is decided once')
    this.#core.voting.nextRound()
    this.#received.clear()
    this.#established.clear()
    this.#intervalMs = this.#core.options.minNotificationMs
    this.#disks.onNewRound()
    this.#reviewCandidates()
    this.#propose(this.#ownVote(), 'own vote')
    this.#core.emit({ do: 'setAlarm', name: AlarmName.notify, afterMs: this.#intervalMs })
    if (this.#core.disk.isBlank) this.#helpTheBest()
    else this.#evaluate()
  }

  onAlarm(name: AlarmName): void {
    if (name === AlarmName.finalize) {
      if (this.#isWaiting) this.#elect()
      this.#runningGraceMs = 0
    }
    if (name !== AlarmName.notify) return
    this.#elapsedMs += this.#intervalMs
    this.#answerCounts.clear()
    if (this.#readmit()) {
      this.start()
      return
    }
    this.#notifyAll()
    this.#core.contacts.onVoteRepeated()
    if (++this.#resends >= QUESTION_RESEND) this.#explain()
    if (this.#reviewCandidates()) this.#voteAgain(this.#ownVote(), 'other candidates')
    const { maxNotificationMs, minNotificationMs } = this.#core.options
    const leftMs = Math.max(this.#candidates.readmitAtMs - this.#elapsedMs, 2 * minNotificationMs)
    this.#intervalMs = Math.min(this.#intervalMs * 2, maxNotificationMs, leftMs)
    this.#core.emit({ do: 'setAlarm', name: AlarmName.notify, afterMs: this.#intervalMs })
    // Evaluate the votes again, because the reachable voters have had time to answer by now.
    this.#evaluate()
    if (this.#decided !== undefined) return
    if (!this.#isWaiting && !this.#joinInNeed()) this.#oracle.ask()
  }

  /** Counts an answer to a vote of `peer`. Returns false if the answer must not be sent. */
  allowAnswerTo(peer: PeerId): boolean {
    const count = (this.#answerCounts.get(peer) ?? 0) + 1
    this.#answerCounts.set(peer, count)
    return count <= ANSWERS_MAX
  }

  /**
   * Lets excluded members be candidates again if no leader was found without them. A member is
   * excluded if it has resigned or has just failed to lead. Returns true if any member was
   * readmitted.
   */
  #readmit(): boolean {
    const { options, voting } = this.#core
    if (voting.isResigned && this.#intervalMs > options.minNotificationMs) {
      voting.standAgain()
      return true
    }
    if (this.#isWaiting) return false
    return this.#candidates.readmitAfter(this.#isDeadlocked ? Infinity : this.#elapsedMs)
  }

  /**
   * Whether so many voters, including this one, name no candidate that the others are no quorum,
   * although the votes have had time to arrive. Then all acceptable candidates are standing back,
   * and waiting longer wouldn't help.
   */
  get #isDeadlocked(): boolean {
    const { me, members } = this.#core
    if (this.#resends < HEARD_RESEND || this.#proposal.leader !== NO_VOTE) return false
    return !isQuorumOfAll(members.rules, id => id !== me && !this.#abstaining.has(id))
  }

  /**
   * Recomputes which members this election skips as candidates (see `CandidateFilter`). Returns
   * true if that list has changed.
   */
  #reviewCandidates(): boolean {
    const { me, survey, voting } = this.#core
    const isFirstElection = survey.standing.isStarting && voting.elected === undefined
    const isEarly = this.#resends < HEARD_RESEND
    const takesPart = (id: PeerId): boolean =>
      id === me || (!this.#unreachable.has(id) && (isEarly || this.#heard.has(id)))
    return this.#candidates.review(takesPart, isEarly && isFirstElection)
  }

  /**
   * Returns the vote with which this member starts an election. If this member has just failed to
   * lead, it may be excluded as a candidate. Its vote then names no leader, but still carries this
   * member's epoch and zxid. That way, this member supports only candidates whose history is at
   * least as new as its own.
   */
  #ownVote(): Vote {
    const vote = this.#disks.ownVote()
    const own = this.#candidates.isPassedOver(this.#core.me) ? { ...vote, leader: NO_VOTE } : vote
    return this.#disks.votesForLostHistory.reduce((a, b) => (this.#isBetter(b, a) ? b : a), own)
  }

  /**
   * Votes for the best candidate after the set of candidates has changed. `start` is the vote to
   * use if no candidate beats it.
   */
  #voteAgain(start: Vote, reason: string): void {
    if (this.#core.disk.isBlank) return
    const votes = [...this.#received.values()].filter(each => each.state === SenderState.looking)
    const best = [this.#ownVote(), ...votes].reduce((a, b) => (this.#isBetter(b, a) ? b : a), start)
    if (best !== this.#proposal) this.#propose(best, reason)
  }

  #isLooking(id: PeerId): boolean {
    if (id === this.#core.me) return true
    return this.#heard.get(id) === SenderState.looking && !this.#unreachable.has(id)
  }

  /**
   * Joins a leader that has no quorum yet, but would have one if the voters that are still looking
   * for a leader joined it. Returns true if this member has joined. A leader can lack a quorum
   * because a link broke, or because the leader was slow to open its port. If nobody joined it, the
   * leader would give up, only to be elected again.
   *
   * A member that says that it leads could belong to another ensemble, because an address in the
   * configuration may be wrong. So this member joins a leader in only two cases: this member
   * elected it in the same round, or both are known to belong to the same ensemble.
   */
  #joinInNeed(): boolean {
    const { disk, failedLeaders, survey, voting } = this.#core
    const { currentEpoch, isBlank } = disk
    const { elected } = voting
    if (isBlank) return false
    for (const [id, ballot] of this.#established) {
      const isLeader = ballot.state === SenderState.leading && Number(ballot.leader) === id
      const isElected = elected?.leader === ballot.leader && elected.round === ballot.round
      if (!isLeader || !(isElected || this.#isOfThisEnsemble(id, ballot))) continue
      if (ballot.peerEpoch < currentEpoch || survey.hasRefused(ballot, true)) continue
      if (!this.#disks.isFit(ballot) || this.#candidates.isDispensable(id)) continue
      // This member has just given that leader up. The voters that left with it may be slow to
      // reach, and going back would split the quorum that was about to elect another leader.
      const isGivenUp = ballot.stance?.isServed === true && failedLeaders.has(id)
      if (isGivenUp && this.#elapsedMs < failedLeaders.patienceMs) continue
      if (!this.#isFollowed(ballot, each => this.#isLooking(each))) continue
      voting.join(ballot.round)
      this.#decide(ballot, false)
      return true
    }
    return false
  }

  #isOfThisEnsemble(id: PeerId, ballot: Ballot): boolean {
    const { ensembleId, terms } = this.#core.report()
    // An ensemble has no id until a quorum runs zkcluster, and this member may have been away since
    // then. A transaction that both members have is proof too.
    if (ensembleId === NO_ENSEMBLE_ID) {
      return haveCommonTerm(terms, this.#core.survey.reports.get(id)?.terms ?? [])
    }
    // This member's id may still be provisional, if it crashed just after the id was chosen.
    return isSameEnsemble(confirmedEnsembleId(ballot.ensembleId), confirmedEnsembleId(ensembleId))
  }

  /**
   * Called when the oracle allows this member to finish the election without the other voter. The
   * oracle is an external tie-breaker for ensembles with two voters.
   */
  onVerdict(token: number): void {
    if (!this.#oracle.takes(token)) return
    if (!this.#hasQuorum) return
    this.#core.note('decides without the other voter', { why: 'the oracle says 1' })
    this.#elect()
  }

  /**
   * Sends this member's vote to a peer that has become reachable again. The peer then doesn't have
   * to wait until the vote is next resent.
   */
  onPeerUp(peer: PeerId): void {
    const { minNotificationMs } = this.#core.options
    this.#sendVote([peer])
    // Restarting the timer loses the time that it has already run. A peer in a crash loop would
    // keep `#elapsedMs` from advancing, so each peer may restart it only once.
    if (this.#intervalMs <= minNotificationMs || this.#returned.has(peer)) return
    this.#returned.add(peer)
    this.#intervalMs = minNotificationMs
    this.#core.emit({ do: 'setAlarm', name: AlarmName.notify, afterMs: minNotificationMs })
  }

  /**
   * Checks the votes again after a member became unreachable, because there may be no voter left to
   * wait for.
   */
  onPeerDown(): void {
    const isChanged = this.#reviewCandidates()
    if (isChanged) this.#voteAgain(this.#ownVote(), 'other candidates')
    if (isChanged || this.#isWaiting) this.#evaluate()
  }

  /**
   * Handles a member's report of what its disk holds. If the report shows that this member's
   * candidate lacks acknowledged data, this member withdraws its vote. Withdrawing a vote is safe,
   * because Zab's safety doesn't depend on votes. It depends on the epochs that members accept
   * later, in the discovery phase.
   */
  onReport(from: PeerId, notification: Notification): void {
    const { disk, members } = this.#core
    const { state } = notification
    const changed = this.#disks.onReport(from, state)
    this.#heard.set(from, state)
    this.#candidates.hear(from, notification)
    if (this.#reviewCandidates()) this.#voteAgain(this.#ownVote(), 'other candidates')
    if (disk.isBlank) return
    if (changed !== 'nothing') {
      const start = changed === 'ownVote' ? this.#ownVote() : this.#proposal
      this.#voteAgain(start, 'what the disks hold')
    }
    // If a voter sent this report, don't end the election yet, even if there is a quorum. The
    // notification with the report also contains a vote. That vote is handled next, and may be for
    // a better candidate.
    if (!this.#hasQuorum || !members.isVoter(from)) this.#evaluate()
  }

  /**
   * Handles an election notification from a voter. Notifications from non-voters are handled by
   * `Peer`.
   */
  onNotification(from: PeerId, notification: Notification): void {
    const { members } = this.#core
    if (notification.stance?.asks === true) this.#sendVote([from])
    if (!members.isVoter(from) || notification.state === SenderState.observing) return
    if (notification.leader === NO_VOTE) this.#abstaining.add(from)
    else this.#abstaining.delete(from)
    if (!members.isVoter(Number(notification.leader))) {
      // The leader in this vote isn't a voter that we know. But if the sender is looking for a
      // leader, we still learn that it no longer follows one.
      if (notification.state === SenderState.looking) this.#established.delete(from)
      if (this.#isAheadWithoutVote(from, notification)) this.#onBallot(from, notification)
      return
    }
    if (this.#disks.isWithdrawn(notification)) return
    if (this.#disks.regainVoteBy(from, notification)) {
      this.#propose(this.#ownVote(), 'a recovery accepts the loss')
    }
    if (this.#disks.loseVoteBy(notification)) {
      this.#propose(this.#ownVote(), 'empty, others are not')
      this.#evaluate()
    }
    if (notification.state === SenderState.looking) this.#onLooking(from, notification)
    else this.#onEstablished(from, notification)
  }

  /**
   * Checks whether the sender is in a later election round and votes for nobody, although it could
   * support a candidate. It will support only a candidate that is proposed in its own round. So the
   * other members must move to that round to get its vote. Such a sender may be:
   * - an observer that becomes a voter through an uncommitted reconfig;
   * - a voter whose history conflicts with that of the others;
   * - a voter that is skipped as a candidate, because it has just failed to lead.
   */
  #isAheadWithoutVote(from: PeerId, { leader, round, stance, state, zxid }: Notification): boolean {
    const { disk, members, voting } = this.#core
    const standsBack = stance !== undefined && zxid >= 0n
    const mayVote =
      standsBack || !members.isCommittedVoter(from) || this.#disks.verdict.unfit.has(from)
    const isAhead = state === SenderState.looking && round > voting.round
    return leader === NO_VOTE && mayVote && isAhead && !disk.isBlank
  }

  #onLooking(from: PeerId, notification: Notification): void {
    this.#established.delete(from)
    const { round } = this.#core.voting
    const isLate = notification.round < round
    if (isLate && this.allowAnswerTo(from)) this.#sendVote([from])
    if (this.#core.disk.isBlank) {
      this.#disks.hear(from, notification)
      this.#helpTheBest()
    } else if (!isLate) this.#onBallot(from, notification)
  }

  #onBallot(from: PeerId, notification: Notification): void {
    const { round } = this.#core.voting
    invariant(!this.#core.disk.isBlank, 'a member without a vote counts none')
    this.#disks.hear(from, notification)
    if (this.#disks.isVoteless(from)) return
    if (notification.round > round) {
      this.#core.voting.catchUp(notification.round)
      this.#received.clear()
      const own = this.#ownVote()
      this.#propose(this.#isBetter(notification, own) ? notification : own, 'newer round')
    } else if (this.#isBetter(notification, this.#proposal)) {
      this.#propose(notification, reasonOf(notification, this.#proposal))
    }
    this.#received.set(from, notification)
    this.#evaluate()
  }

  /**
   * A member that has lost transactions may not vote until it has heard from every other voter.
   * This method checks whether this member may vote again. If so, the member votes for the
   * candidate with the best history.
   */
  #helpTheBest(): void {
    const { voting } = this.#core
    const overheard = this.#disks.regainVoteByAll()
    if (overheard === undefined) return
    this.#reviewCandidates()
    for (const { round } of overheard.values()) if (round > voting.round) voting.catchUp(round)
    this.#received.clear()
    for (const [id, ballot] of overheard) {
      if (ballot.round === this.#core.voting.round) this.#received.set(id, ballot)
    }
    this.#propose(this.#ownVote(), 'best that is left')
    this.#evaluate()
  }

  #onEstablished(from: PeerId, ballot: Ballot): void {
    const leader = Number(ballot.leader)
    this.#established.set(from, ballot)
    const { survey, voting } = this.#core
    if (survey.staysOutOf(ballot)) return
    if (this.#isFollowed(ballot) && this.#isLed(this.#established, leader, ballot)) {
      if (this.#disks.staysOut(ballot)) return
      voting.join(ballot.round)
      this.#decide(ballot, true)
      return
    }
    if (survey.hasRefused(ballot, true) || !this.#disks.isFit(ballot)) return
    if (ballot.round !== this.#core.voting.round || this.#candidates.isPassedOver(leader)) return
    this.#received.set(from, ballot)
    if (this.#counts(this.#received, ballot) && this.#isLed(this.#received, leader, ballot)) {
      this.#decide(ballot, false)
    }
  }

  /**
   * Checks whether `vote` is better than the vote `than`. A candidate that has all acknowledged
   * znode changes beats any candidate that lacks some, whatever their zxids. A higher zxid doesn't
   * prove that a member has more znode changes, because opening and closing sessions also raises
   * it.
   */
  #isBetter(vote: Vote, than: Vote): boolean {
    const { me, survey } = this.#core
    if (!this.#candidates.mayLead(Number(vote.leader)) || survey.hasRefused(vote, false))
      return false
    if (this.#candidates.isPassedOver(Number(vote.leader))) return false
    const isRivalFit = this.#disks.isFit(
      than.leader === NO_VOTE ? { ...than, leader: BigInt(me) } : than,
    )
    if (!this.#disks.isFit(vote)) return false
    return !isRivalFit || compareVotes(vote, than) > 0
  }

  #ownBallot(): Ballot {
    const { ensembleId } = this.#core.disk
    return { ...this.#proposal, state: SenderState.looking, version: 2, ensembleId }
  }

  /** Whether a quorum supports the leader that this member currently votes for. */
  get #hasQuorum(): boolean {
    const own = this.#ownBallot()
    return own.leader !== NO_VOTE && this.#disks.isFit(own) && this.#counts(this.#received, own)
  }

  #counts(ballots: ReadonlyMap<PeerId, Ballot>, ballot: Ballot): boolean {
    return isQuorumOfAll(this.#core.members.rules, id => {
      const other = ballots.get(id)
      return other !== undefined && agrees(other, ballot)
    })
  }

  /**
   * Checks whether a quorum follows the established leader that `ballot` names. If two voters use
   * an oracle as their tie-breaker, the leader alone counts as a quorum.
   *
   * A quorum in any one known configuration is enough, because following a leader is always safe.
   * We don't require a quorum in both the committed and the proposed configuration. This member may
   * have seen a reconfig that the others never committed, and it might then never be able to join.
   *
   * If this member has just seen the leader fail, the members of the quorum must also confirm that
   * the leader works for them. Without that confirmation, each voter that leaves the failed leader
   * would rejoin it, because the other voters still seem to follow it.
   */
  #isFollowed(ballot: Ballot, wouldFollow: (id: PeerId) => boolean = () => false): boolean {
    const { members, options } = this.#core
    const needsProof = this.#candidates.isDispensable(Number(ballot.leader))
    return members.rulesOfOthers.some(rule =>
      isQuorum(options.hasOracle ? loneVoterRule(rule, Number(ballot.leader)) : rule, id => {
        const other = this.#established.get(id)
        if (other === undefined) return wouldFollow(id)
        return agrees(other, ballot) && (!needsProof || isContent(other))
      }),
    )
  }

  /**
   * Checks whether the elected member itself knows that it is the leader (`checkLeader` in Apache).
   */
  #isLed(ballots: ReadonlyMap<PeerId, Ballot>, leader: PeerId, ballot: Ballot): boolean {
    if (leader === this.#core.me) {
      // The ballot names this member as leader, but it may be a delayed message from before this
      // member restarted. Its round number can't reveal that, because round numbers are reset at
      // each restart. So also check that the ballot's vote equals this member's own current vote.
      const isOwn = compareVotes(this.#core.ownVote(), ballot) === 0
      return isOwn && this.#core.voting.round === ballot.round
    }
    return ballots.get(leader)?.state === SenderState.leading
  }

  #propose(vote: Vote, reason: string): void {
    const { leader, zxid, peerEpoch } = vote
    this.#proposal = { leader, zxid, peerEpoch, round: this.#core.voting.round }
    const { me, members } = this.#core
    const counts = members.isVoter(me) && members.isVoter(Number(leader))
    if (counts && !this.#core.disk.isBlank) this.#received.set(me, this.#ownBallot())
    else this.#received.delete(me)
    const named = leader === NO_VOTE ? 'none' : Number(leader)
    this.#core.note('vote', { leader: named, zxid: hex(zxid), epoch: peerEpoch, why: reason })
    this.#notifyAll()
  }

  /**
   * Sends this member's vote to all voters. After a start or a recovery, the vote may also go to
   * observers, until this member first serves clients. The observers' answers tell this member what
   * their disks hold.
   */
  #notifyAll(): void {
    const { me, members } = this.#core
    this.#sendVote([...members.voters, ...this.#disks.awaitedObservers()].filter(id => id !== me))
  }

  #sendVote(to: readonly PeerId[]): void {
    if (to.length === 0) return
    const stance = { ...NO_LEADER_CONTACT_REPORT, passesOver: this.#candidates.ownObjections }
    this.#core.notify(to, this.#proposal, SenderState.looking, stance)
  }

  #explain(): void {
    const { me, members, survey } = this.#core
    const statuses = new Map(members.voters.map(id => [id, this.#statusOf(id)]))
    const ballots = [...this.#established.values()]
    const isLed = ballots.some(ballot => Number(ballot.leader) === me && this.#hasDouble(ballot))
    const isOut = ballots.some(ballot => survey.staysOutOf(ballot))
    const isEarly = this.#resends < FIRST_REMINDER_RESEND
    const question = isOut
      ? undefined
      : adminQuestionOf(this.#core, this.#disks.verdict, statuses, {
          isLed,
          isEarly,
          confirming: this.#disks.confirming,
        })
    const former = survey.question
    if (question !== undefined) this.#core.ask(question.kind, question.text, question.cause)
    else if (!survey.hasConflicts) survey.ask(undefined)
    if (this.#resends % REMINDER_RESENDS !== FIRST_REMINDER_RESEND) return
    if (survey.question === undefined)
      this.#core.note('no leader yet', statusFacts(this.#core, statuses))
    else if (former?.kind === survey.question.kind)
      this.#core.warn(survey.question.kind, { why: survey.question.text })
  }

  /**
   * Checks whether a second process with this member's id is leading the ensemble. Other voters may
   * name this id as their leader even if there is no such process. They may not have noticed this
   * member's restart yet, or may still be trying to connect to this member. So they are first given
   * time to notice that their leader is gone.
   */
  #hasDouble(ballot: Ballot): boolean {
    const { initLimitTicks, leaderTimeoutMs, syncLimitTicks, tickTimeMs } = this.#core.options
    const followers = [...this.#established.values()].filter(each => agrees(each, ballot))
    const areAllSure = leaderTimeoutMs > 0 && followers.every(({ stance }) => stance !== undefined)
    const noticeMs = areAllSure ? leaderTimeoutMs : (initLimitTicks + syncLimitTicks) * tickTimeMs
    return this.#elapsedMs > noticeMs && this.#isFollowed(ballot) && followers.every(isContent)
  }

  #statusOf(id: PeerId): ElectionStatus {
    const { me, survey } = this.#core
    if (id !== me) {
      if (survey.knowsForeignMember(id)) return 'ofAnotherEnsemble'
      if (this.#unreachable.has(id)) return 'unreachable'
      if (!this.#heard.has(id)) return 'notHeard'
      if (this.#heard.get(id) !== SenderState.looking) return 'withLeader'
    }
    if (this.#disks.isVoteless(id)) return 'withoutVote'
    const ballot = this.#received.get(id)
    if (this.#hasAgreed(ballot) && this.#disks.isFit(this.#proposal)) return 'agree'
    return this.#disks.verdict.unfit.has(id) ? 'unfit' : 'disagree'
  }

  #hasAgreed(ballot: Ballot | undefined): boolean {
    return ballot !== undefined && agrees(ballot, this.#ownBallot())
  }

  /**
   * Checks whether a quorum supports the proposed leader. If so, this member waits a moment before
   * it ends the election, in case a better vote arrives. The wait is skipped if no better vote is
   * possible.
   */
  #evaluate(): void {
    if (!this.#hasQuorum) {
      if (this.#runningGraceMs === 0) this.#stopWaiting()
      this.#isWaiting = false
      return
    }
    const { members, options } = this.#core
    const graceMs = this.#disks.graceMs([...this.#received.keys()])
    // Don't wait for a failed leader, unless it takes part in this election. The other voters may
    // not have seen it fail, and may still change their votes in its favour.
    const isAbsent = (id: PeerId): boolean =>
      this.#unreachable.has(id) ||
      (this.#candidates.isPassedOver(id) && this.#heard.get(id) !== SenderState.looking)
    const isSettled = (id: PeerId): boolean =>
      (isAbsent(id) && graceMs === 0) || this.#hasAgreed(this.#received.get(id))
    const isComplete =
      members.rules.every(rule => rule.voters.every(isSettled)) &&
      (graceMs === 0 || this.#disks.awaitedObservers().every(id => this.#heard.has(id)))
    if (isComplete) {
      this.#elect()
    } else if (!this.#isWaiting) {
      this.#isWaiting = true
      if (graceMs > 0 && graceMs === this.#runningGraceMs) return
      this.#runningGraceMs = graceMs
      const afterMs = Math.max(graceMs, options.finalizeWaitMs)
      this.#core.emit({ do: 'setAlarm', name: AlarmName.finalize, afterMs })
    }
  }

  #elect(): void {
    this.#decide({ ...this.#proposal, ensembleId: NO_ENSEMBLE_ID }, false)
  }

  #decide(vote: Omit<ElectionResult, 'isEstablished'>, isEstablished: boolean): void {
    const { leader, zxid, round, peerEpoch, ensembleId } = vote
    invariant(this.#decided === undefined, 'an election is decided once')
    this.#decided = { leader, zxid, round, peerEpoch, ensembleId, isEstablished }
    this.#core.clearAlarms(AlarmName.notify)
    this.#stopWaiting()
  }

  #stopWaiting(): void {
    if (this.#isWaiting || this.#runningGraceMs > 0) this.#core.clearAlarms(AlarmName.finalize)
    this.#isWaiting = false
  }
}

/**
 * Checks whether the ballot's sender reports that its leader works: the leader has a quorum, has
 * synchronised the sender, and doesn't seem stuck. If the ballot contains no such report
 * (`stance`), we assume that the leader works.
 */
function isContent({ stance }: Ballot): boolean {
  return stance === undefined || (stance.isServed && !stance.doubts)
}

function reasonOf(better: Vote, than: Vote): string {
  if (better.peerEpoch !== than.peerEpoch) return 'newer epoch'
  return better.zxid !== than.zxid ? 'newer zxid' : 'larger id'
}
