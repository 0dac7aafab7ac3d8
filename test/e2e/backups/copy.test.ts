/**
 * A backup tool copies a running cluster into another namespace: claims with their data, and all
 * other objects, pods too. No NetworkPolicy keeps the copy from the original.
 *
 * Add-ons: csi.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { apply, awaitSettled, kubectl, read } from '../harness/kube.ts'
import { removeEnsemble, zkIn } from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  NAME,
  READY_MS,
  ready,
  startLoad,
  stopLoad,
  takeSnapshot,
  VOTERS,
} from '../harness/scenario-setup.ts'

const COPY = 'copy'
const CLASS: string = process.env['E2E_EXPANDABLE_CLASS'] ?? 'expandable'
const PODS = [0, 1, 2].map(ordinal => `${NAME}-${ordinal}`)
const SNAPSHOTS = 'snapshot.storage.k8s.io'

interface Live {
  readonly metadata: {
    readonly name: string
    readonly labels?: object
    readonly annotations?: Readonly<Record<string, string>>
  }
  readonly spec?: object
}

/** As Velero restores an object: without status, owners and what Kubernetes has assigned. */
function restore({ metadata, spec, ...rest }: Live, more: object = {}): Promise<void> {
  const { name, labels, annotations = {} } = metadata
  const own = Object.entries(annotations).filter(([key]) => !/^(pv|volume)\./.test(key))
  const assigned = { volumeName: undefined, nodeName: undefined }
  return apply({
    ...rest,
    metadata: { name, namespace: COPY, labels, annotations: Object.fromEntries(own) },
    spec: spec && { ...spec, ...assigned, ...more },
    status: undefined,
  })
}

/** A snapshot belongs to a namespace. Another one can point to the same data. */
async function copyClaim(name: string): Promise<void> {
  await takeSnapshot(name, name)
  const bound = 'jsonpath={.status.boundVolumeSnapshotContentName}'
  const { spec, status } = await read<{
    spec: { driver: string }
    status: { snapshotHandle: string }
  }>('volumesnapshotcontent', await kubectl('get', 'volumesnapshot', name, '-o', bound))
  const [apiVersion, content] = [`${SNAPSHOTS}/v1`, `${COPY}-${name}`]
  await apply({
    apiVersion,
    kind: 'VolumeSnapshotContent',
    metadata: { name: content, labels: { copy: 'true' } },
    spec: {
      deletionPolicy: 'Retain',
      driver: spec.driver,
      source: { snapshotHandle: status.snapshotHandle },
      volumeSnapshotRef: { name, namespace: COPY },
    },
  })
  await apply({
    apiVersion,
    kind: 'VolumeSnapshot',
    metadata: { name, namespace: COPY },
    spec: { source: { volumeSnapshotContentName: content } },
  })
  const dataSource = { apiGroup: SNAPSHOTS, kind: 'VolumeSnapshot', name }
  await restore(await read<Live>('pvc', name), { dataSource })
}

async function identity(namespace: string): Promise<string> {
  const script = "fs.readFileSync('/data/version-2/ensembleId', 'utf8')"
  return kubectl('-n', namespace, 'exec', `${NAME}-0`, '--', 'node', '-p', script)
}

void describe('a copy in another namespace', () => {
  before(async () => {
    await installOperator()
    const storage = { data: { size: '1Gi', storageClassName: CLASS } }
    await createEnsemble({ voters: 3, storage, networkPolicy: { enabled: false } })
    await awaitSettled(NAME, 3, READY_MS)
    await kubectl('create', 'namespace', COPY)
  })

  after(async () => {
    await kubectl('delete', 'namespace', COPY, '--timeout=180s')
    await removeEnsemble()
    await kubectl('delete', 'volumesnapshotcontent', '-l', 'copy=true', '--timeout=60s')
    await kubectl('delete', 'volumesnapshot', '--all', '--timeout=60s')
  })

  void test('starts as an ensemble of its own, and the original does not notice', async () => {
    await zkIn('default', `${NAME}-0`, 'create', '/before', 'both')
    // Clients write, so each disk is copied in another state.
    await startLoad('original')
    for (const pod of PODS) await copyClaim(`data-${pod}`)
    for (const kinds of ['secret,configmap,serviceaccount', 'pod,statefulset']) {
      const { items } = await read<{ readonly items: readonly Live[] }>(kinds, '-l', VOTERS)
      for (const object of items) await restore(object)
    }
    await restore(await read<Live>('zk', NAME))
    await kubectl('-n', COPY, 'wait', '--for=condition=Ready', `zk/${NAME}`, '--timeout=400s')
    assertUnnoticed(await stopLoad('original'))

    await kubectl('delete', 'pod', ...PODS)
    await ready(3)
    await zkIn('default', `${NAME}-0`, 'create', '/of-original', '')
    await zkIn(COPY, `${NAME}-0`, 'create', '/of-copy', '')
    for (const pod of PODS) {
      assert.deepEqual((await zkIn('default', pod, 'ls', '/')).match(/of-\w+|before/g), [
        'before',
        'of-original',
      ])
      assert.deepEqual((await zkIn(COPY, pod, 'ls', '/')).match(/of-\w+|before/g), [
        'before',
        'of-copy',
      ])
      assert.doesNotMatch(await zkIn(COPY, pod, 'get', '/zookeeper/config'), /\.default\.svc/)
    }
    assert.notEqual(await identity(COPY), await identity('default'))
  })
})
