import assert from 'node:assert/strict'
import { test } from 'node:test'
import { configOf, ONLY_VOTER } from '../testing/server.ts'
import { pauseRefusal } from './process-commands.ts'

for (const [name, keys, role, pauseMs, isRefused] of [
  ['an ordinary leader', {}, 'leading', 500, false],
  ['a leader with a large heap', {}, 'leading', 2500, true],
  ['a follower with the same heap', {}, 'following', 2500, false],
  ['a starved follower', {}, 'following', 6000, true],
  ['a leader with short ticks', { tickTime: 500 }, 'leading', 600, true],
  ['a leader without leader.timeoutMs', { 'leader.timeoutMs': 0 }, 'leading', 2500, false],
  ['a member without a role', {}, 'looking', 60_000, false],
] as const) {
  void test(`${name} ${isRefused ? 'refuses' : 'allows'} a profile`, () => {
    const config = configOf({ ...ONLY_VOTER, tickTime: 2000, ...keys })
    assert.equal(pauseRefusal(config, role, pauseMs) !== undefined, isRefused)
  })
}
