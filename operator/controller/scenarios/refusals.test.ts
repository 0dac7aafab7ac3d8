/** Refusals by Kubernetes or the operator show at once, as a condition and as an event. */
import { deepEqual, equal, match, notEqual, ok, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { KubeError } from '../../../lib/kubernetes/errors.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { listAt, textAt } from '../../api/read.ts'
import { voters } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const SEED = 7
const QUOTA = 'pods "zk-1" is forbidden: exceeded quota: compute, requested: pods=1'

async function settled(spec: JsonObject = {}): Promise<TestWorld> {
  const world = new TestWorld(SEED, spec)
  ok(await world.settle(), `not settled: ${world.log.join('\n')}`)
  world.kube.events.length = 0
  return world
}

function degraded(world: TestWorld): string {
  return ['status', 'reason', 'message'].map(key => said(world, 'Degraded', key)).join(' ')
}

function said(world: TestWorld, condition: string, key: string): string {
  return textAt(world.condition(condition), key) ?? ''
}

/** Reasons of all warnings. */
function warnings(world: TestWorld): string[] {
  return world.kube.events.filter(each => each.type === 'Warning').map(each => each.reason)
}

test("a refused pod shows the API server's reason, and is created once it is allowed", async () => {
  const world = await settled()
  world.kube.refusePod = name => (name === 'zk-1' ? QUOTA : undefined)
  world.deletePod('zk-1')
  ok(!(await world.settle(20)))
  equal(degraded(world), `True MemberRefused zk-1 cannot be created: ${QUOTA}`)
  equal(world.condition('Ready')['reason'], 'MemberRefused')
  deepEqual(warnings(world), ['MemberRefused'])
  world.kube.refusePod = () => undefined
  ok(await world.settle())
  equal(world.condition('Degraded')['status'], 'False')
  equal(world.kube.events.at(-1)?.type, 'Normal')
  // A refusal from an hour ago says nothing about a pod that is briefly missing.
  world.deletePod('zk-1')
  ok(await world.settle())
  deepEqual(warnings(world), ['MemberRefused'])
})

test('a pod is created within seconds when a quota is lifted after an hour', async () => {
  const world = await settled()
  world.kube.refusePod = name => (name === 'zk-1' ? QUOTA : undefined)
  world.deletePod('zk-1')
  for (let passed = 0; passed < 3600; passed += 5) {
    world.tick(5000)
    const result = await world.reconcile()
    if (passed > 60) ok((result?.againMs ?? 0) <= 5000, 'the next reconciliation is as soon')
  }
  world.kube.refusePod = () => undefined
  for (let passed = 0; passed < 10; passed += 5) {
    world.tick(5000)
    await world.reconcile()
  }
  ok(world.kube.find('Pod', 'zk-1') !== undefined)
})

test('refused pods are reported for new clusters and for observers, too', async () => {
  const world = new TestWorld(SEED)
  world.kube.refusePod = () => 'no PriorityClass with name nosuch was found'
  ok(!(await world.settle(20)))
  match(degraded(world), /^True MemberRefused zk-0 cannot be created: no PriorityClass/)
  world.kube.refusePod = () => undefined
  ok(await world.settle())
  world.kube.refusePod = name => (name.includes('observers') ? 'violates PodSecurity' : undefined)
  world.edit({ observers: { replicas: 1 } })
  ok(!(await world.settle(20)))
  match(
    degraded(world),
    /^True ObserverRefused 0 of 1 .*zk-observers-0 cannot be created: violates/,
  )
  equal(world.condition('QuorumAvailable')['status'], 'True')
})

const REFUSED: readonly (readonly [what: RegExp, edit: JsonObject])[] = [
  [/^Service\/zk$/, { clientService: { type: 'NodePort', nodePort: 80 } }],
  [/^NetworkPolicy/, { networkPolicy: { clients: 'Labelled' } }],
  [/^StatefulSet/, { config: { snapCount: '5000' }, storage: { data: { size: '16Gi' } } }],
]

for (const [what, edit] of REFUSED) {
  test(`a refused edit of ${what.source} does not block the repair of a voter`, async () => {
    const world = await settled()
    const set = world.kube.find('StatefulSet', 'zk')?.metadata.uid
    world.kube.refuseObject = object => (what.test(object) ? 'not like this' : undefined)
    world.edit(edit)
    await world.settle(20)
    world.loseDisk(1)
    ok(await world.settle(), 'only the refused step is left')
    equal(said(world, 'FaultTolerant', 'status'), 'True')
    match(degraded(world), /^True KubernetesInvalid applying .*: not like this$/)
    equal(world.kube.find('StatefulSet', 'zk')?.metadata.uid, set, 'it could not be made again')
    world.kube.refuseObject = () => undefined
    ok(await world.settle())
    equal(world.condition('Degraded')['status'], 'False')
  })
}

test('while a member may still start, Degraded does not say that all are synchronised', async () => {
  const world = await settled()
  world.edit({ image: 'node:bad' })
  for (let rounds = 0; degraded(world).endsWith('all members are synchronised'); rounds++) {
    ok(rounds < 100, 'a member restarts')
    world.tick(1000)
    await world.reconcile()
  }
  match(degraded(world), /^False MemberStarting zk-\d may take 600 s to become ready$/)
})

test('a memory limit of 512m, where 512M was meant, restarts no member', async () => {
  const world = await settled()
  const pods = world.kube.all('Pod').map(pod => pod.metadata.uid)
  world.edit({ resources: { requests: { memory: '256m' }, limits: { memory: '512m' } } })
  await world.settle(50)
  deepEqual(
    world.kube.all('Pod').map(pod => pod.metadata.uid),
    pods,
  )
  match(degraded(world), /^True KubernetesInvalid .*zookeeper cannot start with .* limit of 512m;/)
  world.edit({ resources: { requests: { memory: '256M' }, limits: { memory: '512M' } } })
  ok(await world.settle())
  equal(world.condition('Degraded')['status'], 'False')
})

test('a refused NetworkPolicy does not prevent that a StatefulSet is recreated around its pods', async () => {
  const world = await settled()
  const set = world.kube.find('StatefulSet', 'zk')?.metadata.uid
  world.kube.refuseObject = object =>
    object.startsWith('NetworkPolicy') ? 'not like this' : undefined
  world.edit({ networkPolicy: { clients: 'Labelled' }, storage: { data: { size: '12Gi' } } })
  ok(await world.settle(), 'only the refused step is left')
  notEqual(world.kube.find('StatefulSet', 'zk')?.metadata.uid, set)
  world.deletePod('zk-1')
  ok(await world.settle())
  equal(said(world, 'FaultTolerant', 'status'), 'True')
})

test('a StatefulSet that could not be created again is not deleted when volumes have grown', async () => {
  const world = await settled()
  const set = world.kube.find('StatefulSet', 'zk')?.metadata.uid
  // A policy that is newer than the cluster.
  world.kube.refuseObject = what => (what === 'StatefulSet/zk' ? 'extras pods' : undefined)
  world.edit({ storage: { data: { size: '12Gi' } } })
  for (let rounds = 0; rounds < 60; rounds++) {
    world.tick()
    await world.reconcile()
  }
  equal(world.kube.find('StatefulSet', 'zk')?.metadata.uid, set)
  match(degraded(world), /^True KubernetesInvalid all data claims are 12Gi: .*: extras pods$/)
  world.deletePod('zk-1')
  ok(await world.settle(), 'only the refused step is left')
  equal(said(world, 'FaultTolerant', 'status'), 'True')
  world.kube.refuseObject = () => undefined
  ok(await world.settle())
  notEqual(world.kube.find('StatefulSet', 'zk')?.metadata.uid, set)
})

test('no pod starts while its NetworkPolicy or disruption budget is refused', async () => {
  const world = new TestWorld(SEED)
  world.kube.refuseObject = object =>
    object.startsWith('NetworkPolicy') ? 'not like this' : undefined
  ok(!(await world.settle(20)))
  equal(world.kube.find('StatefulSet', 'zk'), undefined)
})

test('refused Services and observers do not block the repair of a voter', async () => {
  const world = await settled()
  world.kube.refuseObject = what =>
    /-external$|observers/.test(what) ? `${what}: not like this` : undefined
  world.edit({ memberServices: { type: 'NodePort' }, observers: { replicas: 1 } })
  await world.settle(20)
  world.loseDisk(1)
  ok(!(await world.settle(200)))
  equal(said(world, 'FaultTolerant', 'status'), 'True')
  equal(said(world, 'DataAtRisk', 'status'), 'False')
  match(degraded(world), /^True KubernetesInvalid applying Service .*: not like this$/)
  equal((await world.reconcile())?.failed, false, 'a back-off would slow the repairs down')
  world.kube.refusePod = () => QUOTA
  world.deletePod('zk-1')
  ok(!(await world.settle(20)))
  match(degraded(world), /^True MemberRefused zk-1 cannot be created: .*; applying Service /)
  world.kube.refusePod = () => undefined
  world.kube.refuseObject = () => undefined
  ok(await world.settle())
  equal(world.condition('Degraded')['status'], 'False')
})

test('a downgrade is refused, and all other changes continue', async () => {
  const world = await settled({ image: 'node:2.0.0' })
  world.edit({ image: 'node:1.9.0', config: { snapCount: '5000' } })
  ok(!(await world.settle(200)))
  match(degraded(world), /^True DowngradeRefused node:1.9.0 is older than node:2.0.0/)
  deepEqual(warnings(world), ['DowngradeRefused'])
  equal(world.condition('ConfigurationApplied')['status'], 'True')
  deepEqual(images(world), ['node:2.0.0', 'node:2.0.0', 'node:2.0.0'])
  world.edit({ update: { allowDowngrade: true } })
  ok(await world.settle())
  deepEqual(images(world), ['node:1.9.0', 'node:1.9.0', 'node:1.9.0'])
})

for (const voters of [1, 3]) {
  test(`no downgrade happens while ${voters} of ${voters} voters have no pod`, async () => {
    const world = await settled({ image: 'node:2.0.0', voters })
    world.edit({ image: 'node:1.9.0' })
    ok(!(await world.settle(30)))
    for (let ordinal = 0; ordinal < voters; ordinal++) world.deletePod(`zk-${ordinal}`)
    ok(!(await world.settle(100)))
    match(degraded(world), /^True DowngradeRefused/)
    deepEqual(new Set(images(world)), new Set(['node:2.0.0']))
  })
}

test('going back in the middle of an upgrade is no downgrade', async () => {
  const world = await settled({ image: 'node:2.0.0' })
  world.edit({ image: 'node:3.0.0-bad' })
  ok(!(await world.settle(30)))
  equal(images(world).filter(image => image === 'node:3.0.0-bad').length, 1)
  world.edit({ image: 'node:2.0.0' })
  ok(await world.settle())
  deepEqual(images(world), ['node:2.0.0', 'node:2.0.0', 'node:2.0.0'])
})

test('a cancelled upgrade stops, even if the spec now names an older version', async () => {
  const world = await settled({ image: 'node:2.1.0', update: { canarySeconds: 300 } })
  world.edit({ image: 'node:3.0.0' })
  ok(!(await world.settle(30)))
  deepEqual(images(world).sort(), ['node:2.1.0', 'node:2.1.0', 'node:3.0.0'])
  world.edit({ image: 'node:2.0.0', update: { canarySeconds: 0 } })
  ok(!(await world.settle(200)))
  match(degraded(world), /^True DowngradeRefused node:2.0.0 is older than node:2.1.0/)
  deepEqual(images(world), ['node:2.1.0', 'node:2.1.0', 'node:2.1.0'])
})

function images(world: TestWorld): string[] {
  return world.kube
    .all('Pod')
    .flatMap(pod => listAt(pod, 'spec', 'containers').map(each => textAt(each, 'image') ?? ''))
}

test('an election causes no event, a quorum that stays unavailable does', async () => {
  const world = await settled()
  world.edit({ config: { snapCount: '5000' } })
  ok(await world.settle())
  deepEqual(warnings(world), [])
  world.kube.refusePod = () => 'creation is forbidden'
  world.deletePod('zk-0')
  world.deletePod('zk-1')
  ok(!(await world.settle(10)))
  equal(world.condition('QuorumAvailable')['reason'], 'Electing')
  ok(!(await world.settle(40)))
  const message = said(world, 'QuorumAvailable', 'message')
  equal(said(world, 'QuorumAvailable', 'reason'), 'NoLeader')
  match(message, /zk-2 \w+ at 0x\w+; zk-0 cannot be created: creation is forbidden; 3 data claims/)
  deepEqual(warnings(world), ['MemberRefused', 'NoLeader'])
  world.kube.refusePod = () => undefined
  ok(await world.settle())
  equal(world.kube.events.filter(each => each.reason === 'LeaderServes').length, 1)
})

test('a member on an unreachable node is distinguished from one that does not start', async () => {
  const world = await settled({ update: { progressDeadlineSeconds: 30 } })
  const pod = world.kube.find('Pod', 'zk-1')
  ok(pod !== undefined)
  pod.spec = { ...pod.spec, nodeName: 'node-2' }
  world.kube.create({ apiVersion: 'v1', kind: 'Node', metadata: { name: 'node-2', namespace: '' } })
  const node = world.kube.find('Node', 'node-2')
  ok(node !== undefined)
  node.status = { conditions: [{ type: 'Ready', status: 'Unknown' }] }
  world.ensemble.stop(pod.metadata.uid)
  ok(!(await world.settle(50)))
  match(degraded(world), /^True MemberNotReady zk-1 .*: its node node-2 is not ready$/)
})

test('a lost quorum is distinguished from an unavailable one, and nothing is repaired', async () => {
  const world = await settled()
  world.loseDisk(0)
  world.loseDisk(1)
  world.log.length = 0
  ok(!(await world.settle(50)))
  const message = said(world, 'QuorumAvailable', 'message')
  equal(said(world, 'QuorumAvailable', 'reason'), 'QuorumLost')
  match(message, /zk-0 and zk-1 lost their disks, which leaves no quorum/)
  match(message, /docs\/troubleshooting\/quorum-lost\.md/)
  ok(warnings(world).includes('QuorumLost'), warnings(world).join())
  deepEqual(
    world.log.filter(line => /restartPod|reconfig|deleteClaim|markInitialized/.test(line)),
    [],
  )
})

test('an operator that reaches no member reports that, whatever the next step is', async () => {
  for (const world of [new TestWorld(SEED), await settled()]) {
    const describe = world.ensemble.describe.bind(world.ensemble)
    world.ensemble.describe = () => Promise.resolve(undefined)
    ok(!(await world.settle(30)))
    const message =
      /members are ready, but none answers the operator: a NetworkPolicy or a service mesh/
    match(said(world, 'Ready', 'message'), message)
    equal(said(world, 'QuorumAvailable', 'reason'), 'MembersUnheard')
    deepEqual(warnings(world), [])
    world.tick(600_000)
    await world.reconcile()
    match(degraded(world), /^True MembersUnheard members are ready/)
    world.ensemble.describe = describe
    ok(await world.settle())
    equal(said(world, 'Degraded', 'status'), 'False')
  }
})

test('an object that was accepted earlier and is refused now is reported', async () => {
  const world = await settled()
  const message = 'this operator extras pods'
  world.kube.refuseObject = what => (what === 'StatefulSet/zk' ? message : undefined)
  const service = world.kube.find('Service', 'zk')
  ok(service?.spec !== undefined)
  service.spec['type'] = 'NodePort'
  world.tick(600_000)
  for (let rounds = 0; rounds < 3; rounds++) {
    await world.reconcile()
    match(degraded(world), /^True KubernetesInvalid existing objects cannot be .*extras pods/)
  }
  deepEqual(warnings(world), ['KubernetesInvalid'])
  equal(service.spec['type'], 'ClusterIP', 'edits of other objects are undone')
  world.kube.refuseObject = () => undefined
  await world.reconcile()
  equal(said(world, 'Degraded', 'status'), 'False')
  equal(said(world, 'Ready', 'status'), 'True')
})

for (const had of [true, false]) {
  test(`storage.log was ${had ? 'removed' : 'added'}: no member starts on kept disks`, async () => {
    const [one, other] = [{ storage: { log: { size: '1Gi' } } }, {}]
    const world = await settled(had ? one : other)
    world.remake(had ? other : one)
    ok(!(await world.settle(10)))
    match(degraded(world), /^True ClaimInTheWay claim (log|data)-zk-0 .* storage.log/)
    equal(world.kube.find('StatefulSet', 'zk'), undefined)
    world.remake(had ? one : other)
    ok(await world.settle())
    // Pods of the earlier cluster still exist.
    world.stranded = new Set(['zk-0', 'zk-1', 'zk-2'])
    world.replace(had ? other : one)
    ok(!(await world.settle(20)))
    match(degraded(world), /^True ClaimInTheWay/)
  })
}

/** Objects with names of the cluster that Helm manages. */
const FOREIGN: readonly (readonly [apiVersion: string, kind: string, name: string])[] = [
  ['v1', 'Service', 'zk-headless'],
  ['v1', 'Service', 'zk'],
  ['v1', 'Secret', 'zk-operator'],
  ['apps/v1', 'StatefulSet', 'zk'],
  ['v1', 'PersistentVolumeClaim', 'data-zk-1'],
]

for (const [apiVersion, kind, name] of FOREIGN) {
  test(`${kind} ${name} of another owner is not changed, and the cluster is not created`, async () => {
    const world = new TestWorld(SEED)
    const labels = { 'app.kubernetes.io/managed-by': 'Helm' }
    const metadata = { name, namespace: 'apps', labels }
    const foreign = world.kube.create({ apiVersion, kind, metadata, spec: { replicas: 0 } })
    const before = JSON.stringify([foreign.metadata, foreign.spec])
    for (let i = 0; i < 5; i++) await world.reconcile()
    match(degraded(world), new RegExp(`^True NameTaken ${kind}/${name} exists`))
    equal(JSON.stringify([foreign.metadata, foreign.spec]), before)
    equal(world.kube.objects.size, 2, 'only the cluster and the earlier objects exist')
    deepEqual(warnings(world), ['NameTaken'])
    world.kube.delete(foreign)
    ok(await world.settle(), world.log.join('\n'))
  })
}

test('a taken name of a Service or of observers blocks neither repairs nor restarts of voters', async () => {
  const world = await settled()
  const labels = { 'app.kubernetes.io/managed-by': 'Helm' }
  const foreign = ['zk-0-external', 'zk-observers'].map(name => {
    const metadata = { name, namespace: 'apps', labels }
    return world.kube.create({ apiVersion: 'v1', kind: 'Service', metadata, spec: { old: true } })
  })
  const before = JSON.stringify(foreign.map(({ metadata, spec }) => [metadata, spec]))
  world.edit({ memberServices: { type: 'NodePort' }, observers: { replicas: 1 } })
  world.loseDisk(1)
  ok(!(await world.settle(200)))
  equal(said(world, 'FaultTolerant', 'status'), 'True')
  equal(said(world, 'DataAtRisk', 'status'), 'False')
  match(degraded(world), /^True NameTaken Service\/zk-0-external exists/)
  world.edit({ config: { snapCount: '5000' } })
  ok(!(await world.settle(200)))
  equal(said(world, 'ConfigurationApplied', 'status'), 'True')
  for (let rounds = 0; rounds < 40; rounds++) {
    world.tick(20_000)
    await world.reconcile()
  }
  equal(JSON.stringify(foreign.map(({ metadata, spec }) => [metadata, spec])), before)
  deepEqual(world.ensemble.violations, [])
  for (const service of foreign) world.kube.delete(service)
  ok(await world.settle())
  equal(said(world, 'Degraded', 'status'), 'False')
})

test('objects that a cluster left without an owner continue with the next one', async () => {
  const world = await settled()
  const password = JSON.stringify(world.kube.find('Secret', 'zk-operator')?.['data'])
  const pods = world.kube.all('Pod').map(pod => pod.metadata.uid)
  const { uid } = world.cluster.metadata
  for (const { metadata } of world.kube.objects.values()) {
    if (metadata.ownerReferences?.[0]?.uid === uid) delete metadata.ownerReferences
  }
  world.replace({})
  ok(await world.settle(), world.log.join('\n'))
  equal(JSON.stringify(world.kube.find('Secret', 'zk-operator')?.['data']), password)
  deepEqual(
    world.kube.all('Pod').map(pod => pod.metadata.uid),
    pods,
  )
})

test('missing permissions of the operator are reported in the status', async () => {
  const world = await settled()
  const list = world.kube.list.bind(world.kube)
  const message = 'poddisruptionbudgets.policy is forbidden: the operator cannot list them'
  world.kube.list = (kind, ...where) =>
    kind.kind === 'PodDisruptionBudget'
      ? Promise.reject(new KubeError('Forbidden', message))
      : list(kind, ...where)
  for (let i = 0; i < 3; i++) await rejects(world.reconcile(), KubeError)
  match(degraded(world), /^True KubernetesForbidden .*poddisruptionbudgets/)
  equal(world.condition('Ready')['status'], 'Unknown')
  equal(
    textAt(world.cluster, 'status', 'leader')?.startsWith('zk-'),
    true,
    'the other conditions stay',
  )
  deepEqual(warnings(world), ['KubernetesForbidden'])
  world.kube.list = list
  ok(await world.settle())
  equal(world.condition('Degraded')['status'], 'False')
})

test('with older CustomResourceDefinitions a cluster is still managed, and its status says so', async () => {
  const world = await settled()
  const applyStatus = world.kube.applyStatus.bind(world.kube)
  const message = '500: failed to create typed patch object: .status.version: field not declared'
  world.kube.applyStatus = manifest =>
    textAt(manifest['status'], 'version') === '4.0.0'
      ? Promise.reject(new KubeError('Invalid', message))
      : applyStatus(manifest)
  const describe = world.ensemble.describe.bind(world.ensemble)
  world.ensemble.describe = async host => {
    const answer = await describe(host)
    return answer && { ...answer, version: '4.0.0' }
  }
  world.edit({ voters: 5 })
  ok(await world.settle())
  equal(voters(world).length, 5)
  match(degraded(world), /^True KubernetesInvalid the status cannot be written, so .*declared$/)
  deepEqual(warnings(world), ['KubernetesInvalid'])
  world.kube.applyStatus = applyStatus
  ok(await world.settle())
  equal(world.condition('Degraded')['status'], 'False')
})
