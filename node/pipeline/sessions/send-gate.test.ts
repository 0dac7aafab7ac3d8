import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { ENDING_TIMEOUT_MS } from '../../sessions/tracker.ts'
import { type Keys, TestMember } from '../testing/member.ts'

const EPHEMERAL = 1

/** A client with a timeout of 6 s and a lock. It has sent one ping after `pingMs`, if given. */
function holder(member: TestMember, pingMs?: number) {
  const client = member.connect(6000)
  client.create('/lock', null, EPHEMERAL)
  member.settle()
  member.advance(pingMs ?? 0)
  if (pingMs !== undefined) client.ping()
  return client
}

/** A client watches, and is silent for this long before the znode appears. */
function watchedAfter(
  silentMs: number,
  config: Keys = {},
  paths = ['/a'],
  connect = (member: TestMember) => holder(member, 2000),
) {
  const member = new TestMember({ config })
  const watcher = connect(member)
  const writer = member.connect(40_000)
  for (const path of paths) watcher.read(OpCode.exists, path, true)
  member.advance(silentMs)
  for (const path of paths) {
    writer.create(path)
    member.settle()
  }
  return { member, watcher, writer }
}

test('a client that pings after a third of its timeout gets notifications at once', () => {
  assert.equal(watchedAfter(2100).watcher.events.length, 1)
})

test('a notification for a silent client waits for its next request', () => {
  const { member, watcher } = watchedAfter(2101)
  member.advance(3800)
  assert.deepEqual(watcher.events, [])
  watcher.create('/not-durable-yet')
  assert.equal(watcher.events.length, 1)
})

test('a withheld notification does not keep the session alive', () => {
  const { member, watcher } = watchedAfter(5000)
  member.advance(3000)
  member.settle()
  assert.ok(!member.database.sessions.has(watcher.session!))
  assert.deepEqual(watcher.events, [])
})

test('session.holdNotifications=false sends to a silent client', () => {
  const { watcher } = watchedAfter(5000, { 'session.holdNotifications': false })
  assert.equal(watcher.events.length, 1)
})

test('session.lockGuarantee=false sends to a silent client', () => {
  assert.equal(watchedAfter(5000, { 'session.lockGuarantee': false }).watcher.events.length, 1)
})

test('a session without ephemerals is notified at once, and expires as usual', () => {
  const { member, watcher } = watchedAfter(5900, {}, ['/a'], each => each.connect(6000))
  assert.equal(watcher.events.length, 1)
  member.advance(2100)
  member.settle()
  assert.ok(!member.database.sessions.has(watcher.session!))
})

for (const [kind, pingMs] of [
  ['pings late', 4000],
  ['has not pinged yet', undefined],
] as const) {
  test(`a holder that ${kind} is notified at once, and its session outlasts its read timeout`, () => {
    const { member, watcher } = watchedAfter(4150, {}, ['/a'], each => holder(each, pingMs))
    assert.equal(watcher.events.length, 1)
    member.advance(4400)
    assert.equal(member.undelivered, 0)
    member.advance(1500)
    assert.equal(member.undelivered, 1)
  })
}

test('only one ping is assumed in each silence', () => {
  const { member, watcher, writer } = watchedAfter(3000, {}, ['/a'], each => {
    const client = holder(each)
    client.read(OpCode.exists, '/b', true)
    return client
  })
  member.advance(1300)
  writer.create('/b')
  member.settle()
  assert.equal(watcher.events.length, 1)
})

test('after the lease, a client is served until it takes a lock', () => {
  const member = new TestMember()
  const { clock, pipeline } = member
  const client = member.connect()
  pipeline.cycle(() => pipeline.gate.openUntil(clock.nowMs, false, clock.nowMs + 1000))
  const xid = client.read(OpCode.exists, '/')
  client.create('/lock', null, EPHEMERAL)
  member.settle()
  assert.equal(client.last.xid, xid)
})

test('megabytes of withheld notifications count as unread, and all arrive in pieces', () => {
  const paths = Array.from({ length: 30 }, (_, i) => `/${i}${'x'.repeat(100_000)}`)
  const { watcher } = watchedAfter(3000, {}, paths)
  assert.ok(watcher.connection.queuedBytes() > 3_000_000)
  watcher.ping()
  assert.equal(watcher.events.length, paths.length)
  assert.ok(watcher.connection.output.longestBytes < 200_000)
  assert.equal(watcher.connection.queuedBytes(), 0)
})

test('a late reply is sent without a ping, and restarts the timeout', () => {
  const member = new TestMember()
  const client = holder(member)
  const xid = client.create('/slow')
  member.advance(5000)
  member.settle()
  assert.equal(client.last.xid, xid)
  member.advance(5900)
  assert.ok(client.isOpen)
  assert.equal(member.undelivered, 0)
})

