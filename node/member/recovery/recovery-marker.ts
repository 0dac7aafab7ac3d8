/**
 * The file `recover` in dataDir, which does the job of `zk recover` for a member without an
 * AdminServer.
 */
import type { Log } from '../../../lib/base/ports.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { type Disk, readText } from '../../storage/disk.ts'
import { RECOVER_MARKER } from '../../storage/recovery/lost-log.ts'
import { StorageError } from '../../storage/storage-error.ts'
import type { AdminOperations } from './admin-operations.ts'

const FILE_MAX_BYTES = 4096

interface Recoverable {
  readonly admin: Pick<AdminOperations, 'recover' | 'recoveryRefusal'>
  start(): Promise<void>
}

/** Parses a list of ids such as `1,2`. Returns undefined for any other text. */
export function parseVoters(text: string): readonly PeerId[] | undefined {
  const words = text.trim().split(/[\s,]+/)
  return words.every(word => /^\d{1,9}$/.test(word)) ? [...new Set(words.map(Number))] : undefined
}

/**
 * Starts the member, and runs a recovery if the file `recover` exists. The file is read before the
 * member starts. Otherwise the member might first sync with a leader, and the recovery would keep
 * the leader's data instead of the member's own. The file is removed after the recovery, so it has
 * no effect on later starts.
 */
export async function startOrRecover(
  ensemble: Recoverable,
  { disk, log }: { readonly disk: Disk; readonly log: Log },
  dataDir: string,
): Promise<void> {
  const file = `${dataDir}/${RECOVER_MARKER}`
  const content = await readText(disk, file, FILE_MAX_BYTES)
  if (content === undefined) return await ensemble.start()
  // Drop zero bytes and everything outside ASCII. That way, the file may also be in UTF-16, or
  // begin with a byte order mark.
  const text = content.replace(/[^\t-~]/g, '').trim()
  const voters = parseVoters(text)
  const refusal =
    text !== '' && voters === undefined
      ? 'expected an empty file, or the ids of the voters: 1,2'
      : ensemble.admin.recoveryRefusal(voters)
  // If the recovery isn't possible, refuse to start. Without the recovery, the member might replace
  // the data that the administrator wants to keep.
  if (refusal !== undefined) throw new StorageError('corrupt', file, undefined, refusal)
  await ensemble.start()
  await ensemble.admin.recover(voters)
  await disk.remove(file)
  await disk.syncDir(dataDir)
  log.info('the file recover has been obeyed, and is removed', { file })
}
