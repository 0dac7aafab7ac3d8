/**
 * One ensemble with all features enabled together: required logins, a tenant, client TLS, managed
 * TLS and passwords between members, pinned and dynamic observers, backups, the dashboard and the
 * NetworkPolicy. It follows the routine tasks of the guides while clients write, and checks their
 * effect on each member. The tests build on each other.
 *
 * Add-ons: netpol.
 */
import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { after, afterEach, before, describe, test } from 'node:test'
import { connect as connectTls } from 'node:tls'
import type { ConnectOptions } from '../../../client/io/connect.ts'
import type { ZkClient } from '../../../client/io/index.ts'
import { Authority } from '../../../tools/test-helpers/certificates.ts'
import { until } from '../../interop/harness/wait.ts'
import { API, clustersIn, has, isArchiving } from '../harness/backups.ts'
import { apply, kubectl, pods, read } from '../harness/kube.ts'
import {
  assertUnnoticed,
  installOperator,
  OPERATOR_NAMESPACE,
  READY_MS,
  startLoad,
  stopLoad,
} from '../harness/scenario-setup.ts'
import { Terminal } from '../harness/terminal.ts'
import {
  accepts,
  allMembers,
  connectTo,
  containerIds,
  MEMBERS,
  type Member,
  onEachMember,
  SERVICE,
  untilEachMember,
} from './each-member.ts'

const LOGINS = 'kubernetes/authentication.md'
const TENANT = 'payments'
const TENANT_PATH = `/tenants/${TENANT}`
const LOAD = 'everything'
/** Marks what the scenario creates, for its removal. */
const labels = { scenario: 'everything' }

const { awaitStatus } = clustersIn('default')
const terminal = new Terminal()
const authority = new Authority('clients')
const own = authority.issue({ name: 'application' })
const tls = { key: own.key, cert: own.certificate, ca: authority.certificate, servername: SERVICE }

function create(kind: string, name: string, spec: object, namespace = 'default'): Promise<void> {
  return apply({ apiVersion: API, kind, metadata: { name, namespace, labels }, spec })
}

function createUser(name: string, path: string, namespace = 'default'): Promise<unknown> {
  const of = { cluster: 'zk', clusterNamespace: 'default' }
  return Promise.all([
    create('ZkUser', name, of, namespace),
    create('ZkNode', name, { ...of, path, acl: [{ user: name }] }, namespace),
  ])
}

function store(name: string, stringData: object): Promise<void> {
  const metadata = { name, namespace: 'default', labels }
  return apply({ apiVersion: 'v1', kind: 'Secret', metadata, stringData })
}

/** Returns the fingerprint of the new certificate. */
async function issueServerCertificate(): Promise<string> {
  const { key, certificate } = authority.issue({ name: 'zk', hosts: [SERVICE] })
  await store('zk-server', { 'tls.key': key, 'tls.crt': certificate, 'ca.crt': tls.ca })
  return new X509Certificate(certificate).fingerprint256
}

async function patch(object: string, spec: object): Promise<void> {
  await kubectl('patch', object, '--type=merge', '-p', JSON.stringify({ spec }))
}

async function awaitReady(...objects: readonly string[]): Promise<void> {
  await kubectl('wait', '--for=condition=Ready', '--timeout=300s', ...objects)
}

async function secretOf(name: string, namespace = 'default'): Promise<(key: string) => string> {
  const { data } = await read<{ data: Record<string, string> }>('-n', namespace, 'secret', name)
  return key => atob(data[key] ?? '')
}

async function loginOf(name: string, namespace = 'default'): Promise<ConnectOptions> {
  const value = await secretOf(name, namespace)
  return { tls, sasl: { user: value('username'), password: value('password') } }
}

async function superUser(): Promise<ConnectOptions> {
  return { tls, auth: [{ scheme: 'digest', auth: (await secretOf('zk-operator'))('digest') }] }
}