test('without a lease a member sends nothing, also to a new client, until it is renewed', () => {
  const member = new TestMember()
  const { clock, pipeline } = member
  const client = member.connect()
  const renew = (): void => pipeline.cycle(() => pipeline.gate.openUntil(clock.nowMs + 100, false))
  renew()
  member.advance(100)
  const xid = client.read(OpCode.exists, '/')
  assert.deepEqual(client.replies, [])
  const late = member.open()
  late.attach()
  member.settle()
  assert.equal(late.session, undefined)
  renew()
  assert.notEqual(late.session, undefined)
  assert.equal(client.last.xid, xid)
})

test('a silent client is disconnected after its timeout, and a quarter tick before it expires', () => {
  for (let offsetMs = 0; offsetMs < 2000; offsetMs += 250) {
    const member = new TestMember()
    member.advance(offsetMs)
    const client = member.connect(6000)
    let silentMs = 0
    for (; client.isOpen; silentMs += 50) member.advance(50)
    const closedMs = silentMs
    for (; member.undelivered === 0; silentMs += 50) member.advance(50)
    assert.ok(closedMs >= 6000 && silentMs <= 8000, `${closedMs} and ${silentMs} ms`)
    assert.equal(silentMs - closedMs, 500)
  }
})

for (const [when, renewedMs, isOpen] of [
  ['before it ends keeps serving the holders of locks', 99, true],
  ['after it has ended needs its leader to confirm the holders of locks', 100, false],
] as const) {
  test(`a learner whose lease is renewed ${when}`, () => {
    const member = new TestMember()
    const { clock, pipeline } = member
    const { gate } = pipeline
    holder(member)
    const [connection] = pipeline.connections
    assert.ok(connection !== undefined)
    gate.confirmed(connection, connection.doubt)
    pipeline.cycle(() => gate.openUntil(clock.nowMs + 100, true))
    member.advance(renewedMs)
    pipeline.cycle(() => gate.openUntil(clock.nowMs + 1000, true))
    assert.equal(gate.isOpen(connection), isOpen)
    gate.confirmed(connection, connection.doubt)
    assert.ok(gate.isOpen(connection))
  })
}

test('a session that is ending needs the lease, though its znodes are gone', () => {
  const member = new TestMember()
  const [closing, ending, plain] = [member.connect(), member.connect(), member.connect()]
  const { gate } = member.pipeline
  closing.ask(OpCode.closeSession)
  member.database.sessions.set(ending.session!, ENDING_TIMEOUT_MS)
  const open = () => [closing, ending, plain].map(({ connection }) => gate.isOpen(connection))
  gate.openUntil(member.clock.nowMs, false, member.clock.nowMs + 1)
  assert.deepEqual(open(), [false, false, true])
  gate.openUntil(1e9, false)
  gate.close()
  assert.deepEqual(open(), [false, false, false])
})

test('a shared value waits for the lease like any other reply', () => {
  const member = new TestMember()
  const client = holder(member)
  const sendParts = (parts: readonly Uint8Array[]) =>
    parts.every(part => client.send(part.slice(), part.length))
  Object.assign(client, { sendParts })
  client.setData('/lock', new Uint8Array(100_000))
  member.settle()
  client.read(OpCode.getData, '/lock')
  const { receivedBytes } = client
  member.pipeline.gate.close()
  const xid = client.read(OpCode.getData, '/lock')
  assert.equal(client.receivedBytes, receivedBytes)
  member.pipeline.cycle(() => member.pipeline.gate.openUntil(1e9, false))
  assert.equal(client.last.xid, xid)
})

test('a silent client gets a reset, which does not wait behind lost data', t => {
  const member = new TestMember()
  const { reset } = Object.assign(holder(member), { reset: t.mock.fn() })
  member.advance(9000)
  assert.equal(reset.mock.callCount(), 1)
})

test('a withheld reply leaves after a long wait for the lease, though a notification followed it', () => {
  const { member, watcher, writer } = watchedAfter(0)
  const { pipeline } = member
  pipeline.gate.close()
  const xid = watcher.read(OpCode.exists, '/b', true)
  writer.create('/b')
  member.settle()
  member.advance(3000)
  pipeline.cycle(() => pipeline.gate.openUntil(1e9, false))
  assert.deepEqual([watcher.last.xid, watcher.events.length], [xid, 2])
})

test('a learner asks once about an assumed ping, and says when it was due', t => {
  const member = new TestMember()
  const [watcher, writer] = [holder(member), member.connect()]
  const { pipeline } = member
  const asked = t.mock.method(pipeline, 'askLeader')
  pipeline.gate.openUntil(1e9, true)
  for (const path of ['/a', '/b']) watcher.read(OpCode.exists, path, true)
  member.advance(2500)
  assert.equal(pipeline.gate.assumedPingAgoMs(watcher.connection), 0)
  for (const path of ['/a', '/b']) {
    writer.create(path)
    member.settle()
  }
  assert.deepEqual([watcher.events, asked.mock.callCount()], [[], 1])
  assert.equal(pipeline.gate.assumedPingAgoMs(watcher.connection), 400)
})
