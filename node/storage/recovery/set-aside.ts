/**
 * Saves a copy of a member's data before it is truncated or replaced, in cases where the rest of
 * the ensemble doesn't have that data. The copy goes to `set-aside/<time>`, next to `version-2`. It
 * is a complete data directory, from which a standalone member can start
 * (quorum-lost.md#set-aside-data). If the transaction logs are on a separate volume, their copies
 * stay on that volume, in a folder of the same name. The member never removes a finished copy,
 * because it may be the only copy of acknowledged writes. An administrator has to remove it.
 */

import { isSameBytes } from '../../../lib/base/bytes.ts'
import { hex, NO_ZXID, type Zxid } from '../../../lib/wire/ids.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { type Disk, READ_CHUNK_BYTES, writeAtomically } from '../disk.ts'
import { type DataDirs, listLogs, listSnapshots, type StorageFile } from '../file-names.ts'
import { scanLogs } from '../log/txn-log.ts'
import { EPOCH_FILES } from '../metadata/epoch-files.ts'
import { RECORD_FILES } from '../metadata/side-files.ts'
import { ioError, StorageError } from '../storage-error.ts'
import type { RecoveryOptions } from './recovery.ts'

const FOLDER = 'set-aside'
/**
 * The file that describes a folder's content. It is written last, so a folder without it is
 * incomplete.
 */
const ABOUT = 'about.txt'
const NOTES: readonly string[] = [...Object.values(EPOCH_FILES), ...Object.values(RECORD_FILES)]

/** The files to set aside on one volume. `under` is the directory that receives their copies. */
interface Place {
  readonly dir: string
  readonly under: string
  readonly files: readonly StorageFile[]
}

/**
 * Sets the current data aside, and resolves when the copy is durable. No log or snapshot may be
 * written meanwhile. Rejects with StorageError if a disk operation fails. In that case there is no
 * copy, so the caller must not truncate anything.
 */
export async function setAside(options: RecoveryOptions, reason: string): Promise<void> {
  const { disk, dirs, log } = options
  const places = await placesOf(disk, dirs)
  if (places.every(({ files }) => files.every(isEmptySnapshot))) return
  const finished = await removeUnfinished(disk, places)
  const facts = { zxid: hex(await newestZxidOnDisk(disk, dirs)), reason }
  for (const name of finished) {
    if (!(await holdsAll(disk, places, name))) continue
    log.warn('this data was set aside before', { folder: `${places[0]!.under}/${name}`, ...facts })
    return
  }
  const name = nameFor(options.clock.wallMs(), finished)
  const folder = `${places[0]!.under}/${name}`
  try {
    for (const place of places) await keep(disk, place, name)
    const about = `Set aside: ${reason}\nNewest transaction: ${facts.zxid}\n`
    await writeAtomically(disk, folder, ABOUT, utf8Bytes(about))
  } catch (error) {
    log.error('data cannot be set aside: it stays unchanged', {
      folder,
      ...facts,
      error: String(error),
    })
    for (const { under } of places) await disk.removeDir(`${under}/${name}`).catch(() => undefined)
    throw ioError(folder, undefined, error)
  }
  log.warn('data is set aside', { folder, ...facts })
}

/**
 * Returns the paths of the folders with set-aside data, oldest first. If a folder exists on both
 * the snapshot volume and the log volume, only the one on the snapshot volume is listed.
 */
export async function listSetAside(disk: Disk, { snapshots, logs }: DataDirs): Promise<string[]> {
  const paths = new Map<string, string>()
  for (const dir of new Set([logs, snapshots])) {
    for (const name of await disk.listDirs(under(dir))) paths.set(name, `${under(dir)}/${name}`)
  }
  return [...paths.keys()].sort().map(name => paths.get(name)!)
}

/** Returns the path of the `set-aside` directory that is next to the `version-2` folder `dir`. */
function under(dir: string): string {
  return `${dir.slice(0, dir.lastIndexOf('/'))}/${FOLDER}`
}

