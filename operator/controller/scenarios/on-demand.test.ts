/** Observers on demand: the whole control loop, with a model of the clients' load. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { SEED } from '../../../tools/test-helpers/seed.ts'
import { KINDS } from '../../api/kinds.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { listAt, numberAt, objectAt, textAt } from '../../api/read.ts'
import { assertHealthy } from '../testing/scenario-helpers.ts'
import { Traffic } from '../testing/traffic.ts'

const RANGE = { minReplicas: 0, maxReplicas: 20, scaleDownAfterSeconds: 60 }
const AUTOSCALING = { ...RANGE, targetUtilizationPercent: 60 }
const ON_DEMAND = scaledBy(AUTOSCALING)

function scaledBy(autoscaling: JsonObject) {
  return { rebalanceClients: true, observers: { autoscaling } }
}

function assertEven({ members }: Traffic): void {
  const counts = members.map(({ connections, owners = 0 }) => connections - owners)
  const mean = counts.reduce((sum, count) => sum + count) / counts.length
  ok(
    counts.every(count => count >= 0.7 * mean && count <= 1.3 * mean),
    counts.join(),
  )
}

test('overloaded voters get observers, which go away again, and lock holders stay', async () => {
  const traffic = await Traffic.begin({ ...ON_DEMAND, rebalanceExempt: 'EphemeralOwners' })
  const { world } = traffic
  for (const member of traffic.members) member.owners = 5
  traffic.reads = 300
  await traffic.run(120)
  assertEven(traffic)
  match(traffic.pool().status.autoscaling!.lastStep!.message, /^Scaling up to 3 .* target is 60%/)
  const { shedCount } = world.ensemble
  await traffic.run(900)
  deepEqual([traffic.sizes, world.ensemble.shedCount], [[0, 3], shedCount])
  match(textAt(world.cluster, 'status', 'load')!, /^\d\d%\/60%$/)
  traffic.reads = 30
  await traffic.run(450)
  deepEqual([traffic.sizes, traffic.reason], [[0, 3, 2, 1, 0], 'Steady'])
  deepEqual([world.ensemble.cutCount, world.ensemble.shedOwners], [0, 0])
  deepEqual(
    world.kube.events.filter(event => event.type === 'Warning'),
    [],
  )
  assertHealthy(world)
})

function podsBehind({ world: { kube } }: Traffic, service: string) {
  const selector = Object.entries(objectAt(kube.find('Service', service), 'spec', 'selector'))
  return kube
    .all('Pod')
    .filter(({ metadata }) => selector.every(([key, value]) => metadata.labels?.[key] === value))
    .map(pod => pod.metadata.name)
}

test('the Service of a pool that may scale to zero always has members', async () => {
  const traffic = await Traffic.begin(ON_DEMAND)
  const metadata = { name: 'team', namespace: 'apps' }
  const spec = { cluster: 'zk', dedicated: true, replicas: 1 }
  traffic.world.kube.create({ ...KINDS.pool, metadata, spec })
  const check = () => deepEqual(podsBehind(traffic, 'zk-observers'), podsBehind(traffic, 'zk'))
  traffic.reads = 300
  await traffic.run(120, check)
  traffic.reads = 30
  await traffic.run(450, check)
  deepEqual(traffic.sizes, [0, 3, 2, 1, 0])
  deepEqual(podsBehind(traffic, 'zk-observers'), ['zk-0', 'zk-1', 'zk-2'])
  deepEqual(podsBehind(traffic, 'team-observers'), ['team-observers-0'])
})

test('the Service of any other pool leads only to its observers', async () => {
  const scaled = await Traffic.begin(scaledBy({ ...AUTOSCALING, minReplicas: 1 }))
  deepEqual(podsBehind(scaled, 'zk-observers'), ['zk-observers-0'])
  deepEqual(podsBehind(await Traffic.begin({ observers: { replicas: 0 } }), 'zk-observers'), [])
})

test('a new pool does not report a scale-down', async () => {
  const { world } = await Traffic.begin(ON_DEMAND)
  const messages = world.kube.events.map(event => event.message).join('\n')
  match(messages, /Starting with 0 observers/)
  doesNotMatch(messages, /Scaling down/)
})

test('HighLoad promises more observers only below maxReplicas', async () => {
  const messageAt = async (maxReplicas: number) => {
    const traffic = await Traffic.begin(scaledBy({ ...AUTOSCALING, minReplicas: 1, maxReplicas }))
    traffic.reads = 400
    await traffic.run(20)
    equal(traffic.reason, 'HighLoad')
    return traffic.pool().status.autoscaling!.message!
  }
  match(await messageAt(1), /has reached maxReplicas/)
  match(await messageAt(2), /Observers are added/)
})

test('a short peak adds no observer, and neither does a paused operator', async () => {
  const traffic = await Traffic.begin(ON_DEMAND)
  for (const reads of [300, 50, 300, 50]) {
    traffic.reads = reads
    await traffic.run(20)
  }
  traffic.world.edit({ paused: true })
  traffic.reads = 300
  await traffic.run(120)
  deepEqual([traffic.sizes, traffic.reason], [[0], 'Inactive'])
})

test('members that do not answer are not mistaken for idle ones', async () => {
  const traffic = await Traffic.begin(ON_DEMAND)
  traffic.reads = 300
  await traffic.run(120)
  traffic.world.ensemble.describe = () => Promise.resolve(undefined)
  await traffic.run(80)
  deepEqual([traffic.sizes, traffic.reason], [[0, 3], 'Settling'])
})

const HOT = { utilizationPercent: 100, busiestClientPercent: 95 }
const STUCK = { utilizationPercent: 100, readsPerSecond: 50_000 }
const UNHELPFUL: [string, number[], (traffic: Traffic) => unknown][] = [
  ['WriteHeavy', [0], traffic => Object.assign(traffic, { writes: 60, reads: 100 })],
  ['WriteHeavy', [0], traffic => Object.assign(traffic, { writes: 95, reads: 0 })],
  [
    'HotClient',
    [0],
    traffic =>
      Object.assign(traffic, { reads: 160, unusual: ({ id = 0 }) => (id === 1 ? HOT : {}) }),
  ],
  [
    'SlowDisk',
    [0],
    traffic => Object.assign(traffic, { reads: 30, unusual: () => ({ flushMs: 900 }) }),
  ],
  ['ClientsNotMoving', [0, 3], ({ world }) => (world.ensemble.reaches = (from, to) => from === to)],
  ['ClientsNotMoving', [0, 3], ({ world }) => world.edit({ rebalanceClients: false })],
  [
    'NoEffect',
    [0, 3],
    traffic =>
      Object.assign(traffic, { reads: 0, unusual: ({ id = 0 }) => (id <= 3 ? STUCK : {}) }),
  ],
  ['AtMaximum', [0, 2], ({ world }) => world.edit(scaledBy({ maxReplicas: 2 }))],
]

for (const [reason, sizes, prepare] of UNHELPFUL) {
  test(`the pool stops growing, and the status says ${reason}`, async () => {
    const traffic = await Traffic.begin(ON_DEMAND)
    traffic.reads = 900
    prepare(traffic)
    await traffic.run(240)
    deepEqual([traffic.sizes, traffic.reason], [sizes, reason])
    equal(traffic.world.kube.events.filter(each => each.reason === 'ScalingLimited').length, 1)
  })
}

test('clients that could not move are tried again while the overload lasts', async () => {
  const traffic = await Traffic.begin(ON_DEMAND)
  const { ensemble } = traffic.world
  ensemble.reaches = (from, to) => from === to
  traffic.reads = 300
  await traffic.run(300)
  ok(ensemble.shedCount <= 20)
  ensemble.reaches = () => true
  await traffic.run(480)
  assertEven(traffic)
})

test('slow reads add observers only if the observers are busy', async () => {
  const traffic = await Traffic.begin(
    scaledBy({ minReplicas: 2, maxReplicas: 6, readLatencyMs: 15 }),
  )
  traffic.readLatencyMs = 40
  await traffic.run(300)
  deepEqual([traffic.sizes, traffic.reason], [[2], 'NotBusy'])
  traffic.reads = 400
  await traffic.run(110)
  deepEqual(traffic.sizes, [2, 3])
})

test('connections on the voters start a pool, and two pools do not both react', async () => {
  const autoscaling = { ...RANGE, connectionsPerMember: 50 }
  const traffic = await Traffic.begin(scaledBy(autoscaling))
  const metadata = { name: 'zone', namespace: 'apps' }
  traffic.world.kube.create({ ...KINDS.pool, metadata, spec: { cluster: 'zk', autoscaling } })
  await traffic.run(200)
  deepEqual([traffic.sizes, traffic.pool('zone').spec.replicas], [[0, 3], 0])
  assertEven(traffic)
})

test('only a busy leader with a large tree gets its new observers one at a time', async () => {
  const mostAtOnce = async (reads: number, treeBytes: number) => {
    const traffic = await Traffic.begin({ observers: { replicas: 0 } })
    Object.assign(traffic, { reads, unusual: () => ({ treeBytes }) })
    const { world } = traffic
    world.edit({ observers: { replicas: 4 } })
    let most = 0
    const apply = world.kube.apply.bind(world.kube)
    world.kube.apply = manifest => {
      const serving = traffic.members.filter(each => !each.isVoter && each.state === 'serving')
      const asked = manifest.kind === 'StatefulSet' ? numberAt(manifest, 'spec', 'replicas')! : 0
      most = Math.max(most, asked - serving.length)
      return apply(manifest)
    }
    await traffic.run(60)
    equal(traffic.pool().status.readyReplicas, 4)
    return most
  }
  deepEqual(
    [await mostAtOnce(300, 1e9), await mostAtOnce(30, 1e9), await mostAtOnce(300, 1e6)],
    [1, 4, 4],
  )
})

for (const membership of ['Pinned', 'Dynamic']) {
  test(`a ${membership} observer leaves the Service, and then loses its clients gradually`, async () => {
    const traffic = await Traffic.begin({ observers: { replicas: 1, membership } }, 800)
    const { world } = traffic
    const observer = traffic.members[3]!
    const counts = new Set<number>()
    world.edit({ observers: { replicas: 0 } })
    await traffic.run(70, () => counts.add(observer.connections))
    deepEqual([counts.size, world.ensemble.shedCount, world.ensemble.cutCount], [9, 200, 0])
    deepEqual([traffic.members.length, traffic.pool().status.drain], [3, undefined])
    assertHealthy(world)
  })
}

test('a cancelled scale-down returns the observer, and a refused drain does not keep it', async () => {
  const traffic = await Traffic.begin({ observers: { replicas: 1 } })
  const { world } = traffic
  world.edit({ observers: { replicas: 0 } })
  await traffic.run(10)
  equal(world.condition('Ready')['reason'], 'ObserversDraining')
  world.edit({ observers: { replicas: 1 } })
  await traffic.run(45)
  assertHealthy(world)
  equal(world.ensemble.cutCount, 0)
  world.ensemble.shed = () => Promise.resolve('Not authorized')
  world.edit({ observers: { replicas: 0 } })
  await traffic.run(120)
  equal(traffic.members.length, 3)
})

test('changing connections and utilization are written once a minute', async () => {
  const traffic = await Traffic.begin(ON_DEMAND)
  traffic.reads = 100
  await traffic.run(60)
  const written = new Set<number | undefined>()
  await traffic.run(300, () => {
    traffic.members[0]!.connections++
    written.add(numberAt(listAt(traffic.world.cluster, 'status', 'members')[0], 'connections'))
  })
  ok(written.size >= 5 && written.size <= 6, [...written].join())
})

test(`an operator that crashes all the time takes each step once (seed ${SEED})`, async () => {
  const traffic = await Traffic.begin(ON_DEMAND, 300, SEED)
  const { world } = traffic
  const crash = () => void (world.crashIn ??= world.random.int(8))
  traffic.reads = 290
  await traffic.run(240, crash)
  assertEven(traffic)
  traffic.reads = 30
  await traffic.run(500, crash)
  deepEqual([traffic.sizes, world.ensemble.cutCount], [[0, 3, 2, 1, 0], 0])
  ok(world.log.filter(line => line.startsWith('crash')).length > 20)
})

/** Reads at each full hour. The peak needs all 20 observers. */
const DAY = [
  60, 50, 50, 50, 60, 90, 200, 450, 800, 1100, 1350, 1350, 1000, 1300, 1300, 1100, 800, 550, 400,
  300, 150, 80, 60, 60, 60,
]
/** OPERATOR_HOUR=3600 runs the day at its real length, which takes a few minutes. */
const HOUR_SECONDS = Number(process.env['OPERATOR_HOUR'] ?? 300)

