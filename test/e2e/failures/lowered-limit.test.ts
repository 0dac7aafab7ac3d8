/** A memory limit below the size of the data restarts no voter, and a revert is the cure. */
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { connect } from '../../../client/io/connect.ts'
import { pause } from '../../interop/harness/wait.ts'
import {
  awaitCondition,
  eventMessages,
  kept,
  removeEnsemble,
  uids,
  zkIn,
} from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  member,
  NAME,
  patch,
  ready,
} from '../harness/scenario-setup.ts'

const VALUE = new Uint8Array(200_000)
/** More than a member with 256 MiB accepts, but little enough for it to start. */
const VALUES = 600

function limit(memory: string): object {
  return { resources: { requests: { memory: '256Mi' }, limits: { memory } } }
}

after(removeEnsemble)

void test('a rollout that lowers the memory limit too far restarts no voter', async () => {
  await installOperator()
  await createEnsemble({ voters: 3, update: { minReadySeconds: 1 }, ...limit('1Gi') })
  await ready(3)
  {
    await using zk = await connect(`${(await member(0)).status.podIP}:2181`)
    for (let i = 0; i < VALUES; i++) await zk.create(`/value-${i}`, VALUE)
  }
  const old = await uids()
  await patch(limit('256Mi'))
  const { reason } = await awaitCondition('Degraded', 'True', /limit of 256Mi is too low/)
  assert.equal(reason, 'MemoryLimitTooLow')
  // Long enough for a restart, if there were one.
  await pause(25_000)
  assert.equal(await kept(old), 3)
  assert.deepEqual(await eventMessages('MemberRestartedChanged'), [])
  await zkIn('default', `${NAME}-0`, 'create', '/meanwhile', 'value')

  await patch(limit('1Gi'))
  await ready(3)
  await awaitCondition('Degraded', 'False', /all members are synchronised/)
  assert.equal(await kept(old), 3)
  await zkIn('default', `${NAME}-0`, 'create', '/accepted', 'value')
})
