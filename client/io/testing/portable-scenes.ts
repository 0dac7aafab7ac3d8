/** Test scenarios for the client that also run against Apache ZooKeeper releases before 3.9. */
import assert from 'node:assert/strict'
import {
  Barrier,
  Cache,
  Counter,
  DoubleBarrier,
  Election,
  Group,
  Lock,
  OPEN,
  op,
  Perms,
  Queue,
  Semaphore,
  type ZkClient,
} from '../index.ts'
import { askFourLetterWord } from '../sockets.ts'
import { fails, type Scenes, type Stage } from './scene-helpers.ts'

async function namesOf(zk: ZkClient, path: string): Promise<readonly string[]> {
  return [...(await zk.getChildren(path)).children].sort()
}

/**
 * Waits for the client's pending requests, and returns the paths at or below `root` on which the
 * server has a data watch.
 */
async function watched(zk: ZkClient, root: string): Promise<readonly string[]> {
  // Sync three times, because the answer to the first sync may trigger more requests, which may be
  // sent just after the second sync.
  for (let i = 0; i < 3; i++) await zk.sync()
  const [host = '', port] = (zk.server ?? '').split(':')
  const place = { host, address: host, port: Number(port), name: host }
  const { text } = await askFourLetterWord(place, 'wchp', undefined)
  assert.doesNotMatch(text, /whitelist/)
  return text.split('\n').filter(line => line === root || line.startsWith(`${root}/`))
}

async function createsInMulti({ zk, root }: Stage): Promise<void> {
  const [plain, own, gone] = await zk.multi([
    op.create(`${root}/a`, 'xyz'),
    op.create(`${root}/n-`, null, { mode: 'ephemeral', sequential: true }),
    op.create(`${root}/gone`),
    op.create(`${root}/container`, null, { mode: 'container' }),
    op.delete(`${root}/gone`),
  ])
  assert.deepEqual(plain, { path: `${root}/a`, stat: await zk.exists(`${root}/a`) })
  assert.deepEqual([own.path, own.stat.ephemeralOwner], [`${root}/n-0000000001`, zk.session?.id])
  assert.equal(gone.path, `${root}/gone`)
}

/**
 * Passes arguments in the style of other ZooKeeper libraries. Each call must be rejected, instead
 * of being executed with the argument ignored.
 */
