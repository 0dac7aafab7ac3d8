/**
 * The interface through which admin commands and metrics read the member. It returns plain data,
 * read at the moment of the call. `member-view.ts` implements it; the tests have a fake.
 */

import type { Metrics, Summary } from '../../lib/base/metrics.ts'
import type { LogLevel } from '../../lib/base/ports.ts'
import type { ShedRequest } from '../../lib/base/rebalance.ts'
import type { ServerStats } from '../../lib/base/server-stats.ts'
import type { PeerId, SessionId, Zxid } from '../../lib/wire/ids.ts'
import { type LostAcls } from '../../lib/wire/lost-acl.ts'
import type {
  AddressTroubleKind,
  DiskTroubleKind,
  Failure,
  JoinTroubleKind,
  MemoryShortage,
  StayOutKind,
} from '../../lib/wire/status/failure-kinds.ts'
import type { WatchKind } from '../../lib/wire/status/live.ts'
import type { Crash } from '../../lib/wire/status/setbacks.ts'
import type { MemberLoadRanking } from '../../lib/wire/status/top.ts'
import type { EnsembleDelays } from '../member/health/delay-monitor.ts'
import type { RoleLosses } from '../member/health/role-losses.ts'
import type { ObserverLink } from '../member/ports.ts'
import type { SelfChecks } from '../member/self-check/self-checks.ts'
import type { SessionExpiry } from '../pipeline/observe/expiries.ts'
import type { RefusalRecord } from '../pipeline/observe/refusals.ts'
import type { PasswordStage } from '../sessions/password-rule.ts'
import type { VolumeSpace } from '../storage/space.ts'
import type { DiskReports } from '../zab/disks/verdict.ts'
import type { GrowthRate } from './trend.ts'

export type ServerMode = 'standalone' | 'leader' | 'follower' | 'observer' | 'read-only'

export interface AdminView {
  /** The version, in the form `3.9.6-<hash>, built on yyyy-MM-dd HH:mm UTC`. */
  readonly version: string
  readonly metrics: Metrics
  readonly stats: ServerStats
  /**
   * Undefined unless the Prometheus metrics provider is configured. With that provider, `mntr` has
   * a different format, and `srst` resets a different set of values.
   */
  readonly prometheus: PrometheusView | undefined
  /** The port on which the AdminServer listens, if it runs. */
  readonly adminPort?: number | undefined
  /** A random name of this run, by which tools tell its AdminServer from a neighbour's. */
  readonly instance?: string | undefined
  /** The client port opens before the AdminServer's, which may then turn out to be taken. */
  readonly isAdminStarting?: boolean
  readonly isAdminHttpsOnly?: boolean
  /**
   * Set while this member's disk no longer holds what the member has acknowledged, so that a
   * restart would lose its copy of the data. The text names the cause and the remedy.
   */
  readonly lostFiles: string | undefined
  readonly sessionPasswords: PasswordStage
  /** Whether messages of another member are arriving on the election connection. */
  hears(id: PeerId): boolean
  readonly refusals: Pick<RefusalRecord, 'note' | 'recent' | 'total'>
  /** The crashes of the last hour, the latest first. */
  crashes(): readonly Crash[]
  /** Why other members can't connect to this one, if its own addresses explain that. */
  addressProblem(): Failure<AddressTroubleKind> | undefined

  /** False while the member looks for a leader, synchronises or starts. */
  isServing(): boolean
  /**
   * The text with which `ruok` answers instead of `imok`, or undefined if `ruok` should succeed.
   * See the setting `ruok.failsInConflict`.
   */
  ruokFailure(): string | undefined
  mode(): ServerMode
  uptimeMs(): number
  lastProcessedZxid(): Zxid
  outstandingRequests(): number
  treeCounts(): TreeCounts
  largestZnodes(): LargestZnodesView
  quotas(): QuotaCounts
  /**
   * The digests of the tree, oldest first. One is recorded at every 128th zxid, and the last 1024
   * are kept.
   */
  digests(): readonly DigestView[]
  sessions(): SessionsView
  sessionCounts(): SessionCounts
  /** The timeouts of all global sessions in milliseconds, whether they are connected or not. */
  sessionTimeouts(): ReadonlyMap<SessionId, number>
  /**
   * The paths of ephemeral znodes, by the session that owns them. Sessions without any are left
   * out.
   */
  ephemerals(): LazyGroups<SessionId, string>
  /** The paths of data watches, by session. Child watches aren't included. */
  watchesBySession(): LazyGroups<SessionId, string>
  watchesByPath(): LazyGroups<string, SessionId>
  watchSummary(): WatchSummary
  /** The paths of child watches, by session. `watch_count` includes these too. */
  childWatchesBySession(): LazyGroups<SessionId, string>
  /** All watches with their kinds. A session may appear twice, with different watches. */
  watches(): SessionWatches

