/** `zk restore` writes a data directory, and `zk backups` shows what can be restored. */
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { begunTimelines, type Timeline, timelinesOf, windowText } from '../../archive/catalog.ts'
import { isDamage } from '../../archive/errors.ts'
import type { State } from '../../archive/history.ts'
import { verifyChain } from '../../archive/io/archive-history.ts'
import { hasData, type Restored, writeDataDirectory } from '../../archive/io/data-directory.ts'
import { readCatalog, readHeader } from '../../archive/io/objects.ts'
import { isUrl, openStore } from '../../archive/io/open-store.ts'
import { readSnapshotObject } from '../../archive/io/snapshot-object.ts'
import type { HeaderFields } from '../../archive/records.ts'
import { newDatabase } from '../../archive/replay.ts'
import type { Store } from '../../archive/store.ts'
import { NEWEST, timeText } from '../../archive/target.ts'
import { shownName, shownText } from '../../lib/base/shown.ts'
import { hex } from '../../lib/wire/ids.ts'
import { RESTORED_FROM_FILE } from '../../node/config/foreign-disk.ts'
import type { Given, Result } from '../command.ts'
import { CommandError } from '../errors.ts'
import { integerOf } from '../given.ts'
import { locationOf, openHistory, targetOf } from './history-source.ts'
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
  if (given.flags.has('or-empty')) {
    const catalog = await readCatalog(await openStore(location, process.env))
    if (begunTimelines(catalog).length === 0 && catalog.strays.length === 0) {
      warn(`${catalog.location} holds no backup yet: the new ensemble is empty`)
      return { database: newDatabase(), timeMs: 0, timeline: undefined }
    }
  }
  return await (await openHistory(location, given, warn)).stateAt(target ?? NEWEST, scopeOf())
}

export async function backups(given: Given): Promise<Result> {
  const store = await openStore(given.words[0] ?? locationOf(given), process.env)
  const catalog = await readCatalog(store)
  const lines: string[] = []
  const timelines = []
  for (const timeline of timelinesOf(catalog, given.values.get('timeline'))) {
    const { header, problems } = await check(store, timeline, given.flags.has('verify'))
    const windows = timeline.windows.map(({ copies, segments, last, untilMs }) => ({
      from: timeText(copies[0].timeMs),
      until: timeText(untilMs),
      fromZxid: hex(copies[0].zxid),
      untilZxid: hex(last),
      copies: copies.map(({ zxid, timeMs }) => ({ zxid: hex(zxid), time: timeText(timeMs) })),
      segments: segments.length,
    }))
    timelines.push({ ...header, timeline: timeline.name, windows, problems })
    lines.push(`timeline ${timeline.name}${originText(header)}`)
    for (const window of timeline.windows) {
      const counts = `${window.copies.length} full copies, ${window.segments.length} segments`
      lines.push(`  ${windowText(window)}: ${counts}`)
    }
    lines.push(...problems.map(problem => `  DAMAGED ${problem}`))
  }
  const { strays } = catalog
  const isDamaged = timelines.some(({ problems }) => problems.length > 0)
  lines.push(...strays.map(key => `no part of the archive: ${shownName(key)}`))
  if (given.flags.has('verify') && !isDamaged) lines.push('Every chain gives the right digests')
  return {
    text: shownText(lines.join('\n')),
    json: { timelines, strays },
    exitCode: isDamaged ? 1 : 0,
  }
}

function originText(header: HeaderFields | undefined): string {
  if (header?.parent === undefined) return ''
  const { cause, parent, began } = header
  return cause === 'gap'
    ? `, after a GAP from ${parent.time} (${parent.zxid}) to ${began}`
    : `, of another history than ${parent.timeline}`
}

async function check(store: Store, { name, windows, holes }: Timeline, verifies: boolean) {
  const problems = [...holes]
  const note = (error: unknown): undefined => {
    if (!isDamage(error)) throw error
    problems.push(error.message)
  }
  const header = await readHeader(store, name).catch(note)
  for (const window of verifies ? windows : []) {
    for (const copy of window.copies) await verifyChain(store, window, copy).catch(note)
  }
  return { header, problems }
}
