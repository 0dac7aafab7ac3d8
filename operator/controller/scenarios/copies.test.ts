/** A backup tool restores the ZkCluster, its claims, and perhaps all other objects. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textAt } from '../../api/read.ts'
import { assertHealthy, settled, voters } from '../testing/scenario-helpers.ts'

const ALL = ['ConfigMap', 'Secret', 'Service', 'StatefulSet', 'Pod']

for (const from of ['original', 'apps']) {
  for (const kinds of [[], ALL]) {
    const what = kinds.length === 0 ? 'claims' : 'all objects'
    test(`${what} from namespace ${from} give an ensemble of its own`, async () => {
      const world = await settled({ observers: { replicas: 1 } })
      world.copy(from, kinds)
      // Backup tools restore custom resources last, so pods run before the operator acts.
      for (let i = 0; i < 10; i++) world.tick()
      ok(await world.settle(), world.log.slice(-10).join('\n'))
      assertHealthy(world)
      deepEqual(voters(world), [1, 2, 3])
      const servers = JSON.stringify(world.kube.all('ConfigMap'))
      equal(servers.includes('.original.'), false)
    })
  }
}

test('a copy with fewer voters in its spec begins with all disks', async () => {
  const world = await settled()
  world.edit({ voters: 1 })
  world.copy('original', [])
  ok(await world.settle(), world.log.slice(-10).join('\n'))
  assertHealthy(world)
  deepEqual(voters(world), [1])
})

test('only the disks that a ZkCluster began with may start as copies', async () => {
  const world = await settled()
  const inherited = (): string =>
    textAt(world.kube.find('ConfigMap', 'zk-ensemble'), 'data', 'inherited') ?? ''
  equal(inherited(), '')
  world.copy('original', [])
  ok(await world.settle())
  match(inherited(), /^1=.+\n2=.+\n3=.+\n$/)
  world.loseDisk(1)
  ok(await world.settle())
  match(inherited(), /^1=.+\n3=.+\n$/)
})