  /**
   * The client connections of the secure port, the plain port, or both. Connections for four-letter
   * words are included.
   */
  connections(isSecure?: boolean): Iterable<ConnectionView>
  connectionCounts(): ConnectionCounts
  resetConnectionStats(): void
  /**
   * The clients and paths with the most load. The member measures this load only on demand: each
   * call keeps the measurement running for a short time.
   */
  top(): MemberLoadRanking
  outlook(): RiskView
  load(): LoadView
  strains(): StrainsView

  configuration(): ConfigurationView
  /** Sizes of all files in the data and log directories. */
  directorySizes(): DirectorySizes
  /** The space on the data volume or on the log volume, whichever has less free. */
  volume(): VolumeSpace | undefined
  disk(): DiskView
  memory(): MemoryView
  /** The configuration file as it was read. As in Apache, it is null on a member of an ensemble. */
  initialConfiguration(): string | null
  /** The newest snapshot taken or loaded; undefined before the first. */
  lastSnapshot(): SnapshotView | undefined
  /**
   * Returns whichever of the member's TLS certificates expires first. With the argument
   * `'members'` or `'clients'`, it returns the certificate that this member presents to those. The
   * result is undefined if there is no such certificate.
   */
  readonly certificate: (use?: 'members' | 'clients') => CertificateView | undefined
  /** The keys of `envi`, in Apache's order. */
  environment(): readonly (readonly [key: string, value: string])[]
  /** All `zookeeper.*` and other properties, secrets left out. */
  systemProperties(): ReadonlyMap<string, string>
  fileDescriptors(): FileDescriptorCounts
  traceMask(): bigint
  setTraceMask(mask: bigint): void

  /** The state of the ensemble, or undefined on a standalone server. */
  quorum(): QuorumView | undefined
  resetObserverConnectionStats(): void
  /**
   * The delays that the members have measured for their CPUs, disks and links. Undefined on a
   * standalone server.
   */
  delays(): EnsembleDelays | undefined
  /** What this member and the voters have found out about themselves. */
  readonly selfChecks: Pick<SelfChecks, 'evidence' | 'refresh'>
  /** The sessions that this member has expired, newest first. */
  expiries(): readonly SessionExpiry[]
  /**
   * Begins to hand over the leadership. Returns null on success, or the reason why a hand-over is
   * not possible.
   */
  handOver(to: PeerId | undefined): string | null
  /**
   * The report about this member's disk, followed by the reports that it has received from other
   * members. Empty on a standalone server.
   */
  disks(): DiskReports
  /**
   * Carries out an administrator's decision that the ensemble continues with this member's data
   * (`AdminOperations.recover`).
   */
  recover(voters: readonly PeerId[] | undefined): Promise<string | undefined>
  /**
   * Closes a share of the client connections, and returns how many it has closed. Returns undefined
   * if an earlier call of this function is still running.
   */
  readonly shedConnections: (request: ShedRequest) => Promise<number | undefined>
  /** Makes the readiness probe fail for `forMs`, so that load balancers send no new clients. */
  withdraw(forMs: number): void
  isWithdrawn(): boolean
  /** Changes the log level immediately. The change lasts until the member restarts. */
  setLogLevel(level: LogLevel): void

