/**
 * The free disk space for snapshots. An operator checks it before a member gets a vote: a member
 * with a full disk stops, and the quorum misses its vote.
 */
import { readdirSync, type StatsFs, statfsSync, statSync } from 'node:fs'
import { zxidOfName } from '../../storage/file-names.ts'
import type { VolumeSpace } from '../../storage/space.ts'

export interface DiskSpace {
  /** Space that a process without root permissions may use. */
  readonly freeBytes: number
  /** Size of the largest snapshot; 0: there is none. */
  readonly snapshotBytes: number
  /** Free space for transaction logs, if they have their own volume. */
  readonly logFreeBytes?: number
}

/** Undefined if a directory cannot be read. */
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
  return spaceOf(statfsSync(directory)).freeBytes
}

type Blocks = Pick<StatsFs, 'bavail' | 'blocks' | 'bsize'> & Partial<Pick<StatsFs, 'frsize'>>

/**
 * `statfs` counts in `frsize`. `bsize` is the preferred size of a write, which on virtiofs is 256
 * times as large. Older versions of Node.js report only that.
 */
export function spaceOf({ bavail, blocks, bsize, frsize }: Blocks): VolumeSpace {
  const blockBytes = frsize || bsize
  return { sizeBytes: blocks * blockBytes, freeBytes: bavail * blockBytes }
}
