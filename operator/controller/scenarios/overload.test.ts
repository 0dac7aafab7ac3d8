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

for (const [what, kind, member, others, doClientsMove] of [
  ['an overloaded voter pauses', 'cpu', 0, [], true],
  ["an overloaded voter's links are slow", 'network', 0, [1, 2], true],
  ['the link between two overloaded voters is slow', 'link', 0, [2], true],
  ["an observer's link to an overloaded voter is slow", 'link', 3, [0], true],
  ['a busy observer without clients pauses', 'cpu', 3, [], false],
  ["an observer's network is slow", 'network', 3, [0, 1], false],
] as const) {
  const outcome = doClientsMove ? 'clients move' : 'no client moves'
  test(`${outcome} to observers while ${what}`, async () => {
    const traffic = await Traffic.begin(SPEC)
    const { ensemble } = traffic.world
    const { figures } = ensemble
    const idOf = (index: number) => traffic.members[index]!.id
    ensemble.figures = process => {
      if (traffic.members.length < 4) return figures(process)
      const finding = { kind, member: idOf(member), others: others.map(idOf), delayMs: 400 }
      return { ...figures(process), slow: [finding] }
    }
    traffic.unusual = () => ({ utilizationPercent: 100 })
    traffic.reads = 900
    await traffic.run(120)
    const moved = traffic.members.slice(3).reduce((sum, each) => sum + each.connections, 0)
    ok(doClientsMove ? moved > 100 : moved === 0, `the observers have ${moved} of 300 clients`)
    ok(traffic.members.length > 3, 'there are observers')
  })
}

test('a voter that pauses without being overloaded still holds up the rebalancing', async () => {
  const traffic = await Traffic.begin(SPEC)
  const { ensemble } = traffic.world
  const { figures } = ensemble
  const pausing = traffic.members[0]!
  const slow = [{ kind: 'cpu', member: pausing.id, others: [], delayMs: 900 }] as const
  ensemble.figures = member => ({ ...figures(member), slow })
  traffic.unusual = member => (member === pausing ? { utilizationPercent: 40 } : {})
  traffic.reads = 900
  await traffic.run(120)
  const counts = traffic.members.map(each => each.connections)
  deepEqual(counts.slice(0, 4), [100, 100, 100, 0])
})
