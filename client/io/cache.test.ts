import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { startServer, type TestServer } from '../../node/io/dev/testing.ts'
import { SEED } from '../../tools/test-helpers/seed.ts'
import { Cache, connect, digestAcl, op, type ZkClient, ZkError } from './index.ts'
import { changed } from './testing/client-double.ts'

let server: TestServer
let one: ZkClient
let two: ZkClient

before(async () => {
  server = await startServer()
  one = await connect(server.connectString)
  two = await connect(server.connectString, { renew: true })
})
after(async () => {
  await Promise.all([one.close(), two.close()])
  await server.stop()
})

void test('a cache has the subtree, and reports each change with the new content', async () => {
  for (const path of ['/app', '/app/a', '/app/a/b']) await one.create(path, path)
  const cache = await Cache.open(two, '/app')
  assert.equal(cache.size, 3)
  assert.deepEqual(cache.children('/app'), ['a'])
  const changes = [
    async () => one.setData('/app/a/b', 'new'),
    async () => one.create('/app/c', 'c'),
    async () => one.delete('/app/a/b'),
    async () => cache.close(),
  ]
  const seen: string[] = []
  for await (const change of cache) {
    const { type, path } = change
    seen.push(`${type} ${path} ${type === 'removed' ? change.previous.text : change.value.text}`)
    if (seen.length >= 3) await changes.shift()?.()
  }
  assert.deepEqual(seen, [
    'added /app /app',
    'added /app/a /app/a',
    'added /app/a/b /app/a/b',
    'changed /app/a/b new',
    'added /app/c c',
    'removed /app/a/b new',
  ])
  assert.equal(cache.get('/app/a/b'), undefined)
  assert.ok(!cache.isCurrent)
})

void test('after sync the cache has every earlier write, also where there was nothing', async () => {
  const cache = await Cache.open(two, '/later')
  assert.equal(cache.size, 0)
  for (let i = 0; i < 20; i++) {
    await (i === 0 ? one.create('/later', '0') : one.setData('/later', String(i)))
    await cache.sync()
    assert.equal(cache.get('/later')?.text, String(i))
  }
  cache.close()
  await assert.rejects(cache.sync(), /closed/)
})

void test('a list of children that is older than an event hides no child', async () => {
  await one.create('/race')
  await one.create('/race/gone')
  let meanwhile = async (): Promise<void> => {}
  const slow = changed(two, {
    getChildren: async path => {
      const found = await two.getChildren(path)
      if (path === '/race') await meanwhile()
      return found
    },
  })
  const cache = await Cache.open(slow, '/race')
  let isLate = (): void => {}
  const late = new Promise<void>(resolve => {
    isLate = resolve
  })
  meanwhile = async () => {
    meanwhile = async () => {}
    await one.create('/race/new')
    while (cache.get('/race/new') === undefined) await two.sync()
    isLate()
  }
  server.disconnectClients()
  await late
  await one.delete('/race/gone')
  await cache.sync()
  assert.deepEqual(cache.children('/race'), ['new'])
  cache.close()
})

void test('a cache is not current before it knows what happened without a connection', async () => {
  await one.create('/break', 'old')
  const cache = await Cache.open(two, '/break')
  assert.ok(cache.isCurrent)
  const isCurrent = await new Promise<boolean>(resolve => {
    const off = two.on('state', state => {
      if (state !== 'connected') return
      off()
      resolve(cache.isCurrent)
    })
    server.disconnectClients()
  })
  assert.ok(!isCurrent)
  await cache.sync()
  assert.ok(cache.isCurrent)
  cache.close()
})

void test('a loop over changes ends without an error when the client closes meanwhile', async () => {
  await one.create('/closing', 'old')
  let isClosing = false
  const closing = changed(two, {
    getData: async path => {
      if (isClosing) throw new ZkError('closing', { operation: 'getData', path })
      return await two.getData(path)
    },
  })
  const seen: string[] = []
  for await (const { type } of await Cache.open(closing, '/closing')) {
    seen.push(type)
    isClosing = true
    await one.setData('/closing', 'new')
  }
  assert.deepEqual(seen, ['added'])
})

void test('a loop may ask for several changes at once', async () => {
  const cache = await Cache.open(two, '/several')
  const changes = cache[Symbol.asyncIterator]()
  const asked = [changes.next(), changes.next(), changes.next()]
  await one.create('/several')
  await one.create('/several/a')
  const seen = await Promise.all(asked.slice(0, 2))
  assert.deepEqual(
    seen.map(({ value }) => value?.path),
    ['/several', '/several/a'],
  )
  cache.close()
  assert.deepEqual(await asked[2], { done: true, value: undefined })
})

