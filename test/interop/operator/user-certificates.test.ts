/** The certificates of ZkUsers, on a real member with the operator's certificate for clients. */
import { deepEqual, equal, match, notEqual, ok, rejects } from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { connect, type ZkClient } from '../../../client/io/index.ts'
import { freePorts } from '../../../node/io/dev/free-ports.ts'
import { writeCertificates } from '../../../operator/act/certificates.ts'
import { KINDS } from '../../../operator/api/kinds.ts'
import type { Mutable } from '../../../operator/controller/testing/kube.ts'
import { buildDesiredState } from '../../../operator/desired/desired.ts'
import { testInput } from '../../../operator/desired/testing/input.ts'
import { systemPki as pki } from '../../../operator/io/pki.ts'
import { observeCertificatesForClients } from '../../../operator/observe/certificates.ts'
import { readCluster } from '../../../operator/observe/resources.ts'
import { manageClientCertificates } from '../../../operator/plan/security/client-certificates.ts'
import { HEALTHY } from '../../../operator/plan/testing/cases.ts'
import { worldOf } from '../../../operator/plan/testing/observed.ts'
import { secretText } from '../../../operator/ports/kube-api.ts'
import { until } from '../harness/wait.ts'
import { apachePeer } from '../peers/apache.ts'
import { run } from '../peers/command.ts'
import { kazooPython } from '../peers/kazoo.ts'
import { reasonOf, Scene } from './operator-setup.ts'

const WAIT_MS = 60_000
const KAZOO = `
import sys
from kazoo.client import KazooClient
hosts, folder = sys.argv[1:]
zk = KazooClient(hosts, use_ssl=True, ca=folder + "/ca.crt", certfile=folder + "/tls.crt", keyfile=folder + "/tls.key")
zk.start()
print(zk.create("/orders/from-kazoo"))
zk.stop()
`

/** Takes the steps of the operator's rule for the client port's certificates. */
async function issueServerCertificate({ kube, cluster: object }: Scene): Promise<void> {
  const cluster = readCluster(object)
  const desired = buildDesiredState(testInput(cluster))
  for (;;) {
    const certificatesForClients = await observeCertificatesForClients({ kube, pki }, cluster)
    const observed = { ...HEALTHY, nowMs: kube.nowMs, cluster, certificatesForClients }
    const step = manageClientCertificates({ ...worldOf(observed), desired })
    if (step?.step !== 'writeCertificates') return
    await writeCertificates({ kube, pki }, step, cluster.meta)
  }
}

/** Writes a Secret's files into a new folder, as a kubelet does. */
function mount(scene: Scene, place: string): string {
  const secret = scene.find(KINDS.secret, place)
  const folder = join(scene.folder, `${place}-${secret?.metadata.resourceVersion}`)
  mkdirSync(folder, { recursive: true })
  for (const key of Object.keys(secret?.['data'] ?? {})) {
    writeFileSync(join(folder, key), secretText(secret, key))
  }
  return folder
}

