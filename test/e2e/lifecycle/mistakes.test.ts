/** Mistakes in the spec of a serving ensemble: the status reports them, and the ensemble serves. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { awaitSettled } from '../harness/kube.ts'
import { awaitCondition, kept, readyVoters, removeEnsemble, uids } from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  NAME,
  patch,
  READY_MS,
  ready,
} from '../harness/scenario-setup.ts'

void describe('mistakes in the spec', () => {
  before(async () => {
    await installOperator()
    await createEnsemble({ voters: 3, update: { progressDeadlineSeconds: 600 } })
    await awaitSettled(NAME, 3, READY_MS)
  })

  after(removeEnsemble)

  void test('a misspelt key is reported with the nearest valid one, and no member restarts', async () => {
    const old = await uids()
    await patch({ config: { maxClientCnxn: '300' } })
    const { reason } = await awaitCondition(
      'ConfigurationApplied',
      'True',
      /nearest key is maxClientCnxns$/,
    )
    assert.equal(reason, 'KeyNotRead')
    assert.equal(await kept(old), 3)
    await patch({ config: { maxClientCnxn: null } })
    await awaitCondition('ConfigurationApplied', 'True', /^(?!.*maxClientCnxn)/)
    assert.equal(await kept(old), 3)
  })

  void test('a value that members would refuse is reported, and no member restarts', async () => {
    const old = await uids()
    await patch({ config: { snapCount: 'many' } })
    const { reason } = await awaitCondition('Degraded', 'True', /snapCount=many: expected a whole/)
    assert.equal(reason, 'ConfigInvalid')
    await patch({ config: { snapCount: null } })
    await ready(3)
    assert.equal(await kept(old), 3)
  })

  void test('a crash loop is reported long before the deadline', async () => {
    await patch({ pod: { env: [{ name: 'NODE_OPTIONS', value: '--no-such-option' }] } })
    await awaitCondition('Degraded', 'True', new RegExp(`${NAME}-\\d does not become ready`))
    assert.equal((await readyVoters()).length, 2)
    await patch({ pod: { env: null } })
    await ready(3)
  })
})
