/** spec.adoptFrom: the checks before the old ensemble stops, and the names that stay. */

import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { parse } from 'yaml'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { KINDS, type Kind } from '../../api/kinds.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { listAt, objectAt, textAt } from '../../api/read.ts'
import { PRAVEGA_ZOO_CFG } from '../../migration/testing/old-workload.ts'
import { Administrator } from '../testing/administrator.ts'
import { assertHealthy, SEED, settled, voters } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const LABEL = { 'zkcluster.dev/cluster': 'zk' }
const BITNAMI = { adoptFrom: 'Bitnami' }
const THREE = ['data-zk-0', 'data-zk-1', 'data-zk-2']

/** A new ZkCluster beside these claims, and the Service of their ensemble. */
function beside(
  spec: JsonObject,
  claims: readonly string[],
  more: object = { labels: LABEL },
): TestWorld {
  const world = new TestWorld(SEED, spec)
  for (const name of claims) {
    const metadata = { name, namespace: 'apps', ...more }
    const spec = { volumeName: name, resources: { requests: { storage: '1Gi' } } }
    world.kube.create({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec })
  }
  const metadata = { name: 'zk-headless', namespace: 'apps' }
  world.kube.create({ apiVersion: 'v1', kind: 'Service', metadata })
  return world
}

/** `reason: message` of Ready. The operator must have created nothing. */
async function verdict(world: TestWorld): Promise<string> {
  const { size } = world.kube.objects
  for (let rounds = 0; rounds < 3; rounds++) await world.reconcile()
  equal(world.kube.objects.size, size)
  const ready = world.condition('Ready')
  return `${textAt(ready, 'reason')}: ${textAt(ready, 'message')}`
}

const OWNED = {
  labels: LABEL,
  ownerReferences: [{ apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'zk', uid: 'old' }],
}

for (const [what, world, message] of [
  ['no claims', beside(BITNAMI, []), /there is no claim data-zk-0 to adopt/],
  ['no labels', beside(BITNAMI, THREE, {}), /-n apps label pvc data-zk-0 data-zk-1 data-zk-2 zk/],
  ['a standalone server', beside(BITNAMI, ['data-zk-0']), /only 1 of 3 voters would have data/],
  ['too few voters', beside({ ...BITNAMI, voters: 1 }, THREE), /data-zk-1 exists, but voters is 1/],
  [
    'too few voters and no labels',
    beside({ ...BITNAMI, voters: 1 }, THREE, {}),
    /data-zk-1 exists, but voters is 1/,
  ],
  [
    'log claims without storage.log',
    beside(BITNAMI, [...THREE, 'data-log-zk-0']),
    /data-log-zk-0 holds the transaction log .* with storage.log/,
  ],
  [
    'claims that their StatefulSet owns',
    beside(BITNAMI, THREE, OWNED),
    /deleted with the old StatefulSet/,
  ],
  [
    "pravega's labels",
    beside({ adoptFrom: 'Pravega' }, THREE, { labels: { ...LABEL, uid: 'old' } }),
    /label pvc data-zk-0 data-zk-1 data-zk-2 app- uid-$/,
  ],
  [
    'whenDeleted: Delete',
    beside({ ...BITNAMI, storage: { whenDeleted: 'Delete' } }, THREE),
    /whenDeleted to Retain/,
  ],
] as const) {
  test(`an adoption with ${what} is refused while the old ensemble serves`, async () => {
    const said = await verdict(world)
    match(said, /^ClaimInTheWay: /)
    match(said, message)
  })
}

test('five claims of a plain StatefulSet are refused for three voters', async () => {
  for (const labels of [{}, LABEL]) {
    const world = beside({}, THREE)
    const metadata = { name: 'data-zk-4', namespace: 'apps', labels }
    world.kube.create({ ...KINDS.claim, metadata, spec: { volumeName: 'fifth' } })
    match(await verdict(world), /^ClaimInTheWay: claim data-zk-4 exists, but voters is 3/)
  }
})

