/** Removing old snapshots and logs. */

import type { Compression, Disk } from './disk.ts'
import type { DataDirs } from './file-names.ts'
import { listLogs, listSnapshots, type SnapshotFile, type StorageFile } from './file-names.ts'
import { logFilesFromZxid } from './log/txn-log.ts'
import { checkSnapshot } from './snapshots/snapshot.ts'
import { looksLikeSnapshot } from './snapshots/snapshot-format.ts'

/** The minimum value of `autopurge.snapRetainCount`. */
export const PURGE_RETAIN_MIN = 3

/**
 * Keeps the `retain` newest snapshots that pass `looksLikeSnapshot`, and all logs that are needed
 * to replay from the oldest of them. If there are fewer snapshots, nothing is removed. Returns the
 * paths removed. It is safe to call this while snapshots and logs are being written.
 */
export async function purgeOldFiles(disk: Disk, dirs: DataDirs, retain: number): Promise<string[]> {
  const keep = Math.max(retain, PURGE_RETAIN_MIN)
  let valid = 0
  for (const file of await listSnapshots(disk, dirs.snapshots)) {
    if (await looksLikeSnapshot(disk, file)) valid += 1
    if (valid === keep) return purgeBefore(disk, dirs, file)
  }
  return []
}

/**
 * Returns the newest intact snapshot, so that the caller can remove all older files when the disk
 * is full. Returns undefined if there are no older files to remove. All checksums of the snapshot
 * are verified, because there will be no older snapshot to fall back on.
 */
export async function newestIntactSnapshot(
  disk: Disk,
  dirs: DataDirs,
  compression: Compression,
): Promise<SnapshotFile | undefined> {
  const snapshots = await listSnapshots(disk, dirs.snapshots)
  for (const file of snapshots) {
    if (!(await looksLikeSnapshot(disk, file))) continue
    if ((await notNeeded(disk, dirs, snapshots, file)).length === 0) return undefined
    const trailer = await checkSnapshot(disk, compression, file).catch(() => undefined)
    if (trailer !== undefined) return file
  }
  return undefined
}

/**
 * Removes old files, but keeps `oldestKept`, all newer snapshots, and the logs that they need.
 * Returns the paths removed.
 */
export async function purgeBefore(
  disk: Disk,
  dirs: DataDirs,
  oldestKept: StorageFile,
): Promise<string[]> {
  const snapshots = await listSnapshots(disk, dirs.snapshots)
  // A truncation may have removed `oldestKept` since the caller chose it.
  if (!snapshots.some(file => file.path === oldestKept.path)) return []
  const removable = await notNeeded(disk, dirs, snapshots, oldestKept)
  for (const file of removable) await disk.remove(file.path)
  return removable.map(file => file.path)
}

/**
 * Lists the files to remove, in an order that is safe if the purge is interrupted. Snapshots come
 * before logs, so that every remaining snapshot still has its logs. That matters because a starting
 * member falls back to an old snapshot if it can't load the newer ones. Snapshots and logs are each
 * listed oldest first, so that there is no gap between the remaining logs.
 */
async function notNeeded(
  disk: Disk,
  dirs: DataDirs,
  snapshots: readonly StorageFile[],
  { zxid: least }: StorageFile,
): Promise<StorageFile[]> {
  const logs = await listLogs(disk, dirs.logs)
  const needed = new Set(logFilesFromZxid(logs, least))
  return [
    ...snapshots.filter(file => file.zxid < least).reverse(),
    ...logs.filter(file => !needed.has(file)),
  ]
}
