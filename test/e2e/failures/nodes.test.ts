/**
 * Nodes fail by power loss or a pulled network cable, and return.
 *
 * Add-ons: nodes.
 */
import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, test } from 'node:test'
import { poll } from '../../interop/harness/wait.ts'
import { awaitSettled, command, kubectl, type Pod, read } from '../harness/kube.ts'
import { awaitCondition, leaderOtherThan, removeEnsemble, STEP_MS } from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  leader,
  members,
  NAME,
  READY_MS,
  ready,
  startLoad,
  stopLoad,
} from '../harness/scenario-setup.ts'

const HOSTNAME = 'kubernetes.io/hostname'
const BACK_MS = 180_000

void describe('nodes', () => {
  before(async () => {
    await installOperator()
    await createEnsemble({ voters: 3, placement: { separateNodes: 'Required' } })
    await awaitSettled(NAME, 3, READY_MS)
  })

  // Clients and operator must not be on the failing node, because the test is about their view.
  beforeEach(async () => {
    const away = await otherNode(await nodeOf(await leader()))
    const pinned = HOSTNAME.replaceAll('.', '\\.')
    await installOperator(`nodeSelector.${pinned}=${away}`)
  })

  after(removeEnsemble)

  void test("the leader's node loses power: the others continue, and the member rejoins", async () => {
    const old = await leader()
    const node = await nodeOf(old)
    await startLoad('power', { node: await otherNode(node) })
    await nodeScript('crash', node)
    try {
      await leaderOtherThan(old, BACK_MS)
      await awaitCondition('FaultTolerant', 'False', /2 of 3 voters are synced/, BACK_MS)
      await awaitCondition('Ready', 'False', new RegExp(`${old} .*: its node ${node} is not ready`))
      await written('power')
    } finally {
      await nodeScript('start', node)
    }
    await ready(3)
    const report = await stopLoad('power')
    assert.deepEqual(report.errors, [])
  })

  void test('the leader is isolated: it acknowledges no write, and rejoins', async () => {
    const old = await leader()
    const node = await nodeOf(old)
    await startLoad('beside', { node: await otherNode(node) })
    await startLoad('within', { node })
    await nodeScript('cut', node)
    try {
      await leaderOtherThan(old, BACK_MS)
      await awaitCondition('FaultTolerant', 'False', /2 of 3 voters are synced/, BACK_MS)
      await written('beside')
    } finally {
      await nodeScript('mend', node)
    }
    await ready(3)
    for (const name of ['beside', 'within']) {
      const report = await stopLoad(name)
      assert.deepEqual(report.errors, [], name)
    }
  })
})

async function nodeOf(pod: string): Promise<string> {
  return (await read<Pod>('pod', pod)).spec.nodeName ?? ''
}

/** The node of another member. */
async function otherNode(node: string): Promise<string> {
  const others = (await members()).map(pod => pod.spec.nodeName).filter(each => each !== node)
  const [other] = others
  assert.ok(other !== undefined, `a member runs elsewhere than on ${node}`)
  return other
}

/** Runs test/e2e/cluster/node.sh for a node. */
async function nodeScript(what: 'crash' | 'start' | 'cut' | 'mend', node: string): Promise<void> {
  await command('test/e2e/cluster/node.sh', what, node.replace('node-', ''))
}

/** Waits until clients have written again. */
async function written(pod: string): Promise<void> {
  const before = await writes(pod)
  await poll(
    `${pod} continues to write`,
    async () => ((await writes(pod)) > before ? true : undefined),
    STEP_MS,
    1000,
  )
}

async function writes(pod: string): Promise<number> {
  const line = (await kubectl('logs', pod, '--tail=1')).trim()
  return (JSON.parse(line) as { readonly writes: number }).writes
}
