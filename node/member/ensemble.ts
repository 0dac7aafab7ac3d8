/**
 * Drives the consensus state machine of one member. It queues the inputs from the pipeline, the
 * disk and the network (`network-inputs.ts`), and passes the effects of each step to
 * `effect-runner.ts`.
 */
import type { Metrics } from '../../lib/base/metrics.ts'
import type { Random } from '../../lib/base/ports.ts'
import type { Membership } from '../../lib/wire/config-string.ts'
import type { PeerId, Zxid } from '../../lib/wire/ids.ts'
import { isQuorum, quorumRule } from '../../lib/wire/quorum-rule.ts'
import type { QuorumPacket } from '../../lib/wire/records/quorum.ts'
import { writeTxn } from '../../lib/wire/records/txn.ts'
import { RecordWriter } from '../../lib/wire/writer.ts'
import type { EvacuationRound } from '../delays/evacuation.ts'
import type { Pipeline } from '../pipeline/pipeline.ts'
import type { EnsemblePort, ProposalPort } from '../pipeline/ports.ts'
import type { WriteRequest } from '../pipeline/requests/request.ts'
import { stopServing, useDatabase } from '../pipeline/role-change.ts'
import type { EnsembleState } from '../pipeline/writes/write-checks.ts'
import type { Session } from '../sessions/tracker.ts'
import type { StorageError } from '../storage/storage-error.ts'
import type { Database } from '../tree/database.ts'
import { ackPacket } from '../zab/core.ts'
import type { DiskReports } from '../zab/disks/verdict.ts'
import type { AddressedPacket } from '../zab/effects.ts'
import type { DurableState, LinkId, LogSlice, PeerInput, TreeFacts } from '../zab/inputs.ts'
import { Peer } from '../zab/peer.ts'
import type { PeerDescription } from '../zab/peer-description.ts'
import { ClientService, type ServiceEvents } from './clients/client-service.ts'
import { Leases } from './clients/leases.ts'
import { SharedResources } from './clients/shared-resources.ts'
import { type SavedTreeLimits, VoterLimits } from './clients/voter-limits.ts'
import type { Ack, DiskTaskEvents, DiskTasks } from './consensus/disk-tasks.ts'
import { type EffectOptions, EffectRunner } from './consensus/effect-runner.ts'
import { InputQueue } from './consensus/input-queue.ts'
import { NetworkInputs } from './consensus/network-inputs.ts'
import { QuorumMetrics } from './consensus/quorum-metrics.ts'
import type { EnsembleParts } from './ensemble-parts.ts'
import { DelayMonitor } from './health/delay-monitor.ts'
import { JoinMonitor } from './health/join-monitor.ts'
import { HandOvers } from './leadership/hand-overs.ts'
import { PasswordExchange } from './passwords/password-exchange.ts'
import type { SessionPasswords } from './passwords/session-passwords.ts'
import type { ObserverLink } from './ports.ts'
import { AdminOperations } from './recovery/admin-operations.ts'
import type { CheckExchange } from './self-check/exchange.ts'

export interface EnsembleOptions extends EffectOptions, ServiceEvents {
  readonly state: DurableState
  readonly passwords: SessionPasswords
  readonly random: Random
  readonly committed: Membership
  readonly lastSeen: Membership
  /** Returns a random number. A recovery (`zk recover`) makes the ensemble's new id from it. */
  readonly freshId: () => bigint
  readonly metrics: Metrics
  /** Called when a disk operation has failed. */
  readonly onFatal: (error: StorageError) => void
  readonly treeLimits?: SavedTreeLimits
  readonly observerMasterPort?: number
  /** Whether a slow leader hands over by itself (`leader.autoHandOver`). */
  readonly mayHandOver: boolean
  /** Disconnects some of the clients of this slow member, so that they choose other members. */
  readonly moveClients: (round: EvacuationRound) => void
  /** How long the running write to the transaction log has taken so far. */
  readonly writingForMs: () => number
  /**
   * Called when the leader allows this member to write the snapshot that it has asked for. Members
   * take turns at writing large snapshots.
   */
  readonly onSnapshotTurn: () => void
}