void describe("a ZkUser's certificate", () => {
  let scene: Scene
  let address = ''
  const filesOf = (place: string) => {
    const text = (key: string) => secretText(scene.find(KINDS.secret, place), key)
    return { ca: text('ca.crt'), key: text('tls.key'), cert: text('tls.crt') }
  }
  const open = (tls: ReturnType<typeof filesOf>, more = {}): Promise<ZkClient> =>
    connect(address, { tls, connectTimeoutMs: 3000, ...more })
  /** Connects as soon as the member has read the JAAS file, which it does every two seconds. */
  const openSoon = (place: string) => open(filesOf(place), { connectTimeoutMs: WAIT_MS })
  const userOf = async (zk: ZkClient) =>
    (await zk.whoAmI()).flatMap(({ scheme, user }) => (scheme === 'sasl' ? user : []))

  before(async () => {
    const [port = 0] = await freePorts(1)
    address = `localhost:${port}`
    const tenants = [{ namespace: 'a', confined: true }]
    const spec = {
      auth: { required: true },
      tls: { clients: { lifetimeSeconds: 30_000 } },
      tenants,
    }
    scene = await Scene.open(spec, async made => {
      // Leave room for a renewal, whose certificate must not begin in the future.
      made.kube.nowMs = Date.now() - 12_000_000
      await issueServerCertificate(made)
      const folder = mount(made, 'apps/zk-managed-client-tls')
      const stores = ['keyStore', 'trustStore'].flatMap(store => [
        [`ssl.${store}.location`, folder],
        [`ssl.${store}.type`, 'PEM'],
      ])
      return { secureClientPort: port, ...(Object.fromEntries(stores) as object) }
    })
    scene.user('apps/orders', { certificate: true })
    scene.node('apps/orders', '/orders', { acl: [{ user: 'orders', permissions: 'cdrwa' }] })
    await scene.settle()
  })
  after(() => scene.close())

  void test('logs Node.js and kazoo in, with the rights that a ZkNode grants', async () => {
    equal(reasonOf(scene.find(KINDS.user, 'apps/orders')!), 'Accepted')
    await using zk = await openSoon('apps/orders')
    deepEqual(await userOf(zk), ['orders'])
    await zk.create('/orders/from-node', null)
    const args = ['-c', KAZOO, address, mount(scene, 'apps/orders')]
    match(await run(await kazooPython(), args), /^\/orders\/from-kazoo/)
  })

  void test('logs Java in, also after a renewal, and the older certificate still works', async () => {
    const older = filesOf('apps/orders')
    scene.kube.nowMs += 11_000_000
    await scene.settle()
    notEqual(filesOf('apps/orders').cert, older.cert)
    const folder = mount(scene, 'apps/orders')
    const flags = Object.entries({
      clientCnxnSocket: 'org.apache.zookeeper.ClientCnxnSocketNetty',
      'client.secure': 'true',
      'ssl.keyStore.location': join(folder, 'tls-combined.pem'),
      'ssl.trustStore.location': join(folder, 'ca.crt'),
      'ssl.trustStore.type': 'PEM',
    }).map(([key, value]) => `-Dzookeeper.${key}=${value}`)
    const jvm = [
      '-Xmx128m',
      '-XX:TieredStopAtLevel=1',
      ...flags,
      '-cp',
      (await apachePeer()).classPath,
    ]
    const main = ['org.apache.zookeeper.ZooKeeperMain', '-waitforconnection', '-server', address]
    await run('java', [...jvm, ...main, 'create', '/orders/from-java'], { timeoutMs: 2 * WAIT_MS })
    await using zk = await open(older, { connectTimeoutMs: WAIT_MS })
    ok(await zk.exists('/orders/from-java'))
  })

  void test("gives a tenant neither its namesake's identity, nor a way out of its subtree", async () => {
    scene.user('a/orders', { certificate: true })
    await scene.settle()
    await using zk = await openSoon('a/orders')
    deepEqual(await userOf(zk), ['a/orders'])
    await rejects(zk.getChildren('/'), { code: 'noAuth' })
    await rejects(
      open(filesOf('a/orders'), { sasl: scene.loginOf('apps/orders'), connectTimeoutMs: WAIT_MS }),
      { code: 'sessionClosedRequireSaslAuth' },
    )
  })

  for (const [what, name, revoke] of [
    [
      'a rotation',
      'rotated',
      (user: Mutable) => scene.kube.editSpec(user, { rotatedAt: '2027-01-01T00:00:00Z' }),
    ],
    ['the deletion of its user', 'deleted', (user: Mutable) => scene.kube.delete(user)],
  ] as const) {
    void test(`is locked out by ${what}, although it is still valid`, async () => {
      const user = scene.user(`apps/${name}`, { certificate: true })
      await scene.settle()
      const files = filesOf(`apps/${name}`)
      await using zk = await openSoon(`apps/${name}`)
      revoke(user)
      await scene.settle()
      await until('the member closes the connection', () => zk.state !== 'connected', WAIT_MS)
      await rejects(open(files))
      match(scene.server.log, /its certificate belongs to no user/)
    })
  }
})
