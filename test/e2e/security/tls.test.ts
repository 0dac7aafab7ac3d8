/** TLS with certificates from Secrets: enabled and disabled under load, and renewed. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { Authority } from '../../../tools/test-helpers/certificates.ts'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { poll, until } from '../../interop/harness/wait.ts'
import { apply, awaitSettled, IMAGES, kubectl } from '../harness/kube.ts'
import { awaitCondition, eventMessages, removeEnsemble, uids } from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  createOlderEnsemble,
  installOperator,
  members,
  NAME,
  patch,
  READY_MS,
  ready,
  underLoad,
} from '../harness/scenario-setup.ts'
import { follow, Terminal } from '../harness/terminal.ts'

/** Enough for three rolling restarts. */
const ROUNDS_MS = 600_000
/** Kubelets check Secrets once a minute, then members check their files. */
const RENEWED_MS = 180_000

const CLIENT = 'tls-client'
const [MEMBERS, SERVER, ALICE] = ['zk-members', 'zk-server', 'tls-alice']
const NEW_MEMBERS = 'zk-members-new'
const FIRST: string = `${NAME}-0.${NAME}-headless.default.svc.cluster.local`
const SERVICE: string = `${NAME}.default.svc.cluster.local`
const HOSTS: readonly string[] = [SERVICE, `*.${NAME}-headless.default.svc.cluster.local`]

const peers = new Authority('members')
const clients = new Authority('clients')

/** Writes a Secret in cert-manager's format. */
async function issue(secret: string, authority: Authority, name: string): Promise<void> {
  const { key, certificate } = authority.issue({ name, hosts: HOSTS })
  await apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: secret, namespace: 'default' },
    type: 'kubernetes.io/tls',
    stringData: { 'tls.key': key, 'tls.crt': certificate, 'ca.crt': authority.certificate },
  })
}

/** Creates a pod with a client certificate, in which programs run. */
async function createClient(): Promise<void> {
  const wait = 'process.on("SIGTERM", () => process.exit()); setInterval(() => {}, 1e6)'
  await apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: CLIENT, namespace: 'default' },
    spec: {
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 1,
      containers: [
        {
          name: 'client',
          image: IMAGES.load,
          imagePullPolicy: 'IfNotPresent',
          command: ['node', '-e', wait],
          volumeMounts: [{ name: 'tls', mountPath: '/tls' }],
        },
      ],
      volumes: [{ name: 'tls', secret: { secretName: ALICE } }],
    },
  })
  await kubectl('wait', '--for=condition=Ready', `pod/${CLIENT}`, '--timeout=60s')
}

async function run(script: string): Promise<string> {
  const program = ['node', '--input-type=module', '-e', script]
  return (await kubectl('exec', CLIENT, '--', ...program)).trim()
}

/** Returns the name in the server's certificate, or undefined if the port does not speak TLS. */
async function shownAt(host: string, port: number): Promise<string | undefined> {
  const answer = await run(`
    import { connect } from 'node:tls'
    const socket = connect({ host: '${host}', port: ${port}, rejectUnauthorized: false })
    const say = text => { console.log(text); process.exit() }
    socket.on('secureConnect', () => say(socket.getPeerCertificate().subject.CN))
    socket.on('error', () => say(''))
    socket.setTimeout(5000, () => say(''))
    socket.on('close', () => say(''))`)
  return answer === '' ? undefined : answer
}

/**
 * Writes a znode and returns the client's identity, or '' if the client is refused. `own` is
 * JavaScript for the client's TLS options. Without `own` the connection is plaintext.
 */
async function write(path: string, own: string | undefined, port: number = 2281): Promise<string> {
  return run(`
    import { readFileSync } from 'node:fs'
    import { connect } from '/app/client/io/connect.ts'
    const file = name => readFileSync('/tls/' + name)
    const [ca, key, cert] = ['ca.crt', 'tls.key', 'tls.crt'].map(file)
    const tls = ${own === undefined ? 'undefined' : `{ servername: '${SERVICE}', ca, ...${own} }`}
    const ask = async () => {
      const client = await connect('${FIRST}:${port}', { tls, connectTimeoutMs: 5000 })
      await client.create('${path}')
      return (await client.whoAmI()).map(({ scheme, user }) => scheme + ':' + user).join()
    }
    console.log(await ask().catch(() => ''))
    process.exit()`)
}

/** Waits until all members use this stage of the switch to TLS, and the cluster is ready. */
async function speaking(stage: string | undefined): Promise<void> {
  const isDone = async (): Promise<true | undefined> => {
    const pods = await members()
    const stages = pods.map(pod => pod.metadata.annotations?.['zkcluster.dev/member-tls'])
    return stages.every(each => each === stage) ? true : undefined
  }
  await poll(`members are at ${stage ?? 'plaintext'}`, isDone, ROUNDS_MS, 1000)
  await ready(3)
}

