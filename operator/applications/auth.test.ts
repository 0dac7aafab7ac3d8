/** Switches `spec.auth` on and off in the model, while the ensemble runs. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { KINDS } from '../api/kinds.ts'
import type { JsonObject } from '../api/manifest.ts'
import { objectAt, textAt } from '../api/read.ts'
import { assertHealthy, SEED, steps } from '../controller/testing/scenario-helpers.ts'
import { TestWorld } from '../controller/testing/simulated-cluster.ts'
import { runBothLoops } from './testing/both-loops.ts'

const KERBEROS = { secretName: 'keytab', krb5Conf: '\n', members: { principal: 'zkquorum/zk' } }

/** Returns the number of restarts that the change needs. */
async function change(world: TestWorld, spec: JsonObject): Promise<number> {
  world.log.length = 0
  world.edit(spec)
  ok(await runBothLoops(world, 2000), world.log.join('\n'))
  assertHealthy(world)
  return steps(world).filter(step => step.includes('restartPod')).length
}

function stages(world: TestWorld): readonly (string | undefined)[] {
  const all = world.kube.all('Pod').map(pod => pod.metadata.annotations?.['zkcluster.dev/auth'])
  return [...new Set(all)]
}

test('a new ensemble waits for its passwords, and needs no restart', async () => {
  const world = new TestWorld(SEED, { auth: { required: true, closeRoot: true, members: {} } })
  equal(await world.settle(20), false)
  equal(world.kube.find('StatefulSet', 'zk'), undefined)
  equal(await change(world, {}), 0)
  deepEqual(stages(world), ['required'])
})

test('auth costs one restart for clients and three for members, and leaves no trace', {
  tags: ['slow'],
}, async () => {
  const world = new TestWorld(SEED, {})
  await change(world, {})
  equal(world.kube.find('Secret', 'zk-logins'), undefined)
  const template = (): unknown => objectAt(world.kube.find('StatefulSet', 'zk'), 'spec', 'template')
  const before = structuredClone(template())
  equal(await change(world, { tenants: [{ namespace: '*' }] }), 0)
  equal(await change(world, { auth: {} }), 3)
  equal(await change(world, { auth: { closeRoot: true, rootUsers: ['kafka'] } }), 0)
  equal(await change(world, { auth: { members: {} } }), 3 * 3)
  equal(await change(world, { auth: { members: { username: 'other' } } }), 0)
  equal(await change(world, { auth: null }), 3 * 3)
  deepEqual(template(), before)
})

test('members change between passwords and Kerberos at any moment, and keep the quorum', {
  tags: ['slow'],
}, async () => {
  for (const rounds of [15, 45]) {
    const world = new TestWorld(SEED, { auth: { members: {} } })
    world.issue('keytab')
    await change(world, {})
    world.edit({ auth: { members: null }, kerberos: KERBEROS })
    await runBothLoops(world, rounds)
    await change(world, { auth: { members: {} }, kerberos: null })
    deepEqual(stages(world), ['required'])
  }
})

test('a foreign Secret and a missing password are reported', async () => {
  const world = new TestWorld(SEED, { voters: 1 })
  await change(world, {})
  world.issue('zk-logins')
  const before = structuredClone(world.kube.find('Secret', 'zk-logins'))
  world.edit({ auth: { members: { password: { secretName: 'given' } } } })
  await runBothLoops(world, 30)
  equal(world.condition('Degraded')['reason'], 'NameTaken')
  deepEqual([stages(world), world.kube.find('Secret', 'zk-logins')], [[undefined], before])
  world.revoke('zk-logins')
  await runBothLoops(world, 30)
  match(textAt(world.condition('Degraded'), 'message') ?? '', /Secret given does not exist/)
  const metadata = { name: 'given', namespace: 'apps' }
  world.kube.create({ ...KINDS.secret, metadata, data: { password: btoa('word') } })
  await change(world, {})
  const jaas = textAt(world.kube.find('Secret', 'zk-logins'), 'data', 'archiver-jaas.conf')
  match(atob(jaas ?? ''), /username="member"\s+password="word"/)
})
