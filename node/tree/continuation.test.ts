import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { makeZxid, sessionId } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { createRecord } from '../../lib/wire/records/create.ts'
import { OPEN_ACL } from '../../lib/wire/records/data.ts'
import type { Txn } from '../../lib/wire/records/txn.ts'
import { type ContinuationVerdict, TreeComparison } from './continuation.ts'
import { NOT_FOUND, ROOT } from './data-tree.ts'
import { Database } from './database.ts'
import { Field } from './memory/columns.ts'
import { Model, RandomTxns, TREE_OPTIONS } from './testing/model.ts'

function history(seed: number, count: number): readonly Txn[] {
  const source = new RandomTxns(new Model(), new TestRandom(seed))
  return Array.from({ length: count }, () => source.next())
}

function databaseOf(txns: readonly Txn[]): Database {
  const database = new Database(TREE_OPTIONS)
  for (const txn of txns) database.apply(txn)
  return database
}

function isLater(next: Database, former: Database): ContinuationVerdict {
  return new TreeComparison(next, former, former.lastZxid, true).result()
}

function czxidOf({ tree }: Database, name: string): bigint | undefined {
  const id = tree.find(`/${name}`)
  return id === NOT_FOUND ? undefined : tree.stat(id).czxid
}

/** Changes of one epoch: `/a` creates that znode, `-/a` deletes it. */
function changes(epoch: number, ...paths: readonly string[]): readonly Txn[] {
  const create = { type: OpCode.create, data: null, acl: OPEN_ACL, ephemeral: false } as const
  return paths.map((path, i) => ({
    clientId: sessionId(1n),
    cxid: i,
    zxid: makeZxid(epoch, i + 1),
    timeMs: 1000 * epoch,
    body: path.startsWith('-')
      ? { type: OpCode.delete, path: path.slice(1) }
      : createRecord({ ...create, path, parentCVersion: -1, ttlMs: 0 }),
    digest: null,
  }))
}

for (const numRuns of [8, 100]) {
  const tags = numRuns > 8 ? ['slow'] : []
  test(`no later state of a tree contradicts it (runs: ${numRuns})`, { tags }, () => {
    fc.assert(
      fc.property(fc.integer(), fc.integer({ min: 0, max: 200 }), (seed, count) => {
        const txns = history(seed, 200)
        const [next, former] = [databaseOf(txns), databaseOf(txns.slice(0, count))]
        const isKept = (name: string) => czxidOf(next, name) === czxidOf(former, name)
        const names = former.tree.childNames(ROOT).filter(name => name !== 'zookeeper')
        const isPersistent = (name: string) =>
          former.tree.owner(former.tree.find(`/${name}`)) === 0n
        const isReplaced = names.some(isPersistent) && !names.some(isKept)
        assert.equal(isLater(next, former), isReplaced ? 'unrelated' : 'yes')
      }),
      { numRuns },
    )
  })
}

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
      assert.notEqual(new TreeComparison(next, former, next.lastZxid).result(), 'no')
    }),
  )
})

test('a foreign tree of a later epoch is none, because its root never counted the old znodes', () => {
  const former = databaseOf(changes(1, '/kafka', '/solr'))
  assert.equal(isLater(databaseOf(changes(5, '/kafka', '/solr', '/hbase')), former), 'no')
  assert.equal(isLater(databaseOf(changes(5, '/a', '-/a')), former), 'no')
})

test('a tree that could have deleted all old znodes is unrelated', () => {
  const past = changes(1, '/a')
  const later = changes(5, '-/a', '/a')
  assert.equal(isLater(databaseOf([...past, ...later]), databaseOf(past)), 'unrelated')
  assert.equal(isLater(databaseOf(changes(5, '/b', '-/b', '/c')), databaseOf(past)), 'unrelated')
})

test('a top-level znode that may be void does not have to be counted', () => {
  const [next, former] = [databaseOf(changes(2, '/b')), databaseOf(changes(1, '/a'))]
  assert.equal(new TreeComparison(next, former, makeZxid(1, 0)).result(), 'unrelated')
  assert.equal(new TreeComparison(next, former, undefined).result(), 'unrelated')
})

test('a fuzzy snapshot may have a top-level znode that its root has not counted', () => {
  const past = changes(1, '/a')
  const next = databaseOf([...past, ...changes(2, '-/a', '/a')])
  next.lastZxid = makeZxid(1, 1)
  next.tree.columns.set(ROOT, Field.cversion, 1)
  assert.equal(isLater(next, databaseOf(past)), 'unrelated')
})

test('without a record of commits, only a deletion in the last epoch may be void', () => {
  const past = changes(1, '/a', '/b')
  const next = databaseOf([...past, ...changes(2, '/c')])
  const from = (...txns: readonly Txn[]): ContinuationVerdict =>
    new TreeComparison(next, databaseOf(txns), undefined).result()
  assert.equal(from(...changes(1, '/a', '/b', '-/b')), 'unclear')
  assert.equal(from(...changes(1, '/a', '/b', '-/b', '/b')), 'unclear')
  assert.equal(from(...changes(1, '/a', '/other', '/more')), 'no')
  assert.equal(from(...changes(1, '/a', '/b', '-/b'), ...changes(3, '/a/x')), 'no')
})

test('a tree that went on without committed changes is behind, also in a later epoch', () => {
  const past = changes(1, '/a', '/b', '/a/1', '/a/2')
  for (const later of [[], ['/b/1'], ['/a/3']]) {
    const next = databaseOf([...past.slice(0, 2), ...changes(2, ...later)])
    assert.equal(isLater(next, databaseOf(past)), 'behind')
    assert.equal(new TreeComparison(next, databaseOf(past), makeZxid(1, 2), true).result(), 'yes')
  }
})

test('any lower counter of the newest znode shows that a tree is behind', () => {
  const txns = changes(1, '/a', '/a/b')
  for (const field of [Field.mzxid + 1, Field.pzxid + 1, Field.version, Field.cversion]) {
    const next = databaseOf(txns)
    const [{ columns }, id] = [next.tree, next.tree.find('/a')]
    columns.set(id, field, columns.get(id, field) - 1)
    assert.equal(isLater(next, databaseOf(txns)), 'behind', `field ${field}`)
  }
})

test('counters that have passed their limits since do not make a tree behind', () => {
  const txns = changes(1, '/a', '/a/b')
  for (const [what, field, before, after] of [
    ['a version that wraps', Field.version, 2 ** 31 - 1, -(2 ** 31)],
    ['a version that passes 0 again', Field.version, -2, 3],
    ['a version 3 billion writes later', Field.version, 5, 3e9 | 0],
    ['a cversion 1.5 billion locks later', Field.cversion, 5, 1.5e9],
    ['a cversion that has stopped', Field.cversion, 2 ** 31 - 1, 2 ** 31 - 1],
  ] as const) {
    const [former, next] = [databaseOf(txns), databaseOf(txns)]
    former.tree.columns.set(former.tree.find('/a'), field, before)
    const id = next.tree.find('/a')
    if (field === Field.cversion) next.tree.columns.set(id, field, after)
    for (const txn of changes(2, '/a/c')) next.apply(txn)
    next.tree.setData(id, null, field === Field.version ? after : 1)
    assert.equal(isLater(next, former), 'yes', what)
  }
})

test('the same zxid at another time is another history', () => {
  const txns = changes(1, '/a')
  assert.equal(
    isLater(databaseOf(txns.map(txn => ({ ...txn, timeMs: 5 }))), databaseOf(txns)),
    'no',
  )
})
