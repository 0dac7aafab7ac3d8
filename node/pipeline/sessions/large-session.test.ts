/** Long paths make a session large at little cost. session-closer.test.ts uses many znodes. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { TestMember } from '../testing/member.ts'
import { adoptSessions } from './expiry.ts'
import { DELETIONS_IN_FLIGHT_MAX, SessionCloser } from './session-closer.ts'

test('a large session ends in steps, and cannot continue once it has lost a znode', () => {
  const member = new TestMember()
  const { database, pipeline, timers } = member
  pipeline.closer = new SessionCloser(pipeline, timers)
  const [large, other] = [member.connect(), member.connect()]
  other.create('/other', null, CreateMode.ephemeral)
  for (let i = 0; i < 14; i++) {
    large.create(`/${i}`.padEnd(100_000, 'x'), null, CreateMode.ephemeral)
    member.settle()
  }
  const step = () => {
    timers.ring()
    member.settle()
    return database.tree.ephemerals.countOf(large.session!)
  }
  const xid = large.ask(OpCode.closeSession)
  ok(pipeline.sessions.global.get(large.session!)?.isClosing)
  equal(step(), 11, 'three paths fill a third of jute.maxbuffer')

  const successor = new TestMember({ database }).pipeline
  adoptSessions(successor)
  deepEqual(
    [large, other].map(({ session }) => successor.sessions.global.get(session!)?.isClosing),
    [true, false],
  )

  deepEqual([step(), large.last.xid, large.last.err], [0, xid, ErrorCode.ok])
  deepEqual([[...database.sessions.keys()], database.tree.ephemerals.count], [[other.session], 1])
})

test('sessions that close together take turns, close once, and let a small one pass', t => {
  const member = new TestMember()
  const { database, pipeline, timers } = member
  const closer = new SessionCloser(pipeline, timers)
  pipeline.closer = closer
  const large = Array.from({ length: 4 }, () => member.connect())
  const small = member.connect()
  t.mock.method(database.tree.ephemerals, 'countOf', (id: bigint) =>
    id === small.session ? 1 : DELETIONS_IN_FLIGHT_MAX - 1,
  )
  for (const client of [...large, large[1]!, small]) client.ask(OpCode.closeSession)
  const step = () => {
    timers.ring()
    member.settle()
    return database.sessions.size
  }
  deepEqual([step(), small.isOpen, step(), step()], [3, false, 2, 1])
  closer.stop()
  equal(step(), 1)
})
