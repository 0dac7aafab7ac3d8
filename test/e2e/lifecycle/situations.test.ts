/** The status tells the truth in unusual situations, and a restored namespace starts again. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { apply, kubectl, read } from '../harness/kube.ts'
import { awaitCondition, gone, removeEnsemble, zkIn } from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  members,
  NAME,
  patch,
  ready,
  VOTERS,
} from '../harness/scenario-setup.ts'
import { follow } from '../harness/terminal.ts'

const ZONE = 'topology.kubernetes.io/zone'
const PODS = [0, 1, 2].map(ordinal => `${NAME}-${ordinal}`)

interface Live {
  readonly kind: string
  readonly metadata: {
    readonly name: string
    readonly labels?: object
    readonly annotations?: object
  }
  readonly spec?: { readonly volumeName?: string }
}

async function nodes(): Promise<readonly string[]> {
  return (await members()).map(pod => pod.spec.nodeName ?? '')
}

function patchVolume(name: string, spec: object): Promise<string> {
  return kubectl('patch', 'pv', name, '--type=merge', '-p', JSON.stringify({ spec }))
}

void describe('unusual situations', () => {
  before(async () => {
    await installOperator()
    await createEnsemble({ voters: 3, update: { minReadySeconds: 1 } })
    await ready(3)
    await zkIn('default', `${NAME}-0`, 'create', '/before', 'kept')
  })

  after(async () => {
    await kubectl('uncordon', '-l', 'kubernetes.io/hostname')
    await kubectl('label', 'nodes', '--all', `${ZONE}-`)
    await removeEnsemble()
  })

  void test('two of three voters in one zone', async () => {
    await awaitCondition('FaultTolerant', 'True', /survives the loss of 1$/)
    for (const [i, node] of (await nodes()).entries()) {
      await kubectl('label', 'node', node, `${ZONE}=${i < 2 ? 'east' : 'west'}`)
    }
    const text = /demo-0 and demo-1 run in zone east/
    assert.equal((await awaitCondition('FaultTolerant', 'False', text)).reason, 'SharedZone')
    await kubectl('label', 'nodes', '--all', `${ZONE}-`)
  })

  void test('two of three voters on one node', async () => {
    const [first = ''] = await nodes()
    await kubectl('cordon', '-l', `kubernetes.io/hostname!=${first}`)
    await kubectl('delete', 'pod', `${NAME}-2`)
    const text = new RegExp(`demo-0 and demo-2 run on node ${first}`)
    assert.equal((await awaitCondition('FaultTolerant', 'False', text)).reason, 'SharedNode')
    await kubectl('uncordon', '-l', 'kubernetes.io/hostname')
  })

  void test('a paused cluster without pods', async () => {
    await follow('kubernetes/scale.md', 'Pause the operator')
    await awaitCondition('Paused', 'True', /./)
    await kubectl('scale', 'statefulset', NAME, '--replicas=0')
    await gone()
    await awaitCondition('Degraded', 'True', /^0 of 3 voters have a pod, and spec.paused/)
    await awaitCondition('Ready', 'False', /no leader/)
    await patch({ paused: false })
    await ready(3)
  })

  void test('all objects are restored into their namespace, over the kept volumes', async () => {
    const kinds = 'pvc,secret,configmap,serviceaccount,statefulset'
    const { items } = await read<{ readonly items: readonly Live[] }>(kinds, '-l', VOTERS)
    const saved = [...items, await read<Live>('zk', NAME)]
    const volumes = items.flatMap(({ spec }) => spec?.volumeName ?? [])
    for (const name of volumes) await patchVolume(name, { persistentVolumeReclaimPolicy: 'Retain' })
    await zkIn('default', `${NAME}-0`, 'create', '/after-backup', 'on the volumes')
    await removeEnsemble()
    for (const name of volumes) await patchVolume(name, { claimRef: null })
    // As Velero restores them: with new uids, and without status and owners.
    for (const { metadata, ...object } of saved) {
      const { name, labels, annotations = {} } = metadata
      const own = Object.entries(annotations).filter(([key]) => !/^(pv|volume)\./.test(key))
      const fresh = { name, labels, annotations: Object.fromEntries(own) }
      await apply({ ...object, metadata: fresh, status: undefined })
    }
    await ready(3)
    for (const name of volumes) await patchVolume(name, { persistentVolumeReclaimPolicy: 'Delete' })
    await zkIn('default', `${NAME}-0`, 'create', '/restored', '')
    for (const pod of PODS) {
      assert.match(await zkIn('default', pod, 'ls', '/'), /after-backup[^]*before[^]*restored/)
    }
    await awaitCondition('DataSetAside', 'False', /./)
  })
})
