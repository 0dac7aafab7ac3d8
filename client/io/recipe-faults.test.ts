/** Recipes under one chosen fault at a time, and with each of their options. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { after, type TestContext, test } from 'node:test'
import { startServer } from '../../node/io/dev/testing.ts'
import { until } from '../../test/interop/harness/wait.ts'
import { MUTEX_RULES } from '../recipes/lock.ts'
import { WaitingLine } from '../recipes/waiting-line.ts'
import { retryAlsoOverQuota, retryTransient } from '../retry.ts'
import {
  Barrier,
  Counter,
  connect,
  DoubleBarrier,
  digestAcl,
  Election,
  Ephemeral,
  Lock,
  Queue,
  ReadWriteLock,
  Semaphore,
  ZkError,
  type ZkErrorCode,
} from './index.ts'

const server = await startServer()
const zk = await connect(server.connectString, { auth: [{ scheme: 'digest', auth: 'ada:secret' }] })
const other = await connect(server.connectString)
after(async () => {
  await Promise.all([zk.close(), other.close()])
  await server.stop()
})

function failure(code: ZkErrorCode): ZkError {
  return new ZkError(
    code,
    { operation: 'test', path: '/' },
    { mayHaveHappened: code === 'connectionLoss' },
  )
}

/** The next multi seems lost. The returned function delivers it late. */
function loseNext(t: TestContext, lost: 'request' | 'answer'): () => Promise<unknown> {
  const multi = zk.multi.bind(zk)
  let send = (): Promise<unknown> => Promise.resolve()
  const lose = async (...args: Parameters<typeof multi>) => {
    send = () => multi(...args)
    if (lost === 'answer') await send()
    throw failure('connectionLoss')
  }
  t.mock.method(zk, 'multi', lose, { times: 1 })
  return () => send()
}

for (const lost of ['request', 'answer'] as const) {
  test(`after a lost ${lost}, a counter and a queue change exactly once`, async t => {
    const counter = new Counter(zk, `/counter-${lost}`)
    loseNext(t, lost)
    deepEqual([await counter.add(5), await counter.add(2), await counter.get()], [5, 7, 7])
    const queue = new Queue(zk, `/queue-${lost}`)
    await queue.offer('a')
    const deliverLate = loseNext(t, lost)
    await queue.offer('b')
    await rejects(deliverLate(), { code: 'badVersion' })
    loseNext(t, lost)
    for (const item of ['a', 'b', undefined]) equal((await queue.poll())?.text, item)
  })
}

test('a consumer skips what another has taken, and waits for the next item', async () => {
  const [one, two] = [new Queue(zk, '/shared'), new Queue(other, '/shared')]
  for (const item of 'abc') await one.offer(item)
  for (const [queue, item] of [
    [one, 'a'],
    [two, 'b'],
    [one, 'c'],
  ] as const)
    equal((await queue.take()).text, item)
  const taken = two.take()
  equal(await one.poll(), undefined)
  await one.offer('d')
  equal((await taken).text, 'd')
})

test('a queue can be drained while the server refuses to create znodes', async t => {
  await using consumer = await connect(server.connectString)
  await new Queue(zk, '/full').offer('a')
  t.mock.method(consumer, 'create', () => Promise.reject(failure('quotaExceeded')))
  const queue = new Queue(consumer, '/full')
  await rejects(queue.offer('b'), { code: 'quotaExceeded' })
  for (const item of ['a', undefined]) equal((await queue.poll())?.text, item)
})

test('each recipe gives its ACL to all its znodes', async () => {
  const options = { acl: [digestAcl('ada', 'secret')] }
  await new Barrier(zk, '/acl/barrier', options).set()
  await new DoubleBarrier(zk, '/acl/double', 1, options).enter()
  await new Counter(zk, '/acl/counter', options).add()
  await new Queue(zk, '/acl/queue', options).offer('')
  await new Lock(zk, '/acl/lock', options).acquire()
  await new ReadWriteLock(zk, '/acl/read', options).read.acquire()
  await new ReadWriteLock(zk, '/acl/write', options).write.acquire()
  await new Semaphore(zk, '/acl/semaphore', 1, options).tryAcquire()
  await new Election(zk, '/acl/election', options).win('')
  await Ephemeral.open(zk, '/acl/ephemeral', '', options)
  const paths = ['/acl']
  for (const path of paths) {
    deepEqual((await zk.getAcl(path)).acl, options.acl, path)
    paths.push(...(await zk.getChildren(path)).children.map(name => `${path}/${name}`))
  }
})

test('an Ephemeral returns with its last data, and leaves the znode of another session alone', async () => {
  const own = await Ephemeral.open(zk, '/owned', 'first')
  await own.set('last')
  equal((await zk.getData('/owned')).text, 'last')
  await other.delete('/owned')
  await until('the znode is back', async () => (await other.exists('/owned')) !== undefined)
  const rival = new Ephemeral(other, '/owned')
  await rival.set('rival')
  await rival.close()
  equal((await zk.getData('/owned')).text, 'last')
  await own.close()
  equal(await zk.exists('/owned'), undefined)
})

test('a hold still notices its deletion after its znode was changed', async () => {
  const hold = await new Lock(zk, '/touched').acquire()
  await zk.setData(hold.path, 'note')
  await zk.sync('/')
  ok(hold.isCertain)
  await zk.delete(hold.path)
  await until('the hold is lost', () => hold.signal.aborted)
})

test('a lock respects the znodes of other libraries, also after the counter has overflowed', () => {
  const names = [
    'z-lock-0000000001',
    'y__lock__0000000002',
    'x__rlock__0000000003',
    'w__WRIT__2147483647',
    'v__READ__-2147483648',
    'lock--2147483647',
  ]
  deepEqual(
    new WaitingLine(zk, '/', MUTEX_RULES, {}).inOrder([
      'lock-',
      'note0000000000',
      ...names.toReversed(),
    ]),
    names,
  )
})

test('transient errors are repeated, refusals after a pause, and nothing after the end', async () => {
  const cases = [
    [retryTransient, 'connectionLoss', []],
    [retryTransient, 'requestTimeout', []],
    [retryTransient, 'sessionExpired', []],
    [retryTransient, 'sessionMoved', [1, 2]],
    [retryTransient, 'notReadOnly', [1, 2]],
    [retryTransient, 'throttledOp', [1, 2]],
    [retryTransient, 'quotaExceeded', 'fails'],
    [retryAlsoOverQuota, 'quotaExceeded', [1, 2]],
    [retryAlsoOverQuota, 'noAuth', 'fails'],
  ] as const
  for (const [repeat, code, expected] of cases) {
    for (const isOver of [false, true]) {
      const pauses: number[] = []
      let attempts = 0
      const client = { isOver, backOff: async (count: number) => void pauses.push(count) }
      const request = () =>
        ++attempts < 3 ? Promise.reject(failure(code)) : Promise.resolve(pauses)
      deepEqual(
        await repeat(client, request).catch(() => 'fails'),
        isOver ? 'fails' : expected,
        code,
      )
    }
  }
})