void describe('TLS', () => {
  before(async () => {
    await installOperator()
    await issue(ALICE, clients, 'alice')
    await createClient()
  })

  after(async () => {
    await removeEnsemble()
    await kubectl('delete', 'pod', CLIENT, '--wait=false')
    await kubectl('delete', 'secret', MEMBERS, NEW_MEMBERS, SERVER, ALICE, '--ignore-not-found')
  })

  void test('a missing Secret changes nothing, and a condition names it', async () => {
    // The test connects to ports that the NetworkPolicy would reserve for members.
    await createOlderEnsemble({ voters: 3, networkPolicy: { enabled: false } })
    await awaitSettled(NAME, 3, READY_MS)
    const old = await uids()
    await follow('kubernetes/tls.md', 'Use your own CA for members')
    await awaitCondition('Degraded', 'True', new RegExp(`Secret ${MEMBERS} does not exist`))
    assert.deepEqual(await uids(), old)
  })

  void test('members switch to TLS, and clients do not notice', async () => {
    assert.equal(await shownAt(FIRST, 3888), undefined)
    const report = await underLoad('to-tls', async () => {
      await issue(MEMBERS, peers, 'first')
      await speaking('required')
    })
    assertUnnoticed(report)
    assert.equal(await shownAt(FIRST, 3888), 'first')
  })

  void test('only clients with a certificate are served', async () => {
    await issue(SERVER, clients, 'first')
    await follow('kubernetes/tls.md', 'Use your own CA for clients')
    await poll('the port is open', () => shownAt(SERVICE, 2281), ROUNDS_MS, 1000)
    await ready(3)
    assert.match(await write('/by-alice', '{ key, cert }'), /x509:CN=alice/)
    assert.equal(await write('/by-nobody', '{}'), '')
  })

  void test('renewed certificates are used without a restart', async () => {
    const old = await uids()
    await issue(SERVER, clients, 'renewed')
    await issue(MEMBERS, peers, 'renewed')
    for (const port of [2281, 3888]) {
      const isDone = async (): Promise<true | undefined> =>
        (await shownAt(FIRST, port)) === 'renewed' ? true : undefined
      await poll(`a renewed certificate at ${port}`, isDone, RENEWED_MS, 1000)
    }
    await ready(3)
    assert.deepEqual(await uids(), old)
  })

  void test('members switch back to plaintext, and clients do not notice', async () => {
    const report = await underLoad('to-plaintext', async () => {
      await patch({ tls: null })
      await speaking(undefined)
    })
    assertUnnoticed(report)
    assert.equal(await shownAt(FIRST, 3888), undefined)
  })

  void test('a new ensemble can start with TLS and verify host names', async () => {
    await removeEnsemble()
    await createEnsemble({
      voters: 3,
      observers: { replicas: 1 },
      networkPolicy: { enabled: false },
      config: { 'fips-mode': 'false', 'client.portUnification': 'true' },
      tls: { clients: { secretName: SERVER }, members: { secretName: MEMBERS } },
    })
    await awaitSettled(NAME, 3, READY_MS)
    await speaking('required')
    assert.equal(await shownAt(FIRST, 3888), 'renewed')
    for (const port of [2281, 2181]) {
      assert.match(await write(`/at-${port}`, '{ key, cert }', port), /x509:CN=alice/)
    }
    assert.deepEqual(await eventMessages('MemberRestartedChanged'), [])
  })

  void test("the members' CA is replaced, and a restarted member rejoins", async () => {
    const successor = new Authority('successor')
    await issue(NEW_MEMBERS, successor, 'replaced')
    const [, download = '', steps = ''] = commandBlocks('reference/security.md', 'Replace a CA')
    const names = (await members()).map(pod => pod.metadata.name)
    const renewals = async (pod: string): Promise<number> =>
      (await kubectl('logs', pod)).match(/certificates renewed.*ssl\.quorum/g)?.length ?? 0
    using terminal = new Terminal()
    await terminal.type(`${download}declare -f update > update.sh`)
    for (const [i, step] of steps.trim().split('\n').entries()) {
      await terminal.type(`. ./update.sh; ${step}`)
      // A change of the pod makes its kubelet update the volume at once.
      await kubectl('annotate', 'pod', ...names, `step=${i}`, '--overwrite')
      for (const pod of names) {
        await until(
          `${pod} takes up ${step}`,
          async () => (await renewals(pod)) > i,
          RENEWED_MS,
          1000,
        )
      }
    }
    const trusted = await kubectl('get', 'secret', MEMBERS, '-o=jsonpath={.data.ca\\.crt}')
    assert.equal(atob(trusted), successor.certificate)
    assert.equal(await shownAt(FIRST, 3888), 'replaced')
    await kubectl('delete', 'pod', `${NAME}-0`)
    await poll(
      'it serves',
      async () => (await write('/new-ca', '{ key, cert }')) || undefined,
      READY_MS,
      1000,
    )
    await ready(3)
  })

  void test('only the operator is still served in plaintext', async () => {
    assert.match(await write('/plain', undefined, 2181), /^ip:/)
    await follow('kubernetes/tls.md', 'Clients', 2)
    await awaitSettled(NAME, 3, ROUNDS_MS)
    assert.equal(await write('/plain-again', undefined, 2181), '')
    assert.match(await write('/by-tls', '{ key, cert }'), /x509:CN=alice/)
    await patch({ voters: 5 })
    await awaitSettled(NAME, 5, ROUNDS_MS)
  })
})
