import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { LOST_ACL } from '../../lib/wire/lost-acl.ts'
import { JuteError, Reader } from '../../lib/wire/reader.ts'
import { type Acl, OPEN_ACL, READ_ONLY_ACL } from '../../lib/wire/records/data.ts'
import { pathAndData } from '../../lib/wire/records/path-and-data.ts'
import { Writer } from '../../lib/wire/writer.ts'
import { AclTable, OPEN_ACL_ID, writeAclEntry } from './acl-table.ts'
import { DataTree, ROOT } from './data-tree.ts'
import { findLostAcls } from './lost-acls.ts'
import { TREE_OPTIONS } from './testing/model.ts'
import { znodeBytes } from './znodes.ts'

function acl(perms: number, scheme: string, id: string): Acl {
  return { perms, id: { scheme, id } }
}

/** Includes lists that a careless key would confuse. */
const LISTS: readonly (readonly Acl[])[] = [
  READ_ONLY_ACL,
  [acl(31, 'digest', 'a:b')],
  [acl(3, '1 digest', 'a:b')],
  [acl(31, 'digest', 'a'), acl(1, 'x', 'y')],
  [acl(31, 'digest', 'a 1 1 x 1 y ')],
  [acl(1, 'x', 'y'), acl(31, 'digest', 'a')],
  [acl(31, '', ''), acl(31, '', '')],
  LOST_ACL,
  [acl(31, 'world', 'anyone'), acl(31, 'world', 'anyone')],
]

test('ACL lists exist as long as znodes use them, and each id means one list', () => {
  fc.assert(
    fc.property(fc.integer(), seed => {
      const random = new TestRandom(seed)
      const table = new AclTable()
      const users: { readonly id: number; readonly list: readonly Acl[] }[] = []
      for (let i = 0; i < 300; i++) {
        if (users.length > 0 && random.oneIn(2)) {
          const [user] = users.splice(random.int(users.length), 1)
          table.release(user!.id)
        } else {
          const list = random.pick(LISTS).map(entry => ({ ...entry, id: { ...entry.id } }))
          users.push({ id: table.acquire(list), list })
        }
        for (const { id, list } of users) assert.deepEqual(table.list(id), list)
        assert.equal(table.size, new Set(users.map(({ id }) => id)).size)
        const lists = new Set(users.map(({ list }) => JSON.stringify(list)))
        assert.equal(table.size, lists.size)
      }
    }),
    { numRuns: 30, endOnFailure: true },
  )
})

test('the open ACL takes no memory', () => {
  const table = new AclTable()
  assert.equal(table.acquire(OPEN_ACL), OPEN_ACL_ID)
  assert.equal(table.acquire([acl(31, 'world', 'anyone')]), OPEN_ACL_ID)
  table.release(OPEN_ACL_ID)
  assert.equal(table.list(OPEN_ACL_ID), OPEN_ACL)
  assert.equal(table.size, 0)
})

test('releasing a list too often throws or has no effect', () => {
  const table = new AclTable()
  const id = table.acquire(READ_ONLY_ACL)
  table.release(id)
  table.release(id)
  assert.equal(table.size, 0)
})

test('the ACL section of a snapshot is read back, without unused lists', () => {
  const table = new AclTable()
  const ids = LISTS.map(list => table.acquire(list))
  const writer = new Writer()
  writer.vector(table.listing().entries, writeAclEntry)
  const again = new AclTable()
  again.read(new Reader(writer.copy()))
  for (const [i, list] of LISTS.entries()) assert.deepEqual(again.list(ids[i]!), list)
  again.acquireStored(ids[2]!)
  again.acquireStored(ids[4]!)
  again.dropUnused()
  assert.equal(again.size, 2)
  assert.equal(again.acquire(LISTS[2]!), ids[2])
  // A list that was dropped gets a new id.
  assert.ok(!ids.includes(again.acquire(LISTS[0]!)))
})

// In ZOOKEEPER-3306, 4846, 4689 and 2141, ACLs were lost, confused or never released.
test('a missing or empty list is lost, even if another list has taken its id', () => {
  const table = new AclTable()
  table.read(new Reader(new Writer().vector([{ id: 2, list: [] }], writeAclEntry).copy()))
  const taken = table.acquire(READ_ONLY_ACL)
  for (const id of [-2, 0, 1, 2, taken, taken + 1, 70]) {
    assert.deepEqual(table.list(table.acquireStored(id)), LOST_ACL, `id ${id}`)
  }
  assert.deepEqual(table.list(table.acquire([])), LOST_ACL)
  assert.equal(table.usageOf(LOST_ACL)?.users, 8)
})

test('a list that the snapshot lacked is reported once, and a complete snapshot never', () => {
  const table = new AclTable()
  const lists = new Writer().vector([{ id: 2, list: READ_ONLY_ACL }], writeAclEntry)
  table.read(new Reader(lists.copy()))
  for (const id of [2, OPEN_ACL_ID]) table.acquireStored(id)
  assert.equal(table.takeMissedList(), false)
  table.release(table.acquireStored(3))
  table.dropUnused()
  assert.deepEqual([table.takeMissedList(), table.takeMissedList()], [true, false])
})

test('a negative count is refused', () => {
  const bytes = new Writer().int(-1).copy()
  assert.throws(() => new AclTable().read(new Reader(bytes)), JuteError)
})

test('all znodes with a lost ACL are counted, and the first ones are named', () => {
  const tree = new DataTree(TREE_OPTIONS)
  assert.deepEqual(findLostAcls(tree), { count: 0, paths: [] })
  for (const path of ['/a', '/open', '/b'])
    tree.create(ROOT, pathAndData(path, null), path === '/open' ? OPEN_ACL : [], 0, 0)
  tree.replaceAcl(ROOT, [])
  assert.deepEqual(findLostAcls(tree), { count: 3, paths: ['/', '/a', '/b'] })
  assert.deepEqual(findLostAcls(tree, 1), { count: 3, paths: ['/'] })
})

test('a list counts for the memory of the tree once, until its last user has gone', () => {
  const tree = new DataTree(TREE_OPTIONS)
  const acl = [...OPEN_ACL, { perms: 1, id: { scheme: 'ip', id: '::1' } }]
  const [before, added] = [tree.footprintBytes, tree.acls.addedBytes(acl)]
  const [a, b] = ['/a', '/b'].map(path => tree.create(ROOT, pathAndData(path, null), acl, 0, 0))
  assert.ok(added > 0)
  assert.equal(tree.acls.addedBytes([...acl]), 0)
  assert.equal(tree.footprintBytes, before + added + 2 * znodeBytes(2, -1))
  tree.delete(a!)
  tree.setAcl(b!, OPEN_ACL, 1)
  assert.equal(tree.footprintBytes, before + znodeBytes(2, -1))
})

test('a list that a snapshot has under two ids stays known when one is unused', () => {
  const list = [{ perms: 1, id: { scheme: 'ip', id: '::1' } }]
  const out = new Writer().int(2)
  for (const id of [9, 4]) writeAclEntry(out, { id, list })
  const table = new AclTable()
  table.read(new Reader(out.copy()))
  table.release(table.acquireStored(4))
  table.acquireStored(4)
  table.dropUnused()
  assert.deepEqual([table.size, table.usageOf(list)?.users], [1, 1])
})
