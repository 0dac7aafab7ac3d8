/**
 * Divides the space on a volume between the transaction log and the snapshots. The log has
 * priority, because a member that can't write its log can't serve.
 */

const MIB: number = 1 << 20

/** Space on the volume of a directory. */
export interface VolumeSpace {
  readonly sizeBytes: number
  /** Bytes that a process that isn't root may still write. */
  readonly freeBytes: number
}

/**
 * Returns the free space below which writes are refused. This reserve is kept for what cannot be
 * refused: opening and closing sessions, and transactions that are already in flight.
 */
export function writeReserve(sizeBytes: number): number {
  return Math.min(sizeBytes / 16, 128 * MIB)
}

/**
 * The size of the ballast file, which is removed when other files have filled the disk completely.
 * The freed space lets the member keep logging sessions that open and close. Without a session, a
 * client couldn't even read.
 */
export function ballastBytes(sizeBytes: number): number {
  return Math.floor(writeReserve(sizeBytes) / 32)
}

/**
 * Returns the space that a snapshot must leave free. A member can serve without a new snapshot, so
 * it purges old files when it reaches this limit.
 */
export function snapshotReserve(sizeBytes: number): number {
  return Math.max(2 * writeReserve(sizeBytes), 16 * MIB)
}

/**
 * Returns how many bytes may be logged before a snapshot is due. The amount is chosen so that four
 * snapshots and their logs fit on the volume.
 */
export function logBetweenSnapshots(sizeBytes: number): number {
  return sizeBytes / 16
}
