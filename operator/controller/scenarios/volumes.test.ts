/** Stories about claims and their sizes. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { listAt, textAt } from '../../api/read.ts'
import { assertHealthy, SEED, settled, steps, voters } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

test('claims grow one at a time, and the StatefulSet is recreated around its pods', async () => {
  const world = await settled()
  const pods = world.kube.all('Pod').map(pod => pod.metadata.uid)
  world.edit({ storage: { data: { size: '9Gi' } } })
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(
    world.kube.all('Pod').map(pod => pod.metadata.uid),
    pods,
  )
  const set = world.kube.find('StatefulSet', 'zk')
  const [template] = listAt(set, 'spec', 'volumeClaimTemplates')
  equal(textAt(template, 'spec', 'resources', 'requests', 'storage'), '9Gi')
  for (const claim of world.kube.all('PersistentVolumeClaim')) {
    equal(textAt(claim, 'spec', 'resources', 'requests', 'storage'), '9Gi')
  }
})

for (const [how, growthMs, restarts] of [
  ['the driver grows mounted file systems: no pod is restarted', 30_000, 0],
  ['the driver does not: members restart one by one', Number.POSITIVE_INFINITY, 3],
] as const) {
  test(`claims grow: ${how}`, async () => {
    const world = await settled()
    const pods = new Set(world.kube.all('Pod').map(pod => pod.metadata.uid))
    world.kube.volumes.growthMs = growthMs
    world.edit({ storage: { data: { size: '9Gi' } } })
    ok(await world.settle(1000), world.log.join('\n'))
    assertHealthy(world)
    const fresh = world.kube.all('Pod').filter(pod => !pods.has(pod.metadata.uid))
    equal(fresh.length, restarts)
    for (const claim of world.kube.all('PersistentVolumeClaim')) {
      equal(textAt(claim, 'status', 'capacity', 'storage'), '9Gi')
    }
  })
}

for (const [how, growthMs] of [
  ['in place', 10_000],
  ['with another pod', Number.POSITIVE_INFINITY],
] as const) {
  test(`a voter with a full disk is down: its claim grows first, ${how}`, async () => {
    const world = await settled()
    const full = world.kube.find('Pod', 'zk-1')
    ok(full !== undefined)
    world.kube.volumes.growthMs = growthMs
    world.ensemble.stop(full.metadata.uid)
    world.tick()
    world.log.length = 0
    world.edit({ storage: { data: { size: '9Gi' } } })
    const size = (): string | undefined =>
      textAt(world.kube.find('PersistentVolumeClaim', 'data-zk-1'), 'status', 'capacity', 'storage')
    for (let rounds = 0; size() !== '9Gi'; rounds++) {
      ok(rounds < 400, world.log.join('\n'))
      world.tick()
      await world.reconcile()
    }
    equal(steps(world)[0], 'growClaims: growClaim')
    match(world.log[0] ?? '', /expanding PVC data-zk-1 from 8Gi to 9Gi/)
    // The model does not restart members on its own.
    if (growthMs < 60_000) world.deletePod('zk-1')
    ok(await world.settle(1000), world.log.join('\n'))
    assertHealthy(world)
  })
}

test('the storage class forbids growth: other changes continue, and the size can be reverted', async () => {
  const spec = { observers: { replicas: 1 } }
  const world = await settled(spec)
  world.kube.volumes.allowsGrowth = false
  world.edit({ storage: { data: { size: '9Gi' } } })
  ok(await world.settle(50), world.log.join('\n'))
  world.loseDisk(1)
  world.edit({ config: { snapCount: '5000' } })
  world.log.length = 0
  ok(await world.settle(200), world.log.join('\n'))
  deepEqual(world.ensemble.violations, [])
  deepEqual(voters(world), [1, 2, 3])
  ok(steps(world).includes('lostDisk: reconfig') && steps(world).includes('roll: restartPod'))
  equal(world.condition('ConfigurationApplied')['status'], 'True')
  const degraded = world.condition('Degraded')
  equal(degraded['reason'], 'KubernetesForbidden')
  equal(world.condition('StorageHealthy')['reason'], 'TooSmall')
  match(textAt(degraded, 'message') ?? '', /^expanding PVC data-zk-0 .*: the storageclass .* must/)
  const pods = world.kube.all('Pod').map(pod => pod.metadata.uid)
  world.edit({ storage: { data: { size: '8Gi' } } })
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
  deepEqual(
    world.kube.all('Pod').map(pod => pod.metadata.uid),
    pods,
  )
})

const HOUR_S = 3600

/** Lets time pass while the operator keeps reconciling. */
async function watch(world: TestWorld, seconds: number, pace: number = 2): Promise<void> {
  for (let passed = 0; passed < seconds; passed += pace) {
    world.tick(pace * 1000)
    await world.reconcile()
  }
}

