/**
 * Runs the whole operator against a model of Kubernetes and an ensemble, one story for each test.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { booleanAt, listAt, numberAt, objectAt, textAt } from '../../api/read.ts'
import { assertHealthy, SEED, settled, steps, voters } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

test('three voters are created, and clients get access last', async () => {
  const world = await settled()
  assertHealthy(world)
  deepEqual(steps(world).slice(0, 12), [
    'credentials: createCredentials',
    'certificates: writeCertificates',
    'certificates: writeCertificates',
    'foundation: apply',
    'recordDefaults: label',
    'voterSet: apply',
    ...Array<string>(3).fill('recordDefaults: annotateClaim'),
    'firstQuorum: markInitialized',
    'foundation: apply',
    'admitClients: apply',
  ])
  equal(textAt(world.kube.find('ConfigMap', 'zk-ensemble'), 'data', 'first-start-until'), '')
  deepEqual(voters(world), [1, 2, 3])
})

test('a changed configuration restarts all members one by one, the leader last', async () => {
  const world = await settled()
  const leader = world.ensemble.leader?.pod
  world.log.length = 0
  world.edit({ config: { snapCount: '5000' } })
  ok(await world.settle())
  assertHealthy(world)
  const restarts = world.log.filter(
    line => line.includes('restartPod') || line.includes('passLead'),
  )
  equal(restarts.length, 4)
  match(
    restarts[2] ?? '',
    new RegExp(`passLead transferring leadership .* before restarting ${leader}`),
  )
  match(restarts[3] ?? '', new RegExp(`restartPod restarting ${leader}`))
})

for (const clockErrorMs of [0, -3_600_000]) {
  const clock = clockErrorMs === 0 ? '' : ', even if the clock of the operator is an hour behind'
  test(`the first voter with a new template runs alone for update.canarySeconds${clock}`, {
    tags: ['slow'],
  }, async () => {
    const world = await settled({ update: { canarySeconds: 300 } })
    world.clockErrorMs = clockErrorMs
    const beginMs = world.kube.nowMs
    world.log.length = 0
    world.edit({ config: { snapCount: '5000' }, update: { canarySeconds: 300 } })
    equal(await world.settle(200), false)
    const restarts = (): readonly string[] => world.log.filter(line => line.includes('restartPod'))
    equal(restarts().length, 1)
    const summary = textAt(world.cluster, 'status', 'summary') ?? ''
    match(summary, /^only zk-\d runs the new template, for 300 s$/)
    ok(await world.settle())
    assertHealthy(world)
    equal(restarts().length, 3)
    const tookMs = world.kube.nowMs - beginMs
    ok(tookMs > 300_000 && tookMs < 400_000, `once, not twice: ${tookMs} ms`)
  })
}

test('a leader that cannot hand over is restarted nevertheless', async () => {
  const world = await settled()
  world.ensemble.handOverFails = true
  world.edit({ config: { snapCount: '5000' } })
  ok(await world.settle())
  assertHealthy(world)
})

test('settings that members re-read cause no restart', async () => {
  const world = await settled()
  world.log.length = 0
  world.edit({ logLevel: 'debug' })
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(
    steps(world).filter(step => step.includes('restartPod')),
    [],
  )
  equal(world.condition('ConfigurationApplied')['status'], 'True')
})

test('three voters become five and three again, and outdated disks are wiped', async () => {
  const world = await settled()
  world.edit({ voters: 5 })
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3, 4, 5])
  world.edit({ voters: 3 })
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3])
  const kept = world.kube.find('PersistentVolumeClaim', 'data-zk-4')
  match(kept?.metadata.annotations?.['zkcluster.dev/left-at'] ?? '', /^0x/)
  world.edit({ voters: 5 })
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3, 4, 5])
})

test('a joining member without space for snapshots gets no vote before its volume grows', async () => {
  const world = await settled()
  world.ensemble.snapshotBytes = 3 * 2 ** 30
  world.edit({ voters: 5 })
  equal(await world.settle(100), false)
  deepEqual(voters(world), [1, 2, 3])
  equal(world.kube.find('Pod', 'zk-4'), undefined, 'members join one at a time')
  const said = 'zk-3 has 5Gi left on its disk, and 2 snapshots need 6Gi'
  equal(world.condition('Degraded')['message'], `${said}: it gets no vote before its volume grows`)
  equal(world.condition('Degraded')['reason'], 'LittleRoom')
  equal(world.condition('StorageHealthy')['reason'], 'LittleRoom')
  world.edit({ voters: 5, storage: { data: { size: '16Gi' } } })
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3, 4, 5])
  equal(world.condition('StorageHealthy')['reason'], 'Healthy')
})

test('a full volume for transaction logs is reported, too', async () => {
  const world = await settled()
  world.ensemble.logFreeBytes = 100 * 2 ** 20
  ok(await world.settle())
  const said = 'zk-0 has 100Mi left for transaction logs, which need 128Mi'
  ok(JSON.stringify(world.condition('StorageHealthy')).includes(said))
})

test('nothing changes while a follower lacks transactions of the leader', async () => {
  const world = await settled()
  const leader = world.ensemble.leader?.pod ?? ''
  // The follower with the higher id. The quorum needs the other one.
  const slow = ['zk-2', 'zk-1'].find(pod => pod !== leader) ?? ''
  world.ensemble.slow = new Set([slow])
  world.log.length = 0
  world.edit({ config: { snapCount: '5000' } })
  equal(await world.settle(50), false)
  deepEqual(
    steps(world).filter(step => step.includes('restartPod')),
    [],
  )
  equal(world.condition('ScaleAllowed')['message'], `${slow} is still catching up with ${leader}`)
  world.ensemble.slow = new Set()
  ok(await world.settle())
  assertHealthy(world)
})

test('nothing changes while the leader has a reconfiguration in progress', async () => {
  const world = await settled()
  world.ensemble.isReconfiguring = true
  world.log.length = 0
  world.edit({ voters: 5, config: { snapCount: '5000' } })
  equal(await world.settle(50), false)
  deepEqual(
    steps(world).filter(step => /restartPod|reconfig|passLead/.test(step)),
    [],
  )
  match(textAt(world.condition('Ready'), 'message') ?? '', /has a reconfiguration in progress$/)
  world.ensemble.isReconfiguring = false
  ok(await world.settle())
  assertHealthy(world)
})

test('while voters leave, drains evict one at a time, and the ConfigMap lists the remaining voters', async () => {
  const world = await settled()
  world.edit({ voters: 1 })
  for (let rounds = 0; world.kube.find('PodDisruptionBudget', 'zk') !== undefined; rounds++) {
    ok(rounds < 400, world.log.join('\n'))
    world.tick()
    await world.reconcile()
  }
  deepEqual(voters(world), [1], 'the budget stays until a single voter is left')
  ok(await world.settle())
  assertHealthy(world)
  const servers = textAt(world.kube.find('ConfigMap', 'zk-discovery'), 'data', 'ZOOKEEPER_SERVERS')
  equal(servers, 'zk-0.zk-headless.apps.svc.cluster.local:2181')
  // The ConfigMap does not list a member without a vote either.
  world.ensemble.countsJoiners = false
  world.edit({ voters: 3 })
  equal(await world.settle(50), false)
  const now = textAt(world.kube.find('ConfigMap', 'zk-discovery'), 'data', 'ZOOKEEPER_SERVERS')
  equal(now, servers)
})

test('a joining member that the leader does not count as synced gets no vote', async () => {
  const world = await settled()
  world.ensemble.countsJoiners = false
  world.edit({ voters: 5 })
  equal(await world.settle(50), false)
  deepEqual(voters(world), [1, 2, 3])
  const leader = world.ensemble.leader?.pod
  equal(world.condition('Ready')['message'], `${leader} does not count zk-3 as synced yet`)
  world.ensemble.countsJoiners = true
  ok(await world.settle())
  assertHealthy(world)
})

test('claims of removed voters are deleted with policy Delete', async () => {
  const world = await settled({ voters: 5, storage: { whenScaled: 'Delete' } })
  world.edit({ voters: 3 })
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(
    world.kube.all('PersistentVolumeClaim').map(claim => claim.metadata.name),
    ['data-zk-0', 'data-zk-1', 'data-zk-2'],
  )
})

test('when one voter becomes three, two members with empty disks never outvote it', async () => {
  const world = await settled({ voters: 1 })
  world.edit({ voters: 3 })
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3])
})

test('a bad image stops only one pod, and a good one repairs it', async () => {
  const world = await settled()
  world.edit({ image: 'node:bad' })
  ok(!(await world.settle(100)))
  const broken = world.kube
    .all('Pod')
    .filter(pod => JSON.stringify(pod.status).includes('CrashLoopBackOff'))
  equal(broken.length, 1)
  const degraded = world.condition('Degraded')
  equal(degraded['status'], 'True')
  match(textAt(degraded, 'message') ?? '', /zk-\d does not become ready.*node:bad does not start/)
  world.edit({ image: 'node:better' })
  ok(await world.settle())
  assertHealthy(world)
})

test('a bad image of a new cluster is replaced by a good one', async () => {
  const world = new TestWorld(SEED, { image: 'node:bad' })
  ok(!(await world.settle(20)))
  world.edit({ image: 'node:good' })
  ok(await world.settle())
  assertHealthy(world)
})

test('the spec asks for fewer voters while the last pod is refused', async () => {
  const world = new TestWorld(SEED)
  world.kube.refusePod = name => (name === 'zk-2' ? 'a quota' : undefined)
  ok(!(await world.settle(30)))
  equal(world.condition('QuorumAvailable')['status'], 'True')
  world.edit({ voters: 1 })
  await beginsAloneAndGrows(world)
})

test('disks of a cancelled creation are used by the next, smaller one', async () => {
  for (const missing of [['zk-2'], ['zk-1', 'zk-2']]) {
    const world = new TestWorld(SEED)
    world.kube.refusePod = name => (missing.includes(name) ? 'a quota' : undefined)
    ok(!(await world.settle(30)))
    world.remake({ voters: 1 })
    await beginsAloneAndGrows(world)
  }
})

/** The only voter serves alone. Others join once their pods can be created. */
async function beginsAloneAndGrows(world: TestWorld): Promise<void> {
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
  deepEqual(voters(world), [1])
  world.kube.refusePod = () => undefined
  world.edit({ voters: 3 })
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3])
}

