import {
  booleanValue,
  choiceValue,
  fractionValue,
  integerValue,
  type Key,
  property,
  signedInteger,
  yesNo,
  zooCfg,
} from '../key.ts'

class PurgeKeys {
  /** Number of snapshots that a purge keeps. */
  retainCount: Key<number> = zooCfg(
    'autopurge.snapRetainCount',
    integerValue(3, '', { raiseTo: 3 }),
  )
  /**
   * How often to purge old snapshots and logs, or 0 to disable purging. If purging is enabled, it
   * also runs after each snapshot. You can add a unit (ms, s, m, h or d), as in Apache's master
   * branch.
   */
  intervalMs: Key<number> = zooCfg('autopurge.purgeInterval', signedInteger(0, 'hours'))
}

export class StorageKeys {
  /**
   * Number of transactions between snapshots. Each member picks a random number between half of
   * this value and the full value.
   */
  snapCount: Key<number> = property('snapCount', integerValue(100000, '', { raiseTo: 2 }))
  /**
   * The member takes a snapshot when the transaction log has grown by about this much, even if
   * `snapCount` hasn't been reached. Use 0 or less for no limit.
   */
  snapSizeLimitBytes: Key<number> = property('snapSizeLimitInKb', signedInteger(4194304, 'KB'))
  /**
   * The member postpones a snapshot until the transaction log has grown by this factor times the
   * size of a snapshot. This keeps a member with a lot of data from writing snapshots too often.
   * With 0, snapshots aren't postponed, as in Apache.
   */
  snapshotLogSizeFactor: Key<number> = property('snapshot.logSizeFactor', fractionValue(1, 0, 1e9))
  /**
   * Size at which the member starts a new transaction log file. With 0 or less, it only starts a
   * new file when it takes a snapshot.
   */
  txnLogSizeLimitBytes: Key<number> = property('txnLogSizeLimitInKb', signedInteger(-1, 'KB'))
  /** How much disk space the member preallocates at a time for a transaction log file. */
  preAllocSizeBytes: Key<number> = property('preAllocSize', integerValue(65536, 'KB'))
  /**
   * Number of recent transactions that a member keeps in memory, so that lagging members can catch
   * up without a snapshot. The member keeps more than this number as long as they fit in 16 MiB. It
   * never uses more than 64 MiB, or 1/64 of its memory limit, for these transactions.
   */
  commitLogCount: Key<number> = property('commitLogCount', integerValue(500, '', { raiseTo: 500 }))
  /**
   * Determines how a lagging member catches up. If the transactions that it is missing are smaller
   * than this fraction of a snapshot, the leader sends them from its transaction log on disk.
   * Otherwise, the leader sends a snapshot. With a negative value, the leader never sends
   * transactions from disk.
   */
  snapshotSizeFactor: Key<number> = property('snapshotSizeFactor', fractionValue(0.33, -1e9, 1e9))
  /**
   * Whether the member syncs writes to disk before it acknowledges them. With `no`, data can be
   * lost.
   */
  forceSync: Key<boolean> = property('forceSync', yesNo('yes'))
  /** The member logs a warning for any fsync that takes longer than this. */
  fsyncWarningThresholdMs: Key<number> = property(
    'fsync.warningthresholdms',
    integerValue(1000, 'ms'),
  )
  /**
   * A threshold for fast disks, in milliseconds. If the average fsync is faster than this, the
   * member writes a transaction to disk on its main thread when no other transaction is waiting.
   * This reduces CPU usage and latency. Use 0 to turn this off.
   */
  fsyncQuickMs: Key<number> = property('fsync.quickms', fractionValue(0.5, 0, 20))
  /**
   * Whether the member writes the transaction log with direct I/O (O_DIRECT) on Linux, if the file
   * system supports it. This saves CPU time, but after a restart the member has to read the log
   * from disk instead of the page cache.
   */
  directIo: Key<boolean> = property('fsync.direct', booleanValue(true))
  /** Compression method for new snapshots. Members can read snapshots in any of the formats. */
  snapshotCompression: Key<'' | 'gz' | 'snappy'> = property(
    'snapshot.compression.method',
    choiceValue('', ['', 'gz', 'snappy']),
  )
  /**
   * Whether the member may start when it has transaction logs but no snapshot. You only need this
   * when you upgrade from ZooKeeper 3.4.
   */
  trustEmptySnapshot: Key<boolean> = property('snapshot.trust.empty', booleanValue(false))
  /**
   * Whether snapshots include the zxid of their last transaction. The AdminServer's `snapshot` and
   * `restore` commands need this.
   */
  serializeLastProcessedZxid: Key<boolean> = property(
    'serializeLastProcessedZxid.enabled',
    booleanValue(true),
  )
  /** Whether the member creates `dataDir` and `dataLogDir` if they are missing. */
  createDataDir: Key<boolean> = property('datadir.autocreate', booleanValue(true))
  /**
   * Whether a member with an empty data directory may vote, as long as no other member has data.
   * With `false`, such a member only votes if a file named `initialize` exists in `dataLogDir` (by
   * default `dataDir`).
   */
  createDatabase: Key<boolean> = property('db.autocreate', booleanValue(true))
  /**
   * Whether every transaction includes a checksum (digest) of all znodes. Members use it to detect
   * differences in their data.
   */
  digestEnabled: Key<boolean> = property('digest.enabled', booleanValue(true))
  purge: PurgeKeys = new PurgeKeys()
}
