/** Names of logs and snapshots (disk.md "Data directories"). */
import { hexDigits, type Zxid, zxid } from '../../lib/wire/ids.ts'
import type { Disk, SnapshotMethod } from './disk.ts'

export interface StorageFile {
  readonly name: string
  /** The full path, `dir/name`. */
  readonly path: string
  readonly zxid: Zxid
}

export interface SnapshotFile extends StorageFile {
  readonly method: SnapshotMethod
}

/** The directories of a member's files. */
export interface DataDirs {
  /** The folder for snapshots and epoch files, `<dataDir>/version-2`. */
  readonly snapshots: string
  /** The folder for transaction logs, `<dataLogDir>/version-2`. */
  readonly logs: string
  /** The folder that may hold the marker file `initialize`, which is `dataLogDir` itself. */
  readonly marker: string
}

/**
 * Returns the data directories. `dataLogDir` defaults to `dataDir`. Redundant slashes are removed,
 * as Java's `File` does.
 */
export function dataDirs(dataDir: string, dataLogDir: string = dataDir): DataDirs {
  const [data, log] = [tidy(dataDir), tidy(dataLogDir)]
  return { snapshots: `${data}/version-2`, logs: `${log}/version-2`, marker: log }
}

function tidy(path: string): string {
  return path.replace(/\/+/g, '/').replace(/(?<=.)\/$/, '')
}

export function logName(first: Zxid): string {
  return `log.${hexDigits(first)}`
}

export function snapshotName(at: Zxid, method: SnapshotMethod): string {
  const suffix = method === 'plain' ? '' : `.${method}`
  return `snapshot.${hexDigits(at)}${suffix}`
}

/**
 * Matches the name of a log. The pattern excludes negative zxids. As in Apache, only the
 * hexadecimal digits may be upper case.
 */
const LOG_NAME = /^log\.([0-7]?[0-9a-fA-F]{1,15})$/

/**
 * Returns the zxid in the name of a snapshot. Returns null for any other file, and -1 if the zxid
 * isn't hexadecimal.
 */
export function zxidOfName(name: string): Zxid | null {
  const parts = name.split('.')
  if (parts[0] !== 'snapshot' || parts.length < 2) return null
  const digits = parts[1]!
  return zxid(/^[0-9a-fA-F]{1,16}$/.test(digits) ? BigInt(`0x${digits}`) : -1n)
}

/** Returns the zxid in the name of a log, or undefined for any other file. */
export function zxidOfLog(name: string): Zxid | undefined {
  const digits = LOG_NAME.exec(name)?.[1]
  return digits === undefined ? undefined : zxid(BigInt(`0x${digits}`))
}

/** Transaction logs, oldest first. Only exact names count: `log.5.bak` and `log.5.gz` do not. */
export async function listLogs(disk: Disk, dir: string): Promise<StorageFile[]> {
  const files: StorageFile[] = []
  for (const name of await disk.list(dir)) {
    const first = zxidOfLog(name)
    if (first !== undefined) files.push({ name, path: `${dir}/${name}`, zxid: first })
  }
  return files.sort(oldestFirst)
}

/**
 * Returns the names that start like those of logs or snapshots but aren't valid, such as those of
 * copies made by hand.
 */
export async function listStrayFiles(disk: Disk, dir: string): Promise<string[]> {
  const names = await disk.list(dir)
  return names.filter(name => {
    if (/^log\./i.test(name)) return !LOG_NAME.test(name)
    return /^snapshot\./i.test(name) && (zxidOfName(name) ?? -1n) < 0n
  })
}

/** Snapshots, newest first, without leftovers of interrupted writes (.tmp). */
export async function listSnapshots(disk: Disk, dir: string): Promise<SnapshotFile[]> {
  const files: SnapshotFile[] = []
  for (const name of await disk.list(dir)) {
    const at = zxidOfName(name)
    if (at === null || at < 0n || name.endsWith('.tmp')) continue
    files.push({ name, path: `${dir}/${name}`, zxid: at, method: methodOf(name) })
  }
  return files.sort((a, b) => oldestFirst(b, a))
}

/**
 * Returns how a snapshot is compressed. Its suffix decides, regardless of the current
 * configuration.
 */
function methodOf(name: string): SnapshotMethod {
  if (name.endsWith('.gz')) return 'gz'
  if (name.endsWith('.snappy')) return 'snappy'
  return 'plain'
}

function oldestFirst(a: StorageFile, b: StorageFile): number {
  if (a.zxid !== b.zxid) return a.zxid < b.zxid ? -1 : 1
  if (a.name === b.name) return 0
  return a.name < b.name ? -1 : 1
}
