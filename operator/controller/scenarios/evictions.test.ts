/** Restarts by the operator share the PodDisruptionBudget with drains. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textAt } from '../../api/read.ts'
import { assertHealthy, settled } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'

const RESTART = { restartedAt: '2027-01-01T00:00:00Z' }

const uids = (world: TestWorld): string[] => world.kube.all('Pod').map(pod => pod.metadata.uid)

test('a drain between observation and restart does not stop a second voter', async () => {
  const world = await settled()
  const evict = world.kube.evict.bind(world.kube)
  let drained: string | undefined
  world.kube.evict = (key, only) => {
    if (drained === undefined) {
      drained = ['zk-0', 'zk-1'].find(name => name !== key.name)
      world.deletePod(drained ?? '')
    }
    return evict(key, only)
  }
  world.edit(RESTART)
  for (let rounds = 0; rounds < 20; rounds++) {
    world.tick()
    await world.reconcile()
    if (drained !== undefined) break
  }
  const stopping = world.kube.all('Pod').filter(pod => pod.metadata.deletionTimestamp !== undefined)
  deepEqual(
    stopping.map(pod => pod.metadata.name),
    [drained],
  )
  equal(world.condition('Ready')['reason'], 'DisruptionBudget')
  equal(world.condition('Degraded')['status'], 'False')
  ok(await world.settle())
  assertHealthy(world)
})

test('a budget that never allows an eviction is reported after the deadline', async () => {
  const world = await settled({ update: { progressDeadlineSeconds: 20 } })
  const causes = [{ reason: 'DisruptionBudget', message: 'The disruption budget strict needs 3' }]
  world.kube.evictionError = { status: 429, body: JSON.stringify({ details: { causes } }) }
  const before = uids(world)
  world.edit(RESTART)
  ok(!(await world.settle(40)))
  deepEqual(uids(world), before)
  equal(world.condition('Degraded')['status'], 'True')
  match(textAt(world.condition('Degraded'), 'message') ?? '', /budget strict needs 3$/)
})

for (const [what, status, message] of [
  ['without the permission to evict', 403, 'cannot create resource "pods/eviction"'],
  ['with a second budget', 500, 'This pod has more than one PodDisruptionBudget, which the'],
] as const) {
  test(`${what}, members are still restarted`, async () => {
    const world = await settled()
    world.kube.evictionError = { status, body: JSON.stringify({ message }) }
    const before = uids(world)
    world.edit(RESTART)
    ok(await world.settle())
    assertHealthy(world)
    ok(uids(world).every(uid => !before.includes(uid)))
  })
}

test('broken pods are replaced although the budget is used up', async () => {
  const world = await settled()
  world.edit({ image: 'node:bad' })
  await world.settle(20)
  for (const name of ['zk-0', 'zk-1', 'zk-2']) world.deletePod(name)
  await world.settle(20)
  world.edit({ image: 'node:good' })
  ok(await world.settle(), world.log.slice(-5).join('\n'))
  assertHealthy(world)
})
