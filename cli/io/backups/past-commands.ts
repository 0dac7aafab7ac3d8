/** Commands that read the history of a subtree: `blame`, `get --at` and `export --at`. */
import { createReadStream } from 'node:fs'
import { createInterface } from 'node:readline'
import type { PastState } from '../../../archive/history.ts'
import type { Scope } from '../../../archive/scope.ts'
import { isBeyond, NEWEST, parseTarget } from '../../../archive/target.ts'
import { askWord } from '../../../client/io/sockets.ts'
import { printExport } from '../../../client/subtree/export-file.ts'
import type { Change } from '../../../client/values/change.ts'
import { shownJson, shownName, shownText } from '../../../lib/base/shown.ts'
import { printHostPort } from '../../../lib/wire/config-string.ts'
import { hex } from '../../../lib/wire/ids.ts'
import type { Txn } from '../../../lib/wire/records/txn.ts'
import type { CommandArgs, Result } from '../../command.ts'
import { changesAt, clientIn } from '../../disk/blame.ts'
import { txnJson, txnText } from '../../disk/txn-text.ts'
import { CommandError } from '../../errors.ts'
import { dataResult } from '../../znode-commands.ts'
import { decompress } from '../decompress.ts'
import { writeNew } from '../files.ts'
import { findEnsemble, tlsOf } from '../members/members.ts'
import { scopeOf } from '../memory-guard.ts'
import { dateText } from '../terminal.ts'
import type { ToolWorld } from '../tool.ts'
import { EarlierValues } from './earlier-values.ts'
import { targetOf } from './history-source.ts'
import { find, historyOf, momentText, pathsOf, stateAt, waitMsOf, znodesOf } from './past-state.ts'

async function stateOf(given: CommandArgs, world: ToolWorld, scope: Scope): Promise<PastState> {
  const [target = NEWEST, waitMs] = [targetOf(given), waitMsOf(given)]
  const note = (line: string): void => world.terminal.printError(line)
  return await stateAt(await historyOf(given, world), target, scope, waitMs, note)
}

export async function getAt(given: CommandArgs, world: ToolWorld): Promise<Result> {
  const { path, full } = pathsOf(given, world)
  // Load the children too if the Stat is printed, because the Stat includes their number.
  const depth = given.flags.has('s') || world.wantsJson ? 'children' : 'znode'
  const state = await stateOf(given, world, scopeOf(full, depth))
  const id = find(state, full)
  const data = state.database.tree.data(id)
  const stat = state.database.tree.stat(id)
  return dataResult(path, { data, stat }, given, { isClassic: false, dateText, decompress })
}

export async function exportAt(given: CommandArgs, world: ToolWorld): Promise<Result> {
  const { path, full, chroot } = pathsOf(given, world)
  const scope = scopeOf(full)
  const state = await stateOf(given, world, scope)
  find(state, full)
  const text = printExport(path, znodesOf(state, scope, full, chroot))
  const [, file] = given.words
  if (file === undefined) {
    await world.terminal.writeAll(text)
    return { isPrinted: true }
  }
  await writeNew(file, text)
  const json = { file, zxid: hex(state.database.lastZxid) }
  return { text: `${shownName(path)} at ${momentText(state)} is in ${shownName(file)}`, json }
}

export async function blame(given: CommandArgs, world: ToolWorld): Promise<Result> {
  const { terminal, wantsJson } = world
  const { full } = pathsOf(given, world)
  const history = await historyOf(given, world)
  const since = parseTarget(given.values.get('since') ?? '0x0', Date.now())
  const sinceMs = since.kind === 'time' ? since.timeMs : 0
  const sinceZxid = since.kind === 'zxid' ? since.zxid : 0n
  const until = targetOf(given) ?? NEWEST
  const clients = await clientsOf(given, world)
  const isExact = given.flags.has('exact')
  const select = (txn: Txn): readonly Txn[] => {
    const { zxid, timeMs } = txn
    const isOutside = timeMs < sinceMs || zxid < sinceZxid || isBeyond(until, zxid, timeMs)
    return isOutside ? [] : changesAt(txn, full, isExact)
  }
  const scope = (): Scope => scopeOf(full, isExact ? 'znode' : 'subtree')
  const values = given.flags.has('diff')
    ? await EarlierValues.load(history, sinceMs, select, scope)
    : undefined
  let count = 0
  let stretches = 0
  await history.read(
    {
      begin: after => {
        values?.begin()
        const gap =
          stretches++ === 0 ? 'The history begins' : 'After a gap or a restore, it continues'
        terminal.printError(`${gap} after ${hex(after)}`)
      },
      take: txn => {
        for (const change of select(txn)) {
          const diff = values?.apply(change)
          const json = txnJson(change)
          const client = clients.get(json.session)
          const session =
            client === undefined ? json.session : `${json.session} ${shownName(client)}`
          if (wantsJson)
            terminal.print(shownJson({ ...json, client, diff: diff && diffLines(diff) }, 0))
          else {
            terminal.print(txnText({ ...json, session }))
            if (diff !== undefined) terminal.print(`${shownText(diffLines(diff).join('\n'))}\n`)
          }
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

function diffLines(change: Change): readonly string[] {
  if (typeof change === 'string') return [`  (${change})`]
  return change.map(({ sign, text }) => (sign === '…' && text === '' ? sign : `${sign} ${text}`))
}

/**
 * Returns the client of each session that can be identified. The sources are the audit logs, and
 * the current connections of the members that the option `-server` names.
 */
async function clientsOf(
  { values }: CommandArgs,
  { settings }: ToolWorld,
): Promise<Map<string, string>> {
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
