/** What consensus needs to know about the disk of an ensemble member. */
import { pooledCopyOf } from '../../../lib/wire/byte-pool.ts'
import type { Lineage } from '../../../lib/wire/disk-report.ts'
import { hex, type SessionId, zxid } from '../../../lib/wire/ids.ts'
import { DiskRecords } from '../../storage/metadata/disk-records.ts'
import { type Epochs, loadEpochs } from '../../storage/metadata/epoch-files.ts'
import { recoverMember } from '../../storage/recovery/recover-member.ts'
import type { RecoveredDatabase, RecoveryOptions } from '../../storage/recovery/recovery.ts'
import { wrongTreeReason } from '../../storage/recovery/wrong-tree.ts'
import { wrongTreeAdvice } from '../../storage/storage-error.ts'
import type { DurableState } from '../../zab/inputs.ts'
import type { VotersCheck } from './lost-voters.ts'
import { RecentEntries, type RecentEntryLimits } from './recent-entries.ts'
import { ReplayedTerms } from './replayed-terms.ts'
import { readRestoredSessions } from './restored-sessions.ts'

export interface MemberDisk {
  readonly recovered: RecoveredDatabase
  readonly recent: RecentEntries
  readonly lineage: Lineage
  readonly epochs: Epochs
  readonly records: DiskRecords
  readonly restoredSessions: readonly SessionId[]
}

/** Opens the member's disk when the process starts. Rejects with StorageError. */
export async function openMemberDisk(
  recovery: RecoveryOptions,
  recentMax: RecentEntryLimits,
  checkVoters?: VotersCheck,
): Promise<MemberDisk> {
  const { disk, dirs, log } = recovery
  const records = await DiskRecords.load(disk, dirs.snapshots, log)
  const { recovered, recent, lineage } = await recoverWithRecentEntries(
    recovery,
    records,
    recentMax,
  )
  await checkVoters?.(records, recovered.database)
  if (recovered.isMarkedNew && records.isIncomplete) {
    log.warn('the file initialize accepts the loss of transactions: this member votes', {
      zxid: hex(recovered.lastZxid),
    })
    await records.acceptLoss(recovered.lastZxid)
  }
  const epochs = await loadEpochs(disk, dirs.snapshots, zxid(recovered.database.lastZxid), log)
  const restoredSessions = await readRestoredSessions(disk, dirs.snapshots, recovered.database)
  return { recovered, recent, lineage, epochs, records, restoredSessions }
}

export function durableStateOf({
  recovered,
  recent,
  lineage,
  epochs,
  records,
}: MemberDisk): DurableState {
  return {
    lastLogged: recovered.lastZxid,
    delivered: recovered.database.lastZxid,
    acceptedEpoch: epochs.accepted,
    currentEpoch: epochs.current,
    ensembleId: records.ensembleId,
    committed: records.committed,
    isIncomplete: records.isIncomplete,
    holeUpTo: recovered.holeUpTo,
    isTreeWrong: recovered.digestVerdict === 'wrong',
    lineage,
    recent: recent.of(recovered),
  }
}

/** Recovers the database from disk, and also returns the newest log entries that were replayed. */
export async function recoverWithRecentEntries(
  recovery: RecoveryOptions,
  records: DiskRecords,
  recentMax: RecentEntryLimits,
): Promise<Pick<MemberDisk, 'recovered' | 'recent' | 'lineage'>> {
  let recent = new RecentEntries(recentMax)
  let terms = new ReplayedTerms()
  const attempt = (): RecoveryOptions => {
    terms = new ReplayedTerms()
    recent = new RecentEntries(recentMax)
    const onReplayed: RecoveryOptions['onReplayed'] = (txn, record) => {
      recent.add(txn.zxid, pooledCopyOf(record.bytes, record.start, record.end))
      terms.add(record)
      recovery.onReplayed?.(txn, record)
    }
    return { ...recovery, onReplayed }
  }
  const recovered = await recoverMember(attempt, records)
  if (recovered.digestVerdict === 'wrong') {
    recovery.log.error(
      'the tree fails its digest: this member waits for a snapshot from a leader',
      {
        reason: wrongTreeReason(recovered.lastZxid),
        advice: `If no other member has the data: ${wrongTreeAdvice('with `zk recover`')}`,
      },
    )
  }
  return { recovered, recent, lineage: terms.lineage(recovered, records.lineage) }
}
