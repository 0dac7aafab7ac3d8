/** Finds logs in the snapshot directory and vice versa, which indicate a wrong configuration. */
import type { Disk } from '../disk.ts'
import { type DataDirs, listLogs, listSnapshots } from '../file-names.ts'
import { StorageError } from '../storage-error.ts'

/** Returns the error with which a start refuses these directories, if it does. */
export async function findMisplaced(disk: Disk, dirs: DataDirs): Promise<StorageError | undefined> {
  if (dirs.snapshots === dirs.logs) return undefined
  const [first] = [
    ...(await listLogs(disk, dirs.snapshots)),
    ...(await listSnapshots(disk, dirs.logs)),
  ]
  const what = `snapshots belong to ${dirs.snapshots}, logs to ${dirs.logs}`
  return first && new StorageError('misplaced', first.path, undefined, what)
}
