/**
 * A voter gets an old snapshot of its volume. All acknowledged writes must remain.
 *
 * Add-ons: csi.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { apply, awaitSettled, kubectl } from '../harness/kube.ts'
import { removeEnsemble, valuesOf } from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  leader,
  NAME,
  patch,
  READY_MS,
  ready,
  startLoad,
  stopLoad,
  takeSnapshot,
} from '../harness/scenario-setup.ts'

const CLASS: string = process.env['E2E_EXPANDABLE_CLASS'] ?? 'expandable'
const STORAGE = { data: { size: '1Gi', storageClassName: CLASS }, whenDeleted: 'Delete' }

/** Gives a voter the volume of a snapshot, while the others serve. */
async function exchange(pod: string, snapshot: string): Promise<void> {
  const claim = `data-${pod}`
  await patch({ paused: true })
  // Otherwise the StatefulSet would create an empty claim at once.
  await kubectl('delete', 'statefulset', NAME, '--cascade=orphan')
  await kubectl('delete', 'pvc', claim, '--wait=false')
  await kubectl('delete', 'pod', pod)
  await kubectl('wait', '--for=delete', `pvc/${claim}`, '--timeout=60s')
  await apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: {
      name: claim,
      namespace: 'default',
      labels: { 'zkcluster.dev/cluster': NAME },
    },
    spec: {
      accessModes: ['ReadWriteOnce'],
      storageClassName: CLASS,
      resources: { requests: { storage: '1Gi' } },
      dataSource: { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: snapshot },
    },
  })
  await patch({ paused: false })
}

async function follower(): Promise<string> {
  return (await leader()) === `${NAME}-1` ? `${NAME}-2` : `${NAME}-1`
}

void describe('a volume with old data', () => {
  before(async () => {
    await installOperator()
    await createEnsemble({ voters: 3, storage: STORAGE })
    await awaitSettled(NAME, 3, READY_MS)
  })

  after(async () => {
    await removeEnsemble()
    await kubectl('delete', 'volumesnapshot', '--all', '--timeout=60s')
  })

  void test('a voter with an earlier snapshot of its volume gets all later writes', async () => {
    const pod = await follower()
    await startLoad('later')
    await takeSnapshot('earlier', `data-${pod}`)
    await exchange(pod, 'earlier')
    await ready(3)
    const report = await stopLoad('later')
    assertUnnoticed(report)
    // The leader needs the vote of this voter now, so the values that it serves are those of a
    // quorum.
    const others = [0, 1, 2].map(each => `${NAME}-${each}`).filter(each => each !== pod)
    await kubectl('delete', 'pod', ...others.slice(0, 1))
    await ready(3)
    assert.ok((await valuesOf('later', NAME)) >= report.writes)
  })
})
