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
   * How often to purge old snapshots and logs. A purge also follows each snapshot. 0 or less
   * disables purging. As in Apache's master branch, you can add a unit: ms, s, m, h or d.
   */
  intervalMs: Key<number> = zooCfg('autopurge.purgeInterval', signedInteger(0, 'hours'))
}

export class StorageKeys {
  /** Number of transactions between snapshots, randomised between half and all of this value. */
  snapCount: Key<number> = property('snapCount', integerValue(100000, '', { raiseTo: 2 }))
  /**
   * Amount of log data that triggers a snapshot, randomised like snapCount. 0 or less means no
   * limit.
   */
  snapSizeLimitBytes: Key<number> = property('snapSizeLimitInKb', signedInteger(4194304, 'KB'))
  /**
   * Postpone a snapshot until the log written since the last one reaches this fraction of the new
   * snapshot's size. With 0, snapshots are not postponed, as in Apache.
   */
  snapshotLogSizeFactor: Key<number> = property('snapshot.logSizeFactor', fraction(1, 0, 1e9))
  /** Start a new transaction log at this size. With 0 or less, only a snapshot starts one. */
  txnLogSizeLimitBytes: Key<number> = property('txnLogSizeLimitInKb', signedInteger(-1, 'KB'))
  /** Preallocate log files in steps of this size. */
  preAllocSizeBytes: Key<number> = property('preAllocSize', integerValue(65536, 'KB'))
  /**
   * Minimum number of committed transactions kept in memory for lagging learners. More are kept if
   * they fit in 16 MiB. They never take more than 64 MiB or 1/64 of the memory.
   */
  commitLogCount: Key<number> = property('commitLogCount', integerValue(500, '', { raiseTo: 500 }))
  /**
   * Learners catch up from the log on disk if the missing transactions are smaller than this
   * fraction of a snapshot. Otherwise, or if this is negative, they get a snapshot.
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
   * While the average fsync takes less than this many milliseconds, single writes stay on the main
   * thread to reduce CPU use and latency. 0 disables this.
   */
  fsyncQuickMs: Key<number> = property('fsync.quickms', fraction(0.5, 0, 20))
  /**
   * On Linux, writes to the transaction log bypass the page cache (O_DIRECT) if the file system
   * allows it. That saves CPU, but a start then reads the log from the disk.
   */
  directIo: Key<boolean> = property('fsync.direct', booleanValue(true))
  /** Compression of new snapshots. Members read all formats. */
  snapshotCompression: Key<'' | 'gz' | 'snappy'> = property(
    'snapshot.compression.method',
    choice('', ['', 'gz', 'snappy']),
  )
  /** Allow a start with transaction logs but without a snapshot. Only for upgrades from 3.4. */
  trustEmptySnapshot: Key<boolean> = property('snapshot.trust.empty', booleanValue(false))
  /** Store the last zxid in snapshots, as the `snapshot` and `restore` commands require. */
  serializeLastProcessedZxid: Key<boolean> = property(
    'serializeLastProcessedZxid.enabled',
    booleanValue(true),
  )
  /** Create dataDir and dataLogDir when they are missing. */
  createDataDir: Key<boolean> = property('datadir.autocreate', booleanValue(true))
  /**
   * With `false`, a member without data votes only if a file named `initialize` exists in
   * `dataLogDir` (by default `dataDir`). Even with `true`, it does not vote while other members
   * have data.
   */
  createDatabase: Key<boolean> = property('db.autocreate', booleanValue(true))
  /** Log a digest of the whole tree with every transaction. */
  digestEnabled: Key<boolean> = property('digest.enabled', booleanValue(true))
  purge: PurgeKeys = new PurgeKeys()
}