/** All paths below this one, with version and content. */
async function treeOf(zk: ZkClient, path: string): Promise<readonly string[]> {
  const [{ text, stat }, { children }] = await Promise.all([zk.getData(path), zk.getChildren(path)])
  const below = await Promise.all(children.map(async name => treeOf(zk, `${path}/${name}`)))
  return [`${path} ${stat.czxid} ${stat.version} ${text}`, ...below.flat()].sort()
}

/** Writes in a small subtree, so that znodes come and go. */
async function write(zk: ZkClient, random: TestRandom): Promise<void> {
  const path = `/wild/${random.int(4)}${random.oneIn(2) ? `/${random.int(4)}` : ''}`
  const value = String(random.int(1000))
  try {
    if (random.oneIn(3)) await zk.delete(path)
    else if (random.oneIn(2)) await zk.create(path, value)
    else await zk.setData(path, value)
  } catch (error) {
    assert.ok(error instanceof ZkError)
  }
}

void test(`a cache follows through lost connections and sessions (seed ${SEED})`, {
  tags: ['slow'],
}, async () => {
  const random = new TestRandom(SEED)
  await one.create('/wild')
  const cache = await Cache.open(two, '/wild')
  const newest = new Map<string, bigint>()
  const loop = (async () => {
    for await (const change of cache) {
      const value = change.type === 'removed' ? change.previous : change.value
      assert.ok(value.stat.mzxid >= (newest.get(change.path) ?? 0n), 'nothing goes back')
      newest.set(change.path, value.stat.mzxid)
    }
  })()
  for (let round = 0; round < 6; round++) {
    for (let i = 0; i < 100; i++) {
      await Promise.all([write(one, random), write(one, random)])
      if (i === 50) server.disconnectClients()
      if (i === 60 && round === 3) server.expireSession(two.session?.id ?? 0n)
    }
    await one.sync()
    await cache.sync()
    const cached = [...cache.entries()].map(([path, { text, stat }]) => {
      return `${path} ${stat.czxid} ${stat.version} ${text}`
    })
    assert.deepEqual(cached.sort(), await treeOf(one, '/wild'))
  }
  cache.close()
  await loop
  assert.ok(newest.size > 10)
})

void test('a cache catches up on changes and deletions whose events it has missed', async () => {
  for (const path of ['/missed/a/b', '/missed/c/d'])
    await one.create(path, 'old', { parents: true })
  let reconnect = (): void => {}
  const deaf = changed(one, {
    addWatch: (path, options) => {
      reconnect = () => options?.watch?.({ type: 'reconnected', path, zxid: undefined })
      return one.addWatch(path)
    },
  })
  await using cache = await Cache.open(deaf, '/missed')
  await one.delete('/missed/a', { recursive: true })
  await one.setData('/missed/c/d', 'new')
  reconnect()
  await cache.sync()
  assert.deepEqual(
    [cache.size, cache.children('/missed'), cache.get('/missed/c/d')?.text],
    [3, ['c'], 'new'],
  )
})

void test('a cache of a path that the client may not read is an error, and not empty', async () => {
  const acl = [digestAcl('ann', 'secret')]
  await one.create('/unreadable', null, { acl })
  await assert.rejects(Cache.open(two, '/unreadable'), { code: 'noAuth', path: '/unreadable' })
  await assert.rejects(two.removeWatches('/unreadable', 'any'), { code: 'noWatcher' })

  const early = await Cache.open(two, '/unreadable-later')
  await one.create('/unreadable-later', null, { acl })
  await assert.rejects(early.sync(), { code: 'noAuth' })

  await one.create('/closed-later')
  const synced = await Cache.open(two, '/closed-later')
  await one.setAcl('/closed-later', acl)
  await assert.rejects(synced.sync(), { code: 'noAuth' })

  await one.create('/revoked', 'kept')
  const cache = await Cache.open(two, '/revoked')
  await one.setAcl('/revoked', acl)
  server.disconnectClients()
  await assert.rejects(
    async () => {
      for await (const { type } of cache) assert.equal(type, 'added')
    },
    { code: 'noAuth' },
  )
  assert.deepEqual([cache.isCurrent, cache.get('/revoked')?.text], [false, 'kept'])
})

void test('opening a cache and listing it take work in proportion to its size', async t => {
  const count = 3000
  await one.create('/wide')
  await one.multi(Array.from({ length: count }, (_, i) => op.create(`/wide/${i}`)))
  // A new iterator may have to skip as many deleted entries as its collection has live ones.
  let work = 0
  for (const { prototype } of [Map, Set]) {
    const iterate = prototype[Symbol.iterator] as () => unknown
    const counting = function (this: Set<unknown>) {
      work += this.size
      return iterate.call(this)
    }
    Reflect.set(prototype, Symbol.iterator, counting)
    t.after(() => Reflect.set(prototype, Symbol.iterator, iterate))
  }
  await using cache = await Cache.open(two, '/wide')
  let seen = 0
  for await (const _ of cache) if (++seen > count) break
  assert.ok(work < 20 * count, `${work} entries for ${count} znodes`)
})
