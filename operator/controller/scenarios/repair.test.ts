/** Broken voters while the spec changes: which pods are replaced, and which are left alone. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { assertHealthy, settled } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'

const EPHEMERAL: JsonObject = { storage: { ephemeral: true } }

async function reconcile(world: TestWorld, times: number): Promise<void> {
  for (let i = 0; i < times; i++) {
    world.tick()
    await world.reconcile()
  }
}

/** Uids of the pods of voters, by name. */
function pods(world: TestWorld): Map<string, string> {
  return new Map(world.kube.all('Pod').map(({ metadata }) => [metadata.name, metadata.uid]))
}

test('pods of a new template are refused: voters without a quorum are not restarted', async () => {
  const world = await settled(EPHEMERAL)
  world.kube.refusePod = () => 'no PriorityClass with name nosuch was found'
  world.edit({ config: { snapCount: '5000' } })
  await reconcile(world, 60)
  const left = pods(world)
  equal(left.size, 2, 'the rolling restart has deleted one pod')
  const { leader } = world.ensemble
  ok(leader !== undefined)
  // The leader's container stops, and restarts after 8 s.
  world.ensemble.stop(leader.podUid)
  await reconcile(world, 8)
  world.ensemble.start(leader)
  await reconcile(world, 20)
  deepEqual(pods(world), left)
  world.kube.refusePod = () => undefined
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
})

for (const [disks, spec] of [
  ['claims', {}],
  ['ephemeral disks', EPHEMERAL],
] as const) {
  test(`voters with ${disks} are not restarted after a short network partition`, async () => {
    const world = await settled({ ...spec, update: { canarySeconds: 3600 } })
    world.edit({ config: { snapCount: '5000' } })
    await reconcile(world, 60)
    const before = pods(world)
    world.ensemble.isCut = true
    await reconcile(world, 12)
    world.ensemble.isCut = false
    await reconcile(world, 20)
    deepEqual(pods(world), before)
    assertHealthyButCanary(world)
  })
}

test('an ephemeral voter whose container is down is replaced only while others serve', async () => {
  const world = await settled({ ...EPHEMERAL, update: { canarySeconds: 3600 } })
  world.edit({ config: { snapCount: '5000' } })
  await reconcile(world, 60)
  const before = pods(world)
  const processes = [...world.ensemble.processes.values()].filter(each => each.pod !== 'zk-0')
  for (const { podUid } of processes) world.ensemble.stop(podUid)
  await reconcile(world, 8)
  for (const process of processes) world.ensemble.start(process)
  await reconcile(world, 20)
  deepEqual(pods(world), before)
  assertHealthyButCanary(world)
})

test('a new voter that cannot connect to other members is replaced soon after the spec was corrected', async () => {
  const world = await settled()
  const before = pods(world)
  const update = { canarySeconds: 3600 }
  world.edit({ config: { snapCount: '5000' }, update })
  await reconcile(world, 60)
  const [deaf] = [...pods(world)].find(([name, uid]) => before.get(name) !== uid) ?? []
  const process = [...world.ensemble.processes.values()].find(each => each.pod === deaf)
  ok(process !== undefined)
  // As if its certificate were invalid.
  world.ensemble.start({ ...process, links: { opensTls: true, accepts: 'tls' } })
  await reconcile(world, 5)
  world.edit({ config: { snapCount: '6000' }, update: { canarySeconds: 0 } })
  ok(await world.settle(150), world.log.join('\n'))
  equal(world.condition('Ready')['status'], 'True')
})

function assertHealthyButCanary(world: TestWorld): void {
  deepEqual(world.ensemble.violations, [])
  equal(world.condition('Ready')['reason'], 'Canary')
}

test('a condition quotes why a member with the wrong disk stays out', async () => {
  const world = await settled()
  equal(world.condition('DataAtRisk')['reason'], 'NoDiskLost')
  world.ensemble.refusals = new Map([['zk-1', 'the data here is of another ensemble']])
  await world.reconcile()
  const { status, reason, message } = world.condition('DataAtRisk')
  deepEqual([status, reason], ['True', 'WrongDisk'])
  equal(message, 'zk-1 stays out: the data here is of another ensemble')
})

test('deleted claims of running voters are reported, and a restart replaces them', async () => {
  const world = await settled()
  const claims = world.kube.all('PersistentVolumeClaim')
  for (const claim of claims) world.kube.terminate(claim)
  await world.reconcile()
  const told = world.condition('DataAtRisk')
  equal(told['reason'], 'ClaimDeleting')
  const claimsGone =
    'deleted claims disappear when their voters stop: data-zk-0, data-zk-1 and data-zk-2'
  equal(told['message'], claimsGone)
  equal(
    world.cluster.status?.['summary'],
    `${claimsGone}; "kubectl -n apps rollout restart statefulset/zk" gives one voter after the other ` +
      'a new disk with all data',
  )
  deepEqual(
    ['Ready', 'Degraded'].map(type => world.condition(type)['status']),
    ['False', 'True'],
  )
  world.edit({ config: { snapCount: '5000' } })
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
  equal(world.condition('DataAtRisk')['status'], 'False')
  const old = new Set(claims.map(claim => claim.metadata.uid))
  const now = world.kube.all('PersistentVolumeClaim')
  deepEqual([now.length, now.some(claim => old.has(claim.metadata.uid))], [3, false])
})

test('a deleted claim that never got a volume puts no data at risk', async () => {
  const world = await settled()
  world.kube.volumes.binds = false
  world.edit({ voters: 5 })
  await reconcile(world, 20)
  const claim = world.kube.find('PersistentVolumeClaim', 'data-zk-3')
  ok(claim !== undefined)
  world.kube.terminate(claim)
  await reconcile(world, 5)
  equal(world.condition('DataAtRisk')['status'], 'False')
  world.kube.delete(claim)
  world.kube.volumes.binds = true
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
})
