/** `zk snapshot`: reads the snapshots of any member. */
import { constants, createGunzip } from 'node:zlib'
import { printExport } from '../../../client/subtree/export-file.ts'
import { shownJson, shownName } from '../../../lib/base/shown.ts'
import { gunzipSource, zlibCompression } from '../../../node/io/disk/gzip.ts'
import type { Compression } from '../../../node/storage/disk.ts'
import { listSnapshots } from '../../../node/storage/file-names.ts'
import type { CommandArgs, Result } from '../../command.ts'
import {
  readSnapshotFile,
  type SnapshotRead,
  snapshotReport,
  snapshotReportText,
} from '../../disk/snapshot-file.ts'
import {
  compareTrees,
  differenceText,
  exportOf,
  storedJson,
  storedText,
  znodesBelow,
} from '../../disk/snapshot-znodes.ts'
import { CommandError } from '../../errors.ts'
import { scopeOf } from '../memory-guard.ts'
import type { Terminal } from '../terminal.ts'
import type { ToolWorld } from '../tool.ts'
import { DISK, filesOf, sizeOf, twoOf } from './disk-files.ts'

/**
 * Decompresses as much as possible of a truncated gzip file, instead of failing at once. Damage is
 * still detected, because the snapshot has its own checksums.
 */
const COMPRESSION: Compression = {
  ...zlibCompression,
  gunzip: from => gunzipSource(from, createGunzip({ finishFlush: constants.Z_SYNC_FLUSH })),
}

/** Reads a snapshot, and keeps only the subtree `top`. */
export async function readSnapshot(file: string, top: string = '/'): Promise<SnapshotRead> {
  if (sizeOf(file) === undefined) throw new CommandError(`${file} is a folder`)
  return await readSnapshotFile(DISK, COMPRESSION, file, scopeOf(top))
}

/**
 * Reads a snapshot, or the newest one in a folder. Tells the user which file it read, and whether
 * it is damaged.
 */
export async function readNewest(
  path: string,
  terminal: Terminal,
  top: string = '/',
): Promise<SnapshotRead> {
  // `filesOf` lists the newest snapshot of a folder first.
  const [file = ''] = await filesOf('snapshot', [path], listSnapshots)
  if (file !== path) {
    terminal.printError(`The newest snapshot is ${shownName(file)}`)
    terminal.printError('  later changes are only in the transaction logs, and are left out here')
  }
  const read = await readSnapshot(file, top)
  if (read.problem !== undefined) terminal.printError(snapshotReportText(snapshotReport(read)))
  return read
}

export async function readSnapshots(given: CommandArgs, world: ToolWorld): Promise<Result> {
  const { words, flags, values } = given
  const top = values.get('path') ?? '/'
  if (flags.has('compare')) return await compare(twoOf(words), top, world)
  const { terminal, wantsJson } = world
  const files = await filesOf('snapshot', words, listSnapshots)
  if (flags.has('export')) {
    if (words.length > 1) throw new CommandError('--export takes one file or folder')
    return await exported(words[0] ?? '', top, world)
  }
  let exitCode = 0
  for (const file of files) {
    const read = await readSnapshot(file)
    if (!flags.has('check') && !(await printZnodes(read, top, world))) exitCode = 1
    const report = snapshotReport(read)
    terminal.print(wantsJson ? shownJson(report, 0) : snapshotReportText(report))
    if (report.problem !== undefined) exitCode = 1
  }
  return { isPrinted: true, exitCode }
}

/** Prints the znodes. Returns false if the requested znode doesn't exist. */
async function printZnodes(
  { file, database }: SnapshotRead,
  top: string,
  { terminal, wantsJson }: ToolWorld,
): Promise<boolean> {
  let isFound = false
  for (const each of znodesBelow(database, top)) {
    isFound = true
    const znode = storedJson(database, each)
    terminal.print(wantsJson ? shownJson(znode, 0) : storedText(znode))
    await terminal.drained()
  }
  if (!isFound) terminal.printError(`${file} has no ${shownName(top)}`)
  return isFound
}

async function exported(path: string, top: string, { terminal }: ToolWorld): Promise<Result> {
  const { database, problem } = await readNewest(path, terminal, top)
  await terminal.writeAll(printExport(top, exportOf(database, top)))
  return { isPrinted: true, exitCode: problem === undefined ? 0 : 1 }
}

async function compare(
  [left, right]: readonly [string, string],
  top: string,
  { terminal, wantsJson }: ToolWorld,
): Promise<Result> {
  const first = await readSnapshot(left)
  const second = await readSnapshot(right)
  const isThere = [first, second].some(({ database }) => database.tree.find(top) >= 0)
  if (!isThere) throw new CommandError(`Neither snapshot has ${shownName(top)}`)
  let count = 0
  for (const difference of compareTrees(first.database, second.database, top)) {
    count++
    terminal.print(wantsJson ? shownJson(difference, 0) : differenceText(difference))
  }
  const reports = [snapshotReport(first), snapshotReport(second)]
  if (wantsJson) terminal.print(shownJson({ differences: count, snapshots: reports }, 0))
  else terminal.print([...reports.map(snapshotReportText), `${count} znodes differ`].join('\n'))
  const isDamaged = reports.some(({ problem }) => problem !== undefined)
  return { isPrinted: true, exitCode: count > 0 || isDamaged ? 1 : 0 }
}
