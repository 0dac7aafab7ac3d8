/**
 * Changes that users make outside the spec of the ZkCluster: a Service with the same name, a
 * StatefulSet or observers scaled by hand, a lost annotation, a deleted ensemble with observers.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { poll } from '../../interop/harness/wait.ts'
import { apply, awaitSettled, isReady, kubectl, pods, read } from '../harness/kube.ts'
import {
  awaitCondition,
  eventMessages,
  kept,
  removeEnsemble,
  replaced,
  STEP_MS,
  uids,
} from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  NAME,
  patch,
  READY_MS,
  ready,
  underLoad,
} from '../harness/scenario-setup.ts'

const OBSERVERS = `zkcluster.dev/cluster=${NAME},zkcluster.dev/role=observer`

const set = `statefulset/${NAME}`

async function templateText(): Promise<string> {
  return kubectl('get', set, '-o', 'jsonpath={.spec.template}')
}

async function observers(count: number): Promise<void> {
  const isDone = async (): Promise<true | undefined> => {
    const found = await pods(OBSERVERS)
    return found.length === count && found.every(isReady) ? true : undefined
  }
  await poll(`${count} observers are ready`, isDone, 2 * STEP_MS, 500)
}

void describe('changes by users outside the ZkCluster', () => {
  before(async () => {
    await installOperator()
  })

  after(async () => {
    await kubectl('delete', 'zkobservers', 'team', '--ignore-not-found')
    await removeEnsemble()
  })

  void test('a Service of another owner is not changed, and stays when the ZkCluster is deleted', async () => {
    const name = `${NAME}-headless`
    const selector = { app: 'legacy' }
    await apply({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name, namespace: 'default', labels: { 'app.kubernetes.io/managed-by': 'Helm' } },
      spec: { clusterIP: 'None', selector, ports: [{ port: 2181 }] },
    })
    await createEnsemble({ voters: 3 })
    await awaitCondition('Degraded', 'True', new RegExp(`^Service/${name} exists`))
    await kubectl('delete', 'zk', NAME, '--timeout=60s')
    const found = await read<{ readonly metadata: object; readonly spec: { selector: object } }>(
      'service',
      name,
    )
    assert.deepEqual(found.spec.selector, selector)
    assert.ok(!('ownerReferences' in found.metadata))
    await createEnsemble({ voters: 3 })
    await kubectl('delete', 'service', name)
    await awaitSettled(NAME, 3, READY_MS)
  })

  void test('a StatefulSet that a user scales to one or zero gets its voters back', async () => {
    for (const replicas of [1, 0]) {
      const { metadata } = await read<{ readonly metadata: { readonly uid: string } }>(
        'pod',
        `${NAME}-2`,
      )
      await kubectl('scale', 'statefulset', NAME, `--replicas=${replicas}`)
      const isNew = async (): Promise<true | undefined> =>
        (await pods(`statefulset.kubernetes.io/pod-name=${NAME}-2`)).some(
          pod => pod.metadata.uid !== metadata.uid,
        )
          ? true
          : undefined
      await poll(`${NAME}-2 is a new pod`, isNew, 2 * STEP_MS, 500)
      await ready(3)
    }
    const { errors } = await underLoad('scaled', async () => ready(3))
    assert.deepEqual(errors, [])
  })

  void test('a changed template is restored, and no member restarts', async () => {
    // In the template before, this variable comes from a Secret.
    const env = [{ name: 'SERVER_JVMFLAGS', value: '-Dzookeeper.globalOutstandingLimit=900' }]
    await patch({ config: { snapCount: '5000' }, pod: { env } })
    await ready(3)
    const [wanted, before] = [await templateText(), await uids()]
    for (const edit of [
      ['rollout', 'undo', set],
      ['set', 'image', set, 'zookeeper=localhost/nosuch:1'],
      ['set', 'env', set, 'MORE=1'],
    ]) {
      const undone = (await eventMessages('EditUndone')).length
      await kubectl(...edit)
      const isBack = async (): Promise<true | undefined> =>
        (await eventMessages('EditUndone')).length > undone && (await templateText()) === wanted
          ? true
          : undefined
      await poll(`${edit.join(' ')} is reverted`, isBack, STEP_MS, 200)
    }
    await ready(3)
    assert.equal(await kept(before), 3)
    await patch({ pod: { env: null } })
    await ready(3)
    assert.doesNotMatch(await templateText(), /globalOutstandingLimit|ZK_POD_JVMFLAGS/)
  })

  void test('only a later restart annotation restarts members', async () => {
    const key = 'kubectl.kubernetes.io/restartedAt'
    const old = await uids()
    await kubectl('annotate', 'zk', NAME, `${key}=${new Date().toISOString()}`)
    await replaced(old)
    await ready(3)
    const [restarted, template] = [await uids(), await templateText()]
    for (const edit of [`${key}-`, `${key}=2026-01-01T00:00:00Z`]) {
      await kubectl('annotate', 'zk', NAME, edit)
      // The operator processes this change after the annotation.
      await patch({ logLevel: edit.endsWith('-') ? 'debug' : 'info' })
      await ready(3)
      assert.equal(await templateText(), template)
    }
    assert.equal(await kept(restarted), 3)
  })

  void test('observers that a user scales get the number of the spec again', async () => {
    await patch({ observers: { replicas: 1 } })
    await observers(1)
    await kubectl('scale', 'zkobservers', NAME, '--replicas=2')
    const isBack = async (): Promise<true | undefined> =>
      (await kubectl('get', 'zkobservers', NAME, '-o', 'jsonpath={.spec.replicas}')) === '1'
        ? true
        : undefined
    await poll('the number is restored', isBack, STEP_MS, 200)
    assert.match((await eventMessages('EditUndone')).at(-1) ?? '', /ZkObservers/)
    const about = 'involvedObject.kind=ZkObservers,reason=EditUndone'
    assert.match(await kubectl('get', 'events', '--field-selector', about), /EditUndone/)
    await patch({ observers: null })
    await observers(0)
  })

  void test('observers stop with their ensemble, and start again with the next one', async () => {
    await apply({
      apiVersion: 'zkcluster.dev/v1alpha1',
      kind: 'ZkObservers',
      metadata: { name: 'team', namespace: 'default' },
      spec: { cluster: NAME, replicas: 2, dedicated: true },
    })
    await observers(2)
    await kubectl('delete', 'zk', NAME, '--timeout=60s')
    await observers(0)
    await createEnsemble({ voters: 3 })
    await awaitSettled(NAME, 3, READY_MS)
    await observers(2)
  })
})
