/** Requests that come too fast wait, without an effect on other clients. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Log } from '../../../lib/base/ports.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { AddWatchMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import { UNREAD_REPLIES_MAX_BYTES, UNREAD_REPLIES_PAUSE_BYTES } from '../memory/policy.ts'
import { fixedMemory } from '../memory/system-memory.ts'
import { AUTH_IDS_MAX } from '../security/auth-requests.ts'
import type { TestClient } from '../testing/client.ts'
import { TestEnsemble } from '../testing/ensemble.ts'
import { type Keys, NO_LOG, TestMember } from '../testing/member.ts'
import { addWatch } from '../testing/watchers.ts'
import { FORWARDED_FULL_BYTES, UNREAD_REQUESTS_PAUSE_BYTES } from './limits.ts'

/** `count` requests in one chunk, as a client that pipelines sends them. */
function pushAll(client: TestClient, frames: readonly Uint8Array[]): void {
  client.push(Buffer.concat(frames))
}

function creates(client: TestClient, count: number): Uint8Array[] {
  const acl = [{ perms: 31, scheme: 'world', id: 'anyone' }]
  return Array.from({ length: count }, () =>
    client.requestFrame(client.takeXid(), OpCode.create, writer =>
      proto.createRequest.write(writer, { path: '/n-', data: null, acl, flags: 2 }),
    ),
  )
}

function reads(client: TestClient, path: string, count: number): Uint8Array[] {
  return Array.from({ length: count }, () =>
    client.requestFrame(client.takeXid(), OpCode.getData, writer =>
      proto.pathWatch.write(writer, { path, watch: false }),
    ),
  )
}

function assertInOrder(client: TestClient, count: number): void {
  assert.deepEqual(
    client.replies.map(reply => reply.xid),
    Array.from({ length: count }, (_, i) => i + 1),
  )
}

test('above the global limit a connection waits, and gets all replies in order', () => {
  const member = new TestMember({ config: { globalOutstandingLimit: 10 } })
  const client = member.connect()
  pushAll(client, creates(client, 100))
  assert.ok(client.isPaused)
  assert.equal(member.pipeline.limits.outstanding, 11)
  // A client without requests in flight is served all the same.
  const other = member.open()
  other.attach()
  assert.equal(member.pipeline.limits.outstanding, 12)
  assert.ok(!other.isPaused)
  while (member.undelivered > 0) {
    member.durable(3)
    assert.ok(member.pipeline.limits.outstanding <= 12)
  }
  assertInOrder(client, 100)
  assert.ok(!client.isPaused)
  member.checkQuiet()
})

test('the member executes no requests from a client that does not read its replies', () => {
  const member = new TestMember()
  const client = member.connect()
  client.create('/big', new Uint8Array(100_000))
  member.settle()
  client.isReading = false
  for (let i = 0; i < 10; i++) pushAll(client, reads(client, '/big', 20))
  assert.ok(client.connection.isPaused)
  const limit = UNREAD_REPLIES_PAUSE_BYTES + 2 * 100_000
  assert.ok(client.queuedBytes() < limit, `${client.queuedBytes()} bytes wait`)
  const other = member.connect()
  other.read(OpCode.getData, '/big')
  assert.equal(other.last.err, ErrorCode.ok)
  while (client.queuedBytes() > 0) {
    client.drain(70_000)
    assert.ok(client.queuedBytes() < limit)
  }
  assertInOrder(client, 201)
  assert.ok(!client.isPaused)
  member.checkQuiet()
})

