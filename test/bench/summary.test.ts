import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { toMarkdown } from './report.ts'
import { headline, missedGoals, type Run, summaryPages } from './summary.ts'

/** These tests take the runs that are in the tree, so that a new measurement breaks none. */
const RUNS = globSync(join(import.meta.dirname, 'results', '*.json')).map(
  path => ({ ...JSON.parse(readFileSync(path, 'utf8')), page: path }) as Run,
)

test('the pages show the results that are in the tree', () => {
  for (const [path, text] of summaryPages()) {
    assert.equal(readFileSync(path, 'utf8'), text, 'run: npm run docs')
  }
})

test('the list has a row for each goal that the page of a run marks as missed', () => {
  assert.ok(RUNS.length > 0)
  for (const run of RUNS) {
    const rows = missedGoals([run]).split('\n').length - 2
    assert.equal(rows, toMarkdown(run).match(/MISSED/g)?.length ?? 0)
  }
})

test('a range begins with the worst load, and a newer run replaces an older one', () => {
  const run = RUNS.find(({ loads, isBusy }) => loads.length > 20 && isBusy !== true)!
  const rangeOf = (row: string): number[] => {
    const found = new RegExp(`${row}.*?([\\d.]+) \\([\\w-]+\\) to ([\\d.]+)`).exec(headline([run]))
    return [Number(found?.[1]), Number(found?.[2])]
  }
  const [slowest, fastest] = rangeOf('writes per second')
  const [longest, shortest] = rangeOf('p99')
  assert.ok(slowest! < fastest! && longest! > shortest!)
  const swapped = run.loads.map(({ kind, result }) => ({
    kind: kind === 'ours' ? ('apache' as const) : ('ours' as const),
    result,
  }))
  const newer = { ...run, startedAt: '2027-01-01', loads: swapped }
  assert.equal(headline([newer, run]), headline([newer]))
})