async function placesOf(disk: Disk, { snapshots, logs }: DataDirs): Promise<Place[]> {
  const ofSnapshots = await listSnapshots(disk, snapshots)
  const ofLogs = await listLogs(disk, logs)
  if (snapshots === logs) {
    return [{ dir: snapshots, under: under(snapshots), files: [...ofSnapshots, ...ofLogs] }]
  }
  return [
    { dir: snapshots, under: under(snapshots), files: ofSnapshots },
    { dir: logs, under: under(logs), files: ofLogs },
  ]
}

/** Whether this is the empty snapshot that every member writes when it starts without data. */
function isEmptySnapshot({ name, zxid }: StorageFile): boolean {
  return zxid === NO_ZXID && name.startsWith('snapshot')
}

/**
 * Removes the incomplete folders that a crash has left behind. Returns the names of the complete
 * folders, oldest first.
 */
async function removeUnfinished(disk: Disk, places: readonly Place[]): Promise<string[]> {
  const main = places[0]!.under
  const finished: string[] = []
  for (const { under } of places) {
    for (const name of await disk.listDirs(under)) {
      const isWhole = (await disk.size(`${main}/${name}/${ABOUT}`)) !== undefined
      if (!isWhole) await disk.removeDir(`${under}/${name}`)
      else if (under === main) finished.push(name)
    }
  }
  return finished.sort()
}

/**
 * Names a new folder after the current time. The name always sorts after all existing ones, even if
 * the clock was set back, so names show the order and are never reused.
 */
function nameFor(wallMs: number, taken: readonly string[]): string {
  const [, day = '', time = ''] = /^(.{10}T)(.{8})/.exec(taken.at(-1) ?? '') ?? []
  const newestMs = Date.parse(`${day}${time.replaceAll('-', ':')}Z`) || 0
  const nameMs = Math.max(wallMs, newestMs + 1000)
  return `${new Date(nameMs).toISOString().slice(0, 19).replaceAll(':', '-')}Z`
}

async function keep(disk: Disk, { dir, under, files }: Place, name: string): Promise<void> {
  const to = `${under}/${name}/version-2`
  await disk.makeDir(to)
  for (const file of files) await disk.duplicate(file.path, `${to}/${file.name}`)
  for (const note of NOTES) {
    const size = await disk.size(`${dir}/${note}`)
    if (size === undefined) continue
    await disk.writeFile(`${to}/${note}`, await disk.read(`${dir}/${note}`, 0, size), {
      sync: true,
    })
  }
  for (const made of [to, `${under}/${name}`, under]) await disk.syncDir(made)
}

/**
 * Checks whether the set-aside folder `name` already has identical copies of all files in `places`.
 * Without this check, a member that keeps crashing before it truncates its data would make another
 * copy each time.
 */
async function holdsAll(disk: Disk, places: readonly Place[], name: string): Promise<boolean> {
  for (const { under, files } of places) {
    // Compare the newest files first, because two histories are most likely to differ there.
    for (const file of [...files].reverse()) {
      if (!(await isSameFile(disk, file.path, `${under}/${name}/version-2/${file.name}`)))
        return false
    }
  }
  return true
}

async function isSameFile(disk: Disk, one: string, other: string): Promise<boolean> {
  const size = await disk.size(one)
  if (size === undefined || size !== (await disk.size(other))) return false
  for (let at = 0; at < size; at += READ_CHUNK_BYTES) {
    const a = await disk.read(one, at, READ_CHUNK_BYTES)
    const b = await disk.read(other, at, READ_CHUNK_BYTES)
    if (!isSameBytes(a, b)) return false
  }
  return true
}

/** Returns the zxid of the newest transaction that can still be read from the files. */
export async function newestZxidOnDisk(disk: Disk, dirs: DataDirs): Promise<Zxid> {
  const [snapshot] = await listSnapshots(disk, dirs.snapshots)
  let newest = snapshot?.zxid ?? NO_ZXID
  const last = (await listLogs(disk, dirs.logs)).at(-1)
  if (last === undefined) return newest
  try {
    await scanLogs({
      disk,
      dir: dirs.logs,
      from: last.zxid,
      visit: ({ zxid }) => {
        if (zxid > newest) newest = zxid
        return true
      },
    })
  } catch (error) {
    if (!(error instanceof StorageError)) throw error
  }
  return newest
}
