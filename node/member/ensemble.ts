/**
 * The shell of one ensemble member: it turns events of network, disk and time into inputs of
 * consensus, and carries out the effects on network, disk and pipeline.
 */
import { unreachable } from '../../lib/base/invariant.ts'
import type { Metrics } from '../../lib/base/metrics.ts'
import type { Alarm, Clock, Log, Timers } from '../../lib/base/ports.ts'
import { type Membership, votersOf } from '../../lib/wire/config-string.ts'
import { hex, type PeerId, type Zxid } from '../../lib/wire/ids.ts'
import { encodeNotification, readNotification } from '../../lib/wire/notification.ts'
import { encodePingNotes, readPingNotes, withNotes } from '../../lib/wire/records/ping-notes.ts'
import { LOW_DISK_SPACE, PacketType, type QuorumPacket } from '../../lib/wire/records/quorum.ts'
import { writeTxn } from '../../lib/wire/records/txn.ts'
import { RecordWriter } from '../../lib/wire/writer.ts'
import { deliverEntry } from '../pipeline/commit.ts'
import { onForwarded, onTouches, syncConfirmed } from '../pipeline/leader.ts'
import { onAnswer } from '../pipeline/learner.ts'
import type { Pipeline } from '../pipeline/pipeline.ts'
import type { EnsemblePort, Proposals } from '../pipeline/ports.ts'
import type { WriteRequest } from '../pipeline/request.ts'
import { abandon, useDatabase } from '../pipeline/role-change.ts'
import type { EnsembleState } from '../pipeline/write-checks.ts'
import type { Session } from '../sessions/tracker.ts'
import type { StorageError } from '../storage/storage-error.ts'
import { TreeWriter } from '../storage/tree-stream.ts'
import { Comparison } from '../tree/continuation.ts'
import type { Database } from '../tree/database.ts'
import { ackPacket, packet } from '../zab/core.ts'
import type { Effect, Envelope } from '../zab/effects.ts'
import type { AlarmName, DurableState, Input, LinkId, LogSlice, TreeFacts } from '../zab/inputs.ts'
import type { ZabOptions } from '../zab/options.ts'
import { Peer, type PeerDescription } from '../zab/peer.ts'
import { isQuorum, quorumRule } from '../zab/quorum.ts'
import type { Disks } from '../zab/verdict.ts'
import { ClientService, type ServiceEvents } from './client-service.ts'
import { useConfig } from './config-in-force.ts'
import type { Ack, DiskTaskEvents, DiskTasks } from './disk-tasks.ts'
import { InputQueue, packetsFrom } from './input-queue.ts'
import { concernsLeases, Leases } from './leases.ts'
import {
  BACKLOG_FULL,
  type ConfigFiles,
  type Network,
  type NetworkEvents,
  type ObserverLink,
} from './ports.ts'
import { QuorumMetrics } from './quorum-metrics.ts'
import { SharedResources } from './shared-resources.ts'
import { type TreeLimitStore, VoterLimits } from './voter-limits.ts'

export interface EnsembleOptions extends ServiceEvents {
  readonly zab: ZabOptions
  readonly state: DurableState
  readonly committed: Membership
  readonly lastSeen: Membership
  readonly network: Network
  readonly configFiles: ConfigFiles
  /** The oracle's present verdict; never rejects. Only called with `zab.hasOracle`. */
  readonly askOracle: () => Promise<boolean>
  /** A random number for the identity of a recovered ensemble. */
  readonly freshId: () => bigint
  readonly clock: Clock
  readonly timers: Timers
  readonly log: Log
  readonly metrics: Metrics
  /** A disk operation failed: the member must stop. */
  readonly onFatal: (error: StorageError) => void
  /** The disk has too little space for more writes. */
  readonly isLowOnSpace: () => boolean
  readonly treeLimits?: TreeLimitStore
  /** This member may write the snapshot for which it has asked `shared`. */
  readonly onSnapshotTurn: () => void
}

