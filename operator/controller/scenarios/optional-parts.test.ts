/** Whatever goes wrong with an optional part, the voters are still repaired and changed. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { KubeError, type KubeErrorReason } from '../../../lib/kubernetes/errors.ts'
import { KINDS } from '../../api/kinds.ts'
import type { JsonObject } from '../../api/manifest.ts'
import { assertHealthy, settled, voters } from '../testing/scenario-helpers.ts'
import type { TestWorld } from '../testing/simulated-cluster.ts'

/** The fields that ask for the optional parts. */
const OPTIONS: JsonObject = {
  backup: { destination: { url: 's3://backups/zk' } },
  observers: { replicas: 1 },
  memberServices: {},
  extraServices: [{ name: 'extra' }],
  networkPolicy: { enabled: true },
  disruptionBudget: { enabled: true },
}
const WITHOUT: JsonObject = {
  networkPolicy: { enabled: false },
  disruptionBudget: { enabled: false },
}

function objectsOf({ kube }: TestWorld): readonly string[] {
  const applied = [...kube.objects.values()].filter(({ metadata }) =>
    metadata.ownerReferences?.some(({ kind }) => kind.startsWith('Zk')),
  )
  return applied.map(({ kind, metadata }) => `${kind}/${metadata.name}`)
}

/** Breaks an object, and returns a function that repairs it. */
type Fault = (world: TestWorld, object: string) => () => void

function failing(reason: KubeErrorReason, delayMs: number = 0): Fault {
  return ({ kube }, object) => {
    kube.onCall = (_when, what) => {
      if (what !== `apply ${object}`) return
      kube.nowMs += delayMs
      throw new KubeError(reason, 'no')
    }
    return () => void (kube.onCall = () => {})
  }
}

const FAULTS: Readonly<Record<string, Fault>> = {
  'is forbidden': failing('Forbidden'),
  'meets a webhook that times out': failing('Unavailable', 30_000),
  'always conflicts': failing('Conflict'),
  'is deleted by another controller': ({ kube }, object) => {
    const [kind = '', name = ''] = object.split('/')
    kube.onCall = () => {
      const found = kube.find(kind, name)
      if (found !== undefined) kube.delete(found)
    }
    return () => void (kube.onCall = () => {})
  },
  'has a name that is taken': ({ kube }, object) => {
    const [kind = '', name = ''] = object.split('/')
    const { apiVersion } = Object.values(KINDS).find(each => each.kind === kind)!
    const foreign = kube.create({ apiVersion, kind, metadata: { name, namespace: 'apps' } })
    return () => kube.delete(foreign)
  },
}

const required = new Set(objectsOf(await settled(WITHOUT)))
const optional = objectsOf(await settled(OPTIONS)).filter(
  // One voter's Service stands for those of the others.
  each => !required.has(each) && !/-[12]\b/.test(each),
)

for (const [label, fault] of Object.entries(FAULTS)) {
  test(`no optional object starves a repair if it ${label}`, { tags: ['slow'] }, async () => {
    ok(optional.length >= 10, optional.join())
    for (const object of optional) {
      const world = await settled(WITHOUT)
      const uids = (): readonly string[] =>
        [0, 1, 2].flatMap(each => world.kube.find('Pod', `zk-${each}`)?.metadata.uid ?? [])
      const old = uids()
      const cure = fault(world, object)
      world.loseDisk(1)
      world.edit({ ...OPTIONS, config: { snapCount: '5000' } })
      const isRepaired = (): boolean =>
        world.ensemble.margin()?.synced.length === 3 &&
        uids().filter(uid => !old.includes(uid)).length === 3
      for (let i = 0; i < 300 && !isRepaired(); i++) {
        world.tick()
        await world.reconcile()
      }
      const log = (): string => `${object}\n${world.log.slice(-8).join('\n')}`
      ok(isRepaired(), log())
      deepEqual(voters(world), [1, 2, 3])
      equal(world.condition('Ready')['status'], 'False', log())
      cure()
      for (let i = 0; i < 5 && world.condition('Ready')['status'] !== 'True'; i++) {
        ok(await world.settle(), log())
      }
      assertHealthy(world)
    }
  })
}
