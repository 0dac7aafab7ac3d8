/**
 * Fast leader election (quorum.md "Fast leader election"): the rounds of one member while it is
 * looking.
 */
import { invariant } from '../../lib/base/invariant.ts'
import { hex, type PeerId } from '../../lib/wire/ids.ts'
import {
  NO_STANCE,
  NO_VOTE,
  type Notification,
  SenderState,
  type Stance,
} from '../../lib/wire/notification.ts'
import { Candidates } from './candidates.ts'
import type { Core } from './core.ts'
import { DiskRules } from './disks/disk-rules.ts'
import { isSameEnsemble, NO_ID } from './disks/ensemble-id.ts'
import { AlarmName } from './inputs.ts'
import { type ElectionStatus, questionOf, statusFacts } from './no-leader.ts'
import { Oracle } from './oracle.ts'
import { isQuorum, isQuorumOfAll, withoutOther } from './quorum.ts'
import type { Decision, Vote } from './vote.ts'

/** The last notification of a member. */
interface Ballot extends Vote {
  readonly state: SenderState
  readonly version: number
  readonly ensembleId: bigint
  readonly stance?: Stance | undefined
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
  // Don't require equal zxids and rounds from members of an established ensemble, because they may
  // remember different ones for the same leader (ZOOKEEPER-1732, 1805).
  if (a.leader !== b.leader) return false
  return (a.version === 0) !== (b.version === 0) || a.peerEpoch === b.peerEpoch
}

/**
 * A member without a leader logs why after 5 `notify` alarms (some seconds), and then after every
 * 15 (half a minute).
 */
const FIRST_REMINDER_TURN = 5
const REMINDER_TURNS = 15
/**
 * The number of `notify` alarms after which the member may ask for an administrator's decision. It
 * waits that long because the first disk reports were made at different moments, and may show a
 * conflict that doesn't exist.
 */
const QUESTION_TURN = 3
/**
 * Until this many alarms have passed, a voter that hasn't been heard yet may just be far away, so
 * it isn't considered absent.
 */
const HEARD_TURN = 2

export class Election {
  readonly #core: Core
  readonly #unreachable: ReadonlySet<PeerId>
  readonly #received = new Map<PeerId, Ballot>()
  /**
   * The ballots of members that already follow or lead. They count regardless of their election
   * round.
   */
  readonly #established = new Map<PeerId, Ballot>()
  /** The state of each member that was heard in this election. */
  readonly #heard = new Map<PeerId, SenderState>()
  readonly #disks: DiskRules
  #turns = 0
  #proposal: Vote
  #intervalMs: number
  #isWaiting = false
  /** The sum of the `notify` intervals that have passed. */
  #elapsedMs = 0
  readonly #candidates: Candidates
  #decided: Decision | undefined = undefined
  readonly #oracle: Oracle

  constructor(core: Core, unreachable: ReadonlySet<PeerId>) {
    this.#core = core
    this.#unreachable = unreachable
    this.#disks = new DiskRules(core)
    this.#candidates = new Candidates(core)
    this.#proposal = core.ownVote()
    this.#intervalMs = core.options.minNotificationMs
    this.#oracle = new Oracle(core)
  }

