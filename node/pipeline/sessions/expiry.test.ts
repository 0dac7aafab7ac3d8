import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Timers } from '../../../lib/base/ports.ts'
import { type SessionId, sessionId, zxid } from '../../../lib/wire/ids.ts'
import { CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { createRecord } from '../../../lib/wire/records/create.ts'
import { encodeSessionTouches } from '../../../lib/wire/records/quorum.ts'
import { firstSessionId } from '../../sessions/ids.ts'
import { newDatabase, txnOf } from '../../storage/testing/fixtures.ts'
import { Database } from '../../tree/database.ts'
import { TREE_OPTIONS } from '../../tree/testing/model.ts'
import { onSessionTouches } from '../forwarding/leader.ts'
import { assumeRole, loseRole } from '../role-change.ts'
import { TestMember } from '../testing/member.ts'
import { adoptSessions, expireSessions, PeriodicRoleTasks } from './expiry.ts'

test('ephemerals without a session are deleted by the first transaction (3471, 5010, 2355)', () => {
  const database = newDatabase()
  const create = (zxid: bigint, owner: bigint, path: string): void => {
    const common = { data: null, acl: [], parentCVersion: 0, ttlMs: 0 }
    const body = createRecord({ ...common, type: OpCode.create, path, ephemeral: owner !== 0n })
    database.apply({ ...txnOf(zxid as never, body), clientId: owner as SessionId })
  }
  const exists = (path: string): boolean => database.tree.find(path) > 0
  database.sessions.set(7n as SessionId, 10_000)
  create(1n, 0n, '/stays')
  create(2n, 7n, '/alive')
  create(3n, 8n, '/orphan-1')
  create(4n, 8n, '/orphan-2')
  const member = new TestMember({ database })
  adoptSessions(member.pipeline)
  const proposed = member.log.entries.map(({ txn }) => [txn.body.type, txn.clientId])
  // The session is closed by a transaction, so that every member does the same.
  assert.deepEqual(proposed, [[OpCode.closeSession, 8n]])
  member.settle()
  const left = ['/stays', '/alive', '/orphan-1', '/orphan-2'].map(path => exists(path))
  assert.deepEqual(left, [true, true, false, false])
  member.advance(20_000)
  member.settle()
  assert.ok(!exists('/alive'), 'a session expires if its client does not return')
})

test('TTL znodes are not deleted where extendedTypesEnabled is missing', () => {
  const database = new Database({ ...TREE_OPTIONS, extendedTypes: false })
  const common = { data: null, acl: [], parentCVersion: 0 }
  const ttl = createRecord({
    ...common,
    type: OpCode.createTtl,
    path: '/t',
    ephemeral: false,
    ttlMs: 60_000,
  })
  const ephemeral = createRecord({
    ...common,
    type: OpCode.create,
    path: '/e',
    ephemeral: true,
    ttlMs: 0,
  })
  database.apply(txnOf(zxid(1n), ttl))
  // The session ids of this server begin with the same byte.
  const clientId = firstSessionId(1_795_348_607_645, 255)
  database.apply({ ...txnOf(zxid(2n), ephemeral), clientId })
  const member = new TestMember({ database, config: { extendedTypesEnabled: false } })
  adoptSessions(member.pipeline)
  const closed = member.log.entries.map(({ txn }) => txn.clientId)
  assert.deepEqual(closed, [clientId])
})

test('closing a session examines only its own ephemerals, however many other sessions close', () => {
  const database = newDatabase()
  const ids = Array.from({ length: 50 }, (_, i) => BigInt(i + 1) as SessionId)
  for (const id of ids) {
    database.sessions.set(id, 10_000)
    const common = { data: null, acl: [], parentCVersion: Number(id), ttlMs: 0 }
    const body = createRecord({ ...common, type: OpCode.create, path: `/${id}`, ephemeral: true })
    database.apply({ ...txnOf(id as never, body), clientId: id })
  }
  const member = new TestMember({ database })
  adoptSessions(member.pipeline)
  member.advance(20_000)
  assert.equal(member.undelivered, ids.length)
  const { changes } = member.pipeline.checks
  for (const id of ids) {
    assert.deepEqual(
      Array.from(changes.ephemeralsOf(id), node => node.path),
      [`/${id}`],
    )
  }
  member.settle()
  assert.equal(database.tree.ephemerals.count, 0)
  for (const id of ids) assert.deepEqual([...changes.ephemeralsOf(id)], [])
})

test('many local sessions may expire at once', { tags: ['slow'] }, () => {
  const { pipeline, clock } = new TestMember()
  for (let id = 1n; id <= 200_000n; id++) {
    pipeline.sessions.local.add(id as SessionId, 10_000, 0).isLocal = true
  }
  clock.nowMs += 20_000
  expireSessions(pipeline)
  assert.equal(pipeline.sessions.local.size, 0)
})

/** Timers that fire when the test says so; callbacks that are due `soon` wait for it as well. */
class HandTimers implements Timers {
  alarm: (() => void) | undefined = undefined
  readonly soonDue: (() => void)[] = []

  after(_ms: number, callback: () => void): { cancel: () => void } {
    this.alarm = callback
    return { cancel: () => (this.alarm = undefined) }
  }
  every(): { cancel: () => void } {
    return { cancel: () => {} }
  }
  soon(callback: () => void): void {
    this.soonDue.push(callback)
  }
  readSockets(): void {
    for (const callback of this.soonDue.splice(0)) callback()
  }
}

function pausedMember() {
  const member = new TestMember()
  const [spoke, silent] = [member.connect(4000), member.connect(4000)]
  const timers = new HandTimers()
  const tasks = new PeriodicRoleTasks(member.pipeline, timers)
  tasks.begin('standalone')
  member.clock.nowMs += 60_000
  timers.alarm?.()
  return { member, spoke, silent, timers, tasks }
}

test('after a pause of the process, sessions that were active meanwhile do not expire', () => {
  const { member, spoke, silent, timers } = pausedMember()
  spoke.ping()
  timers.readSockets()
  member.settle()
  assert.ok(spoke.isOpen)
  assert.ok(!silent.isOpen)
  assert.ok(timers.alarm !== undefined, 'it continues to check')
})

test('a leader that has paused reads from its learners before it expires sessions', () => {
  const member = new TestMember()
  const [spoke, silent] = [member.connect(4000), member.connect(4000)]
  const { pipeline } = member
  loseRole(pipeline, 'leads')
  assumeRole(pipeline, 'leader')
  adoptSessions(pipeline)
  const timers = new HandTimers()
  new PeriodicRoleTasks(pipeline, timers).begin('leader')
  member.clock.nowMs += 60_000
  timers.alarm?.()
  timers.readSockets()
  assert.equal(member.undelivered, 0)
  member.clock.nowMs += 1000
  const touches = encodeSessionTouches([{ session: spoke.session!, timeoutMs: 4000 }])
  pipeline.cycle(() => onSessionTouches(pipeline, 1, touches))
  member.clock.nowMs += 1000
  timers.alarm?.()
  timers.readSockets()
  member.settle()
  assert.ok(spoke.isOpen)
  assert.ok(!silent.isOpen)
})

test('a role that has ended expires no sessions', () => {
  const { member, silent, timers, tasks } = pausedMember()
  tasks.end()
  timers.readSockets()
  member.settle()
  assert.ok(silent.isOpen)
  assert.equal(timers.alarm, undefined)
})

test('only a member that decides on writes reaps and closes, and only while its role lasts', t => {
  for (const role of ['standalone', 'leader', 'learner', 'readOnly'] as const) {
    const { pipeline } = new TestMember()
    const timers = new HandTimers()
    let reapers = 0
    t.mock.method(timers, 'every', () => {
      reapers++
      return { cancel: () => reapers-- }
    })
    const tasks = new PeriodicRoleTasks(pipeline, timers)
    tasks.begin('leader')
    tasks.begin(role)
    const decides = role === 'standalone' || role === 'leader'
    assert.deepEqual([reapers, pipeline.closer !== undefined], [Number(decides), decides], role)
  }
})

test('a new session never gets the id of a restored one', () => {
  const { sessions } = new TestMember().pipeline
  const first = sessions.takeId()
  for (const step of [1n, 2n]) sessions.global.add(sessionId(first + step), 4000, 0)
  assert.equal(sessions.takeId(), first + 3n)
})

test('closing a session spares a path that another session is taking over', () => {
  const member = new TestMember()
  const [former, next] = [member.connect(), member.connect()]
  former.create('/lock', null, CreateMode.ephemeral)
  member.settle()
  next.delete('/lock')
  next.create('/lock', null, CreateMode.ephemeral)
  former.ask(OpCode.closeSession)
  member.settle()
  assert.equal(member.database.tree.ephemerals.countOf(next.session!), 1)
})
