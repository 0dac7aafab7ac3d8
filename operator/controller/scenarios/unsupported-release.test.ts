/** An ensemble whose release is too old for a rolling upgrade. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { listAt, objectAt, textAt } from '../../api/read.ts'
import { TestFleet } from '../testing/fleet.ts'
import { assertHealthy, SEED, voters } from '../testing/scenario-helpers.ts'
import { TestWorld, WORLD_SETTINGS } from '../testing/simulated-cluster.ts'

const [OLD, PREVIOUS, NEW] = ['node@sha256:old', 'node:0.8.0', 'node:1.1.0']

const imagesOf = ({ kube }: TestWorld) => [
  ...new Set(kube.all('Pod').map(pod => textAt(listAt(pod, 'spec', 'containers')[0], 'image'))),
]
const templateOf = ({ kube }: TestWorld) =>
  objectAt(kube.find('StatefulSet', 'zk'), 'spec', 'template')

/** From now on, members report a release that depends on their image. */
function reportReleases(world: TestWorld, releases: Readonly<Record<string, string>>): void {
  const describe = world.ensemble.describe.bind(world.ensemble)
  world.ensemble.describe = async host => {
    const answer = await describe(host)
    const pod = world.kube.all('Pod').find(each => textAt(each, 'status', 'podIP') === host)
    const release = releases[textAt(listAt(pod, 'spec', 'containers')[0], 'image') ?? '']
    return answer && { ...answer, version: `3.9.6-zkcluster-${release ?? '1.1.0'}-0123456789ab` }
  }
}

async function underNewOperator(image: string, release: string, spec = {}): Promise<TestWorld> {
  const world = new TestWorld(SEED, spec)
  world.operator = { settings: { ...WORLD_SETTINGS, image } }
  ok(await world.settle())
  reportReleases(world, { [image]: release })
  world.operator = { settings: { ...WORLD_SETTINGS, image: NEW, givesUsers: true } }
  return world
}

test('the previous release gets a rolling upgrade', async () => {
  const world = await underNewOperator(PREVIOUS, '0.8.0')
  ok(await world.settle())
  deepEqual(imagesOf(world), [NEW])
  assertHealthy(world)
})

test('an older release keeps its template, is repaired, and is upgraded by a stop', async () => {
  const world = await underNewOperator(OLD, '0.7.0', { tls: { members: { lifetimeSeconds: 600 } } })
  const template = templateOf(world)
  const certificate = () => textAt(world.kube.find('Secret', 'zk-managed-tls'), 'data', 'tls.crt')
  const first = certificate()
  equal(await world.settle(30), false)
  equal(world.condition('Degraded')['reason'], 'ReleaseUnsupported')
  match(textAt(world.condition('Degraded'), 'message') ?? '', /older than 0\.8\.0.*"stopped":true/)

  world.loseDisk(1)
  await world.settle(200)
  deepEqual(voters(world), [1, 2, 3])
  ok(certificate() !== first, 'the certificate is renewed')
  // While all pods are replaced, no member reports its release.
  for (const name of ['zk-0', 'zk-1', 'zk-2']) world.deletePod(name)
  await world.settle(40)
  deepEqual([templateOf(world), imagesOf(world)], [template, [OLD]])

  world.edit({ stopped: true })
  while (world.condition('Stopped')['status'] !== 'True') await world.settle(1)
  world.edit({ stopped: false })
  ok(await world.settle())
  deepEqual(imagesOf(world), [NEW])
  assertHealthy(world)
})

test('a downgrade to an older release can be cancelled', async () => {
  const world = await underNewOperator(NEW, '1.1.0', { update: { canarySeconds: 600 } })
  world.operator = { settings: { ...WORLD_SETTINGS, image: NEW } }
  reportReleases(world, { [OLD]: '0.7.0' })
  world.edit({ image: OLD })
  await world.settle(30)
  equal(imagesOf(world).length, 2)
  world.edit({ image: NEW })
  ok(await world.settle())
  deepEqual(imagesOf(world), [NEW])
})

test('it holds up no upgrade, and needs no turn for its own', async () => {
  const fleet = new TestFleet(SEED)
  const old = await fleet.add('staging', { update: { order: 0 } })
  const other = await fleet.add('production', { update: { order: 10 } })
  reportReleases(old, { 'node:1.0.0': '0.7.0' })
  fleet.startOperator(NEW)
  await fleet.until(() => imagesOf(other).join() === NEW)
  deepEqual(imagesOf(old), ['node:1.0.0'])
  old.edit({ stopped: true })
  await fleet.until(() => old.condition('Stopped')['status'] === 'True')
  old.edit({ stopped: false })
  await fleet.until(() => imagesOf(old).length > 0)
  deepEqual(imagesOf(old), [NEW])
})
