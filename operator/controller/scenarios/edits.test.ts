/** Edits of the operator's own objects by users, and updates that the operator makes on its own. */
import { deepEqual, equal, notEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { parseMembership, printDynamicFile } from '../../../lib/wire/config-string.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { listAt, numberAt, objectAt, textAt } from '../../api/read.ts'
import { Annotation } from '../../desired/labels.ts'
import { configMapsOfRevision } from '../../observe/stateful-sets.ts'
import { assertHealthy, settled, steps, voters } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'

test('figures in a status are at most a minute old, and not written by every reconciliation', async () => {
  const world = await settled()
  const written: (string | undefined)[] = []
  for (let i = 0; i < 30; i++) {
    world.tick(20_000)
    await world.reconcile()
    written.push(textAt(listAt(world.cluster, 'status', 'members')[0], 'zxid'))
  }
  equal(new Set(written).size, 11, written.join())
})

test('ConfigurationApplied is not True before Kubernetes has processed the new template', async () => {
  const world = await settled()
  const status = (type: string): unknown => world.condition(type)['status']
  world.edit({ paused: true, config: { snapCount: '5000' } })
  await world.reconcile()
  equal(world.condition('ConfigurationApplied')['observedGeneration'], 2)
  deepEqual(['ConfigurationApplied', 'UpgradeInProgress'].map(status), ['False', 'Unknown'])
  world.edit({ paused: false })
  // No time passes, so the StatefulSet controller does not run.
  for (let rounds = 0; rounds < 6; rounds++) {
    await world.reconcile()
    equal(numberAt(world.cluster, 'status', 'observedGeneration'), 3)
    notEqual(status('ConfigurationApplied'), 'True', 'kubectl wait would return too early')
    equal(status('UpgradeInProgress'), 'Unknown')
  }
  equal(status('Ready'), 'False')
  deepEqual(['ConfigurationApplied', 'UpgradeInProgress'].map(status), ['Unknown', 'Unknown'])
  equal(world.condition('Ready')['reason'], 'TemplateNotSeen')
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(['ConfigurationApplied', 'UpgradeInProgress'].map(status), ['True', 'False'])
})

test('edits of managed objects are undone after some time', async () => {
  const world = await settled()
  const service = world.kube.find('Service', 'zk')
  ok(service?.spec !== undefined)
  service.spec['type'] = 'NodePort'
  for (let i = 0; i < 40; i++) {
    world.tick(20_000)
    await world.reconcile()
  }
  equal(world.kube.find('Service', 'zk')?.spec?.['type'], 'ClusterIP')
})

test('a voter that a user added by reconfig is removed again, and no StatefulSet grows for it', async () => {
  const world = await settled()
  const config = world.ensemble.leader?.disk.config
  ok(config !== undefined)
  const lines = `${printDynamicFile(config)}\nserver.30=far:2888:3888:participant;2181`
  const changed = { ...parseMembership(lines, true), version: config.version + 1n }
  for (const { disk } of world.ensemble.processes.values()) disk.config = changed
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3])
  equal(world.kube.all('PersistentVolumeClaim').length, 3)
})

/** kubectl rollout undo: restores the previous template, which the StatefulSet has kept. */
function undo(world: TestWorld): void {
  const set = world.kube.find('StatefulSet', 'zk')
  ok(set !== undefined)
  const now = JSON.stringify(objectAt(set, 'spec', 'template'))
  const kept = world.kube
    .all('ControllerRevision')
    .map(revision => objectAt(revision, 'data', 'spec', 'template'))
    .filter(template => JSON.stringify(template) !== now)
  const template = kept[kept.length - 1]
  ok(template !== undefined)
  world.kube.update(set, () => (set.spec = { ...set.spec, template }))
  world.kube.editSpec(set, {})
}

/** kubectl set image. */
function setImage(world: TestWorld): void {
  const set = world.kube.find('StatefulSet', 'zk')
  ok(set !== undefined)
  const [container] = listAt(set, 'spec', 'template', 'spec', 'containers')
  const containers = [{ ...(container as JsonObject), image: 'node:bad' }]
  world.kube.editSpec(set, { template: { spec: { containers } } })
}

/** kubectl set env, and a node selector. */
function addMore(world: TestWorld): void {
  const set = world.kube.find('StatefulSet', 'zk')
  ok(set !== undefined)
  const [found] = listAt(set, 'spec', 'template', 'spec', 'containers')
  const container = found as JsonObject
  const env = [...listAt(container, 'env'), { name: 'MORE', value: 'node:bad' }]
  const spec = { containers: [{ ...container, env }], nodeSelector: { disk: 'node:bad' } }
  world.kube.editSpec(set, { template: { spec } })
}

