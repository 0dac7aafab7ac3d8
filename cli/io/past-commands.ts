/** Commands that read the past of a subtree: `blame`, `undo`, `get --at` and `export --at`. */
import { createReadStream } from 'node:fs'
import { createInterface } from 'node:readline'
import type { State } from '../../archive/history.ts'
import { NEWEST, parseTarget, timeText } from '../../archive/target.ts'
import { parseAddresses } from '../../client/addresses.ts'
import { askWord } from '../../client/io/sockets.ts'
import { atTop, belowTop, printExport, type Znode } from '../../client/subtree/export-file.ts'
import { shownJson, shownName } from '../../lib/base/shown.ts'
import { printHostPort } from '../../lib/wire/config-string.ts'
import { hex } from '../../lib/wire/ids.ts'
import { pathFault } from '../../lib/wire/paths.ts'
import { decodeUtf8 } from '../../lib/wire/utf8.ts'
import type { Given, Result } from '../command.ts'
import { STEPS_MAX } from '../copy-commands.ts'
import { beforeDeletion, changesAt, clientIn } from '../disk/blame.ts'
import { exportOf } from '../disk/snapshot-znodes.ts'
import { txnJson, txnText } from '../disk/txn-text.ts'
import { CommandError } from '../errors.ts'
import { integerOf } from '../given.ts'
import { undo } from '../undo.ts'
import { dataResult } from '../znode-commands.ts'
import { writeNew } from './files.ts'
import { locationOf, openHistory, targetOf } from './history-source.ts'
import { findEnsemble, tlsOf } from './members.ts'
import { dateText } from './terminal.ts'
import type { ToolWorld } from './tool.ts'

/** The path as the user names it, and as transactions do: with the chroot of -server. */
function pathsOf({ words: [path = ''] }: Given, { settings }: ToolWorld) {
  const fault = pathFault(path)
  if (fault !== undefined) throw new CommandError(`${shownName(path)}: ${fault}`)
  return { path, full: atTop(parseAddresses(settings.server).chroot || '/', path) }
}

function historyOf(given: Given, { terminal }: ToolWorld) {
  return openHistory(locationOf(given), given, line => terminal.printError(shownName(line)))
}

function momentText({ database, timeMs }: State): string {
  return `${hex(database.lastZxid)}${timeMs === 0 ? '' : ` (${timeText(timeMs)})`}`
}

/** The id of the znode in that state. Throws CommandError. */
function find(state: State, full: string): number {
  const id = state.database.tree.find(full)
  if (id >= 0) return id
  const advice = `it did not exist at ${momentText(state)}; \`blame\` shows when it did`
  throw new CommandError(`Node does not exist: ${shownName(full)}`, advice)
}

const BATCH = 200

/** The subtree `full` of the state, as `path`. */
function* znodesOf({ database }: State, full: string, path: string): Generator<readonly Znode[]> {
  let batch: Znode[] = []
  for (const znodes of exportOf(database, full)) {
    for (const znode of znodes)
      batch.push({ ...znode, path: atTop(path, belowTop(znode.path, full)) })
    if (batch.length < BATCH) continue
    yield batch
    batch = []
  }
  yield batch
}

async function stateOf(given: Given, world: ToolWorld): Promise<State> {
  const target = targetOf(given, 'at') ?? NEWEST
  return await (await historyOf(given, world)).stateAt(target)
}

export async function getAt(given: Given, world: ToolWorld): Promise<Result> {
  const { path, full } = pathsOf(given, world)
  const state = await stateOf(given, world)
  const id = find(state, full)
  const [data, stat] = [state.database.tree.data(id), state.database.tree.stat(id)]
  const text = data === null ? '' : decodeUtf8(data, 0, data.length)
  return dataResult(path, { data, text, stat }, given, { isClassic: false, dateText })
}

