import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { sessionId, zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { parentOf, QUOTA_PATH } from '../../lib/wire/paths.ts'
import { parseQuota, printQuota, type QuotaNumbers } from '../../lib/wire/quota-text.ts'
import { createRecord } from '../../lib/wire/records/create.ts'
import { OPEN_ACL } from '../../lib/wire/records/data.ts'
import { pathAndData } from '../../lib/wire/records/path-and-data.ts'
import { setDataRecord } from '../../lib/wire/records/set-data.ts'
import type { SingleTxn } from '../../lib/wire/records/txn.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { DataTree, NOT_FOUND } from './data-tree.ts'
import { Database } from './database.ts'
import { TREE_OPTIONS } from './testing/model.ts'

function numbers(count: number, bytes: number, countHard: number, byteHard: number): QuotaNumbers {
  return { count, bytes, countHardLimit: countHard, byteHardLimit: byteHard }
}

test('limits and statistics have the text format of Apache', () => {
  const table: readonly (readonly [string, QuotaNumbers])[] = [
    ['count=3,bytes=-1', numbers(3, -1, -1, -1)],
    ['count=-1,bytes=-1=;byteHardLimit=10;countHardLimit=3', numbers(-1, -1, 3, 10)],
    ['count=5,bytes=7=;countHardLimit=0', numbers(5, 7, 0, -1)],
    ['count=5,bytes=7=;byteHardLimit=9', numbers(5, 7, -1, 9)],
  ]
  for (const [text, value] of table) {
    assert.deepEqual(parseQuota(Buffer.from(text)).numbers, value)
    assert.equal(printQuota(value), text)
  }
})

test('of a stored text, the readable entries count', () => {
  for (const [text, expected, isMalformed] of [
    ['', numbers(-1, -1, -1, -1), false],
    ['bytes=4,,;count=2;', numbers(2, 4, -1, -1), false],
    ['count=,bytes=1', numbers(-1, 1, -1, -1), false],
    ['other=4,count=1=2', numbers(1, -1, -1, -1), false],
    ['__proto__=1,toString=2', numbers(-1, -1, -1, -1), false],
    ['x', numbers(-1, -1, -1, -1), true],
    ['count=1.5,bytes=a;countHardLimit=3', numbers(-1, -1, 3, -1), true],
    ['count=1,bytes', numbers(1, -1, -1, -1), true],
    [`${'count=1'.padEnd(993, ',')}bytes=12345`, numbers(1, -1, -1, -1), true],
  ] as const) {
    assert.deepEqual(parseQuota(Buffer.from(text)), { numbers: expected, isMalformed }, text)
  }
})

/** A database and helpers to change it. */
function world(): {
  readonly database: Database
  readonly apply: (body: SingleTxn) => void
  readonly create: (path: string, text?: string) => void
  readonly remove: (path: string) => void
  readonly write: (path: string, text: string) => void
} {
  const database = new Database(TREE_OPTIONS)
  let next = 1n
  const apply = (body: SingleTxn): void => {
    const txn = { clientId: sessionId(1n), cxid: 1, timeMs: 5, body, digest: null }
    database.apply({ ...txn, zxid: zxid(next++) })
  }
  const create = (path: string, text: string = ''): void =>
    apply(
      createRecord({
        type: OpCode.create,
        path,
        data: utf8Bytes(text),
        acl: OPEN_ACL,
        ephemeral: false,
        parentCVersion: Number(next) + 100,
        ttlMs: 0,
      }),
    )
  const remove = (path: string): void => apply({ type: OpCode.delete, path })
  const write = (path: string, text: string): void =>
    apply(setDataRecord(OpCode.setData, path, utf8Bytes(text), 1))
  return { database, apply, create, remove, write }
}

/** What `setquota` of the command line does: creates the znodes one by one, then both leaves. */
function setQuota(create: (path: string, text?: string) => void, path: string, text: string): void {
  let at = '/zookeeper/quota'
  for (const name of path.slice(1).split('/')) {
    at += `/${name}`
    create(at)
  }
  create(`${at}/zookeeper_limits`, text)
  create(`${at}/zookeeper_stats`, text)
}

test('creating the leaves starts the accounting, deleting them ends it', () => {
  const { database, create, remove, write } = world()
  create('/q', 'abc')
  create('/q/1', 'de')
  setQuota(create, '/q', 'count=1,bytes=-1')
  const { quotas } = database.tree
  assert.deepEqual(quotas.usage('/q'), numbers(2, 5, -1, -1))
  create('/q/2', 'fghi')
  write('/q/1', 'longer')
  remove('/q/2')
  assert.deepEqual(quotas.usage('/q'), numbers(2, 9, -1, -1))
  create('/quite', 'another')
  assert.deepEqual(quotas.usage('/q'), numbers(2, 9, -1, -1))
  const stats = database.tree.stat(database.tree.find('/zookeeper/quota/q/zookeeper_stats'))
  assert.equal(stats.version, 0)
  assert.equal(stats.mzxid, stats.czxid)
  remove('/zookeeper/quota/q/zookeeper_limits')
  create('/q/3')
  assert.deepEqual(quotas.usage('/q'), numbers(2, 9, -1, -1))
  assert.deepEqual([...quotas.subjects], [])
})

test('of nested quotas, the innermost counts', () => {
  const { database, create } = world()
  for (const path of ['/a', '/a/b', '/a/b/c']) create(path)
  setQuota(create, '/a', 'count=1,bytes=-1')
  create('/zookeeper/quota/a/b')
  create('/zookeeper/quota/a/b/zookeeper_limits', 'count=-1,bytes=-1=;countHardLimit=3')
  create('/zookeeper/quota/a/b/zookeeper_stats')
  const { quotas } = database.tree
  assert.equal(quotas.subjectOf('/a/b/c/d'), '/a/b')
  assert.equal(quotas.subjectOf('/a/bb'), '/a')
  assert.equal(quotas.subjectOf('/ab'), undefined)
  assert.equal(quotas.subjectOf('/'), undefined)
  create('/a/b/d')
  assert.equal(quotas.usage('/a')!.count, 3)
  assert.equal(quotas.usage('/a/b')!.count, 3)
  assert.deepEqual(quotas.excess('/a/b', 1, 0), {
    subject: '/a/b',
    what: 'count',
    hard: true,
    limit: 3,
    usage: 4,
  })
  assert.equal(quotas.excess('/a/b', 0, 5), undefined)
})

test('limits: reaching one is allowed, a hard one overrides the soft one', () => {
  const { database, create } = world()
  create('/q', 'abc')
  setQuota(create, '/q', 'count=1,bytes=4=;byteHardLimit=5')
  const { quotas } = database.tree
  assert.equal(quotas.excess('/q', 0, 2), undefined)
  const over = quotas.excess('/q', 0, 3)
  assert.ok(over !== undefined)
  assert.deepEqual([over.what, over.hard, over.limit, over.usage], ['bytes', true, 5, 6])
  const soft = quotas.excess('/q', 1, 0)
  assert.ok(soft !== undefined)
  assert.equal(soft.hard, false)
  const both = quotas.excess('/q', 1, 3)
  assert.ok(both !== undefined)
  assert.deepEqual(
    [both.what, both.hard],
    ['bytes', true],
    'an exceeded soft limit does not hide an exceeded hard one',
  )
  assert.equal(quotas.excess('/other', 1, 0), undefined)
})

test('the maintained usage equals a new count', () => {
  fc.assert(
    fc.property(fc.integer(), seed => {
      const random = new TestRandom(seed)
      const { database, create, remove, write } = world()
      const { tree } = database
      setQuota(create, '/a', 'count=5,bytes=5')
      create('/zookeeper/quota/a/b')
      create('/zookeeper/quota/a/b/zookeeper_limits', 'count=5,bytes=5')
      create('/zookeeper/quota/a/b/zookeeper_stats')
      const paths = ['/a', '/a/b', '/a/b/1', '/a/b/2', '/a/c', '/ab', '/a/b/1/x']
      for (let i = 0; i < 120; i++) {
        const path = random.pick(paths)
        const text = 'x'.repeat(random.int(20))
        const id = tree.find(path)
        if (id >= 0 && random.oneIn(2)) write(path, text)
        else if (id >= 0 && tree.childCount(id) === 0) remove(path)
        else if (id < 0 && tree.find(path.slice(0, path.lastIndexOf('/'))) >= 0) create(path, text)
      }
      const below = (top: string, not: string): QuotaNumbers => {
        const own = paths.filter(
          path =>
            (path === top || path.startsWith(`${top}/`)) &&
            path !== not &&
            !path.startsWith(`${not}/`) &&
            tree.find(path) >= 0,
        )
        const bytes = own.map(path => tree.stat(tree.find(path)).dataLength)
        return numbers(
          own.length,
          bytes.reduce((sum, size) => sum + size, 0),
          -1,
          -1,
        )
      }
      assert.deepEqual(tree.quotas.usage('/a'), below('/a', '/a/b'))
      assert.deepEqual(tree.quotas.usage('/a/b'), below('/a/b', '/nothing'))
    }),
    { numRuns: 60, endOnFailure: true },
  )
})

test('a subtree is counted once, and its cached size stays correct', () => {
  const random = new TestRandom(5)
  const { database, create, remove, write } = world()
  const { tree } = database
  let calls = 0
  const firstChild = tree.firstChild.bind(tree)
  tree.firstChild = id => {
    calls++
    return firstChild(id)
  }
  const paths = ['/a', '/a/b', '/a/b/1', '/a/c', '/ab', '/b']
  for (const path of paths) create(path, 'text')
  for (const subject of ['/a', '/a/b']) create(`/zookeeper/quota${subject}`)
  for (let i = 0; i < 200; i++) {
    const subject = random.pick(['/a', '/a/b'])
    const stats = `/zookeeper/quota${subject}/zookeeper_stats`
    create(stats, 'anything')
    const own = paths.filter(
      path => `${path}/`.startsWith(`${subject}/`) && tree.find(path) !== NOT_FOUND,
    )
    const bytes = own.reduce((sum, path) => sum + tree.stat(tree.find(path)).dataLength, 0)
    assert.deepEqual(tree.quotas.usage(subject), numbers(own.length, bytes, -1, -1))
    remove(stats)
    const path = random.pick(['/a/b/1', '/a/c', '/ab'])
    if (tree.find(path) === NOT_FOUND) create(path, 'x'.repeat(random.int(9)))
    else if (random.oneIn(2)) remove(path)
    else write(path, 'x'.repeat(random.int(9)))
  }
  assert.ok(calls <= paths.length * 2, `${calls} calls`)
})

test('a quota counts a tree of any depth', { tags: ['slow'] }, () => {
  const { database, create } = world()
  let path = ''
  for (let depth = 0; depth < 10_000; depth++) create((path += '/a'))
  create('/zookeeper/quota/a')
  create('/zookeeper/quota/a/zookeeper_limits', 'count=5,bytes=-1')
  create('/zookeeper/quota/a/zookeeper_stats')
  assert.equal(database.tree.quotas.usage('/a')?.count, 10_000)
})

test('after a load, every quota is known and counted again', () => {
  const tree = new DataTree(TREE_OPTIONS)
  const leaves = (top: string) =>
    ['', '/zookeeper_limits', '/zookeeper_stats'].map(leaf => QUOTA_PATH + top + leaf)
  for (const path of ['/a', '/a/x', '/b', ...leaves('/a'), ...leaves('/b')]) {
    tree.create(
      tree.find(parentOf(path)),
      pathAndData(path, path === '/a/x' ? null : new Uint8Array(5)),
      OPEN_ACL,
      0,
      0,
    )
  }
  tree.finishLoad()
  const usage = [...tree.quotas.subjects]
    .sort()
    .map(top => [top, tree.quotas.usage(top)?.count, tree.quotas.usage(top)?.bytes])
  assert.deepEqual(usage, [
    ['/a', 2, 5],
    ['/b', 1, 5],
  ])
})
