import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Outcome, type Step, worseThan } from './compare.ts'
import { passes } from './judge.ts'

const QUIET: Step = {
  name: 'step',
  bystanders: 100,
  disconnected: 0,
  expired: 0,
  longestWaitMs: 1000,
  failedProbes: 0,
  failedReaders: 0,
}
const day = (change: Partial<Step> = {}): Outcome => ({ steps: [{ ...QUIET, ...change }] })

function verdict(ours: Outcome[], apache: Outcome = day()): Promise<boolean> {
  return passes(
    async kind => (kind === 'ours' ? ours.shift()! : apache),
    3,
    () => {},
  )
}

void test('one more disconnect, expiry or failure than on Apache is worse', () => {
  for (const measure of ['disconnected', 'expired', 'failedProbes', 'failedReaders']) {
    assert.equal(worseThan(day(), day({ [measure]: 1 })).length, 1, measure)
    assert.deepEqual(worseThan(day({ [measure]: 1 }), day({ [measure]: 1 })), [], measure)
  }
  assert.deepEqual(worseThan(day(), day({ longestWaitMs: 5000 })), ['step: a longer wait'])
})

void test('the random choices of clients are not held against either side', () => {
  const ours = day({ bystanders: 120, disconnected: 120, longestWaitMs: 3000 })
  assert.deepEqual(worseThan(day({ disconnected: 100 }), ours), [])
})

void test('the majority of plays decides, even if they are worse in different measures', async () => {
  assert.equal(await verdict([day({ expired: 1 }), day(), day()]), true)
  assert.equal(await verdict([day({ expired: 1 }), day(), day({ failedProbes: 1 })]), false)
})

void test('a failure of zkcluster is not outvoted', async () => {
  assert.equal(await verdict([day(), { steps: [], failure: 'no leader' }, day()]), false)
})

void test('a day without anything to compare does not pass', async () => {
  assert.equal(await verdict([day(), day(), day()], { steps: [], failure: 'no start' }), false)
})
