/** spec.stopped, in the model. test/e2e/lifecycle/stop.test.ts has real pods. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { numberAt, textAt } from '../../api/read.ts'
import { formatTime } from '../../api/time.ts'
import { assertHealthy, SEED, settled, voters } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

async function run(world: TestWorld, passes: number, ms: number = 1000): Promise<void> {
  for (let i = 0; i < passes; i++) {
    world.tick(ms)
    await world.reconcile()
  }
}

function state(world: TestWorld, type: string): string {
  const found = world.condition(type)
  return `${textAt(found, 'status')} ${textAt(found, 'reason')}`
}

async function stop(world: TestWorld): Promise<void> {
  world.edit({ stopped: true })
  await run(world, 20)
  equal(state(world, 'Stopped'), 'True Stopped', world.log.join('\n'))
  deepEqual(world.kube.all('Pod'), [])
}

async function start(world: TestWorld): Promise<void> {
  world.edit({ stopped: false })
  ok(await world.settle(1000), world.log.join('\n'))
  assertHealthy(world)
}

function uids(world: TestWorld, ...kinds: readonly string[]): readonly string[] {
  return kinds.flatMap(kind => world.kube.all(kind).map(each => each.metadata.uid))
}

test('all pods stop without a warning, and start again with their disks and addresses', async () => {
  const world = await settled({
    observers: { membership: 'Dynamic', autoscaling: { minReplicas: 2, maxReplicas: 4 } },
    memberServices: { type: 'NodePort' },
    backup: { destination: { url: 's3://backups/zk' } },
    storage: { whenScaled: 'Delete' },
  })
  const replicas = (kind: string, name: string): unknown =>
    numberAt(world.kube.find(kind, name), 'spec', 'replicas')
  const kept = uids(world, 'PersistentVolumeClaim', 'Service')
  const events = world.kube.events.length
  await stop(world)
  await run(world, 5, 3_600_000)
  equal(replicas('Deployment', 'zk-archiver'), 0)
  equal(replicas('ZkObservers', 'zk'), 2)
  deepEqual(
    ['Ready', 'Degraded', 'QuorumAvailable', 'BackupHealthy', 'DataAtRisk'].map(type =>
      state(world, type),
    ),
    ['True Stopped', 'False Stopped', 'Unknown Stopped', 'Unknown Stopped', 'False NoDiskLost'],
  )
  match(JSON.stringify(world.kube.find('ZkObservers', 'zk')?.status), /"True","reason":"Stopped"/)
  await start(world)
  deepEqual(uids(world, 'PersistentVolumeClaim', 'Service'), kept)
  equal(replicas('Deployment', 'zk-archiver'), 1)
  equal(world.kube.all('Pod').length, 5)
  deepEqual(world.kube.events.slice(events), [])
})

test('a stop at any step of a creation, a growth or a shrinking loses nothing', {
  tags: ['slow'],
}, async () => {
  for (let passes = 0; passes < 30; passes += 6) {
    const world = new TestWorld(SEED + passes, { voters: 1, update: { minReadySeconds: 0 } })
    for (const wanted of [1, 3, 1]) {
      world.edit({ voters: wanted })
      await run(world, passes)
      await stop(world)
      await start(world)
      equal(voters(world).length, wanted)
    }
  }
})

test('the voter that joined last starts, although the start list lacks it', async () => {
  const world = await settled({ voters: 1 })
  world.edit({ voters: 3 })
  while (voters(world).length < 2) await run(world, 1)
  // Without a leader, the operator does not learn of the last reconfiguration.
  world.ensemble.isCut = true
  await stop(world)
  world.ensemble.isCut = false
  await start(world)
})

test('changes during a stop take effect after the start, one voter at a time', async () => {
  const world = await settled({ voters: 5 })
  world.issue('members')
  await stop(world)
  world.edit({ voters: 3, image: 'node:better', tls: { members: { secretName: 'members' } } })
  await run(world, 5)
  equal(state(world, 'Ready'), 'True Stopped')
  await start(world)
  deepEqual(voters(world), [1, 2, 3])
})

test('a claim that is deleted during a stop is reported, and repaired after it', async () => {
  const world = await settled()
  await stop(world)
  world.loseDisk(2)
  await run(world, 1)
  equal(world.condition('DataAtRisk')['message'], 'zk-2 lost its disk')
  await start(world)
  deepEqual(
    voters(world).toSorted((a, b) => a - b),
    [1, 2, 3],
  )
})

test('the stop waits while deleted claims would disappear with their pods', async () => {
  const world = await settled()
  for (const claim of world.kube.all('PersistentVolumeClaim')) world.kube.terminate(claim)
  world.edit({ stopped: true })
  await run(world, 10)
  equal(world.kube.all('Pod').length, 3)
  match(
    String(textAt(world.condition('Stopped'), 'message')),
    /the ensemble cannot be stopped yet: deleted claims/,
  )
  world.edit({ restartedAt: formatTime(world.kube.nowMs) })
  await run(world, 150)
  equal(state(world, 'Stopped'), 'True Stopped')
  await start(world)
})

test('whenDeleted: Retain, set during a stop, keeps the claims', async () => {
  const world = await settled({ storage: { whenDeleted: 'Delete' } })
  await stop(world)
  world.edit({ storage: { whenDeleted: 'Retain' } })
  await run(world, 6)
  world.kube.delete(world.cluster)
  await run(world, 30)
  equal(world.kube.all('PersistentVolumeClaim').length, 3)
})
