/** Which connections `shed_connections` closes, and when. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { TestEnsemble } from '../testing/ensemble.ts'
import { TestMember } from '../testing/member.ts'
import { ConnectionDrain, DRAIN_PAUSE_WAIT_MS } from './drain.ts'
import { ClientShedding, SHED_AFTER_REPLY_MS, SHED_IDLE_MS, SHED_MAX_MS } from './shed.ts'

const EPHEMERAL = 1

function shed({ pipeline, clock }: TestMember, percentage: number, exemptsOwners = false) {
  const shedding = ClientShedding.begin(pipeline, { percentage, exemptsOwners }, clock.nowMs)
  ok(shedding !== undefined)
  return { shedding, pollAfter: (ms: number) => shedding.poll((clock.nowMs += ms)) }
}

test('the given share of the connections ends, and all sessions stay', () => {
  for (const percentage of [0, 25, 100]) {
    const member = new TestMember()
    const clients = Array.from({ length: 20 }, () => member.connect())
    const { shedding, pollAfter } = shed(member, percentage)
    member.clock.nowMs += DRAIN_PAUSE_WAIT_MS
    for (const client of clients.slice(10)) client.read(OpCode.exists, '/')
    ok(pollAfter(SHED_IDLE_MS))
    equal(clients.filter(client => !client.isOpen).length, percentage / 5)
    equal(shedding.closedCount, percentage / 5)
    equal(member.pipeline.database.sessions.size, 20)
    equal(member.pipeline.onFlushed, undefined)
    ok(member.connect().isOpen)
  }
})

test('owners of ephemeral znodes move last, or never if they are exempt', () => {
  const closed = (percentage: number, exemptsOwners: boolean) => {
    const member = new TestMember()
    const clients = Array.from({ length: 20 }, () => member.connect())
    const owners = clients.splice(0, 10)
    for (const [i, owner] of owners.entries()) owner.create(`/lock-${i}`, null, EPHEMERAL)
    member.settle()
    ok(shed(member, percentage, exemptsOwners).pollAfter(SHED_IDLE_MS))
    return [clients, owners].map(group => group.filter(each => !each.isOpen).length)
  }
  deepEqual(closed(50, false), [10, 0])
  deepEqual(closed(75, false), [10, 5])
  deepEqual(closed(50, true), [5, 0])
  deepEqual(closed(100, true), [10, 0])
})

test('a session that takes a lock after it was chosen is exempt too', () => {
  const member = new TestMember()
  const client = member.connect()
  const { pollAfter } = shed(member, 100, true)
  member.clock.nowMs += DRAIN_PAUSE_WAIT_MS
  client.create('/lock', null, EPHEMERAL)
  member.settle()
  ok(pollAfter(SHED_MAX_MS) && client.isOpen)
})

test('a connection ends only after its pending reply, and stays if that takes too long', () => {
  for (const waitMs of [SHED_IDLE_MS, SHED_MAX_MS]) {
    const member = new TestMember()
    const client = member.connect()
    client.create('/a')
    const isOver = shed(member, 100).pollAfter(waitMs)
    deepEqual([isOver, client.isOpen], [waitMs === SHED_MAX_MS, true])
    member.settle()
    deepEqual([client.last.err, client.isOpen], [ErrorCode.ok, isOver])
  }
})

test('an active client is disconnected at the beginning of its next pause', () => {
  const member = new TestMember()
  const client = member.connect()
  const { pollAfter } = shed(member, 100)
  ok(!pollAfter(500))
  client.read(OpCode.exists, '/')
  ok(!pollAfter(1), 'another request may follow at once')
  ok(pollAfter(SHED_AFTER_REPLY_MS) && !client.isOpen)
})

test('local sessions and connections without a session stay', () => {
  const member = new TestEnsemble(2, { localSessionsEnabled: true }).members[1]!
  const [local, fresh] = [member.open(), member.open()]
  local.attach({ timeOut: 20_000 })
  ok(shed(member, 100).pollAfter(SHED_IDLE_MS))
  ok(local.isOpen && fresh.isOpen)
})

test('one shedding runs at a time, and its end does not disturb a shutdown', () => {
  const member = new TestMember()
  const { pipeline, clock } = member
  const client = member.connect()
  client.create('/a')
  const { pollAfter } = shed(member, 100)
  equal(ClientShedding.begin(pipeline, { percentage: 100 }, clock.nowMs), undefined)
  ok(!new ConnectionDrain(pipeline, 'the member stops', clock.nowMs).poll(clock.nowMs))
  ok(pollAfter(SHED_MAX_MS))
  member.settle()
  deepEqual([client.last.err, client.isOpen], [ErrorCode.ok, false])
})
