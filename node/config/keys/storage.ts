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
   * Time between purges of old snapshots and logs. There is also one after each snapshot. 0 or
   * less: never. The number may have a unit, as in Apache's master branch: ms, s, m, h or d.
   */
  intervalMs: Key<number> = zooCfg('autopurge.purgeInterval', signedInteger(0, 'hours'))
}

export class StorageKeys {
  /** Transactions between snapshots; the actual number is random, from half of it on. */
  snapCount: Key<number> = property('snapCount', integerValue(100000, '', { raiseTo: 2 }))
  /** Size of the logs between snapshots, also randomised; 0 or less: no limit. */
  snapSizeLimitBytes: Key<number> = property('snapSizeLimitInKb', signedInteger(4194304, 'KB'))
  /**
   * A due snapshot also waits until the log since the last one has this part of the size of a
   * new snapshot; 0: it does not wait, as in Apache.
   */
  snapshotLogSizeFactor: Key<number> = property('snapshot.logSizeFactor', fraction(1, 0, 1e9))
  /** Size at which a new transaction log begins; 0 or less: only with a snapshot. */
  txnLogSizeLimitBytes: Key<number> = property('txnLogSizeLimitInKb', signedInteger(-1, 'KB'))
  /** Size of the steps in which log files are preallocated. */
  preAllocSizeBytes: Key<number> = property('preAllocSize', integerValue(65536, 'KB'))
  /**
   * Committed transactions in memory for learners that are slightly behind: at least this
   * number, and more up to 16 MiB, but never more than 64 MiB or 1/64 of the memory.
   */
  commitLogCount: Key<number> = property('commitLogCount', integerValue(500, '', { raiseTo: 500 }))
  /**
   * Learners get transactions from the log on disk if they are shorter than this part of a
   * snapshot, otherwise a snapshot; below 0: always a snapshot.
   */
  snapshotSizeFactor: Key<number> = property('snapshotSizeFactor', fraction(0.33, -1e9, 1e9))
  /** `no`: acknowledge writes before they are on disk. Data can be lost. */
  forceSync: Key<boolean> = property('forceSync', yesNo('yes'))
  /** Slower syncs are logged. */
  fsyncWarningThresholdMs: Key<number> = property(
    'fsync.warningthresholdms',
    integerValue(1000, 'ms'),
  )
  /**
   * If syncs are faster than this (ms) on average, single writes do not use another thread,
   * which saves CPU and latency. 0: they always use it.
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
  /** Snapshots name their zxid; needed by the snapshot and restore commands. */
  serializeLastProcessedZxid: Key<boolean> = property(
    'serializeLastProcessedZxid.enabled',
    booleanValue(true),
  )
  /** Create dataDir and dataLogDir when they are missing. */
  createDataDir: Key<boolean> = property('datadir.autocreate', booleanValue(true))
  /**
   * `false`: a member without data does not vote unless a file `initialize` is in `dataLogDir`
   * (`dataDir` when there is none). With `true`, it still has no vote while others have data.
   */
  createDatabase: Key<boolean> = property('db.autocreate', booleanValue(true))
  /** Log a digest of the whole tree with every transaction. */
  digestEnabled: Key<boolean> = property('digest.enabled', booleanValue(true))
  purge: PurgeKeys = new PurgeKeys()
}
