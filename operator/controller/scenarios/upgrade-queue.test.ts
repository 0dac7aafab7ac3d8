/** The stored queue of upgrades, without ensembles. upgrades.test.ts has those. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { KINDS } from '../../api/kinds.ts'
import type { Request } from '../../upgrades/queue.ts'
import { QUEUE_ANNOTATION, type UpgradeQueue } from '../../upgrades/stored-queue.ts'
import { queueIn } from '../testing/fleet.ts'
import { type Mutable, TestKube } from '../testing/kube.ts'
import { SEED } from '../testing/scenario-helpers.ts'

const WANTS: Request = { wanted: { image: 'new', hadBackups: false }, renew: turn => turn }
const IS_DONE: Request = { wanted: undefined, renew: () => undefined }

function setUp() {
  const kube = new TestKube(new TestRandom(SEED))
  const create = (name: string, namespace = 'apps') =>
    kube.create({ ...KINDS.cluster, metadata: { namespace, name } })
  return { kube, create, a: create('a'), b: create('b'), c: create('c') }
}

/** Lets all ask at once, and returns the names of those that have a turn. */
async function turns(queue: UpgradeQueue, ...all: readonly Mutable[]): Promise<string[]> {
  const places = await Promise.all(all.map(each => queue.request(each.metadata, WANTS)))
  return all.filter((_each, i) => places[i]?.hasTurn).map(each => each.metadata.name)
}

test('the order survives a restart, and a change of the limit', async () => {
  const { kube, a, b, c } = setUp()
  deepEqual(await turns(queueIn(kube, 1), c, b, a), ['c'])
  deepEqual(await turns(queueIn(kube, 1), a, b, c), ['c'])
  deepEqual(await turns(queueIn(kube, 2), a, b, c), ['b', 'c'])
  const lowered = queueIn(kube, 1)
  deepEqual(await turns(lowered, a, b, c), ['b', 'c'])
  await lowered.request(c.metadata, IS_DONE)
  deepEqual(await turns(lowered, a, b), ['b'])
})

test('an outdated read gives no second turn', async () => {
  const { kube, a, b } = setUp()
  const outdated = queueIn(kube, 1)
  await outdated.request(b.metadata, IS_DONE)
  deepEqual(await turns(queueIn(kube, 1), a), ['a'])
  deepEqual(await turns(outdated, b), [])
  kube.nowMs += 60_000
  deepEqual(await turns(outdated, b, a), ['a'])
})

test('a pass that may not write can neither begin nor end a turn', async () => {
  const { kube, a, b } = setUp()
  const queue = queueIn(kube, 1)
  const writer = { patch: () => Promise.reject(new Error('read only')) }
  await rejects(queue.request(a.metadata, { ...WANTS, writer }), /read only/)
  deepEqual(await turns(queue, b, a), ['b'])
  await rejects(queue.request(b.metadata, { ...IS_DONE, writer }), /read only/)
  ok((await queue.request(b.metadata, { ...WANTS, writer })).hasTurn)
})

test('a pass over a hundred waiting ensembles costs two reads', async t => {
  const { kube, create } = setUp()
  const all = Array.from({ length: 100 }, (_each, i) => create(`zk${i}`))
  const queue = queueIn(kube, 1)
  await turns(queue, ...all)
  kube.nowMs += 20_000
  const calls = [t.mock.method(kube, 'get'), t.mock.method(kube, 'patch')]
  deepEqual(await turns(queue, ...all), ['zk0'])
  deepEqual(
    calls.map(each => each.mock.callCount()),
    [2, 0],
  )
})

test('the end of a turn changes nothing for ensembles far back in the queue', async () => {
  const { kube, create, a, b } = setUp()
  const queue = queueIn(kube, 1)
  await turns(queue, a, ...Array.from({ length: 20 }, (_each, i) => create(`zk${i}`)))
  const before = await queue.request(b.metadata, WANTS)
  await queue.request(a.metadata, IS_DONE)
  deepEqual(await queue.request(b.metadata, WANTS), before)
})

test('an ensemble that was deleted, recreated or handed to another operator loses its turn', async () => {
  const { kube, create, a, b, c } = setUp()
  const other = create('d', 'other')
  await turns(queueIn(kube, 1), a, b, c, other)
  kube.delete(a)
  deepEqual(await turns(queueIn(kube, 1), b, c), ['b'])
  kube.delete(b)
  deepEqual(await turns(queueIn(kube, 1), create('b'), c), ['c'])
  deepEqual(await turns(queueIn(kube, 1, 'other'), other), ['d'])
})

test('an ensemble that cannot be observed loses its place, unless its upgrade has begun', async () => {
  const { kube, a, b, c } = setUp()
  await turns(queueIn(kube, 1), a, b, c)
  for (const each of [a, b]) each.status = { conditions: [{ type: 'Ready', status: 'Unknown' }] }
  const queue = queueIn(kube, 1)
  deepEqual((await queue.request(c.metadata, WANTS)).front, ['apps/a'])
  await queue.request(a.metadata, IS_DONE)
  kube.nowMs += 60_000
  deepEqual(await turns(queue, c), ['c'])
})

test('a damaged queue gives no turn until its Lease is deleted', async () => {
  const { kube, a, b } = setUp()
  await turns(queueIn(kube, 1), a)
  const lease = kube.find('Lease', 'upgrades')
  ok(lease !== undefined)
  for (const text of ['', '{}', '[null]']) {
    lease.metadata.annotations = { [QUEUE_ANNOTATION]: text }
    const place = await queueIn(kube, 1).request(b.metadata, WANTS)
    equal(place.hasTurn, false, text)
    match(place.problem ?? '', /Lease zk-system\/upgrades: .* is not a list/)
  }
  kube.delete(lease)
  deepEqual(await turns(queueIn(kube, 1), b), ['b'])
})
