/** Overloads that are easy to misread: exempt clients, lagging voters and late flushes. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { Traffic } from '../testing/traffic.ts'

const SPEC = {
  rebalanceClients: true,
  rebalanceExempt: 'EphemeralOwners',
  observers: { autoscaling: { minReplicas: 0, maxReplicas: 3, targetUtilizationPercent: 60 } },
}

for (const [what, owners, ownerRequestPercent, isHeld] of [
  ['a few busy owners of ephemeral znodes get no observer', 2, 90, true],
  ['many owners get no observer from members that only report their number', 22, undefined, true],
  ["many idle owners don't keep observers from the other clients", 22, 5, false],
] as const) {
  test(what, async () => {
    const traffic = await Traffic.begin(SPEC, 74)
    for (const member of traffic.members) member.owners = owners
    traffic.unusual = () => ({ ownerRequestPercent })
    traffic.reads = 300
    await traffic.run(60)
    deepEqual([traffic.sizes, traffic.reason === 'ClientsExempt'], [isHeld ? [0] : [0, 3], isHeld])
    traffic.world.edit({ rebalanceExempt: null })
    await traffic.run(20)
    deepEqual(traffic.sizes, [0, 3])
  })
}

test('slow flushes are blamed on the disk only if the voters had enough CPU', async () => {
  const traffic = await Traffic.begin(SPEC)
  for (const [cpuPressurePercent, reason] of [
    [90, 'Steady'],
    [20, 'SlowDisk'],
  ] as const) {
    traffic.unusual = () => ({ flushMs: 900, cpuPressurePercent })
    await traffic.run(20)
    equal(traffic.reason, reason)
  }
})

test('clients move to new observers while an overloaded voter lags behind', async () => {
  const traffic = await Traffic.begin(SPEC)
  const { ensemble } = traffic.world
  const { figures } = ensemble
  const lagging = traffic.members.find(member => member !== ensemble.leader)!
  const { zxid } = (await ensemble.describe(lagging.address))!
  ensemble.leader!.disk.zxid += 100_000n
  ensemble.figures = member => ({ ...figures(member), ...(member === lagging && { zxid }) })
  traffic.reads = 500
  await traffic.run(120)
  equal(traffic.world.plan.gate.isSettled, false)
  ok(lagging.connections < 70, `it still has ${lagging.connections} of 100 clients`)
})
