/** The Kubernetes cluster changes around a running ensemble: policies, quotas, taints, refusals. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../../tools/test-helpers/seed.ts'
import type { Manifest } from '../../api/manifest.ts'
import { objectAt, textAt } from '../../api/read.ts'
import { Administrator, HABITS } from '../testing/administrator.ts'
import { assertHealthy, SEED, voters } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const DEADLINE_SECONDS = 120
const SPEC = {
  resources: { requests: { cpu: '1' } },
  observers: { replicas: 1, resources: { requests: { cpu: '100m' } } },
  update: { progressDeadlineSeconds: DEADLINE_SECONDS, minReadySeconds: 0 },
}
const LABELS = { labels: { team: 'search' } }

async function running(seed = SEED) {
  const world = new TestWorld(seed, SPEC)
  world.nodes.add(4, 4, 4)
  ok(await world.settle())
  return world
}

/** Like Kyverno's policies, it checks a workload's pod template too. */
function demandLabel(...kinds: readonly string[]) {
  return (object: Manifest) => {
    if (kinds.length > 0 && !kinds.includes(object.kind)) return undefined
    const template = object.kind === 'StatefulSet' ? [objectAt(object, 'spec', 'template')] : []
    const hasLabel = [object, ...template].every(each => textAt(each, 'metadata', 'labels', 'team'))
    return hasLabel ? undefined : `${object.kind} ${object.metadata.name} lacks the label team`
  }
}

async function assertRecovers(world: TestWorld, administrator = new Administrator(world)) {
  await administrator.workFor(30)
  await administrator.workUntil(() => world.condition('Ready')['status'] === 'True')
  assertHealthy(world)
  deepEqual([voters(world), world.condition('Degraded')['status']], [[1, 2, 3], 'False'])
}

for (const kinds of [
  [],
  ['Pod'],
  ['StatefulSet'],
  ['Pod', 'StatefulSet', 'PersistentVolumeClaim'],
]) {
  test(`spec.labels is enough for a late policy on ${kinds.join(', ') || 'everything'}`, async () => {
    const world = await running()
    world.kube.policy = demandLabel(...kinds)
    world.edit(LABELS)
    await assertRecovers(world)
    world.loseDisk(1)
    await assertRecovers(world)
  })
}

test("a removed label leaves the StatefulSets, and other tools' labels stay", async () => {
  const world = await running()
  world.edit(LABELS)
  await assertRecovers(world)
  const { metadata } = world.kube.find('StatefulSet', 'zk-observers')!
  metadata.labels = { ...metadata.labels, velero: 'yes' }
  world.edit({ labels: null })
  await assertRecovers(world)
  deepEqual([metadata.labels['team'], metadata.labels['velero']], [undefined, 'yes'])
})

test('the StatefulSet is not deleted while a policy would keep it from finishing', async () => {
  const world = await running()
  world.kube.policy = demandLabel('Pod')
  world.edit({ storage: { data: { size: '50Gi' } } })
  await new Administrator(world).workFor(120)
  equal(world.kube.find('StatefulSet', 'zk')?.metadata.deletionTimestamp, undefined)
  match(textAt(world.condition('Degraded'), 'message') ?? '', /Pod zk-0 lacks the label team/)
})

test('a StatefulSet that sticks in deletion is reported, and spec.labels frees it', async () => {
  const world = await running()
  world.kube.policy = demandLabel('Pod', 'ControllerRevision')
  world.kube.terminate(world.kube.find('StatefulSet', 'zk')!)
  await new Administrator(world).workFor(130)
  const { status, reason } = world.condition('Degraded')
  deepEqual([status, reason], ['True', 'SetDeleting'])
  world.edit(LABELS)
  await assertRecovers(world)
})

/** Each of these keeps a voter from being replaced. It returns the user's remedy. */
const CHANGES: Readonly<Record<string, (world: TestWorld) => () => void>> = {
  'an admission policy': world => {
    const policy = demandLabel()
    const team = `${world.kube.nowMs}`
    world.kube.policy = object =>
      policy(object) ??
      (object.kind === 'Pod' && object.metadata.labels?.['team'] !== team
        ? 'another team'
        : undefined)
    return () => world.edit({ labels: { team } })
  },
  'a quota': ({ nodes }) => {
    nodes.quota = 2.5
    return () => (nodes.quota = 100)
  },
  'a taint': ({ nodes }) => {
    nodes.taint(true)
    return () => nodes.taint(false)
  },
  'a webhook that is down': ({ kube }) => {
    kube.policy = () => 'failed calling webhook'
    return () => (kube.policy = undefined)
  },
  'a refusal that no event reports': ({ kube }) => {
    Object.assign(kube, { refusePod: () => 'no', dropsEvents: true })
    return () => Object.assign(kube, { refusePod: () => undefined, dropsEvents: false })
  },
}

async function assertDegradedUntilRemedy(
  world: TestWorld,
  name: string,
  administrator: Administrator,
) {
  const remedy = CHANGES[name]!(world)
  world.deletePod(`zk-${world.random.int(3)}`)
  await administrator.workFor(DEADLINE_SECONDS + 30)
  equal(world.condition('Degraded')['status'], 'True', `${name}: ${world.plan.step.message}`)
  remedy()
  await assertRecovers(world, administrator)
  world.kube.policy = undefined
}

for (const name of Object.keys(CHANGES)) {
  test(`a voter that ${name} keeps from being replaced makes the ensemble Degraded`, async () => {
    const world = await running()
    await assertDegradedUntilRemedy(world, name, new Administrator(world))
  })
}

test('an ordinary rolling restart never makes the ensemble Degraded', async () => {
  const world = await running()
  world.edit(LABELS)
  await world.reconcile()
  await new Administrator(world).workUntil(() => {
    equal(world.condition('Degraded')['status'], 'False')
    return world.condition('Ready')['status'] === 'True'
  })
})

for (const habit of HABITS) {
  test(`deleted PVCs are replaced with the command that a ${habit} administrator runs`, async () => {
    const world = await running()
    const claims = world.kube.all('PersistentVolumeClaim')
    for (const claim of claims) world.kube.terminate(claim)
    const isReplaced = () =>
      world.kube.all('PersistentVolumeClaim').every(each => !claims.includes(each))
    await new Administrator(world, habit).workUntil(isReplaced)
    await assertRecovers(world)
  })
}

for (const seed of seeds(1)) {
  test(`one change after another loses neither the quorum nor a write (seed ${seed})`, async () => {
    const world = await running(seed)
    const administrator = new Administrator(world, world.random.pick(HABITS))
    for (let i = 0; i < 4; i++) {
      await assertDegradedUntilRemedy(world, world.random.pick(Object.keys(CHANGES)), administrator)
    }
  })
}
