import { type AuditRecorder, NO_AUDIT } from '../../lib/base/audit.ts'
import { invariant } from '../../lib/base/invariant.ts'
import type { Metrics } from '../../lib/base/metrics.ts'
import { RingQueue } from '../../lib/base/ring.ts'
import { ServerStats } from '../../lib/base/server-stats.ts'
import type { SessionId, Zxid } from '../../lib/wire/ids.ts'
import { Reader } from '../../lib/wire/reader.ts'
import { NOTE_TEXT_MAX } from '../../lib/wire/records/client-notes.ts'
import type { ConnectRequest } from '../../lib/wire/records/proto.ts'
import type { Txn } from '../../lib/wire/records/txn.ts'
import { Writer } from '../../lib/wire/writer.ts'
import type { AuthSchemes } from '../auth/schemes.ts'
import type { Config } from '../config/config.ts'
import type { Session } from '../sessions/tracker.ts'
import type { Database } from '../tree/database.ts'
import { DigestCheck, DigestLog } from '../tree/digests/digest-check.ts'
import type { Watches } from '../tree/watches/watches.ts'
import type { TxnEntry } from '../zab/inputs.ts'
import {
  Connection,
  type ConnectionOwner,
  ConnectionPhase,
  type Listener,
  type RemoteEndpoint,
  type Transport,
} from './connections/connection.ts'
import { PauseReason } from './connections/pause-reason.ts'
import { SentToLeader } from './forwarding/sent-to-leader.ts'
import { EventPace } from './limits/event-pace.ts'
import { PipelineLimits } from './limits/limits.ts'
import { hasTooMuchUnreadOutput, limitUnreadReplies } from './limits/unread-replies.ts'
import { MemoryBudget } from './memory/budget.ts'
import { RecentExpiries } from './observe/expiries.ts'
import { LastConnections, type OwnConnection } from './observe/last-connections.ts'
import { NamespaceTraffic } from './observe/namespace-traffic.ts'
import { LoadRanker } from './observe/ranking.ts'
import { RefusalRecord } from './observe/refusals.ts'
import { SlowRequests } from './observe/slow-requests.ts'
import type { WriteOperation } from './ops/operation.ts'
import type { PipelinePorts, ProposalPort } from './ports.ts'
import type { OpenSyncOf, WriteRequest } from './requests/request.ts'
import { CycleTime, OutputBuffers, SENT_AT_ONCE } from './scheduling/cycle.ts'
import { FairQueue, FROZEN_CLOCK_LOOP } from './scheduling/fair-queue.ts'
import { SendGate } from './sessions/send-gate.ts'
import { Sessions } from './sessions/sessions.ts'
import { CommitBacklog } from './writes/commit-backlog.ts'
import { type EnsembleState, WriteChecks } from './writes/write-checks.ts'

/** The roles that the pipeline distinguishes. A `learner` is a follower or an observer. */
export type RoleName = 'standalone' | 'leader' | 'learner' | 'readOnly'

/** The request handlers that depend on the member's role. */
export interface RoleStages {
  /** Handles a write. `pipeline.reader` is past the header. */
  readonly write: (
    pipeline: Pipeline,
    connection: Connection,
    operation: WriteOperation,
    xid: number,
    type: number,
  ) => void
  readonly newSession: (pipeline: Pipeline, connection: Connection, timeoutMs: number) => void
  /**
   * Reconnects a client to its existing session. The session's password has already been checked.
   */
  readonly reattach: (
    pipeline: Pipeline,
    connection: Connection,
    id: SessionId,
    timeoutMs: number,
  ) => void
  /** Makes a local session global, under the same id. */
  readonly upgradeSession: (pipeline: Pipeline, session: Session) => void
  /**
   * Handles a sync. `request` is the whole frame. If this is undefined for a role, a sync is
   * treated as a read.
   */
  readonly sync:
    | ((pipeline: Pipeline, connection: Connection, request: Uint8Array) => void)
    | undefined
}

