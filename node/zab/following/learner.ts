/**
 * The logic that followers and observers share: connecting to the leader, accepting its epoch and
 * synchronising (quorum.md "Discovery", quorum.md "Learner synchronisation"). After NEWLEADER,
 * `Follower` or `Observer` handles the proposals and commits. Until UPTODATE, the learner applies
 * no transactions and serves no clients.
 */
import { invariant, unreachable } from '../../../lib/base/invariant.ts'
import type { Membership } from '../../../lib/wire/config-string.ts'
import {
  type LeaderContactReport,
  NO_LEADER_CONTACT_REPORT,
  NO_VOTE,
  type Notification,
  SenderState,
} from '../../../lib/wire/frames/notification.ts'
import { epochOf, hex, NO_ZXID, type PeerId } from '../../../lib/wire/ids.ts'
import { isQuorumOfAll } from '../../../lib/wire/quorum-rule.ts'
import { JuteError } from '../../../lib/wire/reader.ts'
import {
  committedConfigOf,
  encodeAckEpoch,
  encodeLearnerInfo,
  isTooOldPeer,
  LEARNER_PROTOCOL_VERSION,
  PacketType,
  PEER_IS_TOO_OLD,
  ProtocolFeature,
  packetName,
  type QuorumPacket,
  readDesignatedLeader,
  readLeaderInfo,
} from '../../../lib/wire/records/quorum.ts'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import { ackPacket, epochZxid, type PeerCore, quorumPacket } from '../core.ts'
import { DiskAdmission } from '../disks/admission.ts'
import { duplicateIdText } from '../disks/disk-text.ts'
import { APPOINTED_ROUND, type ElectionResult } from '../election/vote.ts'
import { AlarmName, type LinkId, type PeerInput, type RoleInput } from '../inputs.ts'
import type { LearnerHandle } from '../leading/learner-handle.ts'
import { isOpenReconfig, parseConfig } from '../membership/membership-tracker.ts'
import { Observer } from '../observing/observer.ts'
import { ObserverMaster } from '../observing/observer-master.ts'
import { SilenceCounter } from '../silence-counter.ts'
import { BacklogDelivery, isHistoryWhole } from '../synchronisation/backlog-delivery.ts'
import { adoptConfigs } from '../synchronisation/config-steps.ts'
import { answerEpoch } from '../synchronisation/epochs.ts'
import { inSafeOrder } from '../synchronisation/learner-steps.ts'
import { SyncBuffer } from '../synchronisation/sync-buffer.ts'
import { Follower } from './follower.ts'
import { LeaderMonitor } from './leader-monitor.ts'
import type { LearnerPhase } from './learner-phase.ts'

/**
 * The time that is allowed for one message to cross an open connection. `expectSignOfLife` uses it
 * to set a deadline for a leader that may not lead. If the leader is only slow and misses the
 * deadline, the learner finds that leader again in the next election.
 */
const ONE_WAY_MS = 500
/**
 * An Apache member that a reconfig has appointed gets this many times as long to open its quorum
 * port, which is about what Apache's learners allow. It first shuts down its former role, and it
 * doesn't announce that it leads. If we left, it would wait for us until initLimit.
 */
const APACHE_TIME_FACTOR = 10

