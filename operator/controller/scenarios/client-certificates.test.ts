/** The certificates that the operator issues for the client port and for ZkUsers. */
import { deepEqual, equal, notEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { KINDS } from '../../api/kinds.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { annotationOf, conditionOf } from '../../api/read.ts'
import { runBothLoops } from '../../applications/testing/both-loops.ts'
import { Annotation } from '../../desired/labels.ts'
import { observeFields } from '../../observe/fields-in-use.ts'
import { secretText } from '../../ports/kube-api.ts'
import { assertHealthy, existing, SEED, settled } from '../testing/scenario-helpers.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'

const [CA, SERVER] = ['zk-managed-client-ca', 'zk-managed-client-tls']
const MANAGED = { tls: { clients: {} } }
const DAY_MS = 86_400_000

const file = ({ kube }: TestWorld, secret: string, key = 'tls.crt') =>
  secretText(kube.find('Secret', secret), key)
const uids = ({ kube }: TestWorld) => kube.all('Pod').map(pod => pod.metadata.uid)
const modeOf = ({ kube }: TestWorld) =>
  annotationOf(kube.find('Pod', 'zk-0')!, Annotation.clientTls)

async function settle(world: TestWorld): Promise<void> {
  for (let i = 0; i < 2; i++) ok(await runBothLoops(world, 400), world.plan.step.message)
}

async function withUser(spec: JsonObject): Promise<TestWorld> {
  const world = new TestWorld(SEED, { ...spec, auth: {} })
  const metadata = { name: 'orders', namespace: 'apps' }
  world.kube.create({ ...KINDS.user, metadata, spec: { cluster: 'zk', certificate: true } })
  await settle(world)
  return world
}

test('one line opens the TLS port, with a CA that the members do not trust for each other', async () => {
  const world = await settled(MANAGED)
  assertHealthy(world)
  deepEqual([modeOf(world), file(world, SERVER, 'ca.crt')], ['need', file(world, CA)])
  notEqual(file(world, CA), file(world, 'zk-managed-ca'))
  const [pods, first] = [uids(world), file(world, SERVER)]
  world.edit({ tls: { clients: { dnsNames: ['zk.example.com'] } } })
  ok(await world.settle())
  notEqual(file(world, SERVER), first, 'a new host name gets a new certificate')
  deepEqual(uids(world), pods)
})

test('turning it on in a running ensemble warns of no missing Secret', async () => {
  const world = await settled({})
  world.edit(MANAGED)
  ok(await world.settle())
  equal(modeOf(world), 'need')
  deepEqual(
    world.kube.events.filter(({ reason }) => reason === 'SecretMissing'),
    [],
  )
})

test('a client that reloads its Secret every other month can connect for seven years', async () => {
  const world = await withUser(MANAGED)
  const pods = uids(world)
  const load = (name: string) => world.pki.load(world.kube.find('Secret', name)) ?? []
  const authorities = new Set<string>()
  for (let month = 0; month < 84; month += 2) {
    const client = load('orders')
    world.tick(61 * DAY_MS)
    await settle(world)
    const [server = [], renewed = []] = [SERVER, 'orders'].map(load)
    ok(world.pki.areCompatible([server, client, renewed], world.kube.nowMs), `month ${month}`)
    authorities.add(file(world, CA))
  }
  deepEqual([authorities.size, load(SERVER).length, uids(world)], [2, 2, pods])
})

test('after the loss of both Secrets, users get certificates from the new CA', async () => {
  const world = await withUser(MANAGED)
  const first = file(world, 'orders')
  for (const name of [CA, SERVER]) world.revoke(name)
  await settle(world)
  notEqual(file(world, 'orders'), first)
  equal(file(world, 'orders', 'ca.crt'), file(world, CA))
})

test("without the operator's CA, a user is told why it gets no certificate", async () => {
  const world = await withUser({})
  equal(
    conditionOf(world.kube.find('ZkUser', 'orders'), 'Ready')?.['reason'],
    'NoCertificateAuthority',
  )
})

test("someone else's Secret is neither changed nor used", async () => {
  const world = await settled()
  world.issue(SERVER)
  world.edit(MANAGED)
  await world.settle(20)
  deepEqual(
    [world.condition('Degraded')['reason'], file(world, SERVER), modeOf(world)],
    ['NameTaken', 'cert', undefined],
  )
})

test('an operator that needs a secretName holds everything, until the spec names the Secret', async () => {
  const world = await existing(MANAGED)
  const endangered = () =>
    observeFields(
      world.cluster,
      [],
      world.kube.find('ConfigMap', 'zk-ensemble'),
      new Map(),
    ).endangered.map(each => each.path)
  deepEqual(endangered(), ['tls.clients.secretName'])
  const pods = uids(world)
  world.edit({ tls: { clients: { secretName: SERVER } } })
  ok(await world.settle())
  deepEqual([endangered(), uids(world)], [[], pods])
})

test("the chart's default asks for a certificate in a new ensemble only", async () => {
  const spec = { tls: { clients: { clientAuth: 'auto' } } }
  deepEqual([modeOf(await settled(spec)), modeOf(await existing(spec))], ['need', 'none'])
})