test('owners of files, variables, quotas and kept objects are checked before the stop', async () => {
  const world = beside({ ...BITNAMI, auth: {} }, THREE)
  const create = (kind: Kind, name: string, body: object, namespace = 'apps'): unknown =>
    world.kube.create({ ...kind, metadata: { name, namespace }, ...body })
  const env = [
    { name: 'ZOO_CFG_audit_enable', value: 'true' },
    { name: 'ZOO_CFG_admin_serverPort' },
  ]
  const containers = [{ env, envFrom: [{ configMapRef: { name: 'more' } }] }]
  create(KINDS.statefulSet, 'zk', { spec: { template: { spec: { containers } } } })
  create(KINDS.configMap, 'more', { data: { ZOO_CFG_maxCnxns: '9' } })
  create(KINDS.volume, 'data-zk-1', { spec: { hostPath: { path: '/zk' } } }, '')
  match(await verdict(world), /^ClaimInTheWay: .* data-zk-1 ignores fsGroup.* 1001, not 1000/)
  world.edit({ pod: { securityContext: { runAsUser: 1001 } } })
  match(
    await verdict(world),
    /^SettingsDiffer: .*: enforceQuota=false, maxCnxns=9, audit.enable=true\./,
  )
  world.edit({ config: { 'audit.enable': 'true', maxCnxns: '9' } })
  match(await verdict(world), /^SettingsDiffer: .*: enforceQuota=false\./)
  world.edit({ config: { enforceQuota: 'false' } })
  match(await verdict(world), /^OldEnsembleExists/)
  const annotations = { 'helm.sh/resource-policy': 'keep' }
  world.kube.create({ ...KINDS.service, metadata: { name: 'zk', namespace: 'apps', annotations } })
  match(await verdict(world), /^NameTaken: Service\/zk would outlast helm uninstall/)
})

/** An adoption beside an old StatefulSet with this container, whose ConfigMap `conf` has `files`. */
function besideServers(spec: JsonObject, container: object, files: object = {}): TestWorld {
  const world = beside(spec, THREE)
  const create = (kind: Kind, name: string, body: object): unknown =>
    world.kube.create({ ...kind, metadata: { name, namespace: 'apps' }, ...body })
  const containers = [{ volumeMounts: [{ name: 'conf', mountPath: '/conf' }], ...container }]
  const volumes = [{ name: 'conf', configMap: { name: 'conf' } }]
  create(KINDS.statefulSet, 'zk', { spec: { template: { spec: { containers, volumes } } } })
  create(KINDS.configMap, 'conf', { data: files })
  const flags = `${BUFFER} -Dzookeeper.SASLAuthenticationProvider.superPassword=hunter2`
  create(KINDS.secret, 'flags', { data: { JVMFLAGS: btoa(flags) } })
  return world
}

/** Runs the command of the status, after which the adoption must be able to go ahead. */
async function followAdvice(world: TestWorld): Promise<Record<string, unknown>> {
  match(await verdict(world), /^SettingsDiffer/)
  const administrator = new Administrator(world)
  const [command = ''] = administrator.advice
  ok(administrator.run(command), command)
  match(await verdict(world), /^OldEnsembleExists/)
  equal(administrator.run(command), false, 'a second run could undo later edits')
  const { adoptFrom: _from, ...added } = world.cluster.spec ?? {}
  return added
}

const BUFFER = '-Djute.maxbuffer=10485760'
const variable = (name: string, value: string) => ({ env: [{ name, value }] })
const reference = (kind: string, name: string, key: string) => ({
  env: [{ name: 'JVMFLAGS', valueFrom: { [kind]: { name, key } } }],
})

