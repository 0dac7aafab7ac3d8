/**
 * Holds the state that a member keeps in all of its roles, such as leader and learner. The state is
 * divided among several objects, and a role changes it only by calling their methods. While the
 * member handles an input, such as a packet or a timer, this class also collects the resulting
 * effects, such as packets to send.
 */
import { type Membership, printMembership } from '../../lib/wire/config-string.ts'
import type { DiskReport, RecoveryDecision } from '../../lib/wire/disk-report.ts'
import {
  type LeaderContactReport,
  NO_LEADER_CONTACT_REPORT,
  NO_VOTE,
  NOTIFICATION_VERSION,
  type Notification,
  type SenderState,
} from '../../lib/wire/frames/notification.ts'
import { counterOf, makeZxid, type PeerId, type Zxid, zxid } from '../../lib/wire/ids.ts'
import {
  PacketType,
  ProtocolFeature,
  type QuorumPacket,
  UNUSED_ZXID,
} from '../../lib/wire/records/quorum.ts'
import { adminQuestionText } from './disks/disk-text.ts'
import { isForeignEnsemble } from './disks/ensemble-id.ts'
import { OtherVoters } from './disks/other-voters.ts'
import { OwnDisk } from './disks/own-disk.ts'
import { configWithChosenRoles } from './disks/recovery.ts'
import { type AdminQuestion, DiskSurvey } from './disks/survey.ts'
import { historyContains } from './disks/terms.ts'
import { type DiskReports, type DiskVerdict, judgeDisks, judgeRecovery } from './disks/verdict.ts'
import type { AddressedPacket, DiskStep, Effect, LogFacts } from './effects.ts'
import { PeerContacts } from './election/contacts.ts'
import { FailedLeaders } from './election/failed-leaders.ts'
import type { ElectionResult, Vote } from './election/vote.ts'
import { VotingState } from './election/voting-state.ts'
import { LogHistory } from './history/history.ts'
import type { AlarmName, DurableState, LinkId, TreeFacts, TxnEntry } from './inputs.ts'
import { QuorumWait } from './leading/quorum-wait.ts'
import { MembershipTracker } from './membership/membership-tracker.ts'
import { ObserverMasterChoice } from './observing/master-choice.ts'
import type { ZabOptions } from './options.ts'

/** Why this member's role ends, and what must happen next. */
export interface RoleExit {
  readonly reason: string
  /** The next leader if it is appointed (reconfig, hand-over) instead of elected. */
  readonly next: PeerId | undefined
  /** True if the tree in memory can't be trusted, and must be loaded again. */
  readonly reload: boolean
}

export class PeerCore {
  readonly options: ZabOptions
  readonly members: MembershipTracker
  readonly history: LogHistory
  readonly disk: OwnDisk
  readonly survey: DiskSurvey
  readonly otherVoters: OtherVoters
  readonly contacts: PeerContacts = new PeerContacts()
  readonly voting: VotingState = new VotingState()
  readonly quorumWait: QuorumWait
  readonly failedLeaders: FailedLeaders
  readonly masters: ObserverMasterChoice
  readonly #readTree: () => TreeFacts
  #departure: RoleExit | undefined = undefined
  /**
   * A counter for numbers that must be unique in this process, such as the ids of connection
   * attempts and of the disk writes that `persist` starts.
   */
  #counter = 0
  #configText: string
  #configOf: Membership
  #out: Effect[] = []
  /**
   * The packet list of the last `send` effect in `#out`, and the entry list of the last `append`
   * effect. Consecutive calls of `send` or `appendAndAck` add to these lists instead of creating
   * new effects.
   */
  #sent: QuorumPacket[] = []
  #appended: TxnEntry[] = []

