/** An ensemble whose pods are ready, but whose volumes or memory are full. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../../api/manifest.ts'
import { Platform } from '../testing/platform.ts'

const MIB = 2 ** 20

const uids = ({ voters }: Platform): string[] => voters.map(pod => pod.metadata.uid)
const states = (platform: Platform): string[] =>
  ['Ready', 'Degraded'].map(type => platform.state(type))
const memory = (limit: string): JsonObject => {
  return { resources: { requests: { memory: '128Mi' }, limits: { memory: limit } } }
}

test('volumes that fill up one after another stay Degraded, until they are enlarged', async () => {
  const platform = await Platform.start()
  const roles = platform.roles.toReversed()
  const seen = []
  for (const count of [1, 2, 3]) {
    platform.fill(...roles.slice(0, count))
    await platform.run(120)
    seen.push(states(platform))
  }
  deepEqual(seen, [
    ['True Settled', 'True UnsafeToStop'],
    ['False CannotWrite', 'True CannotWrite'],
    ['False CannotWrite', 'True CannotWrite'],
  ])
  equal(platform.summary, 'writes fail, because zk-0, zk-1 and zk-2 cannot write to their volumes')
  equal(platform.message('Degraded').match(/nearly full/g)?.length, 1)
  match(platform.message('Degraded'), /raise spec\.storage\.data\.size/)
  equal(platform.world.cluster.status?.['readyVoters'], 3)
  platform.world.edit({ storage: { data: { size: '2Gi' } } })
  await platform.untilWell()
})

test('full volumes that cost the quorum stay the reported cause, and reads are said to fail', async () => {
  const platform = await Platform.start({ update: { progressDeadlineSeconds: 60 } })
  const { ensemble } = platform.world
  ensemble.faults.leavesNoByte = true
  platform.fill('zk-0', 'zk-1')
  ensemble.isCut = true
  for (const seconds of [40, 120]) {
    await platform.run(seconds)
    deepEqual(states(platform), ['False CannotWrite', 'True CannotWrite'])
    match(platform.summary, /^there is no quorum, and reads and writes fail, because zk-0 and zk-1/)
  }
})

test('a paused ensemble that cannot write is not Ready either', async () => {
  const platform = await Platform.start()
  platform.world.edit({ paused: true })
  platform.fill(...platform.roles)
  await platform.run(60)
  deepEqual(states(platform), ['False CannotWrite', 'True CannotWrite'])
})

test('a tree at the memory limit is Degraded but Ready, and a higher limit cures it', async () => {
  const platform = await Platform.start()
  platform.world.ensemble.treeBytes = 600 * MIB
  await platform.run(10)
  deepEqual(states(platform), ['True Settled', 'True OutOfMemory'])
  match(platform.summary, /^the data has reached the memory limit of zk-\d/)
  const before = uids(platform)
  platform.world.edit({ restartedAt: '2027-01-01T00:00:00Z' })
  await platform.until('a rollout ends', () => uids(platform).every(uid => !before.includes(uid)))
  platform.world.edit(memory('2Gi'))
  await platform.untilWell()
})

test("a greedy client and an observer's shortage of memory are not Degraded", async () => {
  const platform = await Platform.start({ observers: { replicas: 1 } })
  platform.isHealthy = true
  platform.world.ensemble.figures = ({ isVoter }) =>
    isVoter ? { memoryTrouble: 'new watches are refused' } : { isTreeFull: true }
  await platform.run(120)
  deepEqual(
    [platform.state('MemoryShort'), ...states(platform)],
    ['True AtLimit', 'True Settled', 'False AllWell'],
  )
})

async function withLoweredLimit(): Promise<[Platform, () => number]> {
  const platform = await Platform.start()
  const before = uids(platform)
  platform.world.ensemble.treeBytes = 200 * MIB
  platform.world.edit(memory('256Mi'))
  await platform.run(300)
  return [platform, () => uids(platform).filter(uid => before.includes(uid)).length]
}

for (const [limit, kept] of [
  ['1Gi', 2],
  ['512Mi', 0],
  ['2Gi', 0],
] as const) {
  test(`a limit below the data stops at one voter, and ${limit} continues at once`, async () => {
    const [platform, untouched] = await withLoweredLimit()
    deepEqual(
      [untouched(), ...states(platform)],
      [2, 'False MemoryLimitTooLow', 'True MemoryLimitTooLow'],
    )
    match(platform.message('Ready'), /limit of 256Mi is too low .* Restore the limit of 1Gi/)
    const { world } = platform
    world.edit(limit === '1Gi' ? { resources: null } : memory(limit))
    const restarts = world.log.length
    await platform.run(15)
    match(world.log.slice(restarts).join('\n'), /restarting zk-\d, because the resources changed/)
    await platform.untilWell()
    equal(untouched(), kept)
  })
}

test('further changes reach no second voter while the limit is too low', async () => {
  const [platform, untouched] = await withLoweredLimit()
  for (const change of [{ config: { maxClientCnxns: '300' } }, memory('300Mi')]) {
    platform.world.edit(change)
    await platform.run(200)
    deepEqual([untouched(), platform.state('Degraded')], [2, 'True MemoryLimitTooLow'])
  }
  platform.world.ensemble.treeBytes = 50 * MIB
  await platform.untilWell()
  equal(untouched(), 0)
})

test('if the members report the size of the data, a limit below it restarts nothing', async () => {
  const platform = await Platform.start()
  const { ensemble } = platform.world
  const idle = { utilizationPercent: 0, writePercent: 0, readsPerSecond: 0, flushMs: 0 }
  const load = { ...idle, busiestClientPercent: 0, ephemeralOwners: 0 }
  ensemble.figures = () => ({ load: { ...load, treeBytes: ensemble.treeBytes } })
  ensemble.treeBytes = 120 * MIB
  const before = uids(platform)
  platform.world.edit(memory('256Mi'))
  await platform.run(120)
  deepEqual([uids(platform), platform.state('Degraded')], [before, 'True MemoryLimitTooLow'])
  match(platform.summary, /limit of 256Mi is too low for the data, which needs more than 266Mi/)
  ensemble.treeBytes = 110 * MIB
  await platform.until('the rollout ends', () => uids(platform).every(uid => !before.includes(uid)))
})

test('a lower limit that is enough for the data is never Degraded', async () => {
  const platform = await Platform.start()
  platform.isHealthy = true
  platform.world.ensemble.treeBytes = 100 * MIB
  const before = uids(platform)
  platform.world.edit(memory('256Mi'))
  await platform.until('the rollout ends', () => uids(platform).every(uid => !before.includes(uid)))
})

test('a lost disk is still repaired while the memory limit holds a rollout', async () => {
  const [platform] = await withLoweredLimit()
  const { world } = platform
  world.loseDisk(Number(platform.roles[2]!.slice(3)))
  await platform.run(20)
  await platform.until('three voters serve', () => world.ensemble.margin()?.synced.length === 3)
  ok(world.log.some(line => line.startsWith('lostDisk')))
})

test('certificates are still renewed while no write can be committed', async () => {
  const platform = await Platform.start({ tls: { members: {} } })
  const { world } = platform
  const certificate = (): unknown => world.ensemble.leader?.certificates?.[0]?.fingerprint
  const before = certificate()
  platform.fill(...platform.roles)
  await platform.run(120)
  world.edit({ tls: { members: { rotatedAt: '2027-01-01T00:00:00Z' } } })
  await platform.until('the leader has a new certificate', () => certificate() !== before)
  equal(platform.state('Degraded'), 'True CannotWrite')
})
