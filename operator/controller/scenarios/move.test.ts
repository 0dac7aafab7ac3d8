/**
 * Another StorageClass and annotations of claims. test/e2e/storage/storage-class.test.ts has real
 * pods.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { listAt, textAt } from '../../api/read.ts'
import { assertHealthy, settled, voters } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'

const QUICK = { update: { minReadySeconds: 0 } }
const of = (storageClassName: string): JsonObject => ({ storage: { data: { storageClassName } } })

async function onSlow(spec: JsonObject = of('slow')): Promise<TestWorld> {
  const world = await settled({ ...QUICK, ...spec })
  for (const name of ['slow', 'fast']) world.offer(name)
  return world
}

function classes(world: TestWorld): string {
  const claims = world.kube.all('PersistentVolumeClaim')
  claims.sort((a, b) => a.metadata.name.localeCompare(b.metadata.name))
  return claims.map(claim => textAt(claim, 'spec', 'storageClassName')).join(' ')
}

function uids(world: TestWorld): readonly string[] {
  const all = [...world.kube.all('PersistentVolumeClaim'), ...world.kube.all('Pod')]
  return all.map(each => each.metadata.uid)
}

/** In each pass, at least two voters vote, and no voter's claim is being deleted. */
async function run(world: TestWorld, passes: number): Promise<void> {
  for (let i = 0; i < passes; i++) {
    world.tick()
    await world.reconcile()
    const ids = voters(world)
    ok(ids.length >= 2, world.log.join('\n'))
    for (const { metadata } of world.kube.all('PersistentVolumeClaim')) {
      const isVoting = ids.includes(Number(metadata.name.at(-1)) + 1)
      ok(!isVoting || metadata.deletionTimestamp === undefined, world.log.join('\n'))
    }
  }
}

async function finish(world: TestWorld): Promise<void> {
  await run(world, 1)
  for (let i = 0; i < 300 && world.plan.step.step !== 'settled'; i++) await run(world, 1)
  assertHealthy(world)
  equal(voters(world).length, 3)
}

test('voters move one at a time, and grow although their old class allows no growth', async () => {
  const slow = { storageClassName: 'slow' }
  const world = await onSlow({ storage: { data: slow, log: slow } })
  world.kube.volumes.allowsGrowth = false
  world.edit({ storage: { data: { storageClassName: 'fast', size: '20Gi' } } })
  await finish(world)
  equal(classes(world), 'fast fast fast slow slow slow')
  equal(textAt(world.cluster, 'status', 'dataSize'), '20Gi')
  deepEqual(
    world.kube.events.filter(event => event.type === 'Warning'),
    [],
  )
  equal(world.log.filter(line => line.startsWith('finishMove: restartPod')).length, 3)
})

test('at any step the operator may crash, and the user may go back', async () => {
  for (let step = 0; step < 36; step += 5) {
    const world = await onSlow()
    world.edit(of('fast'))
    world.crashIn = step
    await run(world, step)
    const last = step % 2 === 0 ? 'slow' : 'fast'
    world.edit(of(last))
    await finish(world)
    equal(classes(world), `${last} ${last} ${last}`, `step ${step}\n${world.log.join('\n')}`)
  }
})

test('a move continues after a mistyped class in its middle', async () => {
  const world = await onSlow()
  world.edit(of('fast'))
  while (!classes(world).includes('fast')) await run(world, 1)
  world.edit(of('fsat'))
  await run(world, 20)
  world.edit(of('fast'))
  await finish(world)
  equal(classes(world), 'fast fast fast')
})

test('a class that provides no volume stops one voter, until the class is corrected', async () => {
  const world = await onSlow()
  world.kube.volumes.binds = false
  world.edit(of('fast'))
  await run(world, 80)
  equal(classes(world).match(/fast/g)?.length, 1)
  world.edit(of('slow'))
  await run(world, 30)
  world.kube.volumes.binds = true
  await finish(world)
  equal(classes(world), 'slow slow slow')
})

test('no voter moves to a missing class, with OnDelete, or if it is the only one', async () => {
  const cases: readonly (readonly [JsonObject, string, RegExp])[] = [
    [{}, 'fsat', /StorageClass fsat does not exist/],
    [{ update: { strategy: 'OnDelete' } }, 'fast', /expected update.strategy: Rolling/],
    [{ voters: 1 }, 'fast', /expected 3 voters or more/],
  ]
  for (const [spec, name, message] of cases) {
    const world = await onSlow({ ...of('slow'), ...spec })
    const before = uids(world)
    world.edit(of(name))
    await world.settle(15)
    match(String(textAt(world.condition('Degraded'), 'message')), message)
    deepEqual(uids(world), before)
    world.edit({ ...of('fast'), voters: 3, update: { strategy: 'Rolling' } })
    ok(await world.settle(), world.log.join('\n'))
    assertHealthy(world)
    equal(classes(world), 'fast fast fast')
  }
})

test('kept claims of another class stay, and so do claims after a mistyped class', async () => {
  const world = await onSlow()
  world.remake(of('fast'))
  for (const name of ['slow', 'fast']) world.offer(name)
  ok(await world.settle())
  const before = uids(world)
  world.edit(of('fsat'))
  await run(world, 10)
  world.edit(of('fast'))
  await finish(world)
  deepEqual(uids(world), before)
})

test('annotations reach claims and templates, and leave again, without a restart', async () => {
  const world = await onSlow({ storage: { annotations: { a: '1', b: '2' } } })
  const before = uids(world)
  const all = (): readonly unknown[] => [
    ...world.kube.all('PersistentVolumeClaim'),
    ...listAt(world.kube.find('StatefulSet', 'zk'), 'spec', 'volumeClaimTemplates'),
  ]
  const values = (): readonly string[] =>
    all().map(each => ['a', 'b'].map(key => textAt(each, 'metadata', 'annotations', key)).join())
  deepEqual(values(), Array(4).fill('1,2'))
  world.edit({ storage: { annotations: { a: null, b: '3' } } })
  await finish(world)
  deepEqual(values(), Array(4).fill(',3'))
  world.edit({ storage: { annotations: null } })
  await finish(world)
  deepEqual(values(), Array(4).fill(','))
  deepEqual(uids(world), before)
})
