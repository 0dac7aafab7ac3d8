/**
 * spec.backup, spec.restore and ZkBackups, in the model. test/e2e/backups/backup.test.ts has real
 * pods.
 */

import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { KINDS } from '../../api/kinds.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { listAt, objectAt, textAt } from '../../api/read.ts'
import { podViolation, withoutClaims } from '../../desired/pod-guard.ts'
import { Administrator } from '../testing/administrator.ts'
import type { Mutable } from '../testing/kube.ts'
import { assertHealthy, settled, steps } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const backup = { destination: { url: 's3://backups/zk', secretName: 'keys' } }
const ARCHIVING = { reason: 'Archiving', message: 'fine', waitingBytes: 0, requests: {} } as const

async function run(world: TestWorld, passes: number = 8): Promise<void> {
  for (let i = 0; i < passes; i++) {
    world.tick()
    await world.reconcile()
  }
}

/** What the controllers of Deployments and Jobs do. */
function runPod({ kube }: TestWorld, kind: string, name: string, status: JsonObject): Mutable {
  const owner = kube.find(kind, name)
  ok(owner !== undefined, `${kind} ${name} exists`)
  const labels = objectAt(owner, 'spec', 'template', 'metadata', 'labels') as Record<string, string>
  const { apiVersion, metadata } = owner
  const ownerReferences = [
    { apiVersion, kind, name, uid: metadata.uid, controller: true, blockOwnerDeletion: true },
  ]
  return kube.create({
    ...KINDS.pod,
    metadata: { name: `${name}-x`, namespace: 'apps', labels, ownerReferences },
    status,
  })
}

function argsOf({ kube }: TestWorld): string {
  const [container] = listAt(
    kube.find('Job', 'zk-restore'),
    'spec',
    'template',
    'spec',
    'containers',
  )
  return (listAt(container, 'args') as readonly string[]).join(' ')
}

function state(world: TestWorld, type: string): string {
  const condition = world.condition(type)
  return ['status', 'reason'].map(key => textAt(condition, key)).join(' ')
}

test('the archiver gets proxy and encryption, and an endpoint that is not for STS', async () => {
  const world = await settled()
  const more = { endpoint: 'https://s3.example', proxySecretName: 'proxy', encryption: 'aws:kms' }
  world.edit({ backup: { destination: { url: 's3://backups/zk', ...more } } })
  await run(world)
  const pod = objectAt(world.kube.find('Deployment', 'zk-archiver'), 'spec', 'template', 'spec')
  const valueFrom = { secretKeyRef: { name: 'proxy', key: 'url' } }
  deepEqual(
    listAt(listAt(pod, 'containers')[0], 'env').filter(each =>
      /^(AWS|HTTP|ZK_S3)/.test(textAt(each, 'name') ?? ''),
    ),
    [
      { name: 'AWS_ENDPOINT_URL_S3', value: 'https://s3.example' },
      { name: 'ZK_S3_ENCRYPTION', value: 'aws:kms' },
      { name: 'HTTP_PROXY', valueFrom },
      { name: 'HTTPS_PROXY', valueFrom },
    ],
  )
})

test('backups are switched on and off without a restart, and only the archiver makes them healthy', async () => {
  const world = await settled()
  world.log.length = 0
  world.edit({ backup })
  await run(world)
  equal(state(world, 'BackupHealthy'), 'Unknown ArchiverUnheard')
  const pod = runPod(world, 'Deployment', 'zk-archiver', { phase: 'Running', podIP: '10.9.9.9' })
  const [spec, claims] = withoutClaims(
    objectAt(world.kube.find('Deployment', 'zk-archiver'), 'spec', 'template', 'spec'),
  )
  deepEqual([podViolation(spec), claims], [undefined, []])
  world.ensemble.archiver = { ...ARCHIVING, restorableFrom: '2026-11-25T14:05:00.000Z' }
  await run(world, 1)
  equal(state(world, 'BackupHealthy'), 'True Archiving')

  world.ensemble.archiver = { ...ARCHIVING, reason: 'StoreFails', message: 'AccessDenied' }
  await run(world, 1)
  equal(state(world, 'BackupHealthy'), 'False StoreFails')
  equal(textAt(world.cluster, 'status', 'summary'), 'backups fail: AccessDenied')
  equal(world.kube.events.at(-1)?.reason, 'StoreFails')
  equal(textAt(world.cluster, 'status', 'backup', 'restorableFrom'), '2026-11-25T14:05:00.000Z')

  world.kube.delete(pod)
  world.edit({ backup: null })
  await run(world)
  deepEqual([world.kube.all('Deployment'), world.condition('BackupHealthy')], [[], {}])
  assertHealthy(world)
  ok(!steps(world).some(step => step.includes('restartPod')), world.log.join('\n'))
})

