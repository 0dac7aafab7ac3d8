/** Many clients ask for more than the member can hold at once, and read slowly. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { writeMulti } from '../../../lib/wire/records/proto.ts'
import { OUTPUT_PIECE_BYTES } from '../connections/output.ts'
import type { TestClient } from '../testing/client.ts'
import { TimedMember } from '../testing/loop.ts'
import { type Keys, TestMember } from '../testing/member.ts'
import { CLIENT_STALLED_MS } from './policy.ts'
import { fixedMemory, type SystemMemory } from './system-memory.ts'

const MIB = 1 << 20
const TIMEOUT_MS = 4000
const VALUE = Uint8Array.from({ length: 300_000 }, (_, i) => i % 251)
const NAMES = Array.from({ length: 300 }, (_, i) => `${i}`.padEnd(1000, 'x')).sort()

/** The process is so large that clients have only their least memory, which is 4 MiB. */
function crowded(count: number, system: Partial<SystemMemory> = {}, config: Keys = {}) {
  const ports = { memory: { ...fixedMemory(64 * MIB), usedBytes: () => 52 * MIB, ...system } }
  const member = new TestMember({ config, ports })
  const { memory } = member.pipeline
  const other = member.connect(40_000)
  other.create('/big', VALUE)
  other.create('/medium', VALUE.subarray(0, 3000))
  other.create('/tiny', VALUE.subarray(0, 900))
  for (const name of NAMES) other.create(`/tiny/${name}`)
  member.settle()
  const clients = Array.from({ length: count }, () => member.connect(TIMEOUT_MS))
  for (const client of clients) client.isReading = false
  const pass = (ms: number) => {
    member.advance(ms)
    member.timers.ring()
    member.pipeline.cycle(() => memory.review())
    for (const client of [other, ...clients]) if (!client.connection.isPaused) client.ping()
    member.settle()
  }
  /** 300 kB take longer than the session timeout. */
  const readSlowly = () => {
    const isBusy = (each: TestClient) => each.isOpen && (each.isPaused || each.queuedBytes() > 0)
    for (let rounds = 0; clients.some(isBusy); rounds++) {
      assert.ok(rounds < 1000, 'all replies arrive')
      pass(400)
      for (const client of clients) client.drain(25_000)
    }
    assert.equal(
      clients.filter(({ isOpen }) => !isOpen).length,
      0,
      memory.offenders.latest ?? 'expired',
    )
    assert.equal(member.database.tree.streams.size, 0)
    member.checkQuiet()
  }
  return { member, memory, other, clients, pass, readSlowly }
}

function multiRead(client: TestClient, path: string, count: number): number {
  const parts = Array.from({ length: count }, () => requestOf('getData', { path, watch: false }))
  return client.ask(OpCode.multiRead, out => writeMulti(out, parts))
}

const bodyOf = (client: TestClient, xid: number) => client.replies.find(r => r.xid === xid)!.body

const READS: Record<string, (client: TestClient) => number> = {
  getData: client => client.read(OpCode.getData, '/big', true),
  'multiRead of streamed values': client => multiRead(client, '/medium', 100),
  'multiRead of copied values': client => multiRead(client, '/tiny', 300),
  'multiRead behind a write': client => {
    client.setData('/', null)
    return multiRead(client, '/tiny', 300)
  },
  'getData between writes': client => {
    client.setData('/', null)
    const xid = client.read(OpCode.getData, '/big')
    client.setData('/', null)
    return xid
  },
  'pipelined small reads': client =>
    Array.from({ length: 100 }, () => client.read(OpCode.getData, '/medium')).at(-1)!,
}

for (const [name, read] of Object.entries(READS)) {
  test(`slow readers keep their connections and sessions: ${name}`, () => {
    const { member, other, clients, readSlowly } = crowded(30)
    const expectedXid = read(other)
    member.settle()
    const xids = clients.map(read)
    member.settle()
    readSlowly()
    const expected = bodyOf(other, expectedXid)
    assert.ok(expected.length > 3000)
    for (const [i, each] of clients.entries()) assert.deepEqual(bodyOf(each, xids[i]!), expected)
  })
}

test('slow readers get whole lists of children', () => {
  const { clients, readSlowly } = crowded(30)
  for (const client of clients) client.read(OpCode.getChildren, '/tiny')
  readSlowly()
  for (const client of clients) {
    assert.ok(new Reader(bodyOf(client, 1)).strings()!.toSorted().join() === NAMES.join())
  }
})

for (const change of ['setData', 'delete']) {
  test(`streamed replies share one copy of the old value after a ${change}`, () => {
    const { member, other, clients, readSlowly } = crowded(30)
    for (const client of clients) client.read(OpCode.getData, '/big', true)
    assert.ok(clients.at(-1)!.connection.hasLongReply)
    if (change === 'delete') other.delete('/big')
    else other.setData('/big', new Uint8Array(VALUE.length))
    other.create('/next', new Uint8Array(VALUE.length))
    member.settle()
    readSlowly()
    for (const client of clients) {
      assert.deepEqual(bodyOf(client, 1).subarray(4, 4 + VALUE.length), VALUE)
      assert.deepEqual([client.received[0]!.kind, client.events.length], ['reply', 1])
    }
  })
}

