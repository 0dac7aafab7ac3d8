/** A ZkCluster that is created again on its PVCs, after logins were used. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textAt } from '../api/read.ts'
import { SEED } from '../controller/testing/scenario-helpers.ts'
import { TestWorld } from '../controller/testing/simulated-cluster.ts'
import { rootAcls, runBothLoops } from './testing/both-loops.ts'

const CLOSED = { auth: { closeRoot: true } }

async function settle(world: TestWorld): Promise<void> {
  for (let i = 0; i < 2; i++) ok(await runBothLoops(world, 400), world.plan.step.message)
}

async function reinstalled(before: object, after: object): Promise<TestWorld> {
  const world = new TestWorld(SEED, { ...before })
  await settle(world)
  world.remake({ ...after })
  await settle(world)
  return world
}

const reason = (world: TestWorld) => world.condition('Degraded')['reason']
const warnings = ({ kube }: TestWorld) =>
  kube.events.filter(({ type }) => type === 'Warning').map(event => event.reason)

test('a root that stays closed is reported until it is opened, and is never opened for the user', async () => {
  const world = await reinstalled(CLOSED, {})
  equal(reason(world), 'RootClosed')
  match(textAt(world.cluster, 'status', 'summary') ?? '', /^\/ is still closed.*nobody has a login/)
  match(
    textAt(world.condition('Degraded'), 'message') ?? '',
    /zk setAcl \$znode world:anyone:cdrwa/,
  )
  equal(rootAcls.get(world)?.[0]?.scheme, 'sasl')
  rootAcls.set(world, [{ scheme: 'world', id: 'anyone', perms: 31 }])
  await settle(world)
  equal(reason(world), 'AllWell')
})

test('setting closeRoot again ends the report', async () => {
  const world = await reinstalled(CLOSED, { auth: {} })
  equal(reason(world), 'RootClosed')
  world.edit(CLOSED)
  await settle(world)
  equal(reason(world), 'AllWell')
})

test('the same settings only get an event about the new passwords, and an open root nothing', async () => {
  const same = await reinstalled(CLOSED, CLOSED)
  deepEqual([reason(same), warnings(same)], ['AllWell', ['PasswordReplaced']])
  const open = await reinstalled({}, {})
  deepEqual([reason(open), warnings(open)], ['AllWell', []])
})