test(`the pool follows 50,000 clients through a day (seed ${SEED})`, async t => {
  const scaleDownAfterSeconds = Math.max(30, HOUR_SECONDS / 12)
  const traffic = await Traffic.begin(
    scaledBy({ ...AUTOSCALING, scaleDownAfterSeconds }),
    50_000,
    SEED,
  )
  const { kube, ensemble, random } = traffic.world
  const startMs = kube.nowMs
  let [lastMs, saturatedMs] = [startMs, 0]
  await traffic.run(24 * HOUR_SECONDS, () => {
    const hours = (kube.nowMs - startMs) / 1000 / HOUR_SECONDS
    const [from = 0, to = 0] = DAY.slice(Math.floor(hours))
    traffic.reads = from + (to - from) * (hours % 1)
    if (traffic.members.some(each => traffic.demandOn(each) > 100))
      saturatedMs += kube.nowMs - lastMs
    lastMs = kube.nowMs
    traffic.world.crashIn ??= random.int(200)
  })
  const { sizes } = traffic
  const turns = sizes.filter((size, i) => (size - sizes[i - 1]!) * (sizes[i + 1]! - size) < 0)
  t.diagnostic(
    `sizes ${sizes.join()}; ${ensemble.shedCount} closes; saturated for ${saturatedMs} ms`,
  )
  deepEqual([Math.max(...sizes), sizes.at(-1), ensemble.cutCount], [20, 0, 0])
  ok(turns.length <= 3, 'the pool changes direction no more often than the load')
  ok(saturatedMs <= 120_000)
  deepEqual(ensemble.violations, [])
})
