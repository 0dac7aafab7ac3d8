/**
 * A standalone run on the data of an ensemble member begins a history of its own. Apache continues
 * the zxids of the ensemble, so that the ensemble later mistakes those transactions for its own.
 * Here the run gets a new epoch and a new identity, by which the other members recognise it.
 */
import { epochOf, hex, makeZxid, type Zxid } from '../../lib/wire/ids.ts'
import { type Txn, writeTxn } from '../../lib/wire/records/txn.ts'
import { Writer } from '../../lib/wire/writer.ts'
import { DiskRecords } from '../storage/disk-records.ts'
import { EPOCH_FILES, readEpoch, writeEpoch } from '../storage/epoch-files.ts'
import type { LastLogged } from '../storage/last-logged.ts'
import type { Recovered, RecoveryOptions } from '../storage/recovery.ts'
import { confirmedId } from '../zab/disks/ensemble-id.ts'
import { withTerm } from '../zab/disks/terms.ts'
import { ReplayedTerms } from './replayed-terms.ts'
import { recoverStandalone } from './standalone-recovery.ts'

export interface StandaloneDisk {
  readonly recovered: Recovered
  /** The next transaction follows this zxid. */
  readonly lastProposed: Zxid
  readonly lastLogged?: LastLogged | undefined
  /** Receives the first transaction of a run that begins a history of its own. */
  readonly onFirst?: (txn: Txn) => void
}

/** Opens the disk of a standalone server when the process starts. Rejects with StorageError. */
export async function openStandaloneDisk(
  recovery: RecoveryOptions,
  freshId: () => bigint,
): Promise<StandaloneDisk> {
  const { disk, dirs, log } = recovery
  const dir = dirs.snapshots
  const terms = new ReplayedTerms()
  const records = await DiskRecords.load(disk, dir, log)
  const { recovered, lastLogged } = await recoverStandalone(records, {
    ...recovery,
    onReplayed: (txn, record) => {
      terms.add(record)
      recovery.onReplayed?.(txn, record)
    },
  })
  const { lastZxid } = recovered
  if (records.ensembleId === undefined) return { recovered, lastLogged, lastProposed: lastZxid }
  const accepted = await readEpoch(disk, dir, EPOCH_FILES.accepted).catch(() => undefined)
  const epoch = Math.max(accepted ?? 0, epochOf(lastZxid)) + 1
  const lastProposed = makeZxid(epoch, 0)
  const lineage = terms.lineage(recovered, records.lineage)
  const term = { last: lastProposed, timeMs: 0, checksum: 0 }
  await records.descendFrom({ ...lineage, terms: [...lineage.terms, term] })
  await records.belongTo(confirmedId(freshId()))
  await records.acceptLoss(lastZxid)
  // No member, Apache's included, opens a log that is ahead of the epoch files.
  await writeEpoch(disk, dir, EPOCH_FILES.accepted, epoch)
  await writeEpoch(disk, dir, EPOCH_FILES.current, epoch)
  log.info('the data of an ensemble member continues standalone', { zxid: hex(lastZxid), epoch })
  // The ensemble may use the same epoch. Record the first transaction, which tells the two apart
  // even after a snapshot has replaced it in the log.
  const onFirst = (txn: Txn): void => {
    const writer = new Writer()
    writeTxn(writer, txn)
    const first = { zxid: txn.zxid, bytes: writer.copy() }
    records
      .descendFrom({ ...lineage, terms: withTerm(lineage.terms, lastZxid, first) })
      .catch((error: unknown) =>
        log.warn('the lineage cannot be written', { error: String(error) }),
      )
  }
  return { recovered, lastLogged, lastProposed, onFirst }
}
