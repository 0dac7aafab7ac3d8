/** One ensemble on a real Kubernetes, from its creation to its deletion, while clients write. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { poll } from '../../interop/harness/wait.ts'
import {
  apply,
  awaitSettled,
  type Cluster,
  condition,
  IMAGES,
  kubectl,
  read,
} from '../harness/kube.ts'
import {
  eventMessages,
  kept,
  outputOf,
  removeEnsemble,
  replaced,
  restartAll,
  STEP_MS,
  uids,
} from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  killOperator,
  member,
  members,
  NAME,
  OPERATOR_NAMESPACE,
  patch,
  READY_MS,
  ready,
  underLoad,
  VOTERS,
} from '../harness/scenario-setup.ts'
import { follow } from '../harness/terminal.ts'

const LEFT = `${NAME}-1 lost its disk: removing it from the ensemble, so that it can rejoin and copy the data`
const JOINED = `${NAME}-1 has synced: scaling from 2 to 3 voters`

void describe('one ensemble', () => {
  before(async () => {
    await installOperator()
  })

  after(async () => {
    await kubectl('delete', 'zkobservers', 'readers', '--ignore-not-found', '--cascade=foreground')
    await removeEnsemble()
  })

  void test('apply creates three serving voters', async () => {
    await createEnsemble({ voters: 3 })
    await awaitSettled(NAME, 3, READY_MS)
    assert.equal((await members()).length, 3)
  })

  void test('members and the operator meet the restricted Pod Security Standard', async () => {
    for (const namespace of ['default', OPERATOR_NAMESPACE]) {
      const label = 'pod-security.kubernetes.io/enforce=restricted'
      // The API server warns about every pod that it would refuse.
      const dry = ['label', 'namespace', namespace, label, '--overwrite', '--dry-run=server']
      assert.doesNotMatch(await outputOf('kubectl', ...dry), /violate/)
    }
  })

  void test('a changed configuration reaches every member, one at a time', async () => {
    const old = await uids()
    const report = await underLoad('config', async () => {
      await patch({ config: { snapCount: '50000' } })
      await replaced(old)
      await ready(3)
    })
    assertUnnoticed(report)
  })

  void test('a new image reaches every member, one at a time', async () => {
    const old = await uids()
    const report = await underLoad('upgrade', async () => {
      await patch({ image: IMAGES.next })
      await replaced(old)
      await ready(3)
    })
    assertUnnoticed(report)
    assert.deepEqual(await images(), [IMAGES.next, IMAGES.next, IMAGES.next])
  })

  void test('three voters become five and three again', async () => {
    const report = await underLoad('scale', async () => {
      await follow('kubernetes/scale.md', 'Scale the voters')
      await ready(5)
      await patch({ voters: 3 })
      await ready(3)
    })
    assertUnnoticed(report)
    await poll('two pods are gone', async () => ((await members()).length === 3 ? true : undefined))
  })

  void test('kubectl scale adds and removes observers', async () => {
    await apply({
      apiVersion: 'zkcluster.dev/v1alpha1',
      kind: 'ZkObservers',
      metadata: { name: 'readers', namespace: 'default' },
      spec: { cluster: NAME, replicas: 0 },
    })
    const report = await underLoad('observers', async () => {
      await kubectl('scale', 'zkobservers', 'readers', '--replicas=3')
      await observers(3)
      await kubectl('scale', 'zkobservers', 'readers', '--replicas=1')
      await observers(1)
    })
    assertUnnoticed(report)
    await kubectl('scale', 'zkobservers', 'readers', '--replicas=0')
    await observers(0)
  })

  void test('a voter that lost its disk synchronises as an observer first', async () => {
    const report = await underLoad('disk', async () => {
      const { metadata } = await member(1)
      await kubectl('delete', 'pvc', `data-${NAME}-1`, '--wait=false')
      await kubectl('delete', 'pod', metadata.name, '--wait=false', '--force')
      await replaced(new Set([metadata.uid]))
      await poll(
        'the member has left the configuration and joined again',
        async () => ((await eventMessages('Reconfigured')).includes(JOINED) ? true : undefined),
        4 * STEP_MS,
        500,
      )
      await ready(3)
    })
    assertUnnoticed(report)
    const steps = (await eventMessages('Reconfigured')).filter(step =>
      step.startsWith(`${NAME}-1 `),
    )
    assert.deepEqual(steps.slice(-2), [LEFT, JOINED])
  })

  void test('an operator that is killed during a rolling restart continues it', async () => {
    const old = await uids()
    const report = await underLoad('operator', async () => {
      await restartAll()
      for (let left = 2; left > 0; left--) {
        await poll(
          'the next pod restarts',
          async () => ((await kept(old)) <= left ? true : undefined),
          STEP_MS,
          100,
        )
        await killOperator()
      }
      await replaced(old)
      await ready(3)
    })
    assertUnnoticed(report)
  })

  void test('a missing image stops only one pod, and a condition reports it', async () => {
    const report = await underLoad('image', async () => {
      await patch({ image: 'localhost/zkcluster-node:nosuch' })
      await poll(
        'one pod cannot pull its image',
        async () => {
          const text = await kubectl('get', 'pods', '-l', VOTERS)
          return /ErrImagePull|ImagePullBackOff/.test(text) ? true : undefined
        },
        STEP_MS,
        500,
      )
      const cluster = await read<Cluster>('zk', NAME)
      assert.equal(condition(cluster, 'QuorumAvailable'), 'True')
      assert.equal(condition(cluster, 'Ready'), 'False')
      const text = await kubectl('get', 'pods', '-l', VOTERS, '--no-headers')
      assert.equal(text.split('\n').filter(line => /\b1\/1\b/.test(line)).length, 2)
      await patch({ image: IMAGES.next })
      await ready(3)
    })
    assertUnnoticed(report)
  })

  void test('a member returns after its node was drained', async () => {
    const node = (await member(0)).spec.nodeName ?? ''
    const report = await underLoad('drain', async () => {
      const drain = ['drain', node, '--ignore-daemonsets', '--delete-emptydir-data', '--force']
      await kubectl(...drain, '--pod-selector', VOTERS, '--timeout=120s')
      await kubectl('uncordon', node)
      await ready(3)
    })
    assertUnnoticed(report)
  })
})

async function images(): Promise<readonly string[]> {
  const of = ['get', 'pods', '-l', VOTERS, '-o', 'jsonpath={.items[*].spec.containers[0].image}']
  return (await kubectl(...of)).split(' ')
}

async function observers(count: number): Promise<void> {
  await poll(
    `${count} observers`,
    async () => {
      const { status } = await read<{
        readonly status?: { readonly replicas?: number; readonly readyReplicas?: number }
      }>('zkobservers', 'readers')
      const isReady = status?.replicas === count && (status.readyReplicas ?? 0) === count
      return isReady ? true : undefined
    },
    2 * STEP_MS,
    500,
  )
}