for (const [place, container, files] of [
  ['JVMFLAGS', variable('JVMFLAGS', `-Xmx1g ${BUFFER}`)],
  ['SERVER_JVMFLAGS', variable('SERVER_JVMFLAGS', BUFFER)],
  ['JAVA_TOOL_OPTIONS', variable('JAVA_TOOL_OPTIONS', `-Djute.maxbuffer=1 ${BUFFER}`)],
  [
    'another variable',
    { env: [...variable('A', BUFFER).env, ...variable('JVMFLAGS', '$(A)').env] },
  ],
  ['a ConfigMap', reference('configMapKeyRef', 'conf', 'flags'), { flags: BUFFER }],
  ['a Secret', reference('secretKeyRef', 'flags', 'JVMFLAGS')],
  ['envFrom', { envFrom: [{ secretRef: { name: 'flags' } }] }],
  ['java.env', {}, { 'java.env': `export JVMFLAGS="${BUFFER}"\r\n# -Djute.maxbuffer=1\r\n` }],
  ['the command', { command: ['sh', '-c', `JVMFLAGS='${BUFFER}' exec zkServer.sh`] }],
] as const) {
  test(`an adoption waits for a jute.maxbuffer in ${place}`, async () => {
    for (const adoptFrom of ['Bitnami', 'Pravega']) {
      const world = besideServers({ adoptFrom }, container, files)
      doesNotMatch(await verdict(world), /hunter2/)
      deepEqual(await followAdvice(world), { maxBufferBytes: 10_485_760 })
    }
  })
}

test('a jute.maxbuffer in zoo.cfg counts on neither side, because servers ignore it', async () => {
  const line = { 'jute.maxbuffer': '10485760' }
  const ignored = besideServers(BITNAMI, variable('ZOO_CFG_jute_maxbuffer', '10485760'))
  match(await verdict(ignored), /^OldEnsembleExists/)
  const misplaced = besideServers({ ...BITNAMI, config: line }, variable('JVMFLAGS', BUFFER))
  match(await verdict(misplaced), /^SettingsDiffer/)
})

test("pravega's config and additionalConfig are translated, without its defaults", async () => {
  const zooCfg = `extendedTypesEnabled=true\nssl.keyStore.password=hunter2\n${PRAVEGA_ZOO_CFG}`
    .replace('snapRetainCount=3', 'snapRetainCount=10')
    .replace('maxClientCnxns=60', 'maxClientCnxns=300')
  const spec = { adoptFrom: 'Pravega', pod: variable('JVMFLAGS', '-Dmine=1') }
  const container = variable('JVMFLAGS', '-Dznode.container.checkIntervalMs=5000')
  deepEqual(await followAdvice(besideServers(spec, container, { 'zoo.cfg': zooCfg })), {
    config: {
      maxClientCnxns: '300',
      extendedTypesEnabled: 'true',
      '4lw.commands.whitelist': 'cons,envi,crst',
      'autopurge.snapRetainCount': '10',
    },
    pod: variable('JVMFLAGS', '-Dmine=1 -Dznode.container.checkIntervalMs=5000'),
  })
})

test("the manual's manifests adopt servers with default settings at once", async () => {
  const example = readFileSync('manifests/examples/adopt-pravega.yaml', 'utf8')
  const [block = ''] = commandBlocks('migrate/solr-operator.md', '3. Create the ZkCluster')
  for (const manifest of [example, block.split(/<<EOF\n|\nEOF/)[1] ?? '']) {
    const spec = objectAt(parse(manifest), 'spec')
    const world = besideServers(spec, {}, { 'zoo.cfg': PRAVEGA_ZOO_CFG })
    match(await verdict(world), /^OldEnsembleExists/)
  }
  const env = Object.entries({
    ZOO_TICK_TIME: '2000',
    ZOO_MAX_CLIENT_CNXNS: '60',
    ZOO_MAX_SESSION_TIMEOUT: '40000',
    ZOO_4LW_COMMANDS_WHITELIST: 'srvr, mntr, ruok',
  }).map(([name, value]) => ({ name, value }))
  match(await verdict(besideServers(BITNAMI, { env })), /^OldEnsembleExists/)
})

test("the defaults of our chart and example don't hide the old servers' values", async () => {
  const words = '4lw.commands.whitelist'
  const chart = { maxSessionTimeout: '40000', snapCount: '100000', [words]: 'cons' }
  const old = { maxSessionTimeout: '120000', snapCount: '500', [words]: 'cons,dump' }
  const zooCfg = Object.entries(old)
    .map(line => line.join('='))
    .join('\n')
  const world = besideServers({ ...BITNAMI, config: chart }, {}, { 'zoo.cfg': zooCfg })
  deepEqual(await followAdvice(world), { config: old })
})

