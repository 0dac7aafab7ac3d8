/** Backups in the clouds: foreign accounts, late identities and lost volumes. */
import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { KubeError } from '../../../lib/kubernetes/errors.ts'
import { KINDS } from '../../api/kinds.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { listAt, objectAt, textAt } from '../../api/read.ts'
import { runBothLoops } from '../../applications/testing/both-loops.ts'
import { storedLogins } from '../../observe/stored-logins.ts'
import type { Mutable } from '../testing/kube.ts'
import { assertHealthy, settled, voters } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const destination = { url: 's3://backups/zk' }
const backup = { destination }
const LATEST = { timeline: '20261125T140500Z-1f3a9c07', time: '2026-11-26T00:00:00.000Z' }
const MINUTE_MS = 60_000

async function run(world: TestWorld, passes: number = 8): Promise<void> {
  for (let i = 0; i < passes; i++) {
    world.tick()
    await world.reconcile()
  }
}

function degraded(world: TestWorld): string {
  return ['status', 'reason', 'message']
    .map(key => textAt(world.condition('Degraded'), key))
    .join(' ')
}

function templateOf({ kube }: TestWorld, kind: string, name: string): JsonObject {
  return objectAt(kube.find(kind, name), 'spec', 'template')
}

function addPod(world: TestWorld, kind: string, name: string, status: JsonObject): Mutable {
  const { apiVersion, metadata } = world.kube.find(kind, name)!
  const labels = objectAt(templateOf(world, kind, name), 'metadata', 'labels')
  const owner = { apiVersion, kind, name, uid: metadata.uid }
  return world.kube.create({
    ...KINDS.pod,
    metadata: {
      name: `${name}-x`,
      namespace: 'apps',
      labels: labels as Record<string, string>,
      ownerReferences: [{ ...owner, controller: true, blockOwnerDeletion: true }],
    },
    status,
  })
}

test('a ServiceAccount of eksctl holds up nothing, and can be named', async () => {
  const world = await settled()
  const account = world.kube.create({
    ...KINDS.account,
    metadata: { name: 'zk-backup', namespace: 'apps' },
  })
  const untouched = JSON.stringify(account)
  world.edit({ backup, voters: 5 })
  await run(world, 150)
  deepEqual(voters(world), [1, 2, 3, 4, 5])
  match(degraded(world), /^True NameTaken .* set serviceAccountName: zk-backup in backup/)
  for (const serviceAccountName of ['zk-backup', 'other']) {
    world.edit({ backup: { destination: { serviceAccountName } } })
    ok(await world.settle(), world.log.join('\n'))
    const template = templateOf(world, 'Deployment', 'zk-archiver')
    equal(textAt(template, 'spec', 'serviceAccountName'), serviceAccountName)
  }
  world.edit({ backup: null })
  ok(await world.settle())
  deepEqual([world.kube.all('Deployment'), JSON.stringify(account)], [[], untouched])
  assertHealthy(world)
})

test("a restore uses the user's ServiceAccount, and creates none", async () => {
  const source = { ...destination, serviceAccountName: 'mine' }
  const world = new TestWorld(1, { restore: { source } })
  await run(world)
  equal(textAt(templateOf(world, 'Job', 'zk-restore'), 'spec', 'serviceAccountName'), 'mine')
  equal(world.condition('Ready')['reason'], 'Restoring')
  deepEqual(world.kube.all('ServiceAccount'), [])
})

test('a restore accepts damage only if the spec says so', async () => {
  const world = new TestWorld(1, { backup, restore: {} })
  for (const acceptDamage of [false, true]) {
    world.edit({ restore: { acceptDamage } })
    await run(world)
    const [container] = listAt(templateOf(world, 'Job', 'zk-restore'), 'spec', 'containers')
    equal(listAt(container, 'args').includes('--accept-damage'), acceptDamage)
  }
})

test('a corrected role replaces the pods of the archiver and of a restore', async () => {
  const withRole = (arn: string) => ({
    destination: {
      ...destination,
      serviceAccountAnnotations: { 'eks.amazonaws.com/role-arn': arn },
    },
  })
  for (const [world, kind, name] of [
    [await settled({ backup: withRole('wrong') }), 'Deployment', 'zk-archiver'],
    [new TestWorld(1, { backup: withRole('wrong'), restore: {} }), 'Job', 'zk-restore'],
  ] as const) {
    await run(world)
    const before = JSON.stringify(templateOf(world, kind, name))
    world.edit({ backup: withRole('right') })
    await run(world)
    ok(world.kube.find(kind, name))
    notEqual(JSON.stringify(templateOf(world, kind, name)), before, kind)
  }
})

test('a failing restore gets a new pod, in case its identity has come late', async () => {
  const waiting = { waiting: { reason: 'CrashLoopBackOff' } }
  for (const [label, source, state, isReplaced] of [
    ['an identity', destination, waiting, true],
    ['an attempt that may succeed', destination, { running: {} }, false],
    ['keys', { ...destination, secretName: 'keys' }, waiting, false],
  ] as const) {
    const world = new TestWorld(1, { restore: { source } })
    await run(world)
    const containerStatuses = [{ name: 'restore', restartCount: 3, state }]
    const pod = addPod(world, 'Job', 'zk-restore', { phase: 'Running', containerStatuses })
    await run(world)
    equal(pod.metadata.deletionTimestamp, undefined, label)
    world.tick(5 * MINUTE_MS)
    await run(world)
    equal(pod.metadata.deletionTimestamp !== undefined, isReplaced, label)
    match(degraded(world), /^True RestoreFailed/, label)
  }
})

