/** The cache saves requests, and a stale cache never causes a change. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { KINDS } from '../api/kinds.ts'
import { objectAt } from '../api/read.ts'
import { mergePatch } from './testing/kube.ts'
import { assertHealthy, settled } from './testing/scenario-helpers.ts'
import type { TestWorld } from './testing/simulated-cluster.ts'

const SPEC = { observers: { replicas: 1 }, tls: { members: {} } }

/** Lets the cluster rest for longer than the refresh takes to be due, and returns the requests. */
async function requestsAtRest(t: TestContext, world: TestWorld): Promise<readonly string[]> {
  const reads = [t.mock.method(world.kube, 'get'), t.mock.method(world.kube, 'list')]
  const writes: string[] = []
  world.kube.onCall = (_when, what) => writes.push(what)
  for (let i = 0; i < 12; i++) {
    world.tick(61_000)
    await world.reconcile()
  }
  const kinds = reads.flatMap(({ mock }) => mock.calls.map(call => call.arguments[0].kind))
  return [...new Set([...kinds, ...writes])].filter(what => !what.startsWith('status '))
}

for (const [watchesSecrets, expected] of [
  [true, []],
  [false, ['Secret']],
] as const) {
  test(`a cluster at rest reads only what isn't watched (watchSecrets: ${watchesSecrets})`, async t => {
    const world = await settled(SPEC)
    world.watch(watchesSecrets)
    deepEqual(await requestsAtRest(t, world), expected)
    assertHealthy(world)
  })
}

test('the refresh still undoes edits that only the cache shows', async t => {
  for (const spec of [{ selector: { added: 'label' } }, { ports: [] }, { type: 'NodePort' }]) {
    const world = await settled()
    world.watch()
    const service = world.kube.find('Service', 'zk')!
    const before = structuredClone(objectAt(service, 'spec'))
    world.kube.update(service, () => mergePatch(service, { spec }))
    await requestsAtRest(t, world)
    deepEqual(service.spec, before)
  }
})

test('no voter is restarted while the cache hides that another one is being evicted', async () => {
  const world = await settled({ update: { strategy: 'OnDelete' } })
  const watches = world.watch()
  world.edit({ image: 'node:better' })
  await world.settle(30)
  // Without the budget's protection, only what the operator has read keeps the quorum.
  world.kube.evictionError = { status: 403, body: '' }
  watches.hung = new Set([KINDS.pod.kind])
  world.deletePod(world.ensemble.leader!.pod)
  world.edit({ update: { strategy: 'RollingUpdate' } })
  for (let i = 0; i < 5; i++) await world.reconcile()
  equal(world.kube.all('Pod').filter(pod => pod.metadata.deletionTimestamp).length, 1)
  watches.calm()
  ok(await world.settle())
  assertHealthy(world)
})

test('a lost disk is repaired although all watches hang, because members are asked live', async () => {
  const world = await settled()
  world.watch().hung = new Set(Object.values(KINDS).map(({ kind }) => kind))
  world.loseDisk(1)
  ok(await world.settle())
  assertHealthy(world)
  equal(world.ensemble.margin()?.synced.length, 3)
})

test('a broken watch is not trusted', async () => {
  const world = await settled()
  const { cache } = world.watch()
  world.kube.delete(world.kube.find('Service', 'zk')!)
  const key = { ...KINDS.service, namespace: 'apps', name: 'zk' }
  ok(await cache.get(key))
  for (const cached of cache.caches) cached.isWatching = false
  equal(await cache.get(key), undefined)
})

test("the cache holds none of other people's Secrets and pods", async () => {
  const world = await settled()
  const metadata = { name: 'other', namespace: 'apps' }
  const kinds = [KINDS.secret, KINDS.pod, KINDS.configMap]
  for (const kind of kinds) world.kube.create({ ...kind, metadata })
  const { cache } = world.watch()
  for (const kind of kinds) {
    equal(cache.peek({ ...kind, ...metadata }), undefined, kind.kind)
    ok(await cache.get({ ...kind, ...metadata }), kind.kind)
    deepEqual(await cache.list(kind, 'apps', ''), await world.kube.list(kind, 'apps', ''))
  }
})