  /** The outcome, once there is one. */
  get decided(): Decision | undefined {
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
    if (name === AlarmName.finalize && this.#isWaiting) this.#elect()
    if (name !== AlarmName.notify) return
    this.#elapsedMs += this.#intervalMs
    if (this.#readmit()) {
      this.start()
      return
    }
    this.#notifyAll()
    this.#core.contacts.onVoteRepeated()
    if (++this.#turns >= QUESTION_TURN) this.#explain()
    if (this.#reviewCandidates()) this.#voteAgain(this.#ownVote(), 'other candidates')
    this.#intervalMs = Math.min(this.#intervalMs * 2, this.#core.options.maxNotificationMs)
    this.#core.emit({ do: 'setAlarm', name: AlarmName.notify, afterMs: this.#intervalMs })
    // Check the votes again, because the reachable voters have had time to answer by now.
    this.#evaluate()
    if (this.#decided !== undefined) return
    if (!this.#isWaiting && !this.#joinInNeed()) this.#oracle.ask()
  }

  /**
   * Makes members that had resigned or were passed over candidates again, if no leader was found
   * without them. Returns whether it did so.
   */
  #readmit(): boolean {
    const { options, voting } = this.#core
    if (voting.isResigned && this.#intervalMs > options.minNotificationMs) {
      voting.standAgain()
      return true
    }
    return !this.#isWaiting && this.#candidates.readmitAfter(this.#elapsedMs)
  }

  /** Recomputes which members are passed over, and returns whether that has changed. */
  #reviewCandidates(): boolean {
    return this.#candidates.review(id => {
      if (id === this.#core.me) return true
      return !this.#unreachable.has(id) && (this.#turns < HEARD_TURN || this.#heard.has(id))
    })
  }

  /**
   * This member's first vote. If this member has just failed to lead and isn't a candidate, the
   * vote names no leader. The vote keeps the member's epoch and zxid, so the member still supports
   * only candidates whose history is at least as new.
   */
  #ownVote(): Vote {
    const vote = this.#disks.ownVote()
    const own = this.#candidates.isPassedOver(this.#core.me) ? { ...vote, leader: NO_VOTE } : vote
    return this.#disks.votesForLostHistory.reduce((a, b) => (this.#isBetter(b, a) ? b : a), own)
  }

  /**
   * Votes again after the set of candidates has changed. The vote goes to the best candidate, or is
   * `start` if no candidate beats that.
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
   * Joins a leader that would have a quorum if the voters that are looking joined it. A leader can
   * be short of a quorum because a link broke, or because it was slow to open its port. If this
   * member didn't join, the leader would give up, only to be elected again. The leader's own claim
   * isn't enough, because an address in the configuration may be wrong. So this member must also
   * have elected that leader in the same round, or both must be known to belong to the same
   * ensemble. Returns whether there is such a leader.
   */
  #joinInNeed(): boolean {
    const { disk, survey, voting } = this.#core
    const { currentEpoch, ensembleId, isBlank } = disk
    const { elected } = voting
    if (isBlank) return false
    for (const [id, ballot] of this.#established) {
      const isLeader = ballot.state === SenderState.leading && Number(ballot.leader) === id
      const isElected = elected?.leader === ballot.leader && elected.round === ballot.round
      if (!isLeader || !(isElected || isSameEnsemble(ballot.ensembleId, ensembleId))) continue
      if (ballot.peerEpoch < currentEpoch || survey.hasRefused(ballot, true)) continue
      if (!this.#disks.isFit(ballot) || this.#candidates.isDispensable(id)) continue
      if (!this.#isFollowed(ballot, each => this.#isLooking(each))) continue
      voting.join(ballot.round)
      this.#decide(ballot, false)
      return true
    }
    return false
  }

  /** Handles the oracle's answer whether this member may decide without the other of two voters. */
  onVerdict(token: number): void {
    if (!this.#oracle.takes(token)) return
    if (!this.#hasQuorum) return
    this.#core.note('decides without the other voter', { why: 'the oracle says 1' })
    this.#elect()
  }

  /**
   * Sends this member's vote to a member that can be reached again, so that it needn't wait for the
   * next repeat.
   */
  onPeerUp(peer: PeerId): void {
    const { minNotificationMs } = this.#core.options
    this.#sendVote([peer])
    if (this.#intervalMs <= minNotificationMs) return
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
   * Handles a member's disk report. If the report shows that a candidate lacks acknowledged data,
   * this member withdraws its vote for that candidate. That is safe, because safety depends on the
   * promises made in the discovery phase, not on votes.
   */
  onReport(from: PeerId, { stance, state }: Notification): void {
    const { disk, members } = this.#core
    const changed = this.#disks.onReport(from, state)
    this.#heard.set(from, state)
    this.#candidates.hear(from, stance?.passesOver ?? 0)
    if (this.#reviewCandidates()) this.#voteAgain(this.#ownVote(), 'other candidates')
    if (disk.isBlank) return
    if (changed !== 'nothing') {
      const start = changed === 'ownVote' ? this.#ownVote() : this.#proposal
      this.#voteAgain(start, 'what the disks hold')
    }
    // Don't end the election yet because of a voter's disk report. The vote in the same
    // notification is handled next, and may be better than the current proposal.
    if (!this.#hasQuorum || !members.isVoter(from)) this.#evaluate()
  }

  /** Handles a voter's notification. `Peer` handles those of other members. */
  onNotification(from: PeerId, notification: Notification): void {
    const { members } = this.#core
    if (notification.stance?.asks === true) this.#sendVote([from])
    if (!members.isVoter(from) || notification.state === SenderState.observing) return
    if (!members.isVoter(Number(notification.leader))) {
      // A vote without a candidate still shows that its sender no longer follows a leader.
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
   * Whether the sender is in a later round and has no candidate of its own, but would support a
   * candidate that is proposed in that round. The other members must join that round to get its
   * vote. Such a sender is an observer that an open reconfig makes a voter, a voter whose history
   * is in conflict, or a voter that is passed over.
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
    if (isLate) this.#sendVote([from])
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
   * Checks whether this member, which has lost data, may vote again. If so, it votes for the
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
   * Whether `vote` beats `than`. A candidate that has all acknowledged znode changes beats any that
   * lacks some. So a member whose zxid is higher only because it has opened and closed sessions
   * never wins against one that has the data.
   */
  #isBetter(vote: Vote, than: Vote): boolean {
    const { me, members, survey } = this.#core
    if (!members.mayLead(Number(vote.leader)) || survey.hasRefused(vote, false)) return false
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

  /** Whether a quorum supports the proposal. */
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
   * Whether a quorum of any known configuration follows an established leader. A quorum in one
   * configuration is enough, because following a leader is always safe. If we required one in both
   * the committed and the proposed configuration, a member that has seen a reconfig which the
   * others never committed would stay out for ever. With an oracle, one of two voters leads alone.
   * If this member has just seen the leader fail, the quorum must also confirm that the leader
   * serves them. Otherwise each voter that leaves the failed leader would rejoin it, because the
   * others still seem to follow it.
   */
  #isFollowed(ballot: Ballot, wouldFollow: (id: PeerId) => boolean = () => false): boolean {
    const { members, options } = this.#core
    const needsProof = this.#candidates.isDispensable(Number(ballot.leader))
    return members.rulesOfOthers.some(rule =>
      isQuorum(options.hasOracle ? withoutOther(rule, Number(ballot.leader)) : rule, id => {
        const other = this.#established.get(id)
        if (other === undefined) return wouldFollow(id)
        return agrees(other, ballot) && (!needsProof || isContent(other))
      }),
    )
  }

  /** Whether the elected member knows that it leads ("checkLeader"). */
  #isLed(ballots: ReadonlyMap<PeerId, Ballot>, leader: PeerId, ballot: Ballot): boolean {
    if (leader === this.#core.me) {
      // A late message that names this member as leader may refer to an election before its
      // restart. The round alone can't show that, because rounds start again at each restart, so
      // compare the vote too.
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
   * Sends this member's vote to all voters. From a start or a recovery until this member first
   * serves, observers may get it too, because their answers show what their disks hold.
   */
  #notifyAll(): void {
    const { me, members } = this.#core
    this.#sendVote([...members.voters, ...this.#disks.awaitedObservers()].filter(id => id !== me))
  }

  #sendVote(to: readonly PeerId[]): void {
    if (to.length === 0) return
    const stance = { ...NO_STANCE, passesOver: this.#candidates.ownObjections }
    this.#core.notify(to, this.#proposal, SenderState.looking, stance)
  }

  #explain(): void {
    const { me, members, survey } = this.#core
    const statuses = new Map(members.voters.map(id => [id, this.#statusOf(id)]))
    const ballots = [...this.#established.values()]
    const isLed = ballots.some(ballot => Number(ballot.leader) === me && this.#hasDouble(ballot))
    const isOut = ballots.some(ballot => survey.staysOutOf(ballot))
    const isEarly = this.#turns < FIRST_REMINDER_TURN
    const question = isOut
      ? undefined
      : questionOf(this.#core, this.#disks.verdict, statuses, {
          isLed,
          isEarly,
          confirming: this.#disks.confirming,
        })
    const former = survey.question
    if (question !== undefined) this.#core.ask(question.kind, question.text)
    else if (!survey.hasConflicts) survey.ask(undefined)
    if (this.#turns % REMINDER_TURNS !== FIRST_REMINDER_TURN) return
    if (survey.question === undefined)
      this.#core.note('no leader yet', statusFacts(this.#core, statuses))
    else if (former?.kind === survey.question.kind)
      this.#core.warn(survey.question.kind, { why: survey.question.text })
  }

  /**
   * Whether a second process with this member's id is leading the ensemble. It isn't enough that
   * voters name this id as their leader: they may not have noticed this member's restart yet, or
   * may still be trying to connect to it.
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
   * Checks whether a quorum supports the proposal. If so, it waits a moment in case a better vote
   * arrives. The wait is skipped if no better vote is possible.
   */
  #evaluate(): void {
    if (!this.#hasQuorum) {
      this.#stopWaiting()
      return
    }
    const { members, options } = this.#core
    const graceMs = this.#disks.graceMs([...this.#received.keys()])
    const isSettled = (id: PeerId): boolean =>
      ((this.#unreachable.has(id) || this.#candidates.isPassedOver(id)) && graceMs === 0) ||
      this.#hasAgreed(this.#received.get(id))
    const isComplete =
      members.rules.every(rule => rule.voters.every(isSettled)) &&
      (graceMs === 0 || this.#disks.awaitedObservers().every(id => this.#heard.has(id)))
    if (isComplete) {
      this.#elect()
    } else if (!this.#isWaiting) {
      this.#isWaiting = true
      const afterMs = Math.max(graceMs, options.finalizeWaitMs)
      this.#core.emit({ do: 'setAlarm', name: AlarmName.finalize, afterMs })
    }
  }

  #elect(): void {
    this.#decide({ ...this.#proposal, ensembleId: NO_ID }, false)
  }

  #decide(vote: Omit<Decision, 'isEstablished'>, isEstablished: boolean): void {
    const { leader, zxid, round, peerEpoch, ensembleId } = vote
    invariant(this.#decided === undefined, 'an election is decided once')
    this.#decided = { leader, zxid, round, peerEpoch, ensembleId, isEstablished }
    this.#core.clearAlarms(AlarmName.notify)
    this.#stopWaiting()
  }

  #stopWaiting(): void {
    if (this.#isWaiting) this.#core.clearAlarms(AlarmName.finalize)
    this.#isWaiting = false
  }
}

/**
 * Whether the sender reports that its leader serves it. A member that can't report this (`Stance`)
 * is assumed to be served.
 */
function isContent({ stance }: Ballot): boolean {
  return stance === undefined || (stance.isServed && !stance.doubts)
}

function reasonOf(better: Vote, than: Vote): string {
  if (better.peerEpoch !== than.peerEpoch) return 'newer epoch'
  return better.zxid !== than.zxid ? 'newer zxid' : 'larger id'
}
