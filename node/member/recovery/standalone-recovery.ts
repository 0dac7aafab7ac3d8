/**
 * Loads the data of a standalone server at start-up. The server refuses to start if its transaction
 * log is lost, because it has no leader that could send it the missing transactions.
 */
import { hex, NO_ZXID } from '../../../lib/wire/ids.ts'
import type { DiskRecords } from '../../storage/metadata/disk-records.ts'
import { LastLogged, readLastLogged } from '../../storage/metadata/last-logged.ts'
import { recordLogLocation } from '../../storage/metadata/log-location.ts'
import {
  dataDirOf,
  findLostLog,
  isLossAccepted,
  RECOVER_MARKER,
} from '../../storage/recovery/lost-log.ts'
import {
  type RecoveredDatabase,
  type RecoveryOptions,
  recoverDatabase,
} from '../../storage/recovery/recovery.ts'
import { LOST_LOG_PAGE, StorageError } from '../../storage/storage-error.ts'

interface StandaloneRecovery {
  readonly recovered: RecoveredDatabase
  readonly lastLogged: LastLogged
}

/**
 * Loads the data with `recoverDatabase`, after checking that the transaction log isn't lost. If the
 * log is lost and the administrator hasn't accepted that, this function rejects. It then leaves the
 * disk unchanged, so that the next start is refused too.
 */
export async function recoverStandalone(
  { committed = NO_ZXID }: DiskRecords,
  options: RecoveryOptions,
): Promise<StandaloneRecovery> {
  const { disk, dirs, log } = options
  const logged = await readLastLogged(options)
  const acknowledged = logged > committed ? logged : committed
  const loss = await findLostLog(options, acknowledged)
  if (loss !== undefined) {
    if (!(await isLossAccepted(options)))
      throw new StorageError('lostLog', dirs.logs, undefined, loss)
    log.warn('the loss of the transaction log is accepted', { loss })
  }
  const recovered = await recoverDatabase(options)
  // `recoverDatabase` returns the zxid -1 if the directory is empty and db.autocreate is false.
  // Treat that as `NO_ZXID`.
  const last = recovered.lastZxid > NO_ZXID ? recovered.lastZxid : NO_ZXID
  if (loss === undefined && acknowledged > last) {
    log.warn('acknowledged writes are dropped, because the transaction log no longer has them', {
      acknowledged: hex(acknowledged),
      continuesFrom: hex(last),
      advice: `Unless you went back to a snapshot on purpose, stop the server now (${LOST_LOG_PAGE})`,
    })
  }
  const lastLogged = await LastLogged.open(options, last)
  await recordLogLocation(options)
  // Remove the file `recover` even if it wasn't needed. If the file stayed, a later start would
  // take it as permission to continue after a new loss of data.
  const marker = `${dataDirOf(dirs)}/${RECOVER_MARKER}`
  if ((await disk.size(marker)) !== undefined) {
    await disk.remove(marker)
    await disk.syncDir(dataDirOf(dirs))
  }
  return { recovered, lastLogged }
}
