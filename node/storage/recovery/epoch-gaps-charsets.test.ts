import { doesNotThrow, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../../../lib/wire/ids.ts'
import { DIGEST_VERSION, type Txn } from '../../../lib/wire/records/txn.ts'
import { Database } from '../../tree/database.ts'
import { TREE_OPTIONS } from '../../tree/testing/model.ts'
import { LOG_HEADER_BYTES, type LogRecord } from '../log/txn-log.ts'
import { createTxn } from '../testing/fixtures.ts'
import { EpochGaps } from './epoch-gaps.ts'

/** Each transaction has its own epoch. Its leader hashes paths in the charset of that variant. */
function logOf(variants: readonly number[]): readonly Txn[] {
  const database = new Database(TREE_OPTIONS)
  return variants.map((variant, i) => {
    const txn = { ...createTxn(1, `/größe-${i}`), zxid: makeZxid(i + 1, 1) }
    database.apply(txn)
    const treeDigest = database.tree.digests.variants[variant]!
    return { ...txn, digest: { version: DIGEST_VERSION, treeDigest } }
  })
}

function replay(txns: readonly Txn[]): void {
  const database = new Database(TREE_OPTIONS)
  const gaps = new EpochGaps(database, null, () => database.tree.digest)
  for (const txn of txns) {
    gaps.before({ zxid: txn.zxid, offset: LOG_HEADER_BYTES, file: { path: 'log' } } as LogRecord)
    database.apply(txn)
    gaps.after(txn)
  }
  gaps.end()
}

test('a leader without a UTF-8 locale neither fakes a lost epoch nor hides one', () => {
  for (const variants of [
    [1, 1, 1],
    [0, 0, 1],
    [1, 0, 0],
    [2, 1, 2],
  ]) {
    const log = logOf(variants)
    doesNotThrow(() => replay(log), variants.join())
    throws(() => replay(log.toSpliced(1, 1)), { kind: 'gap' }, variants.join())
  }
})