test('deferred reads wait until their client reads, unless a write follows them', {
  tags: ['slow'],
}, () => {
  const member = new TestMember()
  const [reading, slow, lazy] = [member.connect(), member.connect(), member.connect()]
  reading.create('/big', new Uint8Array(500_000))
  member.settle()
  slow.isReading = false
  lazy.isReading = false
  lazy.create('/n-', null, 2)
  pushAll(lazy, [...reads(lazy, '/big', 400), ...creates(lazy, 1)])
  for (const client of [reading, slow]) {
    client.create('/n-', null, 2)
    pushAll(client, reads(client, '/big', 400))
  }
  member.settle()
  assertInOrder(reading, 402)
  // Its reads had to be executed, but their values stay in the tree.
  assert.ok(lazy.connection.output.heldBytes + lazy.queuedBytes() < UNREAD_REPLIES_PAUSE_BYTES)
  assert.ok(lazy.isOpen)
  member.pipeline.cycle(() => lazy.connection.close('the client has left'))
  assert.ok(slow.isOpen)
  while (slow.queuedBytes() > 0) {
    assert.ok(slow.queuedBytes() < UNREAD_REPLIES_PAUSE_BYTES + 1_000_000)
    slow.drain(300_000)
  }
  assertInOrder(slow, 401)
  member.checkQuiet()
  member.checkRecovery()
})

test('connections paused by each other and by the limit all continue', { tags: ['slow'] }, () => {
  const member = new TestMember({ config: { globalOutstandingLimit: 5 } })
  const clients = Array.from({ length: 4 }, () => member.connect())
  clients[0]!.create('/big', new Uint8Array(900_000))
  member.settle()
  for (const client of clients) {
    client.isReading = false
    pushAll(client, [...creates(client, 3), ...reads(client, '/big', 30), ...creates(client, 3)])
  }
  for (let i = 0; i < 1000; i++) {
    member.durable(1)
    for (const client of clients) client.drain(500_000)
  }
  member.settle()
  for (const client of clients) client.drain()
  for (const [i, client] of clients.entries()) assertInOrder(client, i === 0 ? 37 : 36)
  member.checkQuiet()
})

test('hundreds of paused connections all continue, though not every turn checks all', {
  tags: ['slow'],
}, () => {
  for (const passingMs of [0, 1]) {
    const member = new TestMember({ config: { globalOutstandingLimit: 10 } })
    const clients = Array.from({ length: 500 }, () => member.connect())
    for (const client of clients) pushAll(client, [...creates(client, 3), ...reads(client, '/', 2)])
    assert.ok(member.pipeline.limits.heldBack.size > 400)
    while (member.undelivered > 0) {
      member.clock.nowMs += passingMs
      member.durable(7)
    }
    for (const client of clients) assertInOrder(client, 5)
    member.checkQuiet()
  }
})

test('a watcher that never reads is disconnected before its events fill the memory', () => {
  const member = new TestMember()
  const watcher = member.connect()
  const writer = member.connect()
  writer.create('/a')
  member.settle()
  watcher.ask(OpCode.addWatch, out => proto.pathType.write(out, { path: '/a', type: 0 }))
  watcher.isReading = false
  watcher.otherQueuedBytes = UNREAD_REPLIES_MAX_BYTES - 1000
  let events = 0
  for (; events < 1000 && watcher.isOpen; events++) {
    writer.setData('/a', null)
    member.settle()
  }
  assert.ok(!watcher.isOpen)
  assert.ok(events > 10 && events < 40, `${events} events were kept`)
  assert.equal(member.database.watches.size, 0)
})

test('the events of one transaction are sent before all of them are made', () => {
  const member = new TestMember()
  const [client, watcher] = [member.connect(), member.connect()]
  watcher.ask(OpCode.addWatch, writer => writer.string('/').int(AddWatchMode.persistentRecursive))
  const acl = [{ perms: 31, scheme: 'world', id: 'anyone' }]
  const parts = Array.from({ length: 5000 }, (_, i) =>
    requestOf('create', { path: `/${i}`, data: null, acl, flags: 0 }),
  )
  client.ask(OpCode.multi, writer => proto.writeMulti(writer, parts))
  member.settle()
  assert.equal(watcher.events.length, parts.length)
  assert.ok(watcher.connection.output.longestBytes < 100_000)
})

