/** Live migrations in which an administrator does exactly what the status says. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { seeds } from '../../tools/test-helpers/seed.ts'
import { objectAt, textAt } from '../api/read.ts'
import { Administrator, HABITS, type Habit } from '../controller/testing/administrator.ts'
import { assertHealthy, SEED, voters } from '../controller/testing/scenario-helpers.ts'
import { TestWorld } from '../controller/testing/simulated-cluster.ts'
import { type OldInstallation, TestOldWorkload } from './testing/old-workload.ts'

const EPHEMERAL = { layout: 'pravega', isEphemeral: true, size: 3 } as const
const BITNAMI = { layout: 'bitnami', isEphemeral: false, size: 3 } as const
const INSTALLATIONS: Readonly<Record<string, OldInstallation>> = {
  "pravega's pods without PVCs": EPHEMERAL,
  "pravega's pods": { ...EPHEMERAL, isEphemeral: false },
  "pravega's only pod": { ...EPHEMERAL, isEphemeral: false, size: 1 },
  "Bitnami's pods": BITNAMI,
  "Bitnami's pods without PVCs": { ...BITNAMI, isEphemeral: true },
}

function begin(installation: OldInstallation, habit: Habit = 'prompt', seed = SEED) {
  const servers = 'old-0.old-headless.apps.svc.cluster.local:2181'
  const world = new TestWorld(seed, { migrateFrom: { servers } })
  const workload = new TestOldWorkload(world, installation)
  world.old.setClients(1, 5)
  const administrator = new Administrator(world, habit, workload)
  const status = () => objectAt(world.kube.find('ZkCluster', 'zk'), 'status', 'migration')
  return {
    world,
    workload,
    administrator,
    reach: (stage: string) => administrator.workUntil(() => status()['stage'] === stage),
    next: () => textAt(status(), 'next', 'description') ?? '',
    finish: async () => {
      await administrator.workUntil(() => workload.isDeleted, 3600)
      await administrator.workFor(60)
      assertHealthy(world)
      deepEqual(voters(world), [11, 12, 13])
    },
  }
}

for (const [name, installation] of Object.entries(INSTALLATIONS)) {
  for (const habit of HABITS) {
    test(`a ${habit} administrator migrates ${name}, and keeps the settings`, async t => {
      for (const seed of seeds(1)) {
        t.diagnostic(`ZKCLUSTER_SEED=${seed}`)
        const { world, workload, finish } = begin(installation, habit, seed)
        workload.variables = { ...workload.variables, JVMFLAGS: '-Djute.maxbuffer=10485760' }
        for (let id = 0; id < installation.size; id++) workload.restart(`old-${id}`)
        await finish()
        equal(world.cluster.spec?.['maxBufferBytes'], 10_485_760)
        equal(world.kube.find('Service', 'old')?.metadata.ownerReferences?.[0]?.name, 'zk')
      }
    })
  }
}

test("pravega's pods without PVCs are never changed or restarted", async () => {
  const { administrator, finish } = begin(EPHEMERAL)
  await finish()
  doesNotMatch(administrator.done.join('\n'), /statefulset|delete pod/)
})

test('a pod without a PVC that is evicted during Shadow gets its vote back', async () => {
  const { world, workload, reach, finish } = begin(EPHEMERAL)
  await reach('Shadow')
  const held = new Administrator(world)
  held.run = () => true
  workload.deletePod(2)
  await held.workUntil(() => voters(world).length === 2)
  await held.workUntil(() => voters(world).length === 3)
  await finish()
})

test('if the probe of pods without PVCs was replaced, the steps win the lost vote back', async () => {
  const { world, workload, administrator, next, finish } = begin(EPHEMERAL)
  Object.assign(workload, { strategy: 'OnDelete', hasScriptProbe: false })
  workload.deletePod(1)
  await administrator.workUntil(() => next().startsWith('Restart old-0'))
  deepEqual(voters(world), [2, 3])
  await administrator.workUntil(() => voters(world).join() === '1,2,3')
  await finish()
})

test('an ensemble of two voters gets no restart command, but a warning', async () => {
  const { administrator, next } = begin({ ...BITNAMI, size: 2 })
  await administrator.workUntil(() => next().startsWith('Restart'))
  match(next(), /no quorum, so the ensemble is down/)
  deepEqual(administrator.advice, [])
})

test('a restart that is run while another old member is down does nothing', async () => {
  const { world, workload, administrator, next } = begin(BITNAMI)
  await administrator.workUntil(() => next().startsWith('Restart'))
  const [restart = ''] = administrator.advice
  await administrator.workUntil(() => next().startsWith('Wait until all old pods'))
  workload.deletePod(3)
  await world.reconcile()
  equal(administrator.run(restart), false)
})

for (const [name, installation] of Object.entries({ EPHEMERAL, BITNAMI })) {
  test(`giving up after Switch returns the votes and the Service (${name})`, async () => {
    const { world, administrator } = begin(installation, 'repeating')
    await administrator.workUntil(() => administrator.done.join().includes('extraServices'))
    world.edit({ migrateFrom: { stage: 'Check' } })
    await administrator.workUntil(() => world.kube.find('ZkCluster', 'zk') === undefined)
    await administrator.workFor(60)
    deepEqual(voters(world), [1, 2, 3])
    deepEqual(world.kube.find('Service', 'old')?.spec?.['selector'], { app: 'old' })
  })
}

test('the command that gives up does nothing once the new members vote', async () => {
  const { world, administrator, reach } = begin(EPHEMERAL)
  await reach('Shadow')
  world.edit({ migrateFrom: { stage: 'Check' } })
  ok(await world.settle())
  const [giveUp = ''] = administrator.advice
  match(giveUp, /delete zkcluster/)
  world.edit({ migrateFrom: { stage: 'Shadow' } })
  await reach('Switch')
  equal(administrator.run(giveUp), false)
  const cleanUp = () => textAt(world.cluster, 'status', 'migration', 'afterFinish', 'command')
  await administrator.workUntil(() => cleanUp() !== undefined)
  equal(administrator.run(cleanUp()!), false, 'the old ensemble is deleted only after Finish')
})
