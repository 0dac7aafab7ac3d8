import { doesNotThrow, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, NO_ZXID } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { LOG_HEADER_BYTES, type LogRecord } from '../log/txn-log.ts'
import { createTxn, newDatabase, txnOf } from '../testing/fixtures.ts'
import { at } from '../testing/members.ts'
import { EpochGaps } from './epoch-gaps.ts'

/** Replays a refused write, and then a transaction whose digest is wrong. */
function replay({
  next = makeZxid(3, 1),
  offset = LOG_HEADER_BYTES,
  isFromLeader = false,
  served = NO_ZXID,
}): void {
  const database = newDatabase()
  database.apply(createTxn(1, '/a'))
  const point = {
    zxid: isFromLeader ? NO_ZXID : at(1),
    version: 2,
    treeDigest: database.tree.digest,
  }
  const gaps = new EpochGaps(database, point, () => 0n, served)
  for (const txn of [
    txnOf(at(2), { type: OpCode.error, err: -101 }),
    txnOf(next, createTxn(2, '/b').body, 1n),
  ]) {
    gaps.before({ zxid: txn.zxid, offset, file: { path: '/log' } } as LogRecord)
    database.apply(txn)
    gaps.after(txn)
  }
  gaps.end()
}

test('a refused write does not hide a gap, which lies only between files of two epochs', () => {
  throws(() => replay({}), { kind: 'gap', after: at(2) })
  doesNotThrow(() => replay({ offset: 99 }))
  doesNotThrow(() => replay({ next: at(3) }))
})

test("behind a leader's snapshot, a wrong digest counts only where the member has served", () => {
  throws(() => replay({ isFromLeader: true, served: makeZxid(3, 1) }), { kind: 'gap' })
  for (const served of [at(2), makeZxid(3, 2)])
    doesNotThrow(() => replay({ isFromLeader: true, served }))
})
