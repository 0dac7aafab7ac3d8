/** Restarts on request: only a later time than before restarts members. */
import { deepEqual, equal, notEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { assertHealthy, settled } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'

const ASKED = 'kubectl.kubernetes.io/restartedAt'
const OBSERVED: JsonObject = { observers: { replicas: 1 } }

function pods(world: TestWorld): readonly string[] {
  return world.kube.all('Pod').map(pod => pod.metadata.uid)
}

/** True if all pods are new, false if all are the same. */
async function restarts(world: TestWorld, change: () => void): Promise<boolean> {
  const before = pods(world)
  change()
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  assertHealthy(world)
  const kept = pods(world).filter(uid => before.includes(uid))
  ok(kept.length === 0 || kept.length === before.length, `${kept.length} of ${before.length}`)
  return kept.length === 0
}

function annotate(world: TestWorld, value: string | undefined): void {
  const { annotations, ...metadata } = world.cluster.metadata
  const { [ASKED]: _old, ...others } = annotations ?? {}
  const next = value === undefined ? others : { ...others, [ASKED]: value }
  world.kube.update(world.cluster, () => {
    world.cluster.metadata = { ...metadata, annotations: next }
  })
}

test('removing the restart annotation, or setting an earlier time, restarts no member', async () => {
  const world = await settled(OBSERVED)
  const says = async (value: string | undefined): Promise<boolean> =>
    restarts(world, () => annotate(world, value))
  equal(await says('2026-11-25T14:00:00Z'), true)
  equal(await says(undefined), false)
  equal(await says('2026-11-25T13:59:59Z'), false)
  // With its offset, this is an hour earlier than it rounds.
  equal(await says('2026-11-25T15:00:00+01:00'), false)
  equal(await says('2026-11-25T14:00:01Z'), true)
  equal(await says('once more'), true)
  equal(await says(undefined), false)
})

test('recreating a ZkCluster around its pods restarts no member', async () => {
  const world = await settled()
  equal(await restarts(world, () => annotate(world, '2026-11-25T14:00:00Z')), true)
  const isRestarted = await restarts(world, () => {
    const { uid } = world.cluster.metadata
    for (const { metadata } of world.kube.objects.values()) {
      if (metadata.ownerReferences?.[0]?.uid === uid) delete metadata.ownerReferences
    }
    world.replace({})
  })
  equal(isRestarted, false)
})

test('kubectl wait returns when the restart that the spec asks for is over', async () => {
  const world = await settled(OBSERVED)
  const before = pods(world)
  world.edit({ restartedAt: '2026-11-25T14:00:00Z' })
  const { generation } = world.cluster.metadata
  for (let rounds = 0; rounds < 400; rounds++) {
    await world.reconcile()
    const { status, observedGeneration } = world.condition('Ready')
    // The condition that kubectl waits for.
    if (status === 'True' && Number(observedGeneration) >= Number(generation)) break
    world.tick()
  }
  notEqual(before.length, 0)
  deepEqual(
    pods(world).filter(uid => before.includes(uid)),
    [],
  )
  assertHealthy(world)
})

test('scaling a pool whose size the ZkCluster sets causes an event at once', async () => {
  const world = await settled({ observers: { replicas: 2 } })
  const pool = world.kube.find('ZkObservers', 'zk')
  ok(pool !== undefined)
  world.kube.editSpec(pool, { replicas: 5 })
  await world.reconcile()
  equal(world.kube.find('ZkObservers', 'zk')?.spec?.['replicas'], 2)
  const told = world.kube.events.filter(event => event.reason === 'EditUndone')
  deepEqual(
    told.map(event => event.about.kind),
    ['ZkCluster', 'ZkObservers'],
  )
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  assertHealthy(world)
  equal(world.kube.all('Pod').length, 5)
})

test('with update strategy OnDelete, the status names the pods that a user has to delete', async () => {
  const world = await settled({ update: { strategy: 'OnDelete' } })
  world.edit({ image: 'node:next' })
  ok(await world.settle())
  const message = 'members restart with the new configuration when you delete their pods: '
  equal(world.condition('Ready')['message'], `${message}zk-0, zk-1 and zk-2`)
  equal(world.cluster.status?.['summary'], `${message}zk-0, zk-1 and zk-2`)
  equal(world.condition('UpgradeInProgress')['status'], 'True')
  world.deletePod('zk-1')
  ok(await world.settle())
  equal(world.condition('Ready')['message'], `${message}zk-0 and zk-2`)
})