export class Ensemble implements ProposalPort, EnsemblePort, DiskTaskEvents {
  readonly shared: SharedResources
  readonly delayMonitor: DelayMonitor
  readonly join: JoinMonitor
  readonly handOvers: HandOvers
  readonly #options: Omit<EnsembleOptions, 'state'>
  readonly #peer: Peer
  readonly #inputs = new InputQueue()
  readonly #entries = new RecordWriter()
  #pipeline!: Pipeline
  #disk!: DiskTasks
  #clients!: ClientService
  #networkInputs!: NetworkInputs
  #effects!: EffectRunner
  #admin!: AdminOperations
  readonly #leases: Leases
  #isStepping = false
  #isStopped = false
  readonly #metrics: QuorumMetrics
  /**
   * Called when the role, the configuration or a connection to another member changes. `describe`
   * reflects the change only after the current turn of the event loop.
   */
  onChange: () => void = () => undefined

  /**
   * The option `state` is deliberately not stored in a field. It holds up to 64 MB of recent
   * transactions, and a field would keep them in memory.
   */
  constructor({ state, ...options }: EnsembleOptions) {
    this.#options = options
    const { committed, lastSeen, zab } = options
    this.#peer = new Peer(zab, state, committed, lastSeen, () => factsOf(this.#pipeline.database))
    this.#metrics = new QuorumMetrics(options.metrics, options.clock)
    this.#leases = new Leases({
      zab,
      peer: this.#peer,
      nowMs: () => options.clock.monotonicMs(),
      pipeline: () => this.#pipeline,
      send: (link, notice) => this.#send(link, notice),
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
    this.join = new JoinMonitor({ ...options, describe: () => this.#peer.describe() })
    this.delayMonitor = new DelayMonitor({
      ...options,
      me: zab.me,
      peer: this.#peer,
      hasYielded: () => this.handOvers.hasYielded,
    })
    this.handOvers = new HandOvers({
      ...options,
      peer: this.#peer,
      measurements: this.delayMonitor.measurements,
      begin: request => this.#input({ on: 'handOver', ...request }),
    })
  }

  /**
   * Attaches the pipeline and the disk tasks. They aren't constructor arguments, because they can
   * only be created after this object. Nothing runs until `start` is called.
   */
  connect(pipeline: Pipeline, disk: DiskTasks, checks: CheckExchange): void {
    this.#pipeline = pipeline
    this.#disk = disk
    this.#clients = new ClientService(pipeline, this.#peer, this.#leases, this.#options)
    const parts: EnsembleParts = {
      peer: this.#peer,
      pipeline,
      disk,
      clients: this.#clients,
      leases: this.#leases,
      passwords: new PasswordExchange({
        ...this.#options,
        peer: this.#peer,
        pipeline: () => pipeline,
      }),
      join: this.join,
      measurements: this.delayMonitor.measurements,
      checks,
      shared: this.shared,
      metrics: this.#metrics,
      input: input => this.#input(input),
      onChange: () => this.onChange(),
      isStopped: () => this.#isStopped,
    }
    const { clock, freshId, log, network } = this.#options
    this.#networkInputs = new NetworkInputs(parts, log, link => network.close(link))
    this.#effects = new EffectRunner(parts, this.#options, {
      onRoleChange: () => {
        this.#networkInputs.onRoleChange()
        this.delayMonitor.onRoleChange()
      },
      onRecovered: () => this.#admin.recovered(),
    })
    this.#admin = new AdminOperations(parts, { clock, freshId })
  }

  get admin(): AdminOperations {
    return this.#admin
  }

  /**
   * True if the tree contains only changes up to its last zxid. A tree that is still being
   * synchronised may contain newer changes.
   */
  get isExact(): boolean {
    return this.#effects.isExact
  }

