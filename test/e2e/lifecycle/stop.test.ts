/** spec.stopped: voters, an observer and the archiver stop, and start again with the data. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { until } from '../../interop/harness/wait.ts'
import { apply, kubectl, pods } from '../harness/kube.ts'
import { awaitCondition, removeEnsemble, STEP_MS, valuesOf, zkIn } from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  MEMBER_PODS,
  NAME,
  patch,
  ready,
  startLoad,
  stopLoad,
  VOTERS,
} from '../harness/scenario-setup.ts'
import { follow } from '../harness/terminal.ts'

const keptUids = (): Promise<string> =>
  kubectl('get', 'pvc,service', '-l', VOTERS, '-o=jsonpath={.items[*].metadata.uid}')

void describe('a stopped cluster', () => {
  let objects: string
  let writes = 0

  before(async () => {
    await installOperator()
    await apply({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'archive' },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    })
    await createEnsemble({
      observers: { autoscaling: { minReplicas: 1, maxReplicas: 2 } },
      backup: { destination: { claimName: 'archive' }, intervalSeconds: 1 },
      storage: { whenDeleted: 'Delete' },
      update: { minReadySeconds: 1 },
    })
    await ready(3)
    await awaitCondition('BackupHealthy', 'True', /./)
    objects = await keptUids()
  })

  after(async () => {
    await removeEnsemble()
    await kubectl('delete', 'zkbackup/later', 'pvc/archive', '--ignore-not-found', '--timeout=90s')
  })

  void test('has no pod, and needs no attention', async () => {
    await startLoad('weekend')
    writes = (await stopLoad('weekend')).writes
    const beganMs = performance.now()
    await follow('kubernetes/scale.md', 'Stop and start')
    await awaitCondition('Stopped', 'True', /keeps its data/)
    process.stdout.write(`# stopped after ${Math.round(performance.now() - beganMs)} ms\n`)
    assert.deepEqual(await pods(MEMBER_PODS), [])
    await until('no pod is left', async () => (await pods(VOTERS)).length === 0, STEP_MS, 500)
    assert.equal((await awaitCondition('Ready', 'True', /stopped/)).reason, 'Stopped')
    await awaitCondition('Degraded', 'False', /stopped/)
    await kubectl('wait', '--for=condition=Ready', `zkobservers/${NAME}`, '--timeout=30s')
  })

  void test('whenDeleted: Retain reaches claims without pods', async () => {
    const owners = (): Promise<string> =>
      kubectl(
        'get',
        'pvc',
        '-l',
        VOTERS,
        '-o=jsonpath={.items[*].metadata.ownerReferences[*].kind}',
      )
    assert.equal(await owners(), 'StatefulSet StatefulSet StatefulSet')
    await patch({ storage: { whenDeleted: 'Retain' } })
    await until('no claim has an owner', async () => (await owners()) === '', STEP_MS, 500)
  })

  void test('starts with its data and a changed spec, and continues its backups', async () => {
    await apply({
      apiVersion: 'zkcluster.dev/v1alpha1',
      kind: 'ZkBackup',
      metadata: { name: 'later' },
      spec: { cluster: NAME },
    })
    const waits = '--for=jsonpath={.status.conditions[0].reason}=Stopped'
    await kubectl('wait', waits, 'zkbackup/later', '--timeout=60s')
    await patch({ config: { maxClientCnxns: '300' } })
    const beganMs = performance.now()
    await patch({ stopped: false })
    await ready(3)
    process.stdout.write(`# started after ${Math.round(performance.now() - beganMs)} ms\n`)
    assert.equal(await keptUids(), objects)
    assert.ok((await valuesOf('weekend', NAME)) >= writes)
    await zkIn('default', `${NAME}-observers-0`, 'create', '/monday', '')
    await kubectl('wait', '--for=condition=Ready', 'zkbackup/later', '--timeout=120s')
    await awaitCondition('BackupHealthy', 'True', /./)
    assert.equal(await kubectl('get', 'zk', NAME, '-o=jsonpath={.status.backup.gapFrom}'), '')
  })
})