export class Ensemble implements Proposals, EnsemblePort, NetworkEvents, DiskTaskEvents {
  readonly shared: SharedResources
  readonly #options: Omit<EnsembleOptions, 'state'>
  readonly #peer: Peer
  readonly #inputs = new InputQueue()
  readonly #alarms = new Map<AlarmName, Alarm>()
  readonly #entries = new RecordWriter()
  #pipeline!: Pipeline
  #disk!: DiskTasks
  #clients!: ClientService
  readonly #leases: Leases
  #isStepping = false
  #isStopped = false
  /** Whether a transaction was committed in this turn. */
  #hasCommitted = false
  readonly #metrics: QuorumMetrics
  /** Of the snapshot that arrives, if the former tree has made way for it. */
  #comparison: Comparison | undefined = undefined
  /** Ends the recovery that is in progress. */
  #onRecovered: (() => void) | undefined = undefined
  /** Resolves when the configuration in force is in its files. */
  #configWritten: Promise<void> = Promise.resolve()
  /** Whether the tree shows nothing newer than its zxid. */
  isExact = true
  /**
   * Called when the role, the configuration or a connection to another member changes. `describe`
   * shows the result after this turn of the event loop.
   */
  onChange: () => void = () => undefined

  /** The state is not kept: it holds up to 64 MB of the log. */
  constructor({ state, ...options }: EnsembleOptions) {
    this.#options = options
    const { committed, lastSeen, zab } = options
    this.#peer = new Peer(zab, state, committed, lastSeen, () => factsOf(this.#pipeline.database))
    this.#metrics = new QuorumMetrics(options.metrics, options.clock)
    this.#leases = new Leases({
      zab,
      peer: this.#peer,
      nowMs: () => options.clock.monotonicMs(),
      sessions: () => this.#pipeline.sessions.global.all(),
      onChange: () => this.#clients.onLeaseChange(),
    })
    this.shared = new SharedResources({
      describe: () => this.#peer.describe(),
      me: zab.me,
      tree: () => this.#pipeline.memory.tree,
      pace: () => this.#pipeline.limits.pace,
      limits: new VoterLimits(options.treeLimits),
      onTurn: options.onSnapshotTurn,
    })
  }

  /**
   * Pipeline and disk tasks need this object at their own construction, so they are set later.
   * Nothing happens before `start`.
   */
  connect(pipeline: Pipeline, disk: DiskTasks): void {
    this.#pipeline = pipeline
    this.#disk = disk
    this.#clients = new ClientService(pipeline, this.#peer, this.#leases, this.#options)
  }

  /** Rejects when the election port cannot be bound. */
  async start(): Promise<void> {
    await this.#options.network.start(this, () => this.#peer.describe().lastSeenConfig)
    this.#input({ on: 'start' })
  }

  describe(): PeerDescription {
    return this.#peer.describe()
  }

  /** See `Peer.disks`. */
  disks(): Disks {
    return this.#peer.disks()
  }

  /**
   * A person has decided that the data of this member is right. Resolves when that is durable, or
   * with the reason why it cannot be.
   */
  async recover(voters: readonly PeerId[] | undefined): Promise<string | undefined> {
    const { clock, freshId } = this.#options
    const refusal = this.recoveryRefusal(voters)
    if (refusal !== undefined) return refusal
    const order = { voters, sessions: this.#pipeline.database.sessions.size, id: freshId() }
    await new Promise<void>(resolve => {
      this.#onRecovered = resolve
      this.#input({ on: 'recover', order: { ...order, wallMs: clock.wallMs() } })
    })
    await this.#configWritten
    return undefined
  }

  recoveryRefusal(voters: readonly PeerId[] | undefined): string | undefined {
    if (this.#onRecovered !== undefined) return 'a recovery is in progress'
    return this.#peer.recoveryRefusal(voters)
  }

  /** Observers that are connected to this member; undefined if it accepts none. */
  observers(): readonly ObserverLink[] | undefined {
    const { role, learners } = this.#peer.describe()
    const isMaster = role === 'following' && this.#options.zab.hasObserverMasters
    if (role !== 'leading' && !isMaster) return undefined
    return learners.flatMap(({ id, isObserver, link }) => {
      const traffic = isObserver ? this.#options.network.traffic(link) : undefined
      return traffic === undefined ? [] : [{ id, link, traffic }]
    })
  }

  /** See `DiskTasks.logged`. */
  logged(upTo: Zxid): Promise<void> {
    return this.#disk.logged(upTo)
  }

  resetTraffic(link: LinkId): void {
    this.#options.network.resetTraffic(link)
  }

  /** Monotonic time at which the present role began. */
  get roleSinceMs(): number {
    return this.#metrics.roleSinceMs
  }

  /** Whether the voters that follow are a quorum without this member. */
  get isQuorumWithoutThis(): boolean {
    const { committedConfig, learners } = this.#peer.describe()
    const voters = learners.filter(({ isSynced, isObserver }) => isSynced && !isObserver)
    return isQuorum(quorumRule(committedConfig), id => voters.some(voter => voter.id === id))
  }

  /**
   * The disk is full. This member takes no part until the write that found no space is durable,
   * since settling its role waits for the log. That may take hours, so its clients must look for
   * another member.
   */
  diskIsFull(): void {
    this.#input({ on: 'diskFailed', reason: 'it is full' })
    this.#pipeline.turn(() => abandon(this.#pipeline, 'the disk of this member is full'))
  }

  /** Hands over the leadership; false when this member does not lead. */
  handOver(to: PeerId | undefined): boolean {
    if (!this.#peer.canPropose) return false
    this.#input({ on: 'handOver', to })
    return true
  }

  /**
   * Replaces the database with another one, which becomes the newest state. Rejects if other
   * voters would have to agree. The member serves again a moment later.
   */
  async restore(database: Database): Promise<void> {
    const refusal = this.restoreRefusal()
    if (refusal !== undefined) throw new Error(refusal)
    const { lastLogged } = this.#peer.describe()
    if (database.lastZxid <= lastLogged) database.lastZxid = (lastLogged + 1n) as Zxid
    const replaced = this.#disk.replace(database)
    this.#input({ on: 'replaced' })
    await replaced
  }

  restoreRefusal(): string | undefined {
    const { committedConfig, id } = this.#peer.describe()
    const voters = votersOf(committedConfig).map(voter => voter.id)
    if (voters.length === 1 && this.#peer.canPropose) return undefined
    const keep = `zk recover --member ${id} --voters`
    return (
      'a member of an ensemble cannot be restored while other members vote: ' +
      `run \`${keep} ${id}\`, restore here, then run \`${keep} ${voters.join(',')}\``
    )
  }

  async stop(): Promise<void> {
    const { delivered, isServing } = this.#peer.describe()
    if (isServing) this.#disk.remember(delivered)
    this.#isStopped = true
    for (const alarm of this.#alarms.values()) alarm.cancel()
    this.#clients.stop()
    await this.#options.network.stop()
    await this.#disk.stop()
  }

  // ------------------------------------------------------------------- from the pipeline

  propose(request: WriteRequest, config?: Membership): number {
    writeTxn(this.#entries.begin(), request.txn)
    request.bytes = this.#entries.end()
    if (config === undefined) this.#inputs.propose(request)
    else this.#input({ on: 'propose', entries: [request], config })
    this.#takeWithTurn()
    return request.bytes.length
  }

  /**
   * Proposals leave before the leader writes its own log, so that all disks work at the same time.
   * Commits leave before the replies of this turn: a client that has its reply and then reads from
   * another member usually finds the write there.
   */
  flush(): void {
    if (!this.#inputs.isEmpty) this.#takeInputs()
    this.#options.network.flush(this.#hasCommitted && this.#peer.canPropose)
    this.#hasCommitted = false
    this.#disk.flush()
  }

  onWrongTree(): void {
    this.#input({ on: 'wrongTree' })
  }

  forward(sent: QuorumPacket): void {
    this.#inputs.forward(sent)
    this.#takeWithTurn()
  }

  answer(link: LinkId, sent: QuorumPacket): void {
    this.#input({ on: 'answer', link, packet: sent })
  }

  /** This member has a role, and refuses clients because it has no lease. */
  get isWithoutLease(): boolean {
    return this.#clients.isWithoutLease
  }

  get isLeaseOverdue(): boolean {
    return this.#leases.isOverdue
  }

  mayExpire(session: Session, nowMs: number): boolean {
    return this.#leases.mayExpire(session, nowMs)
  }

  state(): EnsembleState {
    const { id, committedConfig, lastSeenConfig, learners } = this.#peer.describe()
    // A synchronised observer may become a voter: it has everything that a voter needs.
    const synced = learners.filter(learner => learner.isSynced).map(learner => learner.id)
    return {
      committed: committedConfig,
      // Effects can release requests. Consensus gets their proposals after the present step.
      lastSeen: this.#inputs.config ?? lastSeenConfig,
      synced: new Set([id, ...synced]),
    }
  }

  sync(token: number, link: LinkId | undefined): void {
    this.#input({ on: 'sync', token, link })
  }

  // -------------------------------------------------------------------- from the network

  onNotification(from: PeerId, content: Uint8Array): void {
    const notification = readNotification(content)
    if (notification !== undefined) this.#input({ on: 'vote', from, notification })
  }

  onPeerUp(peer: PeerId): void {
    this.onChange()
    this.#input({ on: 'peerUp', peer })
  }

  onPeerDown(peer: PeerId): void {
    this.onChange()
    this.#input({ on: 'peerDown', peer })
  }

  onAccepted(link: LinkId): void {
    this.#input({ on: 'accepted', link })
  }

  onConnected(attempt: number, link: LinkId): void {
    this.#input({ on: 'connected', attempt, link })
  }

  onConnectFailed(attempt: number, reason: string): void {
    this.#options.log.info('the leader cannot be reached', { reason })
    this.#input({ on: 'connectFailed', attempt })
  }

  onPackets(link: LinkId, packets: readonly QuorumPacket[]): void {
    this.#pipeline.turn(() => {
      this.#leases.heard(link, this.#pipeline.time.nowMs)
      for (let at = 0; at < packets.length; ) {
        const first = packets[at]!
        const notes = concernsLeases(first) ? readPingNotes(first.authinfo) : undefined
        if (notes !== undefined && !this.#isStopped) {
          if (first.type === PacketType.ping) this.shared.onPing(link, notes)
          this.#leases.received(link, first, notes)
        }
        const input = packetsFrom(link, packets, at)
        at += input.packets.length
        this.#input(input)
      }
    })
  }

  onSnapshot(link: LinkId, zxid: Zxid, database: Database): void {
    database.lastZxid = zxid
    this.#disk.staged = database
    const continues = (this.#comparison ?? this.#compareWith(database)).result()
    this.#comparison = undefined
    this.#input({ on: 'snapshot', link, zxid, continues })
  }

  onProgress(link: LinkId, incoming?: Database): void {
    if (incoming !== undefined && this.#comparison === undefined) this.#makeWayFor(incoming)
    this.#pipeline.limits.pace.renew()
    this.#input({ on: 'progress', link })
  }

  /** A member has memory for one large tree. */
  #makeWayFor(incoming: Database): void {
    const disk = this.#disk
    if (!disk.isLarge(incoming) || !disk.isLarge(this.#pipeline.database)) return
    if (this.#peer.describe().phase !== 'promised') return
    this.#comparison = this.#compareWith(incoming)
    disk.makeWayFor(incoming)
  }

  #compareWith(incoming: Database): Comparison {
    const isThorough = this.#peer.describe().hasUnprovenVoters
    return new Comparison(incoming, this.#pipeline.database, this.#disk.committed, isThorough)
  }

  onLinkDown(link: LinkId, reason: string): void {
    const [{ log }, { limits, memory }] = [this.#options, this.#pipeline]
    const member = this.#memberOn(link)
    log.info('quorum link down', { member, reason })
    if (reason === BACKLOG_FULL && this.shared.onBacklogFull(link, memory.backlogMaxBytes)) {
      const { bytesPerSecond } = limits.pace
      log.warn('heavy writers are slowed down until a voter has caught up', {
        member,
        bytesPerSecond,
      })
    }
    this.onChange()
    this.shared.onLinkClosed(link)
    this.#leases.onLinkClosed(link)
    this.#input({ on: 'linkDown', link })
  }

  // ----------------------------------------------------------------------- from the disk

  /** All acks of a batch, and the packets that consensus adds, leave in one write. */
  durable(upTo: Zxid, acks: readonly Ack[], isQuick: boolean): void {
    this.#pipeline.turn(() => {
      for (const { link, zxid } of acks) this.#send(link, ackPacket(zxid))
      this.#input({ on: 'durable', upTo, isQuick })
    })
  }

  persisted(token: number, thenSend: readonly Envelope[]): void {
    this.#pipeline.turn(() => {
      for (const { link, packet: sent } of thenSend) this.#send(link, sent)
      this.#input({ on: 'persisted', token })
    })
  }

  logRead(token: number, slice: LogSlice | undefined): void {
    this.#input({ on: 'logRead', token, slice })
  }

  /** See `DiskTasks.waitingBytes`. */
  get waitingBytes(): number {
    return this.#disk.waitingBytes
  }

  queuedBytes(link: LinkId): number | undefined {
    return this.#options.network.traffic(link)?.queuedBytes
  }

  persisting(): void {
    this.#input({ on: 'persisting' })
  }

  notTruncated(token: number): void {
    this.#input({ on: 'notTruncated', token })
  }

  settled(generation: number, state: DurableState): void {
    this.#options.log.debug('settled', {
      lastLogged: state.lastLogged,
      delivered: state.delivered,
    })
    this.#input({ on: 'settled', generation, state })
  }

  useDatabase(database: Database): void {
    useDatabase(this.#pipeline, database)
  }

  failed(error: StorageError): void {
    this.#options.onFatal(error)
  }

  // ------------------------------------------------------------------------------- steps

  /**
   * Inputs that arrive while effects are carried out must wait: effects of one step stay together.
   */
  #input(input: Input): void {
    this.#inputs.push(input)
    this.#pipeline.turn(this.#takeInputs)
  }

  /** The writes of a turn wait for its `flush`, so that consensus takes them in one step. */
  #takeWithTurn(): void {
    if (!this.#pipeline.time.isInTurn) this.#pipeline.turn(this.#takeInputs)
  }

  readonly #takeInputs = (): void => {
    if (this.#isStepping) return
    this.#isStepping = true
    try {
      for (let next = this.#inputs.shift(); next !== undefined; next = this.#inputs.shift()) {
        if (this.#isStopped) continue
        for (const effect of this.#peer.step(next)) this.#execute(effect)
      }
    } finally {
      this.#isStepping = false
    }
  }

  #execute(effect: Effect): void {
    const { network } = this.#options
    switch (effect.do) {
      case 'notify': {
        const content = encodeNotification(effect.notification)
        for (const peer of effect.to) network.notify(peer, content)
        return
      }
      case 'connect':
        network.connect(effect)
        return
      case 'send':
        for (const link of effect.to) network.send(link, this.#withNotes(link, effect.packets))
        return
      case 'sendSnapshot':
        this.#sendSnapshot(effect)
        return
      case 'sendHistory':
        network.sendHistory(effect.to, effect.entries)
        return
      case 'close':
        this.#options.log.info('quorum link closed', {
          member: named(effect.member),
          reason: effect.reason,
        })
        network.close(effect.link)
        this.shared.onLinkClosed(effect.link)
        this.#leases.onLinkClosed(effect.link)
        return
      case 'append':
        this.#metrics.proposed(effect.entries, this.#pipeline.time.wallMs())
        this.#disk.append(effect)
        return
      case 'readLog':
        this.#disk.diffs.read(effect)
        return
      case 'persist':
        this.#disk.persist(effect.token, effect.steps, effect.thenSend)
        return
      case 'deliver':
      case 'deliverEarly':
        this.#hasCommitted = true
        this.#metrics.committed(effect.entries, this.#pipeline.time.wallMs())
        for (const entry of effect.entries) {
          deliverEntry(this.#pipeline, entry, effect.do === 'deliver')
        }
        return
      case 'remember':
        this.#disk.remember(effect.committed, effect.lineage)
        return
      case 'settle':
        this.#disk.settle(effect.generation, effect.reload)
        return
      case 'setAlarm':
        this.#setAlarm(effect.name, effect.afterMs)
        return
      case 'clearAlarm':
        this.#alarms.get(effect.name)?.cancel()
        this.#alarms.delete(effect.name)
        return
      case 'become':
        this.#become(effect)
        return
      case 'serve':
        this.#serve(effect)
        return
      case 'endReadOnly':
        this.onChange()
        this.#clients.endReadOnly(effect.reason)
        return
      case 'recovered':
        this.#onRecovered?.()
        this.#onRecovered = undefined
        return
      case 'stopProposing':
        this.#clients.stopProposing()
        return
      case 'askOracle':
        void this.#askOracle(effect.token)
        return
      case 'forwarded':
        onForwarded(this.#pipeline, effect.link, effect.packet)
        return
      case 'touch':
        onTouches(this.#pipeline, effect.link, effect.touches)
        return
      case 'synced':
        syncConfirmed(this.#pipeline, effect.token)
        return
      case 'answerPing': {
        const touches = this.#pipeline.sentToLeader.takeTouches()
        const notes = encodePingNotes({
          ...this.shared.notesForLeader(effect.link),
          ...this.#leases.notesForLeader(),
        })
        if (this.#options.isLowOnSpace()) notes.push(...LOW_DISK_SPACE)
        const authinfo = notes.length === 0 ? null : notes
        this.#send(effect.link, { ...packet(PacketType.ping, effect.zxid, touches), authinfo })
        return
      }
      case 'answered':
        onAnswer(this.#pipeline, effect.packet)
        return
      case 'activate':
        this.#options.network.reconfigure(effect.membership)
        this.shared.chooseTreeLimit()
        this.#leases.reconfigured()
        if (effect.isProven) this.#useConfig(effect.membership)
        return
      case 'acked':
        this.#metrics.acked(effect.by, effect.entry, this.#pipeline.time.wallMs())
        return
      case 'count':
        this.#metrics.count(effect)
        return
      case 'note':
        this.#options.log[effect.isWarning === true ? 'warn' : 'info'](effect.event, effect.facts)
        return
      default:
        unreachable(effect)
    }
  }

  async #askOracle(token: number): Promise<void> {
    const askedAtMs = this.#options.clock.monotonicMs()
    const mayLeadAlone = await this.#options.askOracle()
    this.#pipeline.turn(() => {
      this.#input({ on: 'oracle', token, mayLeadAlone })
      if (mayLeadAlone && !this.#isStopped) this.#leases.confirmedByOracle(askedAtMs)
    })
  }

  #withNotes(link: LinkId, packets: readonly QuorumPacket[]): readonly QuorumPacket[] {
    if (!packets.some(concernsLeases)) return packets
    return packets.map(sent => {
      if (!concernsLeases(sent)) return sent
      const noted = this.#leases.sending(link, sent)
      const isPing = sent.type === PacketType.ping
      return isPing ? withNotes(noted, this.shared.notesForLearner(link)) : noted
    })
  }

  #send(link: LinkId, sent: QuorumPacket): void {
    this.#options.network.send(link, [sent])
  }

  #sendSnapshot(effect: Extract<Effect, { do: 'sendSnapshot' }>): void {
    const { to: link, zxid, isCompressed } = effect
    const tree = new TreeWriter(this.#pipeline.database)
    const member = this.#memberOn(link)
    this.#options.log.info('sending a snapshot', { member, zxid: hex(zxid), isCompressed })
    this.#options.network.sendSnapshot(link, zxid, tree, isCompressed)
  }

  /** The member at the other end of a link, for the log. */
  #memberOn(link: LinkId): PeerId | string {
    const { learners, observerMaster, leader, role } = this.#peer.describe()
    const learner = learners.find(each => each.link === link)
    return named(learner?.id ?? (role === 'leading' ? undefined : (observerMaster ?? leader)))
  }

  #setAlarm(name: AlarmName, afterMs: number): void {
    this.#alarms.get(name)?.cancel()
    this.#alarms.set(
      name,
      this.#options.timers.after(afterMs, () => {
        this.#alarms.delete(name)
        this.#input({ on: 'alarm', name })
      }),
    )
  }

  #become({ role, leader, reason }: Extract<Effect, { do: 'become' }>): void {
    const { log, network } = this.#options
    log.info('role', { role, leader, reason })
    this.onChange()
    this.#metrics.became(role)
    this.shared.became(role)
    this.#comparison = undefined
    this.#clients.become(role, reason)
    this.#leases.became(role)
    if (role !== 'looking') this.isExact = false
    network.listen(role === 'leading' ? 'quorum' : undefined)
  }

  #serve(effect: Extract<Effect, { do: 'serve' }>): void {
    this.isExact = true
    if (effect.role === 'leading') this.#leases.established()
    this.#metrics.served()
    if (effect.role === 'following' && this.#options.zab.hasObserverMasters) {
      this.#options.network.listen('observerMaster')
    }
    this.onChange()
    this.#clients.serve(effect)
  }

  #useConfig(membership: Membership): void {
    this.onChange()
    useConfig(this.#pipeline, membership, this.#peer.describe().role === 'observing')
    const { configFiles, log } = this.#options
    this.#configWritten = configFiles.activate(membership).catch((error: unknown) => {
      log.error('the configuration cannot be written', { error: String(error) })
    })
  }
}

function factsOf(database: Database): TreeFacts {
  const { zxid, timeMs } = database.lastWrite()
  const znodes = database.znodeCount
  return { lastZxid: database.lastZxid, lastWrite: zxid, lastWriteMs: timeMs, znodes }
}

/** Observers without an id, and connections that never introduced themselves, have no name. */
function named(member: PeerId | undefined): PeerId | string {
  return member === undefined || member < 0 ? 'unknown' : member
}
