import { deepEqual, equal, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../lib/wire/errors.ts'
import { makeZxid } from '../lib/wire/ids.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import { setDataRecord } from '../lib/wire/records/set-data.ts'
import type { TxnBody } from '../lib/wire/records/txn.ts'
import { SnapshotParser } from '../node/storage/snapshots/snapshot-format.ts'
import { EpochBoundaryFinder, isHole } from './epoch-boundaries.ts'
import { newDatabase, TxnReplay } from './replay.ts'
import { TreeScope } from './scope.ts'
import { SegmentLog } from './segment-log.ts'
import { snapshotBytes } from './snapshot-bytes.ts'
import { NEWEST_TARGET } from './target.ts'
import { create, creations, Ledger, minute, z } from './testing/ledger.ts'
import { countDeletedRootChildren, findWitnessTxn, witnessSearch } from './witness.ts'

const OURS = creations('/n')

test('a replay skips what its tree has, and refuses a hole or an unknown zxid', () => {
  const replay = new TxnReplay(OURS.treeAt(2), { kind: 'zxid', zxid: z(8) })
  for (const n of [1, 2, 3]) replay.take(OURS.txn(n), 'log')
  equal(replay.database.tree.digest, OURS.treeAt(3).tree.digest)
  throws(() => replay.take(OURS.txn(5), 'log'), /transactions are missing/)
  throws(() => replay.checkTarget(), /there is no transaction/)
})

test('a refused write does not hide that the tree has another digest than the leader', () => {
  const replay = new TxnReplay(creations('/other').treeAt(2), NEWEST_TARGET)
  replay.take(OURS.txn(3), 'log')
  replay.take({ ...OURS.txn(4), body: { type: OpCode.error, err: -101 }, digest: null }, 'log')
  throws(() => replay.compareDigest('log'), { kind: 'damaged' })
})

test('a new epoch is a hole only if a snapshot shows transactions before it', () => {
  const next = makeZxid(2, 1)
  deepEqual(
    [z(4), z(5), next, makeZxid(2, 2)].map(each => isHole(z(3), each, [])),
    [false, true, false, true],
  )
  deepEqual(
    [z(3), z(4), makeZxid(2, 0), next].map(each => isHole(z(3), next, [each])),
    [false, true, false, false],
  )
})

test('the first successful write of an epoch is the witness of its seam', () => {
  const finder = new EpochBoundaryFinder(z(1), undefined)
  const [next, witness] = [makeZxid(2, 1), makeZxid(2, 2)]
  finder.take(OURS.txn(2))
  finder.take({ ...OURS.txn(3), zxid: next, body: { type: OpCode.error, err: -101 } })
  equal(finder.needsWitness, true)
  finder.take({ ...OURS.txn(3), zxid: witness })
  const difference = BigInt.asUintN(64, OURS.treeAt(3).tree.digest - OURS.treeAt(2).tree.digest)
  deepEqual(finder.seams, [{ after: z(2), next, witness, paths: ['/n3'], difference }])
})

test('a scope keeps the parents of its top, and what its depth reaches', () => {
  const paths = ['/a', '/a/b', '/a/b/c', '/a/b/c/d', '/a/bb']
  const ledger = new Ledger(paths.map(path => create(path)))
  for (const [depth, count] of [
    ['znode', 2],
    ['children', 3],
    ['subtree', 4],
  ] as const) {
    const replay = new TxnReplay(ledger.treeAt(1), NEWEST_TARGET, new TreeScope(['/a/b'], depth))
    for (const n of [2, 3, 4, 5]) replay.take(ledger.txn(n), 'log')
    deepEqual(
      paths.filter(path => replay.database.tree.find(path) >= 0),
      paths.slice(0, count),
    )
  }
})

test('the oldest persistent znode shows where a tree comes from', () => {
  const ledger = new Ledger([
    create('/e', true),
    create('/b'),
    create('/a'),
    { type: OpCode.delete, path: '/b' },
  ])
  equal(findWitnessTxn(ledger.treeAt(1)), undefined)
  deepEqual(findWitnessTxn(ledger.treeAt(3)), { zxid: z(2), timeMs: minute(2) })
  deepEqual(
    [newDatabase(), ledger.treeAt(3), ledger.treeAt(4)].map(countDeletedRootChildren),
    [0, 0, 1],
  )
})

test('the witness of a seam has all paths of a multi or a closed session', () => {
  const deletes = ['/a', '/b'].map(path => ({ type: OpCode.delete, path }) as const)
  const cases: [TxnBody, string[] | undefined][] = [
    [{ type: OpCode.multi, txns: deletes }, ['/a', '/b']],
    [
      { type: OpCode.multi, txns: [...deletes, { type: OpCode.error, err: ErrorCode.noNode }] },
      undefined,
    ],
    [{ type: OpCode.closeSession, paths: ['/a'] }, ['/a']],
    [{ type: OpCode.closeSession, paths: null }, undefined],
  ]
  for (const [body, paths] of cases) {
    const finder = new EpochBoundaryFinder(z(1), 0n)
    finder.take({ ...OURS.txn(2), zxid: makeZxid(2, 1), body })
    deepEqual(finder.seams[0]?.paths, paths)
  }
})

test('a scope keeps all quotas and each of its tops, and checks the memory as it grows', () => {
  const paths = ['/zookeeper/quota/x', '/a', '/b', '/b/child', '/c']
  const ledger = new Ledger(paths.map(path => create(path)))
  const scope = new TreeScope(['/a', '/b'], 'children', () => {
    throw new Error('too large')
  })
  const database = newDatabase()
  for (const i of paths.keys()) scope.apply(database, ledger.txn(i + 1))
  deepEqual(
    paths.filter(path => database.tree.find(path) < 0),
    ['/c'],
  )
  const body = { type: OpCode.delete, path: '/c' } as const
  throws(() => {
    for (let n = 6; n < 5000; n++) scope.apply(database, { ...OURS.txn(1), zxid: z(n), body })
  }, /too large/)
})

test('a snapshot shows a witness by the zxid and time of a creation or a last change', () => {
  const database = OURS.treeAt(1)
  database.apply({ ...OURS.txn(2), body: setDataRecord(OpCode.setData, '/n1', null, 1) })
  for (const [n, at, expected] of [
    [1, 1, true],
    [2, 2, true],
    [1, 2, false],
    [2, 1, false],
  ] as const) {
    let isFound = false
    const parser = new SnapshotParser(
      witnessSearch({ zxid: z(n), timeMs: minute(at) }, () => {
        isFound = true
      }),
    )
    for (const chunk of snapshotBytes(database)) parser.push(chunk)
    parser.finish()
    equal(isFound, expected)
  }
  deepEqual(findWitnessTxn(database), { zxid: z(1), timeMs: minute(1) })
})

test("a segment has the latest time of its transactions, also if the leader's clock went back", () => {
  const ledger = creations('/n', n => minute(-n))
  const log = new SegmentLog(z(0))
  for (const n of [1, 2]) log.add(z(n), ledger.entry(n))
  equal(log.timeMs, minute(-1))
})
