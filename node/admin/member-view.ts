/** Implements AdminView, which is what administrators and monitoring see of a running member. */

import { keyOrOverflowKey, type Metrics } from '../../lib/base/metrics.ts'
import type { Clock, Hash, LogLevel, Timers } from '../../lib/base/ports.ts'
import type { ServerStats } from '../../lib/base/server-stats.ts'
import type { PeerId, SessionId, Zxid } from '../../lib/wire/ids.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { topNamespace } from '../../lib/wire/paths.ts'
import type { DiskTroubleKind } from '../../lib/wire/status/failure-kinds.ts'
import type { MemberLoadRanking } from '../../lib/wire/status/top.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { mayAccess } from '../auth/acl.ts'
import { hasProvenIdentity } from '../auth/proven-identity.ts'
import type { Config } from '../config/config.ts'
import type { Ensemble } from '../member/ensemble.ts'
import type { EnsembleDelays } from '../member/health/delay-monitor.ts'
import type { Housekeeping } from '../member/health/housekeeping.ts'
import type { LostFiles } from '../member/recovery/lost-files.ts'
import { Connection } from '../pipeline/connections/connection.ts'
import type { SystemMemory } from '../pipeline/memory/system-memory.ts'
import type { SessionExpiry } from '../pipeline/observe/expiries.ts'
import type { Pipeline } from '../pipeline/pipeline.ts'
import type { SessionTracker } from '../sessions/tracker.ts'
import type { DataDirs } from '../storage/file-names.ts'
import type { SnapshotKeeper } from '../storage/snapshots/snapshot-keeper.ts'
import type { VolumeSpace } from '../storage/space.ts'
import { ROOT } from '../tree/data-tree.ts'
import type { LargestZnode } from '../tree/large-znodes.ts'
import type { Watcher } from '../tree/watches/watch-table.ts'
import type { DiskReports } from '../zab/disks/verdict.ts'
import { handOverRefusal } from './hand-over.ts'
import { lazyGroups, mapLazily, upToInitialSize } from './lazy-collections.ts'
import { LoadMeter } from './load-meter.ts'
import { NOT_LEADING } from './own-commands.ts'
import { quorumView } from './quorum-view.ts'
import { hasRight } from './rights.ts'
import { RiskMonitor } from './risk-monitor.ts'
import type {
  AdminView,
  Authorization,
  CallerView,
  ConfigurationView,
  ConnectionCounts,
  ConnectionView,
  DigestView,
  DirectorySizes,
  DiskView,
  ExpiryBucket,
  FileDescriptorCounts,
  LargestZnodesView,
  LazyGroups,
  LoadView,
  MemoryView,
  PrometheusView,
  QuorumView,
  QuotaCounts,
  Requester,
  RiskView,
  ServerMode,
  SessionCounts,
  SessionsView,
  SessionWatches,
  SizedZnode,
  SnapshotOperations,
  SnapshotView,
  StrainsView,
  TreeCounts,
  TreeRight,
  WatchSummary,
} from './view.ts'
import { watchesWithKinds } from './watch-kinds.ts'

/** Gives the admin commands access to the process and its machine. */
export interface SystemInfo {
  readonly version: string
  /** Memory that the process may use: the limit of its container, or what the machine has. */
  readonly memory: SystemMemory
  /** Returns the keys and values that the command `envi` prints, in order. */
  environment(): readonly (readonly [key: string, value: string])[]
  fileDescriptors(): FileDescriptorCounts
  /** The total size of the files in a directory, or 0 if the directory is missing. */
  directoryBytes(dir: string): number
  /** The bytes of a file, in pieces. */
  readFile(path: string): AsyncIterable<Uint8Array>
  setLogLevel(level: LogLevel): void
  fileBytes(path: string): number
  /** When a file was last written, in milliseconds since 1970, or undefined if it is missing. */
  fileTimeMs(path: string): number | undefined
}

