/**
 * A received snapshot replaces all logs and snapshots, which takes many file operations. It is
 * first stored under a name of its own, and takes effect when the last other snapshot is removed.
 * So a crash leaves either the whole old history or the new one (disk.md "Installing a snapshot").
 */

import type { Log } from '../../../lib/base/ports.ts'
import { listSnapshots, type SnapshotFile } from '../file-names.ts'
import { looksLikeSnapshot } from '../snapshots/snapshot-format.ts'
import { type DataFiles, removeLogs, removeSnapshots } from './discard.ts'

/** What comes before the name of a snapshot that is to replace the present files. */
export const RECEIVED_PREFIX = 'received.'

/** Replaces all logs and snapshots with the snapshot `name`, which is stored with the prefix. */
export async function useReceived(files: DataFiles, name: string): Promise<void> {
  const { disk, dirs } = files
  // Until the newest snapshot is gone, it and the logs are still the whole old history.
  await removeSnapshots(files, await newestSnapshot(files))
  await removeSnapshots(files, undefined)
  await removeLogs(files)
  await disk.rename(`${dirs.snapshots}/${RECEIVED_PREFIX}${name}`, `${dirs.snapshots}/${name}`)
  await disk.syncDir(dirs.snapshots)
}

/** Ends a replacement that a crash has interrupted. Call this before any file is loaded. */
export async function finishReplacement(files: DataFiles & { readonly log: Log }): Promise<void> {
  const { disk, dirs, log } = files
  for (const stored of await listReceived(files)) {
    const file = `${dirs.snapshots}/${stored}`
    // Another snapshot belongs to the old history, to a backup that an administrator has copied
    // in, or to Apache or an earlier release, which have used the directory since.
    if (stored.endsWith('.tmp') || (await newestSnapshot(files)) !== undefined) {
      await disk.remove(file)
      continue
    }
    log.info('a snapshot that was received before the last stop is installed', { file })
    await useReceived(files, stored.slice(RECEIVED_PREFIX.length))
  }
}

/** Gives up a replacement that has failed. */
export async function abandonReplacement(files: DataFiles): Promise<void> {
  const { disk, dirs } = files
  for (const stored of await listReceived(files)) await disk.remove(`${dirs.snapshots}/${stored}`)
}

async function listReceived({ disk, dirs }: DataFiles): Promise<string[]> {
  const names = await disk.list(dirs.snapshots)
  return names.filter(name => name.startsWith(`${RECEIVED_PREFIX}snapshot.`))
}

/** Returns the snapshot that a start would try first. */
async function newestSnapshot({ disk, dirs }: DataFiles): Promise<SnapshotFile | undefined> {
  for (const file of await listSnapshots(disk, dirs.snapshots)) {
    if (await looksLikeSnapshot(disk, file)) return file
  }
  return undefined
}
