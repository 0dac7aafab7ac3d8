/** `zk log`: reads the transaction logs of any member. */

import { escapedJson } from '../../../lib/base/escape-text.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { JuteError } from '../../../lib/wire/reader.ts'
import { listLogs } from '../../../node/storage/file-names.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { compareLogs, comparisonText } from '../../disk/log-compare.ts'
import { decodeLogEntry, type LogEntry, logEntries } from '../../disk/log-entries.ts'
import { formatLogReport, LogCheck, type LogReport } from '../../disk/log-report.ts'
import { txnJson, txnPartInSubtree, txnText } from '../../disk/txn-text.ts'
import type { ToolContext } from '../tool.ts'
import { transactionCounter } from '../transaction-counter.ts'
import {
  expandToFiles,
  fileSizeBytes,
  LOCAL_DISK,
  requireTwoArguments,
  snapshotZxidsInSameFolder,
} from './disk-files.ts'

export async function readLogs(given: CommandArgs, world: ToolContext): Promise<CommandResult> {
  const { words, flags, values } = given
  if (flags.has('compare'))
    return await compare(requireTwoArguments(words), transactionCounter(world.terminal))
  const print = flags.has('check') ? undefined : printing(values.get('path'), world)
  const count = transactionCounter(world.terminal)
  const reports: LogReport[] = []
  let last: Zxid | undefined
  for (const file of await expandToFiles('transaction log', words, listLogs)) {
    const check = new LogCheck(file, last, await snapshotZxidsInSameFolder(file))
    const report = await read(file, check, print, count)
    reports.push(report)
    world.terminal.print(world.wantsJson ? escapedJson(report, 0) : formatLogReport(report))
    last = check.last
  }
  return { isPrinted: true, exitCode: reports.some(({ problems }) => problems.length > 0) ? 1 : 0 }
}

async function read(
  file: string,
  check: LogCheck,
  print: ((entry: LogEntry) => void) | undefined,
  count: () => void,
): Promise<LogReport> {
  const entries = logEntries(LOCAL_DISK, file)
  for (;;) {
    const next = await entries.next()
    if (next.done === true) return check.report(next.value, fileSizeBytes(file) ?? 0)
    check.take(next.value)
    count()
    try {
      print?.(next.value)
    } catch (error) {
      if (!(error instanceof JuteError)) throw error
      if (!next.value.isDamaged)
        check.addProblem(`${error.message}: ${file} at byte ${next.value.offset}`)
    }
  }
}

/**
 * Returns a function that prints transactions. With `top`, it prints only those that affect that
 * subtree.
 */
function printing(
  top: string | undefined,
  { terminal, wantsJson }: ToolContext,
): (entry: LogEntry) => void {
  return entry => {
    const whole = txnJson(decodeLogEntry(entry))
    const txn = top === undefined ? whole : txnPartInSubtree(whole, top)
    if (txn === undefined) return
    const { isDamaged } = entry
    if (wantsJson) terminal.print(escapedJson({ ...txn, ...(isDamaged && { isDamaged }) }, 0))
    else terminal.print(`${isDamaged ? 'DAMAGED ' : ''}${txnText(txn)}`)
  }
}

/**
 * Yields the entries of all transaction logs at `path`. Any problem that is found in a log is added
 * to `problems`.
 */
async function* entriesOf(
  path: string,
  problems: string[],
  count: () => void,
): AsyncGenerator<LogEntry> {
  let last: Zxid | undefined
  for (const file of await expandToFiles('transaction log', [path], listLogs)) {
    const check = new LogCheck(file, last, await snapshotZxidsInSameFolder(file))
    const entries = logEntries(LOCAL_DISK, file)
    let next = await entries.next()
    for (; next.done !== true; next = await entries.next()) {
      check.take(next.value)
      count()
      yield next.value
    }
    problems.push(...check.report(next.value, 0).problems)
    last = check.last
  }
}

async function compare(
  places: readonly [string, string],
  count: () => void,
): Promise<CommandResult> {
  const problems: string[] = []
  const [left, right] = places
  const result = await compareLogs(
    entriesOf(left, problems, count),
    entriesOf(right, problems, count),
  )
  const different = result.different.map(pair => pair.map(entry => txnJson(decodeLogEntry(entry))))
  const lines = different.flatMap(([a, b]) =>
    a && b ? [`< ${txnText(a)}`, `> ${txnText(b)}`] : [],
  )
  return {
    text: [comparisonText(result, places), ...lines, ...problems].join('\n'),
    json: { ...result, different, problems },
    exitCode: result.isConsistent && problems.length === 0 ? 0 : 1,
  }
}
