/**
 * An AdminView of fixed answers for tests. It has one session with an ephemeral znode, and two
 * connections: that of the session, and the one that sent the admin command. It does not count,
 * expire or check anything.
 */

import { type Metrics, makeMetrics } from '../../../lib/base/metrics.ts'
import { ServerStats } from '../../../lib/base/server-stats.ts'
import { type SessionId, sessionId, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { RefusalRecord } from '../../pipeline/observe/refusals.ts'
import { connectGauges } from '../gauges.ts'
import type {
  AdminView,
  ConfigurationView,
  ConnectionView,
  QuorumView,
  QuotaCounts,
  SnapshotOperations,
} from '../view.ts'

export const FAKE_VERSION = '3.9.6-0123abc, built on 2026-09-03 19:29 UTC'
const SESSION: SessionId = sessionId(0x1000020c7ce0002n)
const ESTABLISHED_AT_MS = 1_795_350_192_582
const EXPIRES_AT_MS = 1_795_350_203_000

/** The connection of the fake view's only session. */
export const FAKE_CONNECTION: ConnectionView = {
  remote: { address: '127.0.0.1', port: 43048 },
  secure: false,
  interestOps: 1,
  outstandingRequests: 0,
  packetsReceived: 3,
  packetsSent: 3,
  sessionId: SESSION,
  lastOperation: OpCode.getData,
  establishedAtMs: ESTABLISHED_AT_MS,
  sessionTimeoutMs: 10_000,
  lastCxid: 2,
  lastZxid: zxid(0x600000019n),
  lastResponseAtMs: 2_671_173.4,
  lastLatencyMs: 2,
  minLatencyMs: 0,
  maxLatencyMs: 12,
  averageLatencyMs: 6.3,
  expiresAtMs: EXPIRES_AT_MS + 8000,
}

/** The connection that sent the four-letter command. */
const FAKE_ASKING_CONNECTION: ConnectionView = {
  ...FAKE_CONNECTION,
  remote: { address: '::1', port: 43178 },
  interestOps: 0,
  packetsReceived: 1,
  packetsSent: 0,
  sessionId: sessionId(0n),
  lastOperation: undefined,
  lastCxid: -1,
}

const FAKE_CONNECTIONS = [FAKE_CONNECTION, FAKE_ASKING_CONNECTION]

/** The state of member 1, which leads an ensemble that also has an observer. */
export const FAKE_QUORUM: QuorumView = {
  peerId: 1,
  role: 'leading',
  phase: 'broadcast',
  initLimit: 10,
  syncLimit: 5,
  isObserverByConfiguration: false,
  membership:
    'server.1=127.0.0.1:32881:33881:participant;127.0.0.1:31821\n' +
    'server.4=127.0.0.1:32884:33884:observer;127.0.0.1:31824\n' +
    'version=600000010',
  lastSeenVersion: 0x600000010n,
  members: [
    {
      id: 1,
      isParticipant: true,
      quorumAddresses: [{ host: '127.0.0.1', port: 32881 }],
      electionAddresses: [{ host: '127.0.0.1', port: 33881 }],
      clientAddress: { host: '127.0.0.1', port: 31821 },
    },
    {
      id: 4,
      isParticipant: false,
      quorumAddresses: [{ host: '127.0.0.1', port: 32884 }],
      electionAddresses: [{ host: '127.0.0.1', port: 33884 }],
      clientAddress: { host: '127.0.0.1', port: 31824 },
    },
  ],
  leaderId: 1,
  leaderAddress: '127.0.0.1',
  observerMasterId: undefined,
  refusal: undefined,
  joinProblem: undefined,
  awaitsDecision: false,
  split: undefined,
  isChosen: false,
  isTreeWrong: false,
  recoveryRefusal: undefined,
  isAppointed: false,
  epoch: 6,
  leader: {
    learners: 1,
    syncedFollowers: 0,
    syncedNonVotingFollowers: 0,
    syncedObservers: 1,
    pendingSyncs: 0,
    uptimeMs: 5000,
  },
  observers: [
    {
      id: 4,
      link: 1,
      traffic: {
        address: '127.0.0.1',
        port: 40111,
        establishedAtMs: ESTABLISHED_AT_MS,
        queuedPackets: 0,
        queuedBytes: 0,
        packetsReceived: 9,
        packetsSent: 12,
        requests: 2,
        lastZxid: zxid(0x600000019n),
      },
    },
  ],
}

const FAKE_QUOTAS: QuotaCounts = {
  countLimit: new Map([['app', 10]]),
  bytesLimit: new Map(),
  countUsage: new Map(),
  bytesUsage: new Map(),
}

const FAKE_SNAPSHOTS: SnapshotOperations = {
  isSnapshotEnabled: true,
  isRestoreEnabled: true,
  isRestorable: true,
  rateLimiterIntervalMs: 300_000,
  restoreRefusal: () => undefined,
  download: write => ({ zxid: zxid(0x1an), done: write(new Uint8Array([4, 5])) }),
  save: () => Promise.resolve(zxid(0x1an)),
  take: () =>
    Promise.resolve({
      lastZxid: zxid(0x1an),
      sizeBytes: 3,
      async *read() {
        yield await Promise.resolve(new Uint8Array([1, 2]))
        yield new Uint8Array([3])
      },
    }),
  restore: async body => {
    let sizeBytes = 0
    for await (const chunk of body) sizeBytes += chunk.length
    if (sizeBytes === 0) throw new Error('empty snapshot')
    return zxid(BigInt(sizeBytes))
  },
}

const FAKE_CONFIGURATION: ConfigurationView = {
  clientPort: 31821,
  secureClientPort: -1,
  dataDir: '/data/version-2',
  dataLogDir: '/datalog/version-2',
  tickTimeMs: 1000,
  maxClientConnections: 60,
  minSessionTimeoutMs: 2000,
  maxSessionTimeoutMs: 20_000,
  clientPortListenBacklog: -1,
  serverId: 1,
}

const authorize: AdminView['authorizeOnRoot'] = (scheme, auth, { isLocal }) => {
  if (scheme !== 'digest' || auth?.includes(':') !== true) return 'unauthenticated'
  if (auth === 'nobody:x') return 'denied'
  return isLocal || auth === 'super:x' ? 'authorized' : 'unproven'
}

/**
 * Returns the view of a standalone member that is serving. `changes` replaces individual answers.
 */
export function fakeView(changes: Partial<AdminView> = {}): AdminView {
  const metrics: Metrics = makeMetrics()
  let traceMask = 306n
  const view: AdminView = {
    delays: () => undefined,
    expiries: () => [],
    version: FAKE_VERSION,
    metrics,
    stats: new ServerStats(),
    prometheus: undefined,
    isServing: () => true,
    ruokFailure: () => undefined,
    mode: () => 'standalone',
    uptimeMs: () => 1007,
    lastProcessedZxid: (): Zxid => zxid(0x60000001an),
    outstandingRequests: () => 0,
    treeCounts: () => ({
      nodeCount: 8,
      ephemeralCount: 1,
      watchCount: 1,
      approximateDataSizeBytes: 44,
    }),
    quotas: () => FAKE_QUOTAS,
    digests: () => [{ zxid: zxid(0x80n), digest: 0xffff_ffff_ffff_ffffn }],
    sessions: () => ({
      kind: 'expiring',
      global: [
        {
          expiresAtMs: EXPIRES_AT_MS,
          expiresAtMonotonicMs: 1_024_000,
          sessions: [{ id: SESSION }],
        },
      ],
      local: undefined,
    }),
    sessionCounts: () => ({ global: 1, local: 0 }),
    ephemerals: () => new Map([[SESSION, ['/smp1795350192']]]),
    watchesBySession: () => new Map([[SESSION, ['/']]]),
    childWatchesBySession: () => new Map(),
    watches: () => [[SESSION, [['/', 'data']]]],
    sessionTimeouts: () => new Map(),
    watchesByPath: () => new Map([['/', [SESSION]]]),
    watchSummary: () => ({ connectionCount: 1, pathCount: 1, watchCount: 1 }),
    connections: isSecure => (isSecure === true ? [] : FAKE_CONNECTIONS),
    connectionCounts: () => ({ alive: 2, dropProbability: 0, outstandingTlsHandshakes: 0 }),
    resetConnectionStats: () => {},
    largestZnodes: () => ({
      maxBufferBytes: 0xfffff,
      value: { path: '/state', bytes: 50_000 },
      childList: undefined,
    }),
    top: () => ({ seconds: 0, clients: [], users: [], paths: [] }),
    outlook: () => ({
      lostAcls: undefined,
      isPurging: true,
      memoryGrowth: [],
      watchesGrowth: [],
      diskGrowth: [],
      diskReserveBytes: 0,
      mostWatches: undefined,
      mostEphemerals: undefined,
    }),
    configuration: () => FAKE_CONFIGURATION,
    directorySizes: () => ({ dataDirBytes: 335_545_122, logDirBytes: 478 }),
    volume: () => ({ sizeBytes: 50e9, freeBytes: 38e9 }),
    lostFiles: undefined,
    sessionPasswords: 'secret',
    refusals: new RefusalRecord({ monotonicMs: () => 0 }, () => 0n),
    crashes: () => [],
    hears: () => false,
    addressProblem: () => undefined,
    selfChecks: {
      evidence: () => ({ membership: undefined, members: [{ id: 0, seen: 'standalone' }] }),
      refresh: () => Promise.resolve(),
    },
    disk: () => ({ logWriteMs: 0, setAside: [], problem: undefined }),
    memory: () => ({
      limitBytes: 1000,
      treeBytes: 100,
      treeMaxBytes: 600,
      watchesBytes: 10,
      watchesMaxBytes: 500,
      clientsBytes: 0,
      clientsMaxBytes: 1 << 27,
      disconnections: 0,
      refusedWrites: 0,
      refusedWatches: 0,
      problem: undefined,
    }),
    initialConfiguration: () => 'tickTime=1000\n',
    certificate: () => ({ fromMs: 1_790_000_000_000, untilMs: 1_800_000_000_000 }),
    lastSnapshot: () => ({ zxid: zxid(0x1an), takenAtMs: 1_795_612_543_999, txnsSince: 7 }),
    environment: () => [
      ['zookeeper.version', FAKE_VERSION],
      ['java.version', '<NA>'],
    ],
    systemProperties: () =>
      new Map([
        ['zookeeper.b', '2'],
        ['zookeeper.a', '1'],
      ]),
    fileDescriptors: () => ({ open: 60, max: 20_000 }),
    traceMask: () => traceMask,
    setTraceMask: mask => {
      traceMask = mask
    },
    quorum: () => undefined,
    disks: () => new Map(),
    recover: async () => undefined,
    handOver: () => null,
    shedConnections: async () => 0,
    withdraw: () => {},
    isWithdrawn: () => false,
    strains: () => ({}),
    load: () => ({
      utilization: 0.42,
      writeUtilization: 0.1,
      readsPerSecond: 900,
      busiestClientShare: 0.05,
      ephemeralOwners: 1,
      ownerShare: 0.1,
      cpuPressure: 0.5,
    }),
    setLogLevel: () => {},
    resetObserverConnectionStats: () => {},
    authorizeOnRoot: authorize,
    hasRight: () => true,
    snapshots: FAKE_SNAPSHOTS,
    ...changes,
  }
  connectGauges(view.metrics, view)
  return view
}
