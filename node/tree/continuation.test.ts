import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../base/testing/random.ts'
import type { Txn } from '../../wire/records/txn.ts'
import { type Continuation, continues } from './continuation.ts'
import { Database } from './database.ts'
import { RandomTxns, TREE_OPTIONS, Twin } from './testing/twin.ts'

function history(seed: number, count: number): readonly Txn[] {
  const source = new RandomTxns(new Twin(), new TestRandom(seed))
  return Array.from({ length: count }, () => source.next())
}

function databaseOf(txns: readonly Txn[]): Database {
  const database = new Database(TREE_OPTIONS)
  for (const txn of txns) database.apply(txn)
  return database
}

function isLater(next: Database, former: Database): Continuation {
  return continues(next, former, former.lastZxid)
}

test('every later state of a tree is a continuation', () => {
  fc.assert(
    fc.property(fc.integer(), fc.integer({ min: 0, max: 200 }), (seed, count) => {
      const txns = history(seed, 200)
      assert.equal(isLater(databaseOf(txns), databaseOf(txns.slice(0, count))), 'yes')
    }),
  )
})

test('a tree of other transactions is none, and an empty tree has no past', () => {
  const [one, other] = [databaseOf(history(1, 100)), databaseOf(history(2, 100))]
  assert.equal(isLater(one, other), 'no')
  assert.equal(isLater(other, one), 'no')
  assert.equal(isLater(one, new Database(TREE_OPTIONS)), 'yes')
})

test('what was perhaps never committed proves no other history', () => {
  fc.assert(
    fc.property(fc.integer(), fc.integer({ min: 0, max: 100 }), (seed, count) => {
      const txns = history(seed, 100)
      const former = databaseOf(txns)
      const next = databaseOf(txns.slice(0, count))
      assert.notEqual(continues(next, former, next.lastZxid), 'no')
    }),
  )
})
