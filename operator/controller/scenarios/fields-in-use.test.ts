/**
 * A rollback to an operator that lacks a field in use. test/interop/operator/rollback.test.ts has a
 * real API server.
 */
import { deepEqual, equal, match, notDeepEqual, ok } from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { objectAt, textAt } from '../../api/read.ts'
import { Annotation } from '../../desired/labels.ts'
import { Administrator } from '../testing/administrator.ts'
import { forgetField } from '../testing/older-operator.ts'
import { assertHealthy, settled, voters } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'

const LIMIT = { maxBufferBytes: 4_194_304 }

const podUids = (world: TestWorld): string[] =>
  world.kube.all('Pod').map(({ metadata }) => metadata.uid)

const haveLimit = (world: TestWorld): boolean =>
  world.kube.all('Pod').every(pod => JSON.stringify(pod).includes('jute.maxbuffer=4194304'))

function degraded(world: TestWorld): string {
  return ['reason', 'message'].map(key => textAt(world.condition('Degraded'), key)).join(' ')
}

/** The API server drops the field, and doesn't count that as a change of the spec. */
function revertCrds(world: TestWorld, ...path: readonly string[]): void {
  const parent = objectAt(world.cluster, 'spec', ...path.slice(0, -1))
  world.kube.update(world.cluster, () => Reflect.deleteProperty(parent, path.at(-1)!))
}

function rollBack(t: TestContext, world: TestWorld, ...path: readonly string[]): () => void {
  revertCrds(world, ...path)
  const rollForward = forgetField(...path)
  t.after(rollForward)
  return rollForward
}

test('the members keep the setting, while repairs, scaling and Services go on', async t => {
  const world = await settled(LIMIT)
  const before = podUids(world)
  rollBack(t, world, 'maxBufferBytes')
  ok(!(await world.settle(30)))
  deepEqual(podUids(world), before)
  match(degraded(world), /^FieldsUnknown older CRDs have removed spec.maxBufferBytes, which Zk/)
  world.edit({ voters: 5, clientService: { type: 'NodePort' } })
  world.loseDisk(1)
  await world.settle(120)
  const grown = podUids(world)
  world.revoke('zk-operator')
  await world.settle(120)
  ok(!podUids(world).some(uid => grown.includes(uid)), 'all have learnt the new password')
  deepEqual([voters(world).length, haveLimit(world)], [5, true])
  equal(world.kube.find('Service', 'zk')?.spec?.['type'], 'NodePort')
  deepEqual(world.ensemble.violations, [])
})

test('the members can leave a broken image, and keep the setting', async t => {
  const world = await settled({ ...LIMIT, voters: 1, image: 'node:1.0.0' })
  world.edit({ image: 'node:2.0.0-bad' })
  ok(!(await world.settle(20)))
  rollBack(t, world, 'maxBufferBytes')
  world.edit({ image: 'node:1.0.0' })
  await world.settle(40)
  equal(world.condition('QuorumAvailable')['status'], 'True')
  ok(haveLimit(world))
})

test('a field of the backups holds the archiver, but not the members', async t => {
  const destination = { url: 's3://backups/zk', region: 'eu-north-1' }
  const world = await settled({ backup: { destination } })
  const archiver = (): unknown =>
    structuredClone(world.kube.find('Deployment', 'zk-archiver')?.spec)
  const [kept, pods] = [archiver(), podUids(world)]
  rollBack(t, world, 'backup', 'destination', 'region')
  world.edit({ config: { snapCount: '5000' } })
  await world.settle(100)
  world.tick(700_000)
  await world.settle(3)
  deepEqual(archiver(), kept)
  notDeepEqual(podUids(world), pods)
  match(degraded(world), /spec.backup.destination.region, .* Changes to the archiver/)
})

test('the newer operator waits until the lost field is applied again', async t => {
  const world = await settled(LIMIT)
  const before = podUids(world)
  const rollForward = rollBack(t, world, 'maxBufferBytes')
  await world.settle(3)
  rollForward()
  world.edit({ rebalanceClients: true })
  ok(!(await world.settle(30)))
  world.edit(LIMIT)
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(podUids(world), before)
})

test('the printed command gives the setting up', async t => {
  const world = await settled(LIMIT)
  rollBack(t, world, 'maxBufferBytes')
  await world.settle(3)
  const administrator = new Administrator(world)
  await administrator.workUntil(() => world.condition('Ready')['status'] === 'True')
  match(administrator.done.join(), new RegExp(Annotation.dropFields))
  ok(!haveLimit(world))
})

test('nothing is held for a field that the user removes, or that has its default', async t => {
  const world = await settled({ ...LIMIT, update: { canarySeconds: 0 } })
  world.edit({ maxBufferBytes: null })
  ok(await world.settle())
  rollBack(t, world, 'maxBufferBytes')
  rollBack(t, world, 'update', 'canarySeconds')
  await world.settle(3)
  equal(world.condition('Degraded')['status'], 'False')
})
