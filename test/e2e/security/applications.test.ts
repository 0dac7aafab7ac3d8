/**
 * ZkUsers and ZkNodes on the chart's ensemble, with required log-ins, a closed root and passwords
 * between members. The operator manages only two namespaces, and guards pods.
 */
import assert from 'node:assert/strict'
import { after, afterEach, before, describe, test } from 'node:test'
import { connect, type ZkClient } from '../../../client/io/index.ts'
import { until } from '../../interop/harness/wait.ts'
import { apply, command, IMAGES, kubectl, pods, read } from '../harness/kube.ts'
import {
  installOperator,
  killOperator,
  MEMBER_PODS,
  member,
  members,
  NAME,
  OPERATOR_NAMESPACE,
  READY_MS,
  ready,
  VOTERS,
} from '../harness/scenario-setup.ts'

const TENANT = 'billing'
const THERE = ['-n', TENANT]
const TOP = `/tenants/${TENANT}/shop`
const REFUSED = { code: 'sessionClosedRequireSaslAuth' }
const KAFKA = { user: 'kafka', password: 'two' }
const LABELS = { 'zkcluster.dev/cluster': NAME }

interface Login {
  readonly user: string
  readonly password: string
}

function create(kind: string, name: string, spec: object): Promise<void> {
  return apply({
    apiVersion: 'zkcluster.dev/v1alpha1',
    kind,
    metadata: { name, namespace: TENANT },
    spec: { cluster: NAME, clusterNamespace: 'default', ...spec },
  })
}

function store(name: string, stringData: object): Promise<void> {
  const metadata = { name, namespace: 'default', labels: LABELS }
  return apply({ apiVersion: 'v1', kind: 'Secret', metadata, stringData })
}

async function edit(object: string, spec: object): Promise<void> {
  await kubectl(...THERE, 'patch', object, '--type=merge', '-p', JSON.stringify({ spec }))
}

async function awaitReady(...objects: readonly string[]): Promise<void> {
  const beganMs = performance.now()
  await kubectl('wait', '--for=condition=Ready', '--timeout=120s', ...objects)
  process.stdout.write(`# ${objects.join(' ')}: ${Math.round(performance.now() - beganMs)} ms\n`)
}

async function dataOf(object: string): Promise<Readonly<Record<string, string>>> {
  return (await read<{ data: Record<string, string> }>(...THERE, object)).data
}

async function loginOf(name: string): Promise<Login> {
  const { username = '', password = '' } = await dataOf(`secret/${name}`)
  return { user: atob(username), password: atob(password) }
}

async function at(ordinal: number, sasl?: Login): Promise<ZkClient> {
  return await connect(`${(await member(ordinal)).status.podIP}:2181`, { sasl })
}

async function assertAcceptedByAll(login: Login): Promise<void> {
  for (const ordinal of [0, 1, 2]) await (await at(ordinal, login)).close()
}

/** Changes when a pod is replaced or its container restarts. */
async function starts(): Promise<string> {
  const path = 'jsonpath={.items[*].status.containerStatuses[*].containerID}'
  return await kubectl('get', 'pods', '-l', MEMBER_PODS, '-o', path)
}

async function takeCopy(name: string): Promise<void> {
  const metadata = { name, namespace: 'default' }
  const spec = { cluster: NAME }
  await apply({ apiVersion: 'zkcluster.dev/v1alpha1', kind: 'ZkBackup', metadata, spec })
  await kubectl('wait', '--for=condition=Complete', `zkbackup/${name}`, '--timeout=120s')
}

async function printState(): Promise<void> {
  for (const args of [
    ['get', 'zk,zku,zkn,zkb,pods', '-A'],
    ['logs', '-n', OPERATOR_NAMESPACE, 'deploy/zk-operator', '--tail=20'],
    ['logs', '-l', VOTERS, '--tail=10', '--prefix'],
    ['logs', `deploy/${NAME}-archiver`, '--tail=10'],
  ]) {
    process.stdout.write(await kubectl(...args).catch(String))
  }
}

