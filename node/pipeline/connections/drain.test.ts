/** Which connections a stopping member closes, and when. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'
import {
  ConnectionDrain,
  DRAIN_BURST,
  DRAIN_IDLE_MS,
  DRAIN_MAX_MS,
  DRAIN_PAUSE_MS,
  DRAIN_PAUSE_WAIT_MS,
  DRAIN_READING_MS,
  DRAIN_SPREAD_MS,
} from './drain.ts'
import { PauseReason } from './pause-reason.ts'

/** Starts a drain; `poll` takes the milliseconds since its start. */
function drain(member: TestMember): { readonly poll: (afterMs: number) => boolean } {
  const { clock } = member
  const startedMs = clock.nowMs
  const drained = new ConnectionDrain(member.pipeline, 'the member stops', startedMs)
  return {
    poll: afterMs => {
      clock.nowMs = startedMs + afterMs
      return drained.poll(clock.nowMs)
    },
  }
}

function errorsOf(client: TestClient): readonly number[] {
  return client.replies.map(reply => reply.err)
}

test('at shutdown, idle clients are disconnected, and others after their replies', () => {
  const member = new TestMember()
  const [busy, idle] = [member.connect(), member.connect()]
  busy.create('/a')
  busy.read(OpCode.exists, '/a')
  const { poll } = drain(member)
  assert.ok(!poll(0))
  assert.ok(idle.isOpen, 'it may be about to ask')
  assert.ok(!poll(DRAIN_IDLE_MS))
  assert.ok(!idle.isOpen)
  assert.ok(busy.isOpen)
  member.settle()
  assert.ok(!poll(DRAIN_IDLE_MS + 1), 'who was just answered may ask again')
  assert.ok(poll(DRAIN_IDLE_MS * 2))
  assert.deepEqual(errorsOf(busy), [ErrorCode.ok, ErrorCode.ok])
  assert.ok(!busy.isOpen)
  const late = member.open()
  late.attach()
  assert.ok(!late.isOpen)
  member.checkQuiet()
})

test('at shutdown, a client that was idle for long is disconnected at once', () => {
  const member = new TestMember()
  member.connect()
  member.clock.nowMs += DRAIN_IDLE_MS
  assert.ok(drain(member).poll(0))
})

test('at shutdown, many idle clients are disconnected in slices', () => {
  const member = new TestMember()
  const clients = Array.from({ length: DRAIN_BURST * 5 }, () => member.connect())
  member.clock.nowMs += DRAIN_IDLE_MS
  const { poll } = drain(member)
  const open = (): number => clients.filter(client => client.isOpen).length
  assert.ok(!poll(0))
  assert.equal(open(), DRAIN_BURST * 4)
  assert.ok(!poll(DRAIN_SPREAD_MS / 2))
  assert.equal(open(), DRAIN_BURST * 1.5)
  assert.ok(poll(DRAIN_SPREAD_MS))
  assert.equal(open(), 0)
})

test('at shutdown, a client with rare requests is disconnected after a reply', () => {
  const member = new TestMember()
  const client = member.connect()
  const { poll } = drain(member)
  for (const ms of [0, DRAIN_PAUSE_MS - 1]) {
    assert.ok(!poll(ms))
    client.read(OpCode.exists, '/')
    assert.ok(client.isOpen, 'how long it thinks is not known, or is not long')
  }
  assert.ok(!poll(DRAIN_PAUSE_MS * 2))
  client.read(OpCode.exists, '/')
  assert.ok(!client.isOpen)
  assert.deepEqual(errorsOf(client), [0, 0, 0])
})

test('at shutdown, a client whose reply was late may send further requests', () => {
  const member = new TestMember()
  const client = member.connect()
  const { poll } = drain(member)
  client.create('/a')
  member.settle()
  assert.ok(!poll(DRAIN_PAUSE_MS * 2))
  client.create('/b')
  assert.ok(!poll(DRAIN_PAUSE_MS * 4))
  member.settle()
  assert.ok(client.isOpen)
  assert.ok(!poll(DRAIN_PAUSE_MS * 6))
  client.create('/c')
  member.settle()
  assert.ok(!client.isOpen)
  assert.deepEqual(errorsOf(client), [0, 0, 0])
})