test('the spec may raise a limit, and change what the old servers left at its default', async () => {
  const config = { maxClientCnxns: '900', maxSessionTimeout: '20000', extendedTypesEnabled: 'true' }
  const spec = { ...BITNAMI, config, maxBufferBytes: 16 << 20 }
  const files = { 'zoo.cfg': 'maxClientCnxns=500\nmaxSessionTimeout=40000' }
  const world = besideServers(spec, variable('JVMFLAGS', BUFFER), files)
  match(await verdict(world), /^OldEnsembleExists/)
})

test('another digest algorithm is explained instead of copied', async () => {
  const flag = '-Dzookeeper.DigestAuthenticationProvider.digestAlg'
  const world = besideServers(BITNAMI, variable('JVMFLAGS', `${flag}=SHA-256`))
  match(await verdict(world), /must keep digestAlg=SHA1.*confirm it with \S+=SHA1 in JVMFLAGS/)
  world.edit({ pod: variable('JVMFLAGS', `${flag}=SHA1`) })
  match(await verdict(world), /^OldEnsembleExists/)
})

test('an event keeps the lost settings if the old StatefulSet is deleted too early', async () => {
  for (const isEarly of [true, false]) {
    const world = besideServers(BITNAMI, variable('JVMFLAGS', BUFFER))
    await (isEarly ? verdict(world) : followAdvice(world))
    world.kube.delete(world.kube.find('StatefulSet', 'zk')!)
    await verdict(world)
    const events = world.kube.events.filter(({ reason }) => reason === 'SettingsLost')
    deepEqual(
      events.map(({ message }) => message.includes('jute.maxbuffer=10485760')),
      isEarly ? [true] : [],
    )
  }
})

test('a secret value is named, but never printed', async () => {
  const flag = '-Dzookeeper.SASLAuthenticationProvider.superPassword=hunter2'
  const env = [{ name: 'ZOO_CFG_snapCount', valueFrom: { secretKeyRef: { name: 'flags' } } }]
  const container = { env: [...env, ...variable('JVMFLAGS', flag).env] }
  const said = await verdict(besideServers(BITNAMI, container))
  match(said, /snapCount \(its value is secret\)/)
  doesNotMatch(said, /hunter2/)
})

test('members start only when the objects and pods of the old ensemble are gone', async () => {
  const world = beside(BITNAMI, THREE)
  const pod = world.kube.create({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'zk-2', namespace: 'apps' },
  })
  match(await verdict(world), /^OldEnsembleExists: .*: Service\/zk-headless and Pod\/zk-2$/)
  equal(world.condition('Degraded')['status'], 'False')
  for (const service of world.kube.all('Service')) world.kube.delete(service)
  match(await verdict(world), /^OldEnsembleExists: .*: Pod\/zk-2$/)
  world.kube.delete(pod)
  for (let rounds = 0; rounds < 5; rounds++) await world.reconcile()
  ok(world.kube.find('StatefulSet', 'zk') !== undefined, world.log.join('\n'))
})

/** An ensemble with data, whose claims are then those of `spec.adoptFrom`. */
async function adopted(spec: JsonObject): Promise<TestWorld> {
  const { adoptFrom: _from, ...plain } = spec
  const world = await settled(plain)
  for (const claim of world.kube.all('PersistentVolumeClaim')) {
    const { name, namespace } = claim.metadata
    Object.assign(claim.metadata, { labels: LABEL, annotations: {} })
    if (!name.startsWith('log-')) continue
    world.kube.delete(claim)
    const old = spec['adoptFrom'] === 'Pinot' ? `data${name}` : `data-${name}`
    world.kube.create({ ...claim, metadata: { name: old, namespace, labels: LABEL } })
  }
  world.remake(spec)
  await reaches(world, 3)
  return world
}

