/** `zk restore` writes a data directory. */
import { statSync, writeFileSync } from 'node:fs'
import { basename, dirname, resolve } from 'node:path'
import type { PastState } from '../../../archive/history.ts'
import { ArchiveHistory } from '../../../archive/io/archive-history.ts'
import {
  earlierRestore,
  hasData,
  isInsideDataDir,
  type RestoreSummary,
  writeDataDirectory,
} from '../../../archive/io/data-directory.ts'
import { isUrl, openStore } from '../../../archive/io/open-store.ts'
import { readCatalog } from '../../../archive/io/read-catalog.ts'
import { readSnapshotObject } from '../../../archive/io/snapshot-object.ts'
import { newDatabase } from '../../../archive/replay.ts'
import type { TreeScope } from '../../../archive/scope.ts'
import { NEWEST_TARGET } from '../../../archive/target.ts'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { parseIntegerArgument } from '../../argument-values.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { lostAclWarning } from '../../disk/snapshot-file.ts'
import { CommandError } from '../../errors.ts'
import { memoryGuardedScope } from '../memory-guard.ts'
import type { ToolContext } from '../tool.ts'
import { damageReporter, stateOrSalvage } from './damage.ts'
import {
  archiveOwner,
  historySourceText,
  openHistory,
  targetFromOptions,
} from './history-source.ts'

const MOVE_AWAY = 'name a new directory, or move its version-2 away, and that of dataLogDir'
const INSIDE_ARCHIVE = /\/timelines(\/\d{8}T\d{6}Z-.*|\/)?$/

export async function runRestore(
  given: CommandArgs,
  { terminal }: ToolContext,
): Promise<CommandResult> {
  const { words, flags, values } = given
  const [location = '', dataDir = ''] = words
  const id = values.get('myid')
  const myid = id === undefined ? undefined : parseIntegerArgument('--myid', id, 0)
  if (isInsideDataDir(dataDir)) {
    throw new CommandError(
      `${escapeName(dataDir)} is no data directory: a restore creates version-2 itself`,
      `name the dataDir of zoo.cfg: ${escapeName(dirname(resolve(dataDir)))}`,
    )
  }
  if (await hasData(dataDir)) return await keep(dataDir, given)
  const warn = (line: string): void => terminal.printError(escapeName(line))
  const state = await stateOf(location, given, warn, memoryGuardedScope('/', 'subtree', terminal))
  const wanted = archiveOwner()
  const found = state.origin?.owner
  if (wanted !== undefined && found !== undefined && wanted !== found) {
    warn(`This is a backup of ${found}, but ZK_ARCHIVE_OWNER is ${wanted}`)
  }
  const keepsSessions = flags.has('keep-sessions')
  terminal.progress('writing', state.database.tree.nodeCount, undefined)
  const restored = await writeDataDirectory(dataDir, state, { keepsSessions, myid })
  const warning = lostAclWarning(state.database)
  if (warning !== undefined) terminal.printError(warning)
  return reported(given, restored, [
    `${escapeName(dataDir)} holds ${stateText(restored)}`,
    `It is from ${historySourceText(location, state)}.`,
    `${restored.closedSessions} sessions are closed. The new ensemble continues from epoch ${restored.epoch}.`,
    'Copy this version-2 to every voter before any of them starts.',
  ])
}

async function keep(dataDir: string, given: CommandArgs): Promise<CommandResult> {
  const name = escapeName(dataDir)
  if (!given.flags.has('if-missing')) {
    throw new CommandError(`${name} holds data already, which stays as it is`, MOVE_AWAY)
  }
  const restored = await earlierRestore(dataDir)
  if (restored === undefined) {
    throw new CommandError(`${name} holds data that no restore has written`, MOVE_AWAY)
  }
  return reported(given, restored, [
    `Nothing was written. An earlier restore gave ${name} the state ${stateText(restored)}`,
  ])
}

function stateText({ zxid, time, znodes, digest }: RestoreSummary): string {
  return `${zxid}${time ? ` of ${time}` : ''}: ${znodes} znodes, digest ${digest}`
}

function reported(
  { values }: CommandArgs,
  restored: RestoreSummary,
  lines: readonly string[],
): CommandResult {
  const report = values.get('report')
  if (report !== undefined) writeFileSync(report, JSON.stringify(restored))
  return { text: [...lines, ...limitAdvice(restored)].join('\n'), json: restored }
}

function limitAdvice({ maxBufferBytes, largestZnode = '' }: RestoreSummary): readonly string[] {
  if (maxBufferBytes === undefined) return []
  // Round up to whole MiB, so that the znode can grow a little.
  const roomy = Math.ceil(maxBufferBytes / 2 ** 20) * 2 ** 20
  return [
    `This data needs a jute.maxbuffer of at least ${maxBufferBytes}, or clients lose their connection when they rewrite ${escapeName(largestZnode)}.`,
    `Give every member the original ensemble's limit, or add -Djute.maxbuffer=${roomy} to SERVER_JVMFLAGS.`,
  ]
}

async function stateOf(
  location: string,
  given: CommandArgs,
  warn: (line: string) => void,
  scope: TreeScope,
): Promise<PastState> {
  const target = targetFromOptions(given)
  const onDamage = damageReporter(given, warn)
  const isFile = !isUrl(location) && statSync(location).isFile()
  const snapshot = isFile ? basename(location) : given.values.get('snapshot')
  if (snapshot !== undefined) {
    if (target !== undefined) throw new CommandError('A snapshot holds only one moment')
    const store = await openStore(isFile ? dirname(location) : location, process.env)
    return await readSnapshotObject(store, snapshot, onDamage, scope)
  }
  const history = await openHistory(location, given, warn)
  const isNamed = target !== undefined || given.values.has('timeline')
  if (given.flags.has('or-empty') && !isNamed && history instanceof ArchiveHistory) {
    const catalog = await readCatalog(await openStore(location, process.env))
    if (catalog.timelines.length === 0 && catalog.strays.length === 0) {
      if (INSIDE_ARCHIVE.test(catalog.location)) {
        const advice = 'name the folder above timelines/, and a timeline with --timeline'
        throw new CommandError(`${escapeName(location)} is a part of an archive`, advice)
      }
      warn(`${catalog.location} holds no backup yet: the new ensemble is empty`)
      return { database: newDatabase(), timeMs: 0, timeline: undefined }
    }
  }
  return await stateOrSalvage(history, target ?? NEWEST_TARGET, scope, onDamage)
}
