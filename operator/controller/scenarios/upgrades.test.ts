/** maxConcurrentUpgrades, in the model. test/e2e/lifecycle/fleet-upgrade.test.ts has real pods. */
import { deepEqual, equal, match, notDeepEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { KINDS } from '../../api/kinds.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { listAt, objectAt, textAt } from '../../api/read.ts'
import { Annotation, Label } from '../../desired/labels.ts'
import { PROVEN_MS } from '../../upgrades/take-turn.ts'
import { OLD_IMAGE, TestFleet } from '../testing/fleet.ts'
import { assertHealthy, SEED } from '../testing/scenario-helpers.ts'
import { type TestWorld, WORLD_SETTINGS } from '../testing/simulated-cluster.ts'

const [BAD, GOOD] = ['node:2.0.0-bad', 'node:2.0.1']
const SLOW = { tags: ['slow'] }
const A_WHILE_MS = 3 * PROVEN_MS
const backup = { destination: { url: 's3://backups/zk' } }
const FULL = { observers: { replicas: 1 }, backup }
/** A setting that changes all pod templates, as a new release may. */
const OTHER_TEMPLATES = { givesUsers: true }

function upgrade(world: TestWorld, field: string = 'state'): string {
  return textAt(world.cluster, 'status', 'upgrade', field) ?? ''
}

function templates({ kube }: TestWorld): readonly JsonObject[] {
  const all = [...kube.all('StatefulSet'), ...kube.all('Deployment')]
  return all.map(each => structuredClone(objectAt(each, 'spec', 'template')))
}

function uids({ kube }: TestWorld): readonly string[] {
  return kube.all('Pod').map(pod => pod.metadata.uid)
}

function images(world: TestWorld): readonly string[] {
  const pods = [...world.kube.all('Pod'), ...templates(world)]
  const all = pods.flatMap(pod => textAt(listAt(pod, 'spec', 'containers')[0], 'image') ?? [])
  return [...new Set(all)]
}

function runs(world: TestWorld, image: string): boolean {
  return images(world).join() === image && world.condition('Ready')['status'] === 'True'
}

/** `a` is stuck with a bad image, and the operator hasn't seen `b` yet. */
async function stuck(spec: JsonObject = {}) {
  const fleet = new TestFleet(SEED)
  const a = await fleet.add('a')
  fleet.startOperator(BAD)
  await fleet.until(() => a.condition('Degraded')['status'] === 'True')
  const b = await fleet.add('b', spec)
  fleet.startOperator(BAD)
  return { fleet, a, b }
}

test('a bad image reaches one ensemble, and a good one reaches all in turn', SLOW, async () => {
  const fleet = new TestFleet(SEED)
  const all = [await fleet.add('a', FULL), await fleet.add('b', FULL), await fleet.add('c', FULL)]
  const stateOf = (each: TestWorld) => [uids(each), templates(each)]
  const before = new Map(all.map(each => [each, stateOf(each)]))
  // All three ask at once, so any of them may get the turn.
  fleet.startOperator(BAD, OTHER_TEMPLATES)
  await fleet.until(() => all.some(each => images(each).includes(BAD)))
  const [name, first] = [...fleet.worlds].find(([, each]) => images(each).includes(BAD))!
  const others = all.filter(each => each !== first)
  for (const image of [BAD, BAD, `${BAD}2`]) {
    fleet.startOperator(image, OTHER_TEMPLATES)
    await fleet.run(A_WHILE_MS)
    deepEqual(
      all.map(each => images(each).includes(image)),
      all.map(each => each === first),
    )
    for (const each of others) deepEqual(stateOf(each), before.get(each))
  }
  for (const each of others) {
    assertHealthy(each)
    match(
      textAt(each.cluster, 'status', 'summary') ?? '',
      new RegExp(`waits for apps/${name} to be healthy`),
    )
  }
  fleet.startOperator(GOOD, OTHER_TEMPLATES)
  await fleet.until(() => {
    ok(all.filter(each => images(each).length > 1).length <= 1)
    return all.every(each => runs(each, GOOD) && upgrade(each) === 'Current')
  })
  for (const each of all) assertHealthy(each)
  ok(!JSON.stringify(all.map(templates)).includes('runAsUser'), 'all have the new templates')
})

test('the limit holds despite crashes, conflicts and outdated reads', SLOW, async () => {
  for (let seed = SEED; seed < SEED + 3; seed++) {
    const fleet = new TestFleet(seed)
    const all = [await fleet.add('a'), await fleet.add('b'), await fleet.add('c')]
    const before = all.map(uids)
    for (const { kube } of all) Object.assign(kube, { staleness: 3, conflictOdds: 8 })
    fleet.shared.conflictOdds = 4
    fleet.startOperator(GOOD, OTHER_TEMPLATES)
    await fleet.until(() => {
      ok(all.filter(each => images(each).length > 1).length <= 1, `seed ${seed}`)
      for (const [i, each] of all.entries()) {
        if (!images(each).includes(GOOD)) deepEqual(uids(each), before[i], `seed ${seed}`)
        if (!each.random.oneIn(10)) continue
        each.crashIn = each.random.int(4)
        fleet.startOperator(GOOD, OTHER_TEMPLATES)
      }
      return all.every(each => runs(each, GOOD))
    })
  }
})

test(
  'a waiting ensemble keeps its templates and zoo.cfg through repairs and scaling',
  SLOW,
  async () => {
    const { fleet, b } = await stuck(FULL)
    const before = templates(b)
    const { configName } = b.plan.desired
    // Without a new generation, this is like a release that adds a line to zoo.cfg.
    b.kube.update(b.cluster, () => {
      b.cluster.spec = { ...b.cluster.spec, config: { tickTime: '1500' } }
    })
    fleet.startOperator(BAD, OTHER_TEMPLATES)
    await fleet.run(A_WHILE_MS)
    b.loseDisk(1)
    b.edit({ voters: 5, observers: { replicas: 2 } })
    await fleet.until(() => runs(b, OLD_IMAGE) && uids(b).length === 7)
    // Long enough for the periodic refresh of all objects.
    b.tick(3_600_000)
    await fleet.run(A_WHILE_MS)
    deepEqual(templates(b), before)
    assertHealthy(b)
    // No pod can start from the old templates without their zoo.cfg.
    b.kube.delete(b.kube.find('ConfigMap', configName)!)
    await fleet.until(() => !JSON.stringify(templates(b)).includes(configName))
  },
)

const CHANGES: Readonly<Record<string, (world: TestWorld) => void>> = {
  'a new configuration': world => world.edit({ config: { tickTime: '1500' } }),
  'a requested restart': ({ kube, cluster }) =>
    kube.update(cluster, () => {
      cluster.metadata.annotations = { [Annotation.restartedAt]: '2027-01-01T00:00:00Z' }
    }),
}

for (const [what, change] of Object.entries(CHANGES)) {
  test(`${what} never waits, even if no operator was running at the time`, SLOW, async () => {
    for (const afterMs of [0, PROVEN_MS]) {
      const { fleet, b } = await stuck(FULL)
      const before = uids(b)
      fleet.startOperator(BAD, OTHER_TEMPLATES)
      await fleet.run(afterMs)
      change(b)
      await fleet.until(() => runs(b, OLD_IMAGE) && !uids(b).some(uid => before.includes(uid)))
      assertHealthy(b)
    }
  })
}

test(
  "a waiting ensemble's archiver follows the spec, and a manual edit is undone",
  SLOW,
  async () => {
    const { fleet, b } = await stuck({ backup })
    const [voters, archiver] = templates(b)
    fleet.startOperator(BAD, OTHER_TEMPLATES)
    await fleet.run(PROVEN_MS)
    b.edit({ backup: { retention: '3d' } })
    await fleet.run(PROVEN_MS)
    deepEqual(templates(b)[0], voters)
    notDeepEqual(templates(b)[1], archiver)
    const containers = [{ name: 'zookeeper', image: BAD }]
    b.kube.editSpec(b.kube.find('StatefulSet', 'zk')!, { template: { spec: { containers } } })
    await fleet.until(() => runs(b, OLD_IMAGE))
  },
)

test('setting and removing spec.image never waits', SLOW, async () => {
  const { fleet, b } = await stuck()
  await fleet.until(() => upgrade(b) === 'Waiting')
  b.edit({ image: 'node:1.5.0' })
  await fleet.until(() => runs(b, 'node:1.5.0'))
  b.edit({ image: null })
  await fleet.until(() => images(b).includes(BAD))
})

test('unhealthy, paused, stopped and pinned ensembles hold up no other', SLOW, async () => {
  const fleet = new TestFleet(SEED)
  const sick = await fleet.add('sick')
  const add = (name: string) => fleet.add(name, { voters: 1 })
  const [paused, stopped, pinned] = [await add('paused'), await add('stopped'), await add('pinned')]
  const well = await add('well')
  sick.stranded = new Set(['zk-0'])
  sick.deletePod('zk-0')
  paused.edit({ paused: true })
  stopped.edit({ stopped: true })
  pinned.edit({ image: OLD_IMAGE })
  fleet.startOperator(GOOD)
  await fleet.until(() => runs(well, GOOD) && upgrade(well) === 'Current')
  for (const each of [sick, paused, stopped, pinned]) deepEqual(images(each), [OLD_IMAGE])
  match(upgrade(sick, 'message'), /until this ensemble is Ready/)
  match(upgrade(paused, 'message'), /spec.paused/)
  equal(upgrade(pinned), 'Pinned')
  sick.stranded = new Set()
  paused.edit({ paused: false })
  stopped.edit({ stopped: false })
  await fleet.until(() => [sick, paused, stopped].every(each => runs(each, GOOD)))
})

test('rescuing the first ensemble does not pass the bad image on', SLOW, async () => {
  for (const rescue of [{ image: OLD_IMAGE }, { paused: true }, { stopped: true }]) {
    const { fleet, a, b } = await stuck({ voters: 1 })
    a.edit(rescue)
    await fleet.run(2 * A_WHILE_MS)
    ok(runs(b, OLD_IMAGE), JSON.stringify(rescue))
    match(JSON.stringify(a.cluster.status?.['upgrade']), /roll the operator back/)
    fleet.startOperator(GOOD)
    await fleet.until(() => runs(b, GOOD))
  }
})

test('an image that breaks only the backups goes no further', SLOW, async () => {
  const fleet = new TestFleet(SEED)
  const a = await fleet.add('a', { voters: 1, backup })
  const labels = { [Label.backupOf]: 'zk', [Label.role]: 'archiver' }
  const metadata = { name: 'zk-archiver-x', namespace: 'apps', labels }
  a.kube.create({ ...KINDS.pod, metadata, status: { phase: 'Running', podIP: '10.0.1.1' } })
  const working = { reason: 'Archiving', message: 'fine', waitingBytes: 0, requests: {} } as const
  a.ensemble.archiver = working
  fleet.startOperator(GOOD)
  await fleet.until(() => runs(a, GOOD))
  equal(a.condition('BackupHealthy')['status'], 'True')
  a.ensemble.archiver = undefined
  await fleet.run(A_WHILE_MS)
  equal(upgrade(a), 'Upgrading')
  a.ensemble.archiver = working
  await fleet.until(() => upgrade(a) === 'Current')
})

test('a rollback repairs the first ensemble, and restarts no other', SLOW, async () => {
  const { fleet, a, b } = await stuck()
  const before = uids(b)
  fleet.startOperator(BAD, OTHER_TEMPLATES)
  await fleet.run(PROVEN_MS)
  fleet.startOperator(OLD_IMAGE)
  await fleet.until(() =>
    [a, b].every(each => runs(each, OLD_IMAGE) && upgrade(each) === 'Current'),
  )
  deepEqual(uids(b), before)
})

test('a downgrade is still refused, and does not wait once it is allowed', SLOW, async () => {
  const fleet = new TestFleet(SEED)
  const a = await fleet.add('a', { voters: 1 })
  fleet.shared.refuseObject = () => 'no Leases'
  fleet.startOperator('node:0.9.0')
  await fleet.until(() => a.condition('Degraded')['reason'] === 'DowngradeRefused')
  a.edit({ update: { allowDowngrade: true } })
  await fleet.until(() => runs(a, 'node:0.9.0'))
})

test('ensembles that have refused a rollback take turns in the next upgrade', SLOW, async () => {
  const fleet = new TestFleet(SEED)
  const all = [await fleet.add('a', { voters: 1 }), await fleet.add('b', { voters: 1 })]
  fleet.startOperator('node:0.9.0')
  await fleet.until(() => all.every(each => upgrade(each) === 'Pinned'))
  fleet.startOperator(BAD)
  await fleet.run(A_WHILE_MS)
  deepEqual(all.map(images), [[BAD], [OLD_IMAGE]])
})

test('an ensemble must stay Ready for a while before its turn ends', SLOW, async () => {
  const fleet = new TestFleet(SEED)
  const a = await fleet.add('a', { voters: 1 })
  fleet.startOperator(GOOD)
  await fleet.until(() => runs(a, GOOD))
  await fleet.run(PROVEN_MS / 2)
  equal(upgrade(a), 'Upgrading')
  await fleet.run(PROVEN_MS)
  equal(upgrade(a), 'Current')
})

test('an ensemble that got a bad image before there was a limit is repaired', SLOW, async () => {
  const single = { voters: 1, update: { allowDowngrade: true } }
  for (const [spec, image] of [
    [{}, GOOD],
    [{}, OLD_IMAGE],
    [single, OLD_IMAGE],
  ] as const) {
    const fleet = new TestFleet(SEED)
    const a = await fleet.add('a', spec)
    a.operator = { settings: { ...WORLD_SETTINGS, image: BAD } }
    await fleet.until(() => a.condition('Degraded')['status'] === 'True')
    fleet.startOperator(image)
    await fleet.until(() => runs(a, image))
  }
})

test('without its Lease, the operator upgrades nothing, says why, and still applies the spec', async () => {
  const fleet = new TestFleet(SEED)
  const a = await fleet.add('a', { voters: 1 })
  fleet.shared.refuseObject = () => 'a policy forbids it'
  fleet.startOperator(GOOD)
  a.edit({ observers: { replicas: 1 } })
  await fleet.until(() => runs(a, OLD_IMAGE) && uids(a).length === 2)
  match(upgrade(a, 'message'), /Lease zk-system\/upgrades: a policy forbids it/)
})

test('ensembles upgrade in their order, and a single voter goes last', SLOW, async () => {
  const fleet = new TestFleet(SEED)
  const single = await fleet.add('a-single', { voters: 1 })
  const production = await fleet.add('b-production', { update: { order: 10 } })
  const staging = await fleet.add('c-staging')
  const parked = await fleet.add('d-parked', { update: { order: -5 } })
  parked.edit({ stopped: true })
  staging.deletePod('zk-0')
  fleet.startOperator(GOOD)
  const all = [staging, production, single]
  for (const [i, next] of all.entries()) {
    await fleet.until(() => all.slice(i).some(each => upgrade(each) === 'Upgrading'))
    equal(upgrade(next), 'Upgrading')
    for (const later of all.slice(i + 1)) deepEqual(images(later), [OLD_IMAGE])
    if (next === staging) match(upgrade(production, 'message'), /order, such as apps\/c-staging/)
  }
  await fleet.until(() => all.every(each => runs(each, GOOD)))
})

/** `held` is Ready, but a follower's full volume would hold its rollout. */
async function withHeldEnsemble(heldSpec: JsonObject, otherSpec: JsonObject) {
  const fleet = new TestFleet(SEED)
  const [held, other] = [await fleet.add('a-held', heldSpec), await fleet.add('b', otherSpec)]
  const { faults, leader } = held.ensemble
  const sick = leader?.pod === 'zk-0' ? 'zk-1' : 'zk-0'
  faults.isFull = ({ pod }) => pod === sick
  await fleet.until(() => held.condition('Degraded')['status'] === 'True')
  fleet.startOperator(GOOD)
  return { fleet, held, other }
}

test('an ensemble whose rollout would be held takes no turn', SLOW, async () => {
  for (const voters of [3, 1]) {
    const { fleet, held, other } = await withHeldEnsemble({}, { voters })
    await fleet.until(() => runs(other, GOOD) && upgrade(other) === 'Current')
    deepEqual([upgrade(held), images(held)], ['Waiting', [OLD_IMAGE]])
    match(upgrade(held, 'message'), /until all voters of this ensemble may stop$/)
    held.ensemble.faults.isFull = () => false
    await fleet.until(() => runs(held, GOOD))
  }
})

test('a chosen canary that is held still holds the others back, and says so', SLOW, async () => {
  const { fleet, held, other } = await withHeldEnsemble({ update: { order: -1 } }, {})
  await fleet.run(A_WHILE_MS)
  deepEqual([held, other].map(images), [[OLD_IMAGE], [OLD_IMAGE]])
  match(upgrade(held, 'message'), /and so do those of all ensembles with a higher update.order/)
  match(upgrade(other, 'message'), /apps\/a-held, which is not healthy enough/)
  held.ensemble.faults.isFull = () => false
  await fleet.until(() => runs(held, GOOD) && runs(other, GOOD))
})
