/** `placement.affinity` together with `separateNodes`. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { listAt, objectAt, textAt } from '../../api/read.ts'
import { assertHealthy, SEED } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const REQUIRED = 'requiredDuringSchedulingIgnoredDuringExecution'
const notOnFirst = { key: 'kubernetes.io/hostname', operator: 'NotIn', values: ['node-1'] }
const affinity = {
  nodeAffinity: { [REQUIRED]: { nodeSelectorTerms: [{ matchExpressions: [notOnFirst] }] } },
}
const resources = { requests: { cpu: '1' } }

async function onNodes(separateNodes: string, ...sizes: readonly number[]) {
  const world = new TestWorld(SEED, { resources, placement: { separateNodes, affinity } })
  world.nodes.add(...sizes)
  ok(await world.settle(), world.log.join('\n'))
  return world
}

async function turnedOn(separateNodes: string, ...sizes: readonly number[]) {
  const world = await onNodes('Off', ...sizes)
  const before = uids(world)
  world.edit({ placement: { separateNodes } })
  ok(await world.settle(), world.plan.step.message)
  return { world, before }
}

const uids = ({ kube }: TestWorld) => kube.all('Pod').map(pod => pod.metadata.uid)
const nodesOf = ({ kube }: TestWorld) =>
  kube.all('Pod').map(pod => textAt(pod, 'spec', 'nodeName') ?? '')
const antiAffinity = ({ kube }: TestWorld) =>
  objectAt(kube.find('Pod', 'zk-0'), 'spec', 'affinity', 'podAntiAffinity')

test('a node affinity and separateNodes: Required both apply', async () => {
  const world = await onNodes('Required', 90, 20, 2, 2)
  deepEqual(nodesOf(world).sort(), ['node-2', 'node-3', 'node-4'])
})

test("Required is added to the user's own anti-affinity", async () => {
  const own = { labelSelector: { matchLabels: { app: 'kafka' } }, topologyKey: 'rack' }
  const world = await onNodes('Required', 2, 2, 2, 2)
  world.edit({ placement: { affinity: { podAntiAffinity: { [REQUIRED]: [own] } } } })
  ok(await world.settle())
  deepEqual(
    listAt(antiAffinity(world), REQUIRED).map(term => textAt(term, 'topologyKey')),
    ['rack', 'kubernetes.io/hostname'],
  )
})

test('voters that share a node keep running until they can be apart', async () => {
  const { world, before } = await turnedOn('Required', 9, 9, 9)
  deepEqual(uids(world), before)
  const applied = world.condition('ConfigurationApplied')
  equal(applied['reason'], 'NodeShared')
  match(textAt(applied, 'message') ?? '', /zk-0 and zk-2 share the node node-2/)

  // Neither a new image nor a recreated StatefulSet may leave a voter without a node.
  world.edit({ image: 'node:better', storage: { data: { size: '20Gi' } } })
  ok(await world.settle(), world.plan.step.message)
  deepEqual(antiAffinity(world), {})

  world.nodes.add(9)
  const shared = nodesOf(world).find((node, i, all) => all.indexOf(node) !== i)
  world.deletePod(world.nodes.podsOn(shared)[0]!.metadata.name)
  ok(await world.settle(), world.plan.step.message)
  equal(listAt(antiAffinity(world), REQUIRED).length, 1)
  equal(world.condition('ConfigurationApplied')['reason'], 'Applied')
  assertHealthy(world)
})

test('voters on separate nodes get the requirement at once', async () => {
  const { world } = await turnedOn('Required', 2, 2, 2, 2)
  equal(listAt(antiAffinity(world), REQUIRED).length, 1)
  assertHealthy(world)
})
