/**
 * Truncates the history after a zxid, as a leader demands with TRUNC (disk.md "Truncation").
 * Apache's implementation can lose or resurrect transactions, so this one differs from it:
 * - Before changing anything, it checks that the files can reproduce the state at exactly the
 *   target zxid.
 * - It also removes snapshots that contain newer transactions (ZOOKEEPER-4837).
 * - It removes the newest files first, and makes every step durable.
 */

import { hex, type Zxid } from '../../../lib/wire/ids.ts'
import type { Database } from '../../tree/database.ts'
import { listLogs, listSnapshots } from '../file-names.ts'
import { LOG_HEADER_BYTES } from '../log/txn-log.ts'
import { checkSnapshot } from '../snapshots/snapshot.ts'
import { looksLikeSnapshot } from '../snapshots/snapshot-format.ts'
import { StorageError } from '../storage-error.ts'
import {
  type LogPosition,
  loadSnapshot,
  newestZxidInSnapshot,
  type RecoveredDatabase,
  type RecoveryOptions,
  replayLog,
} from './recovery.ts'

/**
 * Truncates log and snapshots after `target` and returns the database as it was then. Log and
 * snapshot writers must be closed. Rejects with StorageError `truncate` if the files do not lead to
 * exactly `target`. In that case nothing was changed, and the member needs a SNAP from the leader.
 * Rejects with `io` when a disk operation fails: the member must stop, and may try again after a
 * restart. `beforeCut` runs after the checks have passed, and before any file is cut.
 */
export async function truncateHistory(
  options: RecoveryOptions,
  target: Zxid,
  beforeCut: () => Promise<void> = () => Promise.resolve(),
): Promise<RecoveredDatabase> {
  const { dirs } = options
  const base = await loadSnapshot(options, target)
  if (base === null) throw refused(dirs.snapshots, target, 'there is no snapshot before it')
  const { recovered, cut } = await replayLog(options, base, target)
  if (recovered.lastZxid !== target) {
    throw refused(dirs.logs, target, `the files lead to ${hex(recovered.lastZxid)}`)
  }
  await beforeCut()
  await removeSnapshotsAfter(options, target)
  if (cut !== null) await cutLogs(options, cut)
  return recovered
}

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
  const { database, digestVerdict, lastZxid } = recovered
  return lastZxid === at && digestVerdict !== 'wrong' ? database : undefined
}

/** Removes the snapshots that may contain changes from transactions newer than `target`. */
export async function removeSnapshotsAfter(options: RecoveryOptions, target: Zxid): Promise<void> {
  const { disk, dirs, compression } = options
  let removed = false
  for (const file of await listSnapshots(disk, dirs.snapshots)) {
    if (file.zxid <= target) {
      if (!(await looksLikeSnapshot(disk, file))) continue
      const trailer = await checkSnapshot(disk, compression, file).catch(() => null)
      // A damaged snapshot is never loaded, so it needn't be removed. The snapshots are listed
      // newest first. Stop at the first intact one that has no change after `target`, because the
      // older ones can't have such a change either.
      if (trailer === null) continue
      if (newestZxidInSnapshot(file, trailer) <= target) break
    }
    await disk.remove(file.path)
    removed = true
  }
  if (removed) await disk.syncDir(dirs.snapshots)
}

/** Cuts off the log from `cut`, which is the position of the first record to remove. */
export async function cutLogs(options: RecoveryOptions, cut: LogPosition): Promise<void> {
  const { disk, dirs } = options
  const whole = cut.offset <= LOG_HEADER_BYTES
  let removed = false
  for (const file of (await listLogs(disk, dirs.logs)).reverse()) {
    if (file.path === cut.path && !whole) break
    await disk.remove(file.path)
    removed = true
    if (file.path === cut.path) break
  }
  if (removed) await disk.syncDir(dirs.logs)
  if (!whole) await disk.truncate(cut.path, cut.offset)
}

function refused(file: string, target: Zxid, reason: string): StorageError {
  return new StorageError('truncate', file, undefined, `cannot cut at ${hex(target)}, ${reason}`)
}
