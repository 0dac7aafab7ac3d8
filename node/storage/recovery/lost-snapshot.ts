/**
 * Detects that a start has fallen back to an older snapshot, and that the log doesn't make up for
 * the newer one. In Apache's data and in restored data, no other file shows that loss.
 */
import { counterOf, hex, type Zxid } from '../../../lib/wire/ids.ts'
import { listSnapshots, type SnapshotFile } from '../file-names.ts'
import { looksLikeSnapshot } from '../snapshots/snapshot-format.ts'
import type { RecoveryOptions } from './recovery.ts'
import { setAside } from './set-aside.ts'

/**
 * Returns the snapshots whose names prove that the history went beyond `last`, newest first. A file
 * that was cut off proves nothing, because an Apache follower leaves one if it is killed while it
 * stores its leader's tree.
 */
export async function findLostSnapshots(
  { disk, dirs }: RecoveryOptions,
  last: Zxid,
): Promise<readonly SnapshotFile[]> {
  const found: SnapshotFile[] = []
  for (const file of await listSnapshots(disk, dirs.snapshots)) {
    // Apache may name a snapshot after the beginning of an epoch that has no transactions.
    const isBeyond = file.zxid > last && counterOf(file.zxid) !== 0
    if (isBeyond && (await looksLikeSnapshot(disk, file))) found.push(file)
  }
  return found
}

export function lostSnapshotReason({ name }: SnapshotFile, last: Zxid): string {
  return `${name} does not load, and the other files end at ${hex(last)}`
}

/** See `RecoveredDatabase.exactAt`. */
export function inexactReason(exactAt: Zxid, last: Zxid): string {
  return `the snapshot has parts of the writes up to zxid ${hex(exactAt)}, but the log ends at ${hex(last)}`
}

/** Moves the snapshots away, once their loss is recorded elsewhere or has been accepted. */
export async function giveUpSnapshots(
  options: RecoveryOptions,
  lost: readonly SnapshotFile[],
  last: Zxid,
): Promise<void> {
  if (lost[0] === undefined) return
  await setAside(options, lostSnapshotReason(lost[0], last))
  for (const { path } of lost) await options.disk.remove(path)
  await options.disk.syncDir(options.dirs.snapshots)
}
