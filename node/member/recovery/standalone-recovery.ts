/**
 * Loads the data of a standalone server at start-up. The server refuses to start if it has lost
 * acknowledged writes or if its tree is wrong, because it has no leader that could repair the data.
 */
import { hex, NO_ZXID, type Zxid } from '../../../lib/wire/ids.ts'
import type { DiskRecords } from '../../storage/metadata/disk-records.ts'
import { LastLogged, readLastLogged } from '../../storage/metadata/last-logged.ts'
import { recordLogLocation } from '../../storage/metadata/log-location.ts'
import { installDatabase } from '../../storage/recovery/install.ts'
import {
  dataDirOf,
  findLostLog,
  isLossAccepted,
  RECOVER_MARKER,
} from '../../storage/recovery/lost-log.ts'
import {
  findLostSnapshots,
  giveUpSnapshots,
  inexactReason,
} from '../../storage/recovery/lost-snapshot.ts'
import type { RecoveredDatabase, RecoveryOptions } from '../../storage/recovery/recovery.ts'
import { setAside } from '../../storage/recovery/set-aside.ts'
import { recoverRightTree, wrongTreeReason } from '../../storage/recovery/wrong-tree.ts'
import { StorageError } from '../../storage/storage-error.ts'
import type { VotersCheck } from './lost-voters.ts'

interface StandaloneRecovery {
  readonly recovered: RecoveredDatabase
  readonly lastLogged: LastLogged
}

/**
 * Loads the data with `recoverRightTree`. Rejects if the data is incomplete or wrong, and the
 * administrator hasn't accepted that. The next start is then refused too.
 */
export async function recoverStandalone(
  records: DiskRecords,
  attempt: () => RecoveryOptions,
  checkVoters: VotersCheck | undefined,
): Promise<StandaloneRecovery> {
  const options = attempt()
  const { disk, dirs, log } = options
  const marker = `${dataDirOf(dirs)}/${RECOVER_MARKER}`
  const isMarked = (await disk.size(marker)) !== undefined
  const isAccepted = await isLossAccepted(options)
  const { committed = NO_ZXID } = records
  const logged = await readLastLogged(options)
  const acknowledged = logged > committed ? logged : committed
  const lostLog = await findLostLog(options, acknowledged)
  if (lostLog !== undefined && !isAccepted) {
    throw new StorageError('lostLog', dirs.logs, undefined, lostLog)
  }
  let recovered = await recoverRightTree(attempt)
  await checkVoters?.(records, recovered.database)
  // `recoverDatabase` returns the zxid -1 if the directory is empty and db.autocreate is false.
  // Treat that as `NO_ZXID`.
  const last = recovered.lastZxid > NO_ZXID ? recovered.lastZxid : NO_ZXID
  const lostSnapshots = await findLostSnapshots(options, last)
  const reached = [lostSnapshots[0]?.zxid, records.holeAfter(last)].reduce<Zxid>(
    (a, b) => (b !== undefined && b > a ? b : a),
    acknowledged,
  )
  if (reached > last) {
    const loss = `writes up to zxid ${hex(reached)} were acknowledged, but the files end at ${hex(last)}`
    if (!isAccepted) throw new StorageError('lostWrites', dirs.logs, undefined, loss)
    log.warn('the loss of the transaction log is accepted', { loss: lostLog ?? loss })
    await giveUpSnapshots(options, lostSnapshots, last)
  }
  const { exactAt, database } = recovered
  if (exactAt !== undefined) {
    const reason = inexactReason(exactAt, last)
    if (!isAccepted) throw new StorageError('lostWrites', dirs.logs, undefined, reason)
    await setAside(options, `${reason}; the loss has been accepted`)
    // Some znodes have these zxids already, so no new write may get one of them.
    database.lastZxid = exactAt
    const snapshot = await installDatabase(options, database)
    recovered = { ...recovered, lastZxid: exactAt, exactAt: undefined, snapshot }
  }
  if (recovered.digestVerdict === 'wrong') {
    const reason = wrongTreeReason(last)
    if (!isMarked) throw new StorageError('wrongTree', dirs.snapshots, undefined, reason)
    await setAside(options, `${reason}; the file recover has accepted it`)
    recovered = { ...recovered, snapshot: await installDatabase(options, database) }
  }
  await records.acceptLoss(last)
  const lastLogged = await LastLogged.open(options, exactAt ?? last)
  await records.forgetVoters()
  await recordLogLocation(options)
  // Remove the file `recover` even if it wasn't needed. If the file stayed, a later start would
  // take it as permission to continue after a new loss of data.
  if (isMarked) {
    await disk.remove(marker)
    await disk.syncDir(dataDirOf(dirs))
  }
  return { recovered, lastLogged }
}