for (const [what, edit] of [
  ['kubectl set image', setImage],
  ['what is added', addMore],
  ['kubectl rollout undo', undo],
] as const) {
  test(`${what}: the template is restored at once, with events for cluster and StatefulSet`, async () => {
    const world = await settled()
    world.edit({ config: { snapCount: '5000' } })
    ok(await world.settle())
    const pods = (): string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)
    const before = pods()
    edit(world)
    ok(await world.settle(20), world.log.slice(-5).join('\n'))
    assertHealthy(world)
    deepEqual(pods(), before)
    equal(isBroken(objectAt(world.kube.find('StatefulSet', 'zk'), 'spec')), false)
    const told = world.kube.events.filter(event => event.reason === 'EditUndone')
    deepEqual(
      told.map(event => `${event.about.kind}/${event.about.name}`),
      ['ZkCluster/zk', 'StatefulSet/zk'],
    )
  })

  test(`${what}: a pod created from that template is replaced`, async () => {
    const world = await settled()
    world.edit({ config: { snapCount: '5000' } })
    ok(await world.settle())
    edit(world)
    world.tick()
    world.deletePod('zk-1')
    for (let i = 0; i < 20; i++) world.tick()
    ok(await world.settle(60), world.log.slice(-5).join('\n'))
    assertHealthy(world)
    equal(world.kube.all('Pod').filter(isBroken).length, 0)
  })
}

test('kubectl rollout undo of a variable that has another source now is undone', async () => {
  const world = await settled()
  world.edit({ pod: { env: [{ name: 'SERVER_JVMFLAGS', value: '-Dzookeeper.snapCount=5000' }] } })
  ok(await world.settle())
  const pods = (): string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)
  const before = pods()
  undo(world)
  ok(await world.settle(20), world.log.slice(-5).join('\n'))
  assertHealthy(world)
  deepEqual(pods(), before)
})

test('no member restarts onto an edited template, even if the edit cannot be undone', async () => {
  const world = await settled()
  const pods = (): string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)
  const before = pods()
  world.kube.refuseObject = what => (what === 'StatefulSet/zk' ? 'a webhook' : undefined)
  addMore(world)
  await world.settle(60)
  equal(world.condition('Degraded')['reason'], 'KubernetesInvalid')
  deepEqual(pods(), before)
})

test('objects of an earlier operator version get a generation mark, and no member restarts', async () => {
  const world = await settled()
  for (const { metadata } of world.kube.objects.values()) {
    const { [Annotation.generation]: _counted, ...annotations } = metadata.annotations ?? {}
    metadata.annotations = annotations
  }
  const pods = (): string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)
  const before = pods()
  ok(await world.settle(20), world.log.slice(-5).join('\n'))
  assertHealthy(world)
  deepEqual(pods(), before)
  deepEqual(
    world.kube.events.filter(event => event.reason === 'EditUndone'),
    [],
  )
  const set = world.kube.find('StatefulSet', 'zk')
  equal(set?.metadata.annotations?.[Annotation.generation], String(set?.metadata.generation))
})

test('ConfigMaps are kept as long as a StatefulSet can roll back to them', async () => {
  const world = await settled()
  for (let snapCount = 5000; snapCount < 5008; snapCount++) {
    world.edit({ config: { snapCount: String(snapCount) } })
    ok(await world.settle())
  }
  const names = world.kube.all('ConfigMap').map(map => map.metadata.name)
  const kept = world.kube.all('ControllerRevision').flatMap(configMapsOfRevision)
  deepEqual(
    names.filter(name => name.startsWith('zk-config-')).sort(),
    [...new Set(kept)].filter(name => name.startsWith('zk-config-')).sort(),
  )
  equal(names.filter(name => name.startsWith('zk-config-')).length, 6)
})

function isBroken(pod: object): boolean {
  return JSON.stringify(pod).includes('node:bad')
}

for (const replicas of [2, 0, 5]) {
  test(`after kubectl scale of the StatefulSet to ${replicas}, the spec decides`, async () => {
    const world = await settled({ observers: { replicas: 1 } })
    for (const name of ['zk', 'zk-observers']) {
      const set = world.kube.find('StatefulSet', name)
      ok(set !== undefined)
      world.kube.editSpec(set, { replicas })
    }
    world.tick()
    ok(await world.settle(), world.log.slice(-5).join('\n'))
    assertHealthy(world)
    deepEqual(voters(world), [1, 2, 3])
    equal(numberAt(world.kube.find('StatefulSet', 'zk'), 'spec', 'replicas'), 3)
    equal(numberAt(world.kube.find('StatefulSet', 'zk-observers'), 'spec', 'replicas'), 1)
  })
}

