/** `zk restore` writes a data directory. */
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { State } from '../../archive/history.ts'
import { ArchiveHistory } from '../../archive/io/archive-history.ts'
import { hasData, type Restored, writeDataDirectory } from '../../archive/io/data-directory.ts'
import { isUrl, openStore } from '../../archive/io/open-store.ts'
import { readCatalog } from '../../archive/io/read-catalog.ts'
import { readSnapshotObject } from '../../archive/io/snapshot-object.ts'
import { newDatabase } from '../../archive/replay.ts'
import { NEWEST } from '../../archive/target.ts'
import { shownName } from '../../lib/base/shown.ts'
import { RESTORED_FROM_FILE } from '../../node/config/foreign-disk.ts'
import type { Given, Result } from '../command.ts'
import { CommandError } from '../errors.ts'
import { integerOf } from '../given.ts'
import { openHistory, targetOf } from './history-source.ts'
import { scopeOf } from './memory-guard.ts'
import type { ToolWorld } from './tool.ts'

export async function restore(given: Given, { terminal }: ToolWorld): Promise<Result> {
  const { words, flags, values } = given
  const [location = '', dataDir = ''] = words
  const id = values.get('myid')
  const myid = id === undefined ? undefined : integerOf('--myid', id, 0)
  let restored: Restored
  if (!(await hasData(dataDir))) {
    const state = await stateOf(location, given, line => terminal.printError(shownName(line)))
    restored = await writeDataDirectory(dataDir, state, {
      keepsSessions: flags.has('keep-sessions'),
      myid,
    })
  } else if (flags.has('if-missing')) {
    restored = earlierRestore(dataDir)
  } else {
    throw new CommandError(
      `${shownName(dataDir)} holds data already, which stays as it is`,
      'name a new directory, or move its version-2 away, and that of dataLogDir',
    )
  }
  const report = values.get('report')
  if (report !== undefined) writeFileSync(report, JSON.stringify(restored))
  const { zxid, time, znodes, digest, closedSessions, epoch } = restored
  const lines = [
    `${shownName(dataDir)} holds ${zxid}${time ? ` of ${time}` : ''}: ${znodes} znodes, digest ${digest}`,
    `${closedSessions} sessions are closed. The new ensemble continues from epoch ${epoch}.`,
    'Copy this version-2 to every voter before any of them starts.',
  ]
  return { text: lines.join('\n'), json: restored }
}

function earlierRestore(dataDir: string): Restored {
  try {
    return JSON.parse(readFileSync(join(dataDir, RESTORED_FROM_FILE), 'utf8')) as Restored
  } catch {
    throw new CommandError(`${shownName(dataDir)} holds data that no restore has written`)
  }
}

async function stateOf(
  location: string,
  given: Given,
  warn: (line: string) => void,
): Promise<State> {
  const target = targetOf(given)
  const isFile = !isUrl(location) && statSync(location).isFile()
  const snapshot = isFile ? basename(location) : given.values.get('snapshot')
  if (snapshot !== undefined) {
    if (target !== undefined) throw new CommandError('A snapshot holds only one moment')
    const store = await openStore(isFile ? dirname(location) : location, process.env)
    return await readSnapshotObject(store, snapshot, warn, scopeOf())
  }
  const history = await openHistory(location, given, warn)
  const isNamed = target !== undefined || given.values.has('timeline')
  if (given.flags.has('or-empty') && !isNamed && history instanceof ArchiveHistory) {
    const catalog = await readCatalog(await openStore(location, process.env))
    if (catalog.timelines.length === 0 && catalog.strays.length === 0) {
      warn(`${catalog.location} holds no backup yet: the new ensemble is empty`)
      return { database: newDatabase(), timeMs: 0, timeline: undefined }
    }
  }
  return await history.stateAt(target ?? NEWEST, scopeOf())
}
