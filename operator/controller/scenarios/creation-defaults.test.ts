/** The safe defaults that only new ensembles get. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { credentialsForPod } from '../../act/credentials.ts'
import { annotationOf, listAt, objectAt, textAt } from '../../api/read.ts'
import { selectorMatches } from '../../api/selectors.ts'
import { Annotation } from '../../desired/labels.ts'
import { observeFields } from '../../observe/fields-in-use.ts'
import { observedIn } from '../../plan/testing/observed.ts'
import {
  assertHealthy,
  existing,
  SEED,
  settled,
  steps,
  voters,
} from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const stagesOf = ({ kube }: TestWorld) => [
  ...new Set(kube.all('Pod').map(pod => annotationOf(pod, Annotation.memberTls) ?? 'plaintext')),
]

async function settle(world: TestWorld): Promise<void> {
  ok(await world.settle(1500), world.plan.step.message)
  assertHealthy(world)
}

/** Removes every record, which 0.8.0 didn't write. */
async function fromPreviousRelease(spec = {}): Promise<TestWorld> {
  const world = await existing(spec)
  const { metadata } = world.kube.find('ConfigMap', 'zk-ensemble')!
  const { [Annotation.creationDefaults]: _record, ...others } = metadata.annotations ?? {}
  metadata.annotations = others
  return world
}

test('a new ensemble starts with TLS between members and with quotas, without a restart', async () => {
  const world = await settled()
  deepEqual(stagesOf(world), ['required'])
  match((await observedIn(world)).zooCfg ?? '', /^enforceQuota=true$/m)
  match((await observedIn(world)).zooCfg ?? '', /^session.passwords=secretUntilRollback$/m)
  ok(!steps(world).some(step => step.endsWith('restartPod')))
  ok(listAt(world.cluster, 'status', 'creationDefaults').includes('tls.members'))
})

test('only a new ensemble gets TLS on its AdminServer, and the password then always uses it', async () => {
  const members = { tls: { members: {} } }
  for (const [world, expected] of [
    [await settled(), 'zk-managed-tls'],
    [await fromPreviousRelease(members), undefined],
    [await settled({ tls: { members: { enabled: false } } }), undefined],
  ] as const) {
    const { meta } = (await observedIn(world)).cluster
    equal((await credentialsForPod(world.kube, meta, 'zk-0'))?.trust?.secretName, expected)
    // The model reports a password that goes in plaintext to a member with TLS.
    world.edit({ voters: 5, restartedAt: '2027-01-01T00:00:00Z' })
    await settle(world)
    equal(voters(world).length, 5)
    equal(/^admin.portUnification=true$/m.test((await observedIn(world)).zooCfg ?? ''), !!expected)
  }
})

test('an ensemble that starts with an image of 0.8.0 keeps the public session passwords', async () => {
  const world = await settled({ image: 'zkcluster-node:0.8.0' })
  equal((await observedIn(world)).zooCfg?.includes('session.passwords'), false)
})

test('the operator may crash at any moment of the creation', async () => {
  for (let call = 0; call < 200; call += 7) {
    const world = new TestWorld(SEED)
    world.crashIn = call
    await settle(world)
    deepEqual(stagesOf(world), ['required'], `crash at call ${call}`)
  }
})

test('an existing ensemble does not change, even when it is recreated on its PVCs', async () => {
  const world = await fromPreviousRelease()
  const before = world.kube.all('Pod').map(pod => pod.metadata.uid)
  await settle(world)
  deepEqual(
    world.kube.all('Pod').map(pod => pod.metadata.uid),
    before,
  )
  world.remake({})
  await settle(world)
  deepEqual(stagesOf(world), ['plaintext'])
  world.begin({})
  ok(await world.settle())
  deepEqual(stagesOf(world), ['required'], 'without the PVCs, it is a new ensemble')
})

test('the decision stays with the PVCs, and survives the loss of the ConfigMap', async () => {
  const world = await settled()
  world.loseDisk(1)
  await settle(world)
  world.kube.delete(world.kube.find('ConfigMap', 'zk-ensemble')!)
  await settle(world)
  deepEqual(stagesOf(world), ['required'])
  world.remake({})
  await settle(world)
  deepEqual(stagesOf(world), ['required'])
})

test('TLS can be turned off, at the creation or later', async () => {
  const off = { tls: { members: { enabled: false } } }
  const plain = await settled(off)
  deepEqual(
    [stagesOf(plain), plain.kube.find('Secret', 'zk-managed-ca')],
    [['plaintext'], undefined],
  )
  const world = await settled()
  world.edit(off)
  await settle(world)
  deepEqual(stagesOf(world), ['plaintext'])
})

test('an operator without the defaults holds what they protect, until the spec names them', async () => {
  const world = await settled({ networkPolicy: { clients: 'Labelled' } })
  const endangered = () =>
    observeFields(
      world.cluster,
      [],
      world.kube.find('ConfigMap', 'zk-ensemble'),
      new Map(),
    ).endangered.map(({ path, parts }) => `${path}: ${parts.join()}`)
  world.edit({ voters: 5 })
  deepEqual(endangered(), [
    'networkPolicy.clientNamespaces: network',
    'tls.members: members,archiver',
  ])
  world.edit({ tls: { members: {} }, networkPolicy: { clients: 'Any' } })
  await settle(world)
  deepEqual(endangered(), [])
})

test("the clients' label counts in the ensemble's own namespace, and in those that are named", async () => {
  const admitted = ({ kube }: TestWorld): readonly string[] => {
    const peers = listAt(kube.find('NetworkPolicy', 'zk'), 'spec', 'ingress').flatMap(rule =>
      listAt(rule, 'from'),
    )
    const peer = peers.find(each =>
      textAt(each, 'podSelector', 'matchLabels', 'zkcluster.dev/client'),
    )
    return ['apps', 'orders', 'stranger'].filter(name =>
      selectorMatches(objectAt(peer, 'namespaceSelector'), { 'kubernetes.io/metadata.name': name }),
    )
  }
  const spec = { networkPolicy: { clients: 'Labelled' } }
  const world = await settled(spec)
  deepEqual(admitted(world), ['apps'])
  world.edit({ networkPolicy: { clientNamespaces: ['orders'] } })
  await settle(world)
  deepEqual(admitted(world), ['apps', 'orders'])
  world.edit({ networkPolicy: { clientNamespaces: ['*'] } })
  await settle(world)
  equal(admitted(world).length, 3)
  const old = await fromPreviousRelease(spec)
  await settle(old)
  equal(admitted(old).length, 3)
})
