/** The settings of consensus. */
import type { PeerId } from '../../lib/wire/ids.ts'
import { ProtocolFeature } from '../../lib/wire/records/quorum.ts'

/**
 * The settings of consensus, with all defaults filled in by node/config. A tick lasts tickTimeMs.
 */
export interface ZabOptions {
  readonly me: PeerId
  readonly tickTimeMs: number
  readonly initLimitTicks: number
  readonly syncLimitTicks: number
  /**
   * How long a leader may be silent before a quorum of voters abandons it (`leader.timeoutMs`).
   * With 0, only initLimit and syncLimit apply. The value 0 also turns off the rule that elections
   * avoid a member that has just failed as leader.
   */
  readonly leaderTimeoutMs: number
  /**
   * The number of commits that the leader observes before it decides which followers it doesn't
   * need for a quorum. Those followers then get each proposal late, together with its commit
   * (deferred-proposals.ts). With 0, all followers get each proposal at once.
   */
  readonly deferAfterCommits: number
  /** A commit counts as late if it takes longer than this. */
  readonly lateCommitMs: number
  /**
   * For the latency metrics, the leader samples one transaction out of this many. It reports each
   * ack of a sampled transaction, and which member sent it. With 0, no acks are reported.
   */
  readonly ackTimedEvery: number
  /**
   * The time limit for reaching the leader (`connectToLearnerMasterLimit`). With 0, initLimit
   * applies.
   */
  readonly connectLimitTicks: number
  /**
   * How long an elected leader waits for a quorum to connect (`leader.maxTimeToWaitForEpoch`).
   * After that time, it steps down if other voters are still looking for a leader. The default is
   * one tick, which is doubled after each failure.
   */
  readonly epochWaitMs: number | undefined
  /** First and longest pause between repeated notifications. */
  readonly minNotificationMs: number
  readonly maxNotificationMs: number
  /** Once a quorum agrees on a vote, the election waits this long in case a better vote arrives. */
  readonly finalizeWaitMs: number
  /**
   * The pauses between attempts to connect to the elected leader. The first pause is short, because
   * a learner often knows the election result just before the leader does, and the leader opens its
   * port a moment later.
   */
  readonly connectRetryMs: readonly number[]
  readonly isReconfigEnabled: boolean
  /** How many committed transactions are kept in memory for DIFF (`zookeeper.commitLogCount`). */
  readonly historyCount: number
  /**
   * More than `historyCount` transactions are kept as long as their total size stays below this
   * limit.
   */
  readonly historyMaxBytes: number
  /**
   * Fewer than `historyCount` transactions are kept if their total size would exceed this limit.
   */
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
  /**
   * The leader sends its history in slices of this many transactions, so that one learner doesn't
   * hold up the others.
   */
  readonly sliceCount: number
  /**
   * The limit for the zxid's counter (its low 32 bits). If the next proposal would reach this
   * limit, the leader ends its epoch instead.
   */
  readonly lastCounter: number
  /** The `ProtocolFeature` bits that this member offers to other zkcluster members. */
  readonly features: number
  /**
   * Whether the leader answers `sync` only after a quorum has answered a ping. Without this, a
   * deposed leader may answer, and the next read returns old data (ZOOKEEPER-1675).
   */
  readonly isSyncConfirmed: boolean
  /**
   * True if the administrator has marked this member as new with an `initialize` file. An empty
   * disk then doesn't mean that the member has lost data.
   */
  readonly isEmptyTrusted: boolean
  /**
   * Decides this member's role if the configuration doesn't list it. If true, it is an observer.
   * Otherwise it becomes a follower.
   */
  readonly isPinnedObserver: boolean
  /**
   * The maximum random delay after an observer has lost its leader (`observer.election.DelayMs`).
   * It keeps observers from all reconnecting at the same time.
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
   * unreachable (`oraclePath`). See membership/oracle.ts.
   */
  readonly hasOracle: boolean
  /** If true, a member serves reads while it looks for a leader (`readonlymode.enabled`). */
  readonly hasReadOnlyMode: boolean
  /**
   * How long a member without data waits for voters that it hasn't heard from. They may start
   * later, and may hold the ensemble's data.
   */
  readonly emptyWaitMs: number
  /**
   * How long an election waits for missing members when all members that have voted are freshly
   * started. A missing member may hold a conflicting transaction history. Such a conflict must be
   * noticed before the election ends. Once a leader has a quorum, it no longer steps down because
   * of a conflict.
   */
  readonly startWaitMs: number
  /**
   * A random value that this process uses as the ensemble id if the ensemble has no id yet. If the
   * value is 0, this process doesn't assign an id.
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
    ProtocolFeature.handOver |
    ProtocolFeature.compressedSnap |
    ProtocolFeature.compressedDiff |
    ProtocolFeature.runs |
    ProtocolFeature.ancestry,
  isSyncConfirmed: true,
  isEmptyTrusted: false,
  isPinnedObserver: false,
  observerElectionDelayMs: 0,
  observerReconnectDelayMs: 0,
  hasObserverMasters: false,
  hasOracle: false,
  hasReadOnlyMode: false,
  emptyWaitMs: 10_000,
  startWaitMs: 2000,
  freshId: 0n,
}