test('a ZkBackup says why it waits, and keeps its result', async () => {
  const world = await settled()
  const metadata = { name: 'now', namespace: 'apps' }
  const request = world.kube.create({ ...KINDS.backup, metadata, spec: { cluster: 'zk' } })
  const reason = async (): Promise<string | undefined> => {
    await run(world, 4)
    return textAt(listAt(request, 'status', 'conditions')[0], 'reason')
  }
  equal(await reason(), 'NoDestination')
  world.edit({ backup })
  equal(await reason(), 'ArchiverUnheard')
  runPod(world, 'Deployment', 'zk-archiver', { phase: 'Running', podIP: '10.9.9.9' })
  world.ensemble.archiver = ARCHIVING
  equal(await reason(), 'Copying')
  deepEqual(world.ensemble.archiver.requests, { [request.metadata.uid]: null })
  const copy = { timeline: 't', zxid: '0x5', time: '2026-11-25T14:05:00Z', znodes: 4, bytes: 9 }
  world.ensemble.archiver = { ...ARCHIVING, requests: { [request.metadata.uid]: copy } }
  equal(await reason(), 'Verified')
  world.ensemble.archiver = ARCHIVING
  equal(await reason(), 'Verified')
  deepEqual([textAt(request, 'status', 'zxid'), world.ensemble.archiver.requests], ['0x5', {}])
})

test('no member and no Service exists until the restore has succeeded', async () => {
  const world = new TestWorld(1, { backup, restore: { at: '2020-01-01T00:00:00Z' } })
  await run(world)
  equal(state(world, 'Ready'), 'False Restoring')
  match(argsOf(world), /^restore --at=2020-01-01T00:00:00Z --if-missing/)
  const lastState = { terminated: { exitCode: 1, message: 'outside the window' } }
  const failing = {
    name: 'restore',
    restartCount: 1,
    state: { waiting: { reason: 'CrashLoopBackOff' } },
    lastState,
  }
  const pod = runPod(world, 'Job', 'zk-restore', { phase: 'Running', containerStatuses: [failing] })
  await run(world)
  equal(state(world, 'Degraded'), 'True RestoreFailed')
  match(textAt(world.condition('Degraded'), 'message') ?? '', /outside the window/)
  Object.assign(pod['status'] as object, {
    conditions: [{ type: 'Ready', status: 'True' }],
    containerStatuses: [{ ...failing, state: { running: {} } }],
  })
  await run(world)
  match(textAt(world.condition('Degraded'), 'message') ?? '', /ended once.*outside the window/)

  world.edit({ restore: { at: null } })
  await run(world, 1)
  world.kube.delete(pod)
  await run(world)
  match(argsOf(world), /^restore --or-empty/)
  deepEqual(
    ['StatefulSet', 'Service', 'Deployment'].flatMap(kind => world.kube.all(kind)),
    [],
  )
  const done = {
    name: 'restore',
    state: { terminated: { exitCode: 0, message: '{"zxid":"0x7"}' } },
  }
  runPod(world, 'Job', 'zk-restore', { phase: 'Succeeded', containerStatuses: [done] })
  await run(world, 5)
  equal(world.kube.find('StatefulSet', 'zk')?.spec?.['replicas'], 1)
  equal(textAt(world.cluster, 'status', 'restore', 'zxid'), '0x7')
  equal(textAt(world.kube.find('ConfigMap', 'zk-ensemble'), 'data', 'first-start-until'), '')
})

test('a named source never starts empty, and an empty start is a warning', async () => {
  const named = new TestWorld(1, { backup, restore: { source: backup.destination } })
  await run(named)
  match(argsOf(named), /^restore --if-missing/)

  const world = new TestWorld(1, { backup, restore: {} })
  await run(world)
  const terminated = { exitCode: 0, message: '{"zxid":"0x0"}' }
  const containerStatuses = [{ name: 'restore', state: { terminated } }]
  runPod(world, 'Job', 'zk-restore', { phase: 'Succeeded', containerStatuses })
  await run(world, 3)
  const events = world.kube.events.filter(({ reason }) => reason === 'StartedEmpty')
  deepEqual(
    events.map(({ type }) => type),
    ['Warning'],
  )
})

test('kept claims win over the newest backup, and are in the way of an earlier moment', async () => {
  const world = await settled()
  world.edit({ backup, restore: { before: '0x100000005' } })
  ok(await world.settle())
  world.remake({ backup, restore: { before: '0x100000005' } })
  await run(world)
  equal(state(world, 'Degraded'), 'True ClaimInTheWay')
  world.remake({ backup, restore: {} })
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
  deepEqual(world.kube.all('Job'), [])
})

test('without restore, a creation that waited for a backup begins empty', async () => {
  const world = new TestWorld(1, { restore: { source: backup.destination } })
  await run(world)
  ok(!argsOf(world).includes('--or-empty'))
  world.edit({ restore: null })
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
})

