/** Requests that take long do not delay those of other clients. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { writeMulti } from '../../../lib/wire/records/proto.ts'
import type { TestClient } from '../testing/client.ts'
import { type Keys, TestClock, TestMember } from '../testing/member.ts'

/** Every timed request seems to take a second. */
class SlowClock extends TestClock {
  stepMs = 1000
  override monotonicMs(): number {
    this.nowMs += this.stepMs
    return this.nowMs
  }
}

function slowMember(config: Keys = {}, clock = new SlowClock()): TestMember {
  const member = new TestMember({ config, ports: { clock } })
  member.connect().create('/long'.padEnd(40_000, 'g'))
  member.settle()
  return member
}

function list(client: TestClient): number {
  return client.read(OpCode.getChildren, '/')
}

function counts(clients: readonly TestClient[]): number[] {
  return clients.map(({ replies }) => replies.length)
}

test('each round of the event loop answers one slow read', () => {
  const member = slowMember()
  const clients = [member.connect(), member.connect(), member.connect()]
  for (const client of clients) for (let i = 0; i < 2; i++) list(client)
  assert.deepEqual(counts(clients), [1, 0, 0])
  const other = member.connect()
  other.read(OpCode.exists, '/')
  assert.equal(other.replies.length, 1)
  const seen: number[][] = []
  for (let i = 0; i < 5; i++) {
    member.timers.ring()
    seen.push(counts(clients))
  }
  assert.deepEqual(seen, [
    [2, 0, 0],
    [2, 1, 0],
    [2, 1, 1],
    [2, 2, 1],
    [2, 2, 2],
  ])
  member.timers.ring()
  member.checkQuiet()
})

test('many moderately slow reads end a round together', () => {
  const clock = new SlowClock()
  const member = slowMember({}, clock)
  const clients = Array.from({ length: 20 }, () => member.connect())
  for (const client of clients) list(client)
  clock.stepMs = 1
  member.timers.ring()
  const answered = counts(clients).reduce((a, b) => a + b)
  assert.ok(answered > 2 && answered < 8, `${answered} replies`)
})

test('a short list does not wait behind long ones', () => {
  const member = slowMember()
  const clients = [member.connect(), member.connect(), member.connect()] as const
  list(clients[0])
  list(clients[1])
  clients[2].read(OpCode.getChildren, '/zookeeper')
  assert.deepEqual(counts(clients), [1, 0, 1])
})

test('slow reads deferred behind a write are answered in the same way, whatever the limit is', () => {
  const member = slowMember({ globalOutstandingLimit: 2 })
  const clients = Array.from({ length: 5 }, () => member.connect())
  const asked = clients.map(client => [client.create('/n-', null, 2), list(client), list(client)])
  member.settle()
  for (let i = 0; i < 20; i++) {
    const before = counts(clients).reduce((a, b) => a + b)
    member.timers.ring()
    member.settle()
    assert.ok(counts(clients).reduce((a, b) => a + b) <= before + 2)
  }
  for (const [i, { replies }] of clients.entries()) {
    assert.deepEqual(
      replies.map(({ xid }) => xid),
      asked[i],
    )
  }
  member.checkQuiet()
})

test('reads behind a write are answered although slow reads of others use up every round', () => {
  const member = slowMember()
  const [client, ...others] = Array.from({ length: 4 }, () => member.connect())
  client!.create('/a')
  client!.read(OpCode.exists, '/a')
  client!.read(OpCode.exists, '/a')
  client!.otherQueuedBytes = 2 << 20
  for (const other of others) for (let i = 0; i < 10; i++) list(other)
  member.settle()
  client!.otherQueuedBytes = 0
  client!.drain()
  member.timers.ring()
  assert.equal(client!.replies.length, 3)
})

test('slow multis are answered in the same way, and later requests of their client wait', () => {
  const member = slowMember()
  const clients = [member.connect(), member.connect()]
  for (const client of clients) {
    client.ask(OpCode.multi, writer =>
      writeMulti(
        writer,
        Array.from({ length: 300 }, () => requestOf('check', { path: '/', version: -1 })),
      ),
    )
    client.create('/n-', null, 2)
  }
  assert.equal(member.undelivered, 2)
  member.timers.ring()
  assert.equal(member.undelivered, 4)
  member.settle()
  assert.deepEqual(
    clients.map(({ replies }) => replies.map(({ xid }) => xid)),
    [
      [1, 2],
      [1, 2],
    ],
  )
  member.timers.ring()
  member.checkQuiet()
})

test('the watches of connections that close together are removed over several rounds', () => {
  /** Each read of the clock takes a while, so that a round has an end. */
  class PassingClock extends TestClock {
    override monotonicMs(): number {
      this.nowMs += 0.25
      return this.nowMs
    }
  }
  const member = new TestMember({ ports: { clock: new PassingClock() } })
  const { pipeline, database, timers } = member
  const clients = [member.connect(), member.connect(), member.connect()]
  for (const { connection } of clients) {
    for (let i = 0; i < 20_000; i++) database.watches.data.add(`/${i}`, connection, 1)
  }
  for (const client of clients) client.cut()
  assert.ok(database.watches.size > 40_000, `${database.watches.size} are left`)
  const before = database.watches.size
  database.watches.dataChanged('/0', [], 1n)
  assert.equal(pipeline.metrics.node_changed_watch_count.sum, 0, 'no closed connection is reached')
  assert.equal(database.watches.size, before - clients.length)
  let rounds = 0
  for (; database.watches.size > 0; rounds++) timers.ring()
  assert.ok(rounds > 3, `${rounds} rounds`)
})