void describe('applications', () => {
  let firstStarts = ''

  before(async () => {
    await apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: TENANT } })
    await installOperator(`watchNamespaces={default,${TENANT}}`, 'guardPods=true')
    await store('passwords', { 'server-password': 'one,two', 'quorum-learner-password': 'first' })
    await store('page', { username: 'ops', password: 'page' })
    await apply({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'archive', namespace: 'default', labels: LABELS },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    })
  })

  afterEach(async t => {
    if ('passed' in t && !t.passed) await printState()
  })

  after(async () => {
    await kubectl('delete', 'namespace', TENANT, '--wait=false')
    await command('helm', 'uninstall', NAME, '--wait')
    await kubectl('delete', 'secret/passwords', 'secret/page', 'pvc/archive', '--wait=false')
    await kubectl('delete', 'zkbackups', '--all')
    await installOperator()
  })

  void test("the chart takes Bitnami's values, and all parts work with required log-ins", async () => {
    const client = { enabled: true, serverUsers: 'admin,kafka', required: true }
    const values = {
      auth: {
        client: { ...client, existingSecret: 'passwords' },
        quorum: { enabled: true, learnerUser: 'zk', existingSecret: 'passwords' },
      },
      fullnameOverride: NAME,
      tenants: [{ namespace: TENANT }],
      persistence: { whenDeleted: 'Delete' },
      updateStrategy: { minReadySeconds: 1 },
      dashboard: { enabled: true, existingSecret: 'page' },
      backup: { enabled: true, destination: { claimName: 'archive' } },
      test: { image: IMAGES.node },
    }
    const sets = Object.entries(values).map(
      ([key, value]) => `--set-json=${key}=${JSON.stringify(value)}`,
    )
    await command('helm', 'install', NAME, 'charts/zk-cluster', ...sets)
    await ready(3)
    firstStarts = await starts()
    await awaitReady('zkusers', '--all')
    await assertAcceptedByAll(KAFKA)
    await assert.rejects(async () => {
      await using anonymous = await at(0)
      await anonymous.getChildren('/')
    }, REFUSED)
    await using kafka = await at(1, KAFKA)
    await kafka.create('/brokers')
    await command('helm', 'test', NAME)
    await takeCopy('first')
    const headers = { authorization: `Basic ${btoa('ops:page')}` }
    const page = await fetch(`http://${(await member(0)).status.podIP}:8090/dashboard/`, {
      headers,
    })
    assert.match(await page.text(), /<html/)
  })

  void test('a tenant gets a user, a subtree, a quota and a connect string', async () => {
    await create('ZkUser', 'shop', {})
    await create('ZkNode', 'shop', { path: TOP, acl: [{ user: 'shop' }], quota: { znodes: 2 } })
    await awaitReady(...THERE, 'zkuser/shop', 'zknode/shop')
    const login = await loginOf('shop')
    await assertAcceptedByAll(login)
    const hosts = `${NAME}.default.svc.cluster.local:2181`
    const { ZOOKEEPER_SERVERS: _, ...keys } = await dataOf('configmap/shop')
    assert.deepEqual(keys, {
      ZOOKEEPER: hosts + TOP,
      ZOOKEEPER_HOSTS: hosts,
      ZOOKEEPER_CLIENT_PORT: '2181',
      ZOOKEEPER_CHROOT: TOP,
    })
    await using zk = await at(2, login)
    await zk.create(`${TOP}/one`, 'kept')
    await assert.rejects(zk.create(`${TOP}/two`), { code: 'quotaExceeded' })
    await assert.rejects(zk.create('/own'), { code: 'noAuth' })
    await assert.rejects(zk.delete(`/zookeeper/quota${TOP}/zookeeper_limits`), { code: 'noAuth' })
    await using other = await at(0, KAFKA)
    await assert.rejects(other.getChildren(TOP), { code: 'noAuth' })
    assert.match(await kubectl(...THERE, 'get', 'zku'), /shop +demo +True +billing\/shop +shop/)
  })

  void test('objects that reach beyond their part are refused', async () => {
    for (const [path, reason] of [
      ['/brokers', 'PathNotAllowed'],
      [`${TOP}/one`, 'PathTaken'],
    ] as const) {
      await create('ZkNode', 'greedy', { path, acl: [{ user: 'shop' }], whenDeleted: 'Delete' })
      const is = `--for=jsonpath={.status.conditions[0].reason}=${reason}`
      await kubectl(...THERE, 'wait', is, 'zknode/greedy', '--timeout=60s')
      await kubectl(...THERE, 'delete', 'zknode/greedy', '--timeout=60s')
    }
    for (const path of ['/', '/zookeeper/quota', '/a/../b', '/a/zookeeper_limits']) {
      await assert.rejects(create('ZkNode', 'wrong', { path, acl: [] }), /spec\.path/)
    }
    await assert.rejects(create('ZkUser', 'wrong', { username: 'other/shop' }), /spec\.username/)
    await assert.rejects(edit('zknode/shop', { path: '/brokers' }), /path: cannot be changed/)
    await assert.rejects(edit('zkuser/shop', { username: 'other' }), /username: cannot be changed/)
  })

  void test('a password is replaced and a user is removed, while the operator is killed', async () => {
    const old = await loginOf('shop')
    await edit('zkuser/shop', { rotatedAt: new Date().toISOString() })
    await killOperator()
    await awaitReady(...THERE, 'zkuser/shop')
    const login = await loginOf('shop')
    await assertAcceptedByAll(login)
    for (const ordinal of [0, 1, 2]) await assert.rejects(at(ordinal, old), REFUSED)
    await using zk = await at(0, login)
    await kubectl(...THERE, 'delete', 'zkuser/shop')
    await until('the client is shut out', () => zk.isOver, READY_MS, 200)
  })

  void test('data stays when its ZkNode is deleted, unless it says otherwise', async () => {
    await kubectl(...THERE, 'delete', 'zknode/shop', '--timeout=60s')
    const acl = [{ scheme: 'sasl', id: 'authenticated', permissions: 'r' }]
    await create('ZkNode', 'again', { path: TOP, acl, whenDeleted: 'Delete' })
    await awaitReady(...THERE, 'zknode/again')
    await using zk = await at(0, KAFKA)
    await zk.sync()
    assert.deepEqual((await zk.getChildren(TOP)).children, ['one'])
    await kubectl(...THERE, 'delete', 'zknode/again', '--timeout=60s')
    await zk.sync()
    assert.equal(await zk.exists(TOP), undefined)
    assert.equal(await starts(), firstStarts, 'no member has restarted so far')
  })

  void test('members take a new password of their own, and the operator still adds a voter', async () => {
    const archiver = async (): Promise<unknown> =>
      (await pods(`zkcluster.dev/backup-of=${NAME}`)).map(pod => pod.metadata.uid)
    const before = await archiver()
    await store('passwords', { 'server-password': 'one,two', 'quorum-learner-password': 'second' })
    const spec = { voters: 4, allowEvenVoters: true, auth: { members: { username: 'next' } } }
    await kubectl('patch', 'zk', NAME, '--type=merge', '-p', JSON.stringify({ spec }))
    await ready(4)
    assert.ok((await starts()).startsWith(firstStarts), 'the first three have not restarted')
    assert.equal((await members()).length, 4)
    await takeCopy('second')
    assert.deepEqual(await archiver(), before)
  })
})
