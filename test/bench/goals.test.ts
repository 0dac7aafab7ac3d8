/** Goals name their loads. A goal with a wrong name would never be checked. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { figureGoal, loadGoal, loadsWithGoals } from './goals.ts'
import { ENSEMBLE_LOADS, WORKLOADS, type Workload } from './load/workloads.ts'

test('every goal names an existing load', () => {
  const loads = new Set(WORKLOADS.map(({ name }) => name))
  const named = loadsWithGoals()
  assert.ok(named.length > 10)
  for (const name of [...named, ...ENSEMBLE_LOADS]) assert.ok(loads.has(name), name)
})

test('standalone servers and ensembles have separate goals', () => {
  const workload = (name: string): Workload => WORKLOADS.find(one => one.name === name)!
  assert.deepEqual(loadGoal(workload('get-d16'), { members: 1 }), {
    cpu: 0.12,
    throughput: 2,
    p99: 0.6,
  })
  assert.deepEqual(loadGoal(workload('set-d16'), { members: 1 }), {
    cpu: 0.3,
    throughput: 1.3,
    p99: 0.6,
  })
  assert.deepEqual(loadGoal(workload('set-d16'), { members: 3 }), {
    cpu: 0.2,
    throughput: 1.5,
    p99: 0.6,
  })
  assert.deepEqual(loadGoal(workload('set-at-500'), { members: 3 }), { p99: 0.6 })
  assert.deepEqual(figureGoal('rolling', 'lost requests'), { most: 0 })
  assert.equal(figureGoal('rolling', 'a member stops, ms'), undefined)
})
