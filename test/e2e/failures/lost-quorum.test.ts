/**
 * A quorum of the disks is lost. The operator must repair nothing by itself, and the recovery of
 * docs/troubleshooting/quorum-lost.md must work.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { pause } from '../../interop/harness/wait.ts'
import { awaitSettled, kubectl } from '../harness/kube.ts'
import {
  assertCured,
  awaitCondition,
  decideFor,
  readyVoters,
  removeEnsemble,
  STEP_MS,
  uidOf,
  valuesOf,
} from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  killOperator,
  NAME,
  READY_MS,
  ready,
  underLoad,
} from '../harness/scenario-setup.ts'
import { follow, Terminal } from '../harness/terminal.ts'

/** Both at once. Otherwise the operator could remove the first voter in between. */
async function loseTwoDisks(): Promise<void> {
  await kubectl('delete', 'pvc', `data-${NAME}-0`, `data-${NAME}-1`, '--wait=false')
  await kubectl('delete', 'pod', `${NAME}-0`, `${NAME}-1`, '--wait=false', '--force')
}

void describe('a lost quorum', () => {
  /** Number of writes that the survivor has. */
  let written = 0

  before(async () => {
    await installOperator()
    await createEnsemble({ voters: 3 })
    await awaitSettled(NAME, 3, READY_MS)
  })

  after(removeEnsemble)

  void test('without the disks of a quorum nothing is repaired, and a condition lists the lost disks', async () => {
    const survivor = await uidOf(`${NAME}-2`)
    written = (await underLoad('before', async () => {})).writes
    await awaitSettled(NAME, 3, READY_MS)
    await loseTwoDisks()
    const offer = /to keep the data of demo-2 \(\d+ znodes, zxid 0x\w+, last write 20/
    const { message, reason } = await awaitCondition('QuorumAvailable', 'False', offer)
    assert.equal(reason, 'QuorumLost')
    assert.match(message, /demo-0 and demo-1 lost their disks, which leaves no quorum/)
    // Members with empty disks must not form a quorum, although two of three voters run.
    await pause(STEP_MS / 2)
    assert.equal((await readyVoters()).length, 0)
    assert.equal(await uidOf(`${NAME}-2`), survivor)
  })

  void test('zk report names the lost disks first, with the command of the status', async () => {
    const { message } = await awaitCondition('Degraded', 'True', /kubectl .* patch/)
    const command = /kubectl .* patch .*?\}'/.exec(message)![0]
    using terminal = new Terminal()
    const summary = await terminal.type(`zk report --cluster ${NAME}`)
    const first = /What is wrong:\n(.*)/.exec(summary)![1]!
    assert.match(first, /lost their disks/)
    assert.ok(first.includes(command), summary)
  })

  void test('the command of the status brings the cluster back with the data of the remaining disk', async () => {
    assert.match(await follow('troubleshooting/quorum-lost.md', 'Decide on Kubernetes'), /demo-2/)
    await decideFor(`${NAME}-2`)
    await killOperator()
    await ready(3)
    await assertCured()
    const found = await valuesOf('before', NAME)
    assert.ok(found >= written, `${found} writes of ${written} exist`)
  })

  void test('the decision in the spec does not apply to the next loss', async () => {
    await loseTwoDisks()
    const { reason } = await awaitCondition('Degraded', 'True', /has an outdated token.*demo-2 \(/)
    assert.equal(reason, 'QuorumLost')
  })
})
