/** Voters come first: the whole control loop on nodes and quotas that have too little room. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../../tools/test-helpers/seed.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { textAt } from '../../api/read.ts'
import { Label } from '../../desired/labels.ts'
import { Administrator, HABITS } from '../testing/administrator.ts'
import { assertHealthy, SEED } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'
import { Traffic } from '../testing/traffic.ts'

const cpus = (cpu: number) => ({ resources: { requests: { cpu: String(cpu) } } })
const AUTOSCALING = { minReplicas: 0, maxReplicas: 3, connectionsPerMember: 10 }
const BACKUP = { destination: { url: 's3://backups/zk' } }
const SPEC = {
  ...cpus(1),
  placement: { separateNodes: 'Required' },
  observers: { ...cpus(1), autoscaling: AUTOSCALING },
}

/** All leave room for three voters, two observers and an archiver. */
const LIMITS = {
  nodes: ({ nodes }: TestWorld) => nodes.add(2.2, 2.2, 1.7),
  quota: ({ nodes }: TestWorld) => {
    nodes.add(8, 8, 8)
    nodes.quota = 5.2
  },
  'quota without events': ({ kube, nodes }: TestWorld) => {
    nodes.add(8, 8, 8)
    nodes.quota = 5.2
    kube.dropsEvents = true
  },
}

/** The autoscaler wants three observers. */
async function crowded(limit = LIMITS.nodes, spec: JsonObject = {}, seed = SEED) {
  const traffic = await Traffic.begin({ ...SPEC, ...spec }, 300, seed, limit)
  const { ensemble } = traffic.world
  const { figures } = ensemble
  // The model's clients don't reconnect when their member stops, but the demand has to last.
  ensemble.figures = member => ({ ...figures(member), connections: 100 })
  await traffic.run(40)
  return traffic
}

/** The numbers of voters, observers and archivers that have a node. */
function placed({ kube }: TestWorld) {
  const pods = kube.all('Pod').filter(pod => textAt(pod, 'spec', 'nodeName') !== undefined)
  return ['voter', 'observer', 'archiver'].map(
    role => pods.filter(pod => pod.metadata.labels?.[Label.role] === role).length,
  )
}

function stopped({ kube }: TestWorld) {
  const events = kube.events.filter(each => each.type === 'Warning' && each.reason === 'MakingRoom')
  return events.map(event => event.message.split(' ')[1])
}

/** While the operator isn't looking, a waiting observer takes the place of a voter. */
function displaceVoter(world: TestWorld) {
  world.kube.refusePod = name => (name === 'zk-0' ? 'not yet' : undefined)
  world.deletePod('zk-0')
  for (let i = 0; i < 10; i++) world.tick(120_000)
  world.kube.refusePod = () => undefined
  deepEqual(placed(world).slice(0, 2), [2, 3])
}

async function assertUpdated(world: TestWorld) {
  ok(
    await world.settle(),
    `${[...new Set(world.log)].slice(-15).join('\n')}\n${world.plan.step.message}`,
  )
  equal(world.condition('ConfigurationApplied')['status'], 'True')
  assertHealthy(world)
}

/** Follows the status until all voters run the spec. */
async function followAdvice(world: TestWorld, administrator = new Administrator(world)) {
  await world.reconcile()
  await administrator.workUntil(() => world.plan.step.step === 'settled' || isOnlyShort(world))
  equal(placed(world)[0], 3)
}

function isOnlyShort(world: TestWorld) {
  return placed(world)[0] === 3 && world.plan.rule === 'observersReady'
}

for (const habit of HABITS) {
  test(`nodes: the status tells a ${habit} administrator how to free a voter's place`, async () => {
    const traffic = await crowded(LIMITS.nodes, { backup: BACKUP })
    const { world } = traffic
    displaceVoter(world)
    await traffic.run(80)
    deepEqual([placed(world), stopped(world)], [[2, 3, 1], []])
    equal(world.condition('Degraded')['reason'], 'ObserversInTheWay')
    match(world.plan.step.message, /Once all voters run again, give the voters a PriorityClass/)
    const administrator = new Administrator(world, habit)
    await followAdvice(world, administrator)
    await administrator.workFor(90)
    deepEqual(placed(world), [3, 2, 1])
    assertHealthy(world)
  })
}

