/** The order of children, as clients see it. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { sessionId, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { createRecord } from '../../../lib/wire/records/create.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import type { SingleTxn } from '../../../lib/wire/records/txn.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { SEED } from '../../../tools/test-helpers/seed.ts'
import { databaseTarget, TreeParser, TreeWriter } from '../../storage/snapshots/tree-stream.ts'
import { Database } from '../../tree/database.ts'
import { writeChildNames } from '../../tree/replies/replies.ts'
import { TREE_OPTIONS } from '../../tree/testing/model.ts'
import { TestMember } from '../testing/member.ts'

/** The children of `/p`, and the order in which they should be listed. */
class Family {
  names: string[] = []
  readonly database = new Database(TREE_OPTIONS)
  #born = 0

  constructor() {
    this.apply([create('/p')])
  }

  apply(txns: SingleTxn[]) {
    const header = { clientId: sessionId(1n), cxid: 1, timeMs: 1, digest: null }
    // Large steps take both words of the zxid through all their values.
    const next = zxid(this.database.lastZxid + 0x3000_0001n)
    this.database.apply({ ...header, zxid: next, body: { type: OpCode.multi, txns } })
  }

  /** Creates `count` children in one transaction. */
  add(random: TestRandom, count: number, nameBytes = 0) {
    const names = Array.from({ length: count }, () =>
      `${random.pick(['a', 'node-', 'node-0', 'é'])}${random.int(30)}-${this.#born++}`.padEnd(
        nameBytes,
        'x',
      ),
    )
    this.apply(names.map(name => create(`/p/${name}`)))
    this.names.push(...names.sort())
  }

  remove(random: TestRandom) {
    const [name] = this.names.splice(random.int(this.names.length), 1)
    this.apply([{ type: OpCode.delete, path: `/p/${name}` }])
  }
}

function create(path: string): SingleTxn {
  const rest = { acl: OPEN_ACL, ephemeral: false, parentCVersion: -1, ttlMs: 0 }
  return createRecord({ type: OpCode.create, path, data: null, ...rest })
}

function listerOf(database: Database) {
  const client = new TestMember({ database }).connect()
  return () => {
    client.member.durableZxid = database.lastZxid
    client.read(OpCode.getChildren, '/p')
    return new Reader(client.last.body).strings()
  }
}

function load(writer: TreeWriter, between = () => {}): Database {
  const database = new Database(TREE_OPTIONS)
  const parser = new TreeParser(databaseTarget(database))
  for (let chunk = writer.next(); chunk !== null; chunk = writer.next()) {
    parser.push(chunk)
    between()
  }
  return database
}

for (const [label, count, nameBytes] of [
  ['a short list', 12, 0],
  ['a list that is cached', 200, 0],
  ['the longest ordered list, which is streamed', 1000, 700],
] as const) {
  test(`${label}: oldest first, also after snapshots (seed ${SEED})`, () => {
    const random = new TestRandom(SEED)
    const family = new Family()
    while (family.names.length < count) family.add(random, random.pick([1, 4]), nameBytes)
    while (family.names.length > count) family.remove(random)
    let { database } = family
    for (let restarts = 0; restarts < 3; restarts++) {
      const list = listerOf(database)
      for (let reads = 0; reads < 3; reads++) assert.ok(list()!.join() === family.names.join())
      database = load(new TreeWriter(database))
    }
  })
}

test(`a cached list keeps its order while it changes and passes 1,000 children (seed ${SEED})`, () => {
  const random = new TestRandom(SEED)
  const family = new Family()
  const list = listerOf(family.database)
  family.add(random, 998)
  for (let step = 0; step < 60; step++) {
    if (family.names.length <= 1000) family.add(random, 1 + random.int(4))
    for (let left = random.int(5); left > 0; left--) family.remove(random)
    const [listed, expected] = [list()!, family.names]
    if (expected.length <= 1000) assert.ok(listed.join() === expected.join(), `step ${step}`)
    else assert.ok(listed.toSorted().join() === expected.toSorted().join(), `step ${step}`)
  }
})

test('a cached list keeps its order when compaction gives some children other ids', () => {
  const random = new TestRandom(SEED)
  const family = new Family()
  const { database } = family
  const list = listerOf(database)
  const { tree } = database
  const gaps: number[] = []
  for (let page = 0; page < 12; page++) {
    for (let i = 0; i < 4000; i++) gaps.push(tree.columns.allocate())
    family.add(random, 2)
  }
  for (const gap of gaps) tree.columns.free(gap)
  family.add(random, 100)
  tree.beginScan()
  for (let reads = 0; reads < 2; reads++) list()
  tree.endScan()
  const id = tree.find(`/p/${family.names[23]}`)
  while (database.isWasteful) database.compact()
  assert.notEqual(tree.find(`/p/${family.names[23]}`), id)
  assert.deepEqual(list(), family.names)
})

test('sorting a list neither disturbs a running snapshot nor the count of descendants', () => {
  const family = new Family()
  family.add(new TestRandom(SEED), 20)
  family.apply(family.names.map(name => create(`/p/${name}/below`)))
  const { database } = family
  const list = listerOf(database)
  let chunks = 0
  const copy = load(new TreeWriter(database, { chunkBytes: 1 }), () => {
    if (++chunks > 20) assert.deepEqual(list(), family.names)
  })
  assert.equal(copy.tree.digest, database.tree.digest)
  assert.deepEqual(list(), family.names)
  const { tree } = database
  for (let left = 40; left > 0; left -= 2) {
    assert.equal(tree.descendantCount(tree.find('/p')), left)
    const path = `/p/${family.names.splice(left % 3 === 0 ? 0 : -1, 1).join()}`
    family.apply([`${path}/below`, path].map(path => ({ type: OpCode.delete, path })))
    assert.deepEqual(list(), family.names)
  }
})

test(`a streamed list keeps its order and content while children go (seed ${SEED})`, () => {
  const random = new TestRandom(SEED)
  const family = new Family()
  for (let i = 0; i < 50; i++) family.add(random, 3)
  family.apply([create('/elsewhere')])
  const { tree } = family.database
  const expected = [...family.names]
  const out = new Writer()
  const stream = writeChildNames(tree, out, tree.find('/p'), 0)!
  const { heldBytes } = stream
  family.apply([{ type: OpCode.delete, path: '/elsewhere' }])
  assert.equal(stream.heldBytes, heldBytes)
  while (stream.leftBytes > 0) {
    stream.writeTo(out, Math.min(stream.leftBytes, 1 + random.int(9)))
    family.remove(random)
    family.add(random, 1)
  }
  assert.deepEqual(new Reader(out.written()).strings(), expected)
  assert.equal(stream.heldBytes, heldBytes)
  stream.close()
  assert.equal(tree.streams.size, 0)
})
