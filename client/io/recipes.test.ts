/** Recipes with one server in this process: order, cancellation, lost answers and expiry. */

import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { TestContext } from 'node:test'
import { after, before, test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { startServer, type TestServer } from '../../node/io/dev/testing.ts'
import { startServer as startProcess } from '../../test/interop/harness/server.ts'
import { until } from '../../test/interop/harness/wait.ts'
import { SEED } from '../../tools/test-helpers/seed.ts'
import { createWithOptions } from '../compound.ts'
import { isSameVersion } from '../recipes/cache-changes.ts'
import { Membership } from '../recipes/group.ts'
import type { Watched, ZkErrorCode } from './index.ts'
import {
  Barrier,
  Cache,
  type ConnectOptions,
  Counter,
  connect,
  DoubleBarrier,
  digestAcl,
  Election,
  Ephemeral,
  Group,
  type Hold,
  Lock,
  LostHoldError,
  Queue,
  ReadWriteLock,
  Semaphore,
  type ZkClient,
  ZkError,
} from './index.ts'
import { changed } from './testing/client-double.ts'

let server: TestServer
const clients: ZkClient[] = []

before(async () => {
  server = await startServer()
})
after(async () => {
  await Promise.all(clients.map(async zk => zk.close()))
  await server.stop()
})

async function client(options: ConnectOptions = {}): Promise<ZkClient> {
  const zk = await connect(server.connectString, { sessionTimeoutMs: 10_000, ...options })
  clients.push(zk)
  return zk
}

async function aborted(signal: AbortSignal): Promise<unknown> {
  if (signal.aborted) return signal.reason
  return new Promise(resolve => {
    signal.addEventListener('abort', () => resolve(signal.reason), { once: true })
  })
}

/** Waits until a znode has this many children. */
async function childrenOf(zk: ZkClient, path: string, count: number): Promise<readonly string[]> {
  for (;;) {
    let tell = (): void => {}
    const change = new Promise<void>(resolve => {
      tell = resolve
    })
    const { children } = await zk.getChildren(path, { watch: tell })
    if (children.length === count) return children
    await change
  }
}

void test('a lock goes from one to the next, with larger tokens', async () => {
  const [one, two, three] = [await client(), await client(), await client()]
  const path = '/locks/order'
  const first = await new Lock(one, path).acquire()
  assert.ok(first.isCertain)
  const order: string[] = []
  const second = new Lock(two, path).run(async ({ token }) => {
    order.push('two')
    return token
  })
  await childrenOf(one, path, 2)
  const third = new Lock(three, path).run(async ({ token }) => {
    order.push('three')
    return token
  })
  await childrenOf(one, path, 3)
  assert.deepEqual(order, [])
  await first.release()
  assert.ok(!first.isCertain && first.signal.aborted)
  const tokens = [first.token, await second, await third]
  assert.deepEqual(order, ['two', 'three'])
  assert.deepEqual(
    tokens,
    [...tokens].sort((a, b) => (a < b ? -1 : 1)),
  )
})

void test('a client that stops waiting leaves the line', async () => {
  const [one, two] = [await client(), await client()]
  const path = '/locks/aborted'
  const hold = await new Lock(one, path).acquire()
  const lock = new Lock(two, path)
  const reason = new Error('enough')
  await assert.rejects(lock.acquire({ signal: AbortSignal.abort(reason) }), reason)
  const controller = new AbortController()
  const { signal } = controller
  const atOnce = lock.acquire({ signal })
  const waiting = lock.acquire({ signal })
  const both = Promise.allSettled([atOnce, waiting])
  await childrenOf(one, path, 3)
  controller.abort(reason)
  assert.ok((await both).every(({ status }) => status === 'rejected'))
  await childrenOf(one, path, 1)
  await hold.release()
  await (await lock.acquire()).release()
})

void test('the owner hears that its lock is lost', async () => {
  const [one, two] = [await client({ renew: true }), await client()]
  const lock = new Lock(one, '/locks/lost')
  const deleted = await lock.acquire()
  await two.delete(deleted.path)
  const reason = await aborted(deleted.signal)
  assert.ok(reason instanceof LostHoldError && reason.message.includes('deleted'))
  const expired = await lock.acquire()
  server.expireSession(one.session?.id ?? 0n)
  assert.match(String(await aborted(expired.signal)), /the session is expired/)
  assert.ok(!expired.isCertain)
  // The client has a new session, and the old lock is free.
  const next = await lock.acquire()
  assert.ok(next.token > expired.token)
  await next.release()
})

void test('a lock is in doubt when no server has confirmed the session in time', {
  tags: ['slow'],
}, async () => {
  const other = await startServer()
  const zk = await connect(other.connectString, { sessionTimeoutMs: 4000 })
  const hold = await new Lock(zk, '/lock').acquire()
  assert.ok(hold.isCertain)
  await other.stop()
  assert.match(String(await aborted(hold.signal)), /may have expired/)
  assert.ok(zk.isInDoubt && !hold.isCertain)
  assert.equal(zk.state, 'connecting')
  await zk.close()
})

const WRITES: ReadonlySet<string | symbol> = new Set(['create', 'delete', 'multi', 'setData'])

/**
 * A client that loses the answers to every other write. Half of these writes happen, the other half
 * do not.
 */
function forgetful(zk: ZkClient, random: TestRandom): ZkClient {
  return new Proxy(zk, {
    get: (target, name) => {
      const value: unknown = Reflect.get(target, name, target)
      if (typeof value !== 'function') return value
      if (!WRITES.has(name)) return value.bind(target)
      return async (...given: unknown[]): Promise<unknown> => {
        const isLost = random.oneIn(2)
        if (isLost && random.oneIn(2)) throw lost(String(name))
        const result: unknown = await value.apply(target, given)
        if (isLost) throw lost(String(name))
        return result
      }
    },
  })
}

function lost(operation: string): ZkError {
  return new ZkError('connectionLoss', { operation, path: undefined }, { mayHaveHappened: true })
}

void test(`lost answers: each change happens once (seed ${SEED})`, { tags: ['slow'] }, async () => {
  const real = await client()
  const zk = forgetful(real, new TestRandom(SEED))
  const counter = new Counter(zk, '/lost/counter')
  const queue = new Queue(zk, '/lost/queue')
  const lock = new Lock(zk, '/lost/lock')
  for (let i = 1; i <= 50; i++) {
    assert.equal(await counter.add(), i)
    await queue.offer(String(i))
    assert.equal((await queue.take()).text, String(i))
    const hold = await lock.acquire()
    assert.equal((await real.getChildren('/lost/lock')).children.length, 1)
    await hold.release()
    const membership = await new Group(zk, '/lost/group').join('one')
    await membership.leave()
  }
  assert.equal(await counter.get(), 50)
  assert.equal(await queue.poll(), undefined)
  assert.deepEqual((await real.getChildren('/lost/lock')).children, [])
})

void test('a counter is shared, and may be negative', async () => {
  const counters = [await client(), await client(), await client()].map(zk => {
    return new Counter(zk, '/counters/a')
  })
  await Promise.all(counters.flatMap(counter => Array.from({ length: 20 }, () => counter.add(-3))))
  assert.equal(await counters[0]?.get(), -180)
  await assert.rejects(async () => counters[0]?.add(Number.MAX_SAFE_INTEGER * -1), /53 bits/)
})

void test('one candidate leads, the next one follows it', async () => {
  const [one, two] = [await client(), await client()]
  const lead = await new Election(one, '/election').win('one')
  const election = new Election(two, '/election')
  const next = election.win('two')
  await childrenOf(one, '/election', 2)
  assert.deepEqual(await election.candidates(), ['one', 'two'])
  await one.close()
  assert.equal(lead.signal.aborted, true)
  assert.ok((await next).isCertain)
  assert.deepEqual(await election.candidates(), ['two'])
})

void test('a group has the members that are up', async () => {
  const [one, two] = [await client({ renew: true }), await client()]
  const group = new Group(two, '/groups/a')
  await assert.rejects(group.join('a/b'), { code: 'badArguments' })
  const isSeen = async (wanted: string): Promise<void> => {
    for await (const ids of group.follow()) if (ids.join() === wanted) return
  }
  const both = isSeen('one,two')
  await new Group(one, '/groups/a').join('one', 'data of one')
  const own = await group.join('two')
  await both
  assert.equal((await group.members()).get('one')?.text, 'data of one')
  await own.leave()
  await isSeen('one')
  // With `renew` a member joins again.
  const former = one.session?.id ?? 0n
  server.expireSession(former)
  for (let owner = former; owner === former; ) {
    owner = (await group.members()).get('one')?.stat.ephemeralOwner ?? former
  }
  // An id is taken over when its session has ended.
  const successor = group.join('one', 'new')
  await one.close()
  await successor
  assert.equal((await group.members()).get('one')?.text, 'new')
})

void test('a member cannot join under the name of a persistent znode', async () => {
  const zk = await client()
  await zk.create('/groups/blocked/id', 'theirs', { parents: true })
  await assert.rejects(new Group(zk, '/groups/blocked').join('id'), /not ephemeral.*nodeExists/)
  await assert.rejects(Ephemeral.open(zk, '/groups/blocked/id'), { code: 'nodeExists' })
  assert.equal((await zk.getData('/groups/blocked/id')).text, 'theirs')
})

void test('a busy loop over the members notices that one has replaced another', async () => {
  const group = new Group(await client(), '/groups/replaced')
  const old = await group.join('old')
  const changes = group.follow({ signal: AbortSignal.timeout(10_000) })
  assert.deepEqual((await changes.next()).value, ['old'])
  await group.join('new')
  await old.leave()
  assert.deepEqual((await changes.next()).value, ['new'])
})

void test('barriers', async () => {
  const [one, two] = [await client(), await client()]
  const barrier = new Barrier(one, '/barriers/single')
  await barrier.wait()
  await barrier.set()
  let isOpen = false
  const waiting = new Barrier(two, '/barriers/single').wait().then(() => {
    isOpen = true
  })
  await two.sync()
  assert.ok(!isOpen)
  await barrier.lift()
  await waiting

  const path = '/barriers/double'
  await one.create(path)
  const events: string[] = []
  const parts = [one, two, await client()].map(async (zk, i) => {
    const double = new DoubleBarrier(zk, path, 3)
    if (i === 2) await childrenOf(zk, path, 2)
    events.push('comes')
    await double.enter()
    events.push('enters')
    await zk.sync()
    events.push('wants to leave')
    await double.leave()
    events.push('leaves')
  })
  await Promise.all(parts)
  assert.equal(events.lastIndexOf('comes'), 2)
  assert.ok(events.lastIndexOf('wants to leave') < events.indexOf('leaves'))
  assert.deepEqual((await one.getChildren(path)).children, [])
})

void test('a slow participant enters a barrier that the others want to leave', async () => {
  const [one, two] = [await client(), await client()]
  const path = '/barriers/slow'
  let [isSlow, proceed] = [(): void => {}, (): void => {}]
  const slowed = new Promise<void>(resolve => {
    isSlow = resolve
  })
  const released = new Promise<void>(resolve => {
    proceed = resolve
  })
  const slow = changed(one, {
    uuid: () => 'a',
    getChildren: async (...given: Parameters<ZkClient['getChildren']>) => {
      isSlow()
      await released
      return await one.getChildren(...given)
    },
  })
  const late = new DoubleBarrier(slow, path, 2)
  const entered = late.enter()
  await slowed
  const early = new DoubleBarrier(changed(two, { uuid: () => 'b' }), path, 2)
  await early.enter()
  const left = early.leave()
  while ((await two.getChildren(path)).children.includes('b')) await two.sync()
  proceed()
  await entered
  await Promise.all([late.leave(), left])
})

void test('a lock that the client may not read is not kept from others', async () => {
  const zk = await client()
  const path = '/locks/unreadable'
  await (await new Lock(zk, path).acquire()).release()
  const lock = new Lock(zk, path, { acl: [digestAcl('bob', 'secret')] })
  await assert.rejects(lock.acquire(), { code: 'noAuth' })
  await childrenOf(zk, path, 0)
})

void test('a new counter or queue for each write leaves one znode, not one for each', async () => {
  const zk = await client()
  for (let i = 1; i <= 5; i++) {
    assert.equal(await new Counter(zk, '/brief/counter').add(), i)
    await new Queue(zk, '/brief/queue').offer('x')
    await new Queue(zk, '/brief/queue').take()
  }
  assert.equal((await zk.getEphemerals()).length, 1)
  for (const path of ['/brief/counter', '/brief/queue']) {
    assert.deepEqual((await zk.getChildren(path)).children, [])
  }
})

void test('writes back off while the server answers only reads', async () => {
  const real = await client()
  const path = '/quorum/counter'
  let [isReadOnly, attempts] = [false, 0]
  const zk = changed(real, {
    get state() {
      return isReadOnly ? 'read-only' : real.state
    },
    multi: async ops => {
      attempts++
      if (!isReadOnly) return await real.multi(ops)
      throw new ZkError('notReadOnly', { operation: 'multi', path })
    },
  })
  const counter = new Counter(zk, path)
  await counter.add()
  isReadOnly = true
  const [added, beganMs] = [counter.add(), performance.now()]
  for (let i = 0; i < 20; i++) await real.sync()
  assert.ok(
    attempts >= 2 && attempts < 5 + (performance.now() - beganMs) / 50,
    `${attempts} attempts`,
  )
  isReadOnly = false
  server.disconnectClients()
  assert.equal(await added, 2)
})

void test('waiting ends with its signal, also without a connection', {
  tags: ['slow'],
}, async () => {
  const other = await startServer()
  const zk = await connect(other.connectString, { sessionTimeoutMs: 4000 })
  await other.stop()
  const signal = AbortSignal.timeout(100)
  const afterSignal = once(signal, 'abort').then(() => setImmediate('still waiting'))
  const waiting = [
    new Barrier(zk, '/barrier').wait({ signal }),
    new DoubleBarrier(zk, '/double', 2).enter({ signal }),
    new DoubleBarrier(zk, '/double', 2).leave({ signal }),
    new Queue(zk, '/queue').take({ signal }),
    new Group(zk, '/group').follow({ signal }).next(),
    new Group(zk, '/group').join('one', '', { signal }),
    new Lock(zk, '/lock').acquire({ signal }),
  ]
  for (const each of waiting) {
    await assert.rejects(Promise.race([each, afterSignal]), { name: 'TimeoutError' })
  }
  await zk.close()
})

void test('a member whose id another session has taken can leave', async () => {
  const [one, two] = [await client(), await client()]
  await new Group(one, '/groups/taken').join('id')
  const membership = new Membership(two, '/groups/taken', 'id', '', {})
  while ((await two.exists('/groups/taken/id')) === undefined) await two.sync()
  await membership.leave()
  await membership.ended
  assert.equal((await new Group(one, '/groups/taken').members()).size, 1)
})

void test('a lock is lost when its client closes, and no barrier is lifted then', async () => {
  const zk = await client()
  const barrier = new Barrier(zk, '/closing/barrier')
  await barrier.set()
  const lock = new Lock(zk, '/closing/lock')
  const result = lock.run(async () => {
    // A signal such as SIGTERM may do this at any time.
    void zk.close()
    return 'done'
  })
  await assert.rejects(result, LostHoldError)
  await zk.close()
  await assert.rejects(barrier.lift(), { code: 'closing' })
})

void test('a membership ends without an error when its client closes', async () => {
  const real = await client()
  let isClosing = false
  const zk = changed(real, {
    create: async (path, ...rest) => {
      if (isClosing) throw new ZkError('closing', { operation: 'create', path })
      return await real.create(path, ...rest)
    },
  })
  const { ended, path } = await new Group(zk, '/groups/ended').join('id')
  isClosing = true
  // The server deletes the znode before it confirms the end of the session.
  await real.delete(path)
  await ended
})

void test('a loop over the members ends with the client, also if it is busy then', async () => {
  const zk = await client()
  const seen: string[] = []
  for await (const ids of new Group(zk, '/groups/closed').follow()) {
    seen.push(ids.join())
    await zk.close()
  }
  assert.deepEqual(seen, [''])
  await assert.rejects(new Group(zk, '/groups/closed').join('late'), { code: 'closing' })
})

void test('a hold is a plain value that functions can pass on', async () => {
  const zk = await client()
  const use = async ({ token, signal }: Hold): Promise<string> => `${token > 0n} ${signal.aborted}`
  assert.equal(await new Lock(zk, '/locks/run').run(use), 'true false')
})

void test('a counter keeps its value beside other recipes, and `get` creates nothing', async t => {
  const own = await startProcess('ours', { jvm: { 'znode.container.checkIntervalMs': 20 } })
  t.after(async () => own.stop())
  await using zk = await connect(own.connectString)
  assert.equal(await new Counter(zk, '/ids').get(), 0)
  assert.equal(await zk.exists('/ids'), undefined)
  await using writer = await connect(own.connectString)
  await new Lock(writer, '/ids/lock').run(() => new Counter(writer, '/ids').add(41))
  await new Lock(writer, '/same').run(() => new Counter(writer, '/same').add(41))
  await new Lock(writer, '/a/b/c/lock').acquire()
  await writer.close()
  await until('the containers are gone', async () => (await zk.exists('/a')) === undefined)
  for (const path of ['/ids', '/same']) assert.equal(await new Counter(zk, path).get(), 41)
})

void test('a queue works where the client may not write to the root', async () => {
  const owner = await client()
  await owner.create('/rights/queue', null, { parents: true })
  await owner.setAcl('/rights', [{ perms: 1, scheme: 'world', id: 'anyone' }])
  const queue = new Queue(owner.withChroot('/rights'), '/queue')
  await queue.offer('item')
  assert.equal((await queue.take()).text, 'item')
})

void test('`tryAcquire` does not wait, and leaves nothing behind', async () => {
  const [one, two] = [await client(), await client()]
  {
    await using hold = await new Lock(one, '/locks/try').tryAcquire()
    assert.ok(hold?.isCertain)
    assert.equal(await new Lock(two, '/locks/try').tryAcquire(), undefined)
    assert.equal((await two.getChildren('/locks/try')).children.length, 1)
  }
  assert.ok((await new Lock(two, '/locks/try').tryAcquire())?.isCertain)
})

void test('readers share a lock, and a waiting writer goes before later readers', async () => {
  const zk = await client()
  const { read, write } = new ReadWriteLock(zk, '/locks/shared')
  const readers = [await read.acquire(), await read.acquire()]
  const writing = write.run(async () => readers.some(({ isCertain }) => isCertain))
  await childrenOf(zk, '/locks/shared', 3)
  assert.equal(await read.tryAcquire(), undefined)
  for (const reader of readers.reverse()) await reader.release()
  assert.equal(await writing, false)
})

void test('a semaphore gives the lease that is released first to the next client', async () => {
  const zk = await client()
  const semaphore = new Semaphore(zk, '/semaphore', 3)
  const holds = await Promise.all([1, 2, 3].map(async () => semaphore.acquire()))
  assert.equal(await semaphore.tryAcquire(), undefined)
  const next = semaphore.acquire()
  await childrenOf(zk, '/semaphore/leases', 4)
  await holds[1]?.release()
  assert.ok((await next).isCertain)
})

void test('a candidate stands again, and others follow the leader', async () => {
  const [one, two] = [await client({ renew: true }), await client()]
  const election = new Election(two, '/elections/again')
  const leaders = election.follow()
  assert.deepEqual(await leaders.next(), { done: false, value: undefined })
  const first = leaders.next()
  await two.sync()
  const tokens: bigint[] = []
  for await (const hold of new Election(one, '/elections/again').stand('one')) {
    if (tokens.push(hold.token) === 3) break
    assert.deepEqual([(await first).value, await election.leader()], ['one', 'one'])
    if (tokens.length === 1) await two.delete(hold.path)
    else server.expireSession(one.session?.id ?? 0n)
  }
  assert.equal(new Set(tokens).size, 3)
  assert.deepEqual(await leaders.next(), { done: false, value: undefined })
  const last = leaders.next()
  await election.win('two')
  assert.equal((await last).value, 'two')
})

void test('a protected create whose answer is lost makes one znode', async () => {
  const zk = await client()
  await zk.create('/protected')
  const lossy = changed(zk, {
    create: async (...given) => {
      await zk.create(...given)
      throw lost('create')
    },
  })
  const { path } = await createWithOptions(lossy, '/protected/n-', 'x', {
    protected: true,
    sequential: true,
  })
  assert.deepEqual((await zk.getChildren('/protected')).children, [path.split('/')[2]])
})

void test('a holder that was suspended knows that its lock is in doubt before any timer fires', async t => {
  const zk = await client()
  const hold = await new Lock(zk, '/locks/suspended').acquire()
  assert.equal(hold.isCertain, true)
  const doubt = t.mock.getter(zk, 'isInDoubt', () => true)
  assert.equal(hold.isCertain, false)
  doubt.mock.restore()
  assert.ok(hold.signal.reason instanceof LostHoldError)
})

function failure(code: ZkErrorCode, operation: string): ZkError {
  return new ZkError(
    code,
    { operation, path: undefined },
    { mayHaveHappened: code === 'connectionLoss' },
  )
}

/** A client whose pauses are short, and an unchanged one with the same session. */
async function impatient(t: TestContext) {
  const zk = await client()
  return {
    zk,
    plain: zk.withChroot(''),
    pauses: t.mock.method(zk, 'backOff', () => setImmediate()).mock,
  }
}

void test('locks and `follow` poll while the server refuses watches', async t => {
  const { zk, plain, pauses } = await impatient(t)
  for (const name of ['getData', 'exists'] as const) {
    t.mock.method(zk, name, async (path: string, { watch }: Watched = {}) => {
      if (watch !== undefined) throw failure('quotaExceeded', name)
      return await plain[name](path)
    })
  }
  const twoPolls = async () => {
    pauses.resetCalls()
    while (pauses.callCount() < 2) await plain.sync()
  }
  const first = await new Lock(plain, '/polled').acquire()
  const [hold] = await Promise.all([
    new Lock(zk, '/polled').acquire(),
    twoPolls().then(() => first.release()),
  ])
  await plain.delete(hold.path)
  assert.match(String(await aborted(hold.signal)), /was deleted/)
  await plain.create('/polled-value', 'a')
  const values = zk.follow('/polled-value')
  await values.next()
  const [next] = await Promise.all([
    values.next(),
    twoPolls().then(() => plain.setData('/polled-value', 'b')),
  ])
  assert.equal(next.value?.text, 'b')
  await values.return()
})

void test('a queue keeps its order after a failure, and admits when an item may be lost', async t => {
  const { zk, plain } = await impatient(t)
  for (const item of 'abc') await new Queue(plain, '/unwitnessed').offer(item)
  const queue = new Queue(zk, '/unwitnessed')
  t.mock.method(zk, 'create', () => Promise.reject(failure('notReadOnly', 'create')))
  const deletes = t.mock.method(zk, 'delete').mock
  deletes.mockImplementationOnce(() => Promise.reject(failure('noAuth', 'delete')))
  await assert.rejects(queue.poll(), { code: 'noAuth' })
  deletes.mockImplementationOnce(() => Promise.reject(failure('connectionLoss', 'delete')))
  assert.equal((await queue.poll())?.text, 'a')
  deletes.mockImplementationOnce(async path => {
    await plain.delete(path)
    throw failure('connectionLoss', 'delete')
  })
  await assert.rejects(queue.poll(), { mayHaveHappened: true })
})

void test('a counter replaces a deleted witness, but does not guess after a lost answer', async t => {
  const { zk, plain, pauses } = await impatient(t)
  const counter = new Counter(zk, '/witnessed')
  const deleteWitness = async () => await plain.delete((await plain.getEphemerals())[0]!)
  await counter.add()
  await deleteWitness()
  t.mock.method(zk, 'create', () => Promise.reject(failure('notReadOnly', 'create')), { times: 1 })
  assert.deepEqual([await counter.add(), await counter.get(), pauses.callCount()], [2, 2, 1])
  t.mock.method(zk, 'multi').mock.mockImplementationOnce(async () => {
    await deleteWitness()
    throw failure('connectionLoss', 'multi')
  })
  await assert.rejects(counter.add(), { mayHaveHappened: true })
})

void test('a protected create does not take the znode of an earlier session for its own', async t => {
  const [zk, earlier] = [await client(), await client()]
  await zk.create('/earlier')
  const syncs = t.mock.method(zk, 'sync').mock
  t.mock.method(zk, 'create').mock.mockImplementationOnce(async (...request) => {
    await earlier.create(...request)
    throw failure('connectionLoss', 'create')
  })
  const { stat } = await createWithOptions(zk, '/earlier/n', null, {
    protected: true,
    mode: 'ephemeral',
  })
  assert.deepEqual([stat.ephemeralOwner, syncs.callCount()], [zk.session?.id, 1])
})

void test('a participant that stops waiting no longer counts at its barrier', async () => {
  const zk = await client()
  await zk.create('/given-up')
  const aborter = new AbortController()
  const entered = new DoubleBarrier(zk, '/given-up', 2).enter({ signal: aborter.signal })
  await childrenOf(zk, '/given-up', 1)
  aborter.abort()
  await assert.rejects(entered, { name: 'AbortError' })
  assert.deepEqual((await zk.getChildren('/given-up')).children, [])
})

void test('recipes end with their scope, and the loops of an election with the client', async () => {
  const zk = await client()
  await zk.create('/scoped/secret', null, { parents: true })
  await zk.setAcl('/scoped/secret', [digestAcl('a', 'b')])
  {
    await using znode = await Ephemeral.open(zk, '/scoped/a')
    await using cache = await Cache.open(zk, '/scoped')
    assert.deepEqual([...new Map(cache.entries()).keys()], ['/scoped', znode.path])
  }
  assert.deepEqual(await zk.getEphemerals(), [])
  await assert.rejects(zk.removeWatches('/scoped', 'any'), { code: 'noWatcher' })
  const election = new Election(zk, '/closed-election')
  const loops = [election.stand('a'), election.follow()]
  for (const loop of loops) await loop.next()
  await zk.close()
  for (const loop of loops) assert.equal((await loop.next()).done, true)
})

void test('a session is guarded from before its znode is created until the release', async t => {
  const { zk, plain } = await impatient(t)
  let guards = 0
  t.mock.method(zk, 'guardSession', () => {
    guards++
    return () => void guards--
  })
  const acquired = new Lock(zk, '/guarded').acquire()
  assert.equal(guards, 1)
  const hold = await acquired
  assert.deepEqual([guards, hold.token], [1, (await plain.exists(hold.path))?.czxid])
  await hold.release()
  assert.equal(guards, 0)
})

void test('a hold is lost as soon as its client reports a doubt', async t => {
  const zk = await client()
  const listeners = t.mock.method(zk, 'on').mock
  const hold = await new Lock(zk, '/doubted').acquire()
  for (const {
    arguments: [event, listener],
  } of listeners.calls)
    if (event === 'doubt') listener(zk.state, undefined)
  assert.match(String(hold.signal.reason), /may have expired/)
})

void test('a cache tells versions apart that have the same zxid on servers that lost their data', async () => {
  const { stat } = await (await client()).getData('/')
  assert.deepEqual(
    [{ cversion: 9 }, { mzxid: 9n }, { czxid: 9n }, { mtime: 9 }].map(change =>
      isSameVersion({ stat }, { stat: { ...stat, ...change } }),
    ),
    [true, false, false, false],
  )
})

void test('a counter reads its value again in a new session, whose servers may have other data', async () => {
  const zk = await client({ renew: true })
  const counter = new Counter(zk, '/replaced')
  await counter.add(5)
  const renewed = new Promise(resolve => zk.once('connected', resolve))
  server.expireSession(zk.session!.id)
  await renewed
  await zk.delete('/replaced')
  await new Counter(zk, '/replaced').add(100)
  assert.equal(await counter.add(), 101)
})

void test('a queue takes no foreign znode, and a double barrier closes again after use', async () => {
  const zk = await client()
  await zk.create('/foreign/a', null, { parents: true })
  assert.equal(await new Queue(zk, '/foreign').poll(), undefined)
  const barrier = new DoubleBarrier(zk, '/reused', 1)
  await barrier.enter()
  await barrier.leave()
  assert.equal(await zk.exists('/reused/ready'), undefined)
})
