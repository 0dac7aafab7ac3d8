import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { CONFIG_PATH } from '../../lib/wire/paths.ts'
import { setDataRecord } from '../../lib/wire/records/set-data.ts'
import { type TxnBody } from '../../lib/wire/records/txn.ts'
import { createTxn, newDatabase, txnOf } from '../storage/testing/fixtures.ts'
import { isClientWrite, newestStatChange } from './last-write.ts'

test('the newest zxid of a tree is found, wherever its znode is', () => {
  for (const newest of [makeZxid(1, 0x8000_0000), makeZxid(2, 1)]) {
    for (const parent of ['/a', '/b', '/c']) {
      const database = newDatabase()
      for (const [i, path] of ['/a', '/b', '/c'].entries()) {
        database.apply({ ...createTxn(i + 1, path), zxid: makeZxid(1, i + 1) })
      }
      database.apply({ ...createTxn(4, `${parent}/new`), zxid: newest })
      assert.equal(newestStatChange(database.tree)[0], newest, parent)
    }
  }
})

test('only what a client has changed counts as a write', () => {
  const remove = { type: OpCode.delete, path: '/a' } as const
  const check = { type: OpCode.check, path: '/a', version: 1 } as const
  const error = { type: OpCode.error, err: -101 } as const
  const others: TxnBody[] = [
    error,
    { type: OpCode.createSession, timeoutMs: 1 },
    { type: OpCode.closeSession, paths: ['/a'] },
    { type: OpCode.deleteContainer, path: '/a' },
    setDataRecord(OpCode.reconfig, CONFIG_PATH, null, -1),
    { type: OpCode.multi, txns: [check] },
    { type: OpCode.multi, txns: [remove, error] },
  ]
  assert.deepEqual(others.filter(isClientWrite), [])
  assert.ok(isClientWrite({ type: OpCode.multi, txns: [check, remove] }))
})

test('updates and deletions leave a trace, and the configuration does not', () => {
  const database = newDatabase()
  database.apply({ ...createTxn(1, '/a'), timeMs: 10 })
  database.apply({ ...createTxn(2, '/b'), timeMs: 20 })
  database.apply({
    ...txnOf(makeZxid(1, 3), setDataRecord(OpCode.setData, '/a', null, 1)),
    timeMs: 30,
  })
  database.tree.setConfig(new Uint8Array(1), makeZxid(9, 9), 99)
  assert.deepEqual(newestStatChange(database.tree), [makeZxid(1, 3), 30])
  database.apply({ ...txnOf(makeZxid(1, 4), { type: OpCode.delete, path: '/b' }), timeMs: 40 })
  assert.deepEqual(newestStatChange(database.tree), [makeZxid(1, 4), 30])
  assert.equal(database.tree.columns.isScanned, false)

  database.apply(txnOf(makeZxid(1, 5), { type: OpCode.createSession, timeoutMs: 1 }))
  for (const each of [database, database.standIn()]) {
    assert.deepEqual(each.lastWrite(), { zxid: makeZxid(1, 4), timeMs: 40 })
    assert.deepEqual([each.lastZxid, each.znodeCount], [makeZxid(1, 5), 1])
  }
  assert.throws(() => database.standIn().apply(createTxn(6, '/c')), /never changed/)
})
