/**
 * The leader's role. It begins with discovery and synchronisation (quorum.md "Discovery and
 * synchronisation"), and continues with broadcast (quorum.md "Broadcast"). The leader first makes
 * its acceptedEpoch durable. When a quorum has accepted the same epoch, the leader makes its
 * currentEpoch durable. It serves no clients before that.
 */

import { invariant, unreachable } from '../../../lib/base/invariant.ts'
import {
  type LeaderContactReport,
  NO_LEADER_CONTACT_REPORT,
  type Notification,
} from '../../../lib/wire/frames/notification.ts'
import { epochOf, hex, isPlausibleEpoch, type PeerId, type Zxid } from '../../../lib/wire/ids.ts'
import { isQuorumOfAll } from '../../../lib/wire/quorum-rule.ts'
import { JuteError } from '../../../lib/wire/reader.ts'
import {
  encodeLeaderInfo,
  isLowOnSpace,
  isTooOldPeer,
  PacketType,
  PEER_IS_TOO_OLD,
  ProtocolFeature,
  packetName,
  type QuorumPacket,
  readAckEpoch,
} from '../../../lib/wire/records/quorum.ts'
import { epochZxid, type PeerCore, quorumPacket } from '../core.ts'
import {
  areDifferentIds,
  isConfirmedId,
  NO_ENSEMBLE_ID,
  proposedEnsembleId,
} from '../disks/ensemble-id.ts'
import type { DiskStep } from '../effects.ts'
import { AlarmName, type HandOverRequest, type LinkId, type RoleInput } from '../inputs.ts'
import {
  EPOCH_MAX,
  EpochProposal,
  epochForLoneLeader,
  isAhead,
  type StateSummary,
} from '../synchronisation/epochs.ts'
import { type Lag, LearnerSync } from '../synchronisation/leader-sync.ts'
import { Broadcast } from './broadcast.ts'
import { HandOver } from './hand-over.ts'
import { Heartbeat } from './heartbeat.ts'
import { isLaterPhase, type LeaderPhase } from './leader-phase.ts'
import { Leadership } from './leadership.ts'
import { ID_IS_CONNECTED, LearnerHandle, readLearnerIntroduction } from './learner-handle.ts'
import { SyncRequests } from './sync-requests.ts'

export class Leader {
  readonly #core: PeerCore
  /** `#links` has every open link to a learner. `#handles` has the current link of each member. */
  readonly #links = new Map<LinkId, LearnerHandle>()
  readonly #handles = new Map<PeerId, LearnerHandle>()
  readonly #proposal: EpochProposal
  readonly #summary: StateSummary
  readonly #promises: Set<PeerId>
  readonly #leadership: Leadership
  readonly #heartbeat: Heartbeat
  readonly #syncs: SyncRequests
  readonly #learnerSync: LearnerSync
  /** The voters that this leader has reported as too old. They retry several times a second. */
  readonly #tooOld = new Set<PeerId>()
  #broadcast: Broadcast
  #phase: LeaderPhase = 'discovery'
  #epoch = -1
  #token = -1
  /** The ensemble id that this leader gives to its learners. */
  #ensembleId = NO_ENSEMBLE_ID
  #handOver: HandOver | undefined = undefined
  /** A voter that was turned away because its history is newer than this leader's. */
  #aheadVoter: PeerId | undefined = undefined

