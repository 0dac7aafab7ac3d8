/** StatefulSets that users delete without their pods: kubectl delete --cascade=orphan. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { assertHealthy, settled } from './testing/scenario-helpers.ts'
import type { TestWorld } from './testing/simulated-cluster.ts'

/** kubectl delete --cascade=orphan. */
function release(world: TestWorld, kind: string, name: string): void {
  const found = world.kube.find(kind, name)
  ok(found !== undefined)
  world.kube.release(found)
}

function pods(world: TestWorld): string[] {
  return world.kube.all('Pod').map(pod => pod.metadata.uid)
}

async function watch(world: TestWorld, seconds: number): Promise<void> {
  for (let passed = 0; passed < seconds; passed++) {
    world.tick()
    await world.reconcile()
  }
}

test('StatefulSets are recreated around their pods, and observers keep their ids', async () => {
  const world = await settled({ observers: { replicas: 1 } })
  const metadata = { name: 'readers', namespace: 'apps' }
  const spec = { cluster: 'zk', replicas: 2, membership: 'Dynamic' }
  const { apiVersion } = world.cluster
  world.kube.create({ apiVersion, kind: 'ZkObservers', metadata, spec })
  ok(await world.settle())
  // Its block of ids becomes free, once Kubernetes has deleted its pod.
  world.edit({ observers: null })
  await watch(world, 10)
  const before = pods(world)
  equal(before.length, 5)
  release(world, 'StatefulSet', 'zk')
  release(world, 'StatefulSet', 'readers-observers')
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
  deepEqual(pods(world), before)
})

for (const isKept of [false, true]) {
  const end = isKept
    ? 'run on if the ZkCluster is deleted in the same way'
    : 'end with the ZkCluster'
  test(`pods without a StatefulSet ${end}`, async () => {
    const world = await settled()
    const before = pods(world)
    world.edit({ paused: true })
    release(world, 'StatefulSet', 'zk')
    await watch(world, 5)
    deepEqual(pods(world), before)
    if (isKept) release(world, 'ZkCluster', 'zk')
    else world.kube.delete(world.cluster)
    await watch(world, 20)
    deepEqual(pods(world), isKept ? before : [])
  })
}
