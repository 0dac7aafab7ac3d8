/**
 * Random histories of a cluster: the spec changes, pods die, a disk is lost, the operator crashes
 * between any two of its calls and reads stale lists, and its watches lag, hang and break. The
 * operator must never cause the loss of a quorum or of an acknowledged write. Once the disturbances
 * end, the cluster must match its spec.
 */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { API_VERSION } from '../../../lib/kubernetes/zk-cluster.ts'
import { seeds } from '../../../tools/test-helpers/seed.ts'
import { readCredentials } from '../../act/credentials.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { formatTime } from '../../api/time.ts'
import { Annotation } from '../../desired/labels.ts'
import { isChangingStep } from '../../plan/steps.ts'
import { TestWorld } from '../testing/simulated-cluster.ts'
import type { TestWatches } from '../testing/watches.ts'

const SEEDS = seeds(8)
const EVENTS = 12
/** For TLS. */
const SECRETS = ['members', 'clients', 'others'] as const

type Accident = (world: TestWorld) => void

/** Changes that users make. */
const EDITS: readonly Accident[] = [
  world => world.edit({ voters: world.random.pick([1, 3, 5, 7]) }),
  world => world.edit({ voters: world.random.pick([3, 5]) }),
  world => world.edit({ config: { snapCount: String(world.random.between(1000, 9000)) } }),
  world => world.edit({ config: { 'client.portUnification': String(world.random.oneIn(2)) } }),
  world => world.edit({ logLevel: world.random.pick(['info', 'debug', 'warn']) }),
  world => world.edit({ image: world.random.pick(['node:bad', 'node:good', 'node:better']) }),
  world => world.edit({ paused: world.random.oneIn(2) }),
  world => world.edit({ stopped: world.random.oneIn(2) }),
  world => {
    const membership = world.random.pick(['Pinned', 'Dynamic'])
    const observers = { replicas: world.random.int(4), membership }
    world.edit({ observers: world.random.oneIn(4) ? null : observers })
  },
  world => {
    const size = (world.cluster.spec?.['storage'] as { data?: { size?: string } } | undefined)?.data
    const now = Number.parseInt(size?.size ?? '8', 10)
    world.edit({ storage: { data: { size: `${now + world.random.int(3)}Gi` } } })
  },
  world => world.edit({ storage: { whenScaled: world.random.pick(['Retain', 'Delete']) } }),
  world => world.edit({ memberServices: world.random.oneIn(2) ? null : { type: 'NodePort' } }),
  world => {
    const secretName = world.random.pick(SECRETS)
    const clientAuth = world.random.pick(['need', 'none'])
    const members = world.random.oneIn(2) ? null : { secretName: world.random.pick(SECRETS) }
    const clients = world.random.oneIn(2) ? null : { secretName, clientAuth }
    world.edit({ tls: { members, clients } })
  },
  world => world.edit({ update: { strategy: world.random.pick(['OnDelete', 'RollingUpdate']) } }),
  world =>
    world.edit({ tls: { members: { secretName: null, rotatedAt: formatTime(world.kube.nowMs) } } }),
  changeClass,
  rolloutRestart,
  releasePods,
  // kubectl replace --force: claims stay.
  world => {
    const voters = world.random.pick([1, 3, 5])
    world.replace({ ...(world.cluster.spec as JsonObject), voters })
  },
  changePools,
  changePools,
]

function changeClass(world: TestWorld): void {
  const storageClassName = world.random.pick(['fast', 'slow'])
  if (world.kube.find('StorageClass', storageClassName) === undefined) world.offer(storageClassName)
  world.edit({ storage: { data: { storageClassName } } })
}

/** Separate pools are created, deleted and replaced. */
function changePools(world: TestWorld): void {
  const name = world.random.pick(['red', 'blue'])
  const found = world.kube.find('ZkObservers', name)
  if (found !== undefined) return world.kube.delete(found)
  const membership = world.random.pick(['Pinned', 'Dynamic'])
  world.kube.create({
    apiVersion: API_VERSION,
    kind: 'ZkObservers',
    metadata: { name, namespace: 'apps' },
    spec: { cluster: 'zk', membership, replicas: world.random.int(3) },
  })
}