async function foreignArguments({ zk, root }: Stage): Promise<void> {
  const path = `${root}/a`
  await zk.create(path, 'kept')
  const callback = (): void => {}
  const calls: readonly (readonly [object, string, ...unknown[]])[] = [
    [zk, 'delete', path, 99],
    [zk, 'delete', path, undefined, 99],
    [zk, 'delete', path, { expectedVersion: 99 }],
    [zk, 'delete', path, { recursive: 'no' }],
    [zk, 'setData', path, 'x', 99],
    [zk, 'setData', path, 'x', {}, callback],
    [zk, 'setJson', path, undefined],
    [zk, 'setAcl', path, OPEN, 99],
    [zk, 'createOrSet', path, 'x', { version: 99 }],
    [zk, 'create', `${root}/b`, 'x', { ephemeral: true }],
    [zk, 'create', `${root}/b`, 'x', OPEN],
    [zk, 'create', `${root}/b`, 'x', 'ephemeral'],
    [zk, 'create', `${root}/b`, 'x', { sequential: 'false' }],
    [zk, 'getData', path, callback],
    [zk, 'getData', path, AbortSignal.abort()],
    [zk, 'exists', path, true],
    [zk, 'getChildren', path, { watcher: callback }],
    [zk, 'addWatch', path, callback],
    [zk, 'getEphemerals', 'x'],
    [zk, 'multi', [op.delete(path), op.getData(path)]],
    [zk, 'multi', op.delete(path), op.check(path, 99)],
    [zk, 'setQuota', path, { maxCount: 1 }],
    [zk, 'reconfig', { add: ['x'] }],
    [zk, 'withChroot', 'x/'],
    [zk, 'on', 'disconnected', callback],
    [op, 'create', path, 'x', { ephemeral: true }],
    [op, 'getData', path, { watch: callback }],
    [zk, 'setAcl', path, [{ ...OPEN[0], perms: 'rw' }]],
    [new Barrier(zk, `${root}/b`), 'set', 'x'],
    [op, 'delete', path, { version: 99 }],
    [new Lock(zk, path), 'acquire', 1000],
    [new Lock(zk, path), 'acquire', { timeout: 1000 }],
    [new Election(zk, path), 'win', 'id', 1000],
    [new Queue(zk, path), 'take', 1000],
    [new Counter(zk, path), 'add', '1'],
  ]
  for (const [target, method, ...given] of calls) {
    const call = async (): Promise<unknown> =>
      Reflect.apply(Reflect.get(target, method), target, given)
    await assert.rejects(call, { code: 'badArguments' }, `${method} with ${given.length} arguments`)
  }
  assert.throws(
    () => new Semaphore(zk, path, 0),
    /leases is 0; expected a whole number of at least 1/,
  )
  await assert.rejects(zk.delete(path, 99 as never), /the options are 99; expected \{ version, /)
  const { text, stat } = await zk.getData(path)
  assert.deepEqual([text, stat.version, stat.aversion, stat.cversion], ['kept', 0, 0, 0])
  assert.deepEqual(await namesOf(zk, root), ['a'])
}

async function trees({ connect, zk, root }: Stage): Promise<void> {
  const own = await zk.create(`${root}/a/b/n-`, 'x', {
    parents: true,
    sequential: true,
    protected: true,
    mode: 'ephemeral',
  })
  assert.match(own.path, /\/a\/b\/_c_[0-9a-f-]{36}-n-0000000000$/)
  assert.equal((await zk.exists(`${root}/a/b`))?.ephemeralOwner, 0n)
  await fails(zk.create(`${root}/a/b`, null, { parents: true }), 'nodeExists')
  const acl = [{ perms: Perms.read, scheme: 'world', id: 'anyone' }]
  await zk.create(`${root}/a/read/only`, 'x', { parents: true, acl })
  assert.equal((await zk.createOrSet(`${root}/a/c/d`, 'one', { parents: true })).version, 0)
  assert.equal((await zk.createOrSet(`${root}/a/c/d`, 'two')).version, 1)
  await fails(zk.createOrSet(`${root}/none/d`, 'x'), 'noNode')
  await zk.multi(Array.from({ length: 300 }, (_, i) => op.create(`${root}/a/c/${i}`)))
  await fails(zk.delete(`${root}/a`, { recursive: true, version: 5 }), 'badVersion')
  assert.equal((await namesOf(zk, `${root}/a/c`)).length, 301)
  await zk.delete(`${root}/a`, { recursive: true })
  assert.deepEqual(await namesOf(zk, root), [])
  await fails(zk.delete(`${root}/a`, { recursive: true }), 'noNode')
  const withoutRoot = await connect({}, `${root}/none`)
  await fails(withoutRoot.create('/a/b', null, { parents: true }), 'noNode')
  await fails(new Lock(withoutRoot, '/').acquire(), 'noNode')
}

async function json({ connect, zk, root }: Stage): Promise<void> {
  const path = `${root}/a/json`
  const add = async (client: ZkClient): Promise<{ n: number }> => {
    return await client.updateJson<{ n: number }>(path, old => ({ n: (old?.n ?? 0) + 1 }), {
      parents: true,
    })
  }
  const other = await connect()
  const values = await Promise.all([zk, other, zk, other, zk].map(add))
  assert.deepEqual(
    values.map(({ n }) => n).sort((a, b) => a - b),
    [1, 2, 3, 4, 5],
  )
  await zk.setJson(path, ['ü'], { version: 4 })
  assert.deepEqual(await zk.getJson(path), ['ü'])
  assert.equal((await zk.update(path, old => `${old?.text}!`)).text, '["ü"]!')
  await fails(zk.getJson(path), 'marshallingError')
  await fails(add(zk), 'marshallingError')
  assert.equal(await zk.getJson(root), undefined)
}

async function atTheRoot({ connect, zk, root }: Stage): Promise<void> {
  await zk.create(`${root}/app`)
  const inside = await connect({}, `${root}/app`)
  assert.equal((await inside.create('/', null, { sequential: true })).path, '/0000000000')
  const [second] = await inside.multi([op.create('/', null, { sequential: true })])
  assert.equal(second.path, '/0000000001')
  await inside.delete('/', { recursive: true })
  assert.equal(await new Lock(inside, '/').run(async ({ path }) => path.lastIndexOf('/')), 0)
  const election = new Election(inside, '/')
  const lead = await election.win('one')
  assert.deepEqual(await election.candidates(), ['one'])
  await lead.release()
  await new Queue(inside, '/').offer('item')
  assert.equal((await new Queue(inside, '/').take()).text, 'item')
  const member = await new Group(inside, '/').join('one')
  assert.deepEqual([...(await new Group(inside, '/').members()).keys()], ['one'])
  await member.leave()
  const barrier = new DoubleBarrier(inside, '/', 1)
  await barrier.enter()
  await barrier.leave()
  assert.equal(await new Counter(inside, '/').add(2), 2)
  assert.deepEqual(await namesOf(zk, root), ['app'])
}

async function leftLoops({ zk, root }: Stage): Promise<void> {
  const paths = Array.from({ length: 20 }, (_, i) => `${root}/${i}`)
  await zk.multi(paths.slice(10).map(path => op.create(path)))
  const staying = zk.follow(paths[10]!)
  await staying.next()
  for (const path of paths) for await (const _ of zk.follow(path)) break
  const waiting = new AbortController()
  const { signal } = waiting
  // Set up three `follow` loops: one is paused between two values, one waits for a change, and one
  // waits for its first answer.
  await zk.follow(paths[0]!, { signal }).next()
  const loop = zk.follow(paths[11]!, { signal })
  await loop.next()
  const waits: Promise<unknown>[] = [loop.next(), new Barrier(zk, paths[12]!).wait({ signal })]
  assert.equal((await watched(zk, root)).length, 4)
  waits.push(zk.follow(paths[13]!, { signal }).next())
  await new Promise(resolve => process.nextTick(resolve))
  waiting.abort()
  await Promise.all(waits.map(async wait => assert.rejects(wait, { name: 'AbortError' })))
  assert.deepEqual(await watched(zk, root), [paths[10]])
  await zk.setData(paths[10]!, 'new')
  assert.equal((await staying.next()).value?.text, 'new')
  await staying.return()
  assert.deepEqual(await watched(zk, root), [])
}

async function sharedPath({ connect, zk, root }: Stage): Promise<void> {
  const writer = await connect()
  const events: string[] = []
  await zk.getChildren(root, { watch: () => void events.push('one-shot') })
  const cache = await Cache.open(zk, root)
  let writes = 0
  const isFollowed = async (): Promise<void> => {
    const { path } = await writer.create(`${root}/${++writes}`)
    await cache.sync()
    assert.ok(cache.get(path) !== undefined, `write ${writes}`)
  }
  const loop = zk.follow(root)
  await loop.next()
  await writer.setData(root, 'one')
  assert.equal((await loop.next()).value?.text, 'one')
  await isFollowed()
  assert.deepEqual(events.splice(0), ['one-shot'])
  const plain = await zk.addWatch(root, { watch: ({ type }) => void events.push(type) })
  await zk.getChildren(root, { watch: () => {} })
  await isFollowed()
  await isFollowed()
  assert.deepEqual(events, ['childrenChanged', 'childrenChanged'])
  await plain.close()
  await isFollowed()
  for await (const _ of zk.follow(root)) break
  await isFollowed()
  // So far, the `follow` loop has relied on the cache's watch, and has set none of its own on the
  // server. The loop must still get its events after the cache has been closed.
  cache.close()
  await zk.sync()
  for (const text of ['two', 'three']) {
    await writer.setData(root, text)
    assert.equal((await loop.next()).value?.text, text)
  }
  await loop.return()
  assert.deepEqual(await watched(zk, root), [])
}

/** The scenarios that need Apache ZooKeeper 3.5 or newer. */
export const SCENES_OF_3_5: Scenes = {
  'a multi with creates': createsInMulti,
  'arguments of other clients are refused, not ignored': foreignArguments,
  'parents, protected names, create-or-set and recursive delete': trees,
  'JSON and read-modify-write': json,
  'sequential znodes and recipes at the root of a chroot': atTheRoot,
  'loops and waits that have ended leave no watch on the server': leftLoops,
}

export const PORTABLE_SCENES: Scenes = {
  ...SCENES_OF_3_5,
  'a cache stays current beside other watches of its path': sharedPath,
}
