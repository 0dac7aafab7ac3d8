import assert from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../tools/test-helpers/seed.ts'
import { fuzzMembers } from './member.ts'

const INPUTS = 20_000

test('malformed input disturbs no other client', { tags: ['slow'] }, () => {
  for (const seed of seeds(2)) {
    try {
      const { inputs, frames, rounds, txns } = fuzzMembers(seed, INPUTS / 2)
      assert.equal(inputs, INPUTS / 2)
      assert.ok(frames > 1000 && rounds > 100 && txns > 1000, 'the run was long enough')
    } catch (error) {
      throw new Error(`npm run fuzz -- --seed ${seed} --inputs ${INPUTS / 2}`, { cause: error })
    }
  }
})