test('with Kerberos between members, the archiver gets their keytab and settings', async () => {
  const kerberos = {
    secretName: 'keytab',
    krb5Conf: '[libdefaults]',
    members: { principal: 'q/zk' },
  }
  const world = new TestWorld(1, { backup, kerberos })
  const metadata = { name: 'keytab', namespace: 'apps' }
  world.kube.create({ ...KINDS.secret, metadata, data: { keytab: 'a2V5', 'ca.crt': 'Y2E=' } })
  ok(await world.settle(), world.log.join('\n'))
  match(
    textAt(world.kube.find('ConfigMap', 'zk-archiver'), 'data', 'zoo.cfg') ?? '',
    /learnerRequireSasl=true/,
  )
  const pod = JSON.stringify(world.kube.find('Deployment', 'zk-archiver'))
  for (const part of [
    '"secretName":"keytab"',
    'QuorumLearner',
    'KRB5_CONFIG',
    'login.config=',
    '"mountPath":"/etc/zkcluster/kerberos-files"',
  ]) {
    ok(pod.includes(part), part)
  }
})

test('the archiver gets a new image only after all voters run it', async () => {
  const world = await settled({ backup })
  const archiver = () =>
    listAt(
      world.kube.find('Deployment', 'zk-archiver'),
      'spec',
      'template',
      'spec',
      'containers',
    )[0]
  world.edit({ image: 'node:bad', backup: { ...backup, retention: '9d' } })
  await run(world, 30)
  equal(textAt(archiver(), 'image'), 'node:good')
  ok(listAt(archiver(), 'args').includes('--retention=9d'), 'other settings do not wait')

  world.edit({ image: 'node:next' })
  for (let i = 0; i < 500 && textAt(archiver(), 'image') === 'node:good'; i++) await run(world, 1)
  const voters = world.kube.all('Pod').map(pod => listAt(pod, 'spec', 'containers')[0])
  deepEqual(
    [archiver(), ...voters].map(each => textAt(each, 'image')),
    Array(4).fill('node:next'),
  )
  ok(await world.settle())
})

test('a restore finishes although an injected sidecar keeps its pod running', async () => {
  const annotations = { 'proxy.istio.io/config': '{"holdApplicationUntilProxyStarts": true}' }
  const world = new TestWorld(1, { backup, restore: {}, pod: { annotations } })
  await run(world)
  const job = () => world.kube.find('Job', 'zk-restore')
  deepEqual(objectAt(job(), 'spec', 'template', 'metadata', 'annotations'), annotations)
  const statusWith = (proxy: JsonObject, restore: JsonObject) => ({
    phase: 'Running',
    containerStatuses: [
      { name: 'istio-proxy', restartCount: 1, state: proxy },
      { name: 'restore', state: restore },
    ],
  })
  const ended = { terminated: { exitCode: 0, message: '{"zxid":"0x7"}' } }
  const pod = runPod(world, 'Job', 'zk-restore', statusWith(ended, { running: {} }))
  await run(world)
  equal(state(world, 'Ready'), 'False Restoring', "the sidecar's state says nothing")

  world.kube.setStatus(pod, statusWith({ running: {} }, ended))
  for (let i = 0; i < 10 && world.kube.find('StatefulSet', 'zk') === undefined; i++) {
    await run(world, 1)
  }
  equal(world.kube.find('StatefulSet', 'zk')?.spec?.['replicas'], 1)
  equal(job(), undefined, 'the pod must release the volume before the first voter needs it')
  await run(world)
  deepEqual([job(), textAt(world.cluster, 'status', 'restore', 'zxid')], [undefined, '0x7'])
})

test('restored data that is too large for the members is reported, with its remedy', async () => {
  let world = new TestWorld(1, { backup, restore: {} })
  await run(world)
  const message = JSON.stringify({ zxid: '0x5', maxBufferBytes: 2_000_029, largestZnode: '/big' })
  const containerStatuses = [{ name: 'restore', state: { terminated: { exitCode: 0, message } } }]
  runPod(world, 'Job', 'zk-restore', { phase: 'Succeeded', containerStatuses })
  await run(world, 3)
  // The model can't run the Job, so an ensemble that already has data takes over its result.
  const restore = objectAt(world.cluster, 'status', 'restore')
  world = await settled()
  world.kube.setStatus(world.cluster, { ...world.cluster.status, restore })
  await run(world, 1)
  equal(state(world, 'Ready'), 'False MaxBufferTooLow')
  const administrator = new Administrator(world)
  await administrator.workUntil(() => world.condition('Ready')['status'] === 'True')
  equal(world.cluster.spec?.['maxBufferBytes'], 2 ** 21)
  deepEqual(objectAt(world.cluster, 'status', 'restore'), { zxid: '0x5' })
})
