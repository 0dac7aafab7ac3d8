/** Voters move to claims of another StorageClass while clients write. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { apply, kubectl, read } from '../harness/kube.ts'
import { awaitCondition, kept, removeEnsemble, uids, zkIn } from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  killOperator,
  NAME,
  patch,
  ready,
  underLoad,
  VOTERS,
} from '../harness/scenario-setup.ts'
import { follow } from '../harness/terminal.ts'

const CLASS = 'fast'

/** One field of all claims: data before logs. */
function ofClaims(path: string): Promise<string> {
  return kubectl('get', 'pvc', '-l', VOTERS, `-o=jsonpath={.items[*]${path}}`)
}

void describe('another StorageClass', () => {
  let first = ''

  before(async () => {
    await installOperator()
    const storage = { data: { size: '1Gi' }, log: { size: '1Gi' }, annotations: { team: 'a' } }
    await createEnsemble({ voters: 3, storage, update: { minReadySeconds: 1 } })
    await ready(3)
    first = await kubectl('get', `pvc/data-${NAME}-0`, '-o=jsonpath={.spec.storageClassName}')
    await zkIn('default', `${NAME}-0`, 'create', '/before', 'kept')
  })

  after(async () => {
    await removeEnsemble()
    await kubectl('delete', 'storageclass', CLASS, '--ignore-not-found')
  })

  void test('annotations of claims change without a restart', async () => {
    assert.equal(await ofClaims('.metadata.annotations.team'), 'a a a a a a')
    const old = await uids()
    await patch({ storage: { annotations: { team: null, cost: 'b' } } })
    await ready(3)
    assert.equal(await ofClaims('.metadata.annotations.team'), '')
    assert.equal(await ofClaims('.metadata.annotations.cost'), 'b b b b b b')
    assert.equal(await kept(old), 3)
  })

  void test('no voter moves to a class that does not exist', async () => {
    const old = await ofClaims('.metadata.uid')
    await follow('kubernetes/storage.md', 'Another StorageClass')
    await patch({ storage: { data: { size: '2Gi' } } })
    await awaitCondition('Degraded', 'True', /StorageClass fast does not exist/)
    assert.equal(await ofClaims('.metadata.uid'), old)
  })

  void test('clients do not notice the move, in which the operator dies', async () => {
    const report = await underLoad('move', async () => {
      const model = await read<object>('storageclass', first)
      await apply({ ...model, metadata: { name: CLASS } })
      await awaitCondition('MembersAligned', 'False', /^2 voters/)
      await killOperator()
      await awaitCondition('StorageHealthy', 'True', /./, 400_000)
      await ready(3)
    })
    assertUnnoticed(report)
    const classes = [CLASS, CLASS, CLASS, first, first, first]
    assert.equal(await ofClaims('.spec.storageClassName'), classes.join(' '))
    assert.equal(await ofClaims('.status.capacity.storage'), '2Gi 2Gi 2Gi 1Gi 1Gi 1Gi')
    assert.equal(await ofClaims('.metadata.annotations.cost'), 'b b b b b b')
    for (const ordinal of [0, 1, 2]) {
      assert.equal((await zkIn('default', `${NAME}-${ordinal}`, 'get', '/before')).trim(), 'kept')
    }
    const uid = await kubectl('get', 'zk', NAME, '-o=jsonpath={.metadata.uid}')
    const warnings = `--field-selector=type=Warning,involvedObject.uid=${uid}`
    const reasons = await kubectl('get', 'events', warnings, '-o=jsonpath={.items[*].reason}')
    assert.deepEqual(new Set(reasons.split(' ')), new Set(['MoveRefused']))
  })
})
