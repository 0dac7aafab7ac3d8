/** `zk snapshot`: reads the snapshots of any member. */
import { constants, createGunzip } from 'node:zlib'
import { printExport } from '../../../client/subtree/export-file.ts'
import { escapedJson, escapeName } from '../../../lib/base/escape-text.ts'
import { gunzipSource, zlibCompression } from '../../../node/io/disk/gzip.ts'
import type { Compression } from '../../../node/storage/disk.ts'
import { listSnapshots } from '../../../node/storage/file-names.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import {
  readSnapshotFile,
  type SnapshotRead,
  snapshotReport,
  snapshotReportText,
} from '../../disk/snapshot-file.ts'
import {
  compareTrees,
  differenceText,
  storedZnodeJson,
  storedZnodeText,
  znodesBelow,
  znodesForExport,
} from '../../disk/snapshot-znodes.ts'
import { CommandError } from '../../errors.ts'
import { memoryGuardedScope } from '../memory-guard.ts'
import type { Terminal } from '../terminal.ts'
import type { ToolContext } from '../tool.ts'
import { expandToFiles, fileSizeBytes, LOCAL_DISK, requireTwoArguments } from './disk-files.ts'

/**
 * Decompresses as much as possible of a truncated gzip file, instead of failing at once. Damage is
 * still detected, because the snapshot has its own checksums.
 */
const COMPRESSION: Compression = {
  ...zlibCompression,
  gunzip: from => gunzipSource(from, createGunzip({ finishFlush: constants.Z_SYNC_FLUSH })),
}

/** Reads a snapshot, and keeps only the subtree `top`. */
export async function readSnapshot(
  file: string,
  terminal?: Terminal,
  top: string = '/',
  values: 'whole' | 'shortened' = 'whole',
): Promise<SnapshotRead> {
  if (fileSizeBytes(file) === undefined) throw new CommandError(`${file} is a folder`)
  return await readSnapshotFile(
    LOCAL_DISK,
    COMPRESSION,
    file,
    memoryGuardedScope(top, 'subtree', terminal),
    values,
  )
}

/**
 * Reads a snapshot, or the newest one in a folder. Tells the user which file it read, and whether
 * it is damaged.
 */
export async function readNewestSnapshot(
  path: string,
  terminal: Terminal,
  top: string = '/',
): Promise<SnapshotRead> {
  // `expandToFiles` lists the newest snapshot of a folder first.
  const [file = ''] = await expandToFiles('snapshot', [path], listSnapshots)
  if (file !== path) {
    terminal.printError(`The newest snapshot is ${escapeName(file)}`)
    terminal.printError('  later changes are only in the transaction logs, and are left out here')
  }
  const read = await readSnapshot(file, terminal, top)
  if (read.problem !== undefined) terminal.printError(snapshotReportText(snapshotReport(read)))
  return read
}

export async function readSnapshots(
  given: CommandArgs,
  world: ToolContext,
): Promise<CommandResult> {
  const { words, flags, values } = given
  const top = values.get('path') ?? '/'
  if (flags.has('compare')) return await compare(requireTwoArguments(words), top, world)
  const { terminal, wantsJson } = world
  const files = await expandToFiles('snapshot', words, listSnapshots)
  if (flags.has('export')) {
    if (words.length > 1) throw new CommandError('--export takes one file or folder')
    return await exported(words[0] ?? '', top, world)
  }
  let exitCode = 0
  for (const file of files) {
    const printsValues = wantsJson && !flags.has('check')
    const read = await readSnapshot(file, terminal, '/', printsValues ? 'whole' : 'shortened')
    if (!flags.has('check') && !(await printZnodes(read, top, world))) exitCode = 1
    const report = snapshotReport(read)
    terminal.print(wantsJson ? escapedJson(report, 0) : snapshotReportText(report))
    if (report.problem !== undefined) exitCode = 1
  }
  return { isPrinted: true, exitCode }
}

/** Prints the znodes. Returns false if the requested znode doesn't exist. */
async function printZnodes(
  read: SnapshotRead,
  top: string,
  { terminal, wantsJson }: ToolContext,
): Promise<boolean> {
  const { file, database } = read
  let isFound = false
  for (const each of znodesBelow(database, top)) {
    isFound = true
    terminal.print(
      wantsJson ? escapedJson(storedZnodeJson(database, each), 0) : storedZnodeText(read, each),
    )
    await terminal.drained()
  }
  if (!isFound) terminal.printError(`${file} has no ${escapeName(top)}`)
  return isFound
}

async function exported(
  path: string,
  top: string,
  { terminal }: ToolContext,
): Promise<CommandResult> {
  const { database, problem } = await readNewestSnapshot(path, terminal, top)
  await terminal.writeAll(printExport(top, znodesForExport(database, top)))
  return { isPrinted: true, exitCode: problem === undefined ? 0 : 1 }
}

async function compare(
  [left, right]: readonly [string, string],
  top: string,
  { terminal, wantsJson }: ToolContext,
): Promise<CommandResult> {
  const first = await readSnapshot(left, terminal)
  const second = await readSnapshot(right, terminal)
  const isThere = [first, second].some(({ database }) => database.tree.find(top) >= 0)
  if (!isThere) throw new CommandError(`Neither snapshot has ${escapeName(top)}`)
  let count = 0
  for (const difference of compareTrees(first.database, second.database, top)) {
    count++
    terminal.print(wantsJson ? escapedJson(difference, 0) : differenceText(difference))
  }
  const reports = [snapshotReport(first), snapshotReport(second)]
  if (wantsJson) terminal.print(escapedJson({ differences: count, snapshots: reports }, 0))
  else terminal.print([...reports.map(snapshotReportText), `${count} znodes differ`].join('\n'))
  const isDamaged = reports.some(({ problem }) => problem !== undefined)
  return { isPrinted: true, exitCode: count > 0 || isDamaged ? 1 : 0 }
}
