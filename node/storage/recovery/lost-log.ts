/**
 * Detects that `dataDir` has been separated from its transaction log. This happens when a container
 * is recreated and only /data is a named volume, or when `dataLogDir` is changed or removed. Apache
 * then serves the last snapshot, or an empty tree if it hasn't taken a snapshot yet.
 *
 * We suspect that if the log's `version-2` folder does not exist, or isn't the folder that the last
 * start used. Log files that are missing from the usual folder are noticed later, after the replay.
 */
import { hex, NO_ZXID, type Zxid } from '../../../lib/wire/ids.ts'
import { type DataDirs, listLogs, listSnapshots } from '../file-names.ts'
import { readLogLocation } from '../metadata/log-location.ts'
import { LOST_LOG_PAGE, StorageError } from '../storage-error.ts'
import { INITIALIZE_MARKER, type RecoveryOptions } from './recovery.ts'
import { newestZxidOnDisk } from './set-aside.ts'

export const RECOVER_MARKER = 'recover'

type Options = Pick<RecoveryOptions, 'createDirs' | 'dirs' | 'disk' | 'log'>

/**
 * Checks whether the transaction log was lost. Returns a description of the loss, or undefined if
 * no transaction is known to be lost. `acknowledged` is the newest acknowledged zxid, according to
 * a file in `dataDir`. Call this before `recoverDatabase()`, because that function creates the
 * log's folder. Rejects with StorageError if `dataLogDir` was removed from zoo.cfg while the log is
 * still in the former `dataLogDir`.
 */
export async function findLostLog(
  options: Options,
  acknowledged: Zxid,
): Promise<string | undefined> {
  const { disk, dirs, log, createDirs = true } = options
  const isSeparate = dirs.logs !== dirs.snapshots
  // The in-memory disk reports no size for a folder, so list it too.
  const exists =
    (await disk.size(dirs.logs)) !== undefined || (await disk.list(dirs.logs)).length > 0
  const former = await readLogLocation(options)
  if (exists && former === dirs.logs) return undefined
  // In the next two cases, `recoverDatabase()` will stop the member from starting anyway, with a
  // more precise message. So don't report a loss here.
  if (!exists && !createDirs) return undefined
  if (isSeparate && (await listLogs(disk, dirs.snapshots)).length > 0) return undefined
  const [snapshot] = await listSnapshots(disk, dirs.snapshots)
  if (snapshot === undefined) return undefined
  const hasLogs = (await listLogs(disk, dirs.logs)).length > 0
  // If no file records where the log was at the last start, suspect a loss only if the log folder
  // is inside `dataDir` and has no log files. That is the result of removing `dataLogDir` from
  // zoo.cfg during an upgrade.
  if (exists && former === undefined && (isSeparate || hasLogs)) return undefined
  if (!isSeparate && !hasLogs && former !== undefined) await refuseAbandoned(options, former)
  const last = await newestZxidOnDisk(disk, dirs)
  if (acknowledged > last) {
    const found = hasLogs
      ? `the transaction log ends at ${hex(last)}`
      : `the newest snapshot ends at ${hex(last)} and the transaction log is missing`
    const isMoved = former !== undefined && former !== dirs.logs
    const change = isMoved ? ` (dataLogDir was ${parentOf(former)} at the last start)` : ''
    return `writes up to zxid ${hex(acknowledged)} were acknowledged, but ${found}${change}`
  }
  // If Apache wrote this directory, no file records the last acknowledged zxid, so we can't prove a
  // loss. A snapshot without a log may simply be a restored backup. But nobody is likely to restore
  // the empty snapshot that a first start writes. So warn if that is the only snapshot.
  if (!exists && snapshot.zxid === NO_ZXID) {
    log.warn('dataDir has been used before, but dataLogDir is new', {
      advice: `Any earlier writes are missing. Keep ${dirs.marker} on a persistent volume (${LOST_LOG_PAGE})`,
    })
  }
  return undefined
}

/**
 * Stops the member from starting if `dataLogDir` was removed from zoo.cfg, but the transaction log
 * is still in that folder. This applies even if the member could get the data from its leader. If
 * the member started, it would begin a second log in `dataDir`. That second log would make the next
 * start fail once someone puts `dataLogDir` back.
 */
async function refuseAbandoned(options: Options, former: string): Promise<void> {
  // If the old folder can't be read any more, treat the transaction log in it as lost.
  const logs = await listLogs(options.disk, former).catch(() => [])
  if (logs.length === 0 || (await isLossAccepted(options))) return
  const what = `dataLogDir was ${parentOf(former)} at the last start, and the transaction log is missing from dataDir`
  throw new StorageError('abandonedLog', options.dirs.logs, undefined, what)
}

/**
 * Checks whether an administrator has accepted the loss of the log, by creating the file `recover`
 * or `initialize`.
 */
export async function isLossAccepted({ disk, dirs }: Options): Promise<boolean> {
  const markers = [`${dataDirOf(dirs)}/${RECOVER_MARKER}`, `${dirs.marker}/${INITIALIZE_MARKER}`]
  for (const marker of markers) if ((await disk.size(marker)) !== undefined) return true
  return false
}

export function dataDirOf({ snapshots }: DataDirs): string {
  return parentOf(snapshots)
}

function parentOf(folder: string): string {
  return folder.slice(0, folder.lastIndexOf('/'))
}
