/** Replies that are read from the tree piece by piece, or shared between readers. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { pathAndData } from '../../../lib/wire/records/path-and-data.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { DataTree, ROOT } from '../data-tree.ts'
import { TREE_OPTIONS } from '../testing/model.ts'
import { UNUSED_MAX_MS } from './reply-cache.ts'
import { ValueStream } from './value-stream.ts'

const SIZE = 40_000
const VALUE = Uint8Array.from({ length: SIZE }, (_, i) => i % 251)

function treeOfValues(count: number) {
  const tree = new DataTree(TREE_OPTIONS)
  const ids = Array.from({ length: count }, (_, i) =>
    tree.create(ROOT, pathAndData(`/${i}`, VALUE), OPEN_ACL, 0, 0),
  )
  return { tree, ids, id: ids[0]! }
}

for (const change of ['setData', 'delete'] as const) {
  test(`readers of a value share one copy of it after a ${change}`, () => {
    const { tree, id } = treeOfValues(1)
    const copies: number[] = []
    tree.streams.onCopied = bytes => copies.push(bytes)
    const streams = [new ValueStream(tree, id), new ValueStream(tree, id)]
    new ValueStream(tree, id).close()
    const outs = streams.map(stream => {
      const out = new Writer()
      for (const count of [10, 20]) stream.writeTo(out, count)
      return out
    })
    tree[change](id, new Uint8Array(SIZE), 1)
    assert.deepEqual([copies, streams[0]!.heldBytes, tree.streams.size], [[SIZE], SIZE / 2, 0])
    for (const [i, stream] of streams.entries()) {
      stream.writeTo(outs[i]!, stream.leftBytes)
      stream.close()
      assert.deepEqual(outs[i]!.copy(), VALUE)
    }
  })

  test(`a shared value is forgotten after a ${change}`, () => {
    const { tree, id } = treeOfValues(1)
    tree.replies.limit(1e6, 0)
    tree.replies.value(id)
    assert.deepEqual(tree.replies.value(id)?.bytes, VALUE)
    tree[change](id, new Uint8Array(SIZE), 1)
    assert.equal(tree.replies.heldBytes, 0)
  })
}

test('the cache evicts what was read longest ago, and what is no longer read', () => {
  const {
    tree: { replies },
    ids,
    id,
  } = treeOfValues(3)
  for (const [nowMs, each] of [...ids, ...ids, id].entries()) {
    replies.limit(1e6, nowMs)
    replies.value(each)
  }
  replies.limit(2 * SIZE, 10)
  assert.ok(replies.heldBytes < 2 * SIZE)
  replies.limit(1e6, UNUSED_MAX_MS)
  assert.ok(replies.value(id))
  replies.limit(1e6, 2 * UNUSED_MAX_MS + 1)
  assert.equal(replies.heldBytes, 0)
})

test('a tree is not discarded while a scan or a reply reads it', () => {
  const { tree, id } = treeOfValues(1)
  const discards = () => {
    tree.discard()
    return tree.isDiscarded
  }
  tree.beginScan()
  assert.equal(discards(), false)
  tree.endScan()
  const stream = new ValueStream(tree, id)
  assert.equal(discards(), false)
  stream.close()
  assert.equal(discards(), true)
})
