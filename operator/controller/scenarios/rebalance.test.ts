/** When the operator moves clients, and when it leaves them alone. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { KubeError } from '../../../lib/kubernetes/errors.ts'
import { listAt, textAt } from '../../api/read.ts'
import { assertHealthy, settled } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'

const ON = { rebalanceClients: true }

/** Voters first. */
function membersOf(world: TestWorld) {
  return [...world.ensemble.processes.values()].sort((a, b) => a.id - b.id)
}

function connect(world: TestWorld, ...counts: readonly number[]): void {
  for (const [i, member] of membersOf(world).entries()) member.connections = counts[i] ?? 0
}

function fullest(world: TestWorld): number {
  return Math.max(...membersOf(world).map(member => member.connections))
}

/** Reconciles as often as the operator asks for. Returns the states. */
async function run(world: TestWorld, forMs: number = 60_000): Promise<string> {
  for (const endMs = world.kube.nowMs + forMs; world.kube.nowMs < endMs; ) {
    world.tick((await world.reconcile())?.againMs)
  }
  return listAt(world.cluster, 'status', 'rebalance')
    .map(each => textAt(each, 'state'))
    .join()
}

function events(world: TestWorld): readonly string[] {
  return world.kube.events.map(each => each.reason).filter(each => /^(Rebalanc|Shed)/.test(each))
}

test('clients move only if the spec asks for it, and once for each change of the pods', async () => {
  const world = await settled()
  connect(world, 187, 113, 0)
  deepEqual([await run(world), fullest(world)], ['', 187])
  world.edit(ON)
  equal(await run(world, 8000), 'Moving')
  assertHealthy(world)
  equal(await run(world, 52_000), 'Balanced')
  ok(fullest(world) <= 120)
  deepEqual(events(world), ['Rebalancing', 'Rebalanced'])
  connect(world, 200, 100, 0)
  deepEqual([await run(world), fullest(world)], ['Balanced', 200])
  world.edit({ observers: { replicas: 2 } })
  ok(await world.settle())
  equal(await run(world), 'Balanced')
  ok(fullest(world) <= 72)
})

test('no client moves while a member is slow, even if an observer is added', async t => {
  const world = await settled(ON)
  await run(world)
  let slow = [{ kind: 'cpu', member: membersOf(world)[2]!.id, others: [], delayMs: 900 }]
  const describe = world.ensemble.describe.bind(world.ensemble)
  t.mock.method(world.ensemble, 'describe', async (host: string) => {
    const answer = await describe(host)
    return answer && { ...answer, slow }
  })
  connect(world, 150, 150, 0)
  world.edit({ observers: { replicas: 1 } })
  ok(await world.settle())
  deepEqual([await run(world), membersOf(world)[2]!.connections], ['Waiting', 0])
  slow = []
  equal(await run(world, 120_000), 'Balanced')
  ok(fullest(world) <= 90)
})

test('no client moves during a rolling restart or a pause', async () => {
  const world = await settled(ON)
  await run(world)
  world.edit({ image: 'node:next' })
  do {
    world.tick(5000)
    connect(world, 187, 113, 0)
    equal(world.ensemble.shedCount, 0)
    await world.reconcile()
  } while (world.plan.step.step !== 'settled')
  const { shedCount } = world.ensemble
  world.edit({ paused: true })
  deepEqual([await run(world), world.ensemble.shedCount], ['Waiting', shedCount])
  world.edit({ paused: false })
  equal(await run(world), 'Balanced')
  ok(fullest(world) <= 120)
})

test('a dedicated pool is balanced by itself', async () => {
  const world = await settled({ observers: { replicas: 2, dedicated: true } })
  world.ensemble.reaches = (from, to) => from.includes('observers') && to.includes('observers')
  connect(world, 100, 100, 100, 40, 0)
  world.edit(ON)
  equal(await run(world), 'Balanced,Balanced')
  const counts = membersOf(world).map(member => member.connections)
  deepEqual(counts.slice(0, 3), [100, 100, 100])
  ok(Math.max(...counts.slice(3)) <= 24)
})

test('rounds without effect end, also if the operator crashes all the time', async () => {
  const world = await settled()
  world.edit(ON)
  world.ensemble.reaches = (from, to) => from === to
  connect(world, 150, 150, 0)
  for (let calls = 0; calls < 60; calls++) {
    world.crashIn = calls
    await world.reconcile()
    world.tick(5000)
  }
  world.crashIn = undefined
  equal(await run(world), 'NoEffect')
  ok(world.ensemble.shedCount <= 60)
})

test('a round that the status cannot count closes nothing', async () => {
  const world = await settled()
  world.edit(ON)
  connect(world, 150, 150, 0)
  equal(await run(world, 1), 'Waiting')
  world.kube.applyStatus = () => Promise.reject(new KubeError('Conflict', 'it has changed'))
  world.tick(5000)
  await world.reconcile()
  equal(world.ensemble.shedCount, 0)
})

test('events name a member that refuses, and the cluster stays ready', async () => {
  const world = await settled()
  world.edit(ON)
  world.ensemble.shed = () => Promise.resolve('Unknown command: shed_connections')
  connect(world, 300, 0, 0)
  equal(await run(world), 'NoEffect')
  deepEqual(events(world), ['Rebalancing', 'ShedFailed', 'RebalanceStopped'])
  assertHealthy(world)
})
