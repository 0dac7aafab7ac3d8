/** How the space on a volume is shared. The log comes first: without it a member cannot serve. */

const MIB: number = 1 << 20

/** Space on the volume of a directory. */
export interface VolumeSpace {
  readonly sizeBytes: number
  /** Bytes that a process without root rights may still write. */
  readonly freeBytes: number
}

/**
 * With less free space than this, no writes are accepted. The reserve is for what cannot be
 * refused: sessions that begin and end, and transactions in flight.
 */
export function writeReserve(sizeBytes: number): number {
  return Math.min(sizeBytes / 16, 128 * MIB)
}

/**
 * Size of the file that is removed when other files have filled the disk completely. Then sessions
 * can still begin and end, without which no client could read.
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

/** This much log makes a snapshot due: four snapshots with their logs fit on the volume. */
export function logBetweenSnapshots(sizeBytes: number): number {
  return sizeBytes / 16
}
