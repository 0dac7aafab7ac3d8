/**
 * Keeps a member's files from the other users of its machine, because logs and snapshots hold all
 * znodes whatever their ACLs say. The member's group can still read them.
 */
import { chmodSync, lstatSync, realpathSync, type Stats } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { Config } from '../../config/config.ts'
import { listFolder } from '../image/list-folder.ts'

export const FILE_MODE = 0o640
const UMASK = 0o027
const OTHERS = 0o007
const OTHERS_WRITE = 0o002

/** The folders in dataDir and dataLogDir that hold znodes, and administrators' copies of them. */
const HOLDS_DATA = /^(version-2|set-aside)/

/** Gives all that this process creates the mode 640 or 750, unless its umask is even stricter. */
export function restrictNewFiles(): void {
  process.umask(process.umask(UMASK) | UMASK)
}

/**
 * Takes all permissions of "others" from the files that Apache or an earlier release has left. The
 * group keeps its permissions, because a volume may be writable only through it, as with `fsGroup`.
 * This never throws. `ownFolder` is a folder in which the member has written every file.
 */
export function tightenExistingFiles(
  { dataDir, dataLogDir, audit }: Pick<Config, 'dataDir' | 'dataLogDir' | 'audit'>,
  ownFolder?: string,
): void {
  for (const root of new Set([dataDir, dataLogDir])) {
    const names = listFolder(root)
    const data = names.filter(name => HOLDS_DATA.test(name))
    for (const name of data) tightenTree(resolved(join(root, name)))
    if (isOnlyForData(resolved(root), names)) tighten(resolved(root))
  }
  if (ownFolder !== undefined) tightenTree(ownFolder)
  if (audit.path === undefined) return
  const [folder, current] = [dirname(audit.path), basename(audit.path)]
  for (const name of listFolder(folder)) {
    if (name === current || name.replace(/\.\d+$/, '') === current) tighten(join(folder, name))
  }
}

/**
 * Whether a data directory serves no other purpose. It may also be a home directory or that of an
 * installation, or a mount point that is open to any user on purpose.
 */
function isOnlyForData(folder: string, names: readonly string[]): boolean {
  const isOpenToAll = ((statOf(folder)?.mode ?? 0) & OTHERS_WRITE) !== 0
  const isForeignFolder = (name: string): boolean =>
    !HOLDS_DATA.test(name) &&
    name !== 'lost+found' &&
    statOf(join(folder, name))?.isDirectory() === true
  return !isOpenToAll && names.includes('version-2') && !names.some(isForeignFolder)
}

/** Takes the permissions of "others" from a file or folder if it can. It follows no link. */
export function tighten(path: string): void {
  const found = statOf(path)
  if (found === undefined || !(found.isFile() || found.isDirectory())) return
  if ((found.mode & OTHERS) === 0) return
  try {
    chmodSync(path, found.mode & 0o7777 & ~OTHERS)
  } catch {
    // The file belongs to another user, or the volume is read-only or has no modes.
  }
}

function tightenTree(path: string): void {
  tighten(path)
  if (statOf(path)?.isDirectory() !== true) return
  for (const name of listFolder(path)) tightenTree(join(path, name))
}

function statOf(path: string): Stats | undefined {
  try {
    return lstatSync(path)
  } catch {
    return undefined
  }
}

function resolved(path: string): string {
  try {
    return realpathSync(path)
  } catch {
    return path
  }
}
