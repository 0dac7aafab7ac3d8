/** The settings of consensus. */
import type { PeerId } from '../../lib/wire/ids.ts'
import { Feature } from '../../lib/wire/records/quorum.ts'

/**
 * The settings of consensus, with all defaults filled in by node/config. A tick lasts tickTimeMs.
 */
export interface ZabOptions {
  readonly me: PeerId
  readonly tickTimeMs: number
  readonly initLimitTicks: number
  readonly syncLimitTicks: number
  /**
   * How long a leader may be silent before a quorum gives it up (`leader.timeoutMs`). With 0, only
   * initLimit and syncLimit apply, and elections don't avoid members that have just failed to lead.
   */
  readonly leaderTimeoutMs: number
  /**
   * After this many commits the leader chooses which followers get their proposals only together
   * with the commits (deferred-proposals.ts). With 0, it never does.
   */
  readonly deferAfterCommits: number
  /** A commit counts as late if it takes longer than this. */
  readonly lateCommitMs: number
  /**
   * The acks of one in this many transactions are reported to the latency metrics, each with its
   * sender. With 0, no acks are reported.
   */
  readonly ackTimedEvery: number
  /**
   * The time limit for reaching the leader (`connectToLearnerMasterLimit`). With 0, initLimit
   * applies.
   */
  readonly connectLimitTicks: number
  /**
   * How long an elected leader waits for its quorum before it steps down for voters that are still
   * looking for a leader (`leader.maxTimeToWaitForEpoch`). By default it is one tick, doubled after
   * each failure.
   */
  readonly epochWaitMs: number | undefined
  /** First and longest pause between repeated notifications. */
  readonly minNotificationMs: number
  readonly maxNotificationMs: number
  /** How long a quorum waits for a better vote. */
  readonly finalizeWaitMs: number
  /**
   * The pauses between attempts to connect to the elected leader. The first pause is short, because
   * a learner often knows the election result just before the leader does, and the leader opens its
   * port a moment later.
   */
  readonly connectRetryMs: readonly number[]
  readonly isReconfigEnabled: boolean
  /** Committed transactions kept for DIFF (`zookeeper.commitLogCount`). */
  readonly historyCount: number
  /** More than `historyCount` are kept while their total size stays below this limit. */
  readonly historyMaxBytes: number
  /** Fewer than `historyCount` are kept if their total size exceeds this limit. */
  readonly historyMostBytes: number
  /**
   * If true, a learner that needs older transactions than those in memory is synchronised from the
   * transaction log on disk (`zookeeper.snapshotSizeFactor` >= 0).
   */
  readonly isLogSynced: boolean
  /** If true, every learner gets a snapshot (`zookeeper.forceSnapshotSync`). */
  readonly isSnapshotForced: boolean
  /**
   * The most snapshot and DIFF synchronisations that may run at the same time. An observer that
   * would exceed a limit is disconnected, and must try again later.
   */
  readonly snapSyncsMax: number
  readonly diffSyncsMax: number
  /** History is sent in slices of this many transactions, so that other learners get their turn. */
  readonly sliceCount: number
  /**
   * When the counter, the low 32 bits of the zxid, would reach this value, the leader ends its
   * epoch instead of proposing.
   */
  readonly lastCounter: number
  /** Bits of Feature that this member offers to other zkcluster members. */
  readonly features: number
  /**
   * Whether the leader answers `sync` only after a quorum has answered a ping. Without this, a
   * deposed leader may answer, and the next read returns old data (ZOOKEEPER-1675).
   */
  readonly isSyncConfirmed: boolean
  /**
   * True if the administrator has marked this member as new (`initialize`), so its empty disk is
   * correct.
   */
  readonly isEmptyTrusted: boolean
  /**
   * If true, this member observes even if no configuration lists it. Otherwise it would become a
   * follower.
   */
  readonly isPinnedObserver: boolean
  /**
   * Longest pause of an observer that has lost its leader (`observer.election.DelayMs`), so that
   * observers do not all reconnect at the same time.
   */
  readonly observerElectionDelayMs: number
  /**
   * Longest pause after an observer has tried all observer masters (`observer.reconnectDelayMs`).
   */
  readonly observerReconnectDelayMs: number
  /**
   * If true, observers connect to followers, and this member serves them while it follows
   * (quorum.md "Observer masters").
   */
  readonly hasObserverMasters: boolean
  /**
   * If true, an external oracle decides whether one of two voters may continue while the other is
   * unreachable (`oraclePath`). See oracle.ts.
   */
  readonly hasOracle: boolean
  /**
   * How long an empty member waits for voters that it has not heard: they may start later and hold
   * the data of the ensemble.
   */
  readonly emptyWaitMs: number
  /**
   * How long voters that have all just started wait for the other members. One of those may hold a
   * different history. That must be noticed before the election ends, because a leader with a
   * quorum is never deposed for it.
   */
  readonly startWaitMs: number
  /**
   * The random id that this process gives to an ensemble that has none yet. With 0, it assigns no
   * id.
   */
  readonly freshId: bigint
}

export const DEFAULT_ZAB_OPTIONS: Omit<ZabOptions, 'me'> = {
  tickTimeMs: 2000,
  initLimitTicks: 10,
  syncLimitTicks: 5,
  leaderTimeoutMs: 4000,
  deferAfterCommits: 32,
  lateCommitMs: 10,
  ackTimedEvery: 1000,
  connectLimitTicks: 0,
  epochWaitMs: undefined,
  minNotificationMs: 200,
  maxNotificationMs: 2000,
  finalizeWaitMs: 200,
  connectRetryMs: [2, 8, 20, 40, 80, 100, 100, 100, 100],
  isReconfigEnabled: false,
  historyCount: 500,
  historyMaxBytes: 16 * 1024 * 1024,
  historyMostBytes: 64 * 1024 * 1024,
  isLogSynced: true,
  isSnapshotForced: false,
  snapSyncsMax: 10,
  diffSyncsMax: 100,
  sliceCount: 500,
  lastCounter: 0xffff_ffff,
  features:
    Feature.handOver |
    Feature.compressedSnap |
    Feature.compressedDiff |
    Feature.runs |
    Feature.headerChecksum |
    Feature.ancestry,
  isSyncConfirmed: true,
  isEmptyTrusted: false,
  isPinnedObserver: false,
  observerElectionDelayMs: 0,
  observerReconnectDelayMs: 0,
  hasObserverMasters: false,
  hasOracle: false,
  emptyWaitMs: 10_000,
  startWaitMs: 2000,
  freshId: 0n,
}
