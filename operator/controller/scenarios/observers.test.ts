/** Pools of observers: what decides their size, and which clients they serve. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { listAt, numberAt, objectAt, textAt } from '../../api/read.ts'
import { assertHealthy, settled } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'

function replicas(world: TestWorld, set: string): number | undefined {
  return numberAt(world.kube.find('StatefulSet', set), 'spec', 'replicas')
}

function addPool(world: TestWorld, name: string, spec: object): void {
  world.kube.create({
    apiVersion: 'zkcluster.dev/v1alpha1',
    kind: 'ZkObservers',
    metadata: { name, namespace: 'apps' },
    spec: { cluster: 'zk', ...spec },
  })
}

test('a refused pool of observers does not block other pools', async () => {
  const world = await settled()
  world.kube.refuseObject = what => (what.includes('/bad-') ? 'limits below requests' : undefined)
  addPool(world, 'bad', { replicas: 1 })
  addPool(world, 'good', { replicas: 2 })
  equal(await world.settle(20), false)
  equal(replicas(world, 'bad-observers'), undefined)
  equal(replicas(world, 'good-observers'), 2)
  equal(world.condition('Degraded')['reason'], 'KubernetesInvalid')
})

test('a spec without replicas keeps the present number of observers', async () => {
  const world = await settled({ observers: { replicas: 5 } })
  world.edit({ observers: { replicas: null } })
  ok(await world.settle())
  assertHealthy(world)
  equal(replicas(world, 'zk-observers'), 5)
  // After kubectl scale, the spec decides again.
  const pool = world.kube.find('ZkObservers', 'zk')
  ok(pool !== undefined)
  world.kube.editSpec(pool, { replicas: 4 })
  ok(await world.settle())
  equal(replicas(world, 'zk-observers'), 4)
  world.edit({ observers: { replicas: 6 } })
  ok(await world.settle())
  equal(replicas(world, 'zk-observers'), 6)
  world.edit({ observers: { replicas: null, autoscaling: { minReplicas: 3, maxReplicas: 9 } } })
  ok(await world.settle())
  equal(replicas(world, 'zk-observers'), 6, 'a scale-down has to wait')
})

test('observers of a deleted cluster stop, and start again with the next one', async () => {
  const world = await settled()
  addPool(world, 'team', { replicas: 2 })
  ok(await world.settle())
  equal(replicas(world, 'team-observers'), 2)
  world.kube.delete(world.cluster)
  await world.reconcile()
  equal(replicas(world, 'team-observers'), 2, 'the voters are still there')
  for (let i = 0; i < 20; i++) world.tick()
  await world.reconcile()
  equal(replicas(world, 'team-observers'), 0)
  const pool = world.kube.find('ZkObservers', 'team')
  equal(
    textAt(listAt(pool, 'status', 'conditions')[0], 'message'),
    'there is no ZkCluster zk in apps: observers are stopped until there is one',
  )
  equal(numberAt(pool, 'status', 'replicas'), 0)
  world.replace({})
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  equal(replicas(world, 'team-observers'), 2)
})

test('a pool that replaces another one takes its place in the configuration', async () => {
  const world = await settled()
  addPool(world, 'old', { replicas: 2, membership: 'Dynamic' })
  ok(await world.settle())
  const old = world.kube.find('ZkObservers', 'old')
  ok(old !== undefined)
  world.kube.delete(old)
  // No observer leaves the configuration meanwhile.
  while (world.kube.find('StatefulSet', 'old-observers') !== undefined) world.tick()
  addPool(world, 'new', { replicas: 1, membership: 'Dynamic' })
  ok(await world.settle())
  const { members = [] } = world.ensemble.leader?.disk.config ?? {}
  deepEqual(
    members.slice(3).map(({ id, addresses }) => [id, addresses[0]?.host.split('.')[0]]),
    [[20, 'new-observers-0']],
  )
})

test("a dedicated pool gets no clients from the cluster's Service", async () => {
  const world = await settled({ observers: { replicas: 1 } })
  const selector = (): object => objectAt(world.kube.find('Service', 'zk'), 'spec', 'selector')
  deepEqual(selector(), { 'zkcluster.dev/cluster': 'zk', 'zkcluster.dev/serves': 'cluster' })
  addPool(world, 'team', { replicas: 1, dedicated: true })
  ok(await world.settle())
  const served = world.kube.all('Pod').filter(({ metadata: { labels = {} } }) => {
    return Object.entries(selector()).every(([key, value]) => labels[key] === value)
  })
  deepEqual(
    served.map(pod => pod.metadata.name),
    ['zk-0', 'zk-1', 'zk-2', 'zk-observers-0'],
  )
})

test('an observer that does not stop delays restarts, and a condition names it', {
  tags: ['slow'],
}, async () => {
  const world = await settled({ observers: { replicas: 2 } })
  world.stranded = new Set(['zk-observers-1'])
  world.deletePod('zk-observers-1')
  world.edit({ config: { snapCount: '7000' } })
  equal(await world.settle(60), false)
  equal(world.condition('Degraded')['status'], 'False')
  equal(await world.settle(700), false)
  equal(world.condition('Degraded')['status'], 'True')
  const ready = textAt(world.condition('Ready'), 'message')
  equal(ready, 'zk-observers-1 does not stop: the rolling restart is on hold')
  world.stranded = new Set()
  ok(await world.settle())
  assertHealthy(world)
})