  /**
   * Checks whether the ACL of `/` grants all five permissions to these credentials. A caller on
   * another machine must also prove who it is, even if the ACL allows everyone.
   */
  authorizeOnRoot(scheme: string, auth: string | null, caller: CallerView): Authorization
  /** Checks a right on the whole tree. The requester `{}` is anybody. */
  hasRight(right: TreeRight, requester: Requester): boolean
  readonly snapshots: SnapshotOperations
}

/**
 * Apart from `listRoot`, a right concerns every znode outside `/zookeeper`. `readAll` and `download`
 * need the permission to read them, and `restore` and `recover` the permissions to change them.
 */
export type TreeRight = 'listRoot' | 'readAll' | 'download' | 'restore' | 'recover'

/** What is known about the sender of an HTTP request. */
export interface Requester {
  readonly login?: { readonly scheme: string; readonly auth: string | null } | undefined
  /** The numeric address, unless it is only that of a proxy. */
  readonly address?: string | undefined
  /** The subject of a certificate that the client port would accept too. */
  readonly subject?: string | undefined
  /** The dashboard's password takes the place of a client certificate. */
  readonly hasDashboardPassword?: boolean
}

/** What the Prometheus exporter adds to the metrics of the member. */
export interface PrometheusView {
  /**
   * Returns a quantile over the last minute, or over the time since the last scrape if that is
   * longer. Returns NaN if nothing was observed.
   */
  quantile(summary: Summary, q: number): number
  /**
   * Returns the metrics of the process and its runtime, as they were when they were last collected.
   */
  processSamples(): Iterable<PrometheusSample>
}

export interface PrometheusSample {
  readonly name: string
  /** The labels, in the order in which they are printed. */
  readonly labels: readonly (readonly [name: string, value: string])[]
  readonly value: number
}

/** The load of the last ten seconds. Shares range from 0 to 1. */
export interface LoadView {
  /** The CPU time that the member used, as a share of what it could have used. */
  readonly utilization: number
  /** An estimate of the part of `utilization` that the ensemble's writes caused. */
  readonly writeUtilization: number
  /**
   * The rate of reads. Pings and watch events count as reads, because they are the same kind of
   * load: when a client moves to another member, this load moves with it.
   */
  readonly readsPerSecond: number
  /** The share of all requests that came from the busiest connection. */
  readonly busiestClientShare: number
  /** Connections whose sessions own ephemeral znodes now. */
  readonly ephemeralOwners: number
  /** The share of the requests that came from connections whose sessions own ephemeral znodes. */
  readonly ownerShare: number
  /**
   * The share of time in which the main thread was running or waiting for a CPU core. The value is
   * the highest of the last few samples.
   */
  readonly cpuPressure: number
}

/** Measurements that give early warning of problems. Each growth rate is in bytes per second. */
export interface RiskView {
  readonly isPurging: boolean
  readonly memoryGrowth: readonly GrowthRate[]
  readonly watchesGrowth: readonly GrowthRate[]
  readonly diskGrowth: readonly GrowthRate[]
  /** The member refuses writes when less disk space than this is free. */
  readonly diskReserveBytes: number
  /** The session with the most watches, among the clients of this member. */
  readonly mostWatches: SessionCount | undefined
  readonly mostEphemerals: SessionCount | undefined
  /**
   * The znodes whose ACL is lost. Undefined while the member isn't serving, because the replay of
   * the transaction log may still restore those ACLs.
   */
  readonly lostAcls: LostAcls | undefined
}

interface SessionCount {
  readonly session: string
  readonly count: number
}

/** The validity period of a certificate, in milliseconds since 1970. */
export interface CertificateView {
  readonly fromMs: number
  readonly untilMs: number
  /**
   * The SHA-256 fingerprint of the certificate, followed by those of the CAs that are trusted on
   * the same port.
   */
  readonly fingerprints?: readonly string[]
}

export interface TreeCounts {
  /**
   * The number of znodes as Apache counts them. Apache counts the root twice, so a new server with
   * only its four built-in znodes reports 5.
   */
  readonly nodeCount: number
  readonly ephemeralCount: number
  /** The number of data watches and child watches together. */
  readonly watchCount: number
  /** Bytes of all paths and data. */
  readonly approximateDataSizeBytes: number
}