  /**
   * `readTree` returns facts about the tree, such as its number of znodes, for this member's disk
   * report. If it is omitted, those facts are guessed from the transaction history.
   */
  constructor(
    options: ZabOptions,
    state: DurableState,
    committed: Membership,
    lastSeen: Membership,
    readTree?: () => TreeFacts,
  ) {
    this.options = options
    this.members = new MembershipTracker(committed, lastSeen, options.isReconfigEnabled)
    const { historyCount: count, historyMaxBytes: maxBytes, historyMostBytes: mostBytes } = options
    this.history = new LogHistory({ count, maxBytes, mostBytes }, state.lastLogged)
    this.disk = new OwnDisk(this.history, options.isEmptyTrusted)
    this.survey = new DiskSurvey(this.members)
    this.otherVoters = new OtherVoters(this.members)
    const { connectRetryMs, epochWaitMs, initLimitTicks, me, tickTimeMs } = options
    this.quorumWait = new QuorumWait(
      tickTimeMs,
      initLimitTicks,
      epochWaitMs,
      options.leaderTimeoutMs,
    )
    this.failedLeaders = new FailedLeaders(options, this.members)
    this.masters = new ObserverMasterChoice(me, connectRetryMs.length)
    this.#readTree = readTree ?? (() => factsOf(this.history))
    this.#configText = printMembership(this.#announced(committed))
    this.#configOf = committed
    this.disk.load(state)
    this.voting.resetVote(this.ownVote())
  }

  get me(): PeerId {
    return this.options.me
  }

  /**
   * Whether this member is an observer in the configuration in force. A member that the
   * configuration doesn't list is an observer only if `observer.pinned` is set.
   */
  get isObserver(): boolean {
    return this.members.isObserver(this.me) ?? this.options.isPinnedObserver
  }

  /** Whether this member's role will end after the current input has been handled. */
  get isLeaving(): boolean {
    return this.#departure !== undefined
  }

  beginStep(): Effect[] {
    this.#out = []
    return this.#out
  }

  emit(effect: Effect): void {
    this.#out.push(effect)
  }

  note(event: string, facts: LogFacts): void {
    this.#out.push({ do: 'note', event, facts })
  }

  /** Logs an event that an administrator must look at. */
  warn(event: string, facts: LogFacts): void {
    this.#out.push({ do: 'note', event, facts, isWarning: true })
  }

  /** Sends a packet. Consecutive packets for the same list of links become one effect. */
  send(to: readonly LinkId[], packet: QuorumPacket): void {
    if (to.length === 0) return
    const last = this.#out.at(-1)
    if (last?.do === 'send' && last.packets === this.#sent && last.to === to) {
      this.#sent.push(packet)
      return
    }
    this.#sent = [packet]
    this.#out.push({ do: 'send', to, packets: this.#sent })
  }

  /**
   * Requests that a proposal be appended to the transaction log and then acknowledged. Consecutive
   * proposals are combined into one `append` effect.
   */
  appendAndAck(entry: TxnEntry, ackTo: LinkId, isRun: boolean): void {
    const last = this.#out.at(-1)
    if (last?.do === 'append' && last.entries === this.#appended && last.ackTo === ackTo) {
      this.#appended.push(entry)
      return
    }
    this.#appended = [entry]
    this.#out.push({ do: 'append', entries: this.#appended, ackTo, isRun })
  }

  clearAlarms(...names: readonly AlarmName[]): void {
    for (const name of names) this.#out.push({ do: 'clearAlarm', name })
  }

  nextNumber(): number {
    return ++this.#counter
  }

  /**
   * Returns the length of a pause, which is below `mostMs`. It differs between members and between
   * calls, so that members don't all act at the same moment.
   */
  jitterMs(mostMs: number): number {
    const mixed = Math.imul(this.me * 31 + this.nextNumber(), 0x9e3779b1) >>> 8
    return mostMs <= 0 ? 0 : mixed % mostMs
  }

  persist(steps: readonly DiskStep[], thenSend: readonly AddressedPacket[]): number {
    const token = this.nextNumber()
    this.#out.push({ do: 'persist', token, steps, thenSend })
    return token
  }

