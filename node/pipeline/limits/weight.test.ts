/** One connection can have only a few heavy requests in flight. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'
import { IN_FLIGHT_WEIGHT_MAX } from './limits.ts'

function reads(client: TestClient, type: number, count: number): Uint8Array {
  const frame = (): Uint8Array =>
    client.requestFrame(client.takeXid(), type, out => out.string('/').boolean(false))
  return Buffer.concat(Array.from({ length: count }, frame))
}

test('a write has only a few long writes of another connection before it', () => {
  const member = new TestMember()
  const [client, other] = [member.connect(), member.connect()]
  const value = new Uint8Array(1_000_000)
  for (let i = 0; i < 20; i++) client.setData('/', value)
  other.create('/a')
  assert.equal(member.undelivered, Math.ceil(IN_FLIGHT_WEIGHT_MAX / value.length) + 1)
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
