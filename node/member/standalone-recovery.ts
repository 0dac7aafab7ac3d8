/** A standalone server has no leader to send it a lost log, so it does not start without one. */
import { NO_ZXID } from '../../lib/wire/ids.ts'
import type { DiskRecords } from '../storage/disk-records.ts'
import { LastLogged, readLastLogged } from '../storage/last-logged.ts'
import { findLostLog } from '../storage/lost-log.ts'
import {
  INITIALIZE_MARKER,
  type Recovered,
  type RecoveryOptions,
  recover,
} from '../storage/recovery.ts'
import { StorageError } from '../storage/storage-error.ts'
import { RECOVER_MARKER } from './recovery-marker.ts'

interface StandaloneRecovery {
  readonly recovered: Recovered
  /** Undefined if the log shares its folder with the snapshots, and so cannot be lost alone. */
  readonly lastLogged: LastLogged | undefined
}

/** Like `recover`. A refusal leaves the disk unchanged, so that the next start refuses too. */
export async function recoverStandalone(
  { committed = NO_ZXID }: DiskRecords,
  options: RecoveryOptions,
): Promise<StandaloneRecovery> {
  const { disk, dirs, log } = options
  if (dirs.logs === dirs.snapshots) {
    return { recovered: await recover(options), lastLogged: undefined }
  }
  const dataDir = dirs.snapshots.slice(0, dirs.snapshots.lastIndexOf('/'))
  const marker = `${dataDir}/${RECOVER_MARKER}`
  const hasMarker = (await disk.size(marker)) !== undefined
  const logged = await readLastLogged(options)
  const loss = await findLostLog(options, logged > committed ? logged : committed)
  if (loss !== undefined) {
    const isMarkedNew = (await disk.size(`${dirs.marker}/${INITIALIZE_MARKER}`)) !== undefined
    if (!hasMarker && !isMarkedNew) throw new StorageError('lostLog', dirs.logs, undefined, loss)
    log.warn('the loss of the transaction log is accepted', { loss })
  }
  const recovered = await recover(options)
  const lastLogged = await LastLogged.open(options, recovered.lastZxid)
  // Even if it was not needed, the marker must not stay behind to accept a later loss.
  if (hasMarker) {
    await disk.remove(marker)
    await disk.syncDir(dataDir)
  }
  return { recovered, lastLogged }
}
