import assert from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../tools/test-helpers/seed.ts'
import { play } from './io/play.ts'

const SEEDS = 200
const QUICK_SEEDS = 3
const RARE_SEEDS = [1434, 1565, 2391, 2480, 3052, 3234, 3846, 5066, 5338, 5955, 6116, 9075, 9173]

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
