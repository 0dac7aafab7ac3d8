/** Removes logged transactions that aren't part of the leader's history (disk.md "Truncation"). */
import { type Zxid, zxid } from '../../../lib/wire/ids.ts'
import type { Database } from '../../tree/database.ts'
import { listLogs, listSnapshots, type SnapshotFile } from '../file-names.ts'
import { scanLogs } from '../log/txn-log.ts'
import {
  type LogPosition,
  loadSnapshot,
  type RecoveryOptions,
  replayLog,
  writeFirstSnapshot,
} from './recovery.ts'
import { cutLogs, removeSnapshotsAfter } from './truncate.ts'

/**
 * Loads the database exactly as it was at the zxid `at`. Returns undefined if the snapshots and
 * logs on disk can't produce that state.
 */
export async function loadDatabaseAt(
  options: RecoveryOptions,
  at: Zxid,
): Promise<Database | undefined> {
  const base = await loadSnapshot(options, at)
  if (base === null) return undefined
  const { recovered } = await replayLog(options, base, at)
  return recovered.lastZxid === at ? recovered.database : undefined
}

/**
 * Removes every log record and snapshot that is newer than `after`. Unlike `truncateHistory`, it
 * doesn't check that the remaining files lead to exactly `after`.
 */
async function discardAfter(options: RecoveryOptions, after: Zxid): Promise<void> {
  let cut: LogPosition | null = null
  await scanLogs({
    disk: options.disk,
    dir: options.dirs.logs,
    from: zxid(after + 1n),
    visit: record => {
      if (record.zxid <= after) return true
      cut = { path: record.file.path, offset: record.offset }
      return false
    },
  })
  await removeSnapshotsAfter(options, after)
  if (cut !== null) await cutLogs(options, cut)
}

/**
 * Replaces the database on disk with one that was received from the leader. The order of the steps
 * matters, because a crash must never leave a snapshot followed by log records that don't continue
 * it. First the records after the new snapshot's zxid are removed. Then the new snapshot is
 * written, and finally all older files are removed. The log writer must be closed before this call.
 */
export async function installDatabase(
  options: RecoveryOptions,
  database: Database,
  onProgress?: () => void,
): Promise<SnapshotFile> {
  await discardAfter(options, database.lastZxid)
  const file = await writeFirstSnapshot(options, database, onProgress)
  await discardAllBut(options, file)
  return file
}

/** Removes all logs, and all snapshots other than `kept`. */
export async function discardAllBut(
  options: RecoveryOptions,
  kept: SnapshotFile | null,
): Promise<void> {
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
export async function discardAll(options: RecoveryOptions): Promise<void> {
  await removeLogs(options)
  await removeSnapshots(options, undefined)
}

async function removeLogs({ disk, dirs }: RecoveryOptions): Promise<void> {
  for (const file of await listLogs(disk, dirs.logs)) await disk.remove(file.path)
  await disk.syncDir(dirs.logs)
}

async function removeSnapshots(
  { disk, dirs }: RecoveryOptions,
  kept: SnapshotFile | undefined,
): Promise<void> {
  for (const file of await listSnapshots(disk, dirs.snapshots)) {
    if (file.path !== kept?.path) await disk.remove(file.path)
  }
  await disk.syncDir(dirs.snapshots)
}