/**
 * The functions that process requests (`stages.ts`), including those that differ by role. The
 * pipeline gets them as a table instead of importing them. That way they can use the pipeline and
 * each other without an import cycle.
 */
export interface PipelineStages {
  readonly roles: Readonly<Record<RoleName, RoleStages>>
  /**
   * Handles a whole frame from a client. Returns false if no further frame should be taken for now.
   */
  readonly frame: (
    pipeline: Pipeline,
    connection: Connection,
    bytes: Uint8Array,
    start: number,
    end: number,
  ) => boolean
  /**
   * Handles a frame whose length is invalid. The four bytes of the length may really be a
   * four-letter word.
   */
  readonly badLength: (
    pipeline: Pipeline,
    connection: Connection,
    length: number,
    bytes: Uint8Array,
  ) => boolean
  /** Asks the leader whether a session is alive, without moving the session to this member. */
  readonly confirm: (pipeline: Pipeline, connection: Connection, session: Session) => void
  /** Applies a committed transaction. */
  readonly commit: (pipeline: Pipeline, entry: TxnEntry) => void
  /** Does the pending work of a connection. */
  readonly serve: (pipeline: Pipeline, connection: Connection) => void
  /**
   * Checks `connections`, and resumes each one that no longer needs to be paused for back-pressure.
   * It is called at the end of a `Pipeline.cycle`.
   */
  readonly release: (pipeline: Pipeline, connections: readonly Connection[]) => void
}

/** Decides when a session ends (`session-closer.ts`). */
export interface SessionCloserPort {
  /**
   * Ends a session by calling the callback `close`, which proposes the closeSession. If the session
   * has many ephemeral znodes, most of them are first deleted in batches. Returns false if the
   * session has to wait.
   */
  close(id: SessionId, close: () => void): boolean
  /** Lets a waiting session go first, because its client has returned. */
  hurry(id: SessionId): void
}

/** Information about the member's previous role, which is needed when the role changes. */
interface LastRole {
  /**
   * The epoch in which this member last served clients. All requests that are still waiting for an
   * answer were sent in that epoch.
   */
  askedIn: number
  /**
   * For every epoch below this one, the tree has all transactions that will ever be committed in
   * that epoch.
   */
  wholeBelow: number
  /**
   * The time at which the previous role ended, and the database that held the clients' watches at
   * that time.
   */
  loss: { readonly database: Database; readonly atMs: number } | undefined
}

/**
 * The state that all stages of request processing share.
 *
 * A cycle is the handling of one I/O event: `cycle(work)` runs the work, and then flushes the
 * transaction log and the connections once.
 *
 * A connection's turn in the `FairQueue` runs inside a cycle.
 */
export class Pipeline implements ConnectionOwner {
  readonly config: Config
  readonly ports: PipelinePorts
  readonly proposals: ProposalPort
  readonly schemes: AuthSchemes
  readonly metrics: Metrics
  readonly stats: ServerStats = new ServerStats()
  readonly traffic: NamespaceTraffic
  readonly ranking: LoadRanker
  readonly slowRequests: SlowRequests
  readonly whereabouts: LastConnections
  readonly expiries: RecentExpiries = new RecentExpiries()
  readonly refusals: RefusalRecord
  readonly audit: AuditRecorder
  readonly digests: DigestLog = new DigestLog()
  readonly sessions: Sessions
  readonly connections: Set<Connection> = new Set()
  readonly gate: SendGate
  /**
   * True if the `SendGate` has queued a request for the leader to confirm a session, and that
   * request hasn't been sent yet.
   */
  #hasAsked = false
  /** Connections that have work, and wait for their turn to be served. */
  readonly queue: FairQueue<Connection>
  /** The limits that provide back-pressure. */
  readonly limits: PipelineLimits
  readonly eventPace: EventPace
  readonly memory: MemoryBudget
  /** Decides when sessions end. It exists only while this member leads or runs standalone. */
  closer: SessionCloserPort | undefined = undefined
  readonly #stages: PipelineStages
  #isCompacting = false