function requests(world: TestWorld): readonly string[] {
  return world.kube
    .all('PersistentVolumeClaim')
    .map(claim => textAt(claim, 'spec', 'resources', 'requests', 'storage') ?? '')
}

for (const triesAgainMs of [30_000, 300_000, Number.POSITIVE_INFINITY]) {
  const pace = `asked again after ${triesAgainMs / 1000} s`
  test(`the driver, ${pace}, grows no file system: one restart, then a condition quotes its error`, async () => {
    await refuseGrowth(triesAgainMs)
  })
}

async function refuseGrowth(triesAgainMs: number): Promise<void> {
  const world = await settled()
  world.kube.volumes.triesAgainMs = triesAgainMs
  const words = 'rpc error: code = FailedPrecondition desc = the volume is in use'
  world.kube.volumes.nodeError = words
  world.log.length = 0
  world.edit({ storage: { data: { size: '9Gi' } } })
  await watch(world, HOUR_S, 10)
  equal(steps(world).filter(step => step.endsWith('restartPod')).length, 1)
  for (const type of ['Degraded', 'StorageHealthy', 'Ready']) {
    const condition = world.condition(type)
    equal(condition['reason'], 'VolumeNotGrown', type)
    ok(textAt(condition, 'message')?.includes(words), type)
  }
  // Another size counts as another resize.
  world.log.length = 0
  world.edit({ storage: { data: { size: '10Gi' } } })
  await watch(world, HOUR_S, 10)
  equal(steps(world).filter(step => step.endsWith('restartPod')).length, 1)
  deepEqual(world.ensemble.violations, [])
}

for (const code of ['InvalidArgument', 'OutOfRange', 'NotFound', 'Internal']) {
  test(`the driver refuses with ${code}, and no pod could start: no voter is restarted`, async () => {
    const world = await settled()
    const words = `rpc error: code = ${code} desc = resize2fs failed`
    world.kube.volumes.nodeError = words
    world.log.length = 0
    world.edit({ storage: { data: { size: '9Gi' } } })
    await watch(world, 600, 10)
    equal(steps(world).filter(step => step.endsWith('restartPod')).length, 0)
    equal(world.condition('Degraded')['reason'], 'VolumeNotGrown')
    world.edit({ config: { snapCount: '5000' } })
    await watch(world, 600, 10)
    equal(world.condition('FaultTolerant')['status'], 'True')
    const degraded = textAt(world.condition('Degraded'), 'message') ?? ''
    ok(degraded.includes(`zk-0 could not start again: claim data-zk-0 does not grow: ${words}`))
    // The volume behind the claim has grown, so a smaller size changes nothing for the next pod.
    world.edit({ config: null, storage: { data: { size: '8Gi' } } })
    await watch(world, 600, 10)
    const after = textAt(world.condition('Degraded'), 'message') ?? ''
    ok(after.endsWith(`${words}; until it grows, no new pod can mount it`), after)
    equal(world.condition('StorageHealthy')['reason'], 'VolumeNotGrown')
    world.kube.volumes.nodeError = undefined
    ok(await world.settle(), world.log.slice(-10).join('\n'))
    assertHealthy(world)
  })
}

for (const isFinal of [true, false]) {
  const how = isFinal ? 'says so in the claim' : 'goes on trying, and says so in events'
  test(`full storage delays no other change: the driver ${how}`, async () => {
    await fillPool(isFinal)
  })
}

async function fillPool(isFinal: boolean): Promise<void> {
  const world = await settled()
  world.kube.volumes.isPoolErrorFinal = isFinal
  const words = 'rpc error: code = OutOfRange desc = the pool is full'
  world.kube.volumes.poolError = words
  world.edit({ storage: { data: { size: '900Gi' } } })
  await watch(world, 60)
  const message = textAt(world.condition('Degraded'), 'message') ?? ''
  match(message, /data-zk-0 does not grow to 900Gi: .*full/)
  const before = new Set(world.kube.all('Pod').map(pod => pod.metadata.uid))
  world.edit({ config: { snapCount: '5000' }, voters: 5 })
  await watch(world, 600)
  equal(world.condition('ConfigurationApplied')['status'], 'True', world.log.join('\n'))
  equal(world.kube.all('Pod').filter(pod => before.has(pod.metadata.uid)).length, 0)
  deepEqual(voters(world), [1, 2, 3, 4, 5])
  equal(world.condition('Degraded')['reason'], 'VolumeNotGrown')
  // Kubernetes lets a claim request slightly more than its capacity, but not less.
  world.edit({ storage: { data: { size: '8Gi' } } })
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  assertHealthy(world)
  deepEqual(requests(world), ['8193Mi', '8Gi', '8Gi', '8Gi', '8Gi'])
  equal(world.condition('StorageHealthy')['status'], 'True')
  // A smaller resize than the first works like any other.
  world.kube.volumes.poolError = undefined
  world.edit({ storage: { data: { size: '9Gi' } } })
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  assertHealthy(world)
  deepEqual(new Set(requests(world)), new Set(['9Gi']))
}

