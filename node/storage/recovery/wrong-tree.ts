/**
 * Deals with files that load without an error, but give a tree that differs from the digest in the
 * last transaction (disk.md "A tree that fails its digest").
 */
import { hex, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { listSnapshots, type SnapshotFile } from '../file-names.ts'
import { StorageError } from '../storage-error.ts'
import {
  loadSnapshot,
  type RecoveredDatabase,
  type RecoveryOptions,
  recoverDatabase,
  replayLog,
} from './recovery.ts'
import { setAside } from './set-aside.ts'

/**
 * How many older snapshots are tried. Each costs a longer replay than the one before, and a purge
 * with the default settings leaves no more than these.
 */
const OLDER_SNAPSHOTS_MAX = 2

export function wrongTreeReason(last: Zxid): string {
  return `the tree at zxid ${hex(last)} differs from the digest that was recorded for it`
}

/**
 * Like `recoverDatabase`, but if the tree fails its digest, goes back to an older snapshot from
 * which the log leads to the right tree. If there is none, the result is the wrong tree, and no
 * file has been changed. `attempt` returns fresh options for each call of `recoverDatabase`.
 */
export async function recoverRightTree(attempt: () => RecoveryOptions): Promise<RecoveredDatabase> {
  const options = attempt()
  const first = await recoverDatabase(options)
  const { digestMismatches, digestVerdict, isMarkedNew, lastZxid, snapshot } = first
  if (digestVerdict !== 'wrong' || snapshot === null) return first
  const snapshots = await listSnapshots(options.disk, options.dirs.snapshots)
  if (!snapshots.some(file => file.zxid < snapshot.zxid)) return first
  // There may be memory for only one tree.
  first.database.tree.discard()
  const right = await findRightSnapshot(options, snapshot, lastZxid)
  if (right !== undefined) {
    await setAside(options, `${wrongTreeReason(lastZxid)}; the member continues from ${right.name}`)
    for (const file of snapshots) if (file.zxid > right.zxid) await options.disk.remove(file.path)
    await options.disk.syncDir(options.dirs.snapshots)
  }
  return { ...(await recoverDatabase(attempt())), digestMismatches, isMarkedNew }
}

async function findRightSnapshot(
  options: RecoveryOptions,
  failed: SnapshotFile,
  last: Zxid,
): Promise<SnapshotFile | undefined> {
  const trial = { ...options, onReplayed: () => undefined }
  let newer = failed
  try {
    for (let tried = 0; tried < OLDER_SNAPSHOTS_MAX; tried++) {
      const base = await loadSnapshot(trial, last, zxid(newer.zxid - 1n))
      if (base === null || base.file === null) return undefined
      const replay = replayLog(trial, base, null).finally(() => base.database.tree.discard())
      const { digestVerdict, lastZxid } = (await replay).recovered
      // A tree that stops short of the last transaction passes its digest too.
      if (lastZxid === last && digestVerdict === 'right') return base.file
      newer = base.file
    }
  } catch (error) {
    // The older files may be damaged or partly purged, which an ordinary start never notices.
    if (!(error instanceof StorageError) || error.kind === 'io') throw error
  }
  return undefined
}
