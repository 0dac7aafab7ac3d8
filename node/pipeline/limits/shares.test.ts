/** load.md "Floods" */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { TestClient } from '../testing/client.ts'
import { TestClock, TestMember } from '../testing/member.ts'
import { WEIGHT_MAX } from './limits.ts'
import { SHARE_MS } from './shares.ts'

const READ_MS = 0.01

/** A read looks at the clock once, and so takes READ_MS. */
class PassingClock extends TestClock {
  override monotonicMs(): number {
    this.nowMs += READ_MS
    return this.nowMs
  }
}

function reads(client: TestClient, type: number, count: number): Uint8Array {
  const frame = (): Uint8Array =>
    client.requestFrame(client.takeXid(), type, out => out.string('/').boolean(false))
  return Buffer.concat(Array.from({ length: count }, frame))
}

function answered(clients: readonly TestClient[]): number {
  return clients.reduce((sum, { received }) => sum + received.length, 0)
}

test('a round has few shares, however many clients flood, and all of them get their replies', () => {
  const member = new TestMember({ ports: { clock: new PassingClock() } })
  const clients = Array.from({ length: 10 }, () => member.connect())
  const share = SHARE_MS / READ_MS + 32
  for (const client of clients) {
    client.push(reads(client, OpCode.exists, 1000))
    assert.ok(client.isPaused && answered([client]) <= share)
  }
  const other = member.connect()
  other.push(reads(other, OpCode.exists, 100))
  assert.equal(answered([other]), 100)
  for (let before = answered(clients); before < 10_000; before = answered(clients)) {
    member.timers.ring()
    assert.ok(answered(clients) > before && answered(clients) <= before + 2 * share)
    const counts = clients.map(client => answered([client]))
    assert.ok(Math.max(...counts) - Math.min(...counts) <= share)
  }
  for (const { replies } of clients) assert.ok(replies.every(({ xid }, i) => xid === i + 1))
  for (const _ of clients) member.timers.ring()
  member.checkQuiet()
})

test('the chunks of one round have one share, and the next round has a new one', () => {
  for (const isOneRound of [true, false]) {
    const member = new TestMember({ ports: { clock: new PassingClock() } })
    const client = member.connect()
    for (let i = 0; i < 10; i++) {
      member.pipeline.receive(
        client.connection,
        reads(client, OpCode.exists, 100),
        isOneRound ? 0 : i,
      )
    }
    assert.equal(client.isPaused, isOneRound)
  }
})

test('a write has only a few long writes of another connection before it', () => {
  const member = new TestMember()
  const [client, other] = [member.connect(), member.connect()]
  const value = new Uint8Array(1_000_000)
  for (let i = 0; i < 20; i++) client.setData('/', value)
  other.create('/a')
  assert.equal(member.undelivered, Math.ceil(WEIGHT_MAX / value.length) + 1)
  member.settle()
  assert.equal(client.replies.length, 20)
  assert.equal(client.connection.weight, 0)
  member.checkQuiet()
})

test('only a few long reads wait behind a write, also of a client that reads slowly', () => {
  const member = new TestMember()
  const client = member.connect()
  client.create('/a')
  client.push(reads(client, OpCode.getChildren, 500))
  assert.ok(client.connection.waiting.length < 20)
  client.otherQueuedBytes = 2 << 20
  member.settle()
  client.otherQueuedBytes = 0
  client.drain()
  assert.equal(client.replies.length, 501)
  member.checkQuiet()
})