for (const [kind, observers] of Object.entries({
  autoscaled: SPEC.observers,
  fixed: { ...cpus(1), replicas: 2 },
})) {
  test(`nodes: the status leads to voters with more CPU, beside ${kind} observers`, async () => {
    const { world } = await crowded(LIMITS.nodes, { backup: BACKUP, observers })
    world.edit(cpus(1.5))
    await followAdvice(world)
    deepEqual([placed(world), stopped(world)], [[3, 0, 1], []])
    equal(world.condition('UpgradeInProgress')['reason'], 'UpToDate')
  })
}

const { nodes: _nodes, ...QUOTAS } = LIMITS
for (const [name, limit] of Object.entries(QUOTAS)) {
  test(`${name}: an observer that has taken a voter's place gives it back`, async () => {
    const traffic = await crowded(limit, { backup: BACKUP })
    displaceVoter(traffic.world)
    await traffic.run(80)
    deepEqual([placed(traffic.world), stopped(traffic.world)], [[3, 2, 1], ['zk-observers-2']])
    equal(traffic.world.cluster.status?.['room'], undefined)
    assertHealthy(traffic.world)
  })

  test(`${name}: voters get more CPU at the expense of observers`, async () => {
    const { world } = await crowded(limit, { backup: BACKUP })
    world.edit(cpus(1.5))
    await assertUpdated(world)
    deepEqual(placed(world), [3, 0, 1])
    ok(!stopped(world).includes('zk-archiver'))
  })

  test(`${name}: a fixed number of observers stays, and the status explains`, async () => {
    const traffic = await crowded(limit, { observers: { ...cpus(1), replicas: 2 } })
    const { world } = traffic
    world.edit({ observers: { replicas: 3 } })
    await traffic.run(20)
    displaceVoter(world)
    await traffic.run(60)
    deepEqual(
      [placed(world), world.condition('Degraded')['reason']],
      [[2, 3, 0], 'ObserversInTheWay'],
    )
    match(world.plan.step.message, /voter zk-0.* lower replicas of the pool zk/)
    world.edit({ observers: { replicas: 2 } })
    await assertUpdated(world)
  })
}

for (const [name, limit] of Object.entries(LIMITS)) {
  test(`${name}: a waiting observer doesn't hold up an upgrade`, async () => {
    const { world } = await crowded(limit)
    const serving = () =>
      [...world.ensemble.processes.values()].filter(
        each => !each.isVoter && each.state === 'serving',
      )
    const { onRemovePod } = world.kube
    world.kube.onRemovePod = pod => {
      onRemovePod(pod)
      ok(
        serving().some(each => each.pod !== pod.metadata.name),
        'an observer is left',
      )
    }
    world.edit({ image: 'node:better' })
    await assertUpdated(world)
    deepEqual([placed(world), stopped(world)], [[3, 2, 0], []])
  })

  test(`${name}: observers that fit nowhere don't replace those that run`, async () => {
    const traffic = await crowded(limit)
    traffic.world.edit({ observers: cpus(50) })
    await traffic.run(60)
    deepEqual(placed(traffic.world), [3, 2, 0])
    match(traffic.world.plan.step.message, /no room for observers with the new resources/)
  })

  test(`${name}: a waiting observer of a fixed pool leaves a voter room to roll back`, async () => {
    const traffic = await crowded(limit, { observers: { ...cpus(1), replicas: 2 } })
    const { world } = traffic
    world.edit({ observers: { replicas: 3 } })
    await traffic.run(20)
    world.edit(cpus(2))
    await traffic.run(150)
    deepEqual(placed(world), [2, 2, 0])
    world.edit(cpus(1))
    await traffic.run(80)
    deepEqual([placed(world), world.cluster.status?.['room']], [[3, 2, 0], undefined])
  })
}

test('a Pending observer waits for a node autoscaler, and the cluster stays Ready', async () => {
  const traffic = await crowded()
  const { world } = traffic
  const pending = world.kube.find('Pod', 'zk-observers-2')
  await traffic.run(900)
  equal(traffic.reason, 'NoRoom')
  assertHealthy(world)
  world.nodes.add(2)
  await traffic.run(30)
  equal(textAt(pending, 'spec', 'nodeName'), 'node-4')
})

