import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { writeMulti } from '../../../lib/wire/records/proto.ts'
import { SHARED_WATCHERS_MIN } from '../../tree/watches/watch-table.ts'
import { PauseReason } from '../connections/pause-reason.ts'
import { SMALL_OUTPUT_BYTES, UNREAD_REPLIES_MAX_BYTES } from '../memory/policy.ts'
import type { TestClient } from '../testing/client.ts'
import { NO_LOG, TestMember } from '../testing/member.ts'
import { addWatch, watchersOf } from '../testing/watchers.ts'

const LIMIT_BYTES = 2 << 20
const EVENT_BYTES = 20_000
const PATH = '/watched/'.padEnd(EVENT_BYTES, 'x')

function setUp(count: number, limitBytes = LIMIT_BYTES) {
  const reasons: unknown[] = []
  const slowed: unknown[] = []
  const log: typeof NO_LOG = {
    ...NO_LOG,
    warn: (event, facts) =>
      event === 'connection closed'
        ? reasons.push(facts?.['reason'])
        : slowed.push(facts?.['path']),
  }
  const member = new TestMember({ config: { 'client.unreadMaxBytes': limitBytes }, ports: { log } })
  const writer = member.connect()
  for (const path of ['/watched', PATH]) writer.create(path)
  const watchers = watchersOf(member, count, '/watched')
  /** Causes this many bytes of events, and returns whether the writer had to wait. */
  const write = (bytes: number): boolean => {
    let wasPaused = false
    for (let i = 0; i < bytes / EVENT_BYTES; i++) {
      writer.setData(PATH, null)
      member.settle()
      wasPaused ||= writer.connection.isPausedFor(PauseReason.rate)
      member.timers.ring()
    }
    return wasPaused
  }
  return { member, reasons, slowed, watchers, write }
}

function stall(...clients: TestClient[]): void {
  for (const client of clients) client.isReading = false
}

function resume(client: TestClient): void {
  client.isReading = true
  client.drain()
}

test('the watcher that is furthest behind is disconnected, and the others lose nothing', () => {
  const { member, reasons, watchers, write } = setUp(SHARED_WATCHERS_MIN + 1)
  const [first, second, reader] = watchers as [TestClient, TestClient, TestClient]
  const bystander = member.connect()
  stall(first, bystander)
  assert.equal(write(LIMIT_BYTES / 2), false, 'one slow watcher delays no writer')
  stall(second)
  write(LIMIT_BYTES / 4)
  assert.ok(first.isOpen)
  write(LIMIT_BYTES / 2)
  assert.deepEqual([first.isOpen, second.isOpen, bystander.isOpen], [false, true, true])
  assert.match(
    reasons.join(),
    /^it is (1\.9|2\.\d) MiB of watch events behind, mostly of \/watched, and the limit is 2.* all/,
  )
  resume(second)
  assert.deepEqual(second.events, reader.events)
  assert.equal(member.database.watches.feeds.bytes, 0)
})

test('the memory of waiting events does not grow with the number of watchers', () => {
  const { member, watchers, write } = setUp(100, LIMIT_BYTES + 100 * EVENT_BYTES)
  stall(...watchers)
  write(LIMIT_BYTES * 0.75)
  assert.ok(watchers.every(({ isOpen }) => isOpen))
  const bytes = member.database.watches.feeds.bytes
  assert.ok(bytes > LIMIT_BYTES / 2 && bytes < LIMIT_BYTES, `${bytes} bytes`)
  write(LIMIT_BYTES * 1.5)
  assert.ok(watchers.every(({ isOpen }) => !isOpen))
})

test('shared events and the output of single clients count towards one limit', () => {
  const reasonsWith = (unreadBytes: number): unknown[] => {
    const { member, reasons, watchers, write } = setUp(SHARED_WATCHERS_MIN)
    stall(watchers[0]!)
    write(LIMIT_BYTES * 0.4)
    member.connect().otherQueuedBytes = unreadBytes
    member.pipeline.cycle(() => member.pipeline.memory.review())
    return reasons
  }
  assert.deepEqual(reasonsWith(LIMIT_BYTES * 0.5), [])
  const reasons = reasonsWith(LIMIT_BYTES * 0.7).join()
  assert.match(reasons, /^it has 1\.4 MiB of unread replies.* 2\.0 MiB for all clients together$/)
})

test('a watcher of hundreds of paths is disconnected when it passes the limit', () => {
  const { member, reasons, watchers } = setUp(SHARED_WATCHERS_MIN, LIMIT_BYTES / 4)
  const writer = member.connect()
  const paths = Array.from({ length: 400 }, (_, i) => `/${i}`)
  for (const path of paths) writer.create(path)
  member.settle()
  for (const client of watchers) for (const path of paths) addWatch(client, path, 0)
  stall(watchers[0]!)
  for (let round = 0; round < 12; round++) {
    for (const path of paths) writer.setData(path, null)
    member.settle()
  }
  assert.match(reasons.join(), /^it is [^,]* of watch events behind/)
  assert.equal(watchers.filter(({ events }) => events.length === 12 * 400).length, 7)
})

test('a watcher that is behind can read and release its lock', () => {
  const { member, watchers, write } = setUp(SHARED_WATCHERS_MIN, 1 << 30)
  const holder = watchers[0]!
  holder.create('/lock', new Uint8Array(40_000))
  member.settle()
  stall(holder)
  write(500_000)
  for (let i = 0; i < 10; i++) holder.read(OpCode.getData, '/lock')
  holder.delete('/lock')
  member.settle()
  assert.equal(member.database.tree.find('/lock'), -1)
  resume(holder)
  const kinds = holder.received.slice(2).map(({ kind }) => kind[0])
  assert.equal(kinds.join(''), 'e'.repeat(25) + 'r'.repeat(11))
})

