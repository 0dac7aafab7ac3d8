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
 * Returns the amount of free space below which the member refuses writes. This reserve is for
 * transactions that can't be refused: those that open or close a session, and those that are
 * already in flight.
 */
export function writeReserve(sizeBytes: number): number {
  return Math.min(sizeBytes / 16, 128 * MIB)
}

/**
 * Returns the size of the ballast file, which only exists to reserve space. The member removes it
 * when other files have filled the disk. With the freed space, the member can still log the opening
 * and closing of sessions. That matters because a client needs a session even to read.
 */
export function ballastBytes(sizeBytes: number): number {
  return Math.floor(writeReserve(sizeBytes) / 32)
}

/**
 * Returns the space that a snapshot must leave free. A member can serve without a new snapshot, so
 * a snapshot fails rather than use this space. If purging is enabled, the member then purges old
 * files.
 */
export function snapshotReserve(sizeBytes: number): number {
  return Math.max(2 * writeReserve(sizeBytes), 16 * MIB)
}

/**
 * Returns how many bytes may be written to the transaction log before the next snapshot is due.
 * `sizeBytes` is the size of the volume. The amount is chosen so that four snapshots and their logs
 * fit on the volume.
 */
export function logBetweenSnapshots(sizeBytes: number): number {
  return sizeBytes / 16
}
