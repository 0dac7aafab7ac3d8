/**
 * The names of the small files that zkcluster keeps in addition to Apache's files. Apache ignores
 * them, and a member can start without them. They aren't merged into one file, because each needs a
 * different degree of durability, and because earlier releases must be able to read them after a
 * rollback. Their formats are in disk.md "Files of zkcluster".
 */

/**
 * The files that record which ensemble and history the data belongs to. When a member saves a copy
 * of its data before replacing it, these files are copied too. They are deleted when a new ensemble
 * is started from a copy of the disk.
 */
export const RECORD_FILES = {
  /**
   * The ensemble's id. The file is replaced atomically, and is durable before anything relies on
   * it.
   */
  ensemble: 'ensembleId',
  /**
   * The last known commit. The file is overwritten in place about once a second, and is synced only
   * for the first value of each epoch.
   */
  committed: 'lastCommitted',
  /**
   * The recent epochs of the member's history, and the last time that the ensemble was recovered
   * after losing its quorum (see `Lineage`). The file is replaced atomically and in the background.
   * The member waits for the write only during such a recovery.
   */
  lineage: 'lineage',
  /**
   * Marks the member's data as lacking transactions, and holds the reason. The file is created
   * atomically when transactions are lost, and is removed after a leader has sent them again.
   */
  incomplete: 'incomplete',
  /**
   * The ids of the voters with which the member last served. The file is replaced atomically and in
   * the background, and a standalone server removes it.
   */
  voters: 'voters',
} as const

/**
 * The files that describe this particular disk and its setup, rather than the ensemble that the
 * data belongs to.
 */
export const LOCAL_FILES = {
  /**
   * Records that transactions are missing from the middle of the log. It holds a zxid that comes
   * after them. The file is replaced atomically, and has no effect unless the file `incomplete`
   * exists.
   */
  hole: 'hole',
  /**
   * The last zxid in the log. A standalone server overwrites this file in place, and syncs it at
   * startup and shutdown.
   */
  lastLogged: 'lastLogged',
  /**
   * The folder of the transaction log. The file is replaced atomically at startup if the log has
   * moved.
   */
  logLocation: 'logLocation',
  /**
   * The memory limit of each voter's tree. The file is replaced by a rename, but the directory
   * isn't synced, because the file is only a hint. A power loss may undo the latest update.
   */
  treeLimits: 'treeLimits',
} as const