/** The znodes that are closest to `jute.maxbuffer`. A field is undefined if all are far from it. */
export interface LargestZnodesView {
  readonly maxBufferBytes: number
  readonly value: SizedZnode | undefined
  /** The size is that of the reply to getChildren. */
  readonly childList: SizedZnode | undefined
}

export interface SizedZnode {
  readonly path: string
  readonly bytes: number
}

/**
 * Quota limits and usage, keyed by the first component of the path, as in the
 * `quota_*_per_namespace` metrics.
 */
export interface QuotaCounts {
  readonly countLimit: ReadonlyMap<string, number | bigint>
  readonly bytesLimit: ReadonlyMap<string, number | bigint>
  readonly countUsage: ReadonlyMap<string, number | bigint>
  readonly bytesUsage: ReadonlyMap<string, number | bigint>
}

export interface DigestView {
  readonly zxid: Zxid
  readonly digest: bigint
}

/** A group of sessions that expire at the same time. Expiry times are rounded to ticks. */
export interface ExpiryBucket {
  /** The expiry time on the wall clock, which `dump` prints as a date. */
  readonly expiresAtMs: number
  /**
   * The expiry time on the monotonic clock. The AdminServer's JSON output groups the sessions by
   * this time.
   */
  readonly expiresAtMonotonicMs: number
  readonly sessions: readonly { readonly id: SessionId }[]
}

/**
 * A possibly very large set of values, grouped by key. The groups are read only as they are
 * printed, so they may change during the printing. A Map of arrays satisfies this interface too.
 */
export interface LazyGroups<K, V> extends Iterable<readonly [K, Iterable<V>]> {
  readonly size: number
}

/**
 * The sessions of a member. A leader or standalone server knows when they expire, but a learner
 * only knows which global sessions exist.
 */
export type SessionsView =
  | {
      readonly kind: 'expiring'
      readonly global: readonly ExpiryBucket[]
      /** Undefined when local sessions are off. */
      readonly local: readonly ExpiryBucket[] | undefined
    }
  | {
      readonly kind: 'learner'
      /** The global sessions, with their timeouts in milliseconds. */
      readonly global: ReadonlyMap<SessionId, number>
      readonly local: readonly ExpiryBucket[] | undefined
    }

export type KindOfWatch = readonly [path: string, kind: WatchKind]

export type SessionWatches = Iterable<readonly [SessionId, Iterable<KindOfWatch>]>

export interface SessionCounts {
  readonly global: number
  readonly local: number
}

export interface WatchSummary {
  readonly connectionCount: number
  readonly pathCount: number
  readonly watchCount: number
}

interface RemoteView {
  /** The numeric address, without brackets or zone, such as `127.0.0.1` or `::1`. */
  readonly address: string
  readonly port: number
  /** Subject of the client's certificate. */
  readonly subject?: string | undefined
}

/** The sender of a request that changes something. */
export interface CallerView extends RemoteView {
  /** True if the request comes from this machine, without a proxy in between. */
  readonly isLocal: boolean
}

export interface ConnectionView {
  readonly remote: RemoteView
  readonly secure: boolean
  /** Returns the names under which the client has logged in, or '' if it hasn't. */
  readonly user?: () => string
  /**
   * Imitates `interestOps` of Java's SelectionKey. The value is 1 while the connection is readable,
   * and 4 is added while replies are waiting to be written to the socket. It is 0 for the
   * connection that sent the current four-letter word.
   */
  readonly interestOps: number
  readonly outstandingRequests: number
  readonly packetsReceived: number
  readonly packetsSent: number
  /** 0 before the session is established. */
  readonly sessionId: SessionId
  /** The operation code of the last request; undefined before the first. */
  readonly lastOperation: number | undefined
  /** When the session was established, on the wall clock. */
  readonly establishedAtMs: number
  readonly sessionTimeoutMs: number
  /** -1 before the first request. */
  readonly lastCxid: number
  readonly lastZxid: Zxid
  /** When the last reply was sent, on the monotonic clock. It is 0 before the first reply. */
  readonly lastResponseAtMs: number
  readonly lastLatencyMs: number
  readonly minLatencyMs: number
  readonly maxLatencyMs: number
  readonly averageLatencyMs: number
  /** When the connection will be closed if nothing arrives, on the wall clock. */
  readonly expiresAtMs: number
}

