/**
 * A ZkCluster backs up to Azurite, which runs beside the control plane. It is deleted with its
 * volumes, and comes back from that backup.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import {
  AZURE_KEY,
  AZURE_URL,
  type AzureServer,
  startAzure,
} from '../../interop/backups/azure-server.ts'
import { clustersIn, controlPlaneAddress, isArchiving } from '../harness/backups.ts'
import { apply, kubectl } from '../harness/kube.ts'
import { zkIn } from '../harness/members.ts'
import { installOperator } from '../harness/scenario-setup.ts'

const NAMESPACE = 'on-azure'
const HERE = ['-n', NAMESPACE]
const { awaitStatus, create, takeCopy } = clustersIn(NAMESPACE)

void describe('backups in Azure Blob Storage', () => {
  let azure: AzureServer

  function applyCluster(): Promise<void> {
    const destination = { url: `${AZURE_URL}/zk`, endpoint: azure.endpoint, secretName: 'keys' }
    const update = { minReadySeconds: 1 }
    return create('zk', { update, backup: { destination, intervalSeconds: 1 }, restore: {} })
  }

  before(async () => {
    azure = await startAzure(await controlPlaneAddress())
    await installOperator()
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' }
    await apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE, labels } })
    await apply({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'keys', namespace: NAMESPACE },
      stringData: { AZURE_STORAGE_KEY: AZURE_KEY },
    })
  })

  after(async () => {
    await kubectl('delete', 'namespace', NAMESPACE, '--wait=false', '--ignore-not-found')
    await azure.stop()
  })

  void test('hold a full copy and the transactions after it', async () => {
    await applyCluster()
    assert.equal((await awaitStatus('zk', isArchiving)).restore?.zxid, '0x0')
    await zkIn(NAMESPACE, 'zk-0', 'create', '/early', 'early')
    await takeCopy('first')
    await zkIn(NAMESPACE, 'zk-0', 'create', '/late', 'late')
    const writtenMs = Date.now()
    await awaitStatus('zk', ({ backup }) => Date.parse(backup?.restorableUntil ?? '') > writtenMs)
  })

  void test('bring back a cluster that was deleted with its volumes', async () => {
    const { backup } = await awaitStatus('zk', isArchiving)
    await kubectl(...HERE, 'delete', 'zk', 'zk', '--timeout=180s')
    await kubectl(...HERE, 'delete', 'pvc', '--all', '--timeout=180s')

    await applyCluster()
    const status = await awaitStatus('zk', isArchiving)
    assert.equal(status.restore?.timeline, backup?.timeline)
    assert.notEqual(status.backup?.timeline, backup?.timeline)
    for (const name of ['early', 'late']) {
      assert.equal((await zkIn(NAMESPACE, 'zk-2', 'get', `/${name}`)).trim(), name)
    }
    const inArchiver = [...HERE, 'exec', 'deploy/zk-archiver', '--', 'node', '/app/bin/zk']
    assert.match(
      await kubectl(...inArchiver, 'backups', '--verify'),
      /Every chain gives the right digests/,
    )
  })
})
