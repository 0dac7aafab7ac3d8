/** Commands that read the history of a subtree: `blame`, `get --at` and `export --at`. */
import { createReadStream } from 'node:fs'
import { createInterface } from 'node:readline'
import type { PastState } from '../../../archive/history.ts'
import type { TreeScope } from '../../../archive/scope.ts'
import { isAfterTarget, NEWEST_TARGET, parseRestoreTarget } from '../../../archive/target.ts'
import { askFourLetterWord } from '../../../client/io/sockets.ts'
import { printExport } from '../../../client/subtree/export-file.ts'
import type { ValueChange } from '../../../client/values/change.ts'
import { escapedJson, escapeName, escapeText } from '../../../lib/base/escape-text.ts'
import { printHostPort } from '../../../lib/wire/config-string.ts'
import { hex } from '../../../lib/wire/ids.ts'
import type { Txn } from '../../../lib/wire/records/txn.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { parseClientLine, subtreeChangesInTxn } from '../../disk/blame.ts'
import { txnJson, txnText } from '../../disk/txn-text.ts'
import { CommandError } from '../../errors.ts'
import { dataResult } from '../../znode-commands.ts'
import { decompress } from '../decompress.ts'
import { writeNewFile } from '../files.ts'
import { dateText } from '../local-dates.ts'
import { findEnsemble } from '../members/members.ts'
import { tlsOptionsOf } from '../members/probes.ts'
import { memoryGuardedScope } from '../memory-guard.ts'
import type { ToolContext } from '../tool.ts'
import { transactionCounter } from '../transaction-counter.ts'
import { EarlierValues } from './earlier-values.ts'
import { targetFromOptions } from './history-source.ts'
import {
  chrootedPathArgument,
  describePointInTime,
  findPastZnode,
  historyFromOptions,
  loadPastState,
  pastZnodeBatches,
  waitMsOf,
} from './past-state.ts'

async function stateOf(
  given: CommandArgs,
  world: ToolContext,
  scope: TreeScope,
): Promise<PastState> {
  const [target = NEWEST_TARGET, waitMs] = [targetFromOptions(given), waitMsOf(given)]
  const note = (line: string): void => world.terminal.printError(line)
  return await loadPastState(await historyFromOptions(given, world), target, scope, waitMs, note)
}

export async function getFromPast(given: CommandArgs, world: ToolContext): Promise<CommandResult> {
  const { path, full } = chrootedPathArgument(given, world)
  // Load the children too if the Stat is printed, because the Stat includes their number.
  const depth = given.flags.has('s') || world.wantsJson ? 'children' : 'znode'
  const state = await stateOf(given, world, memoryGuardedScope(full, depth, world.terminal))
  const id = findPastZnode(state, full)
  const data = state.database.tree.data(id)
  const stat = state.database.tree.stat(id)
  return dataResult(path, { data, stat }, given, { isClassic: false, dateText, decompress })
}

export async function exportFromPast(
  given: CommandArgs,
  world: ToolContext,
): Promise<CommandResult> {
  const { path, full, chroot } = chrootedPathArgument(given, world)
  const scope = memoryGuardedScope(full, 'subtree', world.terminal)
  const state = await stateOf(given, world, scope)
  findPastZnode(state, full)
  const text = printExport(path, pastZnodeBatches(state, scope, full, chroot))
  const [, file] = given.words
  if (file === undefined) {
    await world.terminal.writeAll(text)
    return { isPrinted: true }
  }
  await writeNewFile(file, text)
  const json = { file, zxid: hex(state.database.lastZxid) }
  return {
    text: `${escapeName(path)} at ${describePointInTime(state)} is in ${escapeName(file)}`,
    json,
  }
}

export async function runBlame(given: CommandArgs, world: ToolContext): Promise<CommandResult> {
  const { terminal, wantsJson } = world
  const { full } = chrootedPathArgument(given, world)
  const history = await historyFromOptions(given, world)
  const since = parseRestoreTarget(given.values.get('since') ?? '0x0', Date.now())
  const sinceMs = since.kind === 'time' ? since.timeMs : 0
  const sinceZxid = since.kind === 'zxid' ? since.zxid : 0n
  const until = targetFromOptions(given) ?? NEWEST_TARGET
  const clients = await clientsOf(given, world)
  const isExact = given.flags.has('exact')
  const select = (txn: Txn): readonly Txn[] => {
    const { zxid, timeMs } = txn
    const isOutside = timeMs < sinceMs || zxid < sinceZxid || isAfterTarget(until, zxid, timeMs)
    return isOutside ? [] : subtreeChangesInTxn(txn, full, isExact)
  }
  const scope = (): TreeScope => memoryGuardedScope(full, isExact ? 'znode' : 'subtree', terminal)
  const values = given.flags.has('diff')
    ? await EarlierValues.load(history, sinceMs, select, scope)
    : undefined
  let count = 0
  let stretches = 0
  const countTransaction = transactionCounter(terminal)
  await history.read(
    {
      begin: after => {
        values?.begin()
        const gap =
          stretches++ === 0 ? 'The history begins' : 'After a gap or a restore, it continues'
        terminal.printError(`${gap} after ${hex(after)}`)
      },
      take: txn => {
        countTransaction()
        for (const change of select(txn)) {
          const diff = values?.apply(change)
          const json = txnJson(change)
          const client = clients.get(json.session)
          const session =
            client === undefined ? json.session : `${json.session} ${escapeName(client)}`
          if (wantsJson)
            terminal.print(escapedJson({ ...json, client, diff: diff && diffLines(diff) }, 0))
          else {
            terminal.print(txnText({ ...json, session }))
            if (diff !== undefined) terminal.print(`${escapeText(diffLines(diff).join('\n'))}\n`)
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
  if (count === 0) terminal.printError(`The history shows no change of ${escapeName(full)}`)
  return { isPrinted: true }
}

function diffLines(change: ValueChange): readonly string[] {
  if (typeof change === 'string') return [`  (${change})`]
  return change.map(({ sign, text }) => (sign === '…' && text === '' ? sign : `${sign} ${text}`))
}

/**
 * Returns the client of each session that can be identified. The sources are the audit logs, and
 * the current connections of the members that the option `-server` names.
 */
async function clientsOf(
  { values }: CommandArgs,
  { settings }: ToolContext,
): Promise<Map<string, string>> {
  const clients = new Map<string, string>()
  const take = (line: string): void => {
    const found = parseClientLine(line)
    if (found !== undefined) clients.set(...found)
  }
  const members = settings.isNamed === true ? (await findEnsemble(settings, undefined)).members : []
  for (const { place } of members) {
    const server = { ...place, address: place.host, name: printHostPort(place) }
    const { text } = await askFourLetterWord(server, 'cons', tlsOptionsOf(settings.options))
    for (const line of text.split('\n')) take(line)
  }
  for (const file of values.get('audit')?.split(',') ?? []) {
    for await (const line of createInterface(createReadStream(file))) take(line)
  }
  return clients
}