test('no pod is restarted because of an old observation', async () => {
  const world = await settled()
  const get = world.kube.get.bind(world.kube)
  world.kube.get = key => {
    world.kube.nowMs += 6000
    return get(key)
  }
  world.edit({ config: { snapCount: '5000' } })
  const pods = (): string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)
  const before = pods()
  ok(!(await world.settle(50)))
  deepEqual(pods(), before)
  equal(world.condition('Degraded')['reason'], 'LookTooOld')
  world.kube.get = get
  ok(await world.settle())
  assertHealthy(world)
})

function messageOf(world: TestWorld, type: string): string {
  return textAt(world.condition(type), 'message') ?? ''
}

test('an unknown key restarts no pod, and the condition suggests the nearest known key', async () => {
  const world = await settled({ config: { snapCount: '5000' } })
  const pods = (): string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)
  const maps = (): string[] => world.kube.all('ConfigMap').map(map => map.metadata.name)
  const [before, mapsBefore] = [pods(), maps()]
  for (const maxClientCnxn of ['300', '400', null]) {
    world.edit({ config: { maxClientCnxn } })
    ok(await world.settle())
    assertHealthy(world)
    const { status, reason } = world.condition('ConfigurationApplied')
    const message = messageOf(world, 'ConfigurationApplied')
    equal(status, 'True')
    const isThere = maxClientCnxn !== null
    equal(reason, isThere ? 'KeyNotRead' : 'Applied')
    equal(/maxClientCnxn in zoo.cfg .* nearest key is maxClientCnxns$/.test(message), isThere)
    equal(textAt(world.cluster, 'status', 'summary')?.includes('maxClientCnxns'), isThere)
  }
  deepEqual([pods(), maps()], [before, mapsBefore])
  world.edit({ config: { maxClientCnxns: '300' } })
  ok(await world.settle())
  assertHealthy(world)
  equal(
    pods().some(uid => before.includes(uid)),
    false,
  )
})

for (const [what, more] of [
  ['an unknown key', { maxClientCnxn: '300' }],
  ['an invalid value', { maxClientCnxns: 'many' }],
] as const) {
  test(`${what} in spec.config restarts no pod after kubectl rollout undo`, async () => {
    const world = await settled()
    world.edit({ config: { snapCount: '5000' } })
    ok(await world.settle())
    const pods = (): string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)
    const before = pods()
    world.edit({ config: more })
    await world.settle(10)
    undo(world)
    await world.settle(60)
    deepEqual(pods(), before)
  })
}

test('kubectl rollout undo while a downgrade is refused: members keep their version', async () => {
  const world = await settled({ image: 'node:1.5.0' })
  world.edit({ image: 'node:2.0.0' })
  ok(await world.settle())
  const pods = (): string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)
  const before = pods()
  world.edit({ image: 'node:1.0.0' })
  await world.settle(10)
  undo(world)
  await world.settle(60)
  equal(world.condition('Degraded')['reason'], 'DowngradeRefused')
  deepEqual(pods(), before)
})

test('kubectl rollout undo while a Secret is missing: clients keep their TLS port', async () => {
  const world = await settled()
  world.issue('certs')
  world.edit({ tls: { clients: { secretName: 'certs' } } })
  ok(await world.settle())
  const pods = (): string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)
  const before = pods()
  world.revoke('certs')
  undo(world)
  await world.settle(60)
  deepEqual(pods(), before)
  world.issue('certs')
  ok(await world.settle())
  deepEqual(pods(), before)
})

for (const [what, maxClientCnxn, maxClientCnxns] of [
  ['an unknown key', '300', '60'],
  ['an invalid value', '300', 'many'],
] as const) {
  test(`${what} in spec.config restarts no pod when the StatefulSet is recreated`, async () => {
    const world = await settled({ config: { maxClientCnxns: '60' } })
    const pods = (): string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)
    const before = pods()
    world.edit({ config: { maxClientCnxn, maxClientCnxns }, storage: { data: { size: '9Gi' } } })
    await world.settle(100)
    ok(steps(world).includes('recreateSet: releasePods'))
    deepEqual(pods(), before)
  })
}

test('an invalid value in spec.config stops no member', async () => {
  const world = await settled()
  const pods = (): string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)
  const before = pods()
  world.edit({ config: { maxClientCnxns: 'many' }, logLevel: 'debug' })
  ok(!(await world.settle(60)))
  deepEqual(pods(), before)
  const { status, reason } = world.condition('Degraded')
  const message = messageOf(world, 'Degraded')
  deepEqual([status, reason], ['True', 'ConfigInvalid'])
  ok(/maxClientCnxns=many: expected a whole number/.test(message), message)
  world.edit({ config: { maxClientCnxns: '100' } })
  ok(await world.settle())
  assertHealthy(world)
  equal(world.condition('Degraded')['status'], 'False')
})
