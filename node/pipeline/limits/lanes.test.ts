import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { type TxnBody } from '../../../lib/wire/records/txn.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { operationOf } from '../ops/table.ts'
import { TestEnsemble } from '../testing/ensemble.ts'
import { txnWeight, writeWeight } from './lanes.ts'

test('parts and ACL entries weigh sixteen times their size, and values weigh once', () => {
  const record = new Writer()
    .int(0)
    .string('/a')
    .buffer(new Uint8Array(890))
    .raw(new Uint8Array(100))
    .copy()
  const weight = (type: number, end = 1004) => writeWeight(type, record, 4, end, 7)
  assert.equal(weight(OpCode.setData), 1007)
  assert.equal(weight(OpCode.delete), 1007)
  assert.equal(weight(OpCode.create), 1007 + 16 * 100)
  assert.equal(weight(OpCode.create, 504), 507, 'a truncated record')
  assert.equal(weight(OpCode.multi), 16 * 1007)
  assert.equal(weight(OpCode.setAcl), 16 * 1007)
  const perByte = (body: TxnBody) => txnWeight(body, 1) - txnWeight(body, 0)
  const setAcl = { type: OpCode.setAcl, path: '/', version: 1 } as const
  assert.equal(perByte({ ...setAcl, acl: OPEN_ACL }), 1)
  assert.equal(perByte({ ...setAcl, acl: [...OPEN_ACL, ...OPEN_ACL] }), 16)
  assert.equal(perByte({ type: OpCode.multi, txns: [] }), 16)
})

test('a write that is never committed leaves its lane some time after its client has gone', () => {
  const ensemble = new TestEnsemble(1)
  const learner = ensemble.members[1]!
  const client = learner.open()
  client.attach()
  ensemble.settle()
  client.create('/a', new Uint8Array(5000))
  client.cut()
  assert.ok(learner.pipeline.limits.lanes.bytes > 5000)
  learner.timers.ring()
  assert.equal(learner.pipeline.limits.lanes.bytes, 0)
})

test('every operation whose cost can grow is marked as long', () => {
  const long = Object.entries(OpCode)
    .filter(([, type]) => operationOf(type)?.mayTakeLong)
    .map(([name]) => name)
  assert.equal(
    long.sort().join(' '),
    'getChildren getChildren2 getEphemerals multi multiRead setWatches setWatches2',
  )
})
