/** Removes a member's logs and snapshots. */
import type { Disk } from '../disk.ts'
import { type DataDirs, listLogs, listSnapshots, type SnapshotFile } from '../file-names.ts'

export interface DataFiles {
  readonly disk: Disk
  readonly dirs: DataDirs
}

/** Removes all logs, and all snapshots other than `kept`. */
export async function discardAllBut(options: DataFiles, kept: SnapshotFile | null): Promise<void> {
  if (kept === null) return discardAll(options)
  // Remove snapshots before logs, as a purge does. A crash in between must not leave an old
  // snapshot whose transaction log is gone.
  await removeSnapshots(options, kept)
  await removeLogs(options)
}

/**
 * Removes all data, so that the directories look like those of a member that has none. Transaction
 * logs are removed first, because a crash in between must not leave logs without a snapshot, which
 * would prevent the next start.
 */
export async function discardAll(options: DataFiles): Promise<void> {
  await removeLogs(options)
  await removeSnapshots(options, undefined)
}

export async function removeLogs({ disk, dirs }: DataFiles): Promise<void> {
  for (const file of await listLogs(disk, dirs.logs)) await disk.remove(file.path)
  await disk.syncDir(dirs.logs)
}

export async function removeSnapshots(
  { disk, dirs }: DataFiles,
  kept: SnapshotFile | undefined,
): Promise<void> {
  for (const file of await listSnapshots(disk, dirs.snapshots)) {
    if (file.path !== kept?.path) await disk.remove(file.path)
  }
  await disk.syncDir(dirs.snapshots)
}