test("a Pending observer is withdrawn before it can take a stopping voter's place", async () => {
  const traffic = await crowded()
  const { world } = traffic
  world.stranded = new Set(['zk-0'])
  world.deletePod('zk-0')
  await traffic.run(1)
  world.stranded = new Set()
  await assertUpdated(world)
  deepEqual([placed(world), stopped(world)], [[3, 2, 0], []])
})

test("a drain stops no pod on a node that the voter can't use anyway", async () => {
  const traffic = await crowded(LIMITS.nodes, { backup: BACKUP })
  const { world } = traffic
  world.nodes.drain('node-3')
  await traffic.run(120)
  deepEqual([placed(world), stopped(world)], [[2, 2, 1], []])
  world.nodes.uncordon()
  await assertUpdated(world)
})

test('a voter gets its node back from pending observers, even after a long drain', async () => {
  const traffic = await crowded()
  const { world } = traffic
  world.nodes.drain('node-3')
  await traffic.run(150)
  equal(world.kube.find('Pod', 'zk-observers-2'), undefined)
  world.nodes.uncordon()
  await assertUpdated(world)
  deepEqual([placed(world), stopped(world)], [[3, 2, 0], []])
})

test('the archiver fits beside three voters, and can give way if it is made larger', async () => {
  const { world } = await crowded(({ nodes }) => nodes.add(1.9, 1.9, 1.9), { backup: BACKUP })
  deepEqual(placed(world), [3, 0, 1])
  world.edit({ ...cpus(1.5), backup: cpus(0.8) })
  await followAdvice(world)
  await assertUpdated(world)
  deepEqual(placed(world), [3, 0, 0])
  equal(world.condition('BackupHealthy')['reason'], 'ArchiverDown')
})

test('a voter that fits nowhere ends neither the backups nor the observers', async () => {
  const traffic = await crowded(LIMITS.quota, { backup: BACKUP })
  const { world } = traffic
  world.edit(cpus(50))
  await traffic.run(300)
  const first = stopped(world)
  deepEqual([placed(world), first.indexOf('zk-archiver')], [[2, 3, 1], first.length - 1])
  await traffic.run(240)
  equal(stopped(world).filter(name => name === 'zk-archiver').length, 2, 'it tries again')
  world.edit(cpus(1))
  await assertUpdated(world)
})

const EVENTS: readonly ((world: TestWorld) => unknown)[] = [
  world => world.deletePod(world.random.pick(world.kube.all('Pod')).metadata.name),
  world => world.edit(cpus(world.random.pick([0.5, 1, 1.5]))),
  world => world.edit({ image: world.random.pick(['node:good', 'node:better']) }),
  world => world.edit({ backup: cpus(world.random.pick([0.1, 1])) }),
  world => world.edit({ observers: { autoscaling: { maxReplicas: world.random.between(1, 6) } } }),
  world => (world.nodes.quota = world.random.pick([4.5, 5.2, 100])),
  world => (world.kube.dropsEvents = true),
  world => (world.crashIn = world.random.int(6)),
  world => {
    world.nodes.uncordon()
    world.nodes.drain(world.random.pick(world.kube.all('Node')).metadata.name)
  },
]

for (const seed of seeds(4)) {
  test(`voters that would fit alone end up running and updated (seed ${seed})`, {
    tags: ['slow'],
  }, async () => {
    const membership = seed % 3 === 0 ? 'Dynamic' : 'Pinned'
    const spec = { backup: BACKUP, observers: { ...SPEC.observers, membership } }
    const traffic = await crowded(LIMITS.nodes, spec, seed)
    const { world } = traffic
    world.nodes.volumeScope = world.random.oneIn(2) ? 'node' : undefined
    for (let i = 0; i < 8; i++) {
      world.random.pick(EVENTS)(world)
      // The operator may be down for a while.
      for (let ticks = world.random.pick([0, 10]); ticks > 0; ticks--) world.tick()
      await traffic.run(world.random.int(40))
    }
    world.crashIn = undefined
    world.nodes.uncordon()
    world.tick()
    await world.settle(30)
    await followAdvice(world)
    await assertUpdated(world)
    equal(placed(world)[0], 3)
  })
}
