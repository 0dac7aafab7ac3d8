import assert from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../tools/test-helpers/seed.ts'
import { play } from './io/play.ts'

const SEEDS = 200
const QUICK_SEEDS = 3

async function playAll(count: number): Promise<void> {
  for (const seed of seeds(count)) {
    const { checks } = await play({ seed, isLiveness: true })
    assert.ok((checks.get('a healthy majority serves') ?? 0) > 0, `seed ${seed}`)
  }
}

test('a healthy majority serves while the other voters stay broken', () => playAll(QUICK_SEEDS))

test('it does so with many seeds', { tags: ['slow'] }, () => playAll(SEEDS))