test('a single reply may exceed the limit of unread output', { tags: ['slow'] }, () => {
  const member = new TestMember({ config: { 'jute.maxbuffer': 100 << 20 } })
  const client = member.connect()
  client.create('/huge', new Uint8Array(UNREAD_REPLIES_MAX_BYTES + 5_000_000))
  member.settle()
  client.ask(OpCode.addWatch, out => proto.pathType.write(out, { path: '/', type: 0 }))
  client.isReading = false
  client.read(OpCode.getData, '/huge')
  member.connect().create('/a')
  member.settle()
  assert.ok(client.isOpen)
  client.isReading = true
  client.drain()
  assert.equal(client.events.length, 1)
  assert.ok(client.last.body.length > UNREAD_REPLIES_MAX_BYTES)
})

test('the bytes that may arrive before the session exists have a limit', { tags: ['slow'] }, () => {
  const member = new TestMember()
  const client = member.open()
  client.attach()
  const chunk = Buffer.concat(creates(client, 1000))
  let sent = 0
  for (; !client.isPaused && sent < 100; sent++) {
    client.push(sent === 0 ? chunk : Buffer.concat(creates(client, 1000)))
  }
  assert.ok(client.isPaused)
  assert.ok(client.connection.unreadBytes <= UNREAD_REQUESTS_PAUSE_BYTES + chunk.length)
  member.settle()
  assert.ok(!client.isPaused)
  assertInOrder(client, sent * 1000)
  member.checkQuiet()
})

test('auth requests are throttled like others, and the number of ids is limited', {
  tags: ['slow'],
}, () => {
  const member = new TestMember()
  const client = member.connect()
  client.isReading = false
  const auth = (i: number): Uint8Array =>
    client.requestFrame(i, OpCode.auth, writer =>
      proto.authRequest.write(writer, {
        type: 0,
        scheme: 'digest',
        auth: new TextEncoder().encode(`u${i % 50}:p`),
      }),
    )
  for (let i = 0; i < 200 && !client.connection.isPaused; i++) {
    pushAll(
      client,
      Array.from({ length: 1000 }, (_, j) => auth(i * 1000 + j)),
    )
  }
  assert.ok(client.connection.isPaused)
  assert.equal(client.connection.ids.length, 51)

  const greedy = member.connect()
  for (let i = 0; greedy.isOpen && i < 2 * AUTH_IDS_MAX; i++) {
    greedy.ask(OpCode.auth, writer =>
      proto.authRequest.write(writer, {
        type: 0,
        scheme: 'digest',
        auth: new TextEncoder().encode(`user${i}:p`),
      }),
    )
  }
  assert.ok(!greedy.isOpen)
  assert.equal(greedy.last.err, ErrorCode.authFailed)
  assert.equal(greedy.connection.ids.length, AUTH_IDS_MAX)
})

test('a multiRead that repeats a large value is refused before it takes memory', t => {
  const member = new TestMember()
  const client = member.connect()
  client.create('/big', new Uint8Array(1_000_000))
  member.settle()
  const ask = (count: number): void => {
    client.ask(OpCode.multiRead, writer =>
      proto.writeMulti(
        writer,
        Array.from({ length: count }, () => requestOf('getData', { path: '/big', watch: false })),
      ),
    )
  }
  ask(10)
  assert.equal(proto.readMultiResults(new Reader(client.last.body)).length, 10)
  const send = t.mock.method(client, 'send')
  ask(10_000)
  assert.ok(send.mock.calls[0]!.arguments[0].length < 100_000)
  assert.equal(client.last.err, ErrorCode.marshallingError)
  assert.equal(client.last.body.length, 0)
  ask(1)
  assert.equal(client.last.err, ErrorCode.ok)
})