interface ViewPorts {
  readonly clock: Clock
  readonly hash: Hash
  readonly timers: Timers
  readonly system: SystemInfo
}

/** The initial value of Apache's `ZooTrace.traceMask`. */
const FIRST_TRACE_MASK = 306n
/** Longer paths are cut in reports, because a client can make a path as long as a request. */
const PATH_MAX_BYTES = 1000

export class MemberView implements AdminView {
  readonly version: string
  readonly metrics: Metrics
  readonly stats: ServerStats
  prometheus: PrometheusView | undefined = undefined
  adminPort: number | undefined = undefined
  instance: string | undefined = undefined
  certificate: AdminView['certificate'] = () => undefined
  crashes: AdminView['crashes'] = () => []
  addressProblem: AdminView['addressProblem'] = () => undefined
  readonly refusals: AdminView['refusals']
  readonly snapshots: SnapshotOperations
  readonly shedConnections: AdminView['shedConnections']
  readonly loadMeter: LoadMeter
  readonly selfChecks: AdminView['selfChecks']
  readonly #pipeline: Pipeline
  readonly #config: Config
  readonly #ports: ViewPorts
  readonly #housekeeping: Housekeeping
  readonly #keeper: SnapshotKeeper
  readonly #lostFiles: LostFiles
  readonly #dirs: DataDirs
  readonly #ensemble: Ensemble | undefined
  readonly #startedMs: number
  readonly #risks: RiskMonitor
  #withdrawnUntilMs = Number.NEGATIVE_INFINITY
  #traceMask = FIRST_TRACE_MASK
  #quotas: { readonly zxid: Zxid; readonly counts: QuotaCounts } | undefined = undefined

  constructor(
    pipeline: Pipeline,
    ports: ViewPorts,
    housekeeping: Housekeeping,
    keeper: SnapshotKeeper,
    dirs: DataDirs,
    ensemble: Ensemble | undefined,
    restore: SnapshotOperations['restore'],
    shedConnections: AdminView['shedConnections'],
    selfChecks: AdminView['selfChecks'],
    lostFiles: LostFiles,
  ) {
    this.#lostFiles = lostFiles
    this.selfChecks = selfChecks
    this.shedConnections = shedConnections
    this.version = ports.system.version
    this.metrics = pipeline.metrics
    this.stats = pipeline.stats
    this.refusals = pipeline.refusals
    this.#pipeline = pipeline
    const { config } = pipeline
    this.#config = config
    this.#ports = ports
    this.#housekeeping = housekeeping
    this.#keeper = keeper
    this.#dirs = dirs
    this.#ensemble = ensemble
    this.#startedMs = ports.clock.monotonicMs()
    this.loadMeter = new LoadMeter(pipeline)
    this.#risks = new RiskMonitor(pipeline, this)
    this.snapshots = {
      isSnapshotEnabled: config.admin.snapshotEnabled,
      isRestoreEnabled: config.admin.restoreEnabled,
      isRestorable: config.storage.serializeLastProcessedZxid,
      rateLimiterIntervalMs: config.admin.rateLimiterIntervalMs,
      restoreRefusal: () => this.lostFiles ?? this.#ensemble?.admin.restoreRefusal(),
      take: async () => {
        const file = await keeper.take()
        return {
          lastZxid: file.zxid,
          sizeBytes: ports.system.fileBytes(file.path),
          read: () => ports.system.readFile(file.path),
        }
      },
      download: write => lostFiles.download({ write }),
      save: () => lostFiles.save(),
      restore,
    }
  }

  get lostFiles(): string | undefined {
    return this.#lostFiles.problem
  }

  get isAdminStarting(): boolean {
    return this.#config.admin.enabled && this.instance === undefined
  }

  get isAdminHttpsOnly(): boolean {
    return this.#config.admin.forceHttps
  }

  isServing(): boolean {
    return this.#pipeline.isServing && this.#ensemble?.isWithoutLease !== true
  }

