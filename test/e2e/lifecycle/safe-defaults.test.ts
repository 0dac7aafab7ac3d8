/**
 * What the smallest ZkCluster does without being asked, and client TLS in one line.
 *
 * Add-ons: nodes.
 */
import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { connect } from '../../../client/io/connect.ts'
import { API_VERSION } from '../../../lib/kubernetes/zk-cluster.ts'
import { until } from '../../interop/harness/wait.ts'
import { apachePeer } from '../../interop/peers/apache.ts'
import { apply, awaitSettled, command, IMAGES, kubectl, type Pod, read } from '../harness/kube.ts'
import { awaitCondition, removeEnsemble, STEP_MS, valuesOf, zkIn } from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  leader,
  member,
  members,
  NAME,
  patch,
  READY_MS,
  ready,
  startLoad,
  stopLoad,
} from '../harness/scenario-setup.ts'

/** No NetworkPolicy protects the members, as on a cluster whose network plug-in ignores them. */
const UNPROTECTED = { networkPolicy: { enabled: false } }
const PLAINTEXT = 'plaintext'
const SERVICE = `${NAME}.default.svc.cluster.local`

async function nodesOfVoters(): Promise<readonly string[]> {
  return [...new Set((await members()).flatMap(pod => pod.spec.nodeName ?? []))]
}

/** Starts a pod that tries to join an ensemble as an observer, and returns its address. */
async function startStranger(name: string, cluster: string, voters: number): Promise<string> {
  const servers = Array.from(
    { length: voters },
    (_, i) => `server.${i + 1}=${cluster}-${i}.${cluster}-headless:2888:3888;2181`,
  )
  const variables = {
    ZOO_MY_ID: '99',
    ZOO_SERVERS: [...servers, 'server.99=0.0.0.0:2888:3888:observer;2181'].join(' '),
    ZOO_CFG_EXTRA: 'peerType=observer standaloneEnabled=false',
  }
  const env = Object.entries(variables).map(([key, value]) => ({ name: key, value }))
  await apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'default', labels: { app: 'stranger' } },
    spec: {
      terminationGracePeriodSeconds: 1,
      containers: [{ name: 'zookeeper', image: IMAGES.node, imagePullPolicy: 'IfNotPresent', env }],
    },
  })
  await kubectl('wait', '--for=condition=Ready', `pod/${name}`, '--timeout=1m')
  return (await read<Pod>('pod', name)).status.podIP ?? ''
}

async function readSecretZnode(address: string, connectTimeoutMs: number): Promise<string> {
  await using zk = await connect(`${address}:2181`, { connectTimeoutMs })
  return (await zk.getData('/secret')).text
}

async function filesOf(secret: string): Promise<Readonly<Record<string, string>>> {
  const { data } = await read<{ data: Record<string, string> }>('secret', secret)
  return Object.fromEntries(Object.entries(data).map(([name, text]) => [name, atob(text)]))
}

