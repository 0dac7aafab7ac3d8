/**
 * How the space on a volume is shared. The log has priority, because without it a member cannot
 * serve.
 */

const MIB: number = 1 << 20

/** Space on the volume of a directory. */
export interface VolumeSpace {
  readonly sizeBytes: number
  /** Bytes that a process that isn't root may still write. */
  readonly freeBytes: number
}

/**
 * Returns the free space below which writes are refused. The reserve is for what cannot be refused:
 * sessions that begin and end, and transactions in flight.
 */
export function writeReserve(sizeBytes: number): number {
  return Math.min(sizeBytes / 16, 128 * MIB)
}

/**
 * The size of the ballast file, which is removed when other files have filled the disk completely.
 * Then sessions can still begin and end, without which no client could read.
 */
export function ballastBytes(sizeBytes: number): number {
  return Math.floor(writeReserve(sizeBytes) / 32)
}

/**
 * Space that a snapshot must leave free: a member can serve without a snapshot, and purges when
 * this limit is reached.
 */
export function snapshotReserve(sizeBytes: number): number {
  return Math.max(2 * writeReserve(sizeBytes), 16 * MIB)
}

/**
 * Returns the amount of log that makes a snapshot due, chosen so that four snapshots and their logs
 * fit on the volume.
 */
export function logBetweenSnapshots(sizeBytes: number): number {
  return sizeBytes / 16
}
