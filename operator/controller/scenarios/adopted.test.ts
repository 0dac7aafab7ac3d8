/** Claims that a StatefulSet of Apache ZooKeeper used before. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textAt } from '../../api/read.ts'
import { assertHealthy, settled, steps, voters } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'

/** Claims that a user has labelled, as docs/migrate/volumes.md describes. */
function forget(world: TestWorld): void {
  for (const { metadata } of world.kube.all('PersistentVolumeClaim')) {
    metadata.labels = { 'zkcluster.dev/cluster': 'zk' }
    metadata.annotations = {}
  }
}

test('a member with an empty disk beside adopted disks never votes', async () => {
  const world = await settled()
  forget(world)
  world.loseDisk(2)
  world.remake({})
  world.log.length = 0
  for (let rounds = 0; rounds < 100; rounds++) {
    world.tick()
    await world.reconcile()
    const map = world.kube.find('ConfigMap', 'zk-ensemble')
    equal(
      (map as { data?: Record<string, string> } | undefined)?.data?.['first-start-until'] ?? '',
      '',
    )
  }
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3])
  ok(!steps(world).includes('firstQuorum: markInitialized'))
})

for (const [what, source] of [
  ['come from snapshots', { dataSource: { kind: 'VolumeSnapshot', name: 'nightly' } }],
  ['belong to existing volumes', { volumeName: 'pv-7' }],
] as const) {
  test(`claims that ${what} are adopted before they are bound`, async () => {
    const world = await settled()
    forget(world)
    const claims = (): string[] =>
      world.kube.all('PersistentVolumeClaim').map(claim => claim.metadata.uid)
    const before = claims()
    world.kube.volumes.binds = false
    for (const claim of world.kube.all('PersistentVolumeClaim')) {
      claim.spec = { ...claim.spec, ...source }
      claim.status = { phase: 'Pending' }
    }
    world.remake({})
    ok(!(await world.settle(20)))
    world.kube.volumes.binds = true
    ok(await world.settle(), world.log.slice(-10).join('\n'))
    assertHealthy(world)
    deepEqual(claims(), before)
  })
}

test('adopted data disks without their log disks are refused before a pod starts', async () => {
  const world = await settled()
  forget(world)
  world.remake({ storage: { log: {} } })
  world.tick()
  for (let rounds = 0; rounds < 5; rounds++) await world.reconcile()
  const degraded = world.condition('Degraded')
  equal(degraded['reason'], 'ClaimInTheWay')
  match(
    textAt(degraded, 'message') ?? '',
    /data-zk-0 holds data of an earlier cluster, and no claim holds its transaction/,
  )
  deepEqual(world.kube.all('Pod'), [])
})

for (const spec of [{}, { storage: { log: {} } }]) {
  const how = Object.keys(spec).length === 0 ? 'without' : 'with'
  test(`adopted log disks without their data disks are refused, ${how} storage.log`, async () => {
    const world = await settled({ storage: { log: {} } })
    forget(world)
    for (const claim of world.kube.all('PersistentVolumeClaim')) {
      if (claim.metadata.name.startsWith('data-')) world.kube.delete(claim)
    }
    world.remake(spec)
    world.tick()
    for (let rounds = 0; rounds < 5; rounds++) await world.reconcile()
    const degraded = world.condition('Degraded')
    equal(degraded['reason'], 'ClaimInTheWay')
    match(textAt(degraded, 'message') ?? '', /^claim log-zk-0 .* no claim holds its snapshots: see/)
    deepEqual(world.kube.all('Pod'), [])
  })
}
