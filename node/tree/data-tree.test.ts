import assert from 'node:assert/strict'
import { test } from 'node:test'
import { crc32 } from 'node:zlib'
import * as fc from 'fast-check'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { ErrorCode } from '../../lib/wire/errors.ts'
import { makeZxid, type SessionId, sessionId, zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { Reader } from '../../lib/wire/reader.ts'
import { createRecord } from '../../lib/wire/records/create.ts'
import { OPEN_ACL, readStat, type Stat } from '../../lib/wire/records/data.ts'
import { pathAndData } from '../../lib/wire/records/path-and-data.ts'
import { setDataRecord } from '../../lib/wire/records/set-data.ts'
import type { SingleTxn, Txn } from '../../lib/wire/records/txn.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { Writer } from '../../lib/wire/writer.ts'
import { txnOf } from '../storage/testing/fixtures.ts'
import { writeAclEntry } from './acl-table.ts'
import { DataTree, NOT_FOUND, ROOT } from './data-tree.ts'
import { Database } from './database.ts'
import { Field } from './memory/columns.ts'
import { writeChildNames, writeNodeData, writeNodeStat } from './replies/replies.ts'
import { readSnapshotNode, writeSnapshotNode } from './snapshot-node.ts'
import { Model, type ModelNode, RandomTxns, TREE_OPTIONS } from './testing/model.ts'

const SESSION = sessionId(0x100000f7d6f0000n)

/** Every znode of the tree by its path. */
function nodesOf(tree: DataTree): Map<string, number> {
  const nodes = new Map<string, number>()
  for (let id = tree.beginScan(); id !== -1; id = tree.nextInScan(id)) nodes.set(tree.path(id), id)
  tree.endScan()
  return nodes
}

/** Java's `String.getBytes` in UTF-8, US-ASCII and ISO-8859-1. */
const ENCODINGS: readonly ((path: string) => Uint8Array)[] = [
  utf8Bytes,
  path => Buffer.from(path.replaceAll(/[^ -~]/gu, '?'), 'latin1'),
  path => Buffer.from(path.replaceAll(/[^ -ÿ]/gu, '?'), 'latin1'),
]

/** quorum.md "Tree digest", computed with the platform's CRC. */
function digestOf(model: Model, encode = utf8Bytes): bigint {
  let sum = 0n
  for (const [path, node] of model.nodes) {
    if (!path.startsWith('/zookeeper/')) sum += BigInt(nodeCrc(encode(path), node))
  }
  return sum
}

function nodeCrc(path: Uint8Array, node: ModelNode): number {
  const stat = new Writer()
    .long(node.czxid)
    .long(node.mzxid)
    .long(node.pzxid)
    .longFromNumber(node.ctime)
    .longFromNumber(node.mtime)
    .int(node.version)
    .int(node.creations)
    .int(node.aversion)
    .long(node.owner)
    .copy()
  return crc32(stat, crc32(node.data ?? new Uint8Array(0), crc32(path)))
}

function assertSame(tree: DataTree, model: Model): void {
  const nodes = nodesOf(tree)
  assert.deepEqual([...nodes.keys()].sort(), [...model.nodes.keys()].sort())
  let bytes = 0
  let size = 1
  for (const [path, node] of model.nodes) {
    const id = tree.find(path)
    assert.equal(id, nodes.get(path))
    assert.deepEqual(tree.data(id), node.data, path)
    assert.deepEqual(tree.acl(id), node.acl, path)
    assert.deepEqual(tree.stat(id), model.stat(path), path)
    assert.equal(tree.owner(id), node.owner, path)
    assert.deepEqual(tree.childNames(id).sort(), model.children(path).sort(), path)
    bytes += utf8Bytes(path).length + (node.data?.length ?? 0)
    size += path.length + (node.data?.length ?? 0)
  }
  assert.equal(tree.nodeCount, model.nodes.size)
  assert.equal(tree.approximateBytes, bytes)
  assert.equal(tree.approximateDataSize, size)
  assert.equal(tree.digest, digestOf(model))
  const variants = ENCODINGS.map(encode => digestOf(model, encode))
  assert.deepEqual(tree.digests.variants, variants)
  assertOwners(tree, model)
}

function assertOwners(tree: DataTree, model: Model): void {
  const bySession = new Map<bigint, string[]>()
  for (const [path] of model.nodes) {
    const owner = model.stat(path).ephemeralOwner
    if (owner !== 0n) bySession.set(owner, [...(bySession.get(owner) ?? []), path])
  }
  assert.deepEqual(new Set(tree.ephemerals.owners()), new Set(bySession.keys()))
  for (const [owner, paths] of bySession) {
    const found = [...tree.ephemerals.of(owner)].map(id => tree.path(id))
    assert.deepEqual(found.sort(), paths.sort())
  }
  const marked = (mark: bigint): number =>
    [...model.nodes.values()].filter(({ owner }) => owner < 0n && owner >> 56n === mark).length
  assert.equal(tree.containers.size, marked(-128n))
  assert.equal(tree.ttlNodes.size, marked(-1n))
  assert.equal(tree.ephemerals.count, [...bySession.values()].flat().length)
}

test('after random transactions, the tree equals that of the simple model', () => {
  let compared = 0
  fc.assert(
    fc.property(fc.integer(), seed => {
      const random = new TestRandom(seed)
      const database = new Database(TREE_OPTIONS)
      const model = new Model()
      const source = new RandomTxns(model, random)
      for (let i = 0; i < 250; i++) {
        const txn = source.next()
        database.apply(txn)
        assert.equal(database.lastZxid, txn.zxid)
        assert.deepEqual([...database.sessions], [...model.sessions])
        if (i % 10 !== 9) continue
        assertSame(database.tree, model)
        compared += model.nodes.size
      }
    }),
    { numRuns: 25, endOnFailure: true },
  )
  assert.ok(compared > 10_000, 'the check found nothing to check')
})

test('a tree is the same after it was written to a snapshot and read again', () => {
  fc.assert(
    fc.property(fc.integer(), seed => {
      const random = new TestRandom(seed)
      const database = new Database(TREE_OPTIONS)
      const model = new Model()
      const source = new RandomTxns(model, random)
      for (let i = 0; i < 200; i++) database.apply(source.next())
      const again = reload(database.tree)
      assertSame(again, model)
      assert.equal(again.acls.size, database.tree.acls.size)
    }),
    // With these seeds the configuration znode releases its list while other znodes keep it.
    { numRuns: 15, endOnFailure: true, examples: [[-1_330_952_617], [365_480_381]] },
  )
})

test('a read-only znode keeps its ACL in a snapshot in which /zookeeper/config has another', () => {
  const readOnly = [{ perms: 1, id: { scheme: 'world', id: 'anyone' } }]
  const admin = [{ perms: 31, id: { scheme: 'sasl', id: 'admin' } }]
  const { tree } = new Database(TREE_OPTIONS)
  tree.replaceAcl(tree.find('/zookeeper/config'), admin)
  for (const path of ['/zookeeper/quota', '/zookeeper']) {
    tree.replaceAcl(tree.find(path), readOnly)
    const again = reload(tree)
    assert.deepEqual(again.acl(again.find(path)), readOnly)
    assert.deepEqual(again.acl(again.find('/zookeeper/config')), admin)
  }
})

function reload(tree: DataTree): DataTree {
  const writer = new Writer()
  writer.vector(tree.acls.listing().entries, writeAclEntry)
  for (let id = tree.beginScan(); id !== -1; id = tree.nextInScan(id))
    writeSnapshotNode(tree, writer, id)
  tree.endScan()
  const reader = new Reader(writer.copy())
  const again = new DataTree({ ...TREE_OPTIONS, hashSeed: 99 })
  again.acls.read(reader)
  while (reader.remaining > 0) readSnapshotNode(again, reader)
  again.finishLoad()
  return again
}

test('replies contain the values of the tree', () => {
  const random = new TestRandom(11)
  const database = new Database(TREE_OPTIONS)
  const model = new Model()
  const source = new RandomTxns(model, random)
  for (let i = 0; i < 400; i++) database.apply(source.next())
  const { tree } = database
  let checks = 0
  for (const [path, id] of nodesOf(tree)) {
    const writer = new Writer()
    writeNodeStat(tree, writer, id)
    writeNodeData(tree, writer, id)
    writeChildNames(tree, writer, id)
    const reader = new Reader(writer.copy())
    assert.deepEqual(readStatFields(reader), model.stat(path))
    assert.deepEqual(reader.buffer(), model.nodes.get(path)!.data)
    assert.deepEqual(reader.strings()!.sort(), model.children(path).sort())
    const below = [...model.nodes.keys()].filter(other => other.startsWith(`${path}/`)).length
    assert.equal(tree.descendantCount(id), below)
    checks++
  }
  assert.ok(checks > 20, 'the check found nothing to check')
})

function readStatFields(reader: Reader): Stat {
  return {
    czxid: reader.long(),
    mzxid: reader.long(),
    ctime: reader.longAsNumber(),
    mtime: reader.longAsNumber(),
    version: reader.int(),
    cversion: reader.int(),
    aversion: reader.int(),
    ephemeralOwner: reader.long(),
    dataLength: reader.int(),
    numChildren: reader.int(),
    pzxid: reader.long(),
  }
}

test('a new tree has the znodes and digest of Apache', () => {
  const { tree } = new Database(TREE_OPTIONS)
  assert.deepEqual(tree.childNames(ROOT), ['zookeeper'])
  assert.equal(tree.find(''), ROOT)
  assert.equal(tree.find('/'), ROOT)
  assert.equal(tree.stat(ROOT).cversion, -1)
  assert.equal(tree.stat(tree.find('/zookeeper')).cversion, -2)
  assert.equal(tree.stat(tree.find('/zookeeper/quota')).cversion, 0)
  assert.equal(tree.stat(tree.find('/zookeeper/config')).aversion, -1)
  tree.setConfig(utf8Bytes('server.1=a:1:2'), 5n, 6)
  const { version, mzxid, mtime, czxid } = tree.stat(tree.find('/zookeeper/config'))
  assert.deepEqual(
    { version, mzxid, mtime, czxid },
    { version: -1, mzxid: 5n, mtime: 6, czxid: 0n },
  )
  assert.equal(tree.find('/x'), NOT_FOUND)
  assert.equal(tree.nodeCount, 4)
})

function txn(id: bigint, body: SingleTxn, clientId: SessionId = SESSION): Txn {
  return { clientId, cxid: 1, zxid: zxid(id), timeMs: 1000, body, digest: null }
}

function create(path: string, parentCVersion: number, ephemeral: boolean = false): SingleTxn {
  const data = utf8Bytes(path)
  return createRecord({
    type: OpCode.create,
    path,
    data,
    acl: OPEN_ACL,
    ephemeral,
    parentCVersion,
    ttlMs: 0,
  })
}

test('replay over a newer state reports skipped changes', () => {
  const database = new Database(TREE_OPTIONS)
  const told: number[] = []
  const apply = (id: bigint, body: SingleTxn) =>
    database.apply(txn(id, body), (_body, _node, err) => told.push(err))
  apply(1n, create('/a', 1))
  apply(2n, create('/a/b', 1))
  assert.deepEqual(told, [ErrorCode.ok, ErrorCode.ok])
  const before = database.tree.digest
  apply(1n, create('/a', 1))
  apply(1n, { type: OpCode.delete, path: '/gone' })
  apply(1n, setDataRecord(OpCode.setData, '/gone', null, 1))
  apply(1n, { type: OpCode.setAcl, path: '/gone', acl: OPEN_ACL, version: 1 })
  apply(1n, create('/gone/child', 1))
  const { nodeExists, noNode } = ErrorCode
  assert.deepEqual(told.slice(2), [nodeExists, noNode, noNode, noNode, noNode])
  assert.equal(database.tree.digest, before)
  assert.equal(database.lastZxid, 2n)
  // A child that is created later in the log is deleted with its parent.
  apply(3n, { type: OpCode.delete, path: '/a' })
  assert.equal(database.tree.find('/a/b'), NOT_FOUND)
})

test('closing a session deletes its ephemeral znodes, whether listed or not', () => {
  for (const paths of [null, ['/e']]) {
    const database = new Database(TREE_OPTIONS)
    database.apply(txn(1n, { type: OpCode.createSession, timeoutMs: 4000 }))
    database.apply(txn(2n, create('/e', 1, true)))
    database.apply(txn(3n, create('/f', 2, true)))
    database.apply(txn(4n, create('/g', 3, true), sessionId(5n)))
    database.apply(txn(5n, { type: OpCode.closeSession, paths }))
    assert.deepEqual(database.tree.childNames(ROOT).sort(), ['g', 'zookeeper'])
    assert.equal(database.sessions.size, 0)
    assert.equal(database.tree.stat(ROOT).pzxid, 5n)
    assert.equal(database.tree.stat(ROOT).cversion, 2 * 3 - 2 + 0)
  }
})

test('the count of created children stays at its maximum', () => {
  const { tree } = new Database(TREE_OPTIONS)
  tree.begin(9n, 0)
  tree.raiseCversion(ROOT, 2 ** 31 - 1)
  assert.equal(tree.stat(ROOT).pzxid, 9n)
  tree.begin(10n, 0)
  tree.raiseCversion(ROOT, -(2 ** 31))
  assert.equal(tree.stat(ROOT).pzxid, 9n)
})

test('without digests nothing is computed', () => {
  const database = new Database({ ...TREE_OPTIONS, digestEnabled: false })
  database.apply(txn(1n, create('/a', 1)))
  assert.equal(database.tree.digest, 0n)
})

test('the size of the data counts characters as Java does, also after a deletion', () => {
  const tree = new DataTree(TREE_OPTIONS)
  const before = tree.approximateDataSize
  const id = tree.create(ROOT, pathAndData('/äö€', new Uint8Array(10)), OPEN_ACL, 0, 0)
  assert.equal(tree.approximateDataSize, before + 14)
  tree.delete(id)
  assert.equal(tree.approximateDataSize, before)
})

test('a replayed deletion raises pzxid and never lowers it, across epochs and large counters', () => {
  const zxids = [makeZxid(1, 5), makeZxid(1, 0x8000_0000), makeZxid(2, 1)]
  for (const first of zxids)
    for (const second of zxids) {
      const database = new Database(TREE_OPTIONS)
      for (const at of [first, second])
        database.apply(txnOf(at, { type: OpCode.delete, path: '/gone' }))
      const newest = first > second ? first : second
      assert.deepEqual([database.tree.stat(ROOT).pzxid, database.lastZxid], [newest, newest])
    }
})

test('a replayed create repairs the ACL and the parent of a znode that exists', () => {
  const database = new Database(TREE_OPTIONS)
  const { tree } = database
  const id = tree.create(ROOT, pathAndData('/a', null), [], 0, 0)
  const fields = {
    path: '/a',
    data: null,
    acl: OPEN_ACL,
    ephemeral: false,
    parentCVersion: 1,
    ttlMs: 0,
  }
  database.apply(txnOf(makeZxid(1, 1), createRecord({ ...fields, type: OpCode.create })))
  assert.deepEqual([tree.acl(id), tree.stat(ROOT).pzxid], [OPEN_ACL, makeZxid(1, 1)])
})

test('a Stat keeps both words of each long, in replies and through a snapshot', () => {
  const [tree, loaded] = [new DataTree(TREE_OPTIONS), new DataTree(TREE_OPTIONS)]
  const id = tree.create(ROOT, pathAndData('/a', null), OPEN_ACL, 0, 0)
  const [snapshot, reply] = [new Writer(), new Writer()]
  // A fuzzy snapshot may have a path twice, with different owners.
  for (const offset of [0, 100]) {
    for (let at: number = Field.czxid; at < Field.digest; at++)
      tree.columns.set(id, at, at + offset)
    snapshot.clear()
    writeSnapshotNode(tree, snapshot, id)
    readSnapshotNode(loaded, new Reader(snapshot.copy()))
  }
  writeNodeStat(loaded, reply, loaded.find('/a'))
  assert.deepEqual(readStat(new Reader(reply.copy())), tree.stat(id))
  assert.deepEqual([...loaded.ephemerals.owners()], [tree.owner(id)])
})