for (const count of [1, SHARED_WATCHERS_MIN]) {
  for (const [reads, isReleased] of [
    [10, true],
    [300, false],
  ] as const) {
    const outcome = isReleased ? 'releases its lock' : 'has to wait'
    test(`with little room, one of ${count} watchers ${outcome} after ${reads} reads`, () => {
      const { member, watchers, write } = setUp(count)
      const holder = watchers[0]!
      holder.create('/lock')
      // Replies that the client has read long ago don't count.
      for (let i = 0; i < 300; i++) holder.read(OpCode.getData, '/lock')
      member.settle()
      stall(holder)
      write(100_000)
      member.connect().otherQueuedBytes = LIMIT_BYTES * 0.3
      member.pipeline.cycle(() => member.pipeline.memory.review())
      assert.equal(member.pipeline.memory.allowanceBytes, SMALL_OUTPUT_BYTES)
      for (let i = 0; i < reads; i++) holder.read(OpCode.getData, '/lock')
      holder.delete('/lock')
      member.settle()
      assert.equal(member.database.tree.find('/lock') === -1, isReleased)
    })
  }
}

test('events that wait in a feed show in the memory of the clients', () => {
  const { member, watchers, write } = setUp(SHARED_WATCHERS_MIN)
  const { memory } = member.pipeline
  const measure = (): [number, number] => {
    member.pipeline.cycle(() => memory.review())
    return [memory.clientsBytes, memory.clientsMaxBytes]
  }
  const [usedBefore, maxBefore] = measure()
  stall(watchers[0]!)
  write(LIMIT_BYTES / 2)
  const [used, max] = measure()
  assert.ok(used - usedBefore > LIMIT_BYTES * 0.45, `${used - usedBefore} bytes more`)
  assert.ok(Math.abs(max - maxBefore) < LIMIT_BYTES / 10, `a limit of ${max}, not ${maxBefore}`)
})

test('a watcher that is behind has to wait once it has a mebibyte of unread replies', () => {
  const { member, watchers, write } = setUp(SHARED_WATCHERS_MIN, 1 << 30)
  const holder = watchers[0]!
  holder.create('/lock', new Uint8Array(40_000))
  member.settle()
  stall(holder)
  write(500_000)
  for (let i = 0; i < 30; i++) holder.read(OpCode.getData, '/lock')
  holder.delete('/lock')
  member.settle()
  assert.notEqual(member.database.tree.find('/lock'), -1)
  resume(holder)
  member.settle()
  assert.equal(member.database.tree.find('/lock'), -1)
})

test('events count until they are sent, also if a reply is queued behind them', () => {
  const { watchers, write } = setUp(SHARED_WATCHERS_MIN)
  const client = watchers[0]!
  stall(client)
  write(LIMIT_BYTES * 0.75)
  client.ping()
  assert.ok(client.connection.queuedBytes() < 4 * EVENT_BYTES)
  write(LIMIT_BYTES / 2)
  assert.ok(!client.isOpen)
})

test('a single watcher has a limit, however much memory the member has', { tags: ['slow'] }, () => {
  const { reasons, watchers, write } = setUp(SHARED_WATCHERS_MIN, 1 << 30)
  stall(...watchers)
  write(UNREAD_REPLIES_MAX_BYTES * 0.9)
  assert.deepEqual(reasons, [])
  write(UNREAD_REPLIES_MAX_BYTES * 0.2)
  assert.match(String(reasons[0]), /the limit is 64 MiB for one client/)
})

test('a writer is slowed down only while most watchers of its changes are far behind', () => {
  const { member, slowed, watchers, write } = setUp(100, 4 * LIMIT_BYTES)
  const other = member.connect()
  stall(...watchers)
  assert.equal(write(LIMIT_BYTES / 4), false)
  assert.equal(write(LIMIT_BYTES), true)
  assert.deepEqual(slowed, ['/watched'])
  other.setData('/', null)
  member.settle()
  assert.ok(!other.connection.isPaused, 'a writer of other znodes goes on')
  for (const client of watchers.slice(10)) resume(client)
  member.clock.nowMs += 1000
  write(EVENT_BYTES)
  assert.equal(write(LIMIT_BYTES / 8), false)
})

/** Makes a feed congested, and returns a function that tells how long a write is then delayed. */
function congest(t: TestContext) {
  const { member, watchers, write } = setUp(100, 4 * LIMIT_BYTES)
  stall(...watchers)
  write(LIMIT_BYTES)
  const { mock } = t.mock.method(member.timers, 'after')
  const delayMs = (client: TestClient, count: number): number => {
    const parts = Array.from({ length: count }, () =>
      requestOf('setData', { path: '/watched', data: null, version: -1 }),
    )
    mock.resetCalls()
    client.ask(OpCode.multi, out => writeMulti(out, parts))
    member.settle()
    return client.connection.isPaused ? mock.calls[0]!.arguments[0] : 0
  }
  return { delayMs, member }
}

test('a writer pays only for its own events', t => {
  const { delayMs, member } = congest(t)
  assert.ok(delayMs(member.connect(), 5000) > 400)
  assert.equal(delayMs(member.connect(), 1), 0)
})

test('heavy writers share the rate of notifications', t => {
  const { delayMs, member } = congest(t)
  const [first, second] = [delayMs(member.connect(), 1000), delayMs(member.connect(), 1000)]
  assert.ok(first > 90 && first < 110 && second > 190 && second < 220, `${first}, ${second} ms`)
})
