/**
 * One ensemble goes through the commands of docs/kubernetes, as they are typed, while clients
 * write. Commands that take long run in the scenarios of their own topics.
 *
 * Add-ons: crds, csi, kerberos, nodes.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { commandBlocks } from '../../tools/manual.ts'
import { KEYS } from '../interop/backups/s3-server.ts'
import { until } from '../interop/harness/wait.ts'
import { clustersIn, isArchiving, startStore } from './backups.ts'
import { apply, awaitSettled, isReady, kubectl, pods } from './kube.ts'
import { STEP_MS, zkIn } from './members.ts'
import { assertUnnoticed, installOperator, OPERATOR_NAMESPACE, underLoad } from './scene.ts'
import { Terminal } from './terminal.ts'

const LIFE = 'kubernetes/scale.md'
const BACKUP = 'kubernetes/backup-restore.md'
const DRAIN = 'kubernetes/maintenance.md'
const APPLICATIONS = 'kubernetes/authentication.md'
const MEMBERS = 'zkcluster.dev/cluster=zk'
const VOTERS = `${MEMBERS},zkcluster.dev/role=voter`
const CHANGE_MS = 5 * STEP_MS
const ARCHIVE = { destination: { claimName: 'zk-archive' }, intervalSeconds: 1 }
const DEFAULT_CLASSES = {
  storageclass: 'storageclass.kubernetes.io/is-default-class',
  volumesnapshotclass: 'snapshot.storage.kubernetes.io/is-default-class',
}

const terminal = new Terminal()
const { awaitStatus, create } = clustersIn('default')
const zk = (...words: readonly string[]): Promise<string> => zkIn('default', 'zk-0', ...words)
const uids = async (): Promise<string[]> => (await pods(VOTERS)).map(pod => pod.metadata.uid)

async function patch(spec: object): Promise<void> {
  await kubectl('patch', 'zk', 'zk', '--type=merge', '-p', JSON.stringify({ spec }))
}

async function awaitReadyPods(selector: string, count: number): Promise<void> {
  const isSo = async (): Promise<boolean> => (await pods(selector)).filter(isReady).length === count
  await until(`${count} pods with ${selector} are ready`, isSo, CHANGE_MS, 1000)
}

async function ready(voters: number = 3): Promise<void> {
  await awaitReadyPods(VOTERS, voters)
  await awaitSettled('zk', voters, CHANGE_MS)
}

/** The clients stay off the node that the manual drains. */
async function unnoticed(name: string, work: () => Promise<void>): Promise<void> {
  const env = { LOAD_WRITERS: 2, LOAD_WRITE_PAUSE_MS: 200, LOAD_EPHEMERALS: 1 }
  assertUnnoticed(await underLoad(`manual-${name}`, work, { cluster: 'zk', node: 'node-1', env }))
}

async function removeEnsemble(): Promise<void> {
  await kubectl('delete', 'zkcluster', 'zk', '--ignore-not-found', '--cascade=foreground')
  await kubectl('delete', 'pvc', '-l', MEMBERS, '--timeout=2m')
}

