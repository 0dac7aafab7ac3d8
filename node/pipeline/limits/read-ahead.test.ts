/** Clients that finish sending a request before they read again. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { ByteStream } from '../../tree/replies/streams.ts'
import { PauseReason } from '../connections/pause-reason.ts'
import { UNREAD_REPLIES_PAUSE_BYTES } from '../memory/policy.ts'
import { fixedMemory } from '../memory/system-memory.ts'
import type { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'
import { READ_AHEAD_MAX_BYTES, ReadAhead } from './read-ahead.ts'

const MIB = 1 << 20
const VALUE = new Uint8Array(200_000).fill(7)
const READS = 12

function behind(limitBytes: number) {
  const member = new TestMember({ ports: { memory: fixedMemory(limitBytes) } })
  const client = member.connect()
  client.create('/big', VALUE)
  member.settle()
  client.isReading = false
  for (let i = 0; i < READS; i++) client.read(OpCode.getData, '/big')
  ok(client.connection.isPaused)
  return { member, client }
}

function readAll(client: TestClient) {
  for (let i = 0; i < 1000 && client.isOpen; i++) {
    client.drain()
    client.member.settle()
    client.member.timers.ring()
  }
}

/** Returns how much the member took before it stopped reading. */
function flood(client: TestClient) {
  let bytes = 0
  for (; !client.isPaused && bytes < 100 * MIB; bytes += VALUE.length) client.setData('/big', VALUE)
  return bytes
}

test('a client with unread replies can go on sending, and gets all replies in order', () => {
  const { member, client } = behind(256 * MIB)
  for (let i = 0; i < READS; i++) {
    equal(client.isPaused, false, `request ${i}`)
    client.setData('/big', VALUE, i)
    client.drain(VALUE.length / 2)
  }
  readAll(client)
  deepEqual(
    client.replies.map(({ xid, err }) => [xid, err]),
    Array.from({ length: 1 + 2 * READS }, (_, i) => [i + 1, 0]),
  )
  equal(client.connection.requestBytes(), 0)
  member.checkQuiet()
})

test('requests that were read ahead are executed even if the client closes its side', () => {
  const { member, client } = behind(256 * MIB)
  client.create('/last', VALUE)
  member.pipeline.cycle(() => client.connection.hangUp())
  readAll(client)
  ok(member.database.tree.find('/last') >= 0)
  equal(client.isOpen, false)
})

test('reading ahead counts towards the budget, and stops before other clients suffer', () => {
  const { member, client } = behind(64 * MIB)
  const { memory } = member.pipeline
  const bytes = flood(client)
  ok(bytes > memory.clientsMaxBytes / 4 && bytes < memory.clientsMaxBytes * 0.65, `${bytes}`)
  ok(client.connection.requestBytes() >= bytes)
  const other = member.connect()
  equal(other.read(OpCode.getData, '/big'), other.last.xid)
  equal(memory.offenders.disconnections, 0)
  client.cut()
  equal(client.connection.requestBytes(), 0)
})

test('a client that never reads has a limit even on a large member', () => {
  const { member, client } = behind(8192 * MIB)
  ok(Math.abs(flood(client) - READ_AHEAD_MAX_BYTES) < MIB)
  member.pipeline.cycle(() => client.drain())
  equal(client.isPaused, false)
})

test('a client can keep sending while slow writes work off its backlog, which still shrinks', () => {
  const { member, client } = behind(1024 * MIB)
  for (let i = 0; i < 100; i++) client.setData('/big', VALUE)
  client.isReading = true
  while (client.queuedBytes() > 0) client.drain()
  for (let round = 0; round < 3; round++) {
    const before = client.connection.unreadBytes
    member.durable()
    ok(client.connection.isPaused)
    ok(flood(client) > 0)
    ok(round === 0 || client.connection.unreadBytes < before)
  }
})

test('the limit starts again whenever the client takes some output', t => {
  t.mock.method(ByteStream.prototype, 'append', () => {})
  const half = Object.defineProperty(new Uint8Array(), 'length', {
    value: READ_AHEAD_MAX_BYTES / 2,
  })
  const ahead = new ReadAhead()
  for (const takenBytes of [0, 1]) {
    ahead.add(half, takenBytes)
    equal(ahead.isFull(takenBytes), false)
    ahead.add(half, takenBytes)
    deepEqual([ahead.isFull(takenBytes), ahead.isFull(takenBytes + 1)], [true, false])
  }
})

test('a member that drains or has no role stops reading ahead of a backlog', t => {
  t.mock.getter(ReadAhead.prototype, 'hasCredit', () => true)
  for (const reason of [PauseReason.drain, PauseReason.noRole, PauseReason.rate]) {
    const client = new TestMember().connect()
    client.otherQueuedBytes = 2 * UNREAD_REPLIES_PAUSE_BYTES
    client.ping()
    client.ping()
    client.connection.pause(reason)
    equal(client.isPaused, reason !== PauseReason.rate)
  }
})
