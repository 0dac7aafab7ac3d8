/**
 * The sessions in a backup or a copy. Their clients belong to the original, or have seen writes
 * that the backup lacks. With its session, such a client would go on as if it still held its
 * locks. So the first leader closes them all. A recovery that may drop writes does the same.
 */
import { epochOf, type SessionId } from '../../lib/wire/ids.ts'
import type { Pipeline } from '../pipeline/pipeline.ts'
import { proposeCloseSession } from '../pipeline/prepare.ts'
import type { Disk } from '../storage/disk.ts'
import { readEpoch } from '../storage/epoch-files.ts'
import type { Database } from '../tree/database.ts'

/**
 * Beside the epochs, and in their format: the restored ensemble begins after this epoch. The file
 * has no effect once the disk holds a later transaction, so it is never removed.
 */
export const RESTORED_EPOCH_FILE = 'restoredEpoch'

/** At the start of the process. Rejects with StorageError. */
export async function readRestoredSessions(
  disk: Disk,
  dir: string,
  { lastZxid, sessions }: Database,
): Promise<readonly SessionId[]> {
  const epoch = await readEpoch(disk, dir, RESTORED_EPOCH_FILE)
  return epoch !== undefined && epochOf(lastZxid) <= epoch ? [...sessions.keys()] : []
}

/** For a leader, before it reads a request. An earlier leader may have closed them already. */
export function closeRestoredSessions(
  pipeline: Pipeline,
  restored: readonly SessionId[] = [...pipeline.database.sessions.keys()],
): void {
  const open = restored.filter(id => pipeline.database.sessions.has(id))
  if (open.length === 0) return
  pipeline.ports.log.info('closing the sessions of restored data', { sessions: open.length })
  pipeline.turn(() => {
    for (const id of open) proposeCloseSession(pipeline, id)
  })
}
