/**
 * Loads the data of an ensemble member. Damage and gaps don't keep the member from starting,
 * because other voters have the same data. The member starts with the transactions that precede the
 * damage. If it can't load a snapshot from before the damage, it starts without data. In both
 * cases, it first saves a copy of all its files. Its disk then counts as incomplete until a leader
 * has sent the missing transactions.
 */
import { hex, NO_ZXID, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { listLogs, listSnapshots } from '../file-names.ts'
import type { DiskRecords } from '../metadata/disk-records.ts'
import { forgetHole } from '../metadata/hole.ts'
import { recordLogLocation } from '../metadata/log-location.ts'
import { checkSnapshot } from '../snapshots/snapshot.ts'
import { StorageError } from '../storage-error.ts'
import { discardAll } from './discard.ts'
import { findLostLog } from './lost-log.ts'
import {
  findLostSnapshots,
  giveUpSnapshots,
  inexactReason,
  lostSnapshotReason,
} from './lost-snapshot.ts'
import { loadSnapshot, type RecoveredDatabase, type RecoveryOptions } from './recovery.ts'
import { setAside } from './set-aside.ts'
import { cutLogs, removeSnapshotsAfter } from './truncate.ts'
import { recoverRightTree } from './wrong-tree.ts'

/**
 * Calls `recoverRightTree`. If that fails because of damaged files, repairs them and tries again.
 * `attempt` returns fresh options for each try. Rejects if transactions are lost and no other voter
 * can send them, or if a copy of the damaged data can't be saved.
 */
export async function recoverMember(
  attempt: () => RecoveryOptions,
  records: DiskRecords,
): Promise<RecoveredDatabase> {
  const freshOptions = (): RecoveryOptions => ({ ...attempt(), servedZxid: records.committed })
  for (;;) {
    const options = freshOptions()
    const { disk, dirs } = options
    await recordLostLog(options, records)
    try {
      const recovered = await recoverRightTree(freshOptions)
      if (!records.isIncomplete) await forgetHole(disk, dirs.snapshots)
      await records.compareWith(recovered.lastZxid)
      await recordLostSnapshots(options, records, recovered.lastZxid)
      const { exactAt, lastZxid } = recovered
      if (exactAt !== undefined) await records.lose(inexactReason(exactAt, lastZxid), exactAt)
      await recordLogLocation(options)
      return { ...recovered, holeUpTo: records.holeAfter(recovered.lastZxid) }
    } catch (error) {
      if (!(error instanceof StorageError && (await repair(options, records, error)))) throw error
    }
  }
}

/**
 * If the transaction log is lost, records the loss in the file `hole` (see `hole.ts`). The member
 * then votes only for a leader that has the lost writes.
 */
async function recordLostLog(options: RecoveryOptions, records: DiskRecords): Promise<void> {
  const { committed = NO_ZXID } = records
  const loss = await findLostLog(options, committed)
  if (loss !== undefined) await records.lose(`${loss}: ${options.dirs.logs}`, committed)
}

async function recordLostSnapshots(
  options: RecoveryOptions,
  records: DiskRecords,
  last: Zxid,
): Promise<void> {
  const lost = await findLostSnapshots(options, last)
  if (lost[0] !== undefined) await records.lose(lostSnapshotReason(lost[0], last), lost[0].zxid)
  await giveUpSnapshots(options, lost, last)
}

/** Tries to repair the files after a failed recovery. Returns false if it has changed nothing. */
async function repair(
  options: RecoveryOptions,
  records: DiskRecords,
  damage: StorageError,
): Promise<boolean> {
  const { disk, dirs, hasOthers = false } = options
  const { after, kind } = damage
  if (after === undefined) {
    if (!hasOthers || kind !== 'missing' || !(await areSnapshotsDamaged(options))) return false
    await startOver(options, records, damage)
    return true
  }
  const isHole = !(await mayBeTorn(options, records, damage, after))
  if (isHole && !hasOthers) return false
  if ((await loadSnapshot(options, after).catch(() => null)) === null) {
    if (!hasOthers || (await listSnapshots(disk, dirs.snapshots)).length === 0) return false
    await startOver(options, records, damage)
    return true
  }
  const reason = `${damage.message}; the member continues from ${hex(after)}`
  await giveUp(options, records, reason, isHole ? zxid(after + 1n) : undefined)
  await removeSnapshotsAfter(options, after)
  await cutLogs(options, { path: damage.file, offset: damage.offset ?? 0 })
  return true
}

async function startOver(
  options: RecoveryOptions,
  records: DiskRecords,
  damage: StorageError,
): Promise<void> {
  await giveUp(options, records, `${damage.message}; the member continues without data`, NO_ZXID)
  await discardAll(options)
}

/**
 * Saves a copy of the damaged data, and records that transactions were lost. `lostFrom` is the
 * first zxid that is certainly lost. It is undefined if the damage may be just an incomplete last
 * write.
 */
async function giveUp(
  options: RecoveryOptions,
  records: DiskRecords,
  reason: string,
  lostFrom: Zxid | undefined,
): Promise<void> {
  const { disk, dirs } = options
  await setAside(options, reason)
  let upTo = NO_ZXID
  if (lostFrom !== undefined) {
    // Find out how far the history reached before the loss. Use the last committed zxid if it is
    // recorded on disk. A data directory written by Apache has no such record, so use the zxids in
    // the file names instead.
    const files = [
      ...(await listLogs(disk, dirs.logs)),
      ...(await listSnapshots(disk, dirs.snapshots)),
    ]
    const known =
      records.committed === undefined ? files.map(file => file.zxid) : [records.committed]
    upTo = known.reduce((a, b) => (a > b ? a : b), lostFrom)
  }
  await records.lose(reason, upTo > NO_ZXID ? upTo : undefined)
}

/**
 * Checks whether snapshots exist and all of them are corrupt. A snapshot isn't corrupt if loading
 * it failed for another reason, such as a lack of memory. Such a failure would occur on every
 * member, so fetching the data from another member wouldn't help.
 */
async function areSnapshotsDamaged({ disk, dirs, compression }: RecoveryOptions): Promise<boolean> {
  const files = await listSnapshots(disk, dirs.snapshots)
  for (const file of files) {
    if ((await checkSnapshot(disk, compression, file).catch(() => null)) !== null) return false
  }
  return files.length > 0
}

/**
 * Whether the damage may be just the last write, which a power loss interrupted before it was
 * acknowledged.
 */
async function mayBeTorn(
  { disk, dirs }: RecoveryOptions,
  { committed }: DiskRecords,
  { kind, file }: StorageError,
  after: Zxid,
): Promise<boolean> {
  if (kind !== 'corrupt' || (committed !== undefined && committed > after)) return false
  return (await listLogs(disk, dirs.logs)).at(-1)?.path === file
}
