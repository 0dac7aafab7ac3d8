/** The ids of ACL lists in snapshots, after years of operation. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { LOST_ACL } from '../../../lib/wire/lost-acl.ts'
import { type Acl, writeAcl } from '../../../lib/wire/records/data.ts'
import { pathAndData } from '../../../lib/wire/records/path-and-data.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { NOT_FOUND, ROOT } from '../../tree/data-tree.ts'
import { Database } from '../../tree/database.ts'
import { TREE_OPTIONS } from '../../tree/testing/model.ts'
import { newDatabase } from '../testing/fixtures.ts'
import { databaseTarget, TreeParser, TreeWriter } from './tree-stream.ts'

const STAT_BYTES = 60

function aclOf(user: string): readonly Acl[] {
  return [{ perms: 31, id: { scheme: 'digest', id: user } }]
}

/** Creates a znode whose ACL no other znode has. */
function createLock({ tree }: Database, path: string): void {
  tree.create(ROOT, pathAndData(path, null), aclOf(path), 0, 0)
}

function aclAt({ tree }: Database, path: string): readonly Acl[] {
  return tree.acl(tree.find(path))
}

function load(bytes: Uint8Array): Database {
  const database = newDatabase()
  new TreeParser(databaseTarget(database)).push(bytes)
  return database
}

/** Serialises the tree, and calls `meanwhile` after each record. */
function serialise(database: Database, meanwhile = (): void => undefined): Uint8Array {
  const writer = new TreeWriter(database, { chunkBytes: 1 })
  const all = new Writer()
  for (let chunk = writer.next(); chunk !== null; chunk = writer.next()) {
    all.raw(chunk, 0, chunk.length)
    meanwhile()
  }
  return all.copy()
}

/** A tree in which each znode has its own list. `inZnode` is the id that the znode refers to. */
function storedTree(ids: readonly bigint[], inZnode = (id: bigint): bigint => id): Uint8Array {
  const out = new Writer().int(0).int(ids.length)
  for (const id of ids) out.long(id).vector(aclOf(`/${id}`), writeAcl)
  for (const id of ids) {
    out.string(`/${id}`).int(-1).long(inZnode(id))
    out.raw(new Uint8Array(STAT_BYTES), 0, STAT_BYTES)
  }
  return out.string('/').copy()
}

/** The ids in the ACL section and in the znodes of a serialised tree. */
function idsIn(bytes: Uint8Array): { listed: bigint[]; used: Map<string, bigint> } {
  const [listed, used] = [[] as bigint[], new Map<string, bigint>()]
  new TreeParser({
    session: () => undefined,
    acls: reader => {
      for (let left = reader.int(); left > 0; left--) {
        listed.push(reader.long())
        reader.vector(each => [each.int(), each.string(), each.string()])
      }
    },
    node: reader => {
      const path = reader.string() ?? ''
      reader.range()
      used.set(path, reader.long())
    },
    end: () => undefined,
  }).push(bytes)
  return { listed, used }
}

for (const ids of [
  [2n ** 31n - 3n],
  [2n ** 31n, 2n ** 31n + 1n],
  // Cut to 32 bits, these would be the id of the open ACL, and that of another list.
  [7n, 2n ** 32n - 1n, 2n ** 32n + 7n],
  [2n ** 53n, 2n ** 53n + 1n, 2n ** 63n - 1n],
]) {
  test(`old and new znodes keep their ACLs after a snapshot with the ids ${ids.join(', ')}`, () => {
    const database = load(storedTree(ids))
    const created = ['/a', '/b', '/c', '/d']
    for (const path of created) createLock(database, path)
    const written = serialise(database)
    for (const each of [database, load(written)]) {
      for (const path of [...created, ...ids.map(id => `/${id}`)]) {
        assert.deepEqual(aclAt(each, path), aclOf(path))
      }
    }
    const { listed, used } = idsIn(written)
    const fitsOlderReleases = (id: bigint): boolean => id >= -1n && id < 2n ** 31n
    assert.ok([...listed, ...used.values()].every(fitsOlderReleases))
  })
}

