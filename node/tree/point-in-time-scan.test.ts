import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { OPEN_ACL } from '../../lib/wire/records/data.ts'
import { pathAndData } from '../../lib/wire/records/path-and-data.ts'
import { Writer } from '../../lib/wire/writer.ts'
import { DataTree, ROOT } from './data-tree.ts'
import { PointInTimeScan } from './point-in-time-scan.ts'
import { writeSnapshotNode } from './snapshot-node.ts'
import { TREE_OPTIONS } from './testing/model.ts'

/**
 * Changes that only quotas and replay make; storage/snapshots/snapshot.test.ts covers those of
 * transactions.
 */
const CHANGES: Readonly<Record<string, (tree: DataTree, id: number) => void>> = {
  'the statistics of a quota': (tree, id) => tree.replaceData(id, new Uint8Array(3)),
  'a deletion that was applied before': (tree, id) => tree.raisePzxid(id),
}

for (const [name, change] of Object.entries(CHANGES)) {
  test(`a consistent scan has a znode as it was before ${name}`, () => {
    const tree = new DataTree(TREE_OPTIONS)
    const id = tree.create(ROOT, pathAndData('/a', new Uint8Array(9)), OPEN_ACL, 0, 0)
    const before = new Writer()
    for (const each of [ROOT, id]) writeSnapshotNode(tree, before, each)
    const still = new PointInTimeScan(tree)
    tree.beginScan(still)
    tree.begin(7n, 7)
    change(tree, id)
    const out = new Writer()
    still.takeSaved(out)
    for (const each of [ROOT, id]) still.visit(out, each)
    tree.endScan(still)
    deepEqual(out.copy(), before.copy())
  })
}

test('a scan gives up when too much changes between two of its steps', () => {
  const tree = new DataTree(TREE_OPTIONS)
  const ids = ['/a', '/b', '/c'].map(path =>
    tree.create(ROOT, pathAndData(path, new Uint8Array(999)), OPEN_ACL, 0, 0),
  )
  const still = new PointInTimeScan(tree, 500)
  const overflows = (i: number) => {
    still.before(ids[i]!)
    return still.hasOverflowed
  }
  equal(overflows(0), false)
  still.takeSaved(new Writer())
  deepEqual([overflows(1), overflows(2)], [false, true])
  still.takeSaved(new Writer())
  equal(overflows(2), true, 'a lost record stays lost')
})