export interface ConnectionCounts {
  /** The number of open client connections, including one that is sending a four-letter word. */
  readonly alive: number
  /** The probability that the connection throttle drops a new connection, from 0 to 1. */
  readonly dropProbability: number
  readonly outstandingTlsHandshakes: number
}

export interface ConfigurationView {
  /** The plain client port, or -1 if there is none. */
  readonly clientPort: number
  readonly secureClientPort: number
  readonly dataDir: string
  readonly dataLogDir: string
  readonly tickTimeMs: number
  readonly maxClientConnections: number
  readonly minSessionTimeoutMs: number
  readonly maxSessionTimeoutMs: number
  readonly clientPortListenBacklog: number
  readonly serverId: PeerId
}

/** What makes a member that works refuse or delay its clients. */
export interface StrainsView {
  /** The limit that keeps clients from connecting. */
  readonly connections?: string | undefined
  /** A flood of requests, or a lack of CPU. */
  readonly load?: string | undefined
  /** How long writes to the transaction log take, if that is too long. */
  readonly slowFlushMs?: number | undefined
  /** The members to which some packets get lost. */
  readonly lossyLinks?: readonly PeerId[] | undefined
}

export interface DiskView {
  /** How long the current write to the transaction log has been running, or 0 if there is none. */
  readonly logWriteMs: number
  /** The folders into which the member has moved data instead of deleting it, oldest first. */
  readonly setAside: readonly string[]
  /**
   * Set if a full or hung disk keeps the member from serving or from writing. The text describes
   * the problem.
   */
  readonly problem: string | undefined
  readonly problemKind?: DiskTroubleKind | undefined
}

export interface MemoryView {
  /** The total memory that the member may use. */
  readonly limitBytes: number
  /**
   * The memory that the tree needs. Once it reaches `treeMaxBytes`, writes that add data are
   * refused.
   */
  readonly treeBytes: number
  readonly treeMaxBytes: number
  readonly watchesBytes: number
  readonly watchesMaxBytes: number
  /**
   * The memory for connections, watches, requests, replies and unsent events. If it exceeds
   * `clientsMaxBytes`, the member disconnects clients.
   */
  readonly clientsBytes: number
  readonly clientsMaxBytes: number
  /** The writes refused since the start. Only the leader or a standalone server refuses writes. */
  readonly refusedWrites: number
  readonly refusedWatches: number
  readonly disconnections: number
  /** Describes what the member refuses for lack of memory, and why. */
  readonly problem: string | undefined
  readonly shortages?: readonly MemoryShortage[]
}

export interface DirectorySizes {
  readonly dataDirBytes: number
  readonly logDirBytes: number
}

export interface SnapshotView {
  readonly zxid: Zxid
  /** When the snapshot was taken, on the wall clock. */
  readonly takenAtMs: number
  /** Logged transactions that the snapshot does not contain. */
  readonly txnsSince: number
}

export interface FileDescriptorCounts {
  /** Undefined if the platform does not report it. */
  readonly open: number | undefined
  readonly max: number | undefined
}

export type ZabPhase = 'election' | 'discovery' | 'synchronization' | 'broadcast'

