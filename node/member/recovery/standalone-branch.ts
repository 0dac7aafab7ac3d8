/**
 * When a standalone server runs on the data of an ensemble member, it begins a separate history. An
 * Apache server continues with the ensemble's zxids in that case, so the ensemble later mistakes
 * the standalone transactions for its own. We give the standalone run a new epoch and a new
 * ensemble id, so that the other members can recognise its history as different.
 */
import { epochOf, hex, makeZxid, type Zxid } from '../../../lib/wire/ids.ts'
import { type Txn, writeTxn } from '../../../lib/wire/records/txn.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { DiskRecords } from '../../storage/metadata/disk-records.ts'
import { EPOCH_FILES, readEpoch, writeEpoch } from '../../storage/metadata/epoch-files.ts'
import type { LastLogged } from '../../storage/metadata/last-logged.ts'
import type { RecoveredDatabase, RecoveryOptions } from '../../storage/recovery/recovery.ts'
import { confirmedEnsembleId } from '../../zab/disks/ensemble-id.ts'
import { withNewTerm } from '../../zab/disks/terms.ts'
import type { VotersCheck } from './lost-voters.ts'
import { ReplayedTerms } from './replayed-terms.ts'
import { recoverStandalone } from './standalone-recovery.ts'

export interface StandaloneDisk {
  readonly recovered: RecoveredDatabase
  /** The zxid that comes just before the first transaction that this server will propose. */
  readonly lastProposed: Zxid
  readonly lastLogged: LastLogged
  readonly records: DiskRecords
  /**
   * Call this function with the first new transaction. It is defined only if a standalone server
   * starts a separate history on the data of an ensemble member.
   */
  readonly onFirst?: ((txn: Txn) => void) | undefined
}

/** Opens the disk of a standalone server when the process starts. Rejects with StorageError. */
export async function openStandaloneDisk(
  recovery: RecoveryOptions,
  freshId: () => bigint,
  checkVoters?: VotersCheck,
): Promise<StandaloneDisk> {
  const { disk, dirs, log } = recovery
  const dir = dirs.snapshots
  let terms = new ReplayedTerms()
  const records = await DiskRecords.load(disk, dir, log)
  const attempt = (): RecoveryOptions => {
    terms = new ReplayedTerms()
    const onReplayed: RecoveryOptions['onReplayed'] = (txn, record) => {
      terms.add(record)
      recovery.onReplayed?.(txn, record)
    }
    return { ...recovery, onReplayed }
  }
  const { recovered, lastLogged } = await recoverStandalone(records, attempt, checkVoters)
  const { lastZxid } = recovered
  if (records.ensembleId === undefined)
    return { recovered, lastLogged, records, lastProposed: lastZxid }
  const accepted = await readEpoch(disk, dir, EPOCH_FILES.accepted).catch(() => undefined)
  const epoch = Math.max(accepted ?? 0, epochOf(lastZxid)) + 1
  const lastProposed = makeZxid(epoch, 0)
  const lineage = terms.lineage(recovered, records.lineage)
  const term = { last: lastProposed, timeMs: 0 }
  await records.descendFrom({ ...lineage, terms: [...lineage.terms, term] })
  await records.belongTo(confirmedEnsembleId(freshId()))
  // Update the epoch files, because both zkcluster and Apache refuse to start if the transaction
  // log has a later epoch than these files record.
  await writeEpoch(disk, dir, EPOCH_FILES.accepted, epoch)
  await writeEpoch(disk, dir, EPOCH_FILES.current, epoch)
  log.info('the data of an ensemble member continues standalone', { zxid: hex(lastZxid), epoch })
  // The ensemble may later begin an epoch with the same number as ours. To tell the two epochs
  // apart, we need their first transactions. So record ours in the file `lineage`, which lists the
  // recent epochs. The record stays there even after the transaction has been purged from the log.
  const onFirst = (txn: Txn): void => {
    const writer = new Writer()
    writeTxn(writer, txn)
    const first = { zxid: txn.zxid, bytes: writer.copy() }
    records
      .descendFrom({ ...lineage, terms: withNewTerm(lineage.terms, lastZxid, first) })
      .catch((error: unknown) =>
        log.warn('the lineage cannot be written', { error: String(error) }),
      )
  }
  return { recovered, lastLogged, records, lastProposed, onFirst }
}