  constructor(core: PeerCore) {
    this.#core = core
    const { acceptedEpoch, isBlank, statedEpoch } = core.disk
    invariant(!isBlank, 'a member without a vote does not lead')
    invariant(!core.disk.isTreeWrong, 'a member with a wrong tree does not lead')
    const floor = Math.max(acceptedEpoch, core.voting.epochFloor, this.#configEpoch())
    this.#proposal = new EpochProposal(core.me, floor)
    this.#summary = { currentEpoch: statedEpoch, lastZxid: core.history.last }
    this.#promises = new Set([core.me])
    this.#leadership = new Leadership(core, this.#handles, {
      phase: () => this.#phase,
      isEstablished: () => this.isEstablished,
      isSynced: id => this.#isSynced(id),
      canCommit: () => this.#broadcast.canCommit,
      proceed: () => this.#proceed(),
    })
    this.#heartbeat = new Heartbeat(core, this.#handles)
    this.#syncs = new SyncRequests(core, this.#handles, ping => this.#heartbeat.noted(ping))
    this.#learnerSync = new LearnerSync(core, this.#links, {
      epoch: () => this.#epoch,
      committedTo: () => (this.isEstablished ? core.history.delivered : core.history.last),
      close: (handle, reason, lag) => this.#close(handle, reason, lag),
      onSyncing: () => this.#broadcast.refresh(),
    })
    this.#broadcast = new Broadcast(core, this.#handles, this.#syncs, acceptedEpoch)
  }

  /**
   * Returns the epoch of the configuration. Its version is the zxid of its reconfig, and only a
   * higher version replaces it. Its files can outlive the data, so new zxids must lie above it.
   */
  #configEpoch(): number {
    const { disk, members } = this.#core
    if (!members.isReconfigEnabled) return 0
    const version = members.lastSeen.version as Zxid
    if (isPlausibleEpoch(epochOf(version), disk.acceptedEpoch)) return epochOf(version)
    this.#core.warn('reconfigs are refused, because no zxid can exceed the version', {
      version: hex(version),
      remedy:
        'stop all members, and give them the server lines in zoo.cfg, without a version, a ' +
        'dynamic file, or the file membership in dataDir',
    })
    return 0
  }

  get phase(): LeaderPhase {
    return this.#phase
  }

  get epoch(): number {
    return this.#epoch
  }

  get isEstablished(): boolean {
    return this.#phase === 'established' || this.#phase === 'handingOver'
  }

  get lastProposed(): Zxid {
    return this.#broadcast.lastProposed
  }

  get learners(): Iterable<LearnerHandle> {
    return this.#links.values()
  }

  get stance(): LeaderContactReport {
    return {
      ...NO_LEADER_CONTACT_REPORT,
      isServed: this.isEstablished,
      doubts: this.#heartbeat.isStuck,
    }
  }

  /** The extra time that the present hand-over allows for its successor. */
  get extraWaitMs(): number {
    return this.#handOver?.extraWaitMs ?? 0
  }

  start(): void {
    const afterMs = this.#core.options.tickTimeMs / 2
    this.#core.emit({ do: 'setAlarm', name: AlarmName.tick, afterMs })
    this.#proceed()
  }

  /** Continues with whatever was waiting for a quorum, because there may be one now. */
  #proceed(): void {
    if (this.#phase === 'discovery') {
      if (this.#proposal.decide(this.#core.members.rules)) this.#accept()
    } else if (this.#phase === 'promises') this.#countPromises()
    else if (this.#phase === 'synchronisation') this.#tryEstablish()
    else if (this.isEstablished) {
      this.#broadcast.commit()
      this.#syncs.onPingAnswer(this.lastProposed)
      this.#afterCommits()
    }
  }

  stop(): void {
    if (this.isEstablished) this.#core.rememberCommitted()
    this.#core.clearAlarms(AlarmName.tick, AlarmName.catchUp, AlarmName.deferred, AlarmName.quorum)
    this.#heartbeat.stop()
    if (this.#handOver !== undefined) this.#core.clearAlarms(AlarmName.handOver)
    for (const [link, { id }] of this.#links) {
      this.#core.emit({ do: 'close', link, reason: 'the role ended', member: id })
    }
    this.#links.clear()
    this.#handles.clear()
  }

  on(input: RoleInput): void {
    switch (input.on) {
      case 'accepted':
        this.#links.set(
          input.link,
          new LearnerHandle(input.link, this.#core.options.initLimitTicks),
        )
        return
      case 'linkDown':
        this.#drop(input.link)
        return
      case 'progress':
        this.#links.get(input.link)?.silence.reset()
        this.#onHistoryMoves()
        return
      case 'packets':
        for (const received of input.packets) this.#onPacket(input.link, received)
        return
      case 'logRead':
        this.#learnerSync.onLogRead(input.token, input.slice)
        this.#onHistoryMoves()
        return
      case 'persisted':
        if (input.token === this.#token) this.#onPersisted()
        return
      case 'oracle':
        this.#leadership.onVerdict(input.token, input.mayLeadAlone)
        return
      case 'durable':
        if (this.isEstablished) this.#onDurable(input.upTo, input.isQuick)
        return
      case 'alarm':
        if (input.name === AlarmName.tick) this.#onTick()
        if (input.name === AlarmName.ping) this.#ping()
        if (input.name === AlarmName.catchUp) this.#learnerSync.onCatchUp()
        if (input.name === AlarmName.deferred) this.#broadcast.onAlarm()
        if (input.name === AlarmName.quorum) this.#leadership.onAlarm()
        if (input.name === AlarmName.handOver) this.#onHandOverAlarm()
        return
      case 'propose':
        if (this.#phase === 'established') this.#broadcast.propose(input.entries, input.config)
        return
      case 'answer':
        if (this.#links.has(input.link)) this.#core.send([input.link], input.packet)
        return
      case 'sync':
        if (this.isEstablished) this.#syncs.add(input.token, input.link, this.lastProposed)
        this.#leadership.consult()
        return
      case 'handOver':
        this.#onHandOver(input)
        return
      case 'connected':
        this.#core.emit({ do: 'close', link: input.link, reason: 'this member leads' })
        return
      case 'connectFailed':
      case 'snapshot':
      case 'persisting':
      case 'notTruncated':
      case 'wrongTree':
      case 'forward':
        return
      default:
        unreachable(input)
    }
  }

  /** Handles a voter's notification. */
  onNotification(from: PeerId, notification: Notification): void {
    this.#leadership.onNotification(from, notification)
  }

  #onPacket(link: LinkId, received: QuorumPacket): void {
    const handle = this.#links.get(link)
    if (handle === undefined || this.#core.isLeaving) return
    handle.silence.reset()
    try {
      this.#dispatch(handle, received)
    } catch (error) {
      if (!(error instanceof JuteError)) throw error
      this.#close(handle, `${packetName(received.type)} cannot be read: ${error.message}`)
    }
  }

  #dispatch(handle: LearnerHandle, received: QuorumPacket): void {
    switch (received.type) {
      case PacketType.followerInfo:
      case PacketType.observerInfo:
        this.#onInfo(handle, received)
        return
      case PacketType.ackEpoch:
        this.#onAckEpoch(handle, received)
        return
      case PacketType.ack:
        this.#onAck(handle, received.zxid)
        return
      case PacketType.ping:
        // A learner that is being synchronised sends pings while it is still writing the history to
        // its disk, so keep waiting for it.
        if (handle.phase === 'syncing') this.#onHistoryMoves()
        if (handle.phase !== 'upToDate') return
        handle.pingAnswered(!isLowOnSpace(received))
        if (received.data !== null && received.data.length > 0) {
          this.#core.emit({
            do: 'touch',
            link: handle.link,
            from: handle.id,
            touches: received.data,
          })
        }
        this.#syncs.onPingAnswer(this.lastProposed)
        this.#tryHandOver()
        return
      case PacketType.request:
      case PacketType.revalidate:
        // Ignore requests before UPTODATE. The learner serves no clients until then, so it
        // shouldn't send any.
        if (handle.phase !== 'upToDate' || !this.isEstablished) return
        this.#core.emit({ do: 'forwarded', link: handle.link, from: handle.id, packet: received })
        return
      default:
        this.#close(handle, `unexpected ${packetName(received.type)}`)
    }
  }

  #onInfo(handle: LearnerHandle, received: QuorumPacket): void {
    if (handle.phase !== 'connected') {
      this.#close(handle, 'introduced itself twice')
      return
    }
    const introduction = readLearnerIntroduction(handle.link, received)
    handle.register(introduction)
    const { me, members } = this.#core
    if (members.isReconfigEnabled && introduction.configVersion > members.committed.version) {
      this.#close(handle, 'knows a newer configuration')
      return
    }
    if (isTooOldPeer(handle.features)) {
      if (!this.#tooOld.has(handle.id)) {
        this.#core.warn('member is too old', { member: handle.id, why: `it ${PEER_IS_TOO_OLD}` })
      }
      if (this.#core.members.isVoter(handle.id)) this.#tooOld.add(handle.id)
      this.#close(handle, PEER_IS_TOO_OLD)
      return
    }
    if (handle.id === me) {
      this.#close(handle, 'has our own id')
      return
    }
    // Don't let this voter start another epoch. It would be turned away in that epoch too, and the
    // wait in `#yieldToAheadVoter` would begin again each time.
    if (handle.id === this.#aheadVoter && this.#phase === 'promises') {
      this.#close(handle, 'has history that this member lacks')
      return
    }
    const former = this.#handles.get(handle.id)
    if (former !== undefined && handle.mayBeDuplicateOf(former)) {
      if (former.isAliveBeside(handle))
        this.#core.send([handle.link], quorumPacket(PacketType.idInUse))
      this.#close(handle, ID_IS_CONNECTED)
      return
    }
    if (former !== undefined) this.#close(former, 'replaced by a newer link')
    this.#handles.set(handle.id, handle)
    this.#leadership.onIntroduced(handle.id)
    this.#onAcceptedEpoch(handle, epochOf(received.zxid))
  }

  #onAcceptedEpoch(handle: LearnerHandle, accepted: number): void {
    const { me, members } = this.#core
    const { acceptedEpoch } = this.#core.disk
    if (accepted >= EPOCH_MAX || !isPlausibleEpoch(accepted, acceptedEpoch)) {
      this.#core.warn('epoch that cannot be right', {
        member: handle.id,
        accepted,
        own: acceptedEpoch,
        remedy: 'stop that member and delete its file acceptedEpoch',
      })
      this.#close(handle, `accepted epoch ${accepted}, which cannot be right`)
      return
    }
    if (this.#proposal.decided === undefined) {
      // Record the accepted epoch of every learner, so that the new epoch will be higher than all
      // of them. This includes observers, because an observer may be a voter in the proposed
      // configuration. But the new epoch is chosen only when a quorum of voters has reported
      // (ZOOKEEPER-2959).
      if (this.#proposal.offer(handle.id, accepted, members.rules)) this.#accept()
      return
    }
    if (this.#phase !== 'accepting') this.#offer(handle)
    // This learner may be a voter that can't join the current epoch (see below). If the others can
    // commit without it, don't start a new epoch for its sake. It acts as an observer until the
    // next epoch.
    if (this.isEstablished && this.#broadcast.canCommit) return
    // Start a new epoch if this voter can't join the current one. One cause is that the voter has
    // accepted a later epoch. The other is that it has accepted this epoch, but its link broke and
    // its ACKEPOCH was lost. Sending ACKEPOCH again doesn't help, because only a voter's first
    // ACKEPOCH for an epoch counts towards the quorum.
    const isLost = this.#phase === 'promises' && !this.#promises.has(handle.id)
    if (
      members.isVoter(handle.id) &&
      (accepted > this.#epoch || (isLost && accepted === this.#epoch))
    ) {
      this.#core.voting.skipEpoch(accepted)
      this.#core.leave(`voter ${handle.id} has accepted epoch ${accepted} before`, me)
    }
  }

  /** Makes the decided epoch durable, which must happen before any learner hears of it. */
  #accept(): void {
    const { me, members } = this.#core
    const epoch = this.#proposal.decided
    invariant(epoch !== undefined, 'a quorum has offered its epochs')
    this.#epoch = members.isAlone ? epochForLoneLeader(epoch, members.voters.indexOf(me)) : epoch
    this.#enterPhase('accepting')
    this.#token = this.#core.persist([{ step: 'acceptedEpoch', epoch: this.#epoch }], [])
  }

  #offer(handle: LearnerHandle): void {
    handle.leaderInfoSent()
    const features = handle.features === 0 ? 0 : this.#core.options.features
    const info = encodeLeaderInfo(features)
    this.#core.send(
      [handle.link],
      quorumPacket(PacketType.leaderInfo, epochZxid(this.#epoch), info),
    )
  }

  #onAckEpoch(handle: LearnerHandle, received: QuorumPacket): void {
    if (handle.phase !== 'offered' || received.data === null) {
      this.#close(handle, 'ACKEPOCH out of turn')
      return
    }
    const currentEpoch = readAckEpoch(received.data)
    handle.epochAcked(received.zxid)
    if (this.#phase === 'promises' && currentEpoch !== -1) {
      if (isAhead({ currentEpoch, lastZxid: received.zxid }, this.#summary)) {
        this.#close(handle, 'has history that this member lacks')
        // Step down so that the voter with the newer history can lead. Don't step down if that
        // voter has recently tried to lead and failed.
        const { failedLeaders, members } = this.#core
        if (!members.mayLead(handle.id)) return
        if (failedLeaders.has(handle.id)) this.#aheadVoter = handle.id
        else this.#core.leave(`${handle.id} is ahead`)
        return
      }
      if (received.zxid !== -1n) this.#promises.add(handle.id)
    }
    if (this.#phase === 'promises') this.#countPromises()
    else this.#synchronise(handle)
  }

  #countPromises(): void {
    if (!isQuorumOfAll(this.#core.members.rules, id => this.#promises.has(id))) return
    this.#enterPhase('entering')
    const steps: DiskStep[] = [{ step: 'currentEpoch', epoch: this.#epoch }]
    const id = this.#chooseIdentity()
    if (id !== this.#core.disk.ensembleId) steps.unshift({ step: 'ensembleId', id })
    this.#ensembleId = id
    this.#token = this.#core.persist(steps, [])
  }

  /**
   * Chooses the ensemble id. It may be the id that this member has stored, one that a follower has
   * stored, or a new one.
   *
   * A member that has an id never adopts a different one from a follower. Otherwise that follower
   * would see that the ids match, and wrongly conclude that it shares the leader's history.
   *
   * No new id is created if the quorum includes an Apache member. Apache members don't store the
   * id, so the next leader might not know it.
   */
  #chooseIdentity(): bigint {
    const { disk, me, options } = this.#core
    const followers = [...this.#promises].filter(id => id !== me).map(id => this.#handles.get(id))
    const known = [disk.ensembleId, ...followers.map(each => each?.ensembleId ?? NO_ENSEMBLE_ID)]
    const candidates = known.filter(
      id => id !== NO_ENSEMBLE_ID && !areDifferentIds(id, disk.ensembleId),
    )
    const canKeep = followers.every(each => (each?.features ?? 0) & ProtocolFeature.ancestry)
    const fresh = canKeep ? proposedEnsembleId(options.freshId) : NO_ENSEMBLE_ID
    return candidates.find(isConfirmedId) ?? candidates[0] ?? fresh
  }

  #onPersisted(): void {
    this.#token = -1
    if (this.#phase === 'accepting') {
      this.#core.disk.accept(this.#epoch)
      this.#enterPhase('promises')
      for (const handle of this.#links.values()) {
        if (handle.phase === 'registered') this.#offer(handle)
      }
      this.#countPromises()
    } else if (this.#phase === 'entering') {
      this.#core.disk.enter(this.#epoch, this.#ensembleId, this.#core.disk.recovery)
      this.#enterPhase('synchronisation')
      this.#broadcast = new Broadcast(this.#core, this.#handles, this.#syncs, this.#epoch)
      this.#nameConfig()
      for (const handle of this.#links.values()) this.#synchronise(handle)
      this.#tryEstablish()
    }
    this.#leadership.consult()
  }

  /**
   * Gives the configuration a version if it has none yet, as in a new ensemble. The version is the
   * zxid at which the current epoch begins.
   */
  #nameConfig(): void {
    const { members } = this.#core
    if (members.committed.version !== 0n || members.lastSeen.version !== 0n) return
    members.see({ ...members.committed, version: epochZxid(this.#epoch) })
  }

  #synchronise(handle: LearnerHandle): void {
    if (handle.phase !== 'promised') return
    if (this.#phase !== 'synchronisation' && !this.isEstablished) return
    this.#learnerSync.begin(handle)
  }

  #onAck(handle: LearnerHandle, zxid: Zxid): void {
    if (zxid === epochZxid(this.#epoch)) {
      // A learner sends a second ack after UPTODATE. Ignore it, because it carries no new
      // information.
      if (handle.phase !== 'syncing') return
      handle.newLeaderAcked()
      this.#learnerSync.onSynced(handle)
      if (this.isEstablished) {
        this.#upToDate(handle)
        this.#broadcast.commit()
        this.#afterCommits()
      } else {
        this.#tryEstablish()
      }
      return
    }
    if (!handle.isAtLeast('syncing')) return
    this.#broadcast.onAck(handle, zxid)
    this.#afterCommits()
  }

  #isSynced(id: PeerId): boolean {
    if (id === this.#core.me) return true
    return this.#handles.get(id)?.isAtLeast('synced') ?? false
  }

  #tryEstablish(): void {
    if (this.#phase !== 'synchronisation') return
    const { history, members } = this.#core
    if (!isQuorumOfAll(members.rules, id => this.#isSynced(id))) return
    invariant(this.#core.disk.currentEpoch === this.#epoch, 'a leader serves its current epoch')
    this.#enterPhase('established')
    this.#core.onServed(this.#epoch)
    this.#heartbeat.checkSetUp(0)
    this.#heartbeat.planNext()
    this.#core.survey.onServing()
    this.#core.confirmEnsemble()
    // A quorum has the whole history, so all of it is committed.
    const entries = history.deliverTo(history.last)
    if (entries.length > 0) this.#core.emit({ do: 'deliver', entries })
    const next =
      members.lastSeen.version > members.committed.version
        ? this.#broadcast.designate(members.lastSeen, history.last)
        : this.#core.me
    this.#core.activate(members.lastSeen)
    for (const handle of this.#links.values()) {
      if (handle.phase === 'synced') this.#upToDate(handle)
    }
    if (next === this.#core.me) {
      const epoch = this.#epoch
      this.#core.emit({ do: 'serve', role: 'leading', epoch, isHistoryWhole: true })
    } else {
      this.#core.leave(`the configuration is led by ${next}`, next)
    }
  }

  #upToDate(handle: LearnerHandle): void {
    handle.upToDateSent(this.#core.options.syncLimitTicks)
    this.#core.send([handle.link], this.#heartbeat.noted(quorumPacket(PacketType.upToDate)))
  }

  #onDurable(upTo: Zxid, isQuick: boolean): void {
    this.#broadcast.onDurable(upTo, isQuick)
    this.#afterCommits()
    this.#leadership.consult()
  }

  #afterCommits(): void {
    if (this.#core.isLeaving) return
    this.#syncs.answer()
    if (this.#phase === 'handingOver') this.#tryHandOver()
  }

  #onTick(): void {
    const { history, options } = this.#core
    this.#core.emit({ do: 'setAlarm', name: AlarmName.tick, afterMs: options.tickTimeMs / 2 })
    for (const handle of this.#links.values()) {
      if (handle.silence.tick()) this.#close(handle, `silent too long (${handle.phase})`)
      else if (handle.isStalled(history.last, options.syncLimitTicks)) {
        this.#close(handle, 'acknowledges nothing', { hasFallenBehind: true })
      }
    }
    this.#broadcast.onTick()
    this.#leadership.onTick()
    this.#yieldToAheadVoter()
    if (this.isEstablished) {
      this.#core.rememberCommitted()
      this.#heartbeat.checkBroadcast()
    } else this.#heartbeat.checkSetUp(this.#leadership.halfTicksWithoutProgress)
    if (!this.#core.isLeaving) this.#ping()
  }

  /**
   * Steps down for a voter with a newer history, if the remaining voters haven't promised the epoch
   * in time. They may be connected but have a hung disk, and then only that voter can complete a
   * quorum. So it must be allowed to lead, although it has failed before.
   */
  #yieldToAheadVoter(): void {
    const { failedLeaders, isLeaving, options } = this.#core
    if (this.#aheadVoter === undefined || this.#phase !== 'promises' || isLeaving) return
    const waitedMs = (this.#leadership.halfTicksWithoutProgress * options.tickTimeMs) / 2
    if (waitedMs < failedLeaders.patienceMs) return
    failedLeaders.forgive()
    this.#core.leave(`${this.#aheadVoter} is ahead, and the others are no quorum without it`)
  }

  #ping(): void {
    this.#syncs.ping(this.lastProposed)
    this.#heartbeat.planNext()
  }

  #onHandOver(request: HandOverRequest): void {
    if (this.#phase !== 'established') return
    const round = this.#syncs.beginRound(this.lastProposed)
    this.#handOver = new HandOver(this.#core, this.#handles, request, round)
    this.#tryHandOver()
  }

  #onHandOverAlarm(): void {
    const to = this.#handOver?.to
    if (to !== undefined && this.#phase === 'established') {
      const isFull = this.#handles.get(to)?.hasSpace === false
      const why = `successor ${to} ${isFull ? 'is short of disk space' : 'does not answer'}`
      this.#core.warn('keeps the leadership', { why })
      this.#handOver = undefined
    }
    this.#handOver?.onAlarm()
    this.#tryHandOver()
  }

  #tryHandOver(): void {
    const handOver = this.#handOver
    if (handOver === undefined || this.#core.isLeaving) return
    if (this.#phase === 'established') {
      if (!handOver.mayBegin) return
      this.#enterPhase('handingOver')
      this.#core.emit({ do: 'stopProposing' })
      handOver.onLastProposal()
    }
    handOver.tryFinish()
  }

  #close(handle: LearnerHandle, reason: string, lag?: Lag): void {
    this.#core.emit({ do: 'close', link: handle.link, reason, member: handle.id, ...lag })
    this.#drop(handle.link)
  }

  #drop(link: LinkId): void {
    const handle = this.#links.get(link)
    if (handle === undefined) return
    this.#links.delete(link)
    this.#syncs.forget(link)
    if (this.#handles.get(handle.id) === handle) this.#handles.delete(handle.id)
    // If this link was receiving new transactions, remove it from the broadcast's lists. Skip that
    // work for other links, such as a connection that merely tested the port.
    if (handle.isAtLeast('syncing')) this.#broadcast.refresh()
    if (handle.isAtLeast('synced')) this.#leadership.onLinkLost(handle.id)
  }

  /**
   * Called when the synchronisation of a learner has made progress. As long as it does, the leader
   * keeps waiting for its quorum, even beyond initLimit. The timeouts of the learners that are
   * already synchronised are restarted too, because those learners send nothing while they wait.
   */
  #onHistoryMoves(): void {
    if (this.isEstablished) return
    this.#leadership.extend()
    for (const handle of this.#links.values()) {
      if (handle.phase === 'synced') handle.silence.reset()
    }
  }

  #enterPhase(phase: LeaderPhase): void {
    const former = this.#phase
    invariant(isLaterPhase(phase, former), 'a leader takes its phases in order', () => ({
      former,
      phase,
    }))
    this.#phase = phase
    this.#leadership.extend()
    this.#core.note('phase', { phase, epoch: this.#epoch })
  }
}