  /**
   * Ends this member's role after the current input has been handled. If this is called twice, the
   * first reason is kept.
   */
  leave(reason: string, next?: PeerId, reload: boolean = false): void {
    this.#departure ??= { reason, next, reload }
  }

  /**
   * Ends the role because its leader has failed. The next election prefers other candidates to that
   * leader.
   */
  leaveFailed(leader: PeerId, reason: string): void {
    if (!this.isLeaving) this.failedLeaders.add(leader)
    this.leave(reason)
  }

  /**
   * Called when this member leads a quorum, or follows a leader that has one. Clears the list of
   * leaders that have failed earlier.
   */
  onServed(epoch: number): void {
    this.quorumWait.reset()
    this.failedLeaders.reset()
    this.voting.establish(epoch)
  }

  takeDeparture(): RoleExit | undefined {
    const departure = this.#departure
    this.#departure = undefined
    return departure
  }

  report(): DiskReport {
    return { ...this.disk.report(this.#readTree()), ...this.survey.standing }
  }

  /**
   * Stores the sender's disk report. If it shows a new recovery, logs whether that recovery
   * replaces this member's data, and why.
   */
  hearReport(from: PeerId, report: DiskReport | undefined): void {
    const knownEpoch = this.survey.reports.get(from)?.recovery?.epoch
    this.survey.hear(from, report)
    if (report?.recovery === undefined || report.recovery.epoch === knownEpoch) return
    const finding = judgeRecovery(report, this.report())
    if (finding !== 'no newer recovery') this.note('heard of a recovery', { from, finding })
  }

  /**
   * Returns this member's own disk report, and the reports that it has received from other members.
   */
  disks(): DiskReports {
    return new Map([[this.me, this.report()], ...this.survey.reports])
  }

  /**
   * Decides which members may lead, by comparing the disk reports of the members in the
   * configuration.
   *
   * An oracle (`oraclePath`) lets one of two voters continue alone. Each of the two may have done
   * so at some time, so their histories can legitimately differ. With an oracle, the reports from
   * other members of this ensemble are therefore ignored, and the voter with the later epoch wins
   * the election.
   */
  judge(): DiskVerdict {
    const { disk, me, members, options } = this
    const counts = ([id, { ensembleId }]: readonly [PeerId, DiskReport]): boolean => {
      if (id === me) return true
      if (options.hasOracle && !isForeignEnsemble(ensembleId, disk.ensembleId)) return false
      // If the administrator has marked this empty member as new with an `initialize` file, the
      // voters are meant to start from scratch. So ignore any data that observers still have.
      if (options.isEmptyTrusted && this.history.last === 0n) return members.isVoter(id)
      return members.isListed(id)
    }
    return judgeDisks(new Map([...this.disks()].filter(counts)), me, members.rules)
  }

  /**
   * Logs a warning that tells the administrator why this member is waiting. To avoid repeats, the
   * warning is logged only if `kind` has changed since the previous call.
   */
  ask(kind: AdminQuestion['kind'], text: string, cause?: string): void {
    const former = this.survey.question
    this.survey.ask(cause === undefined ? { kind, text } : { kind, text, cause })
    if (former?.kind !== kind) this.warn(kind, { why: text })
    // Stop serving read-only clients, because this member's data may be wrong. The member may be in
    // read-only mode already, because it learns of the problem only when it hears from another
    // member.
    if (former === undefined && kind !== 'data is lost')
      this.emit({ do: 'endReadOnly', reason: kind })
  }

  /**
   * Refuses to follow the leader that an election has chosen (`decision`). The refusal lasts until
   * that leader's epoch or history changes.
   */
  stayOut(decision: ElectionResult, what: string, isDifferent: boolean): void {
    this.survey.refuse(decision, isDifferent)
    const isLeftOut = this.contacts.apacheQuorum(this.members.rulesOfOthers) !== undefined
    if (isLeftOut && this.disk.isChosen) this.disk.suspendRecovery()
    const why = `${what} (leader: member ${decision.leader})`
    const { text, cause } = adminQuestionText(why, this.disks())
    this.ask('stays out', text, cause)
  }

  /**
   * Marks the ensemble id as final, meaning that no later leader may choose another one. Called
   * once a leader with this id has a quorum.
   */
  confirmEnsemble(): void {
    if (!this.disk.confirmIdentity()) return
    this.persist([{ step: 'ensembleId', id: this.disk.ensembleId }], [])
  }

  /**
   * Records on disk that the transactions in the tree are committed. Call this only while an
   * established leader has a quorum. At other times, the tree may contain uncommitted transactions.
   */
  rememberCommitted(): void {
    const { delivered } = this.history
    if (!this.disk.commit(delivered)) return
    this.emit({ do: 'remember', committed: delivered, lineage: this.disk.lineage(delivered) })
  }

  /**
   * Applies the member roles that an administrator has assigned with `zk recover`. They override
   * the roles in zoo.cfg. This is done only if reconfig is disabled. Returns whether a role
   * changed.
   */
  useRoles(recovery: RecoveryDecision | undefined): boolean {
    const { filed, isReconfigEnabled } = this.members
    return !isReconfigEnabled && this.impose(configWithChosenRoles(filed, recovery))
  }

  /**
   * Activates the configuration that a recovery has set. Returns whether that changed the
   * configuration.
   */
  impose(membership: Membership): boolean {
    if (!this.members.impose(membership)) return false
    this.emit({ do: 'activate', membership, isProven: true })
    return true
  }

  /**
   * Forgets the proposed configuration if its reconfig isn't in this member's history. The
   * configuration is stored first, so a crash can leave it without its transaction. Call this after
   * `OwnDisk.load`.
   */
  dropVoidProposal(): void {
    const { history, members } = this
    const version = members.proposed?.version as Zxid | undefined
    if (version === undefined || history.has(version)) return
    // Only the terms still tell of older transactions. Releases before 0.8.0 have left such files.
    const { base, terms } = history
    if (version <= base && historyContains(terms, terms, version) !== false) return
    members.replaceProposal(members.proven)
    // After the history has grown past that zxid, a restarted member could no longer tell.
    this.storeConfigs()
  }

  /**
   * Counts the quorum of a reconfig from now on, and stores its configuration. Call this before the
   * reconfig is appended to the log, in every role. Returns whether the reconfig was new.
   */
  seeReconfig(config: Membership): boolean {
    const { proposed, proven } = this.members
    // Only one reconfig can be open, so the newer of two proves that the older one is committed.
    if (!this.members.see(config)) {
      if (proposed?.version !== config.version && config.version > proven.version)
        this.activate(config)
      return false
    }
    if (proposed !== undefined) this.putInForce(proposed)
    this.storeConfigs()
    return true
  }

  /**
   * Returns the step that stores the configurations which this member counts now, if it needs one.
   */
  configSteps(): DiskStep[] {
    const { isReconfigEnabled, proposed, proven: committed } = this.members
    return isReconfigEnabled ? [{ step: 'config', committed, lastSeen: proposed ?? committed }] : []
  }

  storeConfigs(): void {
    this.persist(this.configSteps(), [])
  }

  /**
   * Returns this member's first vote in an election (quorum.md "Initial vote"). The zxid in the
   * vote is the last one that is safely in the transaction log, which may differ from the tree's
   * last zxid.
   */
  ownVote(): Vote {
    const { disk, members, voting } = this
    const { round } = voting
    if (this.isObserver) return { leader: NO_VOTE, zxid: zxid(NO_VOTE), round, peerEpoch: NO_VOTE }
    const isHelper = disk.isReplaced && !disk.isBlank
    const isCandidate = voting.isCandidate && !isHelper && !disk.isTreeWrong
    const mayLead = members.isCommittedVoter(this.me) && isCandidate
    const leader = mayLead ? BigInt(this.me) : NO_VOTE
    return { leader, zxid: disk.statedLast, round, peerEpoch: BigInt(disk.statedEpoch) }
  }

  notify(
    to: readonly PeerId[],
    vote: Vote,
    state: SenderState,
    stance: LeaderContactReport = NO_LEADER_CONTACT_REPORT,
  ): void {
    if (to.length === 0) return
    const notification = this.notification(vote, state, stance)
    this.emit({ do: 'notify', to, notification })
  }

  notification(
    vote: Vote,
    state: SenderState,
    stance: LeaderContactReport = NO_LEADER_CONTACT_REPORT,
  ): Notification {
    // Announce the newest configuration that was committed in this member's own history. If the
    // member has merely heard of a newer configuration from another member, it doesn't pass that
    // one on.
    if (this.#configOf !== this.members.proven) {
      this.#configOf = this.members.proven
      this.#configText = printMembership(this.#announced(this.#configOf))
    }
    const { ensembleId } = this.disk
    const extension = this.isReporting ? { disk: this.report(), stance } : { disk: undefined }
    const config = this.#configText
    return { state, ...vote, version: NOTIFICATION_VERSION, config, ensembleId, ...extension }
  }

  /**
   * Returns the configuration to announce in votes. An observer with `observer.pinned` replaces the
   * configuration's version with 0, unless a reconfig has set that version.
   *
   * This protects Apache voters that have reconfig disabled, whose configuration stays at version
   * 0. Such a voter restarts its election whenever a vote announces a higher version and a member's
   * IP address has changed. IP addresses change whenever a pod is replaced.
   */
  #announced(config: Membership): Membership {
    const isStatic = counterOf(config.version as Zxid) === 0
    const isBystander = this.options.isPinnedObserver && this.isObserver
    return isStatic && isBystander ? { ...config, version: 0n } : config
  }

  /** Whether this member tells others about its disk. Apache's members do not. */
  get isReporting(): boolean {
    return (this.options.features & ProtocolFeature.ancestry) !== 0
  }

  /** Puts a committed configuration into force, and stores it. */
  activate(config: Membership): void {
    const { proven } = this.members
    this.putInForce(config)
    if (this.members.proven !== proven) this.storeConfigs()
  }

  /** Like `activate`, for a caller that adds `configSteps` to its own steps. */
  putInForce(config: Membership): void {
    if (!this.members.activate(config)) return
    this.emit({ do: 'activate', membership: this.members.committed, isProven: true })
  }

  /**
   * Handles another member's report that `config` is in force. Returns whether the set of members
   * changed.
   */
  hear(config: Membership): boolean {
    const changed = this.members.hear(config)
    if (changed === 'nothing') return false
    this.emit({ do: 'activate', membership: this.members.known, isProven: false })
    return changed === 'members'
  }

  /**
   * Forgets a configuration that this member had learned from another member, because it turned out
   * to belong to a different history. This member goes back to counting quorums with its own
   * committed configuration.
   */
  refuteHeard(): void {
    const { committed, proven } = this.members
    this.otherVoters.refute(committed.version)
    this.members.activate(proven)
    this.emit({ do: 'activate', membership: proven, isProven: false })
  }
}

function factsOf({ delivered }: LogHistory): TreeFacts {
  return {
    lastZxid: delivered,
    lastWrite: delivered,
    lastWriteMs: 0,
    znodes: Number(delivered > 0n),
  }
}

export function quorumPacket(
  type: PacketType,
  zxid: Zxid = UNUSED_ZXID,
  data: Uint8Array | null = null,
): QuorumPacket {
  return { type, zxid, data, authinfo: null }
}

export function ackPacket(zxid: Zxid): QuorumPacket {
  return quorumPacket(PacketType.ack, zxid)
}

/**
 * Returns the zxid that stands for an epoch in NEWLEADER, LEADERINFO and other packets. Its counter
 * is 0.
 */
export function epochZxid(epoch: number): Zxid {
  return makeZxid(epoch, 0)
}
