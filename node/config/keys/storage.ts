import {
  booleanValue,
  choice,
  fraction,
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
   * Take a snapshot after about this much log data, even if `snapCount` hasn't been reached. Use 0
   * or less for no limit.
   */
  snapSizeLimitBytes: Key<number> = property('snapSizeLimitInKb', signedInteger(4194304, 'KB'))
  /**
   * Postpone each snapshot until the log has grown by this multiple of the snapshot's size. This
   * keeps a large tree from being written too often. With 0, snapshots aren't postponed, as in
   * Apache.
   */
  snapshotLogSizeFactor: Key<number> = property('snapshot.logSizeFactor', fraction(1, 0, 1e9))
  /**
   * Start a new transaction log file when the current one reaches this size. With 0 or less, a new
   * file only starts with each snapshot.
   */
  txnLogSizeLimitBytes: Key<number> = property('txnLogSizeLimitInKb', signedInteger(-1, 'KB'))
  /** Preallocate log files in steps of this size. */
  preAllocSizeBytes: Key<number> = property('preAllocSize', integerValue(65536, 'KB'))
  /**
   * Number of recent transactions that a member keeps in memory, so that lagging members can catch
   * up without a snapshot. It keeps more if they fit in 16 MiB. They never use more than 64 MiB, or
   * 1/64 of the memory limit.
   */
  commitLogCount: Key<number> = property('commitLogCount', integerValue(500, '', { raiseTo: 500 }))
  /**
   * A lagging member catches up from the leader's log on disk if the missing transactions are
   * smaller than this fraction of a snapshot. Otherwise, the leader sends a snapshot. A negative
   * value turns off catching up from disk.
   */
  snapshotSizeFactor: Key<number> = property('snapshotSizeFactor', fraction(0.33, -1e9, 1e9))
  /** Sync writes to disk before acknowledging them. With `no`, data can be lost. */
  forceSync: Key<boolean> = property('forceSync', yesNo('yes'))
  /** Log any fsync that takes longer than this. */
  fsyncWarningThresholdMs: Key<number> = property(
    'fsync.warningthresholdms',
    integerValue(1000, 'ms'),
  )
  /**
   * If the average fsync takes less than this many milliseconds, the member performs single writes
   * on its main thread, which reduces CPU usage and latency. Use 0 to turn this off.
   */
  fsyncQuickMs: Key<number> = property('fsync.quickms', fraction(0.5, 0, 20))
  /**
   * Write the transaction log with direct I/O (O_DIRECT) on Linux, if the file system supports it.
   * This saves CPU time, but after a restart the member has to read the log from disk instead of
   * the page cache.
   */
  directIo: Key<boolean> = property('fsync.direct', booleanValue(true))
  /** Compression method for new snapshots. Members can read snapshots in any of the formats. */
  snapshotCompression: Key<'' | 'gz' | 'snappy'> = property(
    'snapshot.compression.method',
    choice('', ['', 'gz', 'snappy']),
  )
  /**
   * Allow the member to start with transaction logs but no snapshot. You only need this when you
   * upgrade from ZooKeeper 3.4.
   */
  trustEmptySnapshot: Key<boolean> = property('snapshot.trust.empty', booleanValue(false))
  /** Store the last zxid in snapshots, as the `snapshot` and `restore` commands require. */
  serializeLastProcessedZxid: Key<boolean> = property(
    'serializeLastProcessedZxid.enabled',
    booleanValue(true),
  )
  /** Create dataDir and dataLogDir when they are missing. */
  createDataDir: Key<boolean> = property('datadir.autocreate', booleanValue(true))
  /**
   * Allow a member with an empty data directory to vote, as long as no other member has data. With
   * `false`, such a member only votes if a file named `initialize` exists in `dataLogDir` (by
   * default `dataDir`).
   */
  createDatabase: Key<boolean> = property('db.autocreate', booleanValue(true))
  /**
   * Store a checksum (digest) of all znodes with every transaction, so that members can detect
   * differences in their data.
   */
  digestEnabled: Key<boolean> = property('digest.enabled', booleanValue(true))
  purge: PurgeKeys = new PurgeKeys()
}