export interface QuorumView {
  readonly peerId: PeerId
  readonly role: 'looking' | 'leading' | 'following' | 'observing'
  readonly phase: ZabPhase
  readonly initLimit: number
  readonly syncLimit: number
  readonly isObserverByConfiguration: boolean
  /** All `server.N=`, group, weight and `version=` lines, joined by newlines. */
  readonly membership: string
  /**
   * The version of the newest configuration that this member has seen. During a reconfiguration, it
   * is higher than the committed version.
   */
  readonly lastSeenVersion: bigint
  readonly members: readonly MemberView[]
  /** Undefined while no leader is known. */
  readonly leaderId: PeerId | undefined
  readonly leaderAddress: string | undefined
  /** True if the previous leader appointed the current one, without an election. */
  readonly isAppointed: boolean
  /** The current leader's epoch, or -1 if this member has no leader. */
  readonly epoch: number
  /** For an observer, the member that it is attached to. */
  readonly observerMasterId: PeerId | undefined
  /** Why this member waits for an administrator, and what the administrator can do. */
  readonly refusal: string | undefined
  readonly refusalKind?: StayOutKind | undefined
  /** `refusal` and `split` without their advice about `zk recover`. */
  readonly refusalCause?: string | undefined
  readonly splitCause?: string | undefined
  /** The connection that keeps this member from joining the ensemble, and what to check. */
  readonly joinProblem: Failure<JoinTroubleKind> | undefined
  readonly roleLosses?: Pick<RoleLosses, 'recent' | 'total'>
  /** True if the member is the established leader, and `leaderServes=no` keeps clients away. */
  readonly onlyLeads?: boolean
  /** True if the member is waiting for an administrator, and `zk recover` would end that wait. */
  readonly awaitsDecision: boolean
  /**
   * Set if this member has detected a split brain: both its own ensemble and a second one are
   * serving clients. The text tells the administrator what to do.
   */
  readonly split: string | undefined
  /**
   * True if `zk recover` has chosen this member's data, and the member is still waiting for a
   * quorum.
   */
  readonly isChosen: boolean
  /** True if the member's tree has failed its digest. */
  readonly isTreeWrong: boolean
  /**
   * Why this member would refuse `zk recover`, no matter which voters the administrator chose for
   * the recovered ensemble.
   */
  readonly recoveryRefusal: string | undefined
  /** Undefined unless this member is the leader. */
  readonly leader: LeaderView | undefined
  /**
   * The observers that are connected to this member, or undefined if it doesn't accept observers.
   */
  readonly observers: readonly ObserverLink[] | undefined
}

export interface HostAndPort {
  /** As written in the configuration. */
  readonly host: string
  readonly port: number
}

export interface MemberView {
  readonly id: PeerId
  readonly isParticipant: boolean
  readonly quorumAddresses: readonly HostAndPort[]
  readonly electionAddresses: readonly HostAndPort[]
  readonly clientAddress: HostAndPort | undefined
}

export interface LeaderView {
  readonly learners: number
  readonly syncedFollowers: number
  readonly syncedNonVotingFollowers: number
  readonly syncedObservers: number
  readonly pendingSyncs: number
  readonly uptimeMs: number
}

/**
 * The result of an authorization check. `unproven` means that the ACL allows everyone, but the
 * request came from another machine and its sender hasn't proved an identity.
 */
export type Authorization = 'authorized' | 'unauthenticated' | 'denied' | 'unproven'

/**
 * The operations behind the AdminServer's `snapshot` and `restore` commands. If one of them
 * rejects, the AdminServer answers with status 500.
 */
export interface SnapshotOperations {
  readonly isSnapshotEnabled: boolean
  readonly isRestoreEnabled: boolean
  /** False when serializeLastProcessedZxid is off: no snapshot can be restored then. */
  readonly isRestorable: boolean
  readonly rateLimiterIntervalMs: number
  /** Returns why this member can't restore a snapshot at the moment, or undefined if it can. */
  restoreRefusal(): string | undefined
  /** Writes a new snapshot file now. */
  take(): Promise<TakenSnapshot>
  /**
   * Passes a new snapshot to `write` in pieces, without using the disk. Use it instead of `take`
   * while `lostFiles` is set.
   */
  download(write: (bytes: Uint8Array) => Promise<void>): {
    readonly zxid: Zxid
    readonly done: Promise<void>
  }
  /**
   * If `lostFiles` is set, writes the member's data from memory to its disk, and lets the member
   * continue. Returns the last zxid of the tree.
   */
  save(): Promise<Zxid>
  /** Replaces the tree of this member only; returns the last zxid of the new tree. */
  restore(body: AsyncIterable<Uint8Array>, acceptsDamage?: boolean): Promise<Zxid>
}

interface TakenSnapshot {
  readonly lastZxid: Zxid
  readonly sizeBytes: number
  /** The file as stored, compression included. */
  read(): AsyncIterable<Uint8Array>
}
