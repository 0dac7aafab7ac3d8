/**
 * Closes the sessions that are stored in a restored backup or a copied data directory. The clients
 * of these sessions either use the original ensemble, or have seen writes that the backup lacks. If
 * the sessions survived, those clients would act as if they still held their locks. So the first
 * leader after the restore closes all of these sessions. A leader also closes all sessions after a
 * recovery that may have dropped writes.
 */
import { epochOf, type SessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { Pipeline } from '../../pipeline/pipeline.ts'
import { proposeCloseSession } from '../../pipeline/writes/prepare.ts'
import type { Disk } from '../../storage/disk.ts'
import { readEpoch } from '../../storage/metadata/epoch-files.ts'
import type { Database } from '../../tree/database.ts'

/**
 * The name of the file that marks a data directory as restored. It holds an epoch, and the restored
 * ensemble begins with a later one. The file is stored next to the epoch files, and has the same
 * format. It is never removed, because it has no effect once the disk holds a transaction from a
 * later epoch.
 */
export const RESTORED_EPOCH_FILE = 'restoredEpoch'

/**
 * Returns the sessions that must be closed because the data comes from a restore. It is called when
 * the process starts. Rejects with StorageError.
 */
export async function readRestoredSessions(
  disk: Disk,
  dir: string,
  { lastZxid, sessions }: Database,
): Promise<readonly SessionId[]> {
  const epoch = await readEpoch(disk, dir, RESTORED_EPOCH_FILE)
  return epoch !== undefined && epochOf(lastZxid) <= epoch ? [...sessions.keys()] : []
}

/**
 * Removes the sessions and their ephemeral znodes from a database that is about to replace the data
 * of a running server. They never reach the disk, so no crash can bring them back.
 */
export function endSessions(database: Database): void {
  const body = { type: OpCode.closeSession, paths: null }
  for (const clientId of database.sessions.keys()) {
    database.apply({ clientId, cxid: 0, zxid: database.lastZxid, timeMs: 0, body, digest: null })
  }
}

/**
 * Closes the sessions that came from restored data, unless an earlier leader has done so. A leader
 * calls this before it reads any request.
 */
export function closeRestoredSessions(
  pipeline: Pipeline,
  restored: readonly SessionId[] = [...pipeline.database.sessions.keys()],
): void {
  const open = restored.filter(id => pipeline.database.sessions.has(id))
  if (open.length === 0) return
  pipeline.ports.log.info('closing the sessions of restored data', { sessions: open.length })
  pipeline.cycle(() => {
    for (const id of open) proposeCloseSession(pipeline, id)
  })
}
