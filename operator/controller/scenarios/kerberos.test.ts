/** Switches Kerberos on and off while the ensemble runs. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { objectAt, textAt } from '../../api/read.ts'
import { assertHealthy, SEED, settled, steps } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const CLIENTS = { secretName: 'keytab', krb5Conf: '[libdefaults]\n' }
const OFF: JsonObject = { kerberos: null }

function on(principal: string = 'zkquorum/zk'): JsonObject {
  return { kerberos: { ...CLIENTS, members: { principal } } }
}

function stages(world: TestWorld): readonly string[] {
  const pods = world.kube.all('Pod')
  return [
    ...new Set(
      pods.map(pod => pod.metadata.annotations?.['zkcluster.dev/member-kerberos'] ?? 'off'),
    ),
  ]
}

/** Returns the number of restarts that the change needs. */
async function change(world: TestWorld, spec: JsonObject): Promise<number> {
  world.log.length = 0
  world.edit(spec)
  ok(await world.settle(2000), world.log.join('\n'))
  assertHealthy(world)
  return steps(world).filter(step => step.includes('restartPod')).length
}

test('a new ensemble with Kerberos waits for its keytab, and needs no restart', async () => {
  const world = new TestWorld(SEED, on())
  equal(await world.settle(20), false)
  equal(world.kube.find('StatefulSet', 'zk'), undefined)
  match(
    textAt(world.condition('Ready'), 'message') ?? '',
    /^Secret keytab does not exist: .*Kerberos/,
  )
  world.issue('keytab')
  equal(await change(world, {}), 0)
  deepEqual(stages(world), ['required zkquorum/zk'])
})

test('Kerberos costs one restart for clients and three for members, and leaves no trace', async () => {
  const world = await settled({ observers: { replicas: 1 } })
  const template = (): unknown => objectAt(world.kube.find('StatefulSet', 'zk'), 'spec', 'template')
  const before = structuredClone(template())
  world.issue('keytab')
  equal(await change(world, { kerberos: CLIENTS }), 4)
  deepEqual(stages(world), ['off'])
  equal(await change(world, on()), 3 * 4)
  deepEqual(stages(world), ['required zkquorum/zk'])
  equal(await change(world, { kerberos: { krb5Conf: '[realms]\n' } }), 4)
  equal(await change(world, OFF), 3 * 4)
  deepEqual(template(), before)
})

test('members keep what they use while the Secret of the spec is missing', async () => {
  const world = await settled()
  for (const [spec, stage] of [
    [on(), 'off'],
    [{ kerberos: { secretName: 'other' } }, 'required zkquorum/zk'],
  ] as const) {
    world.log.length = 0
    world.edit(spec)
    await world.settle(100)
    match(textAt(world.condition('Degraded'), 'message') ?? '', /members continue without it/)
    deepEqual(stages(world), [stage])
    ok(!steps(world).some(step => step.includes('restartPod')))
    world.issue(stage === 'off' ? 'keytab' : 'other')
    await change(world, {})
  }
})

test('changing the Kerberos spec at any moment costs no quorum', async () => {
  for (let rounds = 1; rounds < 130; rounds += 23) {
    const world = await settled()
    world.issue('keytab')
    world.edit(on())
    await world.settle(rounds)
    world.edit(OFF)
    await world.settle(rounds / 2)
    await change(world, on('zkquorum/other'))
    deepEqual(stages(world), ['required zkquorum/other'])
  }
})
