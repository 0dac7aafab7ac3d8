/** Switches TLS between members on and off while the ensemble runs. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { API_VERSION } from '../../../lib/kubernetes/zk-cluster.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { MEMBER_TLS_STAGES } from '../../api/member-tls.ts'
import { listAt, objectAt, textAt } from '../../api/read.ts'
import { assertHealthy, existing, SEED, steps, voters } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const ON: JsonObject = { tls: { members: { secretName: 'members' } } }
const OFF: JsonObject = { tls: null }

/** The TLS stages of the members, or `plaintext`. */
function stages(world: TestWorld): readonly string[] {
  return world.kube
    .all('Pod')
    .map(pod => pod.metadata.annotations?.['zkcluster.dev/member-tls'] ?? 'plaintext')
}

function restarts(world: TestWorld): number {
  return steps(world).filter(step => step.includes('restartPod')).length
}

test('a new ensemble with TLS needs no rolling restart', async () => {
  const world = new TestWorld(SEED, ON)
  equal(await world.settle(20), false)
  equal(world.kube.find('StatefulSet', 'zk'), undefined)
  const ready = world.condition('Ready')
  equal(ready['reason'], 'SecretMissing')
  match(textAt(ready, 'message') ?? '', /^Secret members does not exist: /)
  equal(world.condition('Degraded')['status'], 'False')
  equal(await world.settle(600), false)
  equal(world.condition('Degraded')['reason'], 'SecretMissing')
  world.issue('members')
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(stages(world), ['required', 'required', 'required'])
  equal(restarts(world), 0)
})

test('a running ensemble with observers switches to TLS and back', async () => {
  const world = await existing({ observers: { replicas: 2 } })
  world.issue('members')
  for (const [spec, stage] of [
    [ON, 'required'],
    [OFF, 'plaintext'],
  ] as const) {
    world.log.length = 0
    world.edit(spec)
    ok(await world.settle(1000), world.log.join('\n'))
    assertHealthy(world)
    deepEqual(new Set(stages(world)), new Set([stage]))
    equal(restarts(world), 3 * 5, 'every member three times')
  }
  // No trace of TLS is left.
  const set = world.kube.find('StatefulSet', 'zk')
  const volumes = listAt(objectAt(set, 'spec', 'template', 'spec'), 'volumes')
  ok(!volumes.some(volume => textAt(volume, 'secret', 'secretName') !== undefined))
})

test('changing the TLS spec at any moment costs no quorum', async () => {
  for (let rounds = 1; rounds < 130; rounds += 13) {
    const world = await existing()
    world.issue('members')
    world.edit(ON)
    await world.settle(rounds)
    world.edit(OFF)
    await world.settle(rounds / 2)
    world.edit(ON)
    ok(await world.settle(1000), world.log.join('\n'))
    assertHealthy(world)
    deepEqual(new Set(stages(world)), new Set(['required']))
  }
})

test('while a Secret is missing, no pod is restarted, and a condition names the Secret', async () => {
  const world = await existing()
  world.log.length = 0
  world.edit(ON)
  equal(await world.settle(50), false)
  equal(restarts(world), 0)
  const degraded = world.condition('Degraded')
  deepEqual([degraded['status'], degraded['reason']], ['True', 'SecretMissing'])
  match(textAt(degraded, 'message') ?? '', /^Secret members does not exist: /)
  world.issue('members')
  await world.settle(40)
  ok(restarts(world) > 0)
  // On the way back to plaintext, members still need their Secret.
  world.revoke('members')
  world.edit(OFF)
  const before = restarts(world)
  equal(await world.settle(100), false)
  equal(restarts(world), before)
  deepEqual(world.ensemble.violations, [])
  world.issue('members')
  ok(await world.settle(1000))
  assertHealthy(world)
})

