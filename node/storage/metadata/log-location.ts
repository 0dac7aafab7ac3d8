/**
 * The file `logLocation` records the folder in which the member's previous process kept its
 * transaction log. The file is stored next to the snapshots. If the log files are missing, it lets
 * the member tell two causes apart: a changed `dataLogDir`, and log files that were deleted on
 * purpose.
 */
import { decodeUtf8, utf8Bytes } from '../../../lib/wire/utf8.ts'
import { writeAtomically } from '../disk.ts'
import type { RecoveryOptions } from '../recovery/recovery.ts'
import { LOCAL_FILES } from './side-files.ts'

const NAME = LOCAL_FILES.logLocation
const FILE_MAX_BYTES = 8192
/**
 * The value that is stored when the transaction log is in the same folder as the file
 * `logLocation`. Unlike an absolute path, it stays correct if `dataDir` is moved or copied.
 */
const HERE = '.'

type Options = Pick<RecoveryOptions, 'disk' | 'dirs' | 'log'>

/**
 * Returns the transaction log's `version-2` folder, as recorded in the file `logLocation`. Returns
 * undefined if no folder is recorded. That is the case for data from Apache, from zkcluster before
 * 0.4, or from a backup.
 */
export async function readLogLocation({ disk, dirs }: Options): Promise<string | undefined> {
  const file = `${dirs.snapshots}/${NAME}`
  const size = await disk.size(file)
  if (size === undefined) return undefined
  const bytes = await disk.read(file, 0, Math.min(size, FILE_MAX_BYTES))
  const text = decodeUtf8(bytes, 0, bytes.length).trim()
  if (text === HERE) return dirs.snapshots
  return text.endsWith('/version-2') ? text : undefined
}

/**
 * Writes the current folder of the transaction log to the file `logLocation`. A failure is only
 * logged. If the file is outdated, the next start merely makes extra checks for lost log files.
 */
export async function recordLogLocation(options: Options): Promise<void> {
  const { disk, dirs, log } = options
  if ((await readLogLocation(options)) === dirs.logs) return
  const text = dirs.logs === dirs.snapshots ? HERE : dirs.logs
  await writeAtomically(disk, dirs.snapshots, NAME, utf8Bytes(`${text}\n`)).catch(
    (error: unknown) => {
      log.warn('the location of the transaction log cannot be recorded', { error: String(error) })
    },
  )
}