test('at shutdown, a watch event does not count as a reply', () => {
  const member = new TestMember()
  const [watcher, writer] = [member.connect(), member.connect()]
  watcher.read(OpCode.exists, '/a', true)
  const { poll } = drain(member)
  assert.ok(!poll(0))
  for (let ms = 0; ms <= DRAIN_PAUSE_WAIT_MS; ms += DRAIN_PAUSE_MS / 2) {
    watcher.read(OpCode.exists, '/a', true)
    writer.read(OpCode.exists, '/a')
    assert.equal(poll(ms), false)
  }
  writer.create('/a')
  member.settle()
  assert.ok(!writer.isOpen, 'it always asked, and ends with an answer in the end')
  assert.equal(watcher.events.length, 1)
  assert.ok(watcher.isOpen)
})

test('at shutdown, the member waits for the rest of a request, with a limit', () => {
  const member = new TestMember()
  const [slow, stuck] = [member.connect(), member.connect()]
  const frame = slow.requestFrame(slow.takeXid(), OpCode.sync, writer => writer.string('/'))
  slow.push(frame.subarray(0, 9))
  stuck.push(frame.subarray(0, 9))
  const { poll } = drain(member)
  assert.ok(!poll(0))
  assert.ok(!poll(100))
  slow.push(frame.subarray(9))
  assert.equal(slow.last.err, ErrorCode.ok)
  assert.ok(!poll(101))
  assert.ok(!poll(101 + DRAIN_IDLE_MS))
  assert.ok(!slow.isOpen)
  assert.ok(stuck.isOpen)
  assert.ok(poll(DRAIN_READING_MS))
})

test('at shutdown, a client with constant requests gets its replies, and no more of it is read', () => {
  const member = new TestMember()
  const client = member.connect()
  const { poll } = drain(member)
  client.create('/first')
  for (let ms = 0; ms < DRAIN_READING_MS; ms += 100) {
    client.create(`/${ms}`)
    assert.ok(!poll(ms))
    member.durable(1)
  }
  assert.ok(!client.isPaused)
  assert.ok(!poll(DRAIN_READING_MS))
  assert.ok(client.isPaused)
  member.settle()
  assert.ok(poll(DRAIN_READING_MS + 1))
  assert.equal(client.replies.length, DRAIN_READING_MS / 100 + 1)
  assert.ok(errorsOf(client).every(err => err === ErrorCode.ok))
  member.checkQuiet()
})

test('a reply that never comes ends with the connection', () => {
  const member = new TestMember()
  const client = member.connect()
  client.create('/a')
  const { poll } = drain(member)
  assert.ok(!poll(DRAIN_MAX_MS - 1))
  assert.ok(client.isOpen)
  assert.ok(poll(DRAIN_MAX_MS))
  assert.ok(!client.isOpen)
})

test('at shutdown, throttled requests are answered', () => {
  const member = new TestMember({ config: { request_throttle_max_requests: 1 } })
  const clients = [member.connect(), member.connect(), member.connect()]
  clients.forEach((client, i) => client.create(`/${i}`))
  const { poll } = drain(member)
  for (let ms = 0; ms < clients.length; ms++) {
    assert.ok(!poll(ms))
    member.durable(1)
  }
  assert.ok(!poll(clients.length))
  assert.ok(poll(clients.length + DRAIN_IDLE_MS))
  for (const client of clients) assert.deepEqual(errorsOf(client), [ErrorCode.ok])
})

const UNFINISHED: Record<string, (client: TestClient) => void> = {
  'a reply that waits for the lease': client => {
    client.member.pipeline.gate.close()
    client.read(OpCode.exists, '/')
  },
  'a long reply': client => {
    client.create('/big', new Uint8Array(200_000))
    client.member.settle()
    client.isReading = false
    client.read(OpCode.getData, '/big')
  },
  'a request in its socket': client => Object.assign(client, { unreadBytes: () => 20 }),
  'a pause for its rate': client => client.connection.pause(PauseReason.rate),
}

for (const [name, begin] of Object.entries(UNFINISHED)) {
  test(`at shutdown, a client with ${name} is not idle`, () => {
    const member = new TestMember()
    const [busy, idle] = [member.connect(), member.connect()]
    begin(busy)
    member.advance(500)
    new ConnectionDrain(member.pipeline, 'stops', member.clock.nowMs).poll(member.clock.nowMs)
    assert.deepEqual([busy.isOpen, idle.isOpen], [true, false])
  })
}
