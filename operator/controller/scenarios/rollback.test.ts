/** `helm rollback` after a broken image, and CRDs that are older than the operator. */
import { deepEqual, equal, match, notDeepEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { KubeError } from '../../../lib/kubernetes/errors.ts'
import { conditionOf, textAt } from '../../api/read.ts'
import { assertHealthy, settled } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'

const [OLD, GOOD, BAD] = ['node:1.0.0', 'node:2.0.0', 'node:2.0.0-bad']

const podUids = (world: TestWorld): string[] =>
  world.kube.all('Pod').map(({ metadata }) => metadata.uid)

test('a single voter goes back from a broken image', async () => {
  const world = await settled({ voters: 1, image: OLD })
  world.edit({ image: BAD })
  ok(!(await world.settle(20)))
  world.edit({ image: OLD })
  ok(await world.settle(60), world.plan.step.message)
  assertHealthy(world)
})

for (const [image, reason] of [
  [BAD, 'Settled'],
  [GOOD, 'DowngradeRefused'],
] as const) {
  test(`a stopped ensemble that starts with ${image} is ${reason} after a rollback`, async () => {
    const world = await settled({ image: OLD })
    for (const change of [{ stopped: true, image }, { stopped: false }, { image: OLD }]) {
      world.edit(change)
      await world.settle(60)
    }
    equal(world.condition('Ready')['reason'], reason)
    equal(world.condition('QuorumAvailable')['status'], 'True')
  })
}

test('a stopped ensemble remembers the image that it has served with', async () => {
  const world = await settled({ image: GOOD })
  for (const change of [{ stopped: true }, { image: OLD }, { stopped: false }]) {
    world.edit(change)
    await world.settle(40)
  }
  equal(world.condition('Degraded')['reason'], 'DowngradeRefused')
})

test('a refused downgrade is reported even while the voter crashes', async () => {
  const world = await settled({ voters: 1, image: GOOD })
  world.edit({ image: BAD })
  ok(!(await world.settle(20)))
  world.edit({ image: OLD, update: { strategy: 'OnDelete' } })
  ok(!(await world.settle(10)))
  const { reason } = world.condition('Degraded')
  equal(reason, 'DowngradeRefused')
  ok(world.kube.events.some(event => event.reason === reason))
  world.edit({ update: { strategy: 'Rolling' } })
  await world.settle(30)
  equal(world.condition('QuorumAvailable')['status'], 'True', 'it runs the image that has served')
})

test('with old CRDs a rollout waits, and a lost disk is still repaired', async () => {
  const world = await settled()
  const { kube } = world
  const applyStatus = kube.applyStatus.bind(kube)
  // The operator can only report that it can't write the status.
  kube.applyStatus = manifest =>
    conditionOf(manifest, 'Ready')?.['status'] === 'Unknown'
      ? applyStatus(manifest)
      : Promise.reject(new KubeError('Invalid', '.status.future: field not declared in schema'))
  const before = podUids(world)
  world.edit({ image: GOOD })
  ok(!(await world.settle(40)))
  deepEqual(podUids(world), before)
  match(textAt(world.condition('Degraded'), 'message') ?? '', /rolling restarts wait until/)
  world.loseDisk(2)
  await world.settle(80)
  equal(world.ensemble.margin()?.synced.length, 3)
  deepEqual(podUids(world).slice(0, 2), before.slice(0, 2))
  kube.applyStatus = applyStatus
  ok(await world.settle())
  notDeepEqual(podUids(world).slice(0, 2), before.slice(0, 2))
})