function assertAccepted(login: ConnectOptions, isAccepted = true): Promise<void> {
  return onEachMember(async member => assert.equal(await accepts(member, login), isAccepted))
}

/** Each member takes a write, and all members then serve all these writes. */
async function assertWritable(login: ConnectOptions, parent: string): Promise<void> {
  const paths: string[] = []
  await onEachMember(async member => {
    await using zk = await connectTo(member, login)
    const path = `${parent}/${member.name}-${Date.now()}`
    await zk.create(path)
    paths.push(path)
  })
  await onEachMember(async member => {
    await using zk = await connectTo(member, login)
    await zk.sync(parent)
    for (const path of paths) await zk.getData(path)
  })
}

/** Deletes a ZkUser that has a session on every member. */
async function assertRevoked(name: string, namespace = 'default'): Promise<void> {
  const login = await loginOf(name, namespace)
  const sessions = new Map<string, ZkClient>()
  try {
    await onEachMember(async member => sessions.set(member.name, await connectTo(member, login)))
    await kubectl('-n', namespace, 'delete', 'zkuser', name)
    await untilEachMember(
      `the deleted user is refused`,
      async each => !(await accepts(each, login)),
    )
    await untilEachMember('its session is closed', async each => sessions.get(each.name)!.isOver)
  } finally {
    for (const zk of sessions.values()) await zk.close()
  }
  await awaitStatus('zk', status => has(status, 'LoginsApplied', 'Applied'))
}

/** The NetworkPolicy keeps this machine from the AdminServer, so the pod asks its own member. */
async function askInPod(pod: string, script: string): Promise<string> {
  return (await kubectl('exec', pod, '--', 'node', '-e', script)).trim()
}

async function presentedCertificate({ address }: Member): Promise<string> {
  const socket = connectTls({ ...tls, host: address, port: 2281 })
  await once(socket, 'secureConnect')
  const { fingerprint256 } = socket.getPeerCertificate()
  socket.destroy()
  return fingerprint256
}

async function opensDashboard({ address }: Member, password: string): Promise<boolean> {
  const headers = { authorization: `Basic ${btoa(`ops:${password}`)}` }
  return (await fetch(`http://${address}:8090/dashboard/`, { headers })).ok
}

async function createEnsemble(): Promise<void> {
  const addresses = 'jsonpath={.endpoints[0].addresses[0]}'
  const thisMachine = await kubectl('get', 'endpointslice', 'kubernetes', '-o', addresses)
  await apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name: 'zk-archive', namespace: 'default', labels },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
  })
  await create('ZkObservers', 'listed', { cluster: 'zk', replicas: 1, membership: 'Dynamic' })
  await create('ZkCluster', 'zk', {
    auth: { required: true, closeRoot: true, members: { password: { secretName: 'zk-members' } } },
    tenants: [{ namespace: TENANT, confined: true, quota: { znodes: 1000 } }],
    tls: { clients: { secretName: 'zk-server', plaintext: false }, members: {} },
    observers: { replicas: 1 },
    backup: { destination: { claimName: 'zk-archive' }, intervalSeconds: 1 },
    dashboard: { secretName: 'zk-page' },
    networkPolicy: {
      clients: 'Labelled',
      clientsFrom: [{ ipBlock: { cidr: `${thisMachine}/32` } }],
    },
    storage: { whenDeleted: 'Delete' },
    update: { minReadySeconds: 1 },
  })
}

async function removeAll(): Promise<void> {
  const now = ['--ignore-not-found', '--timeout=120s']
  await kubectl('delete', 'pod', LOAD, '--now', ...now)
  await kubectl('delete', 'zkuser/orders', 'zknode/orders', 'zkbackup/before-upgrade', ...now)
  await kubectl(
    'delete',
    'zk,zkobservers,zkusers,zknodes,secrets,pvc',
    '-l',
    `scenario=${labels.scenario}`,
    ...now,
  )
  await kubectl('delete', 'namespace', TENANT, ...now)
  await until('all pods are gone', async () => (await pods(MEMBERS)).length === 0, READY_MS, 500)
}

