/** Held drains and restarts: what they protect, what the status says, and how they end. */
import { deepEqual, doesNotMatch, equal, match, notEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { textAt } from '../../api/read.ts'
import { formatTime } from '../../api/time.ts'
import { Annotation } from '../../desired/labels.ts'
import { Platform } from '../testing/platform.ts'
import { evicts, SEED, settled } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

/** Long enough for the members to notice a fault, and for the fault to count as lasting. */
const LASTING_SECONDS = 120

const uids = ({ voters }: Platform): string[] => voters.map(pod => pod.metadata.uid)
const evictable = (platform: Platform): string[] =>
  platform.roles.filter(pod => platform.mayEvict(pod))

function failDns({ world: { ensemble } }: Platform): void {
  ensemble.faults.blocks = () => true
  ensemble.faults.linkFailure = { kind: 'unresolved', text: 'the name cannot be resolved' }
}

function spoilKey({ world: { ensemble } }: Platform): void {
  ensemble.faults.cannotStart = () => true
  ensemble.faults.startFailure = { kind: 'tls', text: "the key doesn't match the certificate" }
}

async function withFault(plant: (platform: Platform) => void, spec: JsonObject = {}) {
  const platform = await Platform.start(spec)
  plant(platform)
  await platform.run(LASTING_SECONDS)
  return platform
}

function separateFollowers({ world, roles: [leader] }: Platform): void {
  world.ensemble.faults.blocks = (from, to) => from.pod !== leader && to.pod !== leader
}

const fillFollower = (platform: Platform): void => platform.fill(platform.roles[2]!)

test('a held budget protects each follower when the other fails while the operator is away', async () => {
  for (const failing of [1, 2]) {
    const platform = await withFault(separateFollowers)
    const { world, roles } = platform
    platform.drain(platform.nodeOf(roles[3 - failing]!))
    platform.draining = undefined
    await platform.run(30)
    const move = platform.command(`delete pod ${roles[3 - failing]}`)
    ok(move !== undefined, platform.message('Degraded'))
    platform.isOperatorAway = true
    world.ensemble.faults.cannotStart = () => true
    world.deletePod(roles[failing]!)
    await platform.run(60)
    deepEqual(evictable(platform), [])
    ok(!platform.administrator.run(move), 'the printed command has become unsafe, and refuses')
    ok(world.ensemble.canCommit)
  }
})

for (const [what, plant, cause] of [
  ['a wrong key', spoilKey, 'zk-0, zk-1 and zk-2 would not start again (TLS)'],
  ['a failure of DNS', failDns, 'new connections between the voters fail (DNS)'],
] as const) {
  test(`${what} holds all drains, and both the ZkCluster and the budget say why`, async () => {
    const platform = await withFault(plant)
    deepEqual(evictable(platform), [])
    deepEqual(
      [platform.state('Ready'), platform.state('Degraded')],
      ['True Settled', 'True UnsafeToStop'],
    )
    equal(platform.summary, `drains are held, because ${cause}`)
    ok(platform.budget?.metadata.annotations?.[Annotation.drainsHeld]?.includes(cause))
    const events = platform.world.kube.events.filter(
      ({ about }) => about.kind === 'PodDisruptionBudget',
    )
    deepEqual(
      events.map(({ reason, message }) => [reason, message.includes(cause)]),
      [['DrainsHeld', true]],
    )
    platform.drain(platform.nodeOf(platform.roles[1]!))
    await platform.run(60)
    equal(platform.command('delete pod'), undefined, 'no voter would come back')
  })
}

test('an expired certificate appears once in each message', async () => {
  const platform = await withFault(({ world }) => {
    world.ensemble.faults.blocks = () => true
    world.ensemble.faults.linkFailure = {
      kind: 'tls',
      text: 'the certificate of member 2 has expired',
    }
    world.edit({ restartedAt: '2027-01-01T00:00:00Z' })
  })
  for (const type of ['Ready', 'Degraded', 'FaultTolerant']) {
    deepEqual(
      platform.message(type).match(/certificate of \S+ has expired/g),
      ['certificate of zk-1 has expired'],
      type,
    )
  }
})

for (const isHeard of [true, false]) {
  test(`a firewalled leader is named, and the status leads back to three voters (it answers the operator: ${isHeard})`, async () => {
    const platform = await Platform.start()
    const { world, administrator } = platform
    const [leader = '', follower = ''] = platform.roles
    const node = platform.nodeOf(leader)
    platform.firewall(node)
    platform.drain(platform.nodeOf(follower))
    if (!isHeard) world.ensemble.unanswering.add(leader)
    for (const seconds of [LASTING_SECONDS, 900]) {
      await platform.run(seconds)
      equal(platform.state('Degraded'), 'True UnsafeToStop')
      ok(
        platform.summary.startsWith(`drains are held, because new connections with ${leader} fail`),
      )
      match(platform.message('Degraded'), new RegExp(`${leader} is the likely cause.* ${node}`))
    }
    const [command = '', ...more] = administrator.advice
    deepEqual(more, [], 'the override would release nothing')
    ok(administrator.run(command))
    world.ensemble.unanswering.clear()
    await platform.untilWell()
    equal(world.ensemble.margin()?.synced.length, 3)
    notEqual(platform.nodeOf(leader), node)
    ok(!administrator.run(command), 'a second run leaves the new pod alone')
    deepEqual(world.ensemble.violations, [])
  })
}

test("a follower that was drained onto the firewalled leader's node moves first", async () => {
  const platform = await Platform.start()
  const { world, administrator } = platform
  const [leader = '', follower = ''] = platform.roles
  const node = platform.nodeOf(leader)
  world.ensemble.faults.blocks = (...ends) => ends.some(({ pod }) => platform.nodeOf(pod) === node)
  for (const { metadata } of world.kube.all('Node')) {
    if (metadata.name !== node) platform.drain(metadata.name)
  }
  platform.draining = platform.nodeOf(follower)
  await platform.run(LASTING_SECONDS)
  equal(platform.nodeOf(follower), node)
  world.nodes.uncordon()
  for (const pod of [follower, leader]) {
    await platform.until(
      `advice for ${pod}`,
      () => platform.command(`delete pod ${pod}`) !== undefined,
      90,
    )
    equal(platform.state('Degraded'), 'True UnsafeToStop')
    ok(world.ensemble.canCommit)
    ok(administrator.run(platform.command('delete pod') ?? 'none'))
  }
  await platform.untilWell()
})

test("the network isn't blamed while DNS catches up with a voter that has waited for its volume", async () => {
  const platform = await Platform.start()
  const { world } = platform
  const [, follower = ''] = platform.roles
  world.kube.volumes.canMount = () => false
  world.deletePod(follower)
  await platform.run(30)
  // The kubelet reports a pod as unready as soon as it has a node.
  const unready = {
    type: 'Ready',
    status: 'False',
    lastTransitionTime: formatTime(world.kube.nowMs),
  }
  world.kube.setStatus(world.kube.find('Pod', follower)!, {
    phase: 'Pending',
    conditions: [unready],
  })
  await platform.run(LASTING_SECONDS)
  world.ensemble.faults.blocks = (...ends) => ends.some(({ pod }) => pod === follower)
  world.kube.volumes.canMount = () => true
  await platform.until('the voter runs', () => world.ensemble.processes.size === 3)
  const isBlamed = (): boolean => /new connections/.test(platform.message('Ready'))
  ok(!(await platform.run(30, isBlamed)), platform.message('Ready'))
  await platform.until('a lasting failure is reported', isBlamed, 30)
})

test('no voter is blamed if DNS is down and one of them has restarted', async () => {
  const platform = await withFault(failDns)
  platform.world.deletePod(platform.roles[1]!)
  await platform.run(LASTING_SECONDS)
  match(platform.summary, /^drains are held, because new connections between the voters fail/)
  equal(platform.command('delete pod'), undefined)
})

test('a firewalled leader stays if it has the last copy', async () => {
  const platform = await Platform.start()
  const [leader = '', follower = ''] = platform.roles
  platform.firewall(platform.nodeOf(leader))
  platform.world.deletePod(follower)
  platform.world.deleteClaim(Number(leader.slice(3)))
  await platform.run(LASTING_SECONDS)
  deepEqual([platform.command('delete pod'), evictable(platform)], [undefined, []])
})

test("the printed command lets the drain of a sick voter's node finish", async () => {
  const platform = await withFault(fillFollower)
  const [, healthy = '', sick = ''] = platform.roles
  platform.drain(platform.nodeOf(healthy))
  await platform.run(30)
  equal(platform.command('delete pod'), undefined)
  platform.world.nodes.uncordon()
  platform.drain(platform.nodeOf(sick))
  await platform.run(30)
  ok(platform.administrator.run(platform.command(`delete pod ${sick}`) ?? 'none'))
  await platform.until('the node is empty', () => {
    ok(platform.world.ensemble.canCommit)
    return platform.draining === undefined
  })
})

test('a voter that has lost its files may go if the others serve', async () => {
  const platform = await withFault(({ world, roles }) => world.ensemble.deleteFiles(roles[2]!))
  const [, , sick = ''] = platform.roles
  match(platform.message('DataAtRisk'), /^data files of zk-\d were deleted/)
  platform.drain(platform.nodeOf(sick))
  await platform.run(30)
  ok(platform.administrator.run(platform.command(`delete pod ${sick}`) ?? 'none'))
  await platform.until('the node is empty', () => platform.draining === undefined)
  ok(platform.world.ensemble.canCommit)
})

const CHANGES: readonly (readonly [string, JsonObject, readonly string[]])[] = [
  ['maxClientCnxns', { config: { maxClientCnxns: '300' } }, []],
  ['the resources', { resources: { limits: { memory: '2Gi' } } }, []],
  ['a checksum', { pod: { annotations: { 'checksum/config': 'abc' } } }, []],
  ['a variable', { pod: { env: [{ name: 'JVMFLAGS', value: '-Dzookeeper.snapCount=9000' }] } }, []],
  ['the image', { image: 'node:better' }, []],
  ['the labels', { pod: { labels: { dns: 'allowed' } } }, ['dns']],
  [
    'the placement',
    { placement: { tolerations: [{ key: 'other', operator: 'Exists' }] } },
    ['dns'],
  ],
  ['the mesh', { pod: { annotations: { 'sidecar.istio.io/inject': 'false' } } }, ['dns']],
  ['a TLS setting', { config: { 'ssl.quorum.hostnameVerification': 'false' } }, ['dns', 'key']],
]

for (const [fault, plant] of [
  ['dns', failDns],
  ['key', spoilKey],
] as const) {
  test(`only a change that can be a cure is tried, and on one voter: ${fault}`, async () => {
    for (const [what, change, cures] of CHANGES) {
      const platform = await withFault(plant)
      const before = uids(platform)
      platform.world.edit(change)
      await platform.run(90)
      const restarted = uids(platform).filter(uid => !before.includes(uid))
      equal(restarted.length, Number(cures.includes(fault)), what)
    }
  })
}

test('a paused operator changes no budget, and prints the command that does', async () => {
  const platform = await withFault(fillFollower)
  const { world, administrator } = platform
  const override = platform.command('annotate') ?? 'none'
  world.edit({ paused: true })
  ok(administrator.run(override))
  await platform.run(30)
  deepEqual(evictable(platform), [])
  doesNotMatch(platform.message('Degraded'), /go ahead/)
  const [release = '', ...more] = administrator.advice
  deepEqual(more, [])
  ok(administrator.run(release))
  await platform.run(30)
  equal(evictable(platform).length, 3)
})

test('a paused operator says that drains stay held after the repair, or are not held', async () => {
  const platform = await withFault(fillFollower)
  platform.world.edit({ paused: true })
  platform.fill()
  await platform.run(LASTING_SECONDS)
  match(platform.summary, /^drains are held, because spec.paused is true/)
  equal(platform.state('Degraded'), 'False AllWell')
  ok(platform.administrator.run(platform.command('patch pdb') ?? 'none'))
  fillFollower(platform)
  await platform.run(LASTING_SECONDS)
  match(platform.message('Degraded'), /Drains are not held, because spec.paused is true/)
  platform.world.edit({ paused: false })
  await platform.run(10)
  ok(platform.areDrainsHeld)
})

test('drains are held and released although an earlier step keeps failing', async () => {
  const platform = await Platform.start()
  const { world } = platform
  world.kube.refuseObject = what => (what.startsWith('ConfigMap') ? 'a quota' : undefined)
  world.edit({ config: { maxClientCnxns: '300' } })
  fillFollower(platform)
  await platform.run(LASTING_SECONDS)
  deepEqual([platform.state('Degraded'), platform.areDrainsHeld], ['True KubernetesInvalid', true])
  platform.fill()
  await platform.until('drains are released', () => !platform.areDrainsHeld, 60)
})

test('the status admits it if Kubernetes refuses the held budget', async () => {
  const platform = await Platform.start()
  platform.world.kube.refuseObject = what =>
    what.startsWith('PodDisruptionBudget') ? 'no' : undefined
  fillFollower(platform)
  await platform.run(LASTING_SECONDS)
  match(platform.message('Degraded'), /Drains are not held/)
})

test('a rollout is not Degraded while five voters tolerate a full volume', async () => {
  const platform = await withFault(fillFollower, { voters: 5 })
  const before = uids(platform)
  platform.world.edit({ restartedAt: '2027-01-01T00:00:00Z' })
  await platform.until('all voters have restarted', () => {
    match(platform.state('Degraded'), /^False/)
    return uids(platform).every(uid => !before.includes(uid)) && !platform.areDrainsHeld
  })
})

test('the pods of an ensemble that has never started can be evicted, until it serves', async () => {
  const world = new TestWorld(SEED, { image: 'node:bad' })
  await world.settle(30)
  for (const pod of ['zk-0', 'zk-1', 'zk-2']) ok(await evicts(world, pod), pod)
  world.edit({ image: 'node:good' })
  const policy = (): string | undefined =>
    textAt(world.kube.find('PodDisruptionBudget', 'zk'), 'spec', 'unhealthyPodEvictionPolicy')
  while (world.kube.find('Service', 'zk') === undefined) await world.settle(1)
  equal(policy(), 'IfHealthyBudget')
})

test('crashing pods stay protected if their volumes have data, also under a new ZkCluster', async () => {
  const world = await settled()
  world.remake({ image: 'node:bad' })
  await world.settle(90)
  for (const pod of ['zk-0', 'zk-1', 'zk-2']) ok(!(await evicts(world, pod)), pod)
})

test('the event of a restart says what has changed, but no value', async () => {
  const platform = await Platform.start({ voters: 1 })
  for (const [change, cause] of [
    [{ restartedAt: '2027-01-01T00:00:00Z' }, 'a restart was requested'],
    [{ config: { maxClientCnxns: '300' } }, 'zoo.cfg (maxClientCnxns) changed'],
    [
      { image: 'node:better', resources: { limits: { memory: '2Gi' } } },
      'the image and the resources changed',
    ],
    [{ pod: { env: [{ name: 'TOKEN', value: 'secret' }] } }, 'the environment variables changed'],
  ] as const) {
    platform.world.edit(change)
    ok(await platform.world.settle())
    const event = platform.world.kube.events.findLast(
      each => each.reason === 'MemberRestartedChanged',
    )
    equal(event?.message, `restarting zk-0, because ${cause}`)
  }
})

test('the event of a leader that cannot hand over also says what has changed', async () => {
  const platform = await Platform.start()
  const { world } = platform
  const [leader] = platform.roles
  world.ensemble.handOverFails = true
  world.edit({ config: { maxClientCnxns: '300' } })
  ok(await world.settle())
  const message = world.kube.events.findLast(({ reason }) => reason === 'LeadPassed')?.message ?? ''
  ok(message.endsWith(`restarting ${leader}, because zoo.cfg (maxClientCnxns) changed`), message)
})
