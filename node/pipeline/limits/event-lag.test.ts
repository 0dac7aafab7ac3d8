import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SHARED_WATCHERS_MIN } from '../../tree/watch-table.ts'
import { PauseReason } from '../connections/pause-reason.ts'
import type { TestClient } from '../testing/client.ts'
import { NO_LOG, TestMember } from '../testing/member.ts'
import { watchersOf } from '../testing/watchers.ts'
import { UNREAD_REPLIES_MAX_BYTES } from './unread-replies.ts'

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
      wasPaused ||= writer.connection.isPausedFor(PauseReason.watchers)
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
    /^it is 2\.\d MiB of watch events behind, mostly of \/watched, and the limit is 2.* all/,
  )
  resume(second)
  assert.deepEqual(second.events, reader.events)
  assert.equal(member.pipeline.eventLag.measureBytes(), 0)
})

test('the memory of waiting events does not grow with the number of watchers', () => {
  const { member, watchers, write } = setUp(100)
  stall(...watchers)
  write(LIMIT_BYTES * 0.75)
  assert.ok(watchers.every(({ isOpen }) => isOpen))
  const bytes = member.pipeline.eventLag.measureBytes()
  assert.ok(bytes > LIMIT_BYTES / 2 && bytes < LIMIT_BYTES, `${bytes} bytes`)
  write(LIMIT_BYTES / 2)
  assert.ok(watchers.every(({ isOpen }) => !isOpen))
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
  const { member, slowed, watchers, write } = setUp(100)
  const other = member.connect()
  stall(...watchers)
  assert.equal(write(LIMIT_BYTES / 16), false)
  assert.equal(write(LIMIT_BYTES / 2), true)
  assert.deepEqual(slowed, ['/watched'])
  other.setData('/', null)
  member.settle()
  assert.ok(!other.connection.isPaused, 'a writer of other znodes goes on')
  for (const client of watchers.slice(10)) resume(client)
  member.clock.nowMs += 1000
  write(EVENT_BYTES)
  assert.equal(write(LIMIT_BYTES / 8), false)
})
