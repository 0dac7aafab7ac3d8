import { deepEqual, equal, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../lib/wire/ids.ts'
import { OpCode } from '../lib/wire/opcodes.ts'
import { isHole, SeamFinder } from './log-seams.ts'
import { newDatabase, Replay } from './replay.ts'
import { Scope } from './scope.ts'
import { NEWEST } from './target.ts'
import { create, creations, Ledger, minute, z } from './testing/ledger.ts'
import { topDeletions, witnessOf } from './witness.ts'

const OURS = creations('/n')

test('a replay skips what its tree has, and refuses a hole or an unknown zxid', () => {
  const replay = new Replay(OURS.treeAt(2), { kind: 'zxid', zxid: z(8) })
  for (const n of [1, 2, 3]) replay.take(OURS.txn(n), 'log')
  equal(replay.database.tree.digest, OURS.treeAt(3).tree.digest)
  throws(() => replay.take(OURS.txn(5), 'log'), /transactions are missing/)
  throws(() => replay.checkTarget(), /there is no transaction/)
})

test('a refused write does not hide that the tree has another digest than the leader', () => {
  const replay = new Replay(creations('/other').treeAt(2), NEWEST)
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
  const finder = new SeamFinder(z(1), undefined)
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
    const replay = new Replay(ledger.treeAt(1), NEWEST, new Scope(['/a/b'], depth))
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
  equal(witnessOf(ledger.treeAt(1)), undefined)
  deepEqual(witnessOf(ledger.treeAt(3)), { zxid: z(2), timeMs: minute(2) })
  deepEqual([newDatabase(), ledger.treeAt(3), ledger.treeAt(4)].map(topDeletions), [0, 0, 1])
})