async function printState(): Promise<void> {
  for (const args of [
    ['get', 'zk,zkobservers,zkusers,zknodes,zkbackups,pods', '-A'],
    ['logs', '-n', OPERATOR_NAMESPACE, 'deploy/zk-operator', '--tail=20'],
    ['logs', '-l', MEMBERS, '--tail=10', '--prefix'],
    ['logs', 'deploy/zk-archiver', '--tail=10'],
  ]) {
    process.stdout.write(await kubectl(...args).catch(String))
  }
}

void describe('all features together', () => {
  let firstContainers = ''

  before(async () => {
    await installOperator()
    await apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: TENANT } })
    await issueServerCertificate()
    await store('zk-members', { password: 'first' })
    await store('zk-page', { username: 'ops', password: 'first' })
    // These users exist before the members start, so that no reload is needed to accept them.
    await createUser('load', '/load')
    await createUser('shop', `${TENANT_PATH}/shop`, TENANT)
    await createEnsemble()
    await awaitReady('zk/zk')
    await awaitReady('zkobservers/zk', 'zkobservers/listed', 'zkuser/load', 'zknode/load')
    await awaitReady('-n', TENANT, 'zkuser/shop', 'zknode/shop')
    firstContainers = await containerIds()
    const env = {
      LOAD_OPTIONS: JSON.stringify(await loginOf('load')),
      LOAD_CHROOT: '/load',
      LOAD_EPHEMERALS: 1,
      LOAD_WRITE_PAUSE_MS: 200,
    }
    await startLoad(LOAD, {
      servers: `${SERVICE}:2281`,
      labels: { 'zkcluster.dev/client': 'zk' },
      env,
    })
  })

  afterEach(async t => {
    if ('passed' in t && !t.passed) await printState()
  })

  after(async () => {
    terminal[Symbol.dispose]()
    await removeAll()
  })

  void test('each member serves a tenant within its subtree, and refuses all others', async () => {
    const shop = await loginOf('shop', TENANT)
    await assertWritable(shop, `${TENANT_PATH}/shop`)
    await assertAccepted({ tls }, false)
    await onEachMember(async member => {
      await using zk = await connectTo(member, shop)
      await assert.rejects(zk.getData('/load/everything-0'), { code: 'noAuth' })
      await assert.rejects(connectTo(member, { sasl: shop.sasl, connectTimeoutMs: 2000 }))
      const signal = AbortSignal.timeout(2000)
      const adminServer = fetch(`http://${member.address}:8080/ready`, { signal })
      await assert.rejects(adminServer, { name: 'TimeoutError' })
    })
  })

  void test('a deleted user is locked out of each member', () => assertRevoked('shop', TENANT))

  void test('a new user can write on each member', async () => {
    await terminal.follow(LOGINS, '2. Create a user and a subtree')
    await assertWritable(await loginOf('orders'), '/orders')
  })

  void test('a replaced password works until its overlap ends', async () => {
    const old = await loginOf('orders')
    await terminal.follow(LOGINS, 'Rotate a password')
    const present = await loginOf('orders')
    assert.notDeepEqual(present, old)
    await assertAccepted(present)
    await assertAccepted(old)
    await patch('zkuser/orders', { overlapSeconds: 0 })
    await untilEachMember('the old password is refused', async each => !(await accepts(each, old)))
  })

  void test('a user is confined to its paths', async () => {
    await terminal.follow(LOGINS, 'Keep applications apart')
    await awaitReady('zkuser/orders')
    const orders = await loginOf('orders')
    await onEachMember(async member => {
      await using zk = await connectTo(member, orders)
      await zk.getData('/orders')
      await assert.rejects(zk.getData('/load/everything-0'), { code: 'noAuth' })
    })
  })

  void test('certificates, settings and the other passwords change without a restart', async () => {
    const renewed = await issueServerCertificate()
    await store('zk-page', { username: 'ops', password: 'second' })
    await store('zk-members', { password: 'second' })
    await patch('zk/zk', { logLevel: 'warn' })
    await terminal.follow('kubernetes/tls.md', 'Replace the CA')
    await untilEachMember(
      'the renewed certificate is in use',
      async member => (await presentedCertificate(member)) === renewed,
    )
    await untilEachMember('the dashboard has its new password', each =>
      opensDashboard(each, 'second'),
    )
    await onEachMember(async member => assert.ok(!(await opensDashboard(member, 'first'))))
    await awaitStatus('zk', status => has(status, 'ConfigurationApplied', 'Applied'))
    const ca = new X509Certificate((await secretOf('zk-managed-ca'))('tls.crt')).fingerprint256
    const script = "fetch('http://127.0.0.1:8080/pod').then(r => r.text()).then(console.log)"
    await onEachMember(async ({ name }) => {
      const { certificates } = JSON.parse(await askInPod(name, script)) as {
        certificates: string[]
      }
      assert.deepEqual(certificates.slice(1), [ca])
    })
    await patch('zk/zk', { logLevel: 'info' })
    assert.equal(await containerIds(), firstContainers)
  })

  void test('the health check of the image passes on each member', async () => {
    const check = ['node', '/app/dist/node/main.js', '--health']
    await onEachMember(({ name }) => kubectl('exec', name, '--', ...check))
  })

  // The restart also makes all members connect with the new CA and their new password.
  void test("the super user's password is replaced on each member", async () => {
    const old = await superUser()
    await assertAccepted(old)
    await terminal.follow(LOGINS, "Rotate the super user's password")
    await assertAccepted(old, false)
    await assertWritable(await superUser(), '/orders')
  })

  void test('the ensemble grows, and its members still follow changes of users', async () => {
    await terminal.follow('kubernetes/scale.md', 'Scale the voters')
    assert.equal((await allMembers()).length, 7)
    await createUser('late', '/late')
    await awaitReady('zkuser/late', 'zknode/late')
    await assertWritable(await loginOf('late'), '/late')
    await assertRevoked('late')
  })

  void test('a full backup is taken, and a deletion is undone from the archive', async () => {
    const [first] = await allMembers()
    await using zk = await connectTo(first!, await superUser())
    await zk.create('/orders/saved', 'value')
    await awaitStatus('zk', isArchiving)
    await terminal.follow('kubernetes/backup-restore.md', 'Take a full backup now')
    await zk.delete('/orders/saved')
    // The image of these tests has no `env`.
    const auth = JSON.stringify(`digest:${(await secretOf('zk-operator'))('digest')}`)
    const undo = `child_process.execFileSync('node', ['/app/bin/zk', 'undo', '/orders/saved'], { env: { ...process.env, ZK_AUTH: ${auth} } })`
    await askInPod('deploy/zk-archiver', undo)
    const orders = await loginOf('orders')
    await onEachMember(async member => {
      await using client = await connectTo(member, orders)
      await client.sync('/orders')
      assert.equal((await client.getData('/orders/saved')).text, 'value')
    })
  })

  const skip = process.env['E2E_BASE'] !== 'minimal' && 'the image of this run has no env and tar'
  void test('the minimal image writes a report, and gives up its files', { skip }, async () => {
    const report = `kubectl exec zk-0 -- env ZK_AUTH="digest:$(kubectl get secret zk-operator -o jsonpath='{.data.digest}' | base64 -d)" zk report --output - > report.tgz`
    const listed = await terminal.type(`${report} && tar -tzf report.tgz`)
    assert.match(listed, /members\/3\/settings\.json/)
    const copied = await terminal.type('kubectl cp zk-0:/data/version-2 rescued && ls rescued')
    assert.match(copied, /currentEpoch.*snapshot\./s)
    await assert.rejects(terminal.type('kubectl exec zk-0 -- sh -c true'))
  })

  void test('the clients have noticed none of this', async () => {
    assertUnnoticed(await stopLoad(LOAD))
  })
})
