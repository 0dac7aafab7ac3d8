/** A new ensemble starts from a snapshot of another disk. No later voter does. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { textAt } from '../../api/read.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const SEEDS = 20
const RESTORED: JsonObject = { storage: { data: { restoreFrom: 'nightly' } } }

/**
 * A world with a snapshot of a voter, and the last write that clients had seen
 * acknowledged by then.
 */
async function withSnapshot(seed: number): Promise<readonly [TestWorld, bigint]> {
  const world = new TestWorld(seed)
  ok(await world.settle(), world.log.join('\n'))
  const leader = world.ensemble.leader?.pod ?? ''
  const told = world.ensemble.acknowledged
  world.snapshot('nightly', Number(leader.slice(leader.lastIndexOf('-') + 1)))
  for (let i = 0; i < 20; i++) world.tick()
  ok(world.ensemble.acknowledged > told, 'the old ensemble continues')
  world.log.length = 0
  return [world, told]
}

function sources(world: TestWorld): (string | undefined)[] {
  const claims = world.kube.all('PersistentVolumeClaim')
  return claims.map(claim => textAt(claim, 'spec', 'dataSource', 'name'))
}

test('a restored ensemble has all writes acknowledged before the snapshot, whenever the operator crashes', {
  tags: ['slow'],
}, async () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const [world, told] = await withSnapshot(seed)
    // The model complains about a leader with fewer transactions than this.
    world.ensemble.acknowledged = told
    world.begin(RESTORED)
    for (let i = 0; i < 30; i++) {
      world.crashIn = world.random.int(4)
      world.tick()
      await world.reconcile()
    }
    world.crashIn = undefined
    ok(await world.settle(), `seed ${seed}: ${world.log.join('\n')}`)
    deepEqual(world.ensemble.violations, [], `seed ${seed}`)
    equal(world.ensemble.leader?.disk.config?.members.length, 3)
    deepEqual(sources(world), ['nightly', undefined, undefined])
    const [first, ...others] = world.kube.all('PersistentVolumeClaim')
    for (const { metadata } of others) deepEqual(metadata.labels, first?.metadata.labels)
  }
})

test('a disk that is lost after the restore starts empty, and its member joins', async () => {
  const [world, told] = await withSnapshot(1)
  world.ensemble.acknowledged = told
  world.begin(RESTORED)
  ok(await world.settle(), world.log.join('\n'))
  world.loseDisk(0)
  ok(await world.settle(), world.log.join('\n'))
  deepEqual(world.ensemble.violations, [])
  deepEqual(sources(world), [undefined, undefined, undefined])
})

test('a disk that is lost before clients were admitted does not cause an empty start', async () => {
  const [world] = await withSnapshot(1)
  world.begin(RESTORED)
  while (world.ensemble.processes.size === 0) {
    world.tick()
    await world.reconcile()
  }
  world.loseDisk(0)
  equal(await world.settle(100), false)
  equal(world.ensemble.leader, undefined)
  equal(world.kube.find('Service', 'zk'), undefined)
})

test('a claim for the snapshot is deleted before it got a volume: a condition names the way out', async () => {
  const [world, told] = await withSnapshot(1)
  world.ensemble.acknowledged = told
  world.kube.volumes.binds = false
  world.begin(RESTORED)
  await world.settle(10)
  const claim = world.kube.find('PersistentVolumeClaim', 'data-zk-0')
  ok(claim !== undefined)
  world.kube.delete(claim)
  world.kube.volumes.binds = true
  equal(await world.settle(50), false)
  equal(world.condition('Degraded')['reason'], 'ClaimInTheWay')
  match(
    textAt(world.condition('Degraded'), 'message') ?? '',
    /^claim data-zk-0 does not come from the snapshot nightly, .*: delete the ZkCluster and its/,
  )
  world.begin(RESTORED)
  ok(await world.settle(), world.log.join('\n'))
  deepEqual(world.ensemble.violations, [])
  deepEqual(sources(world), ['nightly', undefined, undefined])
})

test('nothing is restored over the disks of an earlier cluster, unless they came from this snapshot', async () => {
  const [world] = await withSnapshot(1)
  world.remake(RESTORED)
  await world.settle(10)
  equal(world.condition('Degraded')['reason'], 'ClaimInTheWay')
  match(
    textAt(world.condition('Ready'), 'message') ?? '',
    /claim data-zk-0 holds the data of an earlier/,
  )
  deepEqual(sources(world), [undefined, undefined, undefined])
  world.edit({ storage: { data: { restoreFrom: null } } })
  ok(await world.settle(), world.log.join('\n'))
  deepEqual(world.ensemble.violations, [])

  world.begin(RESTORED)
  world.ensemble.acknowledged = 0n
  ok(await world.settle(), world.log.join('\n'))
  const written = world.ensemble.acknowledged
  world.remake(RESTORED)
  ok(await world.settle(), world.log.join('\n'))
  ok(world.ensemble.acknowledged > written)
  deepEqual(world.ensemble.violations, [])
})
