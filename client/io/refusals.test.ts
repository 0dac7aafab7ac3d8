/** Recipes while a server refuses requests: they back off, obey their signal, and come back. */
import assert from 'node:assert/strict'
import { after, before, describe, type TestContext, test } from 'node:test'
import { ErrorCode } from '../../lib/wire/errors.ts'
import { startServer, type TestServer } from '../../node/io/dev/testing.ts'
import { pause, until, within } from '../../test/interop/harness/wait.ts'
import { replyError } from '../errors.ts'
import { ignoreErrorCode } from '../retry.ts'
import {
  Barrier,
  Cache,
  Counter,
  connect,
  DoubleBarrier,
  Election,
  Ephemeral,
  Group,
  Lock,
  Queue,
  Semaphore,
  type Waiting,
  type ZkClient,
} from './index.ts'
import { changed } from './testing/client-double.ts'

let server: TestServer
before(async () => {
  server = await startServer({ config: { enforceQuota: 'true', 'session.maxWatches': '10' } })
})
after(() => server.stop())

/** A client with a subtree of its own. */
async function client(t: TestContext): Promise<ZkClient> {
  const zk = await connect(server.connectString)
  t.after(() => zk.close())
  return zk.withChroot((await zk.create(`/${zk.uuid()}`)).path)
}

const METHODS = [
  'create',
  'multi',
  'setData',
  'delete',
  'exists',
  'getData',
  'getChildren',
  'addWatch',
] as const

/** Refuses all requests from the one with this index on, until `isOn` is false. */
function refusing(real: ZkClient, from: number) {
  const state = { isOn: true, requests: 0, refused: [] as string[] }
  const methods = METHODS.map(operation => {
    const method = async (...args: unknown[]): Promise<unknown> => {
      if (!state.isOn || state.requests++ < from)
        return Reflect.apply(real[operation].bind(real), real, args)
      state.refused.push(operation)
      await pause(1)
      const own = METHODS.indexOf(operation) < 4 ? ErrorCode.notReadOnly : ErrorCode.quotaExceeded
      throw replyError(state.refused.length % 2 === 1 ? own : ErrorCode.throttledOp, {
        operation,
        path: '/',
      })
    }
    return [operation, method] as const
  })
  return { state, zk: changed(real, Object.fromEntries(methods)) }
}

const CALLS: Record<string, (zk: ZkClient, options: Waiting) => Promise<unknown>> = {
  acquire: (zk, options) => new Lock(zk, '/r').acquire(options),
  semaphore: (zk, options) => new Semaphore(zk, '/r', 2).acquire(options),
  stand: (zk, options) => new Election(zk, '/r').stand('a', options).next(),
  leader: (zk, options) => new Election(zk, '/r').follow(options).next(),
  join: (zk, options) => new Group(zk, '/r').join('a', '', options),
  members: (zk, options) => new Group(zk, '/r').follow(options).next(),
  offer: (zk, options) => new Queue(zk, '/r').offer('a', options),
  take: (zk, options) => new Queue(zk, '/queue').take(options),
  add: (zk, options) => new Counter(zk, '/r').add(1, options),
  set: (zk, options) => new Barrier(zk, '/r').set(options),
  wait: (zk, options) => new Barrier(zk, '/r').wait(options),
  enter: (zk, options) => new DoubleBarrier(zk, '/r', 1).enter(options),
  cache: (zk, options) => Cache.open(zk, '/queue', options),
}

