/**
 * The production manifest on three nodes with 2 vCPUs each, with more observers than fit.
 *
 * Add-ons: nodes.
 */

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, describe, test } from 'node:test'
import { parse } from 'yaml'
import { parseQuantity } from '../../../operator/api/quantity.ts'
import { listAt, objectAt, textAt } from '../../../operator/api/read.ts'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { BUCKET, KEYS, type S3Server } from '../../interop/backups/s3-server.ts'
import { clustersIn, has, isArchiving, startStore } from '../harness/backups.ts'
import { apply, awaitSettled, command, IMAGES, kubectl, read } from '../harness/kube.ts'
import { eventMessages, removeEnsemble, zkIn } from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  NAME,
  patch,
  READY_MS,
  ready,
  startLoad,
  stopAllLoad,
  stopLoad,
} from '../harness/scenario-setup.ts'

/** What a managed Kubernetes leaves to pods on a node with 2 vCPUs. */
const FREE_MILLICORES = 1900
const [LOAD_NODE, DRAINED_NODE] = ['node-1', 'node-2']
const BACKUPS = 'kubernetes/backup-restore.md'
const PRODUCTION = 'kubernetes/production.md'
const { awaitStatus } = clustersIn('default')

/** Each node reports all CPUs of the machine, so an idle pod requests the surplus. */
async function shrinkNodes(): Promise<void> {
  for (const node of listAt(await read('nodes'), 'items')) {
    const nodeName = textAt(node, 'metadata', 'name')
    const cpus = parseQuantity(textAt(node, 'status', 'allocatable', 'cpu')) ?? 0
    const resources = { requests: { cpu: `${cpus * 1000 - FREE_MILLICORES}m` } }
    const idle = ['node', '-e', 'setInterval(() => {}, 1e6)']
    await apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: `filler-${nodeName}`, namespace: 'default', labels: { app: 'load' } },
      spec: {
        nodeName,
        // If a voter could preempt this pod, the node would grow.
        priorityClassName: 'system-node-critical',
        containers: [{ name: 'idle', image: IMAGES.load, command: idle, resources }],
      },
    })
  }
}

/** One observer fits beside each voter, and the others wait. */
function awaitCrowded(): Promise<unknown> {
  return awaitStatus(
    NAME,
    status =>
      isArchiving(status) && status.observers === 3 && status.autoscaling?.[0]?.reason === 'NoRoom',
  )
}

void describe('three small nodes', () => {
  let s3: S3Server

  /** With this test's bucket, and without the pauses of a rollout. */
  function specOf(manifest: string): object {
    const text = manifest
      .replace(/url: .*/, `url: s3://${BUCKET}/small-nodes`)
      .replace(/region: .*/, `endpoint: ${s3.endpoint}`)
    return { ...objectAt(parse(text), 'spec'), update: { minReadySeconds: 1 } }
  }

  before(async () => {
    s3 = await startStore()
    await installOperator()
    await shrinkNodes()
    const metadata = { name: 's3-keys', namespace: 'default' }
    await apply({ apiVersion: 'v1', kind: 'Secret', metadata, stringData: KEYS })
  })

  after(async () => {
    await kubectl('uncordon', DRAINED_NODE)
    await stopAllLoad()
    await removeEnsemble()
    await kubectl(
      'delete',
      'secret/s3-keys',
      'priorityclass/zookeeper-voters',
      '--ignore-not-found',
    )
    await s3.stop()
  })

  void test('run production.yaml with its archiver', async () => {
    await createEnsemble(specOf(readFileSync('manifests/examples/production.yaml', 'utf8')))
    await ready(3)
    await awaitStatus(NAME, isArchiving)
  })

  void test('get as many observers as fit when there are too many clients', async () => {
    const env = {
      LOAD_EPHEMERALS: 1,
      LOAD_WRITE_PAUSE_MS: 50,
      LOAD_READERS: 60,
      LOAD_READ_PAUSE_MS: 300,
    }
    await startLoad('crowd', { node: LOAD_NODE, labels: { 'zkcluster.dev/client': NAME }, env })
    const autoscaling = { minReplicas: 0, maxReplicas: 5, connectionsPerMember: 5 }
    const resources = { requests: { cpu: '500m' }, limits: { memory: '1Gi' } }
    await patch({ rebalanceClients: true, observers: { autoscaling, resources } })
    await awaitCrowded()
  })

  void test('can be drained, and the voter gets its place back', async () => {
    await kubectl(
      'drain',
      DRAINED_NODE,
      '--pod-selector=app!=load',
      '--delete-emptydir-data',
      '--timeout=2m',
    )
    await awaitStatus(NAME, status => status.readyVoters === 2)
    await kubectl('uncordon', DRAINED_NODE)
    await ready(3)
    await awaitCrowded()
  })

  void test('give voters with a PriorityClass more CPU at the expense of observers, and lose no session', async () => {
    const [create = ''] = commandBlocks(PRODUCTION, 'Give the voters priority')
    const [fields = ''] = commandBlocks(PRODUCTION, 'Give the voters priority', 'yaml')
    await command('sh', '-ec', create)
    await patch(objectAt(parse(fields.replace(/ +destination: .*\n/, '')), 'spec'))
    await ready(3)
    await patch({ resources: { requests: { cpu: '1450m' } } })
    await ready(3)
    const status = await awaitStatus(NAME, isArchiving)
    assert.ok(has(status, 'UpgradeInProgress', 'UpToDate'))
    assert.equal(status.observers, 0)
    assert.deepEqual(await eventMessages('MakingRoom'), [], 'the scheduler has made the room')
    assertUnnoticed(await stopLoad('crowd'))
  })

  void test('have room for a restore drill, with TLS between the members of the copy', async () => {
    const [manifest = ''] = commandBlocks(BACKUPS, 'Restore into a new ensemble', 'yaml')
    const [cleanUp = ''] = commandBlocks(BACKUPS, 'Run a restore drill')
    const spec = { ...specOf(manifest.replace(/ at: .*/, '')), tls: { members: {} } }
    await createEnsemble(spec, 'zk-restored')
    try {
      await awaitSettled('zk-restored', 3, 2 * READY_MS)
      assert.ok(Number(await zkIn('default', 'zk-restored-2', 'get', '/crowd-0')) > 0)
    } finally {
      await command('sh', '-ec', cleanUp)
    }
  })
})