test('large writes wait while much is in flight to the leader, small ones do not', () => {
  const ensemble = new TestEnsemble(1)
  const learner = ensemble.members[1]!
  const clients = Array.from({ length: 20 }, () => learner.open())
  for (const client of clients) client.attach()
  ensemble.settle()
  const value = new Uint8Array(1_000_000)
  for (const client of clients) client.create('/n-', value, 2)
  const { limits } = learner.pipeline
  assert.ok(limits.forwardedBytes >= FORWARDED_FULL_BYTES)
  assert.ok(limits.forwardedBytes < FORWARDED_FULL_BYTES + 1.1 * value.length)
  const waiting = clients.filter(client => client.isPaused)
  assert.equal(waiting.length, 15)
  const other = learner.open()
  other.attach()
  assert.ok(!other.isPaused)
  ensemble.settle()
  for (const client of clients) assert.equal(client.last.err, ErrorCode.ok)
  assert.equal(limits.forwardedBytes, 0)
  assert.ok(waiting.every(client => !client.isPaused))
})

/**
 * Clients that watch one path and read nothing. The first one also has earlier output to read. They
 * use three kinds of watches, so that too few are alike to share their events.
 */
class LazyWatchers {
  readonly clients: readonly TestClient[]
  /** The most unread output of all of them together. */
  peakBytes = 0

  constructor(member: TestMember, path: string, count: number, firstBytes: number) {
    this.clients = Array.from({ length: count }, (_, i) => {
      const client = member.connect()
      const mode = i % 3 === 0 ? AddWatchMode.persistent : AddWatchMode.persistentRecursive
      addWatch(client, i % 3 === 2 ? '/' : path, mode)
      client.isReading = false
      const send = client.send.bind(client)
      client.send = (bytes, length) => {
        const isTaken = send(bytes, length)
        this.peakBytes = Math.max(this.peakBytes, this.waitingBytes)
        return isTaken
      }
      return client
    })
    this.clients[0]!.otherQueuedBytes = firstBytes
  }

  get left(): TestClient[] {
    return this.clients.filter(({ isOpen }) => isOpen)
  }

  get waitingBytes(): number {
    return this.left.reduce((sum, client) => sum + client.queuedBytes(), 0)
  }
}

test('unread replies may take an eighth of the memory, unless a key sets another limit', () => {
  const limitWith = (config: Keys): number =>
    new TestMember({ config, ports: { memory: fixedMemory(2 ** 32) } }).pipeline.memory
      .unreadMaxBytes
  assert.equal(limitWith({}), 2 ** 29)
  assert.equal(limitWith({ 'client.unreadMaxBytes': 5 }), 5)
})

test('above the total limit of unread output, the slowest readers are disconnected first', () => {
  const reasons: unknown[] = []
  const log: Log = { ...NO_LOG, warn: (_event, facts) => void reasons.push(facts?.['reason']) }
  const member = new TestMember({ config: { 'client.unreadMaxBytes': 1_000_000 }, ports: { log } })
  const writer = member.connect()
  const path = `/${'x'.repeat(10_000)}`
  writer.create(path)
  member.settle()
  const lazy = new LazyWatchers(member, path, 20, 100_000)
  for (let i = 0; i < 10; i++) {
    writer.setData(path, new Uint8Array(1))
    member.settle()
  }
  assert.ok(lazy.peakBytes < 1_020_000, `${lazy.peakBytes} bytes waited`)
  assert.ok(!lazy.clients[0]!.isOpen, 'the worst one is gone')
  const { left } = lazy
  assert.ok(left.length > 5 && left.length < 19, `${left.length} stay`)
  assert.equal(reasons.length, 20 - left.length)
  assert.match(String(reasons[0]), /^session 0x\w+ from 127.* held 1\d\d KiB for unread replies/)
  for (const client of left) {
    client.drain()
    assert.equal(client.events.length, 10)
  }
  member.checkQuiet()
})

