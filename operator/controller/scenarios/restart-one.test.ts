/** The annotation that restarts a single member. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { Annotation } from '../../desired/labels.ts'
import { Platform } from '../testing/platform.ts'
import { assertHealthy, settled } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'

/** Annotates pods, and returns a function that lists all pods that have been replaced since. */
function request({ kube }: TestWorld, ...names: readonly string[]): () => string[] {
  const before = kube.all('Pod').map(({ metadata }) => metadata)
  for (const metadata of before.filter(({ name }) => names.includes(name))) {
    metadata.annotations = { ...metadata.annotations, [Annotation.restart]: 'true' }
  }
  return () =>
    before
      .flatMap(({ name, uid }) => (kube.find('Pod', name)?.metadata.uid === uid ? [] : name))
      .sort()
}

test('only the annotated members restart, one at a time, and the leader hands over', async () => {
  const world = await settled({ observers: { replicas: 2 }, update: { strategy: 'OnDelete' } })
  const leader = world.ensemble.leader!.pod
  const wanted = [leader, leader === 'zk-0' ? 'zk-1' : 'zk-0', 'zk-observers-1'].sort()
  const replaced = request(world, ...wanted)
  ok(await world.settle())
  deepEqual(replaced(), wanted)
  ok(world.log.some(line => line.startsWith('restartOnRequest: passLead')))
  assertHealthy(world)
})

test('the restart waits while the voter may not stop', async () => {
  const platform = await Platform.start()
  const [, full = '', healthy = ''] = platform.roles
  platform.fill(full)
  await platform.run(30)
  const replaced = request(platform.world, healthy)
  await platform.run(120)
  deepEqual([replaced(), platform.state('Degraded')], [[], 'True UnsafeToStop'])
  platform.fill()
  await platform.until('the restart', () => replaced().includes(healthy))
})

test('a voter that is stuck restarts, although the ensemble is not settled', async () => {
  const world = await settled()
  world.lameStage = 'required'
  world.deletePod('zk-1')
  await world.settle(30)
  const replaced = request(world, 'zk-1')
  await world.settle(30)
  deepEqual(replaced(), ['zk-1'])
})

test('the annotation in the pod template causes no loop', async () => {
  const world = await settled({ pod: { annotations: { [Annotation.restart]: 'true' } } })
  equal(world.log.filter(line => line.includes('restartPod')).length, 0)
})