test('claims that grow one after another each have their own deadline', async () => {
  const world = await settled({ update: { progressDeadlineSeconds: 60 } })
  world.kube.volumes.growthMs = 40_000
  world.edit({ storage: { data: { size: '9Gi' } } })
  for (let seconds = 0; seconds < 180; seconds++) {
    await watch(world, 1, 1)
    equal(world.condition('Degraded')['status'], 'False', `after ${seconds} s`)
  }
  assertHealthy(world)
  deepEqual(requests(world), ['9Gi', '9Gi', '9Gi'])
})

test('a size can be withdrawn while a claim grows, however the spec wrote it', async () => {
  const world = await settled()
  world.kube.volumes.growthMs = 60_000
  world.edit({ storage: { data: { size: '10240Mi' } } })
  await watch(world, 10)
  deepEqual(requests(world), ['10Gi', '8Gi', '8Gi'])
  world.edit({ storage: { data: { size: '8Gi' } } })
  await watch(world, 10)
  deepEqual(requests(world), ['8193Mi', '8Gi', '8Gi'])
})

test('a size that a user requested on the claim itself stays', async () => {
  const world = await settled()
  world.kube.volumes.growthMs = 60_000
  const claim = world.kube.find('PersistentVolumeClaim', 'data-zk-1')
  ok(claim !== undefined)
  world.kube.editSpec(claim, { resources: { requests: { storage: '20Gi' } } })
  await watch(world, 120)
  assertHealthy(world)
  deepEqual(requests(world), ['8Gi', '20Gi', '8Gi'])
  equal(textAt(claim, 'status', 'capacity', 'storage'), '20Gi')
})

test('more voters and larger volumes at once: a claim without a volume is left alone', async () => {
  const world = await settled()
  world.kube.volumes.binds = false
  world.log.length = 0
  world.edit({ voters: 5, storage: { data: { size: '9Gi' } } })
  await watch(world, 120)
  equal(world.condition('Degraded')['status'], 'False', world.log.join('\n'))
  world.kube.volumes.binds = true
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  assertHealthy(world)
  deepEqual(new Set(requests(world)), new Set(['9Gi']))
  deepEqual(
    world.log.filter(line => line.includes('FAILED')),
    [],
  )
})

test('omitting the size changes no existing volume', async () => {
  const storage = { data: { size: '2Gi' }, log: { size: '1Gi' } }
  const world = await settled({ storage })
  const sizes = ['1Gi', '1Gi', '1Gi', '2Gi', '2Gi', '2Gi']
  deepEqual(requests(world).toSorted(), sizes)
  world.log.length = 0
  world.edit({ storage: { data: { size: null }, log: { size: null } } })
  await watch(world, 60)
  assertHealthy(world)
  deepEqual(requests(world).toSorted(), sizes)
  // Also if the cluster is recreated over its disks.
  world.remake({ storage: { log: {} } })
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  assertHealthy(world)
  deepEqual(requests(world).toSorted(), sizes)
  deepEqual(
    world.log.filter(line => line.includes('grow')),
    [],
  )
})

test('a disk is lost while the StatefulSet is recreated: the number of voters stays', async () => {
  const world = await settled()
  world.edit({ storage: { data: { size: '9Gi' } } })
  for (let rounds = 0; world.kube.find('StatefulSet', 'zk') !== undefined; rounds++) {
    ok(rounds < 500, 'claims grow, then the StatefulSet is recreated')
    world.tick(1000)
    await world.reconcile()
  }
  world.loseDisk(2)
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3])
})

test('claims that never got a volume are recreated', async () => {
  const world = new TestWorld(SEED)
  for (const ordinal of [0, 1]) {
    const labels = { 'zkcluster.dev/cluster': 'zk' }
    const metadata = { name: `data-zk-${ordinal}`, namespace: 'apps', labels }
    const spec = { storageClassName: 'misspelt' }
    world.kube.create({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec })
  }
  // No time passes, because the model binds claims at once.
  for (let i = 0; i < 8; i++) await world.reconcile()
  deepEqual(steps(world), [
    'credentials: createCredentials',
    'certificates: writeCertificates',
    'certificates: writeCertificates',
    'deleteUnboundClaims: deleteClaim',
    'deleteUnboundClaims: deleteClaim',
    'foundation: apply',
    'recordDefaults: label',
    'voterSet: apply',
  ])
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
  const claim = world.kube.find('PersistentVolumeClaim', 'data-zk-0')
  equal(claim?.spec?.['storageClassName'], undefined)
})
