/** A holder is told before its lock is free: for every recipe, and every way that a hold ends. */
import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createConnection, createServer } from 'node:net'
import { after, type TestContext, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { startServer } from '../../node/io/dev/testing.ts'
import { until } from '../../test/interop/harness/wait.ts'
import {
  type Acquirable,
  connect,
  Election,
  type Hold,
  Lock,
  LostHoldError,
  ReadWriteLock,
  Semaphore,
  type ZkClient,
} from './index.ts'

const server = await startServer({ config: { tickTime: 100, maxSessionTimeout: 30_000 } })
const other = await connect(server.connectString)
after(async () => {
  await other.close()
  await server.stop()
})

/** A client whose replies, or all of whose traffic, can be dropped on the way. */
async function behindRelay(t: TestContext, sessionTimeoutMs: number) {
  const drops = { replies: false, requests: false }
  const [host, port] = server.connectString.split(':')
  const relay = createServer(near => {
    const far = createConnection(Number(port), host)
    near.on('data', bytes => drops.requests || far.write(bytes))
    far.on('data', bytes => drops.replies || near.write(bytes))
    far.on('close', () => drops.replies || near.destroy())
    near.on('close', () => far.destroy())
    for (const socket of [near, far]) socket.on('error', () => {})
    t.after(() => near.destroy())
  })
  await once(relay.listen(0, '127.0.0.1'), 'listening')
  const zk = await connect(`127.0.0.1:${(relay.address() as AddressInfo).port}`, {
    sessionTimeoutMs,
  })
  t.after(() => {
    relay.close()
    void zk.close()
  })
  return { zk, drops }
}

type Take = (zk: ZkClient, path: string) => Promise<Hold>

const write: Take = (zk, path) => new ReadWriteLock(zk, path).write.acquire()
const win: Take = (zk, path) => new Election(zk, path).win('id')
const lock: Take = (zk, path) => new Lock(zk, path).acquire()
const lease: Take = (zk, path) => new Semaphore(zk, path, 1).acquire()

/** How the holder and its successor take each kind of hold. */
const RECIPES: Readonly<Record<string, readonly [Take, Take]>> = {
  Lock: [lock, lock],
  tryAcquire: [async (zk, path) => (await new Lock(zk, path).tryAcquire())!, lock],
  reader: [(zk, path) => new ReadWriteLock(zk, path).read.acquire(), write],
  writer: [write, write],
  Semaphore: [lease, lease],
  win: [win, win],
  stand: [async (zk, path) => (await new Election(zk, path).stand('id').next()).value!, win],
}

const ENDINGS: Readonly<Record<string, (hold: Hold, zk: ZkClient) => PromiseLike<void>>> = {
  release: hold => hold.release(),
  'the end of its scope': hold => hold[Symbol.asyncDispose](),
  close: (_, zk) => zk.close(),
  "the end of its client's scope": (_, zk) => zk[Symbol.asyncDispose](),
  'the close of a client with a chroot': (_, zk) => zk.withChroot('/app').close(),
}

let paths = 0

/** Resolves with what the holder knew at the moment when its successor got the hold. */
async function knowledgeAtHandOver(hold: Hold, take: Take, path: string) {
  const next = await take(other, path)
  // Read the signal first, because `isCertain` can abort it.
  const known = { isAborted: hold.signal.aborted, isCertain: hold.isCertain }
  await next.release()
  return known
}

const TOLD = { isAborted: true, isCertain: false }

for (const [ending, end] of Object.entries(ENDINGS)) {
  test(`every holder is told before ${ending} frees its lock, without any reply`, async t => {
    for (const [recipe, [first, second]] of Object.entries(RECIPES)) {
      const { zk, drops } = await behindRelay(t, 30_000)
      const path = `/holds/${paths++}`
      const hold = await first(zk, path)
      const known = knowledgeAtHandOver(hold, second, path)
      ok(hold.isCertain && !hold.signal.aborted, recipe)
      drops.replies = true
      void end(hold, zk)
      ok(hold.signal.aborted, recipe)
      deepEqual(await known, TOLD, recipe)
      await hold.ended
    }
  })
}

test('every holder is told before a partition frees its lock', { tags: ['slow'] }, async t => {
  const { zk, drops } = await behindRelay(t, 2000)
  const known = []
  for (const [first, second] of Object.values(RECIPES)) {
    const path = `/holds/${paths++}`
    known.push(knowledgeAtHandOver(await first(zk, path), second, path))
  }
  Object.assign(drops, { replies: true, requests: true })
  for (const each of known) deepEqual(await each, TOLD)
})

test('every holder learns that someone else has deleted its znode or ended its session', async () => {
  for (const [recipe, [take]] of Object.entries(RECIPES)) {
    await using zk = await connect(server.connectString)
    const deleted = await take(zk, `/holds/${paths++}`)
    const expired = await take(zk, `/holds/${paths++}`)
    await other.delete(deleted.path)
    await deleted.ended
    server.expireSession(zk.session!.id)
    await expired.ended
    for (const { signal } of [deleted, expired]) ok(signal.reason instanceof LostHoldError, recipe)
  }
})

test('the signal of `stand` ends the leadership while the body of the loop runs', async t => {
  const { zk, drops } = await behindRelay(t, 30_000)
  const stop = new AbortController()
  const loop = new Election(zk, '/stopped').stand('id', { signal: stop.signal })
  const hold = (await loop.next()).value!
  const known = knowledgeAtHandOver(hold, win, '/stopped')
  drops.replies = true
  stop.abort()
  ok(hold.signal.aborted)
  deepEqual(await known, TOLD)
})

test('a loop over `stand` throws the reason of its signal, and leaving it tells the leader', async () => {
  const election = new Election(other, '/left')
  const [stop, reason] = [new AbortController(), new Error('shutting down')]
  await rejects(async () => {
    for await (const _ of election.stand('id', { signal: stop.signal })) stop.abort(reason)
  }, reason)
  const loop = election.stand('id')
  const hold = (await loop.next()).value!
  await loop.return()
  deepEqual([hold.signal.aborted, await election.candidates()], [true, []])
})

test('`run` reports a lost hold as LostHoldError, whatever its function throws', async () => {
  const all: readonly Acquirable[] = [
    new Lock(other, '/run/lock'),
    new ReadWriteLock(other, '/run/read').read,
    new Semaphore(other, '/run/semaphore', 2),
  ]
  const fault = new Error('the work has failed')
  for (const each of all) {
    const timed = each.run(({ path, signal }) =>
      Promise.all([sleep(60_000, null, { signal }), other.delete(path)]),
    )
    await rejects(timed, error => error instanceof LostHoldError && error.cause === undefined)
    const failed = each.run(async ({ path, ended }) => {
      await Promise.all([other.delete(path), ended])
      throw fault
    })
    await rejects(failed, { name: 'LostHoldError', cause: fault })
  }
})

test('a release is no error of `run`, and aborts the signal', async () => {
  const mutex = new Lock(other, '/run/released')
  const signal = await mutex.run(async hold => hold.signal)
  deepEqual([signal.aborted, signal.reason.name], [true, 'AbortError'])
  equal(await mutex.run(hold => hold.release().then(() => 'done')), 'done')
  const fault = new Error('the work has failed')
  await rejects(
    mutex.run(() => Promise.reject(fault)),
    fault,
  )
})

test('others can read who holds a lock, and who waits for it', async () => {
  const [ann, bob] = [{ identifier: 'ann' }, { identifier: 'bob' }]
  const holds = [
    await new Lock(other, '/who/lock', ann).acquire(),
    (await new ReadWriteLock(other, '/who/shared', ann).read.tryAcquire())!,
    await new Semaphore(other, '/who/semaphore', 1, ann).acquire(),
  ]
  for (const { path } of holds) equal((await other.getData(path)).text, 'ann')
  const [mutex, shared] = [
    new Lock(other, '/who/lock', bob),
    new ReadWriteLock(other, '/who/shared', bob),
  ]
  const semaphore = new Semaphore(other, '/who/semaphore', 1, bob)
  const waiting = [mutex, shared.write, semaphore].map(each => each.acquire())
  for (const path of ['/who/lock', '/who/shared', '/who/semaphore/leases'])
    await until('bob waits', async () => (await other.exists(path))?.numChildren === 2)
  for (const each of [mutex, shared]) deepEqual(await each.contenders(), ['ann', 'bob'])
  deepEqual(await semaphore.holders(), ['ann'])
  await Promise.all([...holds.map(hold => hold.release()), ...waiting])
  deepEqual([await mutex.contenders(), await semaphore.holders()], [['bob'], ['bob']])
  throws(() => new Lock(other, '/who', { identifier: 7 as never }), { code: 'badArguments' })
})

test('`once` and `on` of node:events work with a client, and fail when it ends with an error', async () => {
  await using zk = await connect(server.connectString)
  const emitter = zk as unknown as NodeJS.EventEmitter
  const connected = once(emitter, 'connected')
  server.disconnectClients()
  equal((await connected)[0], 'connected')
  await rejects(once(emitter, 'closed', { signal: AbortSignal.timeout(1) }), { name: 'AbortError' })
  const [expired, never] = [once(emitter, 'expired'), once(emitter, 'connected')]
  server.expireSession(zk.session!.id)
  await Promise.all([expired, rejects(never, { code: 'sessionExpired' })])
})