void describe('the manual', () => {
  before(async () => {
    // This image has a shell, like those of a release. The default of these tests has none.
    await installOperator('nodeImage.repository=localhost/zkcluster-kerberos')
    for (const [kind, key] of Object.entries(DEFAULT_CLASSES)) {
      await kubectl('annotate', kind, 'expandable', `${key}=true`)
    }
  })

  after(async () => {
    for (const [kind, key] of Object.entries(DEFAULT_CLASSES)) {
      await kubectl('annotate', kind, 'expandable', `${key}-`)
    }
    await removeEnsemble()
    terminal[Symbol.dispose]()
  })

  void test('creates an ensemble, and finds its address', async () => {
    await terminal.follow('kubernetes/install.md', '3. Create an ensemble')
    const address = await terminal.follow(
      'kubernetes/connect.md',
      'Connecting clients on Kubernetes',
    )
    assert.match(address, /^zk\.default\.svc\.cluster\.local:2181$/m)
    await zk('create', '/kept', 'value')
    await patch({ update: { minReadySeconds: 1 } })
  })

  void test('restarts each member, and rebalances the clients', () =>
    unnoticed('restart', async () => {
      for (const block of [0, 1]) {
        const old = await uids()
        await terminal.follow('kubernetes/maintenance.md', 'Rolling restarts', block)
        // The first block waits by itself.
        if (block === 1) await ready()
        assert.ok(
          (await uids()).every(uid => !old.includes(uid)),
          'all pods are new',
        )
      }
      await terminal.follow('operate/rebalance.md', 'On Kubernetes')
    }))

  void test('adds observers', async t => {
    t.after(() => kubectl('delete', '-f', 'manifests/examples/observers-hpa.yaml'))
    await terminal.follow('kubernetes/observers.md', 'Use a HorizontalPodAutoscaler')
    await kubectl('scale', 'zkobservers', 'readers', '--replicas=3')
    const three = '--for=jsonpath={.status.readyReplicas}=3'
    await kubectl('wait', 'zkobservers/readers', three, '--timeout=3m')
  })

  void test('drains a node, and replaces a pod and a disk', () =>
    unnoticed('drain', async () => {
      try {
        await terminal.follow(DRAIN, 'Draining nodes')
        assert.ok((await pods(VOTERS)).every(pod => pod.spec.nodeName !== 'node-2'))
      } finally {
        await kubectl('uncordon', 'node-2')
      }
      const claim = (): Promise<string> =>
        kubectl('get', 'pvc/data-zk-1', '-o=jsonpath={.metadata.uid}')
      const old = await claim()
      await ready()
      for (const block of [0, 1]) {
        await terminal.follow(DRAIN, 'A node that is gone', block)
        await ready()
        assert.equal((await claim()) === old, block === 0)
      }
    }))

  void test('enlarges the volumes', async () => {
    await terminal.follow('kubernetes/storage.md', 'Larger volumes')
    const sizes = '-o=jsonpath={.items[*].status.capacity.storage}'
    assert.equal(await kubectl('get', 'pvc', '-l', VOTERS, sizes), '20Gi 20Gi 20Gi')
  })

  void test('takes a volume snapshot and a snapshot file', async t => {
    t.after(() => kubectl('delete', 'volumesnapshot/zk-nightly'))
    await terminal.follow(BACKUP, 'Volume snapshots')
    const isUsable = '--for=jsonpath={.status.readyToUse}=true'
    await kubectl('wait', 'volumesnapshot/zk-nightly', isUsable, '--timeout=2m')
    await terminal.follow(BACKUP, 'A snapshot file')
    assert.match(readFileSync(join(terminal.folder, 'zk.snapshot'), 'latin1'), /^ZKSN.*\/kept/s)
  })

  void test('takes a backup, which outlives the preparation of a restore', async t => {
    await apply({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'zk-archive', labels: { 'zkcluster.dev/cluster': 'zk' } },
      spec: {
        storageClassName: 'standard',
        accessModes: ['ReadWriteOnce'],
        resources: { requests: { storage: '1Gi' } },
      },
    })
    await patch({ backup: ARCHIVE })
    await awaitStatus('zk', isArchiving)
    t.after(() => kubectl('delete', 'zkbackup/before-upgrade', '--ignore-not-found'))
    assert.match(await terminal.follow(BACKUP, 'Check the backups'), /the right digests/)
    await terminal.follow(BACKUP, 'Take a full backup now')
    await terminal.follow(BACKUP, 'Restore under the same name')
    await create('zk', { backup: ARCHIVE, restore: {}, update: { minReadySeconds: 1 } })
    await ready()
    assert.match(await zk('get', '/kept'), /^value$/m)
  })

  void test('deletes the ensemble, and keeps its claims', async t => {
    t.after(removeEnsemble)
    await terminal.follow(LIFE, 'Delete')
    await awaitReadyPods(VOTERS, 0)
    const names = '-o=jsonpath={.items[*].metadata.name}'
    assert.equal(await kubectl('get', 'pvc', '-l', VOTERS, names), 'data-zk-0 data-zk-1 data-zk-2')
  })

  void test('creates the ensemble of the production checklist', async t => {
    const s3 = await startStore()
    t.after(async () => {
      await removeEnsemble()
      await kubectl('delete', 'secret/s3-keys')
      await s3.stop()
    })
    const file = 'manifests/examples/production.yaml'
    const [commands = ''] = commandBlocks('kubernetes/production.md', '3. Create the ensemble')
    const keys = Object.entries(KEYS).map(pair => pair.join('='))
    // The nodes share one small machine.
    await terminal.type(`${keys.join(' ')}
      sed 's|region: .*|endpoint: ${s3.endpoint}|; s|cpu: "1"|cpu: 100m|' ${file} > adapted.yaml
      ${commands.replace(file, 'adapted.yaml')}`)
    await awaitStatus('zk', isArchiving)
  })

  void test('gives an application its user and subtree', async t => {
    t.after(async () => {
      await kubectl('delete', 'zkuser/orders', 'zknode/orders')
      await removeEnsemble()
    })
    await terminal.follow(APPLICATIONS, 'Create a user and a subtree')
    assert.match(await terminal.follow(APPLICATIONS, 'Log in as an administrator'), /\borders\b/)
  })

  void test('installs the chart with a user', async t => {
    t.after(() =>
      terminal.type(`name=$(kubectl get zkuser -o 'jsonpath={.items[0].spec.cluster}')
        helm uninstall zk --wait
        kubectl delete pvc -l zkcluster.dev/cluster=$name --timeout=2m`),
    )
    await terminal.follow(APPLICATIONS, 'With the Helm chart')
    const users = await kubectl('wait', 'zkuser', '--all', '--for=condition=Ready', '--timeout=3m')
    assert.match(users, /-user-kafka condition met/)
  })

  void test('turns monitoring on', async t => {
    const [commands = ''] = commandBlocks('operate/monitoring.md', 'On Kubernetes')
    t.after(() => kubectl('delete', 'podmonitors,prometheusrules', '--all'))
    await terminal.type(
      commands.replace('oci://registry.example/team/', '').replace('zk-system', OPERATOR_NAMESPACE),
    )
    const namespaces = '-o=jsonpath={.items[*].metadata.namespace}'
    const found = await kubectl('get', 'podmonitors', '-A', namespaces)
    assert.equal(found, `default ${OPERATOR_NAMESPACE}`)
  })

  void test("adds the health checks to Argo CD's settings, and keeps the others", async t => {
    await kubectl('create', 'namespace', 'argocd')
    t.after(() => kubectl('delete', 'namespace', 'argocd', '--wait=false'))
    await kubectl('-n', 'argocd', 'create', 'configmap', 'argocd-cm', '--from-literal=url=kept')
    await terminal.follow('kubernetes/gitops.md', 'Argo CD')
    const data = await kubectl('-n', 'argocd', 'get', 'configmap/argocd-cm', '-o=jsonpath={.data}')
    assert.match(data, /health\.zkcluster\.dev_ZkCluster.*"url":"kept"/)
  })

  void test('begins a migration with a check that creates nothing', async t => {
    t.after(removeEnsemble)
    await terminal.follow('migrate/live.md', '1. Check')
    await awaitStatus('zk', ({ migration }) => migration?.obstacles?.[0]?.name === 'NoAnswer')
    assert.deepEqual(await pods(MEMBERS), [])
  })
})
