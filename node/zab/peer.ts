/**
 * One member of the ensemble as a state machine: `step(input)` returns the effects to execute. It
 * uses no clock, socket or file, and never throws because of what other members send. An
 * InvariantError means that this member's own state is inconsistent, and the member must stop.
 *
 *   looking --vote--> leading | following | observing --leave--> settling --settled--> looking
 *
 * Between two roles, the member is "settling": it waits until every disk write of the old role has
 * finished, before the next role reads the disk (ZOOKEEPER-4712, 4541). The member's next vote
 * therefore names the last zxid that is durable.
 */
import { invariant } from '../../lib/base/invariant.ts'
import type { Membership } from '../../lib/wire/config-string.ts'
import { type Notification, SenderState } from '../../lib/wire/frames/notification.ts'
import { epochOf, hex, type PeerId, type Zxid } from '../../lib/wire/ids.ts'
import { isQuorumOfAll } from '../../lib/wire/quorum-rule.ts'
import { epochZxid, PeerCore, type RoleExit } from './core.ts'
import { foreignMemberText } from './disks/disk-text.ts'
import { confirmedEnsembleId } from './disks/ensemble-id.ts'
import { FAILS_DIGEST } from './disks/own-disk.ts'
import {
  apacheRefusal,
  mustEndSessions,
  planRecovery,
  type RecoverySituation,
  recoveryRefusal,
} from './disks/recovery.ts'
import { isQuestionVote, SplitBrainMonitor } from './disks/split-monitor.ts'
import { type DiskReports, replacesByRecovery } from './disks/verdict.ts'
import type { DiskStep, Effect, Role } from './effects.ts'
import { Election } from './election/election.ts'
import { APPOINTED_ROUND, type ElectionResult } from './election/vote.ts'
import { Learner } from './following/learner.ts'
import {
  AlarmName,
  type DurableState,
  type PeerInput,
  type RecoveryOrder,
  type RoleInput,
  type TreeFacts,
} from './inputs.ts'
import { Leader } from './leading/leader.ts'
import { parseConfig } from './membership/membership-tracker.ts'
import type { ZabOptions } from './options.ts'
import type { PeerDescription } from './peer-description.ts'

/**
 * Names the next leader after a hand-over or a reconfiguration, in which the leader is appointed
 * instead of elected.
 */
interface Appointment {
  readonly next: PeerId
  /**
   * True if this member made the appointment itself. In that case, the new leader doesn't know
   * about it yet.
   */
  readonly isOwn: boolean
  /** The time that this member has allowed for a slow link to the successor. */
  readonly extraWaitMs: number
}

/**
 * The maximum number of members whose votes are kept for the next election (see `#waiting`). No
 * real ensemble has that many members.
 */
const WAITING_MAX = 1024

export class Peer {
  readonly #core: PeerCore
  /**
   * The newest vote from each member for an election that this member hasn't begun yet. A vote is
   * kept if it arrives while this member's role is ending, or up to one tick earlier. The kept
   * votes are counted when the election begins, so this member need not wait for their senders to
   * repeat them.
   */
  #waiting = new Map<PeerId, Notification>()
  /**
   * The previous contents of `#waiting`. Votes move here every half tick, and the older ones are
   * dropped.
   */
  #formerlyWaiting = new Map<PeerId, Notification>()
  #active: Election | Leader | Learner | undefined = undefined
  #splitMonitor: SplitBrainMonitor | undefined = undefined
  #role: Role = 'looking'
  #generation = 0
  #isSettling = false
  #isStarted = false
  /** True if the role that has just ended was that of an observer. */
  #wasObserving = false
  #appointment: Appointment | undefined = undefined
  /** A pending `zk recover` request. It is carried out after the current role has ended. */
  #order: (RecoveryOrder & RecoverySituation) | undefined = undefined
  #isRecovering = false
  /**
   * True once `#noteEpoch` has recorded on disk that a transaction of the current epoch was
   * committed.
   */
  #isEpochNoted = false

  /**
   * `readTree` returns a summary of the tree, such as its last zxid and its number of znodes. The
   * summary must be up to date: if an earlier call of `step` has caused a change to the tree, the
   * summary must include it.
   */
  constructor(
    options: ZabOptions,
    state: DurableState,
    committed: Membership,
    lastSeen: Membership = committed,
    readTree?: () => TreeFacts,
  ) {
    this.#core = new PeerCore(options, state, committed, lastSeen, readTree)
  }