  ruokFailure(): string | undefined {
    if (!this.#pipeline.config.client.failsRuokInConflict || this.isServing()) return undefined
    const kind = this.#ensemble?.describe().question?.kind
    // A member can wait for an administrator's decision for several reasons, but `ruok` fails only
    // for the two below. The other reasons can go away when another pod restarts. `ruok` must not
    // fail for those, because a failing health probe on this pod would block that restart.
    if (kind !== 'stays out' && kind !== 'histories conflict') return undefined
    return `This member waits for a decision (${kind}): see its log, or zk recover\n`
  }

  mode(): ServerMode {
    if (this.#pipeline.role === 'readOnly' && this.#pipeline.isServing) return 'read-only'
    switch (this.#ensemble?.describe().role) {
      case undefined:
        return 'standalone'
      case 'leading':
        return 'leader'
      case 'observing':
        return 'observer'
      case 'following':
      case 'looking':
        return 'follower'
    }
  }

  uptimeMs(): number {
    return Math.floor(this.#ports.clock.monotonicMs() - this.#startedMs)
  }

  lastProcessedZxid(): Zxid {
    return this.#pipeline.database.lastZxid
  }

  outstandingRequests(): number {
    return this.#pipeline.limits.outstanding
  }

  treeCounts(): TreeCounts {
    const { tree, watches } = this.#pipeline.database
    return {
      nodeCount: tree.nodeCount + 1,
      ephemeralCount: tree.ephemerals.count,
      watchCount: watches.size,
      approximateDataSizeBytes: tree.approximateDataSize,
    }
  }

  largestZnodes(): LargestZnodesView {
    const { tree } = this.#pipeline.database
    const named = (znode: LargestZnode | undefined): SizedZnode | undefined =>
      znode && { path: tree.path(znode.id, PATH_MAX_BYTES) || '/', bytes: znode.bytes }
    return {
      maxBufferBytes: this.#config.limits.maxBufferBytes,
      value: named(tree.large.largestValue()),
      childList: named(tree.large.largestChildList()),
    }
  }

  /**
   * Returns the limits and usage of the quotas. The result is cached, because four gauges ask for
   * it one after another, and there may be thousands of quotas.
   */
  quotas(): QuotaCounts {
    const { lastZxid } = this.#pipeline.database
    if (this.#quotas?.zxid !== lastZxid) {
      this.#quotas = { zxid: lastZxid, counts: this.#countQuotas() }
    }
    return this.#quotas.counts
  }

  #countQuotas(): QuotaCounts {
    const counts = {
      countLimit: new Map<string, number>(),
      bytesLimit: new Map<string, number>(),
      countUsage: new Map<string, number>(),
      bytesUsage: new Map<string, number>(),
    }
    const { quotas } = this.#pipeline.database.tree
    for (const subject of quotas.subjects) {
      const key = topNamespace(subject)
      const limits = quotas.limits(subject)
      const usage = quotas.usage(subject)
      if (limits !== undefined) {
        const { countHardLimit, byteHardLimit } = limits
        add(counts.countLimit, key, countHardLimit >= 0 ? countHardLimit : limits.count)
        add(counts.bytesLimit, key, byteHardLimit >= 0 ? byteHardLimit : limits.bytes)
      }
      if (usage !== undefined) {
        add(counts.countUsage, key, usage.count)
        add(counts.bytesUsage, key, usage.bytes)
      }
    }
    return counts
  }

  digests(): readonly DigestView[] {
    return this.#pipeline.digests.recorded
  }

  hasComparedDigests(): boolean {
    return this.#pipeline.hasComparedDigests
  }

  sessions(): SessionsView {
    const { config, database, role, sessions } = this.#pipeline
    const local = config.sessions.localEnabled ? this.#expiring(sessions.local) : undefined
    if (role !== 'learner' && role !== 'readOnly') {
      return { kind: 'expiring', global: this.#expiring(sessions.global), local }
    }
    return { kind: 'learner', global: database.sessions, local }
  }

  #expiring(tracker: SessionTracker): readonly ExpiryBucket[] {
    const wallMs = this.#ports.clock.wallMs()
    const nowMs = this.#ports.clock.monotonicMs()
    return tracker.buckets().map(({ expiresAtMs, sessions }) => ({
      expiresAtMs: Math.round(wallMs + expiresAtMs - nowMs),
      expiresAtMonotonicMs: Math.round(expiresAtMs),
      sessions,
    }))
  }

  sessionCounts(): SessionCounts {
    const { database, sessions } = this.#pipeline
    return { global: database.sessions.size, local: sessions.local.size }
  }

  sessionTimeouts(): ReadonlyMap<SessionId, number> {
    return this.#pipeline.database.sessions
  }

  ephemerals(): LazyGroups<SessionId, string> {
    const { tree } = this.#pipeline.database
    return lazyGroups(
      tree.ephemerals.byOwner,
      owner => owner as SessionId,
      node => tree.path(node),
    )
  }

  watchesBySession(): LazyGroups<SessionId, string> {
    return lazyGroups(this.#pipeline.watches.data.byWatcher, sessionOf, (path: string) => path)
  }

  childWatchesBySession(): LazyGroups<SessionId, string> {
    return lazyGroups(this.#pipeline.watches.child.byWatcher, sessionOf, (path: string) => path)
  }

  watches(): SessionWatches {
    const all = watchesWithKinds(this.#pipeline.watches)
    return mapLazily(all, ([watcher, watches]) => [sessionOf(watcher), watches] as const)
  }

  watchesByPath(): LazyGroups<string, SessionId> {
    return lazyGroups(this.#pipeline.watches.data.byPath, path => path, sessionOf)
  }

  watchSummary(): WatchSummary {
    const table = this.#pipeline.watches.data
    return {
      connectionCount: table.watcherCount,
      pathCount: table.pathCount,
      watchCount: table.size,
    }
  }

  *connections(isSecure?: boolean): Iterable<ConnectionView> {
    const wallMs = this.#ports.clock.wallMs()
    const nowMs = this.#ports.clock.monotonicMs()
    for (const connection of upToInitialSize(this.#pipeline.connections)) {
      const { listener, stats, session } = connection
      if (isSecure !== undefined && listener.secure !== isSecure) continue
      const silenceMs = session?.timeoutMs ?? this.#config.client.sessionlessTimeoutMs
      // Destructure the latencies, because a spread (`...`) would take longer than building the
      // rest of the object.
      const { lastLatencyMs, minLatencyMs, maxLatencyMs, averageLatencyMs } = stats.latencies()
      yield {
        remote: connection.remote,
        secure: listener.secure,
        user: () => this.#pipeline.userOf(connection),
        // Report 0 for a connection that has sent a four-letter word, because the member no longer
        // reads from it.
        interestOps: session === undefined && stats.received > 0 ? 0 : 1,
        outstandingRequests: connection.waiting.length,
        packetsReceived: stats.received,
        packetsSent: stats.sent,
        sessionId: connection.sessionId,
        lastOperation: stats.lastOperation,
        establishedAtMs: connection.establishedAtMs,
        sessionTimeoutMs: session?.timeoutMs ?? 0,
        lastCxid: stats.lastCxid,
        lastZxid: stats.lastZxid as Zxid,
        lastResponseAtMs: Math.floor(stats.lastResponseAtMs),
        lastLatencyMs,
        minLatencyMs,
        maxLatencyMs,
        averageLatencyMs,
        expiresAtMs: Math.round(wallMs + connection.heardAtMs + silenceMs - nowMs),
      }
    }
  }

  connectionCounts(): ConnectionCounts {
    return {
      alive: this.#pipeline.connections.size,
      dropProbability: this.#pipeline.limits.connectRequests.dropProbability,
      outstandingTlsHandshakes: this.#pipeline.limits.connections.handshakes,
    }
  }

  resetConnectionStats(): void {
    for (const connection of this.#pipeline.connections) connection.stats.reset()
  }

  top(): MemberLoadRanking {
    return this.#pipeline.ranking.ask()
  }

  get sessionPasswords(): AdminView['sessionPasswords'] {
    return this.#pipeline.ports.passwords.stage
  }

  outlook(): RiskView {
    return this.#risks.view()
  }

  load(): LoadView {
    return this.loadMeter.view()
  }

  strains(): StrainsView {
    const nowMs = this.#ports.clock.monotonicMs()
    return {
      connections: this.#pipeline.limits.connections.problem,
      load: this.loadMeter.problem,
      slowFlushMs: this.#housekeeping.slowDisk.slowFlushMs,
      lossyLinks: this.#ensemble?.delayMonitor.measurements.lossyLinks(nowMs),
    }
  }

  withdraw(forMs: number): void {
    this.#withdrawnUntilMs = this.#ports.clock.monotonicMs() + forMs
  }

  isWithdrawn(): boolean {
    return this.#ports.clock.monotonicMs() < this.#withdrawnUntilMs
  }

  /** Takes a sample for the risk monitor (`RiskMonitor.sample`). */
  sampleGrowth(): void {
    this.#risks.sample()
  }

  configuration(): ConfigurationView {
    const { client, sessions, limits } = this.#config
    return {
      clientPort: client.plain?.port ?? -1,
      secureClientPort: client.secure?.port ?? -1,
      dataDir: this.#dirs.snapshots,
      dataLogDir: this.#dirs.logs,
      tickTimeMs: this.#config.tickTimeMs,
      maxClientConnections: limits.maxClientConnections,
      minSessionTimeoutMs: sessions.minTimeoutMs,
      maxSessionTimeoutMs: sessions.maxTimeoutMs,
      clientPortListenBacklog: client.listenBacklog,
      serverId: this.#config.quorum?.serverId ?? 0,
    }
  }

  directorySizes(): DirectorySizes {
    const { system } = this.#ports
    return {
      dataDirBytes: system.directoryBytes(this.#dirs.snapshots),
      logDirBytes: system.directoryBytes(this.#dirs.logs),
    }
  }

  volume(): VolumeSpace | undefined {
    return this.#housekeeping.space.scarcest
  }

  delays(): EnsembleDelays | undefined {
    return this.#ensemble?.delayMonitor.delays
  }

  hears(id: PeerId): boolean {
    const nowMs = this.#ports.clock.monotonicMs()
    return this.#ensemble?.delayMonitor.measurements.isHeard(id, nowMs) === true
  }

  expiries(): readonly SessionExpiry[] {
    return this.#pipeline.expiries.all
  }

  disk(): DiskView {
    const { diskProblem, setAside, stall } = this.#housekeeping
    return {
      logWriteMs: stall.stalledForMs,
      setAside: setAside.folders,
      problem: diskProblem,
      problemKind: diskProblem === undefined ? undefined : this.#diskProblemKind(),
    }
  }

  #diskProblemKind(): DiskTroubleKind {
    const { space, stall } = this.#housekeeping
    if (space.isWaiting) return 'full'
    if (stall.isStalled) return 'hung'
    return space.isShort ? 'nearlyFull' : 'votersFull'
  }

  memory(): MemoryView {
    const { database, memory } = this.#pipeline
    return {
      limitBytes: memory.shares.limitBytes,
      treeBytes: database.tree.footprintBytes,
      treeMaxBytes: memory.tree.bytes,
      watchesBytes: database.watches.heldBytes,
      watchesMaxBytes: memory.watchesMaxBytes,
      clientsBytes: memory.clientsBytes,
      clientsMaxBytes: memory.clientsMaxBytes,
      refusedWrites: memory.tree.refusedWrites,
      refusedWatches: memory.offenders.refusedWatches,
      disconnections: memory.offenders.disconnections,
      problem: this.#housekeeping.memory.problem,
      shortages: this.#housekeeping.memory.shortages,
    }
  }

  initialConfiguration(): string | null {
    return this.#config.quorum === undefined ? this.#config.configText : null
  }

  lastSnapshot(): SnapshotView | undefined {
    const { last, txnsSinceLast: txnsSince } = this.#keeper
    if (last === null) return undefined
    const takenAtMs = this.#ports.system.fileTimeMs(last.path)
    return takenAtMs === undefined ? undefined : { zxid: last.zxid, takenAtMs, txnsSince }
  }

  environment(): readonly (readonly [key: string, value: string])[] {
    return this.#ports.system.environment()
  }

  systemProperties(): ReadonlyMap<string, string> {
    return this.#config.properties
  }

  fileDescriptors(): FileDescriptorCounts {
    return this.#ports.system.fileDescriptors()
  }

  traceMask(): bigint {
    return this.#traceMask
  }

  setTraceMask(mask: bigint): void {
    this.#traceMask = mask
  }

  quorum(): QuorumView | undefined {
    const { quorum } = this.#config
    if (quorum === undefined || this.#ensemble === undefined) return undefined
    const nowMs = this.#ports.clock.monotonicMs()
    const view = quorumView(quorum, this.#ensemble, this.#pipeline.leaderSyncs.size, nowMs)
    const isLeader = view.role === 'leading' && view.phase === 'broadcast'
    return isLeader && !this.#config.client.leaderServes ? { ...view, onlyLeads: true } : view
  }

  resetObserverConnectionStats(): void {
    const ensemble = this.#ensemble
    for (const { link } of ensemble?.observers() ?? []) ensemble?.resetTraffic(link)
  }

  handOver(to: PeerId | undefined): string | null {
    const ensemble = this.#ensemble
    if (ensemble === undefined) return 'a standalone member cannot hand over its leadership'
    const refusal = handOverRefusal(ensemble.describe(), to)
    if (refusal !== undefined) return refusal
    return ensemble.handOver(to) ? null : NOT_LEADING
  }

  disks(): DiskReports {
    return this.#ensemble?.disks() ?? new Map()
  }

  async recover(voters: readonly PeerId[] | undefined): Promise<string | undefined> {
    if (this.#ensemble === undefined) return 'a standalone member has only one history'
    if (this.lostFiles !== undefined) return this.lostFiles
    return await this.#ensemble.admin.recover(voters)
  }

  authorizeOnRoot(scheme: string, auth: string | null, caller: CallerView): Authorization {
    const { schemes, database } = this.#pipeline
    const credentials = auth === null ? null : utf8Bytes(auth)
    const outcome = schemes.get(scheme)?.authenticate(credentials, caller)
    if (outcome?.outcome !== 'ok') return 'unauthenticated'
    const acl = database.tree.acl(ROOT)
    const needed = [Perms.read, Perms.write, Perms.create, Perms.delete, Perms.admin]
    const all = needed.every(perm => mayAccess(schemes, acl, perm, outcome.ids))
    if (!all) return 'denied'
    return caller.isLocal || hasProvenIdentity(outcome.ids, acl) ? 'authorized' : 'unproven'
  }

  hasRight(right: TreeRight, requester: Requester): boolean {
    return hasRight(this.#pipeline, right, requester)
  }

  setLogLevel(level: LogLevel): void {
    this.#ports.system.setLogLevel(level)
  }
}

function sessionOf(watcher: Watcher): SessionId {
  return watcher instanceof Connection ? watcher.sessionId : (0n as SessionId)
}

/**
 * Adds `value` to the sum for `namespace`, which is the first component of a path. A sum is needed
 * because several znodes in one namespace may have quotas.
 */
function add(sums: Map<string, number>, namespace: string, value: number): void {
  const key = keyOrOverflowKey(sums, namespace)
  sums.set(key, (sums.get(key) ?? 0) + value)
}
