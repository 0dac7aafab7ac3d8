/**
 * The NetworkPolicy of a cluster, enforced: which connections are refused and which are allowed.
 *
 * Add-ons: netpol.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { poll } from '../../interop/harness/wait.ts'
import { apply, awaitSettled, command, IMAGES, kubectl, pods } from '../harness/kube.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  READY_MS,
  startLoad,
  stopLoad,
} from '../harness/scenario-setup.ts'

const CLUSTER = 'closed'
const LABELLED = 'labelled'
const UNLABELLED = 'strangers'
const LABEL = { 'zkcluster.dev/client': CLUSTER }
const MEMBERS: string = `zkcluster.dev/cluster=${CLUSTER}`
const RESTARTED = 'kubectl.kubernetes.io/restartedAt'
const PODS_MS = 60_000
const CHANGE_MS = 240_000

/** Prints `open`, `refused`, or `dropped` if there is no answer. */
const CONNECT: string = [
  'const [host, port] = process.argv.slice(1)',
  'const socket = net.connect(Number(port), host, () => say("open"))',
  'const say = word => { console.log(word); process.exit() }',
  'socket.setTimeout(2000, () => say("dropped"))',
  'socket.on("error", error => say(error.code === "ECONNREFUSED" ? "refused" : error.code))',
].join(';')

/** Creates an idle pod in which probes run. */
async function createProbe(
  name: string,
  namespace: string,
  labels: Readonly<Record<string, string>>,
): Promise<void> {
  const script = 'process.on("SIGTERM", () => process.exit()); setInterval(() => {}, 1e6)'
  await apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace, labels },
    spec: {
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 1,
      containers: [
        {
          name: 'probe',
          image: IMAGES.load,
          imagePullPolicy: 'IfNotPresent',
          command: ['node', '-e', script],
        },
      ],
    },
  })
  const ready = ['wait', '--for=condition=Ready', `--timeout=${PODS_MS / 1000}s`]
  await kubectl(...ready, '-n', namespace, `pod/${name}`)
}

async function reach(name: string, namespace: string, host: string, port: number): Promise<string> {
  const inPod = ['exec', name, '-n', namespace, '--', 'node', '-e', CONNECT]
  return (await kubectl(...inPod, host, String(port))).trim()
}

const SERVICE = `${CLUSTER}.default.svc`
const MEMBER = `${CLUSTER}-0.${CLUSTER}-headless.default.svc`