test('a missing Secret of the spec does not prevent repairs', async () => {
  const world = await existing()
  world.issue('clients')
  world.edit({ tls: { clients: { secretName: 'clients', clientAuth: 'want' } } })
  ok(await world.settle())
  world.edit({
    tls: { clients: { secretName: 'cleints', clientAuth: 'need' }, members: { secretName: 'no' } },
    config: { snapCount: '7000' },
  })
  world.loseDisk(1)
  equal(await world.settle(300), false)
  // All other changes continue with the existing Secret.
  equal(world.condition('ConfigurationApplied')['status'], 'True')
  equal(world.condition('DataAtRisk')['status'], 'False')
  deepEqual(voters(world), [1, 2, 3])
  deepEqual(new Set(stages(world)), new Set(['plaintext']))
  for (const pod of world.kube.all('Pod')) {
    equal(pod.metadata.annotations?.['zkcluster.dev/client-tls'], 'want')
  }
  const message = textAt(world.condition('Degraded'), 'message')
  equal(message, 'Secret cleints does not exist: members continue without it until it exists')
  world.issue('cleints')
  world.issue('no')
  ok(await world.settle(1000))
  assertHealthy(world)
})

test('while a Secret in use is missing, only steps that start no pod run', async () => {
  const world = new TestWorld(SEED, { ...ON, voters: 5 }).withoutCreationDefaults()
  world.issue('members')
  ok(await world.settle())
  world.revoke('members')
  world.log.length = 0
  world.edit({ voters: 3, storage: { data: { size: '9Gi' } }, config: { snapCount: '7000' } })
  equal(await world.settle(200), false)
  deepEqual(voters(world), [1, 2, 3])
  equal(restarts(world), 0)
  equal(world.condition('StorageHealthy')['status'], 'True')
  equal(world.condition('Degraded')['reason'], 'SecretMissing')
  world.issue('members')
  ok(await world.settle())
  assertHealthy(world)
})

test('without the CA that verifies the members, the operator changes no voters', async () => {
  const world = new TestWorld(SEED, { ...ON, voters: 5 })
  world.issue('members')
  ok(await world.settle())
  world.revoke('members')
  world.log.length = 0
  world.edit({ voters: 3 })
  equal(await world.settle(200), false)
  deepEqual([voters(world), restarts(world)], [[1, 2, 3, 4, 5], 0])
  equal(world.condition('QuorumAvailable')['status'], 'True')
  match(textAt(world.condition('Degraded'), 'message') ?? '', /Secret members/)
  world.issue('members')
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(voters(world), [1, 2, 3])
})

test('while a Secret is missing, a leader that must leave is not restarted', async () => {
  const world = new TestWorld(SEED, ON)
  world.issue('members')
  ok(await world.settle())
  world.revoke('members')
  world.ensemble.handOverFails = true
  world.edit({ voters: 1 })
  equal(await world.settle(100), false)
  deepEqual(world.ensemble.violations, [])
  equal(world.condition('QuorumAvailable')['status'], 'True')
  equal(world.condition('Degraded')['reason'], 'LeadNotPassed')
  world.issue('members')
  world.ensemble.handOverFails = false
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(voters(world), [1])
})

test('a pod without its Secret reports that, and starts once the Secret exists again', async () => {
  const world = new TestWorld(SEED, ON)
  world.issue('members')
  ok(await world.settle())
  world.revoke('members')
  world.deletePod('zk-1')
  equal(await world.settle(30), false)
  const ready = textAt(world.condition('Ready'), 'message')
  equal(ready, 'zk-1 is not ready yet: Secret members does not exist')
  equal(world.condition('Degraded')['reason'], 'SecretMissing')
  world.issue('members')
  ok(await world.settle())
  assertHealthy(world)
})

test('an ensemble restored from a snapshot waits for its Secrets, too', async () => {
  const world = await existing()
  world.snapshot('old', 0)
  world.begin({ ...ON, storage: { data: { restoreFrom: 'old' } } })
  equal(await world.settle(30), false)
  equal(world.kube.all('Pod').length, 0)
  world.issue('members')
  ok(await world.settle(800))
  assertHealthy(world)
  deepEqual(stages(world), ['required', 'required', 'required'])
})

