/**
 * Three full volumes show as Degraded, `zk report` works beside them, and enlarging them is the cure.
 *
 * Add-ons: csi.
 */
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { kubectl } from '../harness/kube.ts'
import {
  assertCured,
  awaitCondition,
  readyVoters,
  removeEnsemble,
  zkIn,
} from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  leader,
  members,
  NAME,
  patch,
  ready,
} from '../harness/scenario-setup.ts'
import { EXPANDABLE_CLASS, fillVolume } from '../harness/volumes.ts'

after(removeEnsemble)

void test('three full volumes are not Ready but Degraded, until they are enlarged', async () => {
  await installOperator()
  const data = { size: '320Mi', storageClassName: EXPANDABLE_CLASS }
  await createEnsemble({ voters: 3, storage: { data } })
  await ready(3)
  const leading = await leader()
  // After the first write, the log has room for new sessions.
  await zkIn('default', leading, 'create', '/first')
  const followers = (await members()).map(pod => pod.metadata.name).filter(pod => pod !== leading)
  for (const pod of [...followers, leading]) {
    await fillVolume(pod, 12)
    await awaitCondition('StorageHealthy', 'False', new RegExp(`${pod}.* cannot write`))
  }
  const cause = /^writes fail\. demo-0, demo-1 and demo-2 cannot write: .*nearly full/
  assert.equal((await awaitCondition('Degraded', 'True', cause)).reason, 'CannotWrite')
  await awaitCondition('Ready', 'False', cause)
  assert.match(await kubectl('get', 'zk', NAME), /False .* writes fail, because/)
  await assert.rejects(zkIn('default', leading, 'create', '/refused'))
  assert.equal((await readyVoters()).length, 3)

  const report = await zkIn('default', `${NAME}-0`, 'report')
  assert.match(report, /nearly full.*Wrote \/dev\/shm\/zk-report-.*kubectl cp default\/demo-0:/s)

  await patch({ storage: { data: { size: '1Gi' } } })
  await ready(3)
  await awaitCondition('Degraded', 'False', /all members are synchronised/)
  await zkIn('default', leading, 'create', '/accepted')
  await assertCured()
  assert.match(await zkIn('default', leading, 'ls', '/'), /accepted.*first/s)
})