test('a voter that lost its disk leaves the configuration, starts empty and joins', async () => {
  const world = await settled()
  const victim = world.ensemble.leader?.id === 2 ? 1 : 2
  world.log.length = 0
  world.loseDisk(victim - 1)
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3])
  const reconfigs = steps(world).filter(step => step.includes('reconfig'))
  deepEqual(reconfigs, ['lostDisk: reconfig', 'join: reconfig'])
})

test('a good image repairs a lost disk and another voter with a bad image', async () => {
  const world = await settled({ voters: 5 })
  world.edit({ image: 'node:bad', update: { strategy: 'OnDelete' } })
  await world.settle(20)
  world.loseDisk(0)
  world.deletePod('zk-3')
  await world.settle(20)
  world.edit({ image: 'node:better' })
  await world.settle(20)
  // It runs the newest template, but does not answer while it waits for its disk.
  world.deletePod('zk-0')
  await world.settle(20)
  world.edit({ update: { strategy: 'Rolling' } })
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3, 4, 5])
})

test('with two of three disks lost, nothing is deleted, and a condition says why', async () => {
  const world = await settled()
  world.loseDisk(0)
  world.loseDisk(1)
  world.log.length = 0
  ok(!(await world.settle(50)))
  deepEqual(world.ensemble.violations, [])
  deepEqual(
    steps(world).filter(step => /restartPod|reconfig|deleteClaim/.test(step)),
    [],
  )
  equal(world.condition('QuorumAvailable')['status'], 'False')
  match(textAt(world.condition('QuorumAvailable'), 'message') ?? '', /zk-0.*3 data claims exist/)
})

