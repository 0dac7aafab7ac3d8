/**
 * Closes the sessions that are stored in a restored backup or a copied data directory. Their
 * clients belong to the original ensemble, or have seen writes that the backup lacks. If its
 * session survived, such a client would continue as if it still held its locks. So the first leader
 * closes them all. All sessions are also closed after a recovery that may have dropped writes.
 */
import { epochOf, type SessionId } from '../../lib/wire/ids.ts'
import type { Pipeline } from '../pipeline/pipeline.ts'
import { proposeCloseSession } from '../pipeline/prepare.ts'
import type { Disk } from '../storage/disk.ts'
import { readEpoch } from '../storage/epoch-files.ts'
import type { Database } from '../tree/database.ts'

/**
 * The file with the epoch after which a restored ensemble begins. It lies next to the epoch files,
 * and has their format. The file has no effect once the disk holds a later transaction, so it is
 * never removed.
 */
export const RESTORED_EPOCH_FILE = 'restoredEpoch'

/** Reads which sessions must be closed, when the process starts. Rejects with StorageError. */
export async function readRestoredSessions(
  disk: Disk,
  dir: string,
  { lastZxid, sessions }: Database,
): Promise<readonly SessionId[]> {
  const epoch = await readEpoch(disk, dir, RESTORED_EPOCH_FILE)
  return epoch !== undefined && epochOf(lastZxid) <= epoch ? [...sessions.keys()] : []
}

/**
 * Closes the restored sessions, unless an earlier leader has done so. A leader calls this before it
 * reads any request.
 */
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
