import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestMember } from '../testing/member.ts'

test('a heavy writer is slowed down for a while, and a light one is not', t => {
  const member = new TestMember()
  const [heavy, light] = [member.connect(40_000), member.connect(40_000)]
  const answeredAfter = (seconds: number): number[] => {
    for (let i = 0; i < seconds; i++) {
      member.advance(1000)
      member.timers.ring()
    }
    member.settle()
    return [heavy.replies.length, light.replies.length]
  }
  const after = t.mock.method(member.timers, 'after')
  member.pipeline.limits.pace.lower(2_000_000)
  for (let i = 0; i < 30; i++) {
    heavy.create(`/heavy${i}`, new Uint8Array(99_900))
    light.create(`/light${i}`)
  }
  assert.deepEqual(answeredAfter(0), [2, 30])
  assert.deepEqual(
    after.mock.calls.map(call => call.arguments[0]),
    [1000],
  )
  assert.deepEqual(answeredAfter(5), [7, 30])
  assert.deepEqual(answeredAfter(7), [30, 30])
})

test('each overflow lowers the rate, and progress keeps it', () => {
  const member = new TestMember()
  const { pace } = member.pipeline.limits
  const rates = [0, 1, 2, 3].map(() => {
    pace.lower(20 << 20)
    member.advance(6000)
    pace.renew()
    member.advance(6000)
    return pace.bytesPerSecond >> 10
  })
  assert.deepEqual(rates, [1024, 256, 64, 32])
})

test('a paced client waits for a quarter of its timeout at most', t => {
  const member = new TestMember()
  const client = member.connect(8000)
  const after = t.mock.method(member.timers, 'after')
  member.pipeline.limits.pace.set(10)
  client.create('/a', new Uint8Array(1000))
  assert.deepEqual(
    after.mock.calls.map(call => call.arguments[0]),
    [2000],
  )
})