test('invalid certificates stop only one member, and the switch can continue or be cancelled', async () => {
  for (const stage of MEMBER_TLS_STAGES) {
    for (const isGivenUp of [true, false]) {
      const world = await existing()
      world.issue('members')
      world.edit(ON)
      world.lameStage = stage
      equal(await world.settle(400), false)
      equal(stages(world).filter(each => each === stage).length, 1)
      equal(world.condition('QuorumAvailable')['status'], 'True')
      if (isGivenUp) world.edit(OFF)
      else world.lameStage = undefined
      ok(await world.settle(1000), world.log.join('\n'))
      assertHealthy(world)
      deepEqual(new Set(stages(world)), new Set([isGivenUp ? 'plaintext' : 'required']))
    }
  }
})

test('a spec that names a missing Secret keeps TLS with the previous Secret', async () => {
  const world = new TestWorld(SEED, ON)
  world.issue('members')
  ok(await world.settle())
  world.edit({ tls: { members: { secretName: 'typo' } } })
  equal(await world.settle(100), false)
  deepEqual(new Set(stages(world)), new Set(['required']))
  equal(restarts(world), 0)
})

test('a Secret without all keys counts as missing', async () => {
  const world = await existing()
  const metadata = { name: 'acme', namespace: 'apps' }
  const data = { 'tls.key': 'a2V5', 'tls.crt': 'Y2VydA==', 'ca.crt': '' }
  world.kube.create({ apiVersion: 'v1', kind: 'Secret', metadata, data })
  world.edit({ tls: { clients: { secretName: 'acme' } } })
  equal(await world.settle(50), false)
  match(textAt(world.condition('Degraded'), 'message') ?? '', /^Secret acme has no ca\.crt: /)
  // Without client certificates, members need no certificate authority.
  world.edit({ tls: { clients: { secretName: 'acme', clientAuth: 'none' } } })
  ok(await world.settle())
  assertHealthy(world)
})

test('switching to another Secret goes through plaintext', async () => {
  const world = await existing()
  world.issue('members')
  world.issue('others')
  world.edit(ON)
  ok(await world.settle(1000))
  // The API server refuses this as one edit, but allows it as two.
  world.edit({ tls: { members: { secretName: 'others' } } })
  ok(await world.settle(2000), world.log.join('\n'))
  assertHealthy(world)
  const pod = world.kube.find('Pod', 'zk-0')
  const volume = listAt(pod, 'spec', 'volumes').find(each => textAt(each, 'name') === 'tls-members')
  equal(textAt(volume, 'secret', 'secretName'), 'others')
})

test('a port for TLS and plaintext accepts plaintext while there is no TLS', async () => {
  const both: JsonObject = { config: { 'client.portUnification': 'true' } }
  const world = await existing()
  world.edit({ ...both, tls: { clients: { secretName: 'clients' } } })
  equal(await world.settle(50), false)
  equal(world.condition('QuorumAvailable')['status'], 'True')
  equal(world.condition('Degraded')['reason'], 'SecretMissing')
  world.issue('clients')
  ok(await world.settle(), world.log.join('\n'))
  world.edit(OFF)
  ok(await world.settle(), world.log.join('\n'))
  assertHealthy(world)
})

test('the switch to TLS is not reported as finished while orphaned observers remain', async () => {
  const world = await existing({ observers: { replicas: 1 } })
  // kubectl delete zkobservers --cascade=orphan
  const left = world.kube.find('StatefulSet', 'zk-observers')
  if (left !== undefined) left.metadata.ownerReferences = []
  world.edit({ observers: null })
  ok(await world.settle())
  world.issue('members')
  world.edit(ON)
  equal(await world.settle(), false)
  const ready = textAt(world.condition('Ready'), 'message') ?? ''
  match(ready, /^members use plaintext, and accept TLS; the change waits for StatefulSet zk-obs/)
  equal(world.condition('Degraded')['reason'], 'ObserversLeft')
  if (left !== undefined) world.kube.delete(left)
  ok(await world.settle(1000))
  assertHealthy(world)
  deepEqual(new Set(stages(world)), new Set(['required']))
})

