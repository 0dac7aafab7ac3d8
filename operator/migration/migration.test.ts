/** The live migration in the model: its stages, the way back, edits in the middle, and crashes. */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../tools/test-helpers/seed.ts'
import type { JsonObject } from '../api/manifest.ts'
import { listAt, objectAt, textAt } from '../api/read.ts'
import { runBothLoops } from '../applications/testing/both-loops.ts'
import { assertHealthy, SEED, settled, voters } from '../controller/testing/scenario-helpers.ts'
import { TestWorld } from '../controller/testing/simulated-cluster.ts'
import { TestOldWorkload } from './testing/old-workload.ts'

const OLD = [1, 2, 3]
const NEW = [11, 12, 13]
const SOURCE = { servers: 'zk-0.zk-headless.old.svc.cluster.local:2181', superUserSecret: 'super' }

function begin(
  stage: string,
  seed: number = SEED,
  observers: readonly number[] = [],
): TestWorld & { readonly workload: TestOldWorkload } {
  const world = new TestWorld(seed, { migrateFrom: { ...SOURCE, stage } })
  world.old.create(OLD, observers)
  createSecret(world)
  return Object.assign(world, { workload: new TestOldWorkload(world) })
}

function createSecret({ kube }: TestWorld): void {
  const metadata = { name: 'super', namespace: 'apps' }
  const data = { username: 'c3VwZXI=', password: 'b2xk' }
  kube.create({ apiVersion: 'v1', kind: 'Secret', metadata, data })
}

function ask(world: TestWorld, stage: string, more: JsonObject = {}): void {
  world.edit({ migrateFrom: { ...SOURCE, stage, ...more } })
}

async function settle(world: TestWorld): Promise<void> {
  ok(
    await world.settle(),
    [...[...new Set(world.log)].slice(-20), world.plan.step.message].join('\n'),
  )
  assertHealthy(world)
}

async function reach(world: TestWorld, ...stages: readonly string[]): Promise<TestWorld> {
  for (const stage of stages) {
    ask(world, stage)
    await settle(world)
    equal(status(world)['stage'], stage)
  }
  return world
}

function status(world: TestWorld): JsonObject {
  return objectAt(world.cluster, 'status', 'migration')
}

function obstacles(world: TestWorld): readonly (string | undefined)[] {
  return listAt(status(world), 'obstacles').map(each => textAt(each, 'name'))
}

function listedIds(world: TestWorld): readonly number[] {
  return world.ensemble.leader?.disk.config?.members.map(({ id }) => id) ?? []
}

/** The cluster stays as it is, for this reason. */
async function assertStuck(world: TestWorld, reason: string, message: RegExp): Promise<void> {
  equal(await world.settle(80), false)
  equal(world.condition('Degraded')['reason'], reason)
  match(textAt(world.condition('Degraded'), 'message') ?? '', message)
  deepEqual(world.ensemble.violations, [])
}

test('a healthy migration has no condition that raises an alert', async () => {
  const world = begin('Check')
  world.edit({ backup: { destination: { url: 's3://backups/zk' } } })
  for (const stage of ['Check', 'Shadow', 'Switch']) {
    await reach(world, stage)
    const types = ['Ready', 'QuorumAvailable', 'Degraded', 'DataAtRisk']
    deepEqual(
      types.map(type => world.condition(type)['status']),
      ['True', 'True', 'False', 'False'],
      stage,
    )
    equal(world.condition('BackupHealthy')['reason'], 'Migrating')
    ok(world.plan.desired.input.facts.migration !== undefined, 'no observers are expected')
  }
})