/** kubectl rollout restart, of the voters. */
function rolloutRestart(world: TestWorld): void {
  const set = world.kube.find('StatefulSet', 'zk')
  const annotations = { 'kubectl.kubernetes.io/restartedAt': formatTime(world.kube.nowMs) }
  if (set !== undefined) world.kube.editSpec(set, { template: { metadata: { annotations } } })
}

/** kubectl delete statefulset --cascade=orphan. */
function releasePods(world: TestWorld): void {
  const set = world.random.pick(['zk', 'zk-observers', 'red-observers', 'blue-observers'])
  const found = world.kube.find('StatefulSet', set)
  if (found !== undefined) world.kube.release(found)
}

/** Failures that no user causes. */
const ACCIDENTS: readonly Accident[] = [
  world => {
    const pods = world.kube.all('Pod')
    if (pods.length > 0) world.deletePod(world.random.pick(pods).metadata.name)
  },
  world => {
    world.crashIn = world.random.int(6)
  },
  world => {
    world.ensemble.handOverFails = world.random.oneIn(2)
  },
  world => {
    world.kube.staleness = world.random.pick([0, 0, 3, 10])
  },
  world => {
    world.kube.conflictOdds = world.random.pick([0, 0, 2, 5])
  },
  world => {
    const isRefused = world.random.oneIn(2)
    world.kube.refusePod = name => (isRefused && !name.endsWith('-0') ? 'a quota' : undefined)
  },
  world => {
    const kind = world.random.pick(['', 'StatefulSet/zk', 'NetworkPolicy/', 'Service/zk'])
    world.kube.refuseObject = what => (kind !== '' && what.startsWith(kind) ? 'no' : undefined)
  },
  world => {
    world.kube.volumes.allowsGrowth = world.random.oneIn(2)
    world.ensemble.isCut = world.random.oneIn(4)
  },
  world => {
    const pods = world.kube.all('Pod').map(pod => pod.metadata.name)
    const isSlow = pods.length > 0 && world.random.oneIn(2)
    world.ensemble.slow = new Set(isSlow ? [world.random.pick(pods)] : [])
  },
  world => {
    world.ensemble.snapshotBytes = world.random.pick([1, 1, 3000]) * 2 ** 20
  },
  world => {
    const name = world.random.pick(SECRETS)
    if (world.random.oneIn(2)) world.revoke(name)
    else world.issue(name, world.random.pick(['Y2E=', '']))
  },
  world => world.revoke(world.random.pick(['zk-managed-ca', 'zk-managed-tls'])),
  loseOneDisk,
  losePassword,
]

/** If a disk was lost at the same time, an administrator has to restart the leader. */
function losePassword(world: TestWorld): void {
  const margin = world.ensemble.margin()
  if (margin?.synced.length === margin?.voters) world.revoke('zk-operator')
}

function isPasswordKnown(world: TestWorld): boolean {
  const secret = world.kube.find('Secret', 'zk-operator')
  const digest = readCredentials(secret)?.digest
  // While the new template is refused, pods do not report that they know the password.
  return (
    [...world.ensemble.processes.values()].every(each => each.operator?.digest === digest) &&
    world.kube
      .all('Pod')
      .every(pod => pod.metadata.annotations?.[Annotation.credentials] === secret?.metadata.uid)
  )
}

/** Loses no more than a minority of disks: the operator cannot repair more than that. */
function loseOneDisk(world: TestWorld): void {
  const config = world.ensemble.leader?.disk.config
  const voters = (config?.members ?? []).filter(member => member.role === 'participant')
  const margin = world.ensemble.margin()
  if (voters.length < 3 || margin?.synced.length !== voters.length) return
  if (!isPasswordKnown(world)) return
  const victim = world.random.pick(voters)
  const claim = world.kube.find('PersistentVolumeClaim', `data-zk-${victim.id - 1}`)
  if (claim?.metadata.annotations?.['zkcluster.dev/initialized'] === undefined) return
  world.loseDisk(victim.id - 1)
}