  /** Zxid of the next proposal; only an established leader may use it. */
  get nextZxid(): Zxid {
    invariant(this.#active instanceof Leader, 'only a leader numbers transactions')
    return (this.#active.lastProposed + 1n) as Zxid
  }

  /** Whether `propose` will be accepted. */
  get canPropose(): boolean {
    return this.#active instanceof Leader && this.#active.phase === 'established'
  }

  /**
   * Whether this member is the leader and has a synced follower that runs Apache ZooKeeper. Such a
   * follower doesn't support hand-overs of the leadership.
   */
  get hasApacheFollower(): boolean {
    if (!(this.#active instanceof Leader)) return false
    return [...this.#active.learners].some(
      each => each.isAtLeast('synced') && !each.isObserver && each.features === 0,
    )
  }

  /** Whether the process of a zkcluster member seems to have ended. */
  hasExited(id: PeerId): boolean {
    return this.#core.contacts.hasExited(id)
  }

  /** Whether the voter has a weight above 0, which a leader needs. */
  mayLead(id: PeerId): boolean {
    return this.#core.members.mayLead(id)
  }

  /**
   * Checks whether the voters for which `has` returns true form a quorum in the committed
   * configuration. If a new configuration has been proposed, they must form a quorum in that one
   * too.
   */
  isQuorum(has: (id: PeerId) => boolean): boolean {
    return isQuorumOfAll(this.#core.members.rules, has)
  }

  /**
   * Whether a new leader must end all sessions. That is necessary if a recovery may have dropped
   * writes that the sessions' clients rely on.
   */
  get mustEndSessions(): boolean {
    const { disk, history } = this.#core
    return mustEndSessions({ terms: history.terms, recovery: disk.recovery })
  }

  /**
   * Returns the reason why this member would refuse `zk recover` with these voters, or undefined if
   * it would accept.
   */
  recoveryRefusal(voters: readonly PeerId[] | undefined): string | undefined {
    const { contacts, history, me, members } = this.#core
    if (history.last < 0n) return `member ${me} has no database`
    const monitor = this.#splitMonitor
    const apache = monitor?.areApache
      ? monitor.rivals
      : contacts.apacheQuorum(members.rulesOfOthers)
    if (apache !== undefined) return apacheRefusal(me, apache)
    return recoveryRefusal(me, voters, members)
  }

  /** Returns all effects of `input`, in order. */
  step(input: PeerInput): Effect[] {
    const effects = this.#core.beginStep()
    this.#dispatch(input)
    this.#afterInput()
    return effects
  }

  /**
   * Returns what the members have reported about the data on their disks, starting with this
   * member's own report. While this member is serving, the result leaves out the other members that
   * serve under the same leader.
   */
  disks(): DiskReports {
    const all = [...this.#core.disks()]
    const shown = [this.#core.me, ...(this.#splitMonitor?.rivals ?? [])]
    return new Map(
      all.filter(([id, disk]) => shown.includes(id) || disk.staysOut || !this.#isServing),
    )
  }

  describe(): PeerDescription {
    const active = this.#active
    const { disk, history, members, survey, voting } = this.#core
    const isLeader = active instanceof Leader
    const isLearner = active instanceof Learner
    const split = this.#splitMonitor?.description
    return {
      id: this.#core.me,
      role: this.#role,
      phase: this.#phase(),
      leader: isLeader ? this.#core.me : isLearner ? active.leader : undefined,
      isAppointed: voting.vote.round === APPOINTED_ROUND,
      observerMaster: isLearner ? active.observerMaster : undefined,
      isServing: this.#isServing,
      epoch: isLeader || isLearner ? active.epoch : -1,
      acceptedEpoch: disk.acceptedEpoch,
      currentEpoch: disk.currentEpoch,
      round: voting.round,
      lastLogged: history.last,
      delivered: history.delivered,
      committedConfig: members.committed,
      lastSeenConfig: members.lastSeen,
      hasUnprovenVoters: members.hasUnprovenVoters,
      ensembleId: disk.ensembleId,
      hasHole: disk.hasHoleBeyond([]),
      isTreeWrong: disk.isTreeWrong,
      question: survey.question,
      split: split?.text,
      splitCause: split?.cause,
      isChosen: disk.isChosen,
      learners:
        isLeader || isLearner
          ? [...active.learners].map(handle => ({
              link: handle.link,
              id: handle.id,
              isObserver: handle.isObserver,
              isSynced: handle.isAtLeast('synced'),
              hasSpace: handle.hasSpace,
              acked: handle.logged,
            }))
          : [],
    }
  }

  get #isServing(): boolean {
    const active = this.#active
    if (active instanceof Leader) return active.isEstablished
    return active instanceof Learner && active.phase === 'serving'
  }

  #phase(): PeerDescription['phase'] {
    if (!this.#isStarted) return 'stopped'
    if (this.#isSettling) return 'settling'
    const active = this.#active
    return active instanceof Leader || active instanceof Learner ? active.phase : 'looking'
  }

  #dispatch(input: PeerInput): void {
    switch (input.on) {
      case 'start':
        invariant(!this.#isStarted, 'a member starts once')
        this.#isStarted = true
        this.#core.dropVoidProposal()
        this.#useRecordedRoles()
        this.#startLooking('start')
        return
      case 'stopping':
        this.#core.voting.prepareToStop()
        return
      case 'vote':
        this.#onVote(input.from, input.notification)
        return
      case 'peerDown':
        this.#core.otherVoters.forget(input.peer)
        this.#core.contacts.onPeerDown(input.peer)
        if (this.#active instanceof Election) this.#active.onPeerDown()
        if (this.#active instanceof Learner) this.#active.onPeerDown()
        return
      case 'peerUp':
        this.#onPeerUp(input.peer)
        return
      case 'settled':
        if (this.#isSettling && input.generation === this.#generation) this.#onSettled(input.state)
        return
      case 'diskFailed':
        // End the current role. The next election waits until all disk writes have finished (the
        // `settle` effect), so it can't start while the disk keeps failing.
        if (!this.#isSettling) this.#core.leave(`disk: ${input.reason}`, undefined, true)
        return
      case 'replaced':
        if (!this.#isSettling) this.#core.leave('the history was replaced', undefined, true)
        return
      case 'recover':
        this.#order = { ...input.order, ...this.#situation() }
        if (!this.#isSettling) this.#core.leave('a recovery')
        return
      case 'oracle':
        this.#onVerdict(input)
        return
      default:
        this.#toRole(input)
    }
  }

  /**
   * Sends this member's current vote when an election connection opens. Apache repeats its last
   * sent vote instead, but the zxid in that vote may be outdated. A peer that has lost its data
   * would then not know about this member's newer writes, and could help to elect a leader that
   * lacks them.
   */
  #onPeerUp(peer: PeerId): void {
    this.#core.contacts.onPeerUp(peer)
    this.#core.survey.doubtDisk(peer)
    if (this.#active instanceof Election) this.#active.onPeerUp(peer)
    else if (this.#active !== undefined) this.#answer(peer)
  }

  /**
   * Applies the oracle's answer on whether this member may lead without the other voter. The answer
   * is valid for the current step only, so the oracle is asked again for the next decision.
   */
  #onVerdict(verdict: Extract<PeerInput, { on: 'oracle' }>): void {
    const { me, members } = this.#core
    if (verdict.mayLeadAlone) members.standAlone(me)
    this.#toRole(verdict)
    this.#afterInput()
    if (verdict.mayLeadAlone) members.standTogether()
  }

  #toRole(input: RoleInput): void {
    const active = this.#active
    if (input.on === 'alarm' && input.name === AlarmName.tick) {
      this.#formerlyWaiting = this.#waiting
      this.#waiting = new Map()
      this.#watchForSplit()
    }
    if (input.on === 'alarm' && input.name === AlarmName.startElection) {
      if (active === undefined && !this.#isSettling) this.#resumeLooking()
      return
    }
    if (active instanceof Leader || active instanceof Learner) active.on(input)
    else if (input.on === 'alarm' && active !== undefined) active.onAlarm(input.name)
    else if (input.on === 'oracle') active?.onVerdict(input.token)
    else if (input.on === 'accepted' || input.on === 'connected') {
      this.#core.emit({ do: 'close', link: input.link, reason: 'this member is looking' })
    }
  }

  #watchForSplit(): void {
    if (!this.#isServing || !this.#core.isReporting) return
    const learners = this.describe().learners.map(({ id }) => id)
    for (const asked of this.#splitMonitor?.onHalfTick(learners) ?? []) this.#answer(asked)
  }

  /** Handles a notification (quorum.md "Fast leader election"). */
  #onVote(from: PeerId, notification: Notification): void {
    if (!this.#isStarted || from === this.#core.me) return
    if (this.#core.survey.isForeignMember(notification, this.#core.report())) {
      this.#onForeignMember(from, notification)
      return
    }
    this.#core.hearReport(from, notification.disk)
    this.#core.otherVoters.hear(from, notification, this.#core.history.last <= 0n)
    this.#core.contacts.hear(from, notification)
    this.#core.masters.onHeard(from)
    if (this.#isServing) this.#splitMonitor?.hear(from, notification)
    if (this.#core.otherVoters.isIgnored(from)) return
    if (this.#isSettling) {
      if (this.#waiting.size < WAITING_MAX) this.#waiting.set(from, notification)
      return
    }
    const active = this.#active
    if (active instanceof Election && this.#adopt(from, notification)) {
      this.#core.note('config', { from, why: 'learned from a notification' })
      active.start()
      return
    }
    if (active instanceof Election) active.onReport(from, notification)
    else this.#reconsider(from, notification)
    if (!this.#core.members.isVoter(from)) {
      // The sender isn't a voter in our configuration. Answer it only if it is looking for a
      // leader. Otherwise two members that each see the other as a non-voter would answer each
      // other forever.
      if (notification.state === SenderState.looking) this.#answer(from)
      return
    }
    if (active instanceof Election) {
      if (active.decided === undefined) active.onNotification(from, notification)
      return
    }
    const { round, stance, state } = notification
    // If the sender is looking for a leader, keep its vote for the next election. Also keep a
    // notification in which the sender announces that it was appointed as the new leader. That
    // announcement may arrive before the old leader has told this member about the appointment.
    const isSuccessor =
      this.#isServing && state === SenderState.leading && round === APPOINTED_ROUND
    if (state === SenderState.looking || isSuccessor) this.#waiting.set(from, notification)
    if (state === SenderState.looking || stance?.asks === true) this.#answer(from)
    if (active instanceof Leader || !isQuestionVote(notification)) {
      active?.onNotification(from, notification)
    }
  }

  /**
   * Handles a notification from a member of another ensemble. Such a notification means that one of
   * the two ensembles has a wrong address in its configuration. The two members ignore each other's
   * votes.
   */
  #onForeignMember(from: PeerId, { ensembleId, state }: Notification): void {
    const { disk, survey } = this.#core
    const reason = foreignMemberText(from, ensembleId, disk.ensembleId)
    const hasLeader = state === SenderState.leading || state === SenderState.following
    if (hasLeader && this.#active instanceof Election) this.#core.ask('stays out', reason)
    else if (!survey.knowsForeignMember(from))
      this.#core.warn('member of another ensemble', { member: from, why: reason })
    survey.addForeignMember(from)
    // Answer the sender. It then learns that we belong to another ensemble, which explains why it
    // gets no votes from us.
    const isAsked = state === SenderState.looking && !this.#isSettling
    if (isAsked && !(this.#active instanceof Election)) this.#answer(from)
  }

  /**
   * Handles another member's report about its disk that arrives after the election. If the report
   * invalidates the election's result, this member's role ends. There are two cases:
   * - A leader that isn't serving yet steps down if its history conflicts with another member's.
   * - A member that is serving stops only if an administrator has replaced its history with `zk
   *   recover`.
   */
  #reconsider(from: PeerId, notification: Notification): void {
    const { disk } = notification
    const active = this.#active
    if (disk === undefined || !this.#core.members.isListed(from)) return
    if (this.#isServing) {
      if (!replacesByRecovery(disk, this.#core.report())) return
      // Keep this notification for the coming election, even if the sender isn't a voter in our
      // configuration. The election needs it, because it names the voters that were chosen with `zk
      // recover`.
      this.#waiting.set(from, notification)
      this.#core.leave(`a recovery chose the history of member ${from}`)
    } else if (active instanceof Leader && this.#core.judge().inConflict.has(this.#core.me)) {
      this.#core.leave(`member ${from} holds another history`)
    }
  }

  /**
   * Adopts a newer configuration from another member's notification. Returns whether the set of
   * members changed.
   *
   * If reconfig is disabled, only `zk recover` can change who votes. In that case, this method
   * looks for a recovery in the notification, and adopts the voters and observers that the recovery
   * has chosen.
   */
  #adopt(from: PeerId, { config: text, disk }: Notification): boolean {
    if (!this.#core.members.isReconfigEnabled) {
      if (disk === undefined || !this.#core.members.isListed(from)) return false
      if (!replacesByRecovery(disk, this.#core.report())) return false
      const isNewest = [...this.#core.survey.reports.values()].every(
        other => !replacesByRecovery(other, disk),
      )
      return isNewest && this.#core.useRoles(disk.recovery)
    }
    const config = text === undefined ? undefined : parseConfig(text)
    return config !== undefined && this.#core.hear(config)
  }

  #useRecordedRoles(): void {
    if (!this.#core.useRoles(this.#core.disk.recovery)) return
    this.#core.warn('a recovery has chosen the voters', {
      voters: this.#core.members.voters.join(' '),
      remedy:
        '`zk recover --member N --voters …` gives members the votes that they have in zoo.cfg',
    })
  }

  /**
   * Captures the state that a recovery needs. Call this before the current role ends. The recovery
   * depends on whether this member was the leader, and that information is lost when the role ends.
   */
  #situation(): RecoverySituation {
    const { contacts, survey } = this.#core
    const isCutOff = this.#active instanceof Election && contacts.isCutOff
    return { heard: [...survey.reports.values()], isLeading: this.canPropose, isCutOff }
  }

  /**
   * Carries out a recovery (`zk recover`). The new epoch is written to disk before the new ensemble
   * id. With that order, the recovery can be repeated after a crash at any step. The new voters
   * come last, because without the decision they would lead without ending the old sessions. This
   * method doesn't wait for the writes. The next `settle` effect does, and then reads the member's
   * state back from disk.
   */
  #recover(order: RecoveryOrder & RecoverySituation): void {
    const { disk, history, members, survey } = this.#core
    const { recovery, membership } = planRecovery(order, this.#core.report(), members)
    const { epoch } = recovery
    const id = confirmedEnsembleId(order.id)
    this.#core.impose(membership)
    const acceptsTree = disk.isLoadedTreeWrong
    const zxid = epochZxid(epoch)
    const terms = acceptsTree ? [...history.terms, { last: zxid, timeMs: 0 }] : history.terms
    const steps: DiskStep[] = [
      { step: 'acceptedEpoch', epoch },
      { step: 'lineage', lineage: { terms, recovery } },
      { step: 'currentEpoch', epoch },
      { step: 'ensembleId', id },
      ...this.#core.configSteps(),
    ]
    // A wrong tree is accepted last. After a crash, the member then waits for a decision again.
    if (acceptsTree)
      steps.push({ step: 'setAside', reason: FAILS_DIGEST }, { step: 'acceptTree', zxid })
    this.#core.persist(steps, [])
    disk.recover(id, recovery)
    survey.onRecovery()
    const voters = members.voters.join(' ')
    this.#core.warn('recovers', { zxid: hex(history.last), epoch, ensemble: hex(id), voters })
    this.#isRecovering = true
    this.#core.leave('the recovery is written', undefined, acceptsTree)
  }

  #answer(to: PeerId): void {
    if (this.#active instanceof Election && !this.#active.allowAnswerTo(to)) return
    const stance = this.#active instanceof Election ? undefined : this.#active?.stance
    this.#core.notify([to], this.#core.voting.vote, SenderState[this.#role], stance)
  }

  #afterInput(): void {
    const active = this.#active
    if (!this.#isEpochNoted) this.#noteEpoch()
    if (active instanceof Election && active.decided !== undefined) this.#begin(active.decided)
    const departure = this.#core.takeDeparture()
    if (departure !== undefined) this.#depart(departure)
  }

  /**
   * Records the first commit of an epoch on disk at once. If the transaction log is lost later,
   * this record shows that the member had data.
   */
  #noteEpoch(): void {
    const { disk, history } = this.#core
    if (!this.#isServing || epochOf(history.delivered) !== disk.currentEpoch) return
    this.#core.rememberCommitted()
    this.#isEpochNoted = true
  }

  #startLooking(reason: string): void {
    this.#role = 'looking'
    this.#core.disk.beginElection()
    const election = new Election(this.#core, this.#core.contacts.unreachable)
    this.#active = election
    this.#core.emit({ do: 'become', role: 'looking', leader: undefined, reason })
    election.start()
    this.#core.voting.resetVote(this.#core.ownVote())
  }

  /** Begins a role, after an election was decided or a leader was appointed. */
  #begin(decision: ElectionResult, appointment?: Appointment): void {
    const { me } = this.#core
    const leader = Number(decision.leader)
    this.#core.voting.decide(decision)
    this.#isEpochNoted = false
    const active = leader === me ? new Leader(this.#core) : new Learner(this.#core, decision)
    this.#active = active
    this.#splitMonitor = new SplitBrainMonitor(this.#core, leader)
    if (active instanceof Leader) this.#role = 'leading'
    else this.#role = active.isObserving ? 'observing' : 'following'
    const reason = `round ${decision.round}`
    this.#core.emit({ do: 'become', role: this.#role, leader, reason })
    active.start()
    if (appointment === undefined) return
    if (active instanceof Learner)
      active.expectSignOfLife(appointment.isOwn ? 2 : 1, appointment.extraWaitMs)
    else this.#announce()
  }

  /**
   * Tells the other zkcluster members that this member has started as the appointed leader. The
   * message uses the election connections, which are already open. So it arrives quickly even if
   * opening a new connection takes seconds.
   */
  #announce(): void {
    const { contacts, isReporting, me, members, voting } = this.#core
    const to = members.known.members
      .map(({ id }) => id)
      .filter(id => id !== me && !contacts.isApache(id))
    if (isReporting && to.length > 0) this.#core.notify(to, voting.vote, SenderState.leading)
  }

  #depart({ next, reload, reason }: RoleExit): void {
    const active = this.#active
    if (this.#isServing) this.#core.survey.forgetFollowers(this.#core.report())
    if (active instanceof Leader || active instanceof Learner) active.stop()
    else if (active !== undefined) this.#core.clearAlarms(AlarmName.notify, AlarmName.finalize)
    else this.#core.clearAlarms(AlarmName.startElection)
    if (active instanceof Learner && next === undefined) this.#core.masters.onLost(active.leader)
    this.#wasObserving = active instanceof Learner && this.#core.isObserver
    this.#active = undefined
    this.#splitMonitor = undefined
    this.#role = 'looking'
    this.#isSettling = true
    this.#generation++
    const isOwn = active instanceof Leader
    const extraWaitMs = isOwn ? active.extraWaitMs : 0
    this.#appointment = next === undefined ? undefined : { next, isOwn, extraWaitMs }
    const handOver = next === undefined ? {} : { isHandOver: true }
    this.#core.emit({ do: 'become', role: 'looking', leader: undefined, reason, ...handOver })
    this.#core.emit({ do: 'settle', generation: this.#generation, reload })
  }

  #onSettled(state: DurableState): void {
    this.#isSettling = false
    this.#core.disk.load(state)
    const { configs } = state
    const { members } = this.#core
    if (configs !== undefined) members.replaceProposal(configs.lastSeen)
    this.#core.dropVoidProposal()
    // The steps after a refused TRUNC are dropped, and may have had a committed configuration.
    if (configs !== undefined && configs.committed.version < members.proven.version) {
      this.#core.storeConfigs()
    }
    if (this.#isRecovering) this.#core.emit({ do: 'recovered' })
    this.#isRecovering = false
    const order = this.#order
    this.#order = undefined
    if (order !== undefined) {
      this.#recover(order)
      return
    }
    const appointment = this.#appointment
    this.#appointment = undefined
    if (appointment !== undefined && this.#mayBeAppointed(appointment.next)) {
      const peerEpoch = BigInt(this.#core.disk.currentEpoch)
      const [zxid, round] = [this.#core.disk.statedLast, APPOINTED_ROUND]
      const vote = { leader: BigInt(appointment.next), zxid, round, peerEpoch }
      this.#begin({ ...vote, isEstablished: false, ensembleId: 0n }, appointment)
      this.#takeWaiting()
      return
    }
    const { options, survey } = this.#core
    const mostMs = this.#wasObserving ? options.observerElectionDelayMs : 0
    const isDuplicateId = survey.question?.kind === 'id is in use'
    const afterMs = isDuplicateId ? options.tickTimeMs : this.#core.jitterMs(mostMs)
    if (afterMs === 0) this.#resumeLooking()
    else this.#core.emit({ do: 'setAlarm', name: AlarmName.startElection, afterMs })
  }

  #resumeLooking(): void {
    this.#startLooking('the role has ended')
    this.#takeWaiting()
  }

  #takeWaiting(): void {
    const waiting = new Map([...this.#formerlyWaiting, ...this.#waiting])
    this.#formerlyWaiting.clear()
    this.#waiting.clear()
    for (const [from, notification] of waiting) {
      this.#afterInput()
      this.#onVote(from, notification)
    }
  }

  #mayBeAppointed(next: PeerId): boolean {
    const { disk, members, me } = this.#core
    if (disk.isBlank || !members.mayLead(next)) return false
    return next !== me || !(this.#core.isObserver || disk.isTreeWrong)
  }
}