test('the four stages end in an ordinary cluster', async () => {
  const world = await reach(begin('Check'), 'Check')
  deepEqual([...world.kube.objects.values()].map(({ kind }) => kind).sort(), [
    'Secret',
    'ZkCluster',
  ])

  await reach(world, 'Shadow')
  deepEqual(listedIds(world), OLD)
  equal(world.ensemble.leader?.disk.config?.version, 1n)
  const { digests, memoryNeeded, lag } = status(world)
  deepEqual([digests, memoryNeeded, typeof lag], ['Equal', '1920Mi', 'number'])
  match(JSON.stringify(world.kube.find('NetworkPolicy', 'zk')), /metadata.name":"old"/)

  await reach(world, 'Switch')
  deepEqual([voters(world), listedIds(world)], [NEW, [...OLD, ...NEW]])

  world.old.setClients(2, 1)
  ask(world, 'Finish')
  await assertStuck(world, 'MigrationBlocked', /Clients are connected to old member 2/)
  world.old.setClients(2, 0)
  await reach(world, 'Finish')
  deepEqual(listedIds(world), NEW)
  ok(!JSON.stringify(world.kube.find('NetworkPolicy', 'zk')).includes('"old"'))

  for (const id of OLD) world.old.stop(id)
  world.old.asked.clear()
  world.edit({ voters: 5, observers: { replicas: 1, membership: 'Dynamic' } })
  await settle(world)
  deepEqual(listedIds(world), [...NEW, 14, 15, 20])
  world.loseDisk(1)
  await settle(world)
  world.edit({ voters: 3 })
  await settle(world)
  deepEqual(voters(world), NEW)
  match(
    textAt(world.kube.find('ConfigMap', 'zk-discovery'), 'data', 'ZOOKEEPER_SERVERS') ?? '',
    /^zk-0\..*,zk-2\.[^,]*$/,
  )
  world.remake({})
  await settle(world)
  deepEqual([voters(world), [...world.old.asked]], [NEW, []])
})

test('the way back restores the old roles, and a new cluster can begin on the claims', async () => {
  const world = await reach(begin('Shadow', SEED, [4]), 'Shadow', 'Switch', 'Shadow')
  deepEqual([voters(world), listedIds(world)], [OLD, [...OLD, 4]])
  world.remake({ migrateFrom: { ...SOURCE, stage: 'Shadow' } })
  await assertStuck(world, 'MigrationBlocked', /Secret super does not exist/)
  createSecret(world)
  await reach(world, 'Shadow', 'Switch')
  deepEqual(voters(world), NEW)
})

test('the leader stays until Apache knows the addresses of its successors', async () => {
  const world = await reach(begin('Shadow'), 'Shadow')
  for (const [stage, successor] of [
    ['Switch', 'zk-0'],
    ['Shadow', 'old member 1'],
  ] as const) {
    const leader = world.ensemble.leader?.id
    ask(world, stage)
    const isHeld = (): boolean => world.plan.step.message.startsWith('the leader stays')
    for (let pass = 0; pass < 40 && !isHeld(); pass++) await world.settle(1)
    match(world.plan.step.message, new RegExp(`until ${successor} has served for a minute`))
    deepEqual([voters(world).length, world.ensemble.leader?.id], [4, leader])
    await reach(world, stage)
  }
})

test('the way back needs no new member that is broken', async () => {
  const world = await reach(begin('Shadow'), 'Shadow', 'Switch')
  world.edit({ image: 'node:bad' })
  await world.settle(40)
  ask(world, 'Shadow')
  await world.settle(80)
  deepEqual([listedIds(world), world.ensemble.violations], [OLD, []])
})

test('obstacles hold the votes until they are gone or accepted', async () => {
  const world = await reach(begin('Shadow'), 'Shadow')
  const shadow = world.ensemble.shadow!
  world.old.settings = { ...world.old.settings, skipsAcl: true }
  world.ensemble.shadow = { ...shadow, calledBy: [1, 2], digestMismatches: 1 }
  ask(world, 'Switch')
  await assertStuck(world, 'MigrationBlocked', /skipACL=yes/)
  deepEqual(obstacles(world), ['SkipAcl', 'PodsUnreachable', 'DigestsDiffered'])
  world.ensemble.shadow = shadow
  ask(world, 'Switch', { accept: ['SkipAcl'] })
  await assertStuck(world, 'MigrationBlocked', /Switch waits for DigestsDiffered/)
  deepEqual(listedIds(world), OLD)
  ask(world, 'Switch', { accept: ['SkipAcl', 'DigestsDiffered'] })
  await settle(world)
  deepEqual(voters(world), NEW)
})

test('an old member that is gone delays the migration until that is accepted', async () => {
  const world = await reach(begin('Shadow'), 'Shadow')
  world.old.stop(2)
  ask(world, 'Finish')
  equal(await world.settle(40), false)
  deepEqual([listedIds(world), obstacles(world)], [OLD, ['MemberDown']])
  ask(world, 'Finish', { accept: ['MemberDown'] })
  await settle(world)
  deepEqual(listedIds(world), NEW)
})

for (const accepted of ['MemberDown', 'MemberDown:2']) {
  test(`${accepted} does not cover a second member that is down on the way back`, async () => {
    const world = await reach(begin('Shadow'), 'Shadow', 'Switch')
    for (const id of [2, 3]) world.old.stop(id)
    ask(world, 'Shadow', { accept: [accepted] })
    equal(await world.settle(80), false)
    deepEqual(voters(world), [1, ...NEW])
    match(textAt(status(world), 'next', 'description') ?? '', /MemberDown:3\.$/)
    world.old.start(3)
    await settle(world)
    deepEqual(voters(world), [1, 3])
  })
}

test("the status leads through Bitnami's steps, and Switch waits for a safe list", async () => {
  const world = begin('Check')
  const { workload, old } = world
  const next = async (passes: number = 1): Promise<string> => {
    for (let pass = 0; pass < passes; pass++) await world.settle(1)
    return textAt(status(world), 'next', 'command')?.replace(/^.*? && /, '') ?? ''
  }
  const first = OLD.map(id => `${old.hostOf(id)}:2888:3888::${id}`).join(' ')
  Object.assign(workload, { strategy: 'RollingUpdate', variables: { ZOO_SERVERS: first } })
  const { settings } = old
  old.settings = { ...settings, keys: new Map(), hasAllKeys: true }
  match(await next(10), /^kubectl -n apps patch zkcluster zk .*"Shadow"/)
  await reach(world, 'Shadow')
  match(await next(), /helm upgrade -n old 'it'\\''s' .* --version 13.8.8 .*"OnDelete"/)
  workload.strategy = 'OnDelete'
  match(
    await next(),
    /env statefulset.zk -c zookeeper ZOO_RECONFIG_ENABLED=yes JDK_JAVA_OPTIONS=\S+RetryMs=1000$/,
  )
  workload.variables = { ...workload.variables, ZOO_RECONFIG_ENABLED: 'yes' }
  const leader = world.ensemble.leader!.id
  for (const id of [...OLD.filter(each => each !== leader), leader]) {
    equal(await next(), '')
    world.tick(60_000)
    equal(await next(), `kubectl -n old delete pod zk-${id - 1}`)
    workload.restart(`zk-${id - 1}`)
  }
  old.settings = settings
  ask(world, 'Switch')
  const servers = /"zooServers":"(.*?)"/.exec(await next(5))?.[1] ?? ''
  match(servers, /::3 zk-0.zk-headless.apps.svc.cluster.local:2888:3888::11 .*::13$/)
  for (const unsafe of [first, servers.replace('::13', ':observer::13'), '']) {
    workload.variables = { ...workload.variables, ZOO_SERVERS: unsafe }
    await next(5)
    deepEqual([listedIds(world), obstacles(world)], [OLD, ['StaticServers']])
  }
  workload.variables = { ...workload.variables, ZOO_SERVERS: servers }
  await reach(world, 'Switch')
  world.tick(60_000)
  old.setClients(2, 1)
  equal(await next(), 'kubectl -n old delete pod zk-1')
  old.setClients(2, 0)
  match(await next(), /"Finish"/)
  await reach(world, 'Finish')
  match(await next(), /'CHART: zookeeper' && helm uninstall -n old.*"migrateFrom":null/)
  world.edit({ migrateFrom: null })
  equal(await next(), '')
})

test('back at Check, the status gives up without cutting off clients or old members', async () => {
  const world = begin('Shadow')
  await reach(world, 'Shadow', 'Switch')
  const next = async (): Promise<string> => {
    await settle(world)
    return JSON.stringify(status(world)['next'])
  }
  const { workload } = world
  workload.variables = { ZOO_SERVERS: 'zk-0.zk-headless.apps.svc.cluster.local:2888:3888::11' }
  world.edit({ extraServices: [{ name: 'former' }] })
  ask(world, 'Check')
  match(await next(), /Service former would be deleted/)
  deepEqual(voters(world), OLD)
  world.edit({ extraServices: null })
  match(await next(), /helm upgrade .*zooServers.":."."/)
  workload.variables = {}
  match(await next(), /delete zkcluster.zk pvc.data-zk-0 pvc.data-zk-1 pvc.data-zk-2 --/)
  for (const id of OLD) world.old.stop(id)
  await world.settle(5)
  equal(textAt(status(world), 'next', 'command'), undefined)
})

test('the super user goes into a variable that the old release does not set', async () => {
  const world = begin('Shadow')
  world.edit({ migrateFrom: { superUserSecret: null } })
  world.workload.variables = { SERVER_JVMFLAGS: '-Dzookeeper.snapCount=9' }
  await settle(world)
  match(
    textAt(status(world), 'next', 'command') ?? '',
    / zookeeper JDK_JAVA_OPTIONS="-D\S+superDigest\S+ -D\S+DelayDuringRetryMs=1000"/,
  )
})

test("the longer wait for a new leader does not replace the old release's own flags", async () => {
  const world = begin('Shadow')
  world.old.settings = { ...world.old.settings, keys: new Map(), hasAllKeys: true }
  world.workload.variables = { JDK_JAVA_OPTIONS: '-Dzookeeper.snapCount=9' }
  await settle(world)
  match(textAt(status(world), 'next', 'command') ?? '', / zookeeper ZOO_RECONFIG_ENABLED=yes$/)
})

test('Switch waits until the SASL users of the old members exist', async () => {
  const world = begin('Shadow')
  world.edit({ auth: {}, config: { enforceQuota: 'false' } })
  world.workload.variables = { ...world.workload.variables, ZOO_SERVER_USERS: 'app,solr' }
  ok(await runBothLoops(world, 500))
  ask(world, 'Switch')
  await assertStuck(world, 'MigrationBlocked', /ClientSasl: .* login of app and solr/)
})

test('the status offers no stage to a ZkCluster with the name of the old objects', async () => {
  const world = begin('Check')
  const metadata = { name: 'zk', namespace: 'apps' }
  world.kube.create({ apiVersion: 'v1', kind: 'ServiceAccount', metadata })
  await assertStuck(world, 'NameTaken', /ServiceAccount/)
  equal(textAt(status(world), 'next', 'command'), undefined)
  match(textAt(status(world), 'next', 'description') ?? '', /another name/)
})

test('the check finds that spec.auth would turn quotas on', async () => {
  const world = begin('Check')
  world.edit({ auth: {} })
  await assertStuck(world, 'MigrationBlocked', /enforceQuota=false/)
})

test('a changed or deleted migrateFrom in the middle moves no vote', async () => {
  const world = await reach(begin('Shadow'), 'Shadow')
  ask(world, 'Switch', { servers: 'elsewhere:2181' })
  while (voters(world).length < 5) await world.settle(1)
  world.edit({ migrateFrom: null })
  world.kube.delete(world.kube.find('ConfigMap', 'zk-ensemble')!)
  world.loseDisk(2)
  await assertStuck(world, 'MigrationHeld', /no vote moves/)
  deepEqual([voters(world), status(world)['stage']], [[...OLD, 11, 12], 'Switching'])
  ok(!world.old.asked.has('elsewhere'))
  await reach(world, 'Switch')
  world.edit({ migrateFrom: null })
  world.loseDisk(0)
  await assertStuck(world, 'MigrationHeld', /no vote moves/)
  deepEqual([voters(world), listedIds(world)], [NEW, [...OLD, ...NEW]])
  await reach(world, 'Finish')
})

test('a migration cannot begin with Switch or Finish, or in an ensemble that exists', async () => {
  for (const stage of ['Switch', 'Finish']) {
    const world = begin(stage)
    await assertStuck(world, 'MigrationBlocked', /cannot begin with/)
    deepEqual(world.kube.all('Pod'), [])
  }
  const world = await settled()
  ask(world, 'Shadow')
  await assertStuck(world, 'MigrationBlocked', /this ensemble exists/)
  deepEqual([...world.old.asked], [])
})

test('a ZkCluster that is created again over its claims continues the migration', async () => {
  const world = await reach(begin('Shadow'), 'Shadow')
  ask(world, 'Switch')
  while (voters(world).length < 5) await world.settle(1)
  world.remake({ migrateFrom: { ...SOURCE, stage: 'Shadow' } })
  createSecret(world)
  await reach(world, 'Shadow')
  deepEqual(listedIds(world), OLD)
  for (let left = 3; left > 0 && obstacles(world).length > 0; left--) {
    const advice = textAt(status(world), 'next', 'description') ?? ''
    const [, pod = ''] = /^(\S+) has not started as part of a migration/.exec(advice) ?? []
    ok(pod !== '', advice)
    world.kube.delete(world.kube.find('Pod', pod)!)
    await settle(world)
  }
  await reach(world, 'Switch')
})

function startList({ kube }: TestWorld): string | undefined {
  return textAt(kube.find('ConfigMap', 'zk-ensemble'), 'data', 'members')
}

/** In every pass the status names the split, and the operator keeps its list of members. */
async function assertSplit(world: TestWorld, list: string | undefined): Promise<void> {
  for (let pass = 0; pass < 20; pass++) {
    await world.settle(1)
    equal(startList(world), list)
    match(world.plan.step.step, /^(refused|apply)$/)
    equal(world.condition('Ready')['status'], 'False')
    equal(world.condition('Degraded')['reason'], 'TwoEnsembles')
    ok(obstacles(world).includes('TwoEnsembles'))
    ok(textAt(world.cluster, 'status', 'leader') !== 'old member 2')
  }
}

test('old members that forget Switch are never followed, and the remedy works', async () => {
  const world = await reach(begin('Shadow'), 'Shadow', 'Switch')
  const list = startList(world)
  world.old.forget(['old-2', 'old-1'])
  world.edit({ config: { maxClientCnxns: '99' } })
  ask(world, 'Shadow')
  await assertSplit(world, list)
  equal(world.condition('QuorumAvailable')['status'], 'True')
  const event = world.kube.events.find(({ reason }) => reason === 'TwoEnsembles')
  match(event?.message ?? '', /old member 2 leads voters 1,2,3, which .* stop all old members/)

  world.ensemble.isCut = true
  for (const pod of ['zk-0', 'zk-1', 'zk-2']) world.deletePod(pod)
  await assertSplit(world, list)
  equal(world.condition('QuorumAvailable')['reason'], 'TwoEnsembles')
  world.kube.delete(world.kube.find('ConfigMap', 'zk-ensemble')!)
  await assertSplit(world, list)
  world.edit({ paused: true })
  await assertSplit(world, list)
  equal(status(world)['stage'], 'Switch')

  world.ensemble.isCut = false
  world.edit({ paused: false })
  for (const id of OLD) world.old.stop(id)
  ask(world, 'Finish', { accept: ['MemberDown'] })
  await settle(world)
  deepEqual(listedIds(world), NEW)
})

test('after a split in the middle of Switch, a recovery replaces the old voters', async () => {
  for (const count of [4, 5, 6]) {
    const world = await reach(begin('Shadow'), 'Shadow')
    ask(world, 'Switch')
    while (startList(world)?.match(/participant/g)?.length !== count) await world.settle(1)
    world.old.forget(['old-2', 'old-1', 'old-3', 'zk-2'])
    await assertSplit(world, startList(world))
    for (const id of OLD) world.old.stop(id)
    world.deletePod('zk-2')
    await world.settle(10)
    const token = (): string => textAt(world.cluster, 'status', 'recovery', 'token') ?? ''
    equal(token(), '')
    ask(world, 'Finish', { accept: ['MemberDown'] })
    await assertStuck(world, 'QuorumLost', /the old voters are gone.*data of zk-0/)
    world.edit({ recover: { member: 'zk-0', token: token() } })
    await settle(world)
    deepEqual([listedIds(world), voters(world)], [NEW, NEW])
  }
})

test('votes that an administrator gives back in one reconfiguration are followed', async () => {
  const world = await reach(begin('Shadow'), 'Shadow', 'Switch')
  const { address, operator, disk } = world.ensemble.leader!
  const joining = OLD.map(id => `server.${id}=${world.old.hostOf(id)}:2888:3888:participant`)
  const change = { joining, leaving: NEW, ifVersion: disk.config!.version }
  deepEqual(await world.ensemble.reconfig(address, operator!, change), { ok: true })
  await reach(world, 'Shadow')
})

test('with guardPods, a Secret without the label of the cluster goes nowhere', async () => {
  const world = begin('Check')
  world.kube.guardsPods = true
  await assertStuck(world, 'MigrationBlocked', /Secret super lacks the label/)
  deepEqual([...world.old.asked], [])
})

test('a copy from the middle of a migration contacts no old member', async () => {
  const world = await reach(begin('Shadow'), 'Shadow', 'Switch')
  for (const id of OLD) world.old.stop(id)
  world.old.asked.clear()
  world.copy('original', ['ConfigMap', 'StatefulSet'])
  await world.settle(60)
  deepEqual([listedIds(world), [...world.old.asked], world.ensemble.violations], [NEW, [], []])
})

test('kills, lost disks, crashes of the operator and changes of mind lose no write', async t => {
  for (const seed of seeds(2)) {
    t.diagnostic(`ZKCLUSTER_SEED=${seed}`)
    const world = begin('Shadow', seed)
    const { random, ensemble } = world
    while (world.kube.all('Pod').length === 0) await world.settle(1)
    for (let i = 0; i < 150; i++) {
      const margin = ensemble.margin()
      const isWhole = margin !== undefined && margin.synced.length === Math.max(3, margin.voters)
      if (random.oneIn(20)) ask(world, random.oneIn(3) ? 'Shadow' : 'Switch')
      if (random.oneIn(4)) world.crashIn = random.int(40)
      const fault = random.int(50)
      if (fault < 2) world.old.stop(1 + random.int(3))
      else if (fault < 4) world.deletePod(`zk-${random.int(3)}`)
      else if (fault === 4 && isWhole) world.loseDisk(random.int(3))
      else if (fault === 5) world.edit({ config: { maxClientCnxns: String(100 + i) } })
      if (random.oneIn(4)) for (const id of OLD) world.old.start(id)
      await world.settle(1)
      const count = voters(world).length
      ok(count === 0 || count >= 2, `${count} voter`)
    }
    world.crashIn = undefined
    for (const id of OLD) world.old.start(id)
    const isBack = seed % 2 === 0
    await reach(world, isBack ? 'Shadow' : 'Finish')
    deepEqual(listedIds(world), isBack ? OLD : NEW)
    ok(!world.kube.events.some(({ reason }) => reason === 'TwoEnsembles'))
  }
})

test('a stop and another StorageClass wait for the end of the migration', async () => {
  const world = await reach(begin('Shadow'), 'Shadow', 'Switch')
  const pods = (): readonly string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)
  const before = pods()
  world.offer('fast')
  world.edit({ stopped: true, storage: { data: { storageClassName: 'fast' } } })
  equal(await world.settle(20), false)
  equal(
    world.condition('Ready')['message'],
    'the ensemble cannot be stopped yet: a migration is still in progress',
  )
  deepEqual(pods(), before)
  deepEqual(voters(world), NEW)
})
