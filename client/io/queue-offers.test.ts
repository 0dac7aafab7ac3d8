/** Concurrent offers share round trips, but keep their order and succeed or fail one by one. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { after, test } from 'node:test'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { startServer } from '../../node/io/dev/testing.ts'
import { until } from '../../test/interop/harness/wait.ts'
import { SEED } from '../../tools/test-helpers/seed.ts'
import { connect, Queue, ZkError } from './index.ts'

const server = await startServer({ config: { enforceQuota: true } })
const zk = await connect(server.connectString)
const multi = zk.multi.bind(zk)
after(async () => {
  await zk.close()
  await server.stop()
})

const ASKED = { operation: 'multi', path: undefined }
const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i))

async function itemsOf(path: string): Promise<readonly string[]> {
  const names = (await zk.getChildren(path)).children.toSorted()
  return await Promise.all(names.map(async name => (await zk.getData(`${path}/${name}`)).text))
}

/** The error code or name of each offer, or `added`. */
function outcomesOf(offers: readonly Promise<void>[]): Promise<string[]> {
  const failed = (error: Error) => (error instanceof ZkError ? error.code : error.name)
  return Promise.all(offers.map(offer => offer.then(() => 'added', failed)))
}

test('2,000 concurrent offers take a few round trips, and keep their order', async t => {
  const writes = t.mock.method(zk, 'multi').mock
  const [queue, items] = [new Queue(zk, '/many'), numbers(2000)]
  await Promise.all(items.map(item => queue.offer(item)))
  ok(writes.callCount() <= 4, `${writes.callCount()} round trips`)
  deepEqual(await itemsOf('/many'), items)
})

test(`each item is added once and in order while requests and replies are lost (seed ${SEED})`, async t => {
  const random = new TestRandom(SEED)
  const late: (() => Promise<unknown>)[] = []
  t.mock.method(zk, 'multi', async (...given: Parameters<typeof multi>) => {
    if (random.oneIn(2)) return await multi(...given)
    if (random.oneIn(2)) late.push(() => multi(...given))
    else await multi(...given)
    throw new ZkError('connectionLoss', ASKED, { mayHaveHappened: true })
  })
  const [queue, items] = [new Queue(zk, '/lossy'), numbers(300)]
  const offers = []
  for (const item of items) {
    offers.push(queue.offer(item))
    if (random.oneIn(10)) await zk.sync()
  }
  await Promise.all(offers)
  for (const deliver of late) await rejects(deliver(), { code: 'badVersion' })
  deepEqual(await itemsOf('/lossy'), items)
})

test('an item that is too large, or exceeds the quota, fails alone', async () => {
  await using small = await connect(server.connectString, { requestMaxBytes: 2000 })
  await zk.create('/limited')
  await zk.setQuota('/limited', { byteHardLimit: 1000 })
  const queue = new Queue(small, '/limited')
  const items = ['a', 'x'.repeat(3000), 'b', 'y'.repeat(1200), 'c']
  deepEqual(await outcomesOf(items.map(item => queue.offer(item))), [
    'added',
    'badArguments',
    'added',
    'quotaExceeded',
    'added',
  ])
  deepEqual(await itemsOf('/limited'), ['a', 'b', 'c'])
})

test('concurrent offers fill a quota exactly, with work in proportion to their number', async t => {
  await zk.create('/full')
  await zk.setQuota('/full', { countHardLimit: 11 })
  const writes = t.mock.method(zk, 'multi').mock
  const [queue, items] = [new Queue(zk, '/full'), numbers(200)]
  const outcomes = await outcomesOf(items.map(item => queue.offer(item)))
  deepEqual(
    outcomes,
    items.map((_, i) => (i < 10 ? 'added' : 'quotaExceeded')),
  )
  const sent = writes.calls.reduce((sum, call) => sum + call.arguments[0].length, 0)
  ok(sent < 6 * items.length, `${sent} operations`)
})

test('an aborted offer is left out, unless its item was already on its way', async t => {
  await zk.create('/aborted')
  const queue = new Queue(zk, '/aborted')
  const [early, sent, refused] = numbers(3).map(() => new AbortController())
  let isFull = false
  const writes = t.mock.method(zk, 'multi', async (...given: Parameters<typeof multi>) => {
    sent!.abort()
    if (isFull) throw new ZkError('notReadOnly', ASKED)
    return await multi(...given)
  }).mock
  const offer = (item: string, by?: AbortController) => queue.offer(item, { signal: by?.signal })
  const first = outcomesOf([offer('early', early), offer('sent', sent), offer('a')])
  early!.abort()
  deepEqual(await first, ['AbortError', 'added', 'added'])

  isFull = true
  const [stopped, ...others] = [offer('refused', refused), offer('b'), offer('c')]
  await until('the server has refused', () => writes.callCount() > 1)
  refused!.abort()
  await rejects(stopped, { name: 'AbortError' })
  isFull = false
  await Promise.all(others)
  equal((await itemsOf('/aborted')).join(), 'sent,a,b,c')
})