test('an ensemble that does not exist yet switches to another Secret at once', async () => {
  const world = new TestWorld(SEED, ON)
  world.issue('members')
  while (world.kube.find('StatefulSet', 'zk') === undefined) await world.reconcile()
  world.revoke('members')
  world.issue('others')
  equal(await world.settle(30), false)
  // The API server refuses this as one edit, but allows it as two.
  world.edit({ tls: { members: { secretName: 'others' } } })
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(stages(world), ['required', 'required', 'required'])
  equal(restarts(world), 3, 'no member uses plaintext on the way')
})

test('a single voter restarts once, and members that join meanwhile can connect to it', async () => {
  const world = await existing({ voters: 1 })
  world.issue('members')
  world.edit(ON)
  ok(await world.settle())
  equal(restarts(world), 1)
  world.edit({ ...OFF, update: { strategy: 'OnDelete' } })
  ok(await world.settle())
  deepEqual(stages(world), ['required'], 'its template says plaintext')
  world.edit({ voters: 3, observers: { replicas: 1 } })
  ok(await world.settle())
  assertHealthy(world)
  world.edit({ update: { strategy: 'RollingUpdate' } })
  ok(await world.settle(1000), world.log.join('\n'))
  assertHealthy(world)
  deepEqual(new Set(stages(world)), new Set(['plaintext']))
})

test('observers that waited for a cluster use its TLS stage from the first start', async () => {
  const world = await existing()
  const metadata = { name: 'team', namespace: 'apps' }
  const spec = { cluster: 'zk', replicas: 2 }
  world.kube.create({ apiVersion: API_VERSION, kind: 'ZkObservers', metadata, spec })
  ok(await world.settle())
  world.kube.delete(world.cluster)
  for (let i = 0; i < 40; i++) {
    world.tick()
    await world.reconcile()
  }
  world.log.length = 0
  world.issue('members')
  world.replace(ON)
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(new Set(stages(world)), new Set(['required']))
  equal(restarts(world), 0)
})

test('a cluster recreated with TLS does not wait for stopping members', async () => {
  const world = await existing()
  world.issue('members')
  world.log.length = 0
  world.stranded = new Set(['zk-0', 'zk-1', 'zk-2'])
  world.kube.delete(world.cluster)
  for (let i = 0; i < 20; i++) world.tick()
  world.replace(ON)
  equal(await world.settle(10), false)
  world.stranded = new Set()
  ok(await world.settle())
  assertHealthy(world)
  deepEqual(new Set(stages(world)), new Set(['required']))
  equal(restarts(world), 0)
})

test('members that were stopped for a while need no new Secret', async () => {
  const world = await existing()
  world.edit({ ...ON, paused: true })
  const set = world.kube.find('StatefulSet', 'zk')
  ok(set !== undefined)
  world.kube.editSpec(set, { replicas: 0 })
  for (let i = 0; i < 20; i++) world.tick()
  equal(world.kube.all('Pod').length, 0)
  world.edit({ paused: false })
  equal(await world.settle(100), false)
  deepEqual(stages(world), ['plaintext', 'plaintext', 'plaintext'])
  equal(world.condition('QuorumAvailable')['status'], 'True')
})

test('kubectl rollout undo to a template without TLS: the template of most voters returns at once', async () => {
  const world = await existing({ observers: { replicas: 1 } })
  const set = world.kube.find('StatefulSet', 'zk')
  ok(set !== undefined)
  const plain = structuredClone(objectAt(set, 'spec', 'template'))
  world.issue('members')
  world.edit(ON)
  ok(await world.settle(1000))
  world.log.length = 0
  set.spec = { ...set.spec, template: plain }
  world.kube.editSpec(set, {})
  world.tick()
  world.deletePod('zk-1')
  for (let i = 0; i < 10; i++) world.tick()
  deepEqual(new Set(stages(world)), new Set(['required', 'plaintext']))
  ok(await world.settle(100), world.log.join('\n'))
  deepEqual(new Set(stages(world)), new Set(['required']))
  equal(restarts(world), 1, world.log.join('\n'))
})