export async function exportAt(given: Given, world: ToolWorld): Promise<Result> {
  const { path, full } = pathsOf(given, world)
  const state = await stateOf(given, world)
  find(state, full)
  const text = printExport(path, znodesOf(state, full, path))
  const [, file] = given.words
  if (file === undefined) {
    for await (const part of text) world.terminal.write(part)
    return { isPrinted: true }
  }
  await writeNew(file, text)
  const json = { file, zxid: hex(state.database.lastZxid) }
  return { text: `${shownName(path)} at ${momentText(state)} is in ${shownName(file)}`, json }
}

export async function undoSubtree(given: Given, world: ToolWorld): Promise<Result> {
  const { flags, values } = given
  const { path, full } = pathsOf(given, world)
  const stepsMax = integerOf('--counters', values.get('counters') ?? STEPS_MAX, 0)
  const named = targetOf(given, 'to')
  const history = await historyOf(given, world)
  const target = named ?? (await beforeDeletion(history, full, Date.now()))
  if (target === undefined) {
    throw new CommandError(
      `The history shows no deletion of ${shownName(full)}`,
      'an archive is a few seconds behind; --to or --before names a moment that `blame` shows',
    )
  }
  const state = await history.stateAt(target)
  find(state, full)
  const options = {
    overwrites: flags.has('overwrite'),
    prunes: flags.has('prune'),
    isDry: flags.has('dry-run'),
    stepsMax,
    show: (text: string) => void (world.wantsJson || world.terminal.print(text)),
  }
  const past = (): Generator<readonly Znode[]> => znodesOf(state, full, path)
  const confirm = flags.has('yes') ? async () => {} : world.confirm
  return await undo({ ...(await world.job()), confirm }, path, past, momentText(state), options)
}

export async function blame(given: Given, world: ToolWorld): Promise<Result> {
  const { terminal, wantsJson } = world
  const { full } = pathsOf(given, world)
  const history = await historyOf(given, world)
  const sinceMs = sinceOf(given)
  const clients = await clientsOf(given, world)
  let [count, stretches] = [0, 0]
  await history.read(
    {
      begin: after => {
        const gap =
          stretches++ === 0 ? 'The history begins' : 'After a gap or a restore, it continues'
        terminal.printError(`${gap} after ${hex(after)}`)
      },
      take: txn => {
        if (txn.timeMs < sinceMs) return
        for (const change of changesAt(txn, full, given.flags.has('exact'))) {
          const json = txnJson(change)
          const client = clients.get(json.session)
          const session =
            client === undefined ? json.session : `${json.session} ${shownName(client)}`
          terminal.print(
            wantsJson ? shownJson({ ...json, client }, 0) : txnText({ ...json, session }),
          )
          count++
        }
      },
    },
    sinceMs,
  )
  if (stretches === 0 && sinceMs === 0) {
    throw new CommandError('There is no transaction log', '--logs names the dataLogDir')
  }
  if (count === 0) terminal.printError(`The history shows no change of ${shownName(full)}`)
  return { isPrinted: true }
}

function sinceOf({ values }: Given): number {
  const text = values.get('since')
  if (text === undefined) return 0
  const since = parseTarget(text, Date.now())
  if (since.kind === 'time') return since.timeMs
  throw new CommandError(`--since is ${shownName(text)}`, 'expected a time, or an age such as 2h')
}

/** From audit logs, and from the members of -server for sessions that still exist. */
async function clientsOf({ values }: Given, { settings }: ToolWorld): Promise<Map<string, string>> {
  const clients = new Map<string, string>()
  const take = (line: string): void => {
    const found = clientIn(line)
    if (found !== undefined) clients.set(...found)
  }
  const members = settings.isNamed === true ? (await findEnsemble(settings, undefined)).members : []
  for (const { place } of members) {
    const server = { ...place, address: place.host, name: printHostPort(place) }
    const { text } = await askWord(server, 'cons', tlsOf(settings.options))
    for (const line of text.split('\n')) take(line)
  }
  for (const file of values.get('audit')?.split(',') ?? []) {
    for await (const line of createInterface(createReadStream(file))) take(line)
  }
  return clients
}