/** Runs Apache's command line with the present files of a ZkUser's Secret, as the guide says. */
async function javaAs(user: string, ...words: readonly string[]): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'zk-user-'))
  const hosts = `${(await member(0)).status.podIP} ${SERVICE}\n127.0.0.1 localhost\n`
  for (const [name, text] of Object.entries({ ...(await filesOf(user)), hosts })) {
    writeFileSync(join(folder, name), text)
  }
  const flags = Object.entries({
    'jdk.net.hosts.file': join(folder, 'hosts'),
    'zookeeper.client.secure': 'true',
    'zookeeper.clientCnxnSocket': 'org.apache.zookeeper.ClientCnxnSocketNetty',
    'zookeeper.ssl.keyStore.location': join(folder, 'tls-combined.pem'),
    'zookeeper.ssl.trustStore.location': join(folder, 'ca.crt'),
    'zookeeper.ssl.trustStore.type': 'PEM',
  }).map(([key, value]) => `-D${key}=${value}`)
  const jvm = ['-Xmx128m', '-XX:TieredStopAtLevel=1', '-cp', (await apachePeer()).classPath]
  const main = ['org.apache.zookeeper.ZooKeeperMain', '-waitforconnection']
  try {
    await command('java', ...jvm, ...flags, ...main, '-server', `${SERVICE}:2281`, ...words)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

void describe('the safe defaults', () => {
  before(async () => {
    await installOperator()
    await createEnsemble({ voters: 3, ...UNPROTECTED })
    await ready(3)
  })

  after(async () => {
    await kubectl('delete', 'zkuser,zknode', 'orders', '--ignore-not-found')
    await removeEnsemble()
  })

  void test("a stranger's pod is refused, although it can join a plaintext ensemble", async t => {
    t.after(async () => {
      await kubectl('delete', 'pods', '-l', 'app=stranger')
      await kubectl('delete', 'zk', PLAINTEXT)
    })
    const off = { tls: { members: { enabled: false } }, storage: { ephemeral: true } }
    await createEnsemble({ voters: 1, ...UNPROTECTED, ...off }, PLAINTEXT)
    await awaitSettled(PLAINTEXT, 1, READY_MS)
    for (const name of [PLAINTEXT, NAME])
      await zkIn('default', `${name}-0`, 'create', '/secret', name)
    const stranger = await startStranger('refused', NAME, 3)
    const intruder = await startStranger('admitted', PLAINTEXT, 1)
    assert.equal(await readSecretZnode(intruder, STEP_MS), PLAINTEXT)
    for (const { metadata } of await members()) {
      const hasRefused = async (): Promise<boolean> =>
        (await kubectl('logs', metadata.name))
          .split('\n')
          .some(line => line.includes(stranger) && line.includes('it does not speak TLS'))
      await until(`${metadata.name} refuses the stranger`, hasRefused, STEP_MS, 1000)
    }
    await assert.rejects(readSecretZnode(stranger, 5000), { code: 'connectionLoss' })
  })

  void test('zk report needs no login in a pod, although a znode is protected', async () => {
    await zkIn('default', `${NAME}-0`, 'create', '/protected', 'x', 'digest:ann:hash:cdrwa')
    const pack = `kubectl exec ${NAME}-0 -c zookeeper -- node /app/bin/zk report --output -`
    const names = await command('bash', '-o', 'pipefail', '-c', `${pack} | tar -tz`)
    for (const file of ['1/log.jsonl', '1/settings.json', '2/metrics.json', '3/metrics.json']) {
      assert.ok(names.includes(`/members/${file}`), file)
    }
  })

  void test("after all nodes were drained in turn, writes survive the leader's node", async () => {
    for (const node of await nodesOfVoters()) {
      await kubectl('drain', node, '--ignore-daemonsets', '--delete-emptydir-data', '--timeout=5m')
      await ready(3)
      await kubectl('uncordon', node)
    }
    assert.equal((await nodesOfVoters()).length, 2, 'the drains have put two voters together')
    const areApart = async (): Promise<boolean> => (await nodesOfVoters()).length === 3
    await until('each voter has its own node', areApart, 3 * STEP_MS, 2000)
    await ready(3)
    await awaitCondition('FaultTolerant', 'True', /survives the loss of 1/)

    const doomed = (await read<Pod>('pod', await leader())).spec.nodeName ?? ''
    const other = (await nodesOfVoters()).find(node => node !== doomed) ?? ''
    await startLoad('survivors', { node: other })
    await command('test/e2e/cluster/node.sh', 'crash', doomed.replace('node-', ''))
    try {
      // This needs an operator, whichever of its pods was on that node.
      await awaitCondition('FaultTolerant', 'False', /2 of 3 voters are synced/, 3 * STEP_MS)
      const report = await stopLoad('survivors')
      assert.deepEqual(report.errors, [])
      assert.ok((await valuesOf('survivors', NAME)) >= report.writes, 'no write is lost')
    } finally {
      await command('test/e2e/cluster/node.sh', 'start', doomed.replace('node-', ''))
    }
    await ready(3)
  })

  void test("a Java client logs in with its ZkUser's certificate, also after a renewal", async () => {
    await patch({ tls: { clients: { lifetimeSeconds: 120 } }, auth: {} })
    await ready(3)
    const metadata = { name: 'orders', namespace: 'default' }
    const acl = [{ user: 'orders', permissions: 'cdrwa' }]
    const kinds = { ZkUser: { certificate: true }, ZkNode: { path: '/orders', acl } }
    for (const [kind, spec] of Object.entries(kinds)) {
      await apply({ apiVersion: API_VERSION, kind, metadata, spec: { cluster: NAME, ...spec } })
      await kubectl('wait', '--for=condition=Ready', `${kind}/orders`, '--timeout=4m')
    }
    await javaAs('orders', 'create', '/orders/before')
    await assert.rejects(zkIn('default', `${NAME}-0`, 'create', '/orders/anonymous'))

    const first = await Promise.all(['orders', `${NAME}-managed-client-tls`].map(filesOf))
    const ends = first.map(files => new X509Certificate(files['tls.crt'] ?? '').validToDate)
    const haveExpired = (): boolean => ends.every(end => end < new Date())
    await until('the certificates of both sides have expired', haveExpired, 3 * STEP_MS, 1000)
    await javaAs('orders', 'create', '/orders/before/after')
  })

  void test('deleting the ZkUser locks its client out', async () => {
    const files = await filesOf('orders')
    const [ca, key, cert] = [files['ca.crt'], files['tls.key'], files['tls.crt']]
    const tls = { servername: SERVICE, ca, key, cert }
    await using zk = await connect(`${(await member(0)).status.podIP}:2281`, { tls })
    assert.deepEqual((await zk.getChildren('/orders/before')).children, ['after'])
    await kubectl('delete', 'zkuser', 'orders')
    await until('the client is locked out', () => zk.state !== 'connected', STEP_MS)
  })
})
