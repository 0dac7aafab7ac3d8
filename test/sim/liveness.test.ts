import assert from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../tools/test-helpers/seed.ts'
import { play } from './io/play.ts'
import { livenessPlanOf } from './liveness/plan.ts'
import { runLiveness } from './liveness/run.ts'
import { ACCEPTED_PAUSES_MS } from './liveness/slow-seeds.ts'

const SEEDS = 100
const QUICK_SEEDS = 3
const RARE_SEEDS = [
  418, 1434, 1565, 2391, 2480, 3052, 3234, 3846, 4455, 5066, 5105, 5338, 5955, 6116, 9075, 9173,
]

async function playAll(chosen: readonly number[]): Promise<void> {
  for (const seed of chosen) {
    const { checks } = await play({ seed, isLiveness: true })
    assert.ok((checks.get('a healthy majority serves') ?? 0) > 0, `seed ${seed}`)
  }
}

test('a healthy majority serves while the other voters stay broken', () =>
  playAll(seeds(QUICK_SEEDS)))

test('it does so with many seeds', { tags: ['slow'] }, () => playAll(seeds(SEEDS)))

test('it does so with seeds that have found rare faults', { tags: ['slow'] }, () =>
  playAll(RARE_SEEDS),
)

for (const seed of ACCEPTED_PAUSES_MS.keys()) {
  test(`seed ${seed} passes, and still needs its longer bound`, { tags: ['slow'] }, async () => {
    await playAll([seed])
    const strict = { ...livenessPlanOf(seed, false), acceptedPauseMs: 0 }
    await assert.rejects(runLiveness(strict, setImmediate), /a healthy majority serves/)
  })
}
