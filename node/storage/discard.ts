/**
 * Removes transactions from the log that the leader's history does not contain (disk.md
 * "Truncation").
 */
import { type Zxid, zxid } from '../../lib/wire/ids.ts'
import type { Database } from '../tree/database.ts'
import { listLogs, listSnapshots, type SnapshotFile } from './file-names.ts'
import {
  type LogPosition,
  loadSnapshot,
  type RecoveryOptions,
  replay,
  writeBase,
} from './recovery.ts'
import { cutLogs, removeSnapshotsAfter } from './truncate.ts'
import { scanLogs } from './txn-log.ts'

/**
 * Loads the database exactly as it was at `at`. Returns undefined if the files can't produce that
 * state.
 */
export async function databaseAt(
  options: RecoveryOptions,
  at: Zxid,
): Promise<Database | undefined> {
  const base = await loadSnapshot(options, at)
  if (base === null) return undefined
  const { recovered } = await replay(options, base, at)
  return recovered.lastZxid === at ? recovered.database : undefined
}

/** Removes every record and snapshot that is newer than `after`, whatever precedes it. */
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
 * Replaces the database on disk with a received one. The order of the steps matters: no crash may
 * bring back an older state with newer records on top. First the records that the leader does not
 * have are removed, then the snapshot appears, then everything older is removed. Log writers must
 * be closed.
 */
export async function installDatabase(
  options: RecoveryOptions,
  database: Database,
  onProgress?: () => void,
): Promise<void> {
  await discardAfter(options, database.lastZxid)
  const file = await writeBase(options, database, onProgress)
  // As in a purge, no interruption may leave an older snapshot whose log is gone.
  await removeSnapshots(options, file)
  await removeLogs(options)
}

/**
 * Removes all data, which leaves the files of an empty member. Logs go first, because logs without
 * a snapshot would prevent a start.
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
