import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { TestMember, testConfig } from '../testing/member.ts'
import { ConnectionLimits } from './connection-limits.ts'
import { ConnectionThrottle } from './connection-throttle.ts'

type Options = ConstructorParameters<typeof ConnectionThrottle>[0]

function throttle(options: Partial<Options>): ConnectionThrottle {
  const all = { ...testConfig().throttle.connections, ...options }
  return new ConnectionThrottle(all, new TestRandom(1), 0)
}

/** How many of `count` attempts at `nowMs` are admitted. */
function admitted(one: ConnectionThrottle, count: number, nowMs: number): number {
  let inside = 0
  for (let i = 0; i < count; i++) if (one.admit('global', nowMs)) inside++
  return inside
}

test('a disabled limit admits every connection', () => {
  const off = throttle({ tokens: 0 })
  assert.equal(admitted(off, 10_000, 0), 10_000)
  assert.equal(off.dropProbability, 0)
})

test('time adds tokens up to the size of the bucket, and each connection takes some', () => {
  const one = throttle({ tokens: 10, fillTimeMs: 100, fillCount: 2 })
  assert.equal(admitted(one, 20, 0), 10)
  assert.equal(one.deficit, 10)
  assert.equal(admitted(one, 20, 99), 0)
  assert.equal(admitted(one, 20, 100), 2)
  assert.equal(admitted(one, 20, 350), 4)
  // The remaining 50 ms count towards the next step.
  assert.equal(admitted(one, 20, 400), 2)
  assert.equal(admitted(one, 50, 1_000_000), 10)
})

test('new, renewed and local sessions have their own weights', () => {
  const one = throttle({
    tokens: 7,
    fillTimeMs: 1_000_000,
    weightEnabled: true,
    globalSessionWeight: 3,
    localSessionWeight: 1,
    renewSessionWeight: 2,
  })
  assert.ok(one.admit('global', 0))
  assert.equal(one.deficit, 3)
  assert.ok(one.admit('renewed', 0))
  assert.equal(one.deficit, 5)
  assert.ok(!one.admit('global', 0))
  assert.ok(one.admit('local', 0))
  assert.ok(!one.admit('renewed', 0))
  assert.ok(one.admit('local', 0))
  assert.equal(one.deficit, 7)
})

test('an empty bucket raises the chance of an early refusal, a full one lowers it', () => {
  const one = throttle({
    tokens: 5,
    fillTimeMs: 1,
    fillCount: 1,
    freezeTimeMs: 10,
    dropIncrease: 0.25,
    dropDecrease: 0.1,
  })
  admitted(one, 5, 0)
  admitted(one, 100, 0)
  assert.equal(one.dropProbability, 0.25)
  admitted(one, 5, 5)
  assert.equal(one.dropProbability, 0.25)
  // From 11 on there are tokens again: the probability falls step by step, but not below 0.
  for (let nowMs = 11; nowMs < 100; nowMs += 11) one.admit('global', nowMs)
  assert.equal(one.dropProbability, 0)
})

test('a connection without a token is closed without a reply', () => {
  const config = { connection_throttle_tokens: 2, connection_throttle_fill_time: 1000 }
  const member = new TestMember({ config })
  member.connect()
  const second = member.connect()
  const refused = member.open()
  refused.attach()
  assert.ok(!refused.isOpen)
  assert.equal(refused.receivedBytes, 0)
  assert.equal(member.pipeline.metrics.connection_rejected.value, 1)
  member.clock.nowMs += 1000
  const again = member.open()
  again.reattach(second.session!)
  assert.equal(again.session, second.session)
})

test('connections are counted by address and by listener until they end', () => {
  const member = new TestMember({ config: { maxClientCnxns: 2, maxCnxns: 3 } })
  const { connections } = member.pipeline.limits
  const plain = member.open('10.0.0.1').connection.listener
  const other = { secure: true }
  assert.equal(connections.refusal(plain, '10.0.0.1'), undefined)
  const second = member.open('10.0.0.1')
  assert.match(connections.refusal(plain, '10.0.0.1') ?? '', /maxClientCnxns=2 .* 10\.0\.0\.1/)
  assert.equal(connections.refusal(plain, '10.0.0.2'), undefined)
  assert.equal(connections.refusal(other, '10.0.0.1'), undefined)
  const third = member.open('10.0.0.2')
  assert.match(connections.refusal(plain, '10.0.0.3') ?? '', /maxCnxns=3/)
  assert.equal(connections.refusal(other, '10.0.0.3'), undefined)
  second.cut()
  third.cut()
  third.cut()
  assert.equal(connections.refusal(plain, '10.0.0.1'), undefined)
})

test('TLS handshakes are limited by their key and by memory', () => {
  const { config, memory, metrics, ports } = new TestMember({ config: { memoryLimitInMb: 64 } })
    .pipeline
  for (const [outstandingHandshakes, most] of [
    [3, 3],
    [0, 128],
    [500, 128],
  ] as const) {
    const limits = new ConnectionLimits(
      { ...config.limits, outstandingHandshakes },
      memory,
      metrics,
      ports,
    )
    limits.handshakes = most - 1
    assert.equal(limits.isBusyShakingHands, false)
    limits.handshakes++
    assert.equal(limits.isBusyShakingHands, true)
  }
})

test('the handshake charges each kind of session its own weight', t => {
  for (const localSessionsEnabled of [false, true]) {
    const member = new TestMember({ config: { localSessionsEnabled }, serverId: 1 })
    const admit = t.mock.method(member.pipeline.limits.connectRequests, 'admit')
    member.open().reattach(member.connect().session!)
    assert.deepEqual(
      admit.mock.calls.map(call => call.arguments[0]),
      [localSessionsEnabled ? 'local' : 'global', 'renewed'],
    )
  }
})
