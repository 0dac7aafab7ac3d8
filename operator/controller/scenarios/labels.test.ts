/** `spec.labels` under a policy that refuses every object without the label `team`. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { KubeError } from '../../../lib/kubernetes/errors.ts'
import { KINDS } from '../../api/kinds.ts'
import { objectAt } from '../../api/read.ts'
import { runBothLoops } from '../../applications/testing/both-loops.ts'
import { Label } from '../../desired/labels.ts'
import { assertHealthy, SEED, settled } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const backup = { destination: { url: 's3://backups/zk' } }
const EVERYTHING = { auth: {}, tls: { members: {} }, observers: { replicas: 1 }, backup }
const NOT_OURS = ['ZkCluster', 'ZkUser', 'ZkNode', 'Node', 'ControllerRevision']

function withApplications(world: TestWorld) {
  const metadata = { name: 'app', namespace: 'apps' }
  world.nodes.add(9, 9, 9)
  world.kube.create({ ...KINDS.user, metadata, spec: { cluster: 'zk' } })
  world.kube.create({ ...KINDS.znode, metadata, spec: { cluster: 'zk', path: '/app', acl: [] } })
  return world
}

function requireLabel({ kube }: TestWorld) {
  const apply = kube.apply.bind(kube)
  kube.apply = manifest =>
    manifest.metadata.labels?.['team'] === undefined
      ? Promise.reject(new KubeError('Forbidden', `${manifest.kind} lacks the label team`))
      : apply(manifest)
}

/** The operator's objects whose label `team` has another value. */
function without({ kube }: TestWorld, team: string) {
  return [...kube.objects.values()]
    .filter(({ kind, metadata }) => !NOT_OURS.includes(kind) && metadata.labels?.['team'] !== team)
    .map(({ kind, metadata }) => `${kind}/${metadata.name}`)
}

async function settle(world: TestWorld) {
  for (let i = 0; i < 2; i++) ok(await runBothLoops(world, 1500), world.plan.step.message)
  assertHealthy(world)
}

test('every object has the labels from its creation on', async () => {
  const world = withApplications(new TestWorld(SEED, { ...EVERYTHING, labels: { team: 'a' } }))
  requireLabel(world)
  const create = world.kube.create.bind(world.kube)
  const unlabelled: string[] = []
  world.kube.create = manifest => {
    if (manifest.metadata.labels?.['team'] !== 'a') unlabelled.push(manifest.metadata.name)
    return create(manifest)
  }
  await settle(world)
  deepEqual(unlabelled, [])
  ok(world.kube.find('Secret', 'app') && world.kube.find('ConfigMap', 'app'))
})

test('the PVC, the Job and the pod of a restore have the labels', async () => {
  const world = new TestWorld(SEED, { backup, restore: {}, labels: { team: 'a' } })
  requireLabel(world)
  await world.settle(10)
  const job = world.kube.find('Job', 'zk-restore')
  equal(objectAt(job, 'spec', 'template', 'metadata', 'labels')['team'], 'a')
  deepEqual(without(world, 'a'), [])
})

test('a running ensemble gets new labels everywhere, also on the PVCs of later voters', async () => {
  const world = withApplications(new TestWorld(SEED, EVERYTHING))
  await settle(world)
  for (const team of ['a', 'b']) {
    world.edit({ labels: { team } })
    await settle(world)
    deepEqual(without(world, team), [])
  }
  const [template] = world.kube.find('StatefulSet', 'zk')!.spec!['volumeClaimTemplates'] as object[]
  equal(objectAt(template, 'metadata', 'labels')['team'], 'b')
})

test("a removed label leaves PVCs and Secrets, and other tools' labels stay", async () => {
  const world = await settled({ labels: { team: 'a', tier: 'gold' } })
  const objects = [
    world.kube.find('PersistentVolumeClaim', 'data-zk-0')!,
    world.kube.find('Secret', 'zk-operator')!,
  ]
  for (const { metadata } of objects) metadata.labels = { ...metadata.labels, velero: 'yes' }
  world.edit({ labels: { tier: null } })
  ok(await world.settle())
  for (const { metadata } of objects) {
    const { team, tier, velero } = metadata.labels ?? {}
    deepEqual([team, tier, velero], ['a', undefined, 'yes'])
  }
})

test("the operator's own keys can't be set, not even where it leaves them out", async () => {
  const instance = 'app.kubernetes.io/instance'
  const world = await settled({
    tls: { members: {} },
    labels: { [Label.cluster]: 'zk', [instance]: 'shop' },
  })
  equal(world.kube.find('Secret', 'zk-managed-ca')!.metadata.labels?.[Label.cluster], undefined)
  const claim = world.kube.find('PersistentVolumeClaim', 'data-zk-0')!
  equal(claim.metadata.labels?.[instance], undefined)
})

test('a late policy lets autoscaled observers get the label, and keep their number', async () => {
  const world = await settled({ observers: { autoscaling: { minReplicas: 2, maxReplicas: 4 } } })
  world.kube.policy = ({ metadata }) =>
    metadata.labels?.['team'] === undefined ? 'the label team is required' : undefined
  world.edit({ labels: { team: 'a' } })
  ok(await world.settle(), world.plan.step.message)
  assertHealthy(world)
  deepEqual(without(world, 'a'), [])
  equal(world.kube.find('ZkObservers', 'zk')?.spec?.['replicas'], 2)
})