test('unread output of closing sessions counts towards the limit', () => {
  const member = new TestMember({ config: { 'client.unreadMaxBytes': 1_000_000 } })
  const writer = member.connect()
  writer.create('/big', new Uint8Array(400_000))
  member.settle()
  const clients = Array.from({ length: 4 }, () => {
    const client = member.connect()
    client.isReading = false
    // Without a write in front, closeSession would wait until the value has been read.
    client.setData('/', null)
    client.read(OpCode.getData, '/big')
    client.ask(OpCode.closeSession)
    member.settle()
    return client
  })
  const isCut = clients.map(client => client.connection.isDropped)
  assert.deepEqual(isCut, [true, true, false, false])
  member.checkQuiet()
})

test('an event for many watchers counts as unread output while it is sent', {
  tags: ['slow'],
}, () => {
  const member = new TestMember({ config: { 'client.unreadMaxBytes': 3_000_000 } })
  const path = `/${'x'.repeat(500_000)}`
  const writer = member.connect()
  writer.create(path)
  member.settle()
  const lazy = new LazyWatchers(member, path, 20, 200_000)
  // This client is disconnected first, in the middle of its own write.
  const [worst] = lazy.clients
  worst!.setData(path, new Uint8Array(1))
  member.settle()
  assert.ok(!worst!.isOpen)
  assert.ok(lazy.left.length > 3, `${lazy.left.length} stay`)
  assert.ok(lazy.peakBytes < 3_600_000, `${lazy.peakBytes} bytes waited`)
  writer.read(OpCode.exists, path)
  assert.equal(writer.last.err, ErrorCode.ok)
  member.checkQuiet()
})

for (const hasWrite of [false, true]) {
  test(`a full socket stops deferred reads only if no write follows (write: ${hasWrite})`, () => {
    const member = new TestMember()
    const client = member.connect()
    client.create('/a')
    for (let i = 0; i < 3; i++) client.read(OpCode.exists, '/a')
    if (hasWrite) client.delete('/a')
    client.otherQueuedBytes = 2 * UNREAD_REPLIES_PAUSE_BYTES
    member.settle()
    assert.equal(client.replies.length, hasWrite ? 5 : 2)
    client.otherQueuedBytes = 0
    client.drain()
    assert.equal(client.replies.length, hasWrite ? 5 : 4)
    member.checkQuiet()
  })
}

test('the socket pauses if much arrives before the session exists', () => {
  const client = new TestMember().open()
  client.attach()
  client.push(new Uint8Array(UNREAD_REQUESTS_PAUSE_BYTES))
  assert.equal(client.isPaused, false)
  client.push(new Uint8Array(1))
  assert.equal(client.isPaused, true)
})

test('a connection has a limited number of different ids, of a limited length', () => {
  const member = new TestMember()
  const logIn = (client: TestClient, user: string) => {
    client.ask(OpCode.auth, out => out.int(0).string('digest').string(`${user}:password`))
    return client.last.err
  }
  const client = member.connect()
  logIn(client, 'user1')
  for (let i = 1; i < AUTH_IDS_MAX; i++) assert.equal(logIn(client, `user${i}`), ErrorCode.ok)
  assert.ok(client.connection.baseBytes() > member.connect().connection.baseBytes() + 6000)
  assert.equal(logIn(client, 'last'), ErrorCode.authFailed)
  assert.equal(logIn(member.connect(), 'x'.repeat(1000)), ErrorCode.authFailed)
  assert.deepEqual([client.isOpen, member.pipeline.stats.authFailedCount], [false, 2])
})

test('incomplete, deferred and throttled requests count as memory of their connection', () => {
  const client = new TestMember({ config: { request_throttle_max_requests: 2 } }).connect()
  client.create('/a')
  for (const length of [1000, 2000]) client.read(OpCode.exists, '/'.padEnd(length, 'x'))
  client.push(new Uint8Array(4000))
  assert.equal(Math.floor(client.connection.requestBytes() / 1000), 7)
})
