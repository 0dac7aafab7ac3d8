/** Replaces the history on disk with a database that a leader has sent, or that was restored. */
import type { Database } from '../../tree/database.ts'
import type { SnapshotFile } from '../file-names.ts'
import { RECEIVED_PREFIX, useReceived } from './received-snapshot.ts'
import { type RecoveryOptions, writeFirstSnapshot } from './recovery.ts'

/** A crash leaves the old files or the new snapshot. The log writer must be closed. */
export async function installDatabase(
  options: RecoveryOptions,
  database: Database,
  onProgress?: () => void,
): Promise<SnapshotFile> {
  const file = await writeFirstSnapshot(options, database, { prefix: RECEIVED_PREFIX, onProgress })
  await useReceived(options, file.name)
  return file
}
