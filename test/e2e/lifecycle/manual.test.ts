/**
 * One ensemble goes through the commands of docs/kubernetes, as they are typed, while clients
 * write. Commands that take long run in the scenarios of their own topics.
 *
 * Add-ons: crds, csi, kerberos, netpol, nodes.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { KEYS, type S3Server } from '../../interop/backups/s3-server.ts'
import { until } from '../../interop/harness/wait.ts'
import { clustersIn, has, isArchiving, startStore } from '../harness/backups.ts'
import { issueCertificates } from '../harness/cert-manager.ts'
import { apply, awaitSettled, isReady, kubectl, pods } from '../harness/kube.ts'
import { STEP_MS, zkIn } from '../harness/members.ts'
import {
  assertUnnoticed,
  installOperator,
  OPERATOR_NAMESPACE,
  underLoad,
} from '../harness/scenario-setup.ts'
import { Terminal } from '../harness/terminal.ts'

const LIFE = 'kubernetes/scale.md'
const BACKUP = 'kubernetes/backup-restore.md'
const DRAIN = 'kubernetes/maintenance.md'
const APPLICATIONS = 'kubernetes/authentication.md'
const TLS = 'kubernetes/tls.md'
const SLOW = 'troubleshooting/slow-requests.md'
const DASHBOARD = 'operate/dashboard.md'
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

/** Runs `zk` in a member's pod, with the super user's login. */
function asAdministrator(words: string): Promise<string> {
  const [command] = commandBlocks(APPLICATIONS, 'Log in as an administrator')
  return terminal.type(command?.replace('zk ls /', `zk ${words}`))
}