test('an archiver gets a new pod only if it has never reached the store', async () => {
  for (const timeline of [undefined, LATEST.timeline]) {
    const world = await settled({ backup })
    const pod = addPod(world, 'Deployment', 'zk-archiver', { phase: 'Running', podIP: '10.9.9.9' })
    const failure = { reason: 'StoreFails', message: 'no credentials' } as const
    world.ensemble.archiver = { ...failure, timeline, waitingBytes: 0, requests: {} }
    await run(world)
    equal(pod.metadata.deletionTimestamp, undefined)
    world.tick(5 * MINUTE_MS)
    await run(world)
    equal(pod.metadata.deletionTimestamp !== undefined, timeline === undefined)
  }
})

test("with TLS, the archiver is in the headless Service's Endpoints, which kube-dns needs", async () => {
  const world = await settled({ backup, tls: { members: {} } })
  const [container] = listAt(templateOf(world, 'Deployment', 'zk-archiver'), 'spec', 'containers')
  const declared = listAt(container, 'ports').map(port => textAt(port, 'name'))
  const served = listAt(world.kube.find('Service', 'zk-headless'), 'spec', 'ports')
  ok(served.some(port => declared.includes(textAt(port, 'targetPort'))))
})

async function besideArchive(): Promise<TestWorld> {
  const world = new TestWorld(1, { backup })
  world.archive = LATEST
  await run(world)
  for (const pod of world.kube.all('Pod')) world.kube.delete(pod)
  world.tick(60 * MINUTE_MS)
  await run(world)
  match(degraded(world), /^True BackupExists .*up to 2026-11-26.*restore: \{\}.*takeOver: 20261125/)
  deepEqual(
    ['StatefulSet', 'Service', 'PersistentVolumeClaim'].flatMap(kind => world.kube.all(kind)),
    [],
  )
  return world
}

test('empty volumes beside an archive wait for a restore', async () => {
  const world = await besideArchive()
  world.edit({ restore: {} })
  await run(world, 20)
  const [container] = listAt(templateOf(world, 'Job', 'zk-restore'), 'spec', 'containers')
  deepEqual(
    [listAt(container, 'args')[0], world.cluster.status?.['restore']],
    ['restore', undefined],
  )
  equal(world.condition('Ready')['reason'], 'Restoring')
})

test('empty volumes beside an archive start once the user has chosen that', async () => {
  const stale = await besideArchive()
  stale.edit({ backup: { takeOver: '20200101T000000Z-00000000' } })
  await run(stale)
  match(degraded(stale), /^True BackupExists/, 'the consent for an earlier timeline is used up')
  for (const change of [
    { takeOver: LATEST.timeline },
    { destination: { url: 's3://new' } },
    null,
  ]) {
    const world = await besideArchive()
    world.archive = {}
    world.edit({ backup: change })
    ok(await world.settle(100), world.log.join('\n'))
    assertHealthy(world)
    deepEqual([world.kube.all('Job'), world.cluster.status?.['restore']], [[], undefined])
  }
})

test('a first start waits briefly for a store that fails, and not for a refused Job', async () => {
  const world = new TestWorld(1, { backup })
  world.archive = undefined
  await run(world, 30)
  match(textAt(world.condition('Ready'), 'message') ?? '', /looks for earlier backups/)
  ok(await world.settle(100), world.log.join('\n'))
  deepEqual(world.kube.all('Job'), [])

  const refusing = new TestWorld(1, { backup })
  refusing.kube.refuseObject = what => (what.startsWith('Job/') ? 'exceeded quota' : undefined)
  ok(await refusing.settle(60), refusing.log.join('\n'))
})

test('a ZkCluster that is recreated on its volumes looks for no backups', async () => {
  const world = await settled({ backup })
  world.archive = LATEST
  world.remake({ backup })
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
})

test('on OpenShift, Secrets and ServiceAccounts that have lost their owners keep working', async () => {
  const world = new TestWorld(1, { backup, auth: {}, tls: { members: {} } })
  const { kube, ensemble } = world
  const describe = ensemble.describe.bind(ensemble)
  ensemble.describe = async host => {
    const answer = await describe(host)
    return (
      answer && {
        ...answer,
        loginRevision: storedLogins(kube.find('Secret', 'zk-logins'))?.revision,
      }
    )
  }
  const metadata = { name: 'shop', namespace: 'apps' }
  kube.create({ ...KINDS.user, metadata, spec: { cluster: 'zk' } })
  ok(await runBothLoops(world, 500), world.log.join('\n'))
  const password = (): unknown => textAt(kube.find('Secret', 'zk-operator'), 'data', 'digest')
  const before = password()

  // The rule of the admission plug-in OwnerReferencesPermissionEnforcement.
  let refusals = 0
  const apply = kube.apply.bind(kube)
  kube.apply = async manifest => {
    const { kind, metadata: wanted } = manifest
    const found = ['Secret', 'ServiceAccount'].includes(kind) && kube.find(kind, wanted.name)
    if (found && found.metadata.ownerReferences?.[0]?.uid !== wanted.ownerReferences?.[0]?.uid) {
      refusals++
      throw new KubeError('Forbidden', "cannot set an ownerRef on a resource you can't delete")
    }
    await apply(manifest)
  }
  // The second restore brings back the marks of the first adoption.
  for (let restores = 0; restores < 2; restores++) {
    world.copy('apps', ['ConfigMap', 'Secret', 'Service', 'ServiceAccount', 'ZkUser'])
    ok(await runBothLoops(world, 500), world.log.slice(-10).join('\n'))
    await runBothLoops(world, 5)
    assertHealthy(world)
    const [ready] = listAt(kube.find('ZkUser', 'shop'), 'status', 'conditions')
    deepEqual([textAt(ready, 'status'), password(), refusals > 0], ['True', before, true])
    refusals = 0
    await runBothLoops(world, 5)
    equal(refusals, 0, 'an adopted object is left alone')
  }
})
