/** The files that `zk log` and `zk snapshot` read. */
import { statSync } from 'node:fs'
import { dirname } from 'node:path'
import { escapeName } from '../../../lib/base/escape-text.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { FileDisk } from '../../../node/io/disk/file-disk.ts'
import type { Disk } from '../../../node/storage/disk.ts'
import { listSnapshots, type StorageFile } from '../../../node/storage/file-names.ts'
import { CommandError } from '../../errors.ts'

export const LOCAL_DISK: Disk = new FileDisk()

/**
 * Returns the size of a file in bytes, or undefined for a folder. Throws CommandError if the path
 * doesn't exist.
 */
export function fileSizeBytes(path: string): number | undefined {
  try {
    const stat = statSync(path)
    return stat.isDirectory() ? undefined : stat.size
  } catch (error) {
    const reason =
      (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'no such file or folder' : error
    throw new CommandError(`${escapeName(path)}: ${String(reason)}`)
  }
}

/** Expands the paths to files. A folder is replaced by the files that `list` finds in it. */
export async function expandToFiles(
  what: 'transaction log' | 'snapshot',
  paths: readonly string[],
  list: (disk: Disk, dir: string) => Promise<readonly StorageFile[]>,
): Promise<readonly string[]> {
  const found = await Promise.all(
    paths.map(async path => {
      if (fileSizeBytes(path) !== undefined) return [path]
      const files = await list(LOCAL_DISK, path.replace(/(?<=.)\/+$/, ''))
      if (files.length > 0) return files.map(({ path }) => path)
      const advice = 'they are in the folder version-2 of dataDir, logs also in that of dataLogDir'
      throw new CommandError(`${escapeName(path)} holds no ${what}`, advice)
    }),
  )
  return found.flat()
}

/** The zxids of the snapshots in the folder of a file. */
export async function snapshotZxidsInSameFolder(file: string): Promise<readonly Zxid[]> {
  return (await listSnapshots(LOCAL_DISK, dirname(file))).map(({ zxid }) => zxid)
}

export function requireTwoArguments(words: readonly string[]): readonly [string, string] {
  const [left, right, more] = words
  if (left === undefined || right === undefined || more !== undefined) {
    throw new CommandError('--compare takes two files or folders')
  }
  return [left, right]
}