function disturbWatches({ random }: TestWorld, watches: TestWatches): void {
  const kinds = watches.cache.caches.map(({ source }) => source.kind)
  watches.lagMs = random.pick([0, 2000, 10_000, 60_000])
  watches.hung = new Set(random.oneIn(2) ? [] : kinds.filter(() => random.oneIn(3)))
  watches.failureOdds = random.pick([0, 5, 50])
}

async function live(world: TestWorld, watches: TestWatches): Promise<void> {
  for (let i = 0; i < EVENTS; i++) {
    const action = world.random.pick(world.random.oneIn(2) ? EDITS : ACCIDENTS)
    action(world)
    disturbWatches(world, watches)
    for (let rounds = world.random.int(25); rounds > 0; rounds--) {
      world.tick(world.random.between(200, 3000))
      await world.reconcile()
    }
  }
}

/** Ends all disturbances, and sets a spec that can be fulfilled. */
function calm(world: TestWorld): void {
  world.crashIn = undefined
  world.kube.staleness = 0
  world.kube.conflictOdds = 0
  world.kube.refusePod = () => undefined
  world.kube.refuseObject = () => undefined
  world.kube.volumes.allowsGrowth = true
  world.ensemble.isCut = false
  world.ensemble.handOverFails = false
  world.ensemble.slow = new Set()
  world.ensemble.snapshotBytes = 2 ** 20
  for (const name of SECRETS) world.issue(name)
  const update = { strategy: 'RollingUpdate' }
  const spec: JsonObject = { paused: false, stopped: false, image: 'node:good', update }
  world.edit(spec)
  // A single voter cannot move to another class.
  if (world.cluster.spec?.['voters'] === 1 && world.kube.all('StorageClass').length > 0) {
    world.edit({ voters: 3 })
  }
}

function isVoterPod(labels: Readonly<Record<string, string>> | undefined): boolean {
  return labels?.['zkcluster.dev/role'] === 'voter'
}

async function run(seed: number): Promise<TestWorld> {
  const world = new TestWorld(seed, { voters: [1, 3, 5][seed % 3] ?? 3 })
  for (const name of SECRETS) world.issue(name)
  const watches = world.watch(seed % 2 === 0)
  await live(world, watches)
  watches.calm()
  calm(world)
  const isSettled = await world.settle(1500)
  const story = `seed ${seed}: ZKCLUSTER_SEED=${seed} ZKCLUSTER_SEEDS=1\n${world.log.slice(-60).join('\n')}`
  deepEqual(world.ensemble.violations, [], story)
  const now = world.plans.length === 0 ? 'nothing' : JSON.stringify(world.plan.step)
  ok(isSettled, `${story}\nnow ${now}`)
  return world
}

test('random histories end with a healthy cluster', async () => {
  let changes = 0
  for (const seed of SEEDS) {
    const world = await run(seed)
    changes += world.plans.filter(plan => isChangingStep(plan.step)).length
    equal(world.condition('Ready')['status'], 'True')
    equal(world.condition('MembersAligned')['status'], 'True')
    equal(world.condition('ConfigurationApplied')['status'], 'True')
    const pods = world.kube.all('Pod').filter(pod => isVoterPod(pod.metadata.labels))
    equal(pods.length, world.cluster.spec?.['voters'])
    const named = world.ensemble.leader?.disk.config?.members ?? []
    const hosts = named.map(({ addresses }) => addresses[0]?.host.split('.')[0] ?? '')
    deepEqual(
      hosts.filter(pod => world.kube.find('Pod', pod) === undefined),
      [],
      'only existing members are named',
    )
  }
  ok(changes > SEEDS.length * 10, 'the check found nothing to check')
})

test('the operator may crash between any two calls of creation, growth and a roll', async () => {
  let crashes = 0
  for (let call = 0; call < 60; call++) {
    const world = new TestWorld(11)
    const story = (): string => `crash at call ${call}\n${world.log.join('\n')}`
    world.crashIn = call
    ok(await world.settle(), story())
    world.edit({ voters: 5, config: { snapCount: '7000' } })
    ok(await world.settle(1500), story())
    deepEqual(world.ensemble.violations, [], story())
    if (world.crashIn === undefined) crashes++
  }
  ok(crashes > 40, `${crashes} crashes`)
})
