import assert from 'node:assert/strict'
import { test } from 'node:test'
import { thisMachine } from '../report.ts'
import type { AppResult } from './results.ts'
import { missedAppGoals, worstApps } from './summary.ts'

function result(name: string, cpuMs: number, stalls: readonly number[]): AppResult {
  const apache = { server: 'apache', cpuMs: 10, stepMs: 1, stallMs: 30, rssBytes: 1 } as const
  const ours = stalls.map(stallMs => ({ ...apache, server: 'ours' as const, cpuMs, stallMs }))
  return { name, command: '', machine: thisMachine(), rounds: [apache, ...ours] }
}

const RESULTS = [result('registry', 1.25, [5, 90, 5]), result('write-900k', 20, [5, 5, 5])]

test('the README names every lost workload, even if it is not in the chart', () => {
  assert.match(
    worstApps([...RESULTS, result('close-10k', 11, [5])]),
    /13% of Apache's .* was 200%\.\nApache needed less.*\n\n.*900 kB: 200%\n.*at once: 110%$/,
  )
})

test('if no workload is lost, the README still has the worst result', () => {
  assert.match(worstApps([RESULTS[0]!, result('close-10k', 9, [5])]), / was 90%\.$/)
})

test('extreme cases do not improve the mean', () => {
  assert.match(worstApps([...RESULTS, result('count-2m', 0.001, [5])]), /\b13% of Apache's/)
})

test('only the goals that are missed are listed', () => {
  assert.deepEqual(
    missedAppGoals(RESULTS).map(([, figure]) => figure),
    ['registry: longest stall, ms', 'write-900k: CPU'],
  )
})