export class Learner {
  /** True if this member receives committed transactions, but its acks do not count. */
  readonly isObserving: boolean
  readonly leader: PeerId
  readonly #core: PeerCore
  /** The epoch that the votes named for the leader. The leader's present epoch isn't below it. */
  readonly #electedEpoch: bigint
  readonly #hasLeaderQuorum: boolean
  readonly #admission: DiskAdmission
  readonly #silence: SilenceCounter
  readonly #monitor: LeaderMonitor
  readonly #stream: Follower | Observer
  /** Serves observers while this member follows. */
  #master: ObserverMaster | undefined = undefined
  #servedBy: PeerId | undefined = undefined
  /**
   * True if this member is served by an observer master that runs Apache ZooKeeper. Such a master
   * may start serving before it has applied all transactions of earlier epochs.
   */
  #isMasterSlow = false
  /**
   * Whether the leader accepts pings from this member before the ack of NEWLEADER. An Apache leader
   * doesn't, because it expects the ack as the next packet.
   */
  #takesEarlyPings = false
  /** True if more of the leader's history has been written to disk since the last half tick. */
  #hasPersisted = false
  #phase: LearnerPhase = 'connecting'
  #link: LinkId = -1
  #attempt = -1
  #attempts = 0
  #token = -1
  #epoch = -1
  #buffer: SyncBuffer
  readonly #delivery: BacklogDelivery
  #isUpToDate = false
  /**
   * True if the leader has only offered an epoch that this member had accepted before. If it needs
   * this member for its quorum, it closes its links and begins again with a later epoch.
   */
  #wasOfferedKnownEpoch = false
  #expectsSignOfLife = false
  /** The leader's committed configuration, if it has sent that. */
  #leaderConfig: Membership | undefined = undefined
  /** This member's role in the configuration with which it chose how to join. */
  readonly #wasObserver: boolean