  /** Starts taking part in the ensemble. Rejects if the election port can't be bound. */
  async start(): Promise<void> {
    await this.#options.network.start(
      this.#networkInputs,
      () => this.#peer.describe().lastSeenConfig,
    )
    this.#input({ on: 'start' })
    this.delayMonitor.start()
  }

  describe(): PeerDescription {
    return this.#peer.describe()
  }

  /**
   * Returns this member's disk report, which describes the data that it holds, and the reports that
   * it has received from other members.
   */
  disks(): DiskReports {
    return this.#peer.disks()
  }

  /**
   * Returns the observers that are connected to this member. Returns undefined if this member is
   * neither the leader nor an observer master.
   */
  observers(): readonly ObserverLink[] | undefined {
    const { role, learners } = this.#peer.describe()
    const isMaster = role === 'following' && this.#options.zab.hasObserverMasters
    if (role !== 'leading' && !isMaster) return undefined
    return learners.flatMap(({ id, isObserver, link }) => {
      const traffic = isObserver ? this.#options.network.traffic(link) : undefined
      return traffic === undefined ? [] : [{ id, link, traffic }]
    })
  }

  /**
   * Resolves when the transaction log is durable up to the zxid `upTo` (see `DiskTasks.logged`).
   */
  logged(upTo: Zxid): Promise<void> {
    return this.#disk.logged(upTo)
  }

  /** Sends a frame that isn't a vote on the election connection, if there is one. */
  tell(to: PeerId, content: Uint8Array): void {
    this.#options.network.tell(to, content)
  }

  resetTraffic(link: LinkId): void {
    this.#options.network.resetTraffic(link)
  }

  /** Monotonic time at which the present role began. */
  get roleSinceMs(): number {
    return this.#metrics.roleSinceMs
  }

  /**
   * Whether the other voters form a quorum. A leader counts its synchronised followers, and any
   * other member counts the voters that haven't exited.
   */
  get isQuorumWithoutThis(): boolean {
    const { committedConfig, id: me, learners, role } = this.#peer.describe()
    const voters = learners.filter(({ isSynced, isObserver }) => isSynced && !isObserver)
    return isQuorum(quorumRule(committedConfig), id =>
      role === 'leading'
        ? voters.some(voter => voter.id === id)
        : id !== me && !this.#peer.hasExited(id),
    )
  }

  /**
   * Leaves the ensemble because the disk is full. The member can take a new role only when its
   * pending writes to the transaction log are durable, and those writes need free space. The wait
   * may take hours. So the member disconnects its clients, which then look for another member.
   */
  diskIsFull(): void {
    this.#input({ on: 'diskFailed', reason: 'it is full' })
    this.#pipeline.cycle(() => stopServing(this.#pipeline, 'the disk of this member is full'))
  }

  /** Hands over the leadership. Returns false if this member isn't the leader. */
  handOver(to: PeerId | undefined): boolean {
    if (!this.#peer.canPropose) return false
    this.handOvers.ask(to)
    return true
  }

  /** Whether this member leads a voter that doesn't support hand-overs. */
  get hasApacheFollower(): boolean {
    return this.#peer.hasApacheFollower
  }

  /** Stops this member from being a candidate in elections. */
  prepareToStop(): void {
    this.#input({ on: 'stopping' })
  }

  /**
   * Whether the requests of this member's clients wait for a leader that isn't in sight. Either an
   * election is under way, or this member is the leader but accepts no writes.
   */
  get lacksLeader(): boolean {
    const { phase, role } = this.#peer.describe()
    if (role === 'leading') return !this.#peer.canPropose
    return phase === 'looking' && this.#pipeline.role !== 'readOnly'
  }

  /** Leaves the ensemble. Call this after all client connections have ended. */
  async stop(): Promise<void> {
    const { delivered, isServing } = this.#peer.describe()
    if (isServing) this.#disk.remember(delivered)
    this.#isStopped = true
    this.#pipeline.cycle(() => this.#pipeline.commits.finish())
    this.#leases.handBack()
    this.#options.network.flush(true)
    this.#effects.stop()
    this.delayMonitor.stop()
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
    this.#takeInCycle()
    return request.bytes.length
  }

  flush(): void {
    if (!this.#inputs.isEmpty) this.#takeInputs()
    this.#effects.flush()
  }

  onWrongTree(): void {
    this.#input({ on: 'wrongTree' })
  }

  forward(sent: QuorumPacket): void {
    this.#inputs.forward(sent)
    this.#takeInCycle()
  }

  answer(link: LinkId, sent: QuorumPacket): void {
    this.#input({ on: 'answer', link, packet: sent })
  }

  /** Whether this member has a role, but refuses clients because it has no lease. */
  get isWithoutLease(): boolean {
    return this.#clients.isWithoutLease
  }

  get leases(): Pick<Leases, 'earlierEndMs' | 'endMs'> {
    return this.#leases
  }

  get isLeaseOverdue(): boolean {
    return this.#leases.isOverdue
  }

  mayExpire(session: Session, nowMs: number): boolean {
    return this.#leases.mayExpire(session, nowMs)
  }

  state(): EnsembleState {
    const { id, committedConfig, lastSeenConfig, learners } = this.#peer.describe()
    // Count synchronised observers too, because they have all the data that they need to become
    // voters.
    const synced = learners.filter(learner => learner.isSynced).map(learner => learner.id)
    return {
      committed: committedConfig,
      // A reconfig may still be waiting in the input queue, unknown to the consensus state machine.
      // If so, treat its configuration as the last seen one. This can happen when a waiting client
      // request resumes while the state machine is busy with another input. The request's proposal
      // is then queued until that input has been handled.
      lastSeen: this.#inputs.config ?? lastSeenConfig,
      synced: new Set([id, ...synced]),
    }
  }

  sync(token: number, link: LinkId | undefined): void {
    this.#input({ on: 'sync', token, link })
  }

  // ----------------------------------------------------------------------- from the disk

  /**
   * Reports that entries have become durable, and sends their acks. All acks of a batch go out in
   * one socket write, together with any packets that consensus sends in response.
   */
  durable(upTo: Zxid, acks: readonly Ack[], isQuick: boolean): void {
    this.#pipeline.cycle(() => {
      for (const { link, zxid } of acks) this.#send(link, ackPacket(zxid))
      this.#input({ on: 'durable', upTo, isQuick })
    })
  }

  persisted(token: number, thenSend: readonly AddressedPacket[]): void {
    this.#pipeline.cycle(() => {
      for (const { link, packet: sent } of thenSend) this.#send(link, sent)
      this.#input({ on: 'persisted', token })
    })
  }

  #send(link: LinkId, sent: QuorumPacket): void {
    this.#options.network.send(link, [sent])
  }

  logRead(token: number, slice: LogSlice | undefined): void {
    this.#input({ on: 'logRead', token, slice })
  }

  /** Whether more input from the leader would only pile up in memory behind other disk tasks. */
  isDiskBehind(backlogMaxBytes: number): boolean {
    return this.#disk.waitingBytes > backlogMaxBytes || this.#disk.isReleasingTree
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

  halted(): void {
    const reason = 'its files are lost'
    this.#input({ on: 'diskFailed', reason })
    this.#pipeline.cycle(() => stopServing(this.#pipeline, `this member does not serve: ${reason}`))
  }

  failed(error: StorageError): void {
    this.#options.onFatal(error)
  }

  // ------------------------------------------------------------------------------- steps

  /**
   * Queues an input. If the effects of a step are being carried out, the input waits until they are
   * done, so that the effects of different steps don't interleave.
   */
  #input(input: PeerInput): void {
    this.#inputs.push(input)
    this.#pipeline.cycle(this.#takeInputs)
  }

  /**
   * Makes sure that queued client writes are passed to the consensus state machine. Nothing needs
   * to be done while the pipeline is handling an I/O event (`Pipeline.cycle`). When the pipeline
   * has finished with the event, it calls `flush`, which passes on all queued writes together.
   */
  #takeInCycle(): void {
    if (!this.#pipeline.time.isInCycle) this.#pipeline.cycle(this.#takeInputs)
  }

  readonly #takeInputs = (): void => {
    if (this.#isStepping || this.#pipeline.commits.isApplying) return
    this.#isStepping = true
    try {
      for (let next = this.#inputs.shift(); next !== undefined; next = this.#inputs.shift()) {
        if (this.#isStopped) continue
        for (const effect of this.#peer.step(next)) this.#effects.execute(effect)
      }
    } finally {
      this.#isStepping = false
    }
  }
}

function factsOf(database: Database): TreeFacts {
  const { zxid, timeMs } = database.lastWrite()
  const znodes = database.znodeCount
  return { lastZxid: database.lastZxid, lastWrite: zxid, lastWriteMs: timeMs, znodes }
}
