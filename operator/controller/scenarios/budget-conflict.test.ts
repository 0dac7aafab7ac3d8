/** Another chart's PodDisruptionBudget and Service select the members, as Pulsar's do. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { KINDS } from '../../api/kinds.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { textAt } from '../../api/read.ts'
import { selectorMatches } from '../../api/selectors.ts'
import { assertHealthy, SEED, settled } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const PULSAR = { app: 'pulsar', release: 'pulsar', component: 'zookeeper' }

async function withBudget(spec: JsonObject, cluster: JsonObject = {}) {
  const world = await settled({ pod: { memberLabels: PULSAR }, ...cluster })
  const metadata = { name: 'pulsar-zookeeper', namespace: 'apps' }
  const budget = world.kube.create({ ...KINDS.budget, metadata, spec })
  ok(await world.settle())
  return { world, budget }
}

test('a second budget is a warning that names it, until it is deleted', async () => {
  const { world, budget } = await withBudget({ selector: { matchLabels: PULSAR } })
  match(
    textAt(world.condition('BudgetConflict'), 'message') ?? '',
    /drains will fail.*zk-0, zk-1 and zk-2\. Delete pulsar-zookeeper,/,
  )
  const { type, reason } = world.kube.events.at(-1)!
  deepEqual([type, reason], ['Warning', 'SecondBudget'])
  assertHealthy(world)
  world.kube.delete(budget)
  ok(await world.settle())
  equal(world.condition('BudgetConflict')['status'], 'False')
})

const expression = (operator: string) => ({
  selector: { matchExpressions: [{ key: 'app', operator, values: ['pulsar'] }] },
})

for (const [what, status, spec, cluster] of [
  ['a budget with an empty selector', 'True', { selector: {} }, {}],
  ['a budget with a matching expression', 'True', expression('In'), {}],
  ['a budget for other pods', 'False', expression('NotIn'), {}],
  ['a budget without a selector', 'False', {}, {}],
  ["a budget instead of the operator's", 'False', { selector: {} }, { disruptionBudget: false }],
] as const) {
  test(`${what}: BudgetConflict is ${status}`, async () => {
    const { world } = await withBudget(spec, cluster)
    equal(world.condition('BudgetConflict')['status'], status)
  })
}

test('a Service that selects memberLabels reaches the members, but not the archiver', async () => {
  const backup = { destination: { url: 's3://backups/zk' } }
  const world = new TestWorld(SEED, { pod: { memberLabels: PULSAR }, backup })
  world.nodes.add(8, 8, 8)
  ok(await world.settle())
  const pods = world.kube.all('Pod').map(pod => pod.metadata)
  const selected = pods.filter(({ labels }) => selectorMatches({ matchLabels: PULSAR }, labels))
  deepEqual([pods.length, selected.map(({ name }) => name)], [4, ['zk-0', 'zk-1', 'zk-2']])
})
