/** Compares the transaction logs of two members, transaction by transaction. */

import { hex, type Zxid } from '../../lib/wire/ids.ts'
import { isSameTxn } from '../../lib/wire/records/txn-identity.ts'
import type { LogEntry } from './log-entries.ts'

/** A run of consecutive transactions with the same result in the comparison. */
export interface ComparedRun {
  readonly where: 'both' | 'left' | 'right' | 'different'
  readonly first: string
  readonly last: string
  readonly count: number
}

export interface LogComparison {
  readonly runs: readonly ComparedRun[]
  /**
   * Pairs of transactions that have the same zxid but different bytes. Only the first
   * `DIFFERENT_MAX` pairs are listed.
   */
  readonly different: readonly (readonly [LogEntry, LogEntry])[]
  /**
   * Whether the logs have the same transactions where they overlap. One of them may begin earlier
   * or end later than the other. Any other difference means that the members have different
   * histories, or that a file is missing.
   */
  readonly isConsistent: boolean
}

const DIFFERENT_MAX = 10
const RUNS_MAX = 1000

type Entries = AsyncIterator<LogEntry, unknown>

/** Returns the next entry after `last`, skipping damaged and repeated ones. */
async function after(entries: Entries, last: Zxid | undefined): Promise<LogEntry | undefined> {
  for (;;) {
    const { done, value } = await entries.next()
    if (done === true) return undefined
    if (!value.isDamaged && (last === undefined || value.zxid > last)) return value
  }
}

export async function compareLogs(left: Entries, right: Entries): Promise<LogComparison> {
  const runs: { where: ComparedRun['where']; first: Zxid; last: Zxid; count: number }[] = []
  const different: (readonly [LogEntry, LogEntry])[] = []
  const add = (where: ComparedRun['where'], zxid: Zxid): void => {
    const run = runs.at(-1)
    if (run?.where !== where) runs.push({ where, first: zxid, last: zxid, count: 1 })
    else Object.assign(run, { last: zxid, count: run.count + 1 })
  }
  let a = await after(left, undefined)
  let b = await after(right, undefined)
  while ((a !== undefined || b !== undefined) && runs.length < RUNS_MAX) {
    if (b === undefined || (a !== undefined && a.zxid < b.zxid)) {
      add('left', a!.zxid)
      a = await after(left, a!.zxid)
    } else if (a === undefined || b.zxid < a.zxid) {
      add('right', b.zxid)
      b = await after(right, b.zxid)
    } else {
      const same = isSameTxn(a.bytes, b.bytes)
      if (!same && different.length < DIFFERENT_MAX) different.push([a, b])
      add(same ? 'both' : 'different', a.zxid)
      a = await after(left, a.zxid)
      b = await after(right, b.zxid)
    }
  }
  const shared = runs.findIndex(({ where }) => where === 'both')
  const isConsistent =
    runs.length === 0 ||
    (shared !== -1 && shared <= 1 && runs.length - shared <= 2 && different.length === 0)
  return {
    runs: runs.map(run => ({ ...run, first: hex(run.first), last: hex(run.last) })),
    different,
    isConsistent,
  }
}

export function comparisonText(
  { runs, isConsistent }: LogComparison,
  [left, right]: readonly [string, string],
): string {
  const places = {
    both: 'the same in both',
    left: `only in ${left}`,
    right: `only in ${right}`,
    different: 'DIFFERENT',
  }
  const lines = runs.map(({ where, first, last, count }) => {
    return `${first === last ? first : `${first} to ${last}`}: ${count} ${places[where]}`
  })
  const verdict = isConsistent
    ? 'One history: nothing contradicts.'
    : 'These are different histories, or log files are missing.'
  return [...lines, verdict].join('\n')
}