  /**
   * The database is replaced only after a restore or when a new role begins. `startOver` then also
   * replaces everything that depends on it.
   */
  database!: Database
  checks!: WriteChecks
  /** zxid of the newest transaction, applied or in flight. */
  lastProposed!: Zxid
  /** The writes that this member has proposed and not yet applied, in zxid order. */
  readonly proposed: RingQueue<WriteRequest> = new RingQueue()
  /** The transactions that are committed, and wait to be applied. */
  readonly commits: CommitBacklog
  /** On a learner, compares its tree with the leader's. */
  #digestCheck!: DigestCheck

  /** Decides how this member handles requests. */
  role: RoleName = 'standalone'
  /** False while the member starts, recovers or stops: connections are closed. */
  isServing = false
  /**
   * True if `MemoryBudget.review` has just measured the memory that clients use. The end of the
   * current `Pipeline.cycle` must then check all connections that are paused for back-pressure, to
   * see whether they can resume.
   */
  #isReviewed = false
  /**
   * The ConnectRequests that are waiting for an election to end, oldest first. The function
   * `holdConnects` creates this map. It is undefined while requests aren't being held.
   */
  awaitingElection: Map<Connection, ConnectRequest> | undefined = undefined
  readonly lastRole: LastRole = { askedIn: -1, wholeBelow: -1, loss: undefined }
  readonly sentToLeader: SentToLeader = new SentToLeader(() => this.keepWaitingSessions())
  /**
   * On a leader, the syncs from its own clients that a quorum has yet to confirm. The key is the
   * token from `nextSyncToken`.
   */
  readonly leaderSyncs: Map<number, OpenSyncOf> = new Map()
  nextSyncToken = 1

  readonly time: CycleTime
  /** All requests share this reader and the `scratch` writer, so that a read allocates nothing. */
  readonly reader: Reader
  readonly scratch: Writer = new Writer(1024)
  readonly outputs: OutputBuffers<Connection>
  /** Called after a connection's output has been flushed at the end of a `Pipeline.cycle`. */
  onFlushed: ((connection: Connection) => void) | undefined = undefined

