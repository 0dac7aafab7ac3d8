/** PVCs that are deleted by mistake, in ensembles that can't simply replace them. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { textAt } from '../../api/read.ts'
import { Administrator } from '../testing/administrator.ts'
import { assertHealthy, evicts, settled, voters } from '../testing/scenario-helpers.ts'
import { type TestWorld, WORLD_SETTINGS } from '../testing/simulated-cluster.ts'

const podUids = (world: TestWorld): string[] =>
  world.kube.all('Pod').map(({ metadata }) => metadata.uid)

const messageOf = (world: TestWorld, type: string): string =>
  textAt(world.condition(type), 'message') ?? ''

async function followStatus(world: TestWorld): Promise<readonly string[]> {
  const administrator = new Administrator(world)
  await administrator.workFor(3)
  await administrator.workUntil(() => world.condition('Ready')['status'] === 'True')
  assertHealthy(world)
  return administrator.done
}

for (const count of [1, 2]) {
  const spec: JsonObject = { voters: count, allowEvenVoters: true }

  test(`following the status saves the data of a deleted PVC, with voters: ${count}`, async () => {
    const world = await settled(spec)
    world.deleteClaim(0)
    await world.reconcile()
    match(messageOf(world, 'DataAtRisk'), /^don't delete, restart or evict zk-0, .*"voters":3/)
    const [grow = '', restart = ''] = await followStatus(world)
    match(grow, /"voters":3/)
    match(restart, /rollout restart/)
    equal(world.condition('DataAtRisk')['status'], 'False')
  })

  test(`a drain waits until the data of a deleted PVC is saved, with voters: ${count}`, async () => {
    const world = await settled(spec)
    world.deleteClaim(0)
    await world.settle(5)
    ok(!(await evicts(world, 'zk-0')))
    match(messageOf(world, 'Degraded'), /; drains are held .*\. To save the data, .*"voters":3}}'$/)
    await followStatus(world)
    ok(await evicts(world, 'zk-0'))
  })

  test(`an upgrade leaves the pod of a deleted PVC alone, with voters: ${count}`, async () => {
    const world = await settled(spec)
    const [first] = podUids(world)
    world.deleteClaim(0)
    world.operator = { settings: { ...WORLD_SETTINGS, image: 'node:better' } }
    ok(!(await world.settle(60)))
    equal(podUids(world)[0], first)
    equal(world.condition('Degraded')['reason'], 'ClaimDeleting')
  })
}

test('a change of the spec does not make a deleted PVC look harmless', async () => {
  const world = await settled({ voters: 1 })
  world.deleteClaim(0)
  await world.settle(5)
  world.edit({ config: { snapCount: '5000' } })
  for (let i = 0; i < 5; i++) {
    await world.reconcile()
    equal(world.condition('Degraded')['reason'], 'ClaimDeleting')
  }
})

test('an ensemble shrinks only after the voter that stays has a new PVC', async () => {
  const world = await settled({ storage: { whenScaled: 'Delete' } })
  world.deleteClaim(0)
  world.edit({ voters: 1 })
  ok(!(await world.settle(60)))
  deepEqual(voters(world), [1, 2, 3])
  await followStatus(world)
  deepEqual(voters(world), [1])
})

test('without a leader, voters with intact PVCs are repaired first', async () => {
  const world = await settled()
  world.edit({ stopped: true })
  await world.settle(30)
  world.edit({ stopped: false, image: 'node:bad' })
  ok(!(await world.settle(20)))
  world.deleteClaim(0)
  world.edit({ image: null })
  const before = world.log.length
  ok(await world.settle(), world.log.join('\n'))
  const restarts = world.log
    .slice(before)
    .flatMap(line => /restarting (zk-\d)/.exec(line)?.[1] ?? [])
  equal(restarts.at(-1), 'zk-0')
  assertHealthy(world)
})

test('two voters with ephemeral storage restart only once there is a third', async () => {
  const world = await settled({ voters: 2, allowEvenVoters: true, storage: { ephemeral: true } })
  const before = podUids(world)
  world.edit({ config: { snapCount: '5000' } })
  ok(!(await world.settle(40)))
  deepEqual(podUids(world), before)
  equal(world.condition('Degraded')['reason'], 'TooFewVoters')
  await followStatus(world)
})
