import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import type { TestClient } from '../testing/client.ts'
import { TestEnsemble } from '../testing/ensemble.ts'
import { TestMember } from '../testing/member.ts'

function errors({ replies }: TestClient): readonly number[] {
  return replies.map(({ err }) => err)
}

test('without disk space writes are refused without a transaction, and reads continue', () => {
  const member = new TestMember()
  const client = member.connect()
  client.create('/before')
  member.settle()
  const { lastZxid } = member.database
  member.pipeline.limits.writesRefusedUntilMs = Number.POSITIVE_INFINITY
  client.create('/a')
  client.read(OpCode.exists, '/before')
  client.delete('/before')
  member.settle()
  const { notReadOnly, ok } = ErrorCode
  assert.deepEqual(errors(client), [ok, notReadOnly, ok, notReadOnly])
  assert.equal(member.database.lastZxid, lastZxid)
  // Sessions can still be created and closed: without a session no client could read.
  const other = member.connect()
  other.ask(OpCode.closeSession)
  member.settle()
  assert.equal(member.database.sessions.size, 1)
  member.pipeline.limits.writesRefusedUntilMs = 0
  client.create('/a')
  member.settle()
  assert.equal(errors(client).at(-1), ok)
  member.checkRecovery()
})

test('a leader without disk space refuses the writes of its learners, too', () => {
  const ensemble = new TestEnsemble(2)
  const client = ensemble.members[1]!.open()
  client.attach({ timeOut: 20_000 })
  ensemble.settle()
  ensemble.leader.pipeline.limits.writesRefusedUntilMs = Number.POSITIVE_INFINITY
  for (let i = 0; i < 5; i++) {
    client.create('/a')
    ensemble.settle()
  }
  assert.deepEqual(errors(client), Array(5).fill(ErrorCode.notReadOnly))
  // A refusal by the leader takes space in its log, so the learner asks only once a second.
  const refusals = (): number => ensemble.leader.log.entries.length
  const before = refusals()
  client.create('/a')
  ensemble.settle()
  assert.equal(refusals(), before)
  ensemble.leader.pipeline.limits.writesRefusedUntilMs = 0
  for (const member of ensemble.members) member.advance(1001)
  client.create('/a')
  ensemble.settle()
  assert.equal(errors(client).at(-1), ErrorCode.ok)
})
