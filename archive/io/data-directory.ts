/** Writes a restored state as the data directory of a new ensemble (archive.md "Restoring"). */

import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { epochOf, hex, makeZxid, sessionId, unseenEpoch } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { RESTORED_FROM_FILE } from '../../node/config/foreign-disk.ts'
import { syncDir } from '../../node/io/disk/sync-dir.ts'
import { snapshotName, zxidOfName } from '../../node/storage/file-names.ts'
import { EPOCH_FILES } from '../../node/storage/metadata/epoch-files.ts'
import type { PastState } from '../history.ts'
import { type NeededLimit, neededLimit } from '../needed-limit.ts'
import { snapshotBytes } from '../snapshot-bytes.ts'
import { timeText } from '../target.ts'

/** A summary of a restore: the original state, and what was changed for the new ensemble. */
export interface RestoreSummary extends Partial<NeededLimit> {
  readonly zxid: string
  readonly time: string | undefined
  readonly timeline: string | undefined
  readonly digest: string
  readonly znodes: number
  readonly closedSessions: number
  readonly epoch: number
}

interface Options {
  readonly keepsSessions: boolean
  readonly myid: number | undefined
}

const DATA = 'version-2'
/**
 * The files contain all data and password hashes, so other users get no access. The group does get
 * access, because in a pod the volume belongs to the group.
 */
const FILE_MODE = 0o660
const FOLDER_MODE = 0o770

export async function hasData(dataDir: string): Promise<boolean> {
  const names = await readdir(join(dataDir, DATA)).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return []
    throw error
  })
  return names.length > 0
}

/**
 * Whether the folder is the `version-2` folder of a data directory. A member wouldn't find data
 * that was restored there, and would start empty.
 */
export function isInsideDataDir(folder: string): boolean {
  return basename(resolve(folder)) === DATA
}

/**
 * Returns the details of the restore that produced the directory's current data, if any. Those
 * details are stored in a file, which remains even if `version-2` is moved away. So this function
 * also checks that the data has reached the epoch of that restore.
 */
export async function earlierRestore(dataDir: string): Promise<RestoreSummary | undefined> {
  const restored = await readFile(join(dataDir, RESTORED_FROM_FILE), 'utf8')
    .then(text => JSON.parse(text) as RestoreSummary | null)
    .catch(() => null)
  if (restored === null) return undefined
  const zxids = (await readdir(join(dataDir, DATA))).flatMap(name => zxidOfName(name) ?? [])
  return zxids.some(each => epochOf(each) >= restored.epoch) ? restored : undefined
}

/**
 * Writes a restored state into a data directory, which must hold no data yet. The folder
 * `version-2` is created atomically. The restored state gets a zxid in a new, higher epoch. If it
 * kept its old zxid, the members would refuse clients that have seen a later zxid in the original
 * ensemble.
 */
export async function writeDataDirectory(
  dataDir: string,
  { database, timeMs, timeline }: PastState,
  { keepsSessions, myid }: Options,
): Promise<RestoreSummary> {
  const { tree, lastZxid } = database
  const epoch = unseenEpoch(epochOf(lastZxid), Date.now())
  // Close all sessions. A client that kept its session wouldn't notice that its locks and caches
  // are outdated.
  const owners = new Set([...database.sessions.keys(), ...tree.ephemerals.owners()].map(sessionId))
  const closed = keepsSessions ? [] : [...owners]
  const original = {
    zxid: hex(lastZxid),
    time: timeMs === 0 ? undefined : timeText(timeMs),
    timeline,
    digest: hex(tree.digest),
    znodes: tree.nodeCount,
    closedSessions: closed.length,
    epoch,
  }
  const zxid = makeZxid(epoch, 0)
  const body = { type: OpCode.closeSession, paths: null } as const
  for (const clientId of closed)
    database.apply({ clientId, cxid: 0, zxid, timeMs, body, digest: null })
  const restored = { ...original, ...neededLimit(tree) }
  database.lastZxid = zxid
  // Clear the configuration. Apache ZooKeeper would serve the stored `server.N` lines, and Curator
  // clients would then connect to the original ensemble.
  tree.setConfig(new Uint8Array(0), 0n, 0)

  const unfinished = join(dataDir, `${DATA}.unfinished`)
  const how = { flush: true, mode: FILE_MODE } as const
  await rm(unfinished, { recursive: true, force: true })
  await mkdir(dataDir, { recursive: true })
  await mkdir(unfinished, { mode: FOLDER_MODE })
  try {
    await writeFile(join(unfinished, snapshotName(zxid, 'plain')), snapshotBytes(database), how)
    for (const name of Object.values(EPOCH_FILES)) {
      await writeFile(join(unfinished, name), String(epoch), how)
    }
    await syncDir(unfinished)
    await writeFile(join(dataDir, RESTORED_FROM_FILE), `${JSON.stringify(restored)}\n`, how)
    if (myid !== undefined) await writeFile(join(dataDir, 'myid'), `${myid}\n`, how)
    await rename(unfinished, join(dataDir, DATA))
  } catch (error) {
    // Add the directory to the error, because write errors don't name a file.
    throw error instanceof Error ? Object.assign(error, { path: dataDir }) : error
  } finally {
    await rm(unfinished, { recursive: true, force: true })
  }
  await syncDir(dataDir)
  return restored
}
