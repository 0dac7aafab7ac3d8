import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../lib/base/testing/random.ts'
import type { Txn } from '../../lib/wire/records/txn.ts'
import type { DataTree } from './data-tree.ts'
import { Database } from './database.ts'
import { Columns, Field } from './memory/columns.ts'
import { Model, RandomTxns, TREE_OPTIONS } from './testing/model.ts'

/** A value that a znode keeps for life and that no other znode has. */
function identities(tree: DataTree, model: Model): Map<number, string> {
  const found = new Map<number, string>()
  for (const [path, { czxid }] of model.nodes) found.set(tree.find(path), `${path} ${czxid}`)
  return found
}

/** Scans while the tree changes: some transactions are applied after every step. */
function scanWhile(database: Database, txns: () => readonly Txn[]): string[] {
  const { tree } = database
  const visited: string[] = []
  for (let id = tree.beginScan(); id !== -1; id = tree.nextInScan(id)) {
    visited.push(`${tree.path(id)} ${tree.stat(id).czxid}`)
    for (const txn of txns()) database.apply(txn)
  }
  tree.endScan()
  return visited
}

test('a scan visits each znode that exists throughout exactly once, while the tree changes', () => {
  let lived = 0
  let died = 0
  fc.assert(
    fc.property(fc.integer(), seed => {
      const random = new TestRandom(seed)
      const database = new Database(TREE_OPTIONS)
      const model = new Model()
      const source = new RandomTxns(model, random)
      for (let i = 0; i < 150; i++) database.apply(source.next())
      for (let round = 0; round < 4; round++) {
        const before = new Set(identities(database.tree, model).values())
        const visited = scanWhile(database, () =>
          Array.from({ length: random.int(4) }, () => source.next()),
        )
        const after = new Set(identities(database.tree, model).values())
        assert.equal(new Set(visited).size, visited.length, 'visited twice')
        for (const one of before) {
          if (!after.has(one)) died++
          else assert.ok(visited.includes(one), `${one} was skipped`)
        }
        lived += after.size
      }
    }),
    { numRuns: 20, endOnFailure: true },
  )
  assert.ok(lived > 1000 && died > 100, 'the check found nothing to check')
})

test('two scans at a time do not disturb each other', () => {
  const database = new Database(TREE_OPTIONS)
  const model = new Model()
  const source = new RandomTxns(model, new TestRandom(5))
  for (let i = 0; i < 200; i++) database.apply(source.next())
  const { tree } = database
  const started = new Set(identities(tree, model).values())
  const outer: string[] = []
  for (let id = tree.beginScan(); id !== -1; id = tree.nextInScan(id)) {
    outer.push(`${tree.path(id)} ${tree.stat(id).czxid}`)
    if (outer.length === 5) scanWhile(database, () => [source.next()])
    database.apply(source.next())
  }
  tree.endScan()
  const ended = new Set(identities(tree, model).values())
  const through = [...started].filter(one => ended.has(one))
  assert.ok(through.length > 5, 'the check found nothing to check')
  for (const one of through) assert.equal(outer.filter(other => other === one).length, 1)
})

test('records are reused, but not while a scan may refer to them', () => {
  const columns = new Columns()
  const first = columns.allocate()
  const second = columns.allocate()
  columns.set(second, Field.version, 7)
  columns.free(second)
  assert.ok(columns.isFree(second))
  assert.equal(columns.allocate(), second)
  assert.equal(columns.get(second, Field.version), 0)
  columns.beginScan()
  columns.free(first)
  assert.notEqual(columns.allocate(), first)
  columns.endScan()
  assert.equal(columns.allocate(), first)
})
