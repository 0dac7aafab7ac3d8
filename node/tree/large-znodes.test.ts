import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { OPEN_ACL } from '../../lib/wire/records/data.ts'
import { pathAndData } from '../../lib/wire/records/path-and-data.ts'
import { DataTree, NOT_FOUND } from './data-tree.ts'
import { LARGE_VALUE_BYTES, MANY_CHILDREN } from './large-znodes.ts'
import { TREE_OPTIONS } from './testing/model.ts'

function create(tree: DataTree, path: string, bytes = 0): number {
  const parent = tree.find(path.slice(0, path.lastIndexOf('/')))
  return tree.create(parent, pathAndData(path, new Uint8Array(bytes)), OPEN_ACL, 0, 0)
}

/** The largest value and the largest reply to getChildren2, found by reading every znode. */
function measured(tree: DataTree): number[] {
  let [value, list] = [0, 0]
  for (let id = tree.columns.nextUsed(0); id !== -1; id = tree.columns.nextUsed(id + 1)) {
    const { dataLength, numChildren } = tree.stat(id)
    if (dataLength >= LARGE_VALUE_BYTES) value = Math.max(value, dataLength)
    if (numChildren < MANY_CHILDREN) continue
    const names = tree.childNames(id).reduce((sum, name) => sum + 4 + Buffer.byteLength(name), 0)
    list = Math.max(list, 88 + names)
  }
  return [value, list]
}

function tracked({ large }: DataTree): number[] {
  return [large.largestValue()?.bytes ?? 0, large.largestChildList()?.bytes ?? 0]
}

test('the largest value and list are right after every create, write and delete', () => {
  const step = fc.record({
    parent: fc.constantFrom('', '/a'),
    name: fc.constantFrom('x', 'yy', 'ü', 'a-long-name', 'z', 'w'),
    bytes: fc.constantFrom(-1, -1, 0, LARGE_VALUE_BYTES - 1, LARGE_VALUE_BYTES, 20_000, 30_000),
  })
  fc.assert(
    fc.property(fc.array(step, { minLength: 30, maxLength: 60 }), steps => {
      const tree = new DataTree(TREE_OPTIONS)
      create(tree, '/a')
      for (let i = 0; i < MANY_CHILDREN - 4; i++)
        for (const at of ['', '/a']) create(tree, `${at}/${i}`)
      for (const { parent, name, bytes } of steps) {
        const id = tree.find(`${parent}/${name}`)
        if (id === NOT_FOUND) create(tree, `${parent}/${name}`, Math.max(0, bytes))
        else if (bytes < 0) tree.delete(id)
        else tree.setData(id, new Uint8Array(bytes), 1)
        deepEqual(tracked(tree), measured(tree))
      }
    }),
    { numRuns: 20 },
  )
})

test('a write costs no more if the number of children hovers around the threshold', t => {
  const readsWith = (count: number): number => {
    const tree = new DataTree(TREE_OPTIONS)
    create(tree, '/p')
    for (let i = 1; i < count; i++) create(tree, `/p/${i}`)
    const { mock } = t.mock.method(tree.columns, 'get')
    for (let i = 0; i < 100; i++) tree.delete(create(tree, '/p/last'))
    return mock.callCount()
  }
  const usual = readsWith(2 * MANY_CHILDREN)
  for (const count of [MANY_CHILDREN / 2, MANY_CHILDREN / 2 + 1, MANY_CHILDREN]) {
    ok(readsWith(count) < 1.2 * usual, `with ${count} children`)
  }
})

test('the size of a list is right while it shrinks and grows again', () => {
  const tree = new DataTree(TREE_OPTIONS)
  const ids: number[] = []
  create(tree, '/p')
  for (const wanted of [70, 40, 65, 32, 64, 31, 66, 0, 64]) {
    while (ids.length !== wanted) {
      if (ids.length > wanted) tree.delete(ids.shift()!)
      else ids.push(create(tree, `/p/${wanted}-${'x'.repeat(ids.length)}`))
      deepEqual(tracked(tree), measured(tree))
    }
  }
})

test('large znodes are still known after compaction has moved them', () => {
  const tree = new DataTree(TREE_OPTIONS)
  const filler = Array.from({ length: 30_000 }, (_, i) => create(tree, `/filler${i}`))
  const before = create(tree, '/large', 50_000)
  for (let i = 0; i < 100; i++) create(tree, `/large/${i}`)
  for (const id of filler) if (id % 1000 !== 0) tree.delete(id)
  Array.from(tree.compact(() => {}))
  const id = tree.find('/large')
  ok(id !== before, 'the znode has moved')
  equal(tree.large.largestValue()?.id, id)
  equal(tree.large.largestChildList()?.id, id)
  create(tree, '/large/more')
  deepEqual(tracked(tree), measured(tree))
})