async function reaches(world: TestWorld, count: number): Promise<void> {
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  assertHealthy(world)
  equal(voters(world).length, count)
}

function namesOf(world: TestWorld, kind: string): readonly string[] {
  return world.kube
    .all(kind)
    .map(each => each.metadata.name)
    .sort()
}

test("Bitnami's names of claims stay when the cluster and its volumes grow", async () => {
  const world = await adopted({ ...BITNAMI, firstId: 11, storage: { log: {} } })
  world.edit({ voters: 5, observers: { replicas: 1 }, storage: { log: { size: '20Gi' } } })
  await reaches(world, 5)
  const logs = world.kube
    .all('PersistentVolumeClaim')
    .filter(each => /log/.test(each.metadata.name))
  deepEqual(
    logs
      .map(each => `${each.metadata.name} ${textAt(each, 'status', 'capacity', 'storage')}`)
      .sort(),
    [0, 1, 2, 3, 4].map(ordinal => `data-log-zk-${ordinal} 20Gi`),
  )
  for (const set of world.kube.all('StatefulSet')) {
    const pod = ['spec', 'template', 'spec'] as const
    const volumes = [
      ...listAt(set, ...pod, 'volumes').map(each => textAt(each, 'name')),
      ...listAt(set, 'spec', 'volumeClaimTemplates').map(each => textAt(each, 'metadata', 'name')),
    ]
    const mounts = listAt(listAt(set, ...pod, 'containers')[0], 'volumeMounts')
    deepEqual(new Set(mounts.map(each => textAt(each, 'name'))), new Set(volumes))
  }
})

test("Pinot's claims are adopted with their logs and with its limit for znodes", async () => {
  const spec = { adoptFrom: 'Pinot', storage: { log: {} } }
  const claims = [...THREE, ...THREE.map(name => name.replace('data', 'datalog'))]
  match(await verdict(beside({ adoptFrom: 'Pinot' }, claims)), /datalog-zk-0 .* with storage.log/)
  const world = beside(spec, claims)
  const env = [{ name: 'JVMFLAGS', value: '-Xmx1g -Djute.maxbuffer=4000000' }]
  const template = { spec: { containers: [{ env }] } }
  world.kube.create({
    ...KINDS.statefulSet,
    metadata: { name: 'zk', namespace: 'apps' },
    spec: { template },
  })
  match(await verdict(world), /^SettingsDiffer: .* jute.maxbuffer=4000000\./)
  world.edit({ pod: { env } })
  match(await verdict(world), /^OldEnsembleExists/)
  deepEqual(namesOf(await adopted(spec), 'PersistentVolumeClaim'), claims)
})

test('an adopted cluster that has shrunk is created again with its present voters', async () => {
  const world = await adopted({ adoptFrom: 'Pravega' })
  deepEqual(namesOf(world, 'Service'), ['zk', 'zk-admin-server', 'zk-client', 'zk-headless'])
  world.edit({ voters: 1 })
  await reaches(world, 1)
  world.remake({ adoptFrom: 'Pravega', voters: 1 })
  for (let rounds = 0; rounds < 5; rounds++) await world.reconcile()
  world.tick()
  deepEqual(namesOf(world, 'Pod'), ['zk-0'])
  await reaches(world, 1)
})

test('adopted claims stay in their class, until a change of the spec moves the voters', async () => {
  const storage = { data: { storageClassName: 'slow' }, log: {} }
  const world = await adopted({ ...BITNAMI, firstId: 11, storage })
  const claims = (): readonly string[] =>
    world.kube.all('PersistentVolumeClaim').map(each => each.metadata.uid)
  const [before, names] = [claims(), namesOf(world, 'PersistentVolumeClaim')]
  equal(
    world.log.some(line => /^(markMoves|renewClaimTemplates)/.test(line)),
    false,
  )
  world.offer('fast')
  world.edit({ storage: { log: { storageClassName: 'fast' } } })
  await reaches(world, 3)
  deepEqual(namesOf(world, 'PersistentVolumeClaim'), names)
  equal(
    claims().some(uid => before.includes(uid)),
    false,
  )
})
