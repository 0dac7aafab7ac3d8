/** Member TLS that the operator manages, with kubelets that deliver Secrets at different times. */
import { deepEqual, doesNotMatch, equal, match, notEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../../tools/test-helpers/seed.ts'
import { missingGuardLabels } from '../../api/guard-labels.ts'
import { KINDS } from '../../api/kinds.ts'
import { controllerUid, objectAt, textAt } from '../../api/read.ts'
import { formatTime } from '../../api/time.ts'
import { Annotation } from '../../desired/labels.ts'
import { TestOldWorkload } from '../../migration/testing/old-workload.ts'
import { secretText } from '../../ports/kube-api.ts'
import { assertHealthy, existing, SEED, settled } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const MANAGED = { tls: { members: {} }, observers: { replicas: 1 } }
const [CA, MEMBERS] = ['zk-managed-ca', 'zk-managed-tls']
const DAY_MS = 86_400_000

const file = ({ kube }: TestWorld, secret: string, key = 'tls.crt') =>
  secretText(kube.find('Secret', secret), key)
const uids = ({ kube }: TestWorld) => kube.all('Pod').map(pod => pod.metadata.uid)
const stages = ({ kube }: TestWorld) => [
  ...new Set(kube.all('Pod').map(pod => pod.metadata.annotations?.[Annotation.memberTls])),
]

function rotate(world: TestWorld) {
  world.edit({ tls: { members: { rotatedAt: formatTime(world.kube.nowMs) } } })
}

async function settle(world: TestWorld) {
  ok(await world.settle(), `${world.log.slice(-15).join('\n')}\n${world.plan.step.message}`)
  assertHealthy(world)
}

/** All members require TLS, have loaded the Secret, and trust only the present CA. */
async function assertSecure(world: TestWorld) {
  await settle(world)
  deepEqual(stages(world), ['required'])
  equal(file(world, MEMBERS, 'ca.crt'), file(world, CA))
  const wanted = world.pki.load(world.kube.find('Secret', MEMBERS))
  ok(wanted && world.pki.areCompatible([wanted], world.kube.nowMs))
  for (const member of world.ensemble.processes.values()) deepEqual(member.certificates, wanted)
}

test("a new ensemble starts with TLS, and no pod can get the CA's key", async () => {
  const world = await settled({ ...MANAGED, backup: { destination: { url: 's3://backups/zk' } } })
  await assertSecure(world)
  doesNotMatch(world.log.join(), /restartPod/)
  for (const workload of [
    ...world.kube.all('StatefulSet'),
    world.kube.find('Deployment', 'zk-archiver'),
  ]) {
    deepEqual(JSON.stringify(workload).match(/zk-managed-\w+/g), [MEMBERS])
  }
  const isGuarded = (name: string) =>
    missingGuardLabels(world.kube.find('Secret', name)!.metadata, world.cluster.metadata) !==
    undefined
  deepEqual([CA, MEMBERS].map(isGuarded), [true, false])
})

test('a running ensemble switches to TLS without a warning, and back', async () => {
  const world = await existing()
  world.edit(MANAGED)
  await assertSecure(world)
  deepEqual(
    world.kube.events.filter(event => event.type === 'Warning'),
    [],
  )
  world.edit({ tls: null })
  world.revoke(MEMBERS)
  await settle(world)
  deepEqual([stages(world), world.distrustMs], [[undefined], 0])
})

test('in eleven years with an operator that runs every other month, nothing expires', {
  tags: ['slow'],
}, async () => {
  const world = await settled(MANAGED)
  const [pods, authorities, certificates] = [uids(world), new Set(), new Set()]
  for (let month = 0; month < 132; month += 2) {
    world.tick(61 * DAY_MS)
    await assertSecure(world)
    authorities.add(file(world, CA))
    certificates.add(file(world, MEMBERS))
  }
  deepEqual([uids(world), world.distrustMs, authorities.size, certificates.size], [pods, 0, 3, 34])
})

const damage = (name: string, key: string) => (world: TestWorld) =>
  Object.assign(objectAt(world.kube.find('Secret', name), 'data'), { [key]: 'anVuaw==' })

for (const [what, happen, hasNewCa] of [
  ['a request', rotate, true],
  ['a deleted CA', (world: TestWorld) => world.revoke(CA), true],
  ["damage to the CA's key", damage(CA, 'tls.key'), true],
  ['a deleted certificate', (world: TestWorld) => world.revoke(MEMBERS), false],
  ["damage to the members' key", damage(MEMBERS, 'tls.key'), false],
  ['damage to ca.crt', damage(MEMBERS, 'ca.crt'), false],
] as const) {
  test(`after ${what}, members get new certificates and always trust each other`, async () => {
    const world = await settled(MANAGED)
    const [pods, ca, certificate] = [uids(world), file(world, CA), file(world, MEMBERS)]
    happen(world)
    await assertSecure(world)
    notEqual(file(world, MEMBERS), certificate)
    deepEqual([uids(world), world.distrustMs, file(world, CA) !== ca], [pods, 0, hasNewCa])
  })
}

test('removing rotatedAt replaces nothing', async () => {
  const world = await settled({ tls: { members: { rotatedAt: '2026-01-01T00:00:00Z' } } })
  const certificate = file(world, MEMBERS)
  world.edit({ tls: { members: { rotatedAt: null } } })
  await assertSecure(world)
  equal(file(world, MEMBERS), certificate)
})

test('after the loss of both Secrets, a rollout waits until all voters have reloaded', async () => {
  const world = await settled(MANAGED)
  const pods = uids(world)
  world.staleMounts = new Set(['zk-1'])
  for (const name of [CA, MEMBERS]) world.revoke(name)
  world.edit({ image: 'node:better' })
  await world.settle(30)
  deepEqual([uids(world), world.condition('Ready')['reason']], [pods, 'CertificatesPending'])
  world.staleMounts = new Set()
  await assertSecure(world)
})

test("a member that doesn't load the new CA holds up its use, and is named", async () => {
  const world = await settled(MANAGED)
  world.staleMounts = new Set(['zk-observers-0'])
  rotate(world)
  await world.settle(30)
  ok(world.kube.find('Pod', 'zk-observers-0')?.metadata.annotations?.[Annotation.touchedAt])
  world.tick(DAY_MS)
  await world.settle(10)
  match(textAt(world.condition('Degraded'), 'message')!, /waiting for zk-observers-0 to load/)
  world.staleMounts = new Set()
  await assertSecure(world)
  equal(world.distrustMs, 0)
})

test("members that don't report their certificates get five minutes for each step", async () => {
  const world = await settled(MANAGED)
  world.ensemble.figures = () => ({ certificates: undefined })
  rotate(world)
  for (let step = 0; step < 2; step++) {
    equal(await world.settle(30), false)
    world.tick(300_000)
  }
  await settle(world)
  deepEqual([file(world, MEMBERS, 'ca.crt'), world.distrustMs], [file(world, CA), 0])
})

test('an ensemble recovers from certificates that have expired', async () => {
  const world = await settled(MANAGED)
  world.tick(4000 * DAY_MS)
  ok(world.distrustMs > 0)
  await assertSecure(world)
})

for (const name of [CA, MEMBERS]) {
  test(`someone else's Secret ${name} is neither changed nor used`, async () => {
    const world = await existing()
    world.issue(name)
    world.edit({ tls: { members: {} } })
    await world.settle(20)
    deepEqual(
      [world.condition('Degraded')['reason'], file(world, name), stages(world)],
      ['NameTaken', 'cert', [undefined]],
    )
  })
}

for (const [from, kinds, keepsCa] of [
  ['apps', [], false],
  ['apps', ['Secret'], true],
  ['original', ['Secret', 'ConfigMap', 'StatefulSet', 'Pod'], false],
] as const) {
  test(`a restore from namespace ${from} with ${kinds.join() || 'only its claims'} has TLS`, async () => {
    const world = await settled(MANAGED)
    const ca = file(world, CA)
    world.copy(from, kinds)
    await assertSecure(world)
    equal(file(world, CA) === ca, keepsCa)
    for (const name of [CA, MEMBERS])
      equal(controllerUid(world.kube.find('Secret', name)!), world.cluster.metadata.uid)
  })
}

test('naming the Secret, as before a rollback, restarts nothing and ends the renewals', async () => {
  const world = await settled(MANAGED)
  const before = [uids(world), file(world, MEMBERS)]
  world.edit({ tls: { members: { secretName: MEMBERS } } })
  world.tick(200 * DAY_MS)
  await settle(world)
  deepEqual([uids(world), file(world, MEMBERS)], before)
})

test('TLS begins when a live migration has finished', async () => {
  const servers = 'zk-0.zk-headless.old.svc.cluster.local:2181'
  const migrateFrom = { servers, superUserSecret: 'super', stage: 'Shadow' }
  const world = new TestWorld(SEED, { tls: { members: {} }, migrateFrom })
  world.old.create([1, 2, 3], [])
  const data = { username: 'c3VwZXI=', password: 'b2xk' }
  world.kube.create({ ...KINDS.secret, metadata: { name: 'super', namespace: 'apps' }, data })
  Object.assign(world, { workload: new TestOldWorkload(world) })
  await settle(world)
  world.edit({ migrateFrom: { stage: 'Switch' } })
  await settle(world)
  deepEqual(stages(world), [undefined])
  world.edit({ migrateFrom: { stage: 'Finish' } })
  for (let i = 0; i < 200 && stages(world).every(stage => stage === undefined); i++)
    await world.settle(1)
  for (const id of [1, 2, 3]) world.old.stop(id)
  await assertSecure(world)
})

const EVENTS: readonly ((world: TestWorld) => unknown)[] = [
  rotate,
  world => world.revoke(CA),
  world => world.tick(20 * DAY_MS),
  world => world.deletePod(world.random.pick(world.kube.all('Pod')).metadata.name),
  world => world.edit({ observers: { replicas: world.random.int(3) } }),
  world => (world.kube.conflictOdds = world.random.pick([0, 3])),
]

for (const seed of seeds(4)) {
  test(`overlapping replacements and crashes never cause distrust (seed ${seed})`, async () => {
    const world = await settled(MANAGED, seed)
    for (let i = 0; i < 16; i++) {
      world.random.pick(EVENTS)(world)
      world.crashIn = world.random.int(10)
      await world.settle(world.random.int(15))
    }
    world.crashIn = undefined
    world.kube.conflictOdds = 0
    await assertSecure(world)
    equal(world.distrustMs, 0)
  })
}