test('a delayed read begins within a quarter of the timeout, and small reads pass it', () => {
  const { other, clients, pass, readSlowly } = crowded(85)
  for (const client of clients) client.read(OpCode.getData, '/big')
  assert.equal(clients.at(-1)!.queuedBytes(), 0)
  assert.equal(multiRead(other, '/medium', 2), other.last.xid)
  pass(TIMEOUT_MS / 4)
  assert.ok(clients.every(client => client.queuedBytes() > 0))
  readSlowly()
})

test('reads that wait for room do not block each other at globalOutstandingLimit', () => {
  const { clients, readSlowly } = crowded(20, {}, { globalOutstandingLimit: 3 })
  for (const client of clients) multiRead(client, '/tiny', 300)
  readSlowly()
})

test('clients that stop reading are disconnected only if they are in the way', () => {
  for (const count of [2, 9]) {
    const { memory, other, clients, pass } = crowded(count, {}, { minSessionTimeout: 40_000 })
    for (const client of clients) multiRead(client, '/tiny', 300)
    pass(0)
    pass(CLIENT_STALLED_MS - 1)
    assert.equal(memory.offenders.disconnections, 0)
    pass(1)
    pass(0)
    assert.equal(memory.offenders.disconnections > 0, count === 9)
    assert.equal(other.read(OpCode.getData, '/big'), other.last.xid)
    assert.equal(other.last.err, ErrorCode.ok)
  }
})

test("a paused client keeps its session only while the kernel's queue moves, or while it pings", () => {
  const byPeer = new Map<string, { sendBytes: number; receiveBytes: number }>()
  const { member, clients, pass } = crowded(3, {
    socketBytesByPeer: () => byPeer,
    usedBytes: () => 0,
  })
  for (const client of clients) for (let i = 0; i < 9; i++) client.read(OpCode.getData, '/big')
  for (let i = 0; i < 10; i++) {
    byPeer.set(clients[0]!.connection.client, { sendBytes: MIB - i, receiveBytes: 0 })
    byPeer.set(clients[1]!.connection.client, { sendBytes: MIB, receiveBytes: i })
    clients[2]!.ping()
    pass(1000)
  }
  const areAlive = clients.map(({ session }) => member.database.sessions.has(session!))
  assert.deepEqual(areAlive, [true, false, true])
})

test("replies wait for the kernel's buffers if those count towards the limit", () => {
  const delivered = new Map<TestClient, number>()
  const queues = () =>
    [...delivered].map(([{ connection, receivedBytes }, bytes]) => {
      return [connection.client, { sendBytes: receivedBytes - bytes, receiveBytes: 0 }] as const
    })
  const socketBytes = () => queues().reduce((sum, [, { sendBytes }]) => sum + sendBytes, 0)
  const system = { socketBytes, socketBytesByPeer: () => new Map(queues()) }
  const { memory, clients, pass } = crowded(30, system)
  for (const client of clients) {
    client.isReading = true
    delivered.set(client, client.receivedBytes)
    client.read(OpCode.getData, '/big')
  }
  for (let i = 0; i < 100; i++) {
    assert.ok(socketBytes() < 4 * MIB)
    for (const [each, bytes] of delivered) {
      delivered.set(each, Math.min(each.receivedBytes, bytes + 10_000))
    }
    pass(200)
  }
  assert.equal(memory.offenders.disconnections, 0)
  for (const client of clients) assert.ok(bodyOf(client, 1).length > VALUE.length)
})

test('a request that never ends does not keep a session', () => {
  const { member, pass } = crowded(0)
  const endless = member.connect(TIMEOUT_MS)
  endless.push(Uint8Array.of(0, 0, 1, 0))
  for (let i = 1; i <= 10; i++) {
    endless.push(Uint8Array.of(0))
    pass(1000)
  }
  assert.equal(endless.isOpen, false)
})

test('a busy member sends a large value in turns, and an idle member sends it at once', () => {
  const member = new TimedMember()
  const client = member.connect()
  client.create('/big', VALUE)
  member.settle()
  const whole = bodyOf(client, client.read(OpCode.getData, '/big'))

  // Each piece takes a whole slice.
  member.loop.runUntilIdle()
  member.loop.workMs = () => client.receivedBytes
  const xid = client.read(OpCode.getData, '/big')
  assert.ok(client.connection.hasLongReply)
  for (let before = client.receivedBytes; !member.loop.isIdle; before = client.receivedBytes) {
    member.loop.endRound()
    assert.ok(client.receivedBytes <= before + OUTPUT_PIECE_BYTES)
  }
  assert.deepEqual(bodyOf(client, xid), whole)
  assert.equal(client.isPaused, false)
})
