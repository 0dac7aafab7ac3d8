import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { toMarkdown } from './report.ts'
import { withRun } from './stored-results.ts'
import { headline, missedGoals, readRuns, summaryPages } from './summary.ts'

/** These tests take the runs that are in the tree, so that a new measurement breaks none. */
const RUNS = readRuns()

test('the pages show the results that are in the tree', () => {
  for (const [path, text] of summaryPages()) {
    assert.equal(readFileSync(path, 'utf8'), text, 'run: npm run generate')
  }
})

test('the list has a row for each goal that the page of a run marks as missed', () => {
  assert.ok(RUNS.length > 0)
  for (const run of RUNS) {
    const rows = missedGoals([{ ...run, paired: [] }]).split('\n').length - 2
    assert.equal(rows, toMarkdown(run).match(/MISSED/g)?.length ?? 0)
  }
})

test('paired rounds count instead of the short ones, also where they are worse', () => {
  const run = RUNS.find(({ loads, isBusy }) => loads.length > 20 && isBusy !== true)!
  const rounds = {
    ours: { p99Us: [90, 90], cpuUs: [9000, 9000] },
    Apache: { p99Us: [10, 10], cpuUs: [1000, 1000] },
  }
  const runs = [{ ...run, paired: [{ name: 'set-at-500', command: '', rounds }] }]
  assert.match(headline(runs), /at 500 writes per second \| 9 ms \| 1 ms/)
  assert.match(missedGoals(runs), /set-at-500: p99 latency \| 9\.00 \(9\.00 to 9\.00\)/)
})

test('every figure of the pages has been measured', () => {
  for (const [path, text] of summaryPages()) assert.doesNotMatch(text, /NaN/, path)
})

test('a run replaces the loads and scenarios that it has measured, and keeps the others', () => {
  const { loads, ...rest } = RUNS.find(each => each.loads.length > 20)!
  const { scenarios } = RUNS.find(each => each.scenarios.length > 0)!
  const whole = { ...rest, loads, scenarios }
  const partial = { ...rest, loads: loads.slice(0, 1), scenarios: [] }
  const others = loads.filter(({ result }) => result.name !== loads[0]?.result.name)
  assert.deepEqual(withRun([whole], partial), [{ ...whole, loads: others }, partial])
  assert.deepEqual(withRun([whole, partial], whole), [whole])
})
