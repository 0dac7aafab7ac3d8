/** Voters whose ids do not begin at 1. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textAt } from '../../api/read.ts'
import { assertHealthy, settled, voters } from '../testing/scenario-helpers.ts'

for (const [firstId, pool] of [
  [0, 20],
  [15, 40],
] as const) {
  test(`voters from id ${firstId} grow, are repaired and shrink, beside observers from ${pool}`, async () => {
    const world = await settled({ firstId, observers: { replicas: 1, membership: 'Dynamic' } })
    const reaches = async (count: number): Promise<void> => {
      ok(await world.settle(), world.log.slice(-10).join('\n'))
      assertHealthy(world)
      deepEqual(
        voters(world),
        Array.from({ length: count }, (_, ordinal) => firstId + ordinal),
      )
    }
    world.edit({ voters: 5 })
    await reaches(5)
    world.loseDisk(0)
    await reaches(5)
    world.edit({ voters: 3 })
    await reaches(3)
    equal(
      world.ensemble.leader?.disk.config?.members.find(each => each.role === 'observer')?.id,
      pool,
    )
    const servers = textAt(
      world.kube.find('ConfigMap', 'zk-discovery'),
      'data',
      'ZOOKEEPER_SERVERS',
    )
    deepEqual(servers?.match(/zk-\d/g), ['zk-0', 'zk-1', 'zk-2'])
  })
}
