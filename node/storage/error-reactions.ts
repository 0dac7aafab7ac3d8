/** What a running member does when it can't write its transaction log or its epoch files. */
import { type FileErrorKind, fileErrorKind } from '../../lib/base/file-errors.ts'

/**
 * - wait: the member acknowledges nothing until there is space, and then writes the same bytes
 *   again. It never repeats only the sync, because the kernel may have dropped the data when the
 *   first sync failed.
 * - keepLastCopy: the files may be gone for good, so the member keeps its tree until an
 *   administrator saves it (`LostFiles`).
 * - stop: everything that was acknowledged is on the disk, so the member logs the remedy and exits.
 */
export type Reaction = 'wait' | 'keepLastCopy' | 'stop'

interface Row {
  readonly reaction: Reaction
  readonly remedy: string
}

export const REACTIONS: Readonly<Record<FileErrorKind, Row>> = {
  full: {
    reaction: 'wait',
    remedy: "Enlarge the volume, or delete other files. Don't delete snapshots or logs by hand",
  },
  quota: {
    reaction: 'wait',
    remedy: "Raise the disk quota, or delete other files. Don't delete snapshots or logs by hand",
  },
  missing: {
    reaction: 'keepLastCopy',
    remedy: 'Check that the volume is mounted, and that no cleanup job deletes files from it',
  },
  stale: {
    reaction: 'keepLastCopy',
    remedy: 'Check that the folder still exists on the file server, and mount the volume again',
  },
  disconnected: {
    reaction: 'stop',
    remedy: 'Check the file server and the network to it, and mount the volume again',
  },
  device: {
    reaction: 'stop',
    remedy: "Look for the disk's errors in the kernel log (dmesg), and repair or replace the disk",
  },
  readOnly: {
    reaction: 'stop',
    remedy:
      'Mount the volume for writing. If the kernel has made it read-only after an error (see dmesg), repair the file system first',
  },
  denied: {
    reaction: 'stop',
    remedy:
      'Let the user of this process read and write this file and its folder. Also check SELinux labels and the immutable attribute (lsattr)',
  },
  noDescriptors: {
    reaction: 'stop',
    remedy:
      'Raise the limit of open files (ulimit -n, or LimitNOFILE under systemd), or allow fewer connections',
  },
  noMemory: {
    reaction: 'stop',
    remedy: 'Give the machine or the container more memory, because the kernel has run out of it',
  },
  tooLarge: {
    reaction: 'stop',
    remedy: 'Remove the limit on the size of files (ulimit -f, or LimitFSIZE under systemd)',
  },
  badPath: {
    reaction: 'stop',
    remedy: 'Move away the folder or link that has this name, or correct the configured path',
  },
  busy: {
    reaction: 'stop',
    remedy:
      'Stop the program that holds the file, such as a virus scanner. Mount whole folders, not single files',
  },
  unsupported: {
    reaction: 'stop',
    remedy: 'Move the data to a file system that supports this operation, such as ext4 or XFS',
  },
  unknown: {
    reaction: 'stop',
    remedy: 'Look for the cause in the kernel log (dmesg), and report it if the disk is healthy',
  },
}

export function reactionTo(error: unknown): Reaction {
  return REACTIONS[fileErrorKind(error)].reaction
}

/** What an administrator can do about a failed file operation. */
export function remedyFor(error: unknown): string {
  return REACTIONS[fileErrorKind(error)].remedy
}
