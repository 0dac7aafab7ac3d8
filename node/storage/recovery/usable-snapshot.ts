/** Finds out whether a start would get all transactions back, without building a second tree. */
import { NO_ZXID, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { listSnapshots, type SnapshotFile } from '../file-names.ts'
import { scanLogs } from '../log/txn-log.ts'
import { checkSnapshot } from '../snapshots/snapshot.ts'
import { StorageError } from '../storage-error.ts'
import { canFollowZxid, type RecoveryOptions } from './recovery.ts'

type Options = Pick<RecoveryOptions, 'compression' | 'dirs' | 'disk' | 'trustEmptySnapshot'>

export interface ExpectedHistory {
  /** The newest durable zxid. It may rise while the files are being read. */
  readonly acknowledged: () => Zxid
  /**
   * The last zxid of each recent epoch. The first zxid of an epoch can follow any earlier zxid, so
   * the logs alone don't show that the end of an epoch is missing.
   */
  readonly epochEnds: () => readonly Zxid[]
}

/**
 * Returns the snapshot that a start would load, if the logs lead from it to the last acknowledged
 * transaction. Returns null if a start needs no snapshot for that, and undefined if it would lose
 * transactions. The snapshot at the path `intact` isn't read. Rejects if a file can't be read.
 */
export async function findUsableSnapshot(
  options: Options,
  history: ExpectedHistory,
  intact: string | undefined,
): Promise<SnapshotFile | null | undefined> {
  const { disk, dirs, compression } = options
  const snapshots = await listSnapshots(disk, dirs.snapshots)
  for (const file of snapshots) {
    const isIntact =
      file.path === intact || (await unlessDamaged(checkSnapshot(disk, compression, file)))
    if (isIntact === undefined) continue
    return (await logsContinue(options, history, file.zxid)) ? file : undefined
  }
  if (snapshots.length > 0 || !options.trustEmptySnapshot) return undefined
  return (await logsContinue(options, history, NO_ZXID)) ? null : undefined
}

async function logsContinue(
  { disk, dirs }: Options,
  { acknowledged, epochEnds }: ExpectedHistory,
  after: Zxid,
): Promise<boolean> {
  const upTo = acknowledged()
  // A snapshot that is newer than this member's history belongs to another history.
  if (after >= upTo) return after === upTo
  const ends = epochEnds()
  let last = after
  const visit = ({ zxid: next }: { readonly zxid: Zxid }): boolean => {
    if (next <= last) return true
    const skipsEnd = next !== last + 1n && ends.some(end => last < end && end < next)
    if (skipsEnd || !canFollowZxid(last, next)) return false
    last = next
    return last < upTo
  }
  await unlessDamaged(scanLogs({ disk, dir: dirs.logs, from: zxid(after + 1n), visit }))
  return last === upTo
}

function unlessDamaged<T>(reading: Promise<T>): Promise<T | undefined> {
  return reading.catch((error: unknown) => {
    if (error instanceof StorageError && error.kind !== 'io') return undefined
    throw error
  })
}
