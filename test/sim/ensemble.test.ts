import assert from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../tools/test-helpers/seed.ts'
import { PROCEDURES } from './administrator/procedures.ts'
import { FAULTS } from './faults/table.ts'
import { play } from './io/play.ts'
import { planOf } from './run.ts'
import { THEMES } from './themes.ts'

const SEEDS = 80
/** Some faults and procedures are so rare that it takes this many seeds to meet all of them. */
const PLANNED_SEEDS = 160
const QUICK_SEEDS = 3
const RARE_SEEDS = [165, 484, 731, 1581]

async function playAll(chosen: readonly number[]): Promise<ReadonlyMap<string, number>> {
  const checks = new Map<string, number>()
  for (const seed of chosen) {
    const result = await play({ seed })
    for (const [name, more] of result.checks) checks.set(name, (checks.get(name) ?? 0) + more)
  }
  return checks
}

test('ensembles keep all promises under random faults', async () => {
  const checks = await playAll(seeds(QUICK_SEEDS))
  assert.ok([...checks.values()].some(count => count > 0))
})

test('they do so with many seeds, which check every promise', { tags: ['slow'] }, async () => {
  const all = seeds(SEEDS)
  for (const [name, count] of await playAll(all)) {
    assert.ok(count > all.length, `${name} was checked ${count} times`)
  }
})

test('they do so with seeds that have found rare faults', { tags: ['slow'] }, async () => {
  const checks = await playAll(RARE_SEEDS)
  assert.ok([...checks.values()].some(count => count > 0))
})

test("every fault and procedure occurs in some seed, and so do Apache's rules and a calm end", () => {
  const plans = Array.from({ length: PLANNED_SEEDS }, (_, i) => planOf(i + 1, false))
  assert.ok(plans.some(({ hasApache }) => hasApache === true))
  assert.ok(plans.some(({ isCalmAtEnd }) => isCalmAtEnd))
  assert.ok(plans.some(({ hasCrowd }) => hasCrowd))
  for (const { name } of THEMES)
    assert.ok(
      plans.some(({ theme }) => theme === name),
      name,
    )
  const done = plans.flatMap(({ faults, procedure }) => [...faults, procedure])
  const names = new Set(done.map(each => each?.name))
  assert.deepEqual(
    [...FAULTS, ...PROCEDURES].map(({ name }) => name).filter(name => !names.has(name)),
    [],
  )
})

test('the same seed gives the same trace, and the trace changes nothing', {
  tags: ['slow'],
}, async () => {
  for (const seed of [1, 2, 3]) {
    const first = await play({ seed, isTracing: true })
    const again = await play({ seed, isTracing: true })
    const silent = await play({ seed })
    assert.equal(first.traceHash, again.traceHash, `seed ${seed}`)
    assert.equal(first.events, silent.events, `seed ${seed}`)
    assert.equal(first.writes, silent.writes, `seed ${seed}`)
  }
})
