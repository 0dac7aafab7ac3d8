/**
 * Detects that the volume of `dataLogDir` was replaced while `dataDir` survived. This happens when
 * a container is recreated and only /data is a named volume. Apache then serves the last snapshot,
 * which for a young server is an empty tree.
 *
 * The sign is that the log's `version-2` folder does not exist. Missing log files are not enough,
 * because administrators delete those on purpose to go back to a snapshot.
 */
import { hex, NO_ZXID, type Zxid } from '../../lib/wire/ids.ts'
import { listLogs, listSnapshots } from './file-names.ts'
import type { RecoveryOptions } from './recovery.ts'
import { LOST_LOG_PAGE } from './storage-error.ts'

/**
 * Describes the loss, or returns undefined if no transaction is known to be lost. `acknowledged`
 * comes from a record in `dataDir`. Call this before `recover`, which creates the folder.
 */
export async function findLostLog(
  { disk, dirs, log, createDirs = true }: RecoveryOptions,
  acknowledged: Zxid,
): Promise<string | undefined> {
  if (dirs.logs === dirs.snapshots) return undefined
  // A disk in memory has no size for a folder.
  const exists =
    (await disk.size(dirs.logs)) !== undefined || (await disk.list(dirs.logs)).length > 0
  if (exists) return undefined
  // `recover` refuses these two cases with a more precise message.
  if (!createDirs || (await listLogs(disk, dirs.snapshots)).length > 0) return undefined
  const [snapshot] = await listSnapshots(disk, dirs.snapshots)
  if (snapshot === undefined) return undefined
  if (acknowledged > snapshot.zxid) {
    return (
      `writes up to zxid ${hex(acknowledged)} were acknowledged, but the newest snapshot ends at ` +
      `${hex(snapshot.zxid)} and the transaction log is missing`
    )
  }
  // Apache keeps no record of its writes, but an empty snapshot is hardly a restored backup.
  if (snapshot.zxid === NO_ZXID) {
    log.warn('dataDir has been used before, but dataLogDir is new', {
      advice: `Any earlier writes are missing. Keep ${dirs.marker} on a persistent volume (${LOST_LOG_PAGE})`,
    })
  }
  return undefined
}