test('pinned observers start and stop without a reconfiguration', async () => {
  const world = await settled({ observers: { replicas: 2 } })
  assertHealthy(world)
  equal(numberAt(world.cluster, 'status', 'observers'), 2)
  deepEqual(voters(world), [1, 2, 3])
  equal(world.ensemble.leader?.disk.config?.members.length, 3)
  world.log.length = 0
  world.edit({ observers: { replicas: 4 } })
  ok(await world.settle())
  equal(numberAt(world.cluster, 'status', 'observers'), 4)
  world.edit({ observers: null })
  ok(await world.settle())
  deepEqual(
    steps(world).filter(step => step.includes('reconfig')),
    [],
  )
})

test('the configuration lists dynamic observers, until before their pods are removed', async () => {
  const world = await settled({ observers: { replicas: 2, membership: 'Dynamic' } })
  assertHealthy(world)
  const ids = (): number[] =>
    (world.ensemble.leader?.disk.config?.members ?? [])
      .filter(each => each.role === 'observer')
      .map(each => each.id)
  deepEqual(ids(), [20, 21])
  world.edit({ observers: { replicas: 1 } })
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(ids(), [20])
})

test('a paused cluster is observed but not changed', async () => {
  const world = await settled()
  world.edit({ paused: true, voters: 5 })
  ok(!(await world.settle(20)))
  equal(numberAt(world.kube.find('StatefulSet', 'zk'), 'spec', 'replicas'), 3)
  equal(world.condition('Paused')['status'], 'True')
  assertHealthy(world)
  equal(world.condition('Ready')['reason'], 'Paused')
  const rest = { againMs: 20_000, failed: false, isSettled: true, hasMore: false }
  deepEqual(await world.reconcile(), rest, 'other clusters go first, however many are paused')
  world.deletePod('zk-1')
  world.kube.refusePod = () => 'not now'
  await world.settle(5)
  equal(world.condition('Ready')['status'], 'False', 'the status claims no more than is known')
  world.kube.refusePod = () => undefined
  world.edit({ paused: false })
  ok(await world.settle())
  equal(voters(world).length, 5)
})

