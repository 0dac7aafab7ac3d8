/** Members whose image is older than the operator. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { textAt } from '../../api/read.ts'
import { assertHealthy, settled } from '../testing/scenario-helpers.ts'

const destination = { url: 's3://backups/zk' }

test('a field that members would ignore is reported until they are upgraded', async () => {
  const world = await settled()
  let build = { version: '3.9.6-zkcluster-0.1.0', hasClientBudget: false }
  const describe = world.ensemble.describe.bind(world.ensemble)
  world.ensemble.describe = async host => {
    const answer = await describe(host)
    return answer && { ...answer, ...build }
  }
  const assertTooOld = async (text: RegExp) => {
    equal(await world.settle(10), false)
    for (const type of ['Ready', 'ConfigurationApplied']) {
      const condition = world.condition(type)
      deepEqual([condition['status'], condition['reason']], ['False', 'MemberTooOld'])
      match(textAt(condition, 'message') ?? '', text)
    }
  }
  ok(await world.settle(), 'an old image alone is no problem')
  world.edit({ backup: { destination } })
  await assertTooOld(/zk-0, zk-1 and zk-2 is too old for spec\.backup\. /)

  build = { version: '3.9.6-zkcluster-0.2.0', hasClientBudget: false }
  ok(await world.settle())
  world.edit({ backup: { destination: { ...destination, encryption: 'aws:kms' } } })
  await assertTooOld(/too old for spec\.backup\.destination\.encryption\. /)

  for (const version of ['3.9.6-zkcluster-0.2.0', '3.9.6-zkcluster-0.10.0-0123456789ab']) {
    build = { version, hasClientBudget: true }
    ok(await world.settle())
    assertHealthy(world)
    equal(textAt(world.cluster, 'status', 'version'), version)
  }
})
