/** `zk log`: reads the transaction logs of any member. */

import { shownJson } from '../../../lib/base/shown.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { JuteError } from '../../../lib/wire/reader.ts'
import { listLogs } from '../../../node/storage/file-names.ts'
import type { CommandArgs, Result } from '../../command.ts'
import { compareLogs, comparisonText } from '../../disk/log-compare.ts'
import { type LogEntry, logEntries, txnOf } from '../../disk/log-entries.ts'
import { LogCheck, type LogReport, reportText } from '../../disk/log-report.ts'
import { partAt, txnJson, txnText } from '../../disk/txn-text.ts'
import type { ToolWorld } from '../tool.ts'
import { DISK, filesOf, sizeOf, snapshotsBeside, twoOf } from './disk-files.ts'

export async function readLogs(given: CommandArgs, world: ToolWorld): Promise<Result> {
  const { words, flags, values } = given
  if (flags.has('compare')) return await compare(twoOf(words))
  const print = flags.has('check') ? undefined : printing(values.get('path'), world)
  const reports: LogReport[] = []
  let last: Zxid | undefined
  for (const file of await filesOf('transaction log', words, listLogs)) {
    const check = new LogCheck(file, last, await snapshotsBeside(file))
    const report = await read(file, check, print)
    reports.push(report)
    world.terminal.print(world.wantsJson ? shownJson(report, 0) : reportText(report))
    last = check.last
  }
  return { isPrinted: true, exitCode: reports.some(({ problems }) => problems.length > 0) ? 1 : 0 }
}

async function read(
  file: string,
  check: LogCheck,
  print: ((entry: LogEntry) => void) | undefined,
): Promise<LogReport> {
  const entries = logEntries(DISK, file)
  for (;;) {
    const next = await entries.next()
    if (next.done === true) return check.report(next.value, sizeOf(file) ?? 0)
    check.take(next.value)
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
  { terminal, wantsJson }: ToolWorld,
): (entry: LogEntry) => void {
  return entry => {
    const whole = txnJson(txnOf(entry))
    const txn = top === undefined ? whole : partAt(whole, top)
    if (txn === undefined) return
    const { isDamaged } = entry
    if (wantsJson) terminal.print(shownJson({ ...txn, ...(isDamaged && { isDamaged }) }, 0))
    else terminal.print(`${isDamaged ? 'DAMAGED ' : ''}${txnText(txn)}`)
  }
}

/**
 * Yields the entries of all transaction logs at `path`. Any problem that is found in a log is added
 * to `problems`.
 */
async function* entriesOf(path: string, problems: string[]): AsyncGenerator<LogEntry> {
  let last: Zxid | undefined
  for (const file of await filesOf('transaction log', [path], listLogs)) {
    const check = new LogCheck(file, last, await snapshotsBeside(file))
    const entries = logEntries(DISK, file)
    let next = await entries.next()
    for (; next.done !== true; next = await entries.next()) {
      check.take(next.value)
      yield next.value
    }
    problems.push(...check.report(next.value, 0).problems)
    last = check.last
  }
}

async function compare(places: readonly [string, string]): Promise<Result> {
  const problems: string[] = []
  const [left, right] = places
  const result = await compareLogs(entriesOf(left, problems), entriesOf(right, problems))
  const different = result.different.map(pair => pair.map(entry => txnJson(txnOf(entry))))
  const lines = different.flatMap(([a, b]) =>
    a && b ? [`< ${txnText(a)}`, `> ${txnText(b)}`] : [],
  )
  return {
    text: [comparisonText(result, places), ...lines, ...problems].join('\n'),
    json: { ...result, different, problems },
    exitCode: result.isConsistent && problems.length === 0 ? 0 : 1,
  }
}
