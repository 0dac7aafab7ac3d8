/**
 * Measures the free disk space for snapshots. The operator checks this space before it makes a
 * member a voter, because a voter with a full disk would stop and leave the ensemble with fewer
 * working voters.
 */
import { readdirSync, type StatsFs, statfsSync, statSync } from 'node:fs'
import { zxidOfName } from '../../storage/file-names.ts'
import type { VolumeSpace } from '../../storage/space.ts'

export interface DiskSpace {
  /** Space that a process without root permissions may use. */
  readonly freeBytes: number
  /** The size of the largest snapshot, or 0 if there is none. */
  readonly snapshotBytes: number
  /** Free space for transaction logs, if they have their own volume. */
  readonly logFreeBytes?: number
}

/** Measures the disk space. Returns undefined if a directory can't be read. */
export function diskSpace(snapshots: string, logs: string): DiskSpace | undefined {
  try {
    let snapshotBytes = 0
    for (const name of readdirSync(snapshots)) {
      if (zxidOfName(name) === null) continue
      // The file may have been purged since it was listed.
      const size = statSync(`${snapshots}/${name}`, { throwIfNoEntry: false })?.size ?? 0
      snapshotBytes = Math.max(snapshotBytes, size)
    }
    const space = { freeBytes: freeBytes(snapshots), snapshotBytes }
    const isShared = statSync(logs).dev === statSync(snapshots).dev
    return isShared ? space : { ...space, logFreeBytes: freeBytes(logs) }
  } catch {
    return undefined
  }
}

function freeBytes(directory: string): number {
  return diskSpaceFromStatfs(statfsSync(directory)).freeBytes
}

type Blocks = Pick<StatsFs, 'bavail' | 'blocks' | 'bsize'> & Partial<Pick<StatsFs, 'frsize'>>

/**
 * Converts the result of `statfs`, which counts in units of `frsize`. `bsize` is the preferred size
 * of a write, which on virtiofs is 256 times as large. Older versions of Node.js report only
 * `bsize`.
 */
export function diskSpaceFromStatfs({ bavail, blocks, bsize, frsize }: Blocks): VolumeSpace {
  const blockBytes = frsize || bsize
  return { sizeBytes: blocks * blockBytes, freeBytes: bavail * blockBytes }
}