  constructor(core: PeerCore, decision: ElectionResult) {
    const leader = Number(decision.leader)
    this.#core = core
    this.leader = leader
    this.#electedEpoch = decision.peerEpoch
    this.#hasLeaderQuorum = decision.isEstablished
    this.#wasObserver = core.isObserver
    this.#admission = new DiskAdmission(core, decision)
    this.isObserving =
      core.isObserver || (decision.isEstablished && core.disk.observedEpoch !== undefined)
    this.#silence = new SilenceCounter(
      core.options.connectLimitTicks || core.options.initLimitTicks,
    )
    this.#monitor = new LeaderMonitor(core, leader, {
      isBusy: () => this.#phase === 'promising' || this.#phase === 'logging',
      isConnecting: () => this.#phase === 'connecting',
      hasMaster: () => this.#servedBy !== undefined,
      probe: () => void this.#call(true),
    })
    this.#stream = this.isObserving ? new Observer(core) : new Follower(core)
    this.#buffer = new SyncBuffer('diff', core.history.last)
    this.#delivery = new BacklogDelivery(core)
  }

  get phase(): LearnerPhase {
    return this.#phase
  }

  get epoch(): number {
    return this.#epoch
  }

  /** The voter that serves this observer in the leader's place. */
  get observerMaster(): PeerId | undefined {
    return this.#servedBy
  }

  /** Observers that this member serves. */
  get learners(): Iterable<LearnerHandle> {
    return this.#master?.learners ?? []
  }

  /** Names the member that this learner connects to, for the log. */
  get #source(): string {
    const master = this.#servedBy
    return master === undefined ? `leader ${this.leader}` : `observer master ${master}`
  }

  get stance(): LeaderContactReport {
    return {
      ...NO_LEADER_CONTACT_REPORT,
      isServed: this.#monitor.isServed,
      doubts: this.#monitor.doubts,
    }
  }

  start(): void {
    this.#setTick()
    this.#monitor.start()
    this.#connect()
    if (this.#isLeaderDown) this.expectSignOfLife(1)
  }

  /**
   * Sets a deadline for a leader that may be down. The leader must accept our connection or
   * announce that it leads before the deadline. `messages` is the number of network trips to
   * allow for, each of which may take `ONE_WAY_MS`.
   */
  expectSignOfLife(messages: number, extraMs: number = 0): void {
    if (this.#expectsSignOfLife) return
    this.#expectsSignOfLife = true
    const afterMs = messages * ONE_WAY_MS * this.#timeFactor + extraMs
    this.#core.emit({ do: 'setAlarm', name: AlarmName.handOver, afterMs })
  }

  get #timeFactor(): number {
    const { contacts, isReporting, survey, voting } = this.#core
    const isApache =
      isReporting && contacts.givesNoStance(this.leader) && !survey.reports.has(this.leader)
    return isApache && voting.vote.round === APPOINTED_ROUND ? APACHE_TIME_FACTOR : 1
  }

  /** Handles a voter's notification. */
  onNotification(from: PeerId, notification: Notification): void {
    if (this.#monitor.onNotification(from, notification)) this.#depose()
    else if (from === this.leader && !this.#monitor.isServed) this.#onElected(notification)
  }

  /**
   * Handles an election notification from the elected leader, before that leader has finished
   * synchronising this member.
   */
  #onElected({ leader, round, state }: Notification): void {
    if (state === SenderState.leading) {
      if (this.#expectsSignOfLife) this.#core.clearAlarms(AlarmName.handOver)
      this.#expectsSignOfLife = false
      return
    }
    // A learner often knows the result of an election before the leader does, so a LOOKING
    // notification of the same round is normal. A late vote may even make the leader support
    // another candidate, until it hears that a quorum already follows it.
    const own = this.#core.voting.vote.round
    const isForAnother = round === own && leader !== NO_VOTE && Number(leader) !== this.leader
    if (own === APPOINTED_ROUND || (round <= own && !isForAnother) || this.#link >= 0) return
    if (isForAnother && state === SenderState.looking) this.expectSignOfLife(2)
    else this.#giveUp(`leader ${this.leader} has moved on to another election`)
  }

  /** Whether this member is connecting to a leader that seems to have exited. */
  get #isLeaderDown(): boolean {
    const isCalled = this.#phase === 'connecting' && this.#servedBy === undefined
    return isCalled && this.#core.contacts.hasExited(this.leader)
  }

  onPeerDown(): void {
    if (this.#isLeaderDown) this.expectSignOfLife(1)
    this.#leaveIfVoteIsNeeded()
  }

  /**
   * Leaves the leader if this member is a voter that is connected as an observer, and the ensemble
   * needs its acks. While it observes, this member acknowledges nothing, but an Apache leader still
   * counts it as part of its quorum. That leader then can't commit anything unless the other voters
   * form a quorum by themselves. Leaving forces a new epoch, in which this voter's acks count.
   */
  #leaveIfVoteIsNeeded(): void {
    const { contacts, isObserver, me, members } = this.#core
    if (!this.isObserving || isObserver) return
    if (isQuorumOfAll(members.rules, id => id !== me && !contacts.unreachable.has(id))) return
    this.#core.leave('the others are no quorum without this voter')
  }

  /** Closes the links and clears the alarms of this role. */
  stop(): void {
    if (this.#phase === 'serving') this.#core.rememberCommitted()
    this.#core.clearAlarms(
      AlarmName.tick,
      AlarmName.leaderCheck,
      AlarmName.connect,
      AlarmName.catchUp,
    )
    if (this.#expectsSignOfLife) this.#core.clearAlarms(AlarmName.handOver)
    if (this.#link >= 0) {
      const member = this.#servedBy ?? this.leader
      this.#core.emit({ do: 'close', link: this.#link, reason: 'the role ended', member })
    }
    this.#link = -1
    this.#master?.stop()
    this.#master = undefined
  }

  on(input: RoleInput): void {
    switch (input.on) {
      case 'connected':
        this.#onConnected(input.attempt, input.link)
        return
      case 'connectFailed':
        if (input.attempt === this.#attempt) this.#onConnectFailed()
        return
      case 'linkDown':
        if (input.link === this.#link) this.#onLinkDown()
        else this.#master?.onLinkDown(input.link)
        return
      case 'progress':
        if (input.link === this.#link) this.#onProgress()
        else this.#master?.onProgress(input.link)
        return
      case 'packets':
        this.#onPackets(input.link, input.packets)
        return
      case 'snapshot':
        if (input.link === this.#link) this.#onSnapshot(input)
        return
      case 'logRead':
        this.#master?.onLogRead(input.token, input.slice)
        return
      case 'persisted':
        if (input.token === this.#token) this.#onPersisted()
        return
      case 'persisting':
        this.#hasPersisted = this.#phase === 'logging'
        return
      case 'notTruncated':
        if (input.token !== this.#token) return
        // The log can't be truncated, so ask the leader for a snapshot, which replaces both the log
        // and the tree in one step. Emptying the log first would be unsafe. If the member then
        // crashed, it would restart and vote with a high epoch but without any transactions.
        this.#core.disk.requireSnapshot({ isOnTrial: false, setAside: undefined })
        // The history in memory has already been truncated, but the log on disk hasn't. So leave
        // the leader, and reload the history from disk.
        this.#core.leave('the log cannot be cut there: asks for everything', undefined, true)
        return
      case 'wrongTree':
        if (this.#phase === 'serving') this.#admission.onWrongTree(this.#epoch)
        return
      case 'alarm':
        this.#onAlarm(input.name)
        return
      case 'forward':
        if (this.#phase === 'serving') this.#forward(input.packets)
        return
      case 'accepted':
        if (this.#master !== undefined) this.#master.onAccepted(input.link)
        else this.#core.emit({ do: 'close', link: input.link, reason: 'this member does not lead' })
        return
      case 'durable':
        this.#monitor.onDurable(input.upTo)
        return
      case 'propose':
      case 'answer':
      case 'sync':
      case 'handOver':
      case 'oracle':
        return
      default:
        unreachable(input)
    }
  }

  #connect(): void {
    this.#attempts++
    this.#servedBy = this.#core.masters.next(this.#masters())
    this.#attempt = this.#call(false)
  }

  /**
   * Starts opening a connection, and returns a number that identifies the attempt. The result
   * arrives later with the same number, as the input `connected` or `connectFailed`.
   */
  #call(isProof: boolean): number {
    const attempt = this.#core.nextNumber()
    const port = this.#servedBy === undefined ? 'quorum' : 'observerMaster'
    this.#core.emit({ do: 'connect', to: this.#servedBy ?? this.leader, attempt, port, isProof })
    return attempt
  }

  #onProgress(): void {
    this.#silence.reset()
    this.#monitor.onReached()
  }

  /** Returns the followers that this observer may connect to instead of the leader. */
  #masters(): readonly PeerId[] {
    const { isObserver, masters, members, options } = this.#core
    if (!isObserver || !options.hasObserverMasters) return []
    return masters.mastersAmong(members.rules[0]!.voters, this.leader)
  }

  #forward(packets: readonly QuorumPacket[]): void {
    if (this.#master === undefined) this.#core.emit({ do: 'send', to: [this.#link], packets })
    else for (const request of packets) this.#master.forward(request, undefined)
  }

  #onConnectFailed(): void {
    if (this.#phase !== 'connecting') return
    const { connectRetryMs, observerReconnectDelayMs } = this.#core.options
    const waitMs = connectRetryMs[this.#attempts - 1]
    this.#attempt = -1
    if (waitMs === undefined || this.#isLeaderDown) {
      this.#giveUp(`${this.#source} cannot be reached`)
      return
    }
    const isTurnOver = this.#servedBy !== undefined && this.#attempts % this.#masters().length === 0
    const afterMs =
      waitMs * this.#timeFactor + (isTurnOver ? this.#core.jitterMs(observerReconnectDelayMs) : 0)
    this.#core.emit({ do: 'setAlarm', name: AlarmName.connect, afterMs })
  }

  #onLinkDown(): void {
    this.#link = -1
    const expectsLaterEpoch = this.#phase === 'promised' && this.#wasOfferedKnownEpoch
    if (this.#phase !== 'registered' && !expectsLaterEpoch) {
      this.#giveUp(`the link to ${this.#source} broke`)
      return
    }
    // The leader has sent no history yet, so treat this as a failed attempt to connect. A proxy or
    // a service mesh may accept the connection before the leader listens.
    this.#phase = 'connecting'
    this.#onConnectFailed()
  }

  #onConnected(attempt: number, link: LinkId): void {
    if (this.#monitor.isServed) {
      this.#monitor.onReached()
      const reason = 'this second link only checked that the leader is up'
      this.#core.emit({ do: 'close', link, reason })
      return
    }
    if (attempt !== this.#attempt || this.#phase !== 'connecting') {
      this.#core.emit({ do: 'close', link, reason: 'too late' })
      return
    }
    this.#link = link
    this.#phase = 'registered'
    this.#silence.setLimit(this.#core.options.initLimitTicks)
    const { me, members, options } = this.#core
    const { acceptedEpoch, ensembleId, resync } = this.#core.disk
    const info = encodeLearnerInfo({
      serverId: BigInt(me),
      protocolVersion: LEARNER_PROTOCOL_VERSION,
      configVersion: members.proven.version,
      features: options.features | (resync === undefined ? 0 : ProtocolFeature.snapshotOnly),
      ensembleId,
      processId: this.#core.isReporting ? options.freshId : 0n,
    })
    const type = this.isObserving ? PacketType.observerInfo : PacketType.followerInfo
    this.#core.send([link], quorumPacket(type, epochZxid(acceptedEpoch), info))
  }

  #onAlarm(name: AlarmName): void {
    if (name === AlarmName.connect && this.#phase === 'connecting') this.#connect()
    if (name === AlarmName.handOver && this.#phase === 'connecting') {
      // After a hand-over, the new leader may not know yet that it was appointed. So leave it
      // without recording it as a failed leader.
      this.#core.leave(`leader ${this.leader} shows no sign of life (connecting)`)
    }
    if (name === AlarmName.leaderCheck && this.#monitor.onAlarm()) this.#depose()
    if (name === AlarmName.catchUp) {
      if (this.#phase === 'delivering') this.#deliver()
      else this.#master?.onCatchUp()
    }
    if (name !== AlarmName.tick) return
    if (this.#silence.tick()) {
      const reason = `${this.#source} was silent too long (${this.#phase})`
      // With a short syncLimit, this happens before the voters have agreed that the leader failed.
      if (this.#servedBy === undefined) this.#core.leaveFailed(this.leader, reason)
      else this.#core.leave(reason)
      return
    }
    this.#master?.onTick()
    // Writing a large snapshot to disk may take longer than initLimit. So ping the leader as long
    // as that write makes progress, to keep the leader from dropping this member. If the disk
    // hangs, no ping is sent.
    if (this.#hasPersisted && this.#takesEarlyPings && this.#phase === 'logging') {
      this.#core.send([this.#link], quorumPacket(PacketType.ping))
    }
    this.#hasPersisted = false
    if (this.#phase === 'serving') this.#core.rememberCommitted()
    this.#setTick()
  }

  #setTick(): void {
    const afterMs = this.#core.options.tickTimeMs / 2
    this.#core.emit({ do: 'setAlarm', name: AlarmName.tick, afterMs })
  }

  /**
   * Stops following a leader that has failed. If that leader never finished synchronising this
   * member, this member prefers other candidates in the next election.
   */
  #giveUp(reason: string): void {
    if (this.#monitor.isServed || this.#servedBy !== undefined) this.#core.leave(reason)
    else this.#core.leaveFailed(this.leader, reason)
  }

  #depose(): void {
    if (this.#servedBy !== undefined) {
      const reason = `observer master ${this.#servedBy} is silent (${this.#phase})`
      this.#core.masters.onLost(this.#servedBy)
      // A silent observer master may only be slow, because it sends nothing while it searches its
      // log for the transactions that we need. So if it went silent before it had synchronised us,
      // record a failure. Repeated failures make this member wait longer for the next observer
      // master.
      if (this.#monitor.isServed) this.#core.leave(reason)
      else this.#core.leaveFailed(this.#servedBy, reason)
      return
    }
    const reason = `leader ${this.leader} is silent or stuck, and a quorum agrees`
    this.#core.leaveFailed(this.leader, `${reason} (${this.#phase})`)
  }

  #onPackets(link: LinkId, packets: readonly QuorumPacket[]): void {
    for (const received of packets) {
      if (link === this.#link) this.#onPacket(received)
      else this.#master?.onPacket(link, received)
      if (this.#core.isLeaving) return
    }
  }

  #onPacket(received: QuorumPacket): void {
    this.#silence.reset()
    this.#monitor.onPacket(received)
    try {
      if (this.#phase === 'serving' || this.#phase === 'delivering') this.#onStream(received)
      else if (received.type !== PacketType.ping) this.#onSyncPacket(received)
    } catch (error) {
      if (!(error instanceof JuteError)) throw error
      this.#core.leave(`${packetName(received.type)} cannot be read: ${error.message}`)
    }
  }

  #onStream(received: QuorumPacket): void {
    switch (received.type) {
      case PacketType.ping:
        this.#core.emit({ do: 'answerPing', link: this.#link, zxid: received.zxid })
        return
      case PacketType.sync:
      case PacketType.revalidate:
        if (this.#master === undefined) this.#core.emit({ do: 'answered', packet: received })
        else this.#master.onAnswer(received)
        return
      case PacketType.handOver: {
        const next = readDesignatedLeader(received.data ?? new Uint8Array(0))
        this.#core.leave(`leader ${this.leader} hands over to ${next}`, next)
        return
      }
      default:
        if (this.#phase === 'delivering') this.#afterNewLeader(received)
        else this.#stream.onPacket(received, this.#link, true)
    }
  }

  #onSyncPacket(received: QuorumPacket): void {
    const { type } = received
    this.#wasOfferedKnownEpoch = false
    if (this.#phase === 'registered' && type === PacketType.leaderInfo) {
      this.#onLeaderInfo(received)
    } else if (this.#phase === 'registered' && type === PacketType.idInUse) {
      this.#core.ask('id is in use', duplicateIdText(this.#core.me))
      this.#core.leave('another process has the id of this member')
    } else if (this.#phase === 'promised') {
      if (type === PacketType.ancestry) this.#onAncestry(received)
      else this.#onFirst(received)
    } else if (this.#phase === 'syncing') {
      if (type === PacketType.newLeader) this.#onNewLeader(received)
      else this.#onHistory(received)
    } else if (this.#phase === 'logging' || this.#phase === 'acked') {
      this.#afterNewLeader(received)
    } else {
      this.#core.leave(`unexpected ${packetName(type)} (${this.#phase})`)
    }
  }

  #onLeaderInfo(received: QuorumPacket): void {
    const features = received.data === null ? 0 : readLeaderInfo(received.data).features
    if (isTooOldPeer(features)) {
      this.#refuseOldRelease()
      return
    }
    const epoch = epochOf(received.zxid)
    if (this.#servedBy !== undefined && epoch < this.#electedEpoch) {
      this.#leaveStaleMaster(this.#servedBy)
      return
    }
    this.#core.masters.onAccepted()
    this.#admission.isThroughMaster = this.#servedBy !== undefined
    const { disk } = this.#core
    const { acceptedEpoch, observedEpoch } = disk
    const answer = answerEpoch(epoch, acceptedEpoch)
    if (answer === 'refuse' && !this.#admission.mayObserve(epoch)) return
    if (answer !== 'refuse' && observedEpoch !== undefined) {
      disk.observe(undefined)
      if (this.isObserving && !this.#core.isObserver) {
        this.#core.leave(`epoch ${epoch} has begun: this member counts again`)
        return
      }
    }
    this.#epoch = epoch
    this.#isMasterSlow = this.#servedBy !== undefined && features === 0
    this.#takesEarlyPings = features !== 0
    const both = features & this.#core.options.features
    this.#admission.onLeaderInfo(epoch)
    if (this.#stream instanceof Follower)
      this.#stream.takesRuns = (both & ProtocolFeature.runs) !== 0
    const { currentEpoch: statedEpoch, lastZxid: last } = this.#admission.promise(both !== 0)
    const known = answer !== 'accept'
    const ack = quorumPacket(PacketType.ackEpoch, last, encodeAckEpoch(known ? -1 : statedEpoch))
    if (known) {
      this.#wasOfferedKnownEpoch = !this.isObserving && (both & ProtocolFeature.ancestry) !== 0
      this.#phase = 'promised'
      this.#core.send([this.#link], ack)
      return
    }
    this.#phase = 'promising'
    const envelope = { link: this.#link, packet: ack }
    this.#token = this.#core.persist([{ step: 'acceptedEpoch', epoch }], [envelope])
  }

  #refuseOldRelease(): void {
    const reason = `member ${this.#servedBy ?? this.leader} ${PEER_IS_TOO_OLD}`
    this.#core.ask('stays out', reason)
    // If the upgraded voters are a quorum, they can elect one of themselves. But if this leader has
    // a quorum, another election would only find it again, so wait until the link ends or times
    // out.
    if (!this.#hasLeaderQuorum) this.#core.leaveFailed(this.leader, reason)
  }

  /** Tries another observer master, because this one hasn't noticed that its leader is gone. */
  #leaveStaleMaster(member: PeerId): void {
    const reason = 'the observer master still follows an earlier leader'
    this.#core.emit({ do: 'close', link: this.#link, reason, member })
    this.#onLinkDown()
  }

  #onAncestry(received: QuorumPacket): void {
    this.#admission.onAncestry(received)
    const text = committedConfigOf(received)
    this.#leaderConfig = text === undefined ? undefined : parseConfig(text)
  }

  /**
   * Handles the first packet of a synchronisation. A SNAP arrives as the input `snapshot` instead.
   */
  #onFirst(received: QuorumPacket): void {
    const { disk, history } = this.#core
    if (this.#admission.asksForSnapshot()) return
    const mustResync = disk.resync !== undefined
    if (received.type === PacketType.diff) {
      // If this member's data must be replaced, it needs a snapshot, so refuse a DIFF. To use a
      // DIFF, the member would have to delete its old history before the new history has arrived.
      // The only exception is a DIFF with zxid 0. The leader's history is then empty, so the
      // deletion is safe.
      if (mustResync && received.zxid !== 0n) this.#core.leave('a DIFF cannot repair this log')
      else if (mustResync) this.#begin(new SyncBuffer('reset', NO_ZXID))
      else if (history.last < 0n) this.#core.leave('a DIFF cannot repair a lost database')
      else this.#begin(new SyncBuffer('diff', history.last))
    } else if (received.type === PacketType.trunc) {
      if (mustResync || received.zxid > history.last || received.zxid < 0n) {
        this.#core.leave(`TRUNC to ${hex(received.zxid)}, but the log ends ${hex(history.last)}`)
      } else {
        this.#begin(new SyncBuffer('trunc', received.zxid))
      }
    } else {
      this.#core.leave(`unexpected ${packetName(received.type)} as first packet of the sync`)
    }
  }

  #onSnapshot({ zxid, continues }: Extract<PeerInput, { on: 'snapshot' }>): void {
    this.#onProgress()
    if (this.#phase !== 'promised') {
      this.#core.leave(`unexpected SNAP (${this.#phase})`)
      return
    }
    if (!this.#admission.mayInstall(continues)) return
    this.#begin(new SyncBuffer('snap', zxid))
  }

  #begin(buffer: SyncBuffer): void {
    invariant(this.#phase === 'promised', 'history follows the promise')
    this.#buffer = buffer
    this.#phase = 'syncing'
    this.#admission.onStart(buffer.kind, buffer.start)
    this.#core.note('sync', { kind: buffer.kind, zxid: hex(buffer.start), leader: this.leader })
  }

  #onHistory(received: QuorumPacket): void {
    const problem = this.#buffer.take(received)
    if (problem !== undefined) this.#core.leave(problem)
  }

  /**
   * Handles NEWLEADER (quorum.md "Learner synchronisation"). The learner makes the history durable,
   * then makes currentEpoch durable, and only then sends the ack. It never acknowledges a proposal
   * before it has acknowledged NEWLEADER (ZOOKEEPER-3911, 4643, 4646, 4685).
   */
  #onNewLeader(received: QuorumPacket): void {
    if (received.zxid !== epochZxid(this.#epoch)) {
      this.#core.leave(`NEWLEADER ${hex(received.zxid)}, but epoch ${this.#epoch} was promised`)
      return
    }
    const { disk, history } = this.#core
    const data = received.data
    const text = data === null || data.length < 2 ? undefined : decodeUtf8(data, 0, data.length)
    const named = text === undefined ? undefined : parseConfig(text)
    const wasEmpty = disk.isUnprovenEmpty || history.last < 0n
    const ofHistory = this.#buffer.steps(history)
    const isFilled = wasEmpty && history.last > 0n
    const epoch = this.#epoch
    const steps = inSafeOrder({
      ...ofHistory,
      ...adoptConfigs(this.#core, this.#buffer, { committed: this.#leaderConfig, named }),
      ...this.#admission.steps(ofHistory.cut),
      refill: isFilled || this.#admission.isRecoveryNew ? { step: 'refill' } : undefined,
      currentEpoch: disk.currentEpoch === epoch ? undefined : { step: 'currentEpoch', epoch },
    })
    const acks = [ackPacket(received.zxid)]
    if (!this.isObserving) for (const zxid of this.#buffer.uncommitted) acks.push(ackPacket(zxid))
    this.#phase = 'logging'
    this.#silence.setLimit(this.#core.options.initLimitTicks)
    const thenSend = acks.map(ack => ({ link: this.#link, packet: ack }))
    this.#token = this.#core.persist(steps, thenSend)
  }

  #onPersisted(): void {
    this.#token = -1
    if (this.#phase === 'promising') {
      this.#core.disk.accept(this.#epoch)
      this.#phase = 'promised'
    } else if (this.#phase === 'logging') {
      this.#core.disk.enter(this.#epoch, this.#admission.ensembleId, this.#admission.recovery)
      this.#phase = 'acked'
      this.#silence.setLimit(this.#core.options.syncLimitTicks)
      if (this.#isUpToDate) this.#beginDelivery()
    }
  }

  /**
   * Handles the packets that follow NEWLEADER. Commits are only recorded here. Their transactions
   * aren't applied before UPTODATE, because until then the leader may lack a quorum. After
   * UPTODATE, this method keeps recording new commits while the earlier transactions are being
   * applied.
   */
  #afterNewLeader(received: QuorumPacket): void {
    switch (received.type) {
      case PacketType.upToDate:
        this.#isUpToDate = true
        if (this.#phase === 'acked') this.#beginDelivery()
        return
      case PacketType.commit:
      case PacketType.commitAndActivate:
        if (!this.#buffer.commit(received.zxid, this.#core.history.last)) {
          this.#core.leave(`commit of ${hex(received.zxid)}, which was never proposed`)
        }
        return
      case PacketType.inform:
      case PacketType.informAndActivate:
        this.#stream.onPacket(received, this.#link, false)
        this.#buffer.commit(received.zxid, this.#core.history.last)
        return
      case PacketType.proposal:
        this.#stream.onPacket(received, this.#link, false)
        return
      default:
      // Other packets are of no use before UPTODATE.
    }
  }

  #beginDelivery(): void {
    invariant(this.#core.disk.currentEpoch === this.#epoch, 'a durable history is delivered')
    this.#phase = 'delivering'
    this.#core.onServed(this.#epoch)
    this.#monitor.onServed()
    this.#core.send([this.#link], ackPacket(epochZxid(this.#epoch)))
    this.#deliver()
  }

  #deliver(): void {
    const { committed } = this.#buffer
    if (!this.#delivery.proceed(committed)) return
    if (this.#core.history.delivered >= committed) this.#serve()
    else this.#core.leave(`commit of ${hex(committed)}, which was never proposed`)
  }

  #serve(): void {
    const { history } = this.#core
    invariant(history.delivered >= this.#buffer.committed, 'clients see every known commit')
    this.#phase = 'serving'
    this.#core.survey.onServing()
    if (this.#admission.hasLeaderId) this.#core.confirmEnsemble()
    // Assume that the other members' disks match the leader's history, because the leader has
    // synchronised them or is doing so now.
    for (const { id } of this.#core.members.known.members) this.#core.survey.trustDisk(id)
    const { proposed, proven } = this.#core.members
    const isOpen = proposed === undefined || isOpenReconfig(proposed, history.delivered)
    // This also ends the use of a configuration that another member has merely reported.
    this.#core.activate(isOpen ? proven : proposed)
    this.#core.useRoles(this.#core.disk.recovery)
    if (this.#core.isObserver !== this.#wasObserver) {
      this.#core.leave('the configuration gives this member another role', this.leader)
      return
    }
    if (this.#stream instanceof Follower && this.#core.options.hasObserverMasters) {
      this.#master = new ObserverMaster(this.#core, this.#epoch, this.#link)
      this.#stream.relay = this.#master
    }
    this.#core.emit({
      do: 'serve',
      role: this.isObserving ? 'observing' : 'following',
      epoch: this.#epoch,
      isHistoryWhole: isHistoryWhole(history, this.#epoch, this.#isMasterSlow),
    })
  }
}