void describe('a network policy', () => {
  before(async () => {
    await installOperator()
    for (const name of [LABELLED, UNLABELLED]) await kubectl('create', 'namespace', name)
    const labelled = {
      namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': LABELLED } },
    }
    const networkPolicy = { clients: 'Labelled', clientsFrom: [labelled] }
    const storage = { whenDeleted: 'Delete' }
    await createEnsemble({ voters: 3, networkPolicy, storage }, CLUSTER)
    await awaitSettled(CLUSTER, 3, READY_MS)
    await createProbe('plain', 'default', {})
    await createProbe('labelled', 'default', LABEL)
    await createProbe('labelled', UNLABELLED, LABEL)
    await createProbe('plain', UNLABELLED, {})
    await createProbe('plain', LABELLED, {})
  })

  after(async () => {
    await kubectl('delete', 'pod', 'plain', 'labelled', '--wait=false')
    await kubectl('delete', 'namespace', LABELLED, UNLABELLED, '--wait=false')
    await kubectl('delete', 'zk', CLUSTER, '--timeout=120s')
  })

  void test('a client without the label is refused, in any namespace', async () => {
    assert.equal(await reach('plain', 'default', SERVICE, 2181), 'dropped')
    assert.equal(await reach('plain', UNLABELLED, SERVICE, 2181), 'dropped')
    assert.equal(await reach('plain', UNLABELLED, MEMBER, 2181), 'dropped')
  })

  void test('labelled clients, and those of an admitted namespace, are served', async () => {
    assert.equal(await reach('labelled', 'default', SERVICE, 2181), 'open')
    assert.equal(await reach('plain', LABELLED, SERVICE, 2181), 'open')
  })

  void test('the label counts in another namespace only once that is named', async () => {
    assert.equal(await reach('labelled', UNLABELLED, SERVICE, 2181), 'dropped')
    const spec = { networkPolicy: { clientNamespaces: [UNLABELLED] } }
    await kubectl('patch', 'zk', CLUSTER, '--type=merge', '-p', JSON.stringify({ spec }))
    await awaitSettled(CLUSTER, 3, READY_MS)
    assert.equal(await reach('labelled', UNLABELLED, SERVICE, 2181), 'open')
    assert.equal(await reach('labelled', UNLABELLED, MEMBER, 2181), 'open')
  })

  void test('only members reach their ports, and every pod reads metrics', async () => {
    for (const port of [2888, 3888, 8080]) {
      assert.equal(await reach('labelled', 'default', MEMBER, port), 'dropped', `port ${port}`)
    }
    assert.equal(await reach('plain', UNLABELLED, MEMBER, 7000), 'open')
  })

  void test('zk status says how to admit the API server, and then asks the members', async () => {
    const status = async (): Promise<string> =>
      command(process.execPath, 'dist/cli/zk.js', 'status', '--cluster', CLUSTER)
    assert.match(await status(), /out of date: .*spec\.networkPolicy\.adminFrom$/m)
    const addresses = 'jsonpath={.endpoints[*].addresses[*]}'
    const adminFrom = (await kubectl('get', 'endpointslice', 'kubernetes', '-o', addresses))
      .split(' ')
      .map(address => ({ ipBlock: { cidr: `${address}/32` } }))
    const change = JSON.stringify({ spec: { networkPolicy: { adminFrom } } })
    await kubectl('patch', 'zk', CLUSTER, '--type=merge', '-p', change)
    const isAsked = async (): Promise<true | undefined> =>
      (await status()).includes('out of date') ? undefined : true
    await poll('the members answer', isAsked, PODS_MS)
  })

  void test('members and the operator are admitted: clients do not notice a restart', async () => {
    await startLoad('policy', { cluster: CLUSTER, labels: LABEL })
    // After this restart all connections are new: between members, from clients, and from the
    // operator.
    const old = new Set((await pods(MEMBERS)).map(pod => pod.metadata.uid))
    await kubectl('annotate', 'zk', CLUSTER, `${RESTARTED}=${Date.now()}`, '--overwrite')
    await poll(
      'all members are new',
      async () =>
        (await pods(MEMBERS)).every(pod => !old.has(pod.metadata.uid)) ? true : undefined,
      CHANGE_MS,
      500,
    )
    await awaitSettled(CLUSTER, 3, CHANGE_MS)
    assertUnnoticed(await stopLoad('policy'))
  })

  // No process listens on the port, so a connection that passes the policy is refused.
  void test('with a mesh, its tunnel is open to the same clients', async () => {
    const tunnel = (probe: string): Promise<string> => reach(probe, UNLABELLED, MEMBER, 15008)
    assert.equal(await tunnel('labelled'), 'dropped')
    const patch = JSON.stringify({ spec: { networkPolicy: { mesh: 'IstioAmbient' } } })
    await kubectl('patch', 'zk', CLUSTER, '--type', 'merge', '-p', patch)
    const isOpen = async (): Promise<true | undefined> =>
      (await tunnel('labelled')) === 'refused' ? true : undefined
    await poll('the tunnel is open', isOpen, PODS_MS, 500)
    assert.equal(await tunnel('plain'), 'dropped')
    assert.equal(await reach('labelled', 'default', MEMBER, 8080), 'dropped')
  })

  void test('a disabled policy admits all pods', async () => {
    const patch = JSON.stringify({ spec: { networkPolicy: { enabled: false } } })
    await kubectl('patch', 'zk', CLUSTER, '--type', 'merge', '-p', patch)
    await poll(
      'a plain client is served',
      async () => ((await reach('plain', UNLABELLED, SERVICE, 2181)) === 'open' ? true : undefined),
      PODS_MS,
      500,
    )
  })
})