void describe('a refusal at each step', { concurrency: true }, () => {
  for (const [name, call] of Object.entries(CALLS)) {
    for (const isAborted of [false, true]) {
      void test(`${name} backs off, and ${isAborted ? 'ends with its signal' : 'comes back'}`, async t => {
        for (let step = 0; ; step++) {
          const real = await client(t)
          await real.create('/queue/qn-0000000000', '', { parents: true })
          const { zk, state } = refusing(real, step)
          const stop = new AbortController()
          let isDone = false
          const result = call(zk, { signal: stop.signal }).then(() => (isDone = true))
          await until('a refusal or the result', () => isDone || state.refused.length > 0)
          const beganMs = performance.now()
          await pause(100)
          assert.ok(step > 0 || !isDone)
          if (isDone) return
          assert.ok(state.refused.length < 6 + (performance.now() - beganMs) / 50, `step ${step}`)
          if (isAborted) {
            stop.abort(new Error('enough'))
            await assert.rejects(within(result, 'the abort'), /enough/)
            state.refused.length = 0
            await pause(250)
            // Only the removal of own znodes goes on.
            const removal = name === 'join' ? 'exists' : 'delete'
            const repeated = state.refused.filter(each => each !== removal)
            assert.deepEqual(repeated, [], `step ${step}`)
          }
          state.isOn = false
          if (isAborted)
            await until('no znode stays', async () => (await real.getEphemerals('/r')).length === 0)
          else await within(result, `step ${step}`)
          await real.close()
        }
      })
    }
  }
})

void test('an Ephemeral, a cache and follow outlast refused watches', async t => {
  const zk = await client(t)
  const watch = (): void => {}
  for (let i = 0; i < 10; i++) await zk.exists(`/w${i}`, { watch })
  await assert.rejects(zk.exists('/w', { watch }), /refuses another watch: it is short of memory/)
  await Ephemeral.open(zk, '/e', 'up')
  const [cache, values] = [Cache.open(zk, '/'), zk.follow('/value')]
  assert.equal((await values.next()).value, undefined)
  await zk.create('/value', 'polled')
  assert.equal((await values.next()).value?.text, 'polled')
  await zk.delete('/e')
  for (let i = 0; i < 10; i++) await zk.removeWatches(`/w${i}`, 'any')
  await until('the znode is back', async () => (await cache).get('/e')?.text === 'up')
})

void test('a session without watches gets its turn in a line, and notices a lost hold', async t => {
  const zk = await client(t)
  for (let i = 0; i < 10; i++) await zk.exists(`/w${i}`, { watch: () => {} })
  for (const places of [1, 2]) {
    const acquire = () => within(new Semaphore(zk, `/s${places}`, places).acquire(), 'a lease')
    const holds = await Promise.all(Array.from({ length: places }, acquire))
    const next = acquire()
    const own = () => zk.getEphemerals(`/s${places}`)
    await until('it stands in line', async () => (await own()).length > places)
    await zk.delete(holds[0]!.path)
    await within(holds[0]!.ended, 'the loss')
    assert.ok((await next).isCertain)
  }
})

void test('an Ephemeral comes back after a full quota, of which a new one is told', async t => {
  const zk = await client(t)
  await Ephemeral.open(zk, '/e')
  await zk.setQuota('/', { countHardLimit: 1 })
  await zk.delete('/e')
  await assert.rejects(Ephemeral.open(zk, '/new'), { code: 'quotaExceeded' })
  await zk.deleteQuota('/')
  await until('the znode is back', async () => (await zk.exists('/e')) !== undefined)
})

void test('take drains a queue whose quota permits no witness', async t => {
  const zk = await client(t)
  await zk.create('/q/qn-', 'a', { parents: true, sequential: true })
  await zk.setQuota('/', { countHardLimit: 3 })
  assert.equal((await new Queue(zk, '/q').take()).text, 'a')
})

void test('take drains a queue that filled the tree, while an offer waits', async t => {
  const small = await startServer({ config: { memoryLimitInMb: '8' } })
  const zk = await connect(small.connectString)
  t.after(() => zk.close().then(() => small.stop()))
  const [queue, data] = [new Queue(zk, '/q'), new Uint8Array(50_000)]
  let count = 0
  while (
    await ignoreErrorCode(
      'notReadOnly',
      zk.create('/q/qn-', data, { parents: true, sequential: true }),
    )
  )
    assert.ok(++count < 500, 'the tree has a limit')
  const offered = queue.offer(data)
  for (let i = 0; i <= count; i++) await within(queue.take(), `item ${i}`)
  await offered
  assert.equal(await queue.poll(), undefined)
})
