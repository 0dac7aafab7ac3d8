import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { sessionId, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { createRecord } from '../../../lib/wire/records/create.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { setDataRecord } from '../../../lib/wire/records/set-data.ts'
import type { TxnBody } from '../../../lib/wire/records/txn.ts'
import type { DataTree } from '../data-tree.ts'
import { Database } from '../database.ts'
import { Model, RandomTxns, TREE_OPTIONS } from '../testing/model.ts'
import { WatchMode } from '../watches/watch-table.ts'
import { Columns, Field } from './columns.ts'

const MIB = 1 << 20

function apply(database: Database, body: TxnBody): void {
  const header = { clientId: sessionId(1n), cxid: 1, timeMs: 1, digest: null }
  database.apply({ ...header, zxid: zxid(database.lastZxid + 1n), body })
}

function create(database: Database, path: string, data: Uint8Array | null = null): void {
  const rest = { acl: OPEN_ACL, ephemeral: false, parentCVersion: -1, ttlMs: 0 }
  apply(database, createRecord({ type: OpCode.create, path, data, ...rest }))
}

function compact(database: Database): void {
  while (database.isWasteful) database.compact()
}

function reservedBytes({ columns, slabs }: DataTree): number {
  return columns.reservedBytes + slabs.reservedBytes
}

/** All that can be known of a tree without its ids. */
function contentOf(tree: DataTree): unknown {
  const paths = (ids: Iterable<number>): string[] => Array.from(ids, id => tree.path(id))
  const znodes = []
  for (let id = tree.beginScan(); id !== -1; id = tree.nextInScan(id)) {
    const path = tree.path(id)
    assert.equal(tree.find(path), id)
    znodes.push([path, tree.data(id), tree.stat(id), tree.acl(id), tree.childNames(id)])
  }
  tree.endScan()
  const ephemerals = Array.from(tree.ephemerals.byOwner, ([owner, ids]) => [owner, paths(ids)])
  return [tree.digest, znodes, ephemerals, paths(tree.containers), paths(tree.ttlNodes)]
}

test('small znodes between values that grow pin no memory', () => {
  const database = new Database(TREE_OPTIONS)
  const { tree } = database
  let small = 0
  for (let i = 0; i < 200; i++) create(database, `/large${i}`)
  for (let length = 20_000; length <= 125_000; length += 15_000) {
    for (let i = 0; i < 200; i++) {
      apply(database, setDataRecord(OpCode.setData, `/large${i}`, new Uint8Array(length), 1))
      if (i % 5 === 0) create(database, `/small${small++}`, Uint8Array.of(small))
      compact(database)
      assert.ok(reservedBytes(tree) < tree.footprintBytes * 1.2 + 8 * MIB)
    }
  }
  for (let i = 0; i < 200; i++) apply(database, { type: OpCode.delete, path: `/large${i}` })
  compact(database)
  assert.ok(reservedBytes(tree) < 7 * MIB, `${reservedBytes(tree)} bytes`)
  for (let i = 0; i < small; i++) {
    assert.deepEqual(tree.data(tree.find(`/small${i}`)), Uint8Array.of(i + 1))
  }
})

test('a few survivors of many znodes pin no pages, and no record moves during a scan', {
  tags: ['slow'],
}, () => {
  const database = new Database(TREE_OPTIONS)
  const { tree } = database
  for (let i = 0; i < 100_000; i++) create(database, `/n${i}`)
  for (let i = 0; i < 100_000; i++) {
    if (i % 100 !== 0) apply(database, { type: OpCode.delete, path: `/n${i}` })
  }
  const [before, id] = [contentOf(tree), tree.find('/n99900')]
  tree.beginScan()
  compact(database)
  assert.equal(tree.find('/n99900'), id)
  tree.endScan()
  compact(database)
  assert.ok(tree.columns.reservedBytes < 2.5 * MIB, `${tree.columns.reservedBytes} bytes`)
  assert.deepEqual(contentOf(tree), before)
})

for (const numRuns of [1, 8]) {
  const tags = numRuns > 1 ? ['slow'] : []
  test(`a tree that is compacted between any changes equals one that is not (runs: ${numRuns})`, {
    tags,
  }, () => {
    fc.assert(
      fc.property(fc.integer(), seed => {
        const txns = new RandomTxns(new Model(), new TestRandom(seed))
        const [plain, compacted] = [new Database(TREE_OPTIONS), new Database(TREE_OPTIONS)]
        const { columns, slabs } = compacted.tree
        // Records and blocks that no znode uses push the real ones apart.
        const records: number[] = []
        const blocks: number[] = []
        let moved = 0
        for (let i = 0; i < 600; i++) {
          const txn = txns.next()
          plain.apply(txn)
          compacted.apply(txn)
          if (i < 300) {
            for (let n = 0; n < 200; n++) records.push(columns.allocate())
            blocks.push(slabs.allocate(100_000))
            continue
          }
          for (const id of records.splice(0)) columns.free(id)
          for (const ref of blocks.splice(0)) slabs.free(ref, 100_000)
          for (let n = 0; n < 4; n++) compacted.compact(() => moved++)
        }
        compact(compacted)
        assert.ok(moved > 10 && slabs.reservedBytes < 7 * MIB, 'the check found nothing to check')
        assert.deepEqual(contentOf(compacted.tree), contentOf(plain.tree))
      }),
      { numRuns, endOnFailure: true },
    )
  })
}

test('a watch needs less than 150 bytes, and those that remain survive a compaction', {
  tags: ['slow'],
}, () => {
  const database = new Database(TREE_OPTIONS)
  const { watches } = database
  const [many, few] = [0, 1].map(() => ({
    notify: () => {},
    follow: () => false,
    cursorIn: () => undefined,
    mayRead: () => true,
  }))
  const pathOf = (i: number): string => `/service/instances/host-${String(i).padStart(8, '0')}`
  for (let i = 0; i < 250_000; i++) {
    watches.data.add(pathOf(i), i % 10_000 === 0 ? few! : many!, WatchMode.standard)
  }
  assert.ok(watches.footprintBytes / watches.size < 150, `${watches.footprintBytes} bytes`)
  Array.from(watches.removeWatcher(many!))
  assert.ok(database.isWasteful)
  compact(database)
  const left = Array.from({ length: 25 }, (_, i) => pathOf(i * 10_000))
  assert.deepEqual(
    Array.from(watches.data.byWatcher, ([, paths]) => [...paths]),
    [left],
  )
  for (const path of left) assert.equal(watches.data.modes(path, few!), WatchMode.standard)
})

test('records move to lower pages, but not once a scan has begun', () => {
  const columns = new Columns()
  const count = 6 * 4096
  for (let id = 0; id < count; id++) columns.set(columns.allocate(), Field.version, id)
  for (let id = 0; id < count; id++) if (id % 1024 !== 0) columns.free(id)
  let moves = 0
  const compaction = () =>
    columns.compact(id => {
      assert.equal(columns.get(columns.move(id), Field.version), id)
      moves++
    })
  const interrupted = compaction()
  interrupted.next()
  columns.beginScan()
  Array.from(interrupted)
  assert.deepEqual([moves, columns.isSparse], [1, false])
  columns.endScan()
  const { reservedBytes } = columns
  Array.from(compaction())
  assert.ok(columns.reservedBytes < reservedBytes && !columns.isSparse)
})