test('a snapshot in which an older release has counted past 2^31 gets its ACLs back', () => {
  const ids = [2n ** 31n, 2n ** 31n + 5n]
  const database = load(storedTree(ids, id => BigInt.asIntN(32, id)))
  for (const id of ids) assert.deepEqual(aclAt(database, `/${id}`), aclOf(`/${id}`))
})

test('an id that differs from a listed one only in its high word is lost', () => {
  const database = load(storedTree([7n], id => id + 2n ** 32n))
  assert.deepEqual(aclAt(database, '/7'), LOST_ACL)
})

for (const hasLostAcl of [false, true]) {
  test(`a list that appears too late is replaced by one that grants nothing (in use: ${hasLostAcl})`, () => {
    const database = newDatabase()
    const { tree } = database
    for (const path of ['/a', '/b']) createLock(database, path)
    if (hasLostAcl) tree.replaceAcl(tree.find('/b'), LOST_ACL)
    const late = ['/a']
    const bytes = serialise(database, () => {
      for (const path of late.splice(0)) tree.replaceAcl(tree.find(path), aclOf('late'))
    })
    const { listed, used } = idsIn(bytes)
    assert.ok([...used.values()].every(id => id === -1n || listed.includes(id)))
    assert.deepEqual(aclAt(load(bytes), '/a'), LOST_ACL)
    assert.equal(load(bytes).tree.acls.size, listed.length - 1, 'only the old list of /a is unused')
  })
}

test('a snapshot has the lists that appear while its file is being opened', () => {
  const database = newDatabase()
  createLock(database, '/changed')
  const writer = new TreeWriter(database)
  database.tree.replaceAcl(database.tree.find('/changed'), aclOf('late'))
  const loaded = load(writer.next()!)
  assert.deepEqual(aclAt(loaded, '/changed'), aclOf('late'))
})

test('a new znode is left to the log, because Apache before 3.9.7 would keep its placeholder', () => {
  const database = newDatabase()
  const writer = new TreeWriter(database)
  createLock(database, '/created')
  assert.equal(load(writer.next()!).tree.find('/created'), NOT_FOUND)
})

test('a snapshot of one moment has the lists that are dropped after that moment', () => {
  const database = newDatabase()
  createLock(database, '/changed')
  const writer = new TreeWriter(database, { isStill: true })
  database.tree.replaceAcl(database.tree.find('/changed'), aclOf('late'))
  assert.deepEqual(aclAt(load(writer.next()!), '/changed'), aclOf('/changed'))
})

test("while ids are reused, no snapshot gives a znode another znode's ACL", () => {
  const ACL_ID_MAX = 32
  const PATHS = Array.from({ length: 8 }, (_, i) => `/lock${i}`)
  fc.assert(
    fc.property(fc.integer(), seed => {
      const random = new TestRandom(seed)
      const database = new Database({ ...TREE_OPTIONS, aclIdMax: ACL_ID_MAX })
      const { tree } = database
      for (const path of PATHS) createLock(database, path)
      let changes = 0
      const change = (): void => {
        for (let left = random.int(ACL_ID_MAX); left > 0; left--) {
          const path = random.pick(PATHS)
          const list = aclOf(`${path}:${changes++}`)
          tree.replaceAcl(tree.find(path), list)
          assert.deepEqual(aclAt(database, path), list)
        }
      }
      for (let round = 0; round < 10; round++) {
        // A leader may send its tree to a learner while it writes a snapshot.
        const inner: Uint8Array[] = []
        const outer = serialise(database, () => {
          change()
          if (inner.length === 0 && random.oneIn(8)) inner.push(serialise(database))
        })
        for (const loaded of [outer, ...inner].map(load)) {
          for (const path of PATHS) {
            assert.notEqual(loaded.tree.find(path), NOT_FOUND)
            const list = aclAt(loaded, path)
            if (!list[0]?.id.id.startsWith(path)) assert.deepEqual(list, LOST_ACL, path)
          }
        }
      }
      assert.ok(changes > 10 * ACL_ID_MAX)
    }),
    { numRuns: 20, endOnFailure: true },
  )
})