  constructor(
    stages: PipelineStages,
    database: Database,
    config: Config,
    schemes: AuthSchemes,
    metrics: Metrics,
    proposals: ProposalPort,
    ports: PipelinePorts,
  ) {
    this.#stages = stages
    this.config = config
    this.schemes = schemes
    this.metrics = metrics
    this.proposals = proposals
    this.ports = ports
    this.traffic = new NamespaceTraffic(metrics, this.stats, ports)
    this.refusals = new RefusalRecord(ports.clock, () => this.database.lastZxid)
    this.audit = ports.audit ?? NO_AUDIT
    this.time = new CycleTime(ports.clock)
    this.sessions = new Sessions(config, ports.clock)
    const loop = ports.loop ?? FROZEN_CLOCK_LOOP
    this.queue = new FairQueue(loop, this.#takeTurn)
    const commit = (entry: TxnEntry): void => stages.commit(this, entry)
    this.commits = new CommitBacklog(loop, this.#runPiece, commit)
    this.gate = new SendGate(this)
    this.eventPace = new EventPace(this)
    this.memory = new MemoryBudget(this, ports)
    this.outputs = new OutputBuffers(this.memory.shares.bufferBytes)
    const onFreed = (): void => this.cycle(() => {})
    this.limits = new PipelineLimits(config, ports, this.memory, this.queue, metrics, onFreed)
    this.limits.connections.onRefusal = this.refusals.note
    this.ranking = new LoadRanker(ports, client => this.userOf(client as Connection))
    this.whereabouts = new LastConnections({
      me: config.quorum?.serverId ?? 0,
      clock: ports.clock,
      attached: id => {
        const connection = this.sessions.attached.get(id)
        return connection && this.#factsOf(connection)
      },
      isAlive: id => this.database.sessions.has(id) || this.sessions.local.get(id) !== undefined,
    })
    this.slowRequests = new SlowRequests(config.limits.slowRequestMs, ports)
    this.reader = new Reader(undefined, config.limits.maxFieldBytes)
    this.startOver(database)
    this.memory.review()
  }

  /**
   * Switches to `database`, and forgets all sessions and pending changes. The new tree must contain
   * all transactions up to its last zxid, and no later ones. Otherwise its digest would be the
   * wrong starting point for the comparisons with the leader's digests.
   */
  startOver(database: Database): void {
    invariant(this.proposed.length === 0, 'a database is replaced while nothing is on its way')
    invariant(this.commits.length === 0, 'a role begins with all commits applied')
    const { config, memory, schemes, sessions, traffic } = this
    const state = (): EnsembleState | undefined => this.ports.ensemble?.state()
    this.database = database
    this.lastProposed = database.lastZxid
    sessions.startOver()
    this.#digestCheck = new DigestCheck(database, null, this.ports.log)
    const { tree } = database
    tree.streams.onCopied = bytes => this.cycle(() => memory.charge(bytes))
    const limits = { tree: memory.tree, sessions: this.limits.sessions }
    this.checks = new WriteChecks(
      tree,
      schemes,
      sessions.global,
      config,
      traffic,
      limits,
      state,
      this.ports.log,
    )
    this.limits.sessions.startOver()
    traffic.follow(database)
    database.watches.onShared = (feed, frame) => {
      this.eventPace.stored(feed, frame.length)
      this.ranking.counts?.eventsOfPath(frame, frame.length, feed.subscriberCount)
    }
  }

  /** How this member handles requests in its current role. */
  get roleStages(): RoleStages {
    return this.#stages.roles[this.role]
  }

  get sessionCount(): number {
    return this.database.sessions.size + this.sessions.local.size
  }

  get watches(): Watches {
    return this.database.watches
  }

  /**
   * Compares the tree's digest with the digest that the leader has sent. Call this after applying
   * each transaction from the leader, and pass that transaction. A call without an argument runs
   * any comparison that is still outstanding.
   */
  checkDigest(applied?: Txn): void {
    const check = this.#digestCheck
    if (applied === undefined ? check.compare() : check.after(applied)) return
    this.metrics.digest_mismatches_count.value++
    this.ports.ensemble?.onWrongTree()
  }

  get hasComparedDigests(): boolean {
    return this.#digestCheck.hasCompared
  }

  // ------------------------------------------------------------------------------------ cycles

  /** Runs the work of an I/O event, then flushes all of its output once. */
  cycle(work: () => void): void {
    if (this.time.isInCycle) return work()
    this.time.begin()
    try {
      work()
    } finally {
      this.#endCycle()
    }
  }

  /** Handles bytes from a client. */
  receive(connection: Connection, chunk: Uint8Array): void {
    const { queue, time } = this
    time.begin()
    connection.heardAtMs = time.nowMs
    this.metrics.bytes_received_count.value += chunk.length
    try {
      const { received } = connection.stats
      const hasTime = queue.begin(connection)
      connection.receive(chunk, time.nowMs - queue.unreadMs, hasTime)
      queue.end(connection.stats.received !== received)
      this.limits.holdIfFlooded(connection)
      this.memory.charge(chunk.length)
    } finally {
      this.#endCycle()
    }
    queue.overtakeIfDue()
  }

  /** Called when the operating system has accepted the pending output of this connection. */
  drained(connection: Connection): void {
    const { output } = connection
    output.releaseSent()
    if (
      !output.isStreaming &&
      !output.isBehind &&
      !connection.isPausedFor(PauseReason.backPressure)
    )
      return
    this.cycle(() => {
      connection.onSignOfLife()
      this.wake(connection)
    })
  }

  /**
   * Called when the socket is gone. If the connection is waiting in the `FairQueue`, it is served
   * one last time, so that requests that have already arrived, such as a closeSession, are still
   * executed.
   */
  broke(connection: Connection, reason: string): void {
    if (!connection.isOpen) return
    if (connection.isQueued) connection.brokenBy ??= reason
    else this.cycle(() => connection.close(reason))
  }

  wake(connection: Connection): void {
    const { hasWork, isQueued, output, usage } = connection
    if (isQueued) return
    // Sending events isn't charged, so a watcher's usage can't tell it from a light client.
    if (output.isBehind && !hasWork) usage.joinCrowd('notified')
    if ((hasWork || output.isBehind) && connection.yieldIfBusy()) return
    this.cycle(() => this.#stages.serve(this, connection))
  }

  /** Light clients whose requests have just been read needn't wait for a piece of commits. */
  readonly #runPiece = (piece: () => void): void => {
    this.queue.overtakeIfDue()
    // The leader's commits needn't go first, because its writers wait for them.
    if (this.role === 'learner') this.queue.replicate(() => this.cycle(piece))
    else this.cycle(piece)
  }

  readonly #takeTurn = (connection: Connection): void => {
    this.cycle(() => {
      connection.clearPause(PauseReason.turn)
      this.#stages.serve(this, connection)
      this.queue.end(true)
      if (connection.brokenBy !== undefined) connection.close(connection.brokenBy)
    })
  }

  onReview(): void {
    this.#isReviewed = true
  }

  /**
   * Ends a `Pipeline.cycle`. Flushing output may end the back-pressure on some connections. Those
   * connections are then served, and their replies are flushed as well.
   */
  #endCycle(): void {
    const { limits } = this
    for (;;) {
      this.proposals.flush()
      this.eventPace.checkIfDue()
      const flushed = this.#flushConnections()
      const isReviewed = this.#isReviewed
      this.#isReviewed = false
      if (limits.heldBack.size === 0 && this.outputs.isEmpty) break
      if (isReviewed) limits.mayTakeThrottled = true
      if (flushed.length === 0 && !limits.mayTakeThrottled) break
      this.#stages.release(this, isReviewed ? [...limits.heldBack] : flushed)
    }
    if (this.#hasAsked) this.proposals.flush()
    this.#hasAsked = false
    this.checkDigest()
    this.commits.onCycleEnd()
    this.time.end()
    this.compactIfDue()
  }

  /**
   * Frees the memory that deleted znodes and watches have left behind, in small steps between other
   * work.
   */
  compactIfDue(): void {
    if (this.#isCompacting || !this.database.isWasteful) return
    this.#isCompacting = true
    const { slices } = this.ports
    const steps = this.#compaction()
    slices.run(() => (this.#isCompacting = !slices.take(steps).isLast))
  }

  *#compaction(): Generator<string> {
    while (this.database.isWasteful) {
      this.database.compact(this.checks.changes.onMoved)
      yield ''
    }
  }

  /** Flushes the output of all connections, and returns those that had any. */
  #flushConnections(): readonly Connection[] {
    const connections = this.outputs.take()
    const { isReplicationBehind } = this.queue
    for (let i = 0; i < connections.length; i++) {
      const connection = connections[i]!
      // Sending a feed's events after each piece of replication would use up replication's share.
      const mayWait = i >= SENT_AT_ONCE || (isReplicationBehind && connection.output.isBehind)
      if (mayWait && connection.output.hasOnlyEvents) {
        connection.usage.joinCrowd('notified')
        if (connection.output.postponeIfBusy()) continue
      }
      connection.output.takeEventsIfSendable()
      connection.output.flush()
      limitUnreadReplies(connection)
      this.onFlushed?.(connection)
    }
    this.memory.followFeeds()
    this.memory.endDropped()
    return connections
  }

  // -------------------------------------------------------------------------------- connections

  /** Accepts a client that has connected and passed all limits. */
  accept(transport: Transport, remote: RemoteEndpoint, listener: Listener): Connection {
    const connection = new Connection(this, transport, remote, listener)
    this.connections.add(connection)
    this.limits.connections.entered(connection)
    this.memory.add(connection)
    return connection
  }

  /**
   * Restarts the timeout of a connection's session. A learner also reports the activity of a global
   * session to its leader.
   */
  touch(connection: Connection, session: Session): void {
    const { global, local } = this.sessions
    this.gate.touched(connection, session)
    if (session.isLocal) {
      local.touch(session, this.time.nowMs)
      return
    }
    global.touch(session, this.time.nowMs)
    if (!session.isTouched && this.role === 'learner') this.sentToLeader.touch(session)
  }

  /**
   * Restarts the timeout of each session whose requests are waiting to be executed by this member.
   * Otherwise the wait could make the session expire. Call this before checking sessions for
   * expiry, and before reporting sessions to the leader. A session that waits because its own
   * client doesn't read the replies can still expire.
   */
  keepWaitingSessions(): void {
    const { limits, queue, sessions } = this
    if (queue.length + limits.heldBack.size + sessions.awaitingWrites.size === 0) return
    this.cycle(() => {
      for (const each of this.connections) {
        const isHeldByMember =
          each.isPausedFor(PauseReason.earlierWrites) ||
          (each.isPausedFor(PauseReason.backPressure) && !hasTooMuchUnreadOutput(each))
        if (isHeldByMember || (each.isQueued && each.hasWork)) each.keepSession()
      }
    })
  }

  askLeader(connection: Connection, session: Session): void {
    this.#hasAsked = true
    this.#stages.confirm(this, connection, session)
  }

  onFrame(connection: Connection, bytes: Uint8Array, start: number, end: number): boolean {
    return this.#stages.frame(this, connection, bytes, start, end)
  }

  onBadLength(connection: Connection, length: number, bytes: Uint8Array): boolean {
    return this.#stages.badLength(this, connection, length, bytes)
  }

  closed(connection: Connection, reason: string, isRefused: boolean): void {
    this.connections.delete(connection)
    this.awaitingElection?.delete(connection)
    // A socket that is being closed still holds its unsent output. So keep counting the
    // connection's memory until the socket reports that it has closed.
    const hasSocket =
      connection.phase === ConnectionPhase.ending && connection.transport.reportsClose === true
    if (!hasSocket && connection.queuedBytes() === 0) this.memory.forget(connection)
    const { slices } = this.ports
    const removal = this.watches.removeWatcher(connection)
    if (removal.next().done !== true) slices.run(() => !slices.take(removal).isLast)
    const { session } = connection
    const { attached, global } = this.sessions
    if (session !== undefined && attached.get(session.id) === connection) {
      attached.delete(session.id)
      const isServing = this.isServing && this.ports.ensemble?.isLeaseOverdue !== true
      this.whereabouts.onClosed(session.id, this.#factsOf(connection), reason, isServing)
    }
    this.sessions.awaitingWrites.delete(connection)
    this.gate.forget(connection)
    if (session !== undefined && this.role === 'learner' && !attached.has(session.id)) {
      global.remove(session.id)
    }
    // Waiting reads are abandoned with the connection, but writes that were already proposed are
    // still committed.
    for (let i = 0; i < connection.waiting.length; i++) {
      const request = connection.waiting.at(i)!
      if (request.waits !== 'commit') this.limits.abandoned(connection, request)
    }
    this.limits.closed(connection)
    connection.waiting.clear()
    const facts = { reason, client: connection.client, session: connection.sessionId }
    if (isRefused) this.ports.log.warn('connection closed', facts)
    else this.ports.log.debug('connection closed', facts)
  }

  /** The names under which a client has logged in, or '' if it hasn't. */
  userOf({ ids }: Connection): string {
    const names = ids.filter(({ scheme }) => scheme !== 'ip').map(id => this.schemes.publicName(id))
    return names.filter(Boolean).join(',').slice(0, NOTE_TEXT_MAX)
  }

  #factsOf(connection: Connection): OwnConnection {
    const { client, establishedAtMs } = connection
    const { clock } = this.ports
    return {
      address: client,
      identity: this.userOf(connection),
      connectedAtMs: clock.monotonicMs() - (clock.wallMs() - establishedAtMs),
    }
  }
}
