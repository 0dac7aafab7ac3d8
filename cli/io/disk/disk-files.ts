/** The files that `zk log` and `zk snapshot` read. */
import { statSync } from 'node:fs'
import { dirname } from 'node:path'
import { shownName } from '../../../lib/base/shown.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { FileDisk } from '../../../node/io/disk/file-disk.ts'
import type { Disk } from '../../../node/storage/disk.ts'
import { listSnapshots, type StorageFile } from '../../../node/storage/file-names.ts'
import { CommandError } from '../../errors.ts'

export const DISK: Disk = new FileDisk()

/**
 * Returns the size of a file in bytes, or undefined for a folder. Throws CommandError if the path
 * doesn't exist.
 */
export function sizeOf(path: string): number | undefined {
  try {
    const stat = statSync(path)
    return stat.isDirectory() ? undefined : stat.size
  } catch (error) {
    const reason =
      (error as NodeJS.ErrnoException).code === 'ENOENT' ? 'no such file or folder' : error
    throw new CommandError(`${shownName(path)}: ${String(reason)}`)
  }
}

/** Expands the paths to files. A folder is replaced by the files that `list` finds in it. */
export async function filesOf(
  what: 'transaction log' | 'snapshot',
  paths: readonly string[],
  list: (disk: Disk, dir: string) => Promise<readonly StorageFile[]>,
): Promise<readonly string[]> {
  const found = await Promise.all(
    paths.map(async path => {
      if (sizeOf(path) !== undefined) return [path]
      const files = await list(DISK, path.replace(/(?<=.)\/+$/, ''))
      if (files.length > 0) return files.map(({ path }) => path)
      const advice = 'they are in the folder version-2 of dataDir, logs also in that of dataLogDir'
      throw new CommandError(`${shownName(path)} holds no ${what}`, advice)
    }),
  )
  return found.flat()
}

/** The zxids of the snapshots in the folder of a file. */
export async function snapshotsBeside(file: string): Promise<readonly Zxid[]> {
  return (await listSnapshots(DISK, dirname(file))).map(({ zxid }) => zxid)
}

export function twoOf(words: readonly string[]): readonly [string, string] {
  const [left, right, more] = words
  if (left === undefined || right === undefined || more !== undefined) {
    throw new CommandError('--compare takes two files or folders')
  }
  return [left, right]
}