test('a lost status is written again, and lets no member start with an empty disk', async () => {
  const world = await settled()
  world.cluster.status = {}
  world.log.length = 0
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(
    steps(world).filter(step => step !== 'settled: settled'),
    [],
  )
  equal(objectAt(world.cluster, 'status')['initialized'], true)
})

test('a cluster recreated over its claims continues with its data', async () => {
  const world = await settled({ voters: 5 })
  const written = world.ensemble.acknowledged
  world.remake({ voters: 3 })
  world.log.length = 0
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
  ok(world.ensemble.acknowledged > written)
  deepEqual(voters(world), [1, 2, 3])
  equal(steps(world).includes('firstQuorum: markInitialized'), false)
})

test('recreating a cluster over its claims causes no warnings', async () => {
  const world = await settled()
  world.kube.events.length = 0
  world.remake({})
  ok(await world.settle())
  world.replace({})
  await world.reconcile()
  equal(world.condition('Ready')['reason'], 'ObjectDeleting')
  ok(await world.settle())
  deepEqual(
    world.kube.events.filter(event => event.type === 'Warning'),
    [],
  )
})

test('an ephemeral cluster starts empty beside kept claims, and does not touch them', async () => {
  const world = await settled()
  const claims = (): string => JSON.stringify(world.kube.all('PersistentVolumeClaim'))
  const before = claims()
  world.ensemble.acknowledged = 0n
  world.remake({ voters: 1, storage: { ephemeral: true, whenScaled: 'Delete' } })
  ok(await world.settle(), world.log.join('\n'))
  equal(claims(), before)
})

test('a cluster with whenDeleted: Delete can be recreated at once', {
  tags: ['slow'],
}, async () => {
  const spec = { storage: { whenDeleted: 'Delete' } }
  for (let seed = 1; seed <= 20; seed++) {
    const world = await settled(spec, seed)
    world.ensemble.acknowledged = 0n
    world.replace(spec)
    ok(await world.settle(), `seed ${seed}: ${world.log.join('\n')}`)
    deepEqual(voters(world), [1, 2, 3])
  }
})

test('a ZkCluster that is replaced while the operator observes it starts a new ensemble', async () => {
  const world = await settled()
  world.deletePod('zk-1')
  world.tick()
  world.kube.onCall = (_when, what) => {
    if (what !== 'status ZkCluster') return
    world.kube.onCall = () => {}
    world.begin({})
  }
  await world.reconcile()
  equal(booleanAt(world.cluster, 'status', 'initialized'), false)
  ok(await world.settle(), world.log.join('\n'))
  equal(voters(world).length, 3)
})

test('ephemeral voters restart one by one, and a single voter starts empty', async () => {
  const world = await settled({ storage: { ephemeral: true } })
  world.edit({ config: { snapCount: '5000' } })
  ok(await world.settle())
  assertHealthy(world)
  const single = await settled({ voters: 1, storage: { ephemeral: true } })
  single.ensemble.acknowledged = 0n
  single.deletePod('zk-0')
  ok(await single.settle(), single.log.join('\n'))
  equal(voters(single).length, 1)
})

test('a pool without a cluster reports that', async () => {
  const world = await settled()
  const pool = world.kube.create({
    apiVersion: 'zkcluster.dev/v1alpha1',
    kind: 'ZkObservers',
    metadata: { name: 'lonely', namespace: 'apps' },
    spec: { cluster: 'zk', replicas: 1 },
  })
  world.kube.delete(world.cluster)
  await world.reconcile()
  deepEqual(world.gone, ['zk'])
  const [condition] = listAt(pool, 'status', 'conditions')
  equal(textAt(condition, 'reason'), 'ClusterNotFound')
})

for (const hours of [-1, 1]) {
  test(`the operator's clock is wrong by ${hours} h: an ensemble is created and restarted`, async () => {
    const world = new TestWorld(SEED)
    world.clockErrorMs = hours * 3_600_000
    ok(await world.settle())
    assertHealthy(world)
    world.edit({ config: { snapCount: '5000' } })
    ok(await world.settle())
    assertHealthy(world)
    world.edit({ voters: 5 })
    ok(await world.settle())
    assertHealthy(world)
  })
}