/** Deletes a znode, and expects that the commands for /app bring it back. */
async function undoDeletion(path: string, commands: string): Promise<void> {
  await awaitStatus('zk', isArchiving)
  await asAdministrator(`create ${path} saved sasl:orders:cdrwa`)
  await asAdministrator(`delete ${path}`)
  await terminal.type(commands.replace('undo /app', `undo ${path}`).replace(' -it ', ' '))
  await asAdministrator(`sync ${path}`)
  assert.match(await asAdministrator(`get ${path}`), /^saved$/m)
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

  void test('writes a report in a pod', async () => {
    const printed = await terminal.type('kubectl exec zk-0 -- zk report')
    const copy = /kubectl cp \S+ (\S+)/.exec(printed)
    assert.ok(copy !== null, printed)
    await terminal.type(copy[0])
    await terminal.follow('troubleshooting/stuck-member.md', '1. Save the evidence', 1)
    for (const file of [copy[1], 'report.tar.gz']) {
      assert.match(await terminal.type(`tar -tzf ${file}`), /members\/3\/settings\.json/)
    }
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
    assert.equal(await kubectl('get', 'pvc', '-l', VOTERS, sizes), '30Gi 30Gi 30Gi')
  })

  void test('takes a volume snapshot and a snapshot file', async t => {
    t.after(() => kubectl('delete', 'volumesnapshot/zk-nightly'))
    await terminal.follow(BACKUP, 'Volume snapshots')
    const isUsable = '--for=jsonpath={.status.readyToUse}=true'
    await kubectl('wait', 'volumesnapshot/zk-nightly', isUsable, '--timeout=2m')
    await terminal.follow(BACKUP, 'A snapshot file')
    assert.match(readFileSync(join(terminal.folder, 'zk.snapshot'), 'latin1'), /^ZKSN.*\/kept/s)
  })

  void test('copies the data of a running server, as before a migration', async () => {
    const blocks = [
      commandBlocks('migrate/live.md', 'Before you begin')[0],
      commandBlocks('migrate/volumes.md', 'Before you begin')[0],
      commandBlocks('migrate/image.md', '2. Check your setup')[0],
    ]
    for (const block of blocks) {
      await terminal.type(
        block?.replace(/\S*zookeeper-0/, 'zk-0').replace('/bitnami/zookeeper', ''),
      )
      const restored = await terminal.type(`zk restore backup rehearsal
        zk snapshot --export --path /kept rehearsal/version-2
        rm -r backup rehearsal`)
      assert.match(restored, /"value"/)
    }
  })

  void test('accepts the patch for Kerberos in a dry run', async () => {
    const command = commandBlocks(APPLICATIONS, 'Kerberos')[1]
    const dry = command?.replace('--type', '--dry-run=server -o yaml --type')
    assert.match(await terminal.type(dry), /secretName: zk-keytab/)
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

  void describe('the ensemble of the production checklist', () => {
    const [, inArchiver = ''] = commandBlocks('operate/undo.md', 'Connect')
    const [logIn] = inArchiver.split('\n')
    const secrets = ['s3-keys', 'zk-dashboard']
    const [createCertificates = ''] = commandBlocks(TLS, 'Create the certificates')
    const certificates = /-f (\S+)/.exec(createCertificates)?.[1] ?? ''
    let s3: S3Server

    before(async () => {
      s3 = await startStore()
    })

    after(async () => {
      await kubectl('delete', 'zkusers,zknodes', 'orders', 'kafka-zk', '--ignore-not-found')
      await removeEnsemble()
      await kubectl('delete', 'secret', ...secrets, '--ignore-not-found')
      await s3.stop()
    })

    void test('is created', async () => {
      const file = 'manifests/examples/production.yaml'
      const [commands = ''] = commandBlocks('kubernetes/production.md', '3. Create the ensemble')
      const keys = Object.entries(KEYS).map(pair => pair.join('='))
      // The nodes share one small machine.
      await terminal.type(`${keys.join(' ')}
        sed 's|region: .*|endpoint: ${s3.endpoint}|; s|cpu: "1"|cpu: 100m|' ${file} > adapted.yaml
        ${commands.replace(file, 'adapted.yaml')}`)
      await awaitStatus('zk', isArchiving)
      await patch({ update: { minReadySeconds: 1 } })
    })

    void test('shows its load, and the pod with an address', async () => {
      const address = await kubectl('get', 'pod/zk-1', '-o=jsonpath={.status.podIP}')
      const [commands = ''] = commandBlocks(SLOW, 'Top')
      const once = commands.replace('-it zk-0 -- zk top', 'zk-0 -- zk top --once')
      const said = await terminal.type(once.replace('10.0.4.9', address))
      assert.match(said, /\bleader\b.*^default +zk-1 /ms)
    })

    void test('gets session limits, users and subtrees', async () => {
      // These changes share a rolling restart.
      const [createLogin, enableDashboard] = commandBlocks(DASHBOARD, 'On Kubernetes')
      await terminal.type(`${createLogin}${enableDashboard?.split('\n')[0]}`)
      await terminal.follow(SLOW, 'Limits')
      await terminal.follow(APPLICATIONS, '1. Enable logins')
      await awaitStatus('zk', status => has(status, 'ConfigurationApplied', 'Applied'))
      await terminal.follow(APPLICATIONS, '2. Create a user and a subtree')
      const identity = await terminal.follow(APPLICATIONS, '3. Configure the application')
      assert.match(identity, /^sasl: orders$/m)
      await kubectl('apply', '-f', 'manifests/examples/kafka.yaml')
      await terminal.follow(APPLICATIONS, '4. Require a login')
      await terminal.follow(APPLICATIONS, 'Keep applications apart')
      await kubectl(
        'wait',
        '--for=condition=Ready',
        'zkuser/orders',
        'zknode/kafka-zk',
        '--timeout=3m',
      )
      assert.match(await terminal.follow(APPLICATIONS, 'Log in as an administrator'), /\borders\b/)
      assert.match(await asAdministrator('getAcl /kafka'), /'sasl,'kafka$/m)
    })

    void test('rotates a password, and accepts both the old and the new one', async () => {
      const [whoami = ''] = commandBlocks(APPLICATIONS, '3. Configure the application')
      const [readLogin = '', useLogin] = whoami.split('|\n')
      const old = await terminal.type(`${readLogin} | tee old.conf`)
      await terminal.follow(APPLICATIONS, 'Rotate a password')
      assert.match(await terminal.type(whoami), /^sasl: orders$/m)
      assert.notEqual(await terminal.type(readLogin), old)
      assert.match(await terminal.type(`cat old.conf | ${useLogin}`), /^sasl: orders$/m)
    })

    void test('shows the dashboard', async () => {
      const [password, forward] = commandBlocks(DASHBOARD, 'On Kubernetes')[2]?.split('\n') ?? []
      const page = await terminal.type(`${forward} &
        curl -f --retry 5 --retry-connrefused -u "ops:$(${password})" localhost:8090/dashboard/`)
      assert.match(page, /<title>/)
    })

    void test('admits zk only with the login of the super user', async () => {
      await assert.rejects(terminal.type('kubectl exec zk-0 -- zk create /solr'), /ZK_AUTH/)
      assert.match(await asAdministrator('create /solr'), /Created \/solr/)
      const report = await terminal.follow('kubernetes/production.md', '4. Before you go live')
      assert.doesNotMatch(report, /may not read/)
      await undoDeletion('/app', inArchiver)
    })

    void test('reverts a bad write', async () => {
      await asAdministrator('create -p /reverted/config good')
      await asAdministrator('set /reverted/config bad')
      const zxid = /mZxid = (\w+)/.exec(await asAdministrator('stat /reverted/config'))?.[1] ?? ''
      const exec = inArchiver.split('\n')[1]?.replace('-it', '-i').replace('undo /app', '') ?? ''
      const [commands = ''] = commandBlocks('operate/undo.md', 'Revert a bad write')
      const adapted = commands
        .replaceAll('/tmp/', './')
        .replaceAll('/app/', '/reverted/')
        .replace(/0x\w+/, zxid)
      await terminal.type(`exec < /dev/null\n${logIn}\n${adapted.replaceAll('zk ', exec)}`)
      await asAdministrator('sync /reverted')
      assert.match(await asAdministrator('get /reverted/config'), /^good$/m)
    })

    void test('serves a client with a certificate', async () => {
      secrets.push(...(await issueCertificates(certificates)))
      const connect = commandBlocks(TLS, 'Clients')[1]?.replaceAll(
        'secret orders ',
        'secret orders-tls ',
      )
      await terminal.follow(TLS, 'Use your own CA for clients')
      assert.match(await terminal.type(`${logIn}\n${connect}`), /x509: CN=orders/)
    })

    void test('undoes a deletion while it requires TLS', async () => {
      await terminal.follow(TLS, 'Clients', 2)
      await ready()
      await kubectl('rollout', 'status', 'deploy/zk-archiver', '--timeout=3m')
      await undoDeletion('/other', inArchiver)
      assert.equal((await asAdministrator('status')).match(/\bfollower\b/g)?.length, 2)
    })

    void test('logs the renewal of its certificate', async () => {
      await issueCertificates(certificates)
      const isRenewed = async (): Promise<boolean> => {
        const lines = await terminal.follow(TLS, 'Renewal').catch(() => '')
        return new Set(lines.match(/pod\/zk-\d/g)).size === 3
      }
      await until('all members have renewed their certificates', isRenewed, CHANGE_MS, 5000)
    })

    void test('keeps its own settings through all patches', async () => {
      await terminal.follow('kubernetes/connect.md', 'Restrict who can connect')
      await terminal.follow('kubernetes/connect.md', 'Outside Kubernetes')
      await terminal.follow('kubernetes/observers.md', 'Add observers on demand')
      await awaitSettled('zk', 3, CHANGE_MS)
      assert.match(await kubectl('get', 'service/zk', 'zkobservers/zk'), /LoadBalancer.*Pinned/s)
      assert.match(await kubectl('get', 'networkpolicy/zk', '-o=yaml'), /analytics/)
      const fields = ['backup.destination.url', 'resources.limits.memory', 'networkPolicy.clients']
      const path = `-o=jsonpath=${fields.map(field => `{.spec.${field}}`).join(' ')}`
      assert.equal(await kubectl('get', 'zk/zk', path), 's3://backups/apps/zk 2Gi Labelled')
    })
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
    const selected = ['-A', '-l', 'release=kube-prometheus-stack', namespaces]
    assert.equal(await kubectl('get', 'prometheusrules', ...selected), 'default')
    const found = await kubectl('get', 'podmonitors', ...selected)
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

  // Later scenarios need the operator and its CRDs.
  void test('uninstalls the operator in a dry run', async () => {
    const [release, , rest] = commandBlocks('kubernetes/install.md', 'Uninstall')
    const said = await terminal.type(
      `${release}${rest}`
        .replaceAll('zk-system', OPERATOR_NAMESPACE)
        .replace('uninstall', 'uninstall --dry-run')
        .replaceAll('delete', 'delete --dry-run=server'),
    )
    assert.equal(said.match(/\.zkcluster\.dev" deleted/g)?.length, 5)
  })
})
