/**
 * The names of the small files that zkcluster keeps in addition to Apache's. Apache ignores them,
 * and a member starts without them. They are separate files because each needs a different degree
 * of durability, and because earlier releases read them after a rollback.
 * disk.md "Files of zkcluster" has their formats.
 */

/**
 * The files that say which ensemble and history the data belongs to. They are copied when data is
 * set aside, and deleted when a copy of the disk starts a new ensemble.
 */
export const RECORD_FILES = {
  /** Replaced atomically, and durable before anything relies on it. */
  ensemble: 'ensembleId',
  /** Overwritten in place about once a second. The first value of each epoch is synced. */
  committed: 'lastCommitted',
  /**
   * Replaced atomically. The write happens in the background, except during a recovery from a lost
   * quorum, which waits for it.
   */
  lineage: 'lineage',
  /** Created atomically when transactions are lost, and removed when a leader has sent them. */
  incomplete: 'incomplete',
} as const

/** The files that describe only this member's disk or its surroundings. */
export const LOCAL_FILES = {
  /** Replaced atomically. It has no effect without `incomplete`. */
  hole: 'hole',
  /** Overwritten in place by a standalone server. It is synced when the server starts and stops. */
  lastLogged: 'lastLogged',
  /** Replaced atomically at a start, if the log has moved. */
  logLocation: 'logLocation',
  /**
   * Replaced by a rename. The directory isn't synced afterwards, because the file is only a hint. A
   * power loss may undo the latest update.
   */
  treeLimits: 'treeLimits',
} as const
