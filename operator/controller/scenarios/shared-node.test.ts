/** Voters that have ended up on one node. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { textAt } from '../../api/read.ts'
import { assertHealthy, SEED } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const resources = { requests: { cpu: '1' } }

async function onNodes(sizes: readonly number[], spec: JsonObject = {}, scope?: 'node') {
  const world = new TestWorld(SEED, { resources, ...spec })
  world.nodes.volumeScope = scope
  world.nodes.add(...sizes)
  ok(await world.settle(), world.log.join('\n'))
  return world
}

async function run(world: TestWorld, minutes: number): Promise<void> {
  for (let i = 0; i < minutes * 4; i++) {
    world.tick(15_000)
    await world.reconcile()
  }
}

const nodeCount = ({ kube }: TestWorld) =>
  new Set(kube.all('Pod').map(pod => textAt(pod, 'spec', 'nodeName'))).size
const restarts = ({ log }: TestWorld) => log.filter(line => line.includes('restartPod')).length
const summary = ({ cluster }: TestWorld) => textAt(cluster, 'status', 'summary') ?? ''

test('after all nodes were drained in turn, one restart separates the voters', async () => {
  const world = await onNodes([8, 8, 8])
  for (const node of ['node-1', 'node-2', 'node-3']) {
    const voters = world.nodes.podsOn(node)
    world.kube.editSpec(world.kube.find('Node', node)!, { unschedulable: true })
    for (const pod of voters) {
      world.kube.terminate(pod)
      ok(await world.settle())
    }
    world.nodes.uncordon()
  }
  equal(nodeCount(world), 2)
  await run(world, 10)
  deepEqual([nodeCount(world), restarts(world)], [3, 1])
  equal(world.condition('FaultTolerant')['status'], 'True')
  equal(summary(world), 'the ensemble matches its spec')
  assertHealthy(world)
})

test('one node is enough to start, the status warns, and further nodes are used', async () => {
  const world = await onNodes([8])
  world.nodes.add(8)
  await run(world, 5)
  equal(restarts(world), 0)
  match(summary(world), /run on node node-1, whose loss stops the ensemble; too few other nodes/)
  equal(world.kube.events.filter(({ reason }) => reason === 'SharedNode').length, 1)
  assertHealthy(world)
  world.nodes.add(8)
  await run(world, 10)
  deepEqual([nodeCount(world), restarts(world)], [3, 2])
  assertHealthy(world)
})

test('a full node costs one restart, and the next waits for another node', async () => {
  const world = await onNodes([8, 8, 0.5])
  await run(world, 60)
  deepEqual([nodeCount(world), restarts(world)], [2, 1])
  match(summary(world), /a restart has found no room on another node/)
  world.nodes.add(8)
  await run(world, 5)
  deepEqual([nodeCount(world), restarts(world)], [3, 2])
})

const tolerations = [{ key: 'reserved', operator: 'Exists' }]
for (const [what, spec, scope, isTainted, expected] of [
  ['local volumes', {}, 'node', false, 0],
  ['a tainted node', {}, undefined, true, 0],
  ['a tolerated taint', { placement: { tolerations } }, undefined, true, 1],
  ['OnDelete', { update: { strategy: 'OnDelete' } }, undefined, false, 0],
  ['separateNodes: Off', { placement: { separateNodes: 'Off' } }, undefined, false, 0],
] as const) {
  test(`with ${what}, ${expected} voters restart`, async () => {
    const world = await onNodes([8, 8], spec, scope)
    world.nodes.add(8)
    const taints = isTainted ? [{ key: 'reserved', effect: 'NoSchedule' }] : []
    world.kube.editSpec(world.kube.find('Node', 'node-3')!, { taints })
    await run(world, 4)
    equal(restarts(world), expected)
  })
}
