/** Checks that a member could open its data. It changes nothing, and doesn't block. */
import { access, constants, readdir, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Log } from '../../../lib/base/ports.ts'
import type { Config } from '../../config/config.ts'
import { dataDirs } from '../../storage/file-names.ts'
import { readLastLogged } from '../../storage/metadata/last-logged.ts'
import { RECORD_FILES } from '../../storage/metadata/side-files.ts'
import { findLostLog, isLossAccepted } from '../../storage/recovery/lost-log.ts'
import { findMisplaced } from '../../storage/recovery/misplaced.ts'
import { adviceForStorageError, StorageError } from '../../storage/storage-error.ts'
import { FileDisk } from '../disk/file-disk.ts'
import { userName } from '../process/system-info.ts'

/** Checks the folders, and their `newest` snapshots and logs. Returns a sentence per problem. */
export async function dataAccessProblems(
  { dataDir, dataLogDir, storage }: Config,
  newest: number = Number.POSITIVE_INFINITY,
): Promise<readonly string[]> {
  const { snapshots, logs } = dataDirs(dataDir, dataLogDir)
  const problems: (string | undefined)[] = []
  for (const folder of new Set([snapshots, logs])) {
    try {
      const existing = await nearestExisting(folder)
      await access(existing, constants.W_OK | constants.X_OK)
      if (existing === folder) problems.push(await fileProblem(folder, newest))
      else if (!storage.createDataDir) {
        problems.push(`${folder} does not exist, and datadir.autocreate is false.`)
      }
    } catch (error) {
      problems.push(
        `The data directory is not accessible (${dirname(folder)}): ${(error as Error).message}`,
      )
    }
  }
  return problems.filter(problem => problem !== undefined)
}

/** Checks whether the start would refuse because the transaction log isn't in `dataLogDir`. */
export async function logPlaceProblem(config: Config, log: Log): Promise<string | undefined> {
  const dirs = dataDirs(config.dataDir, config.dataLogDir)
  const options = { disk: new FileDisk(), dirs, log, createDirs: config.storage.createDataDir }
  try {
    const misplaced = await findMisplaced(options.disk, dirs)
    if (misplaced !== undefined)
      return `${misplaced.message}. ${adviceForStorageError(misplaced, false)}.`
    const loss = await findLostLog(options, await readLastLogged(options))
    // A member of an ensemble starts anyway, and fetches the missing writes from its leader.
    if (loss === undefined || config.quorum !== undefined) return undefined
    if (await isLossAccepted(options)) return undefined
    return new StorageError('lostLog', dirs.logs, undefined, loss).message
  } catch (error) {
    return (error as Error).message
  }
}

async function nearestExisting(path: string): Promise<string> {
  try {
    await stat(path)
    return path
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    if (code !== 'ENOENT' && code !== 'ENOTDIR') throw error
    return await nearestExisting(dirname(path))
  }
}

/**
 * Checks that the files in `folder` are accessible. A server that was once started as root leaves
 * files that its usual user can't open.
 */
async function fileProblem(folder: string, newest: number): Promise<string | undefined> {
  const names = await readdir(folder)
  const newestFirst = (pattern: RegExp): string[] =>
    names.filter(name => pattern.test(name)).sort((a, b) => b.length - a.length || (a < b ? 1 : -1))
  const logs = newestFirst(/^log\.[0-9a-f]+$/)
  const old = new Set([...logs.slice(newest), ...newestFirst(/^snapshot\./).slice(newest)])
  for (const name of names) {
    if (old.has(name)) continue
    // Only these files need write permission, because a server changes them in place. It replaces
    // all other files with new ones.
    const isWritten = name === logs[0] || name === RECORD_FILES.committed
    const path = join(folder, name)
    try {
      await access(path, constants.R_OK | (isWritten ? constants.W_OK : 0))
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      // The running server may have purged the file meanwhile.
      if (code === 'ENOENT') continue
      if (code !== 'EACCES') throw error
      return `The user ${userName()} may not ${isWritten ? 'write' : 'read'} ${path}. Run \`chown -RH ${userName()}: ${folder}\` as root, and check the file's permissions.`
    }
  }
  return undefined
}
