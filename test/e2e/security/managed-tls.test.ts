/** Member TLS with the operator's own CA, under client writes and without a NetworkPolicy. */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { until } from '../../interop/harness/wait.ts'
import { awaitSettled, command, kubectl } from '../harness/kube.ts'
import { removeEnsemble, uids } from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  createOlderEnsemble,
  installOperator,
  killOperator,
  members,
  NAME,
  patch,
  READY_MS,
  ready,
  underLoad,
} from '../harness/scenario-setup.ts'

const [CA, MEMBERS] = [`${NAME}-managed-ca`, `${NAME}-managed-tls`]
const PAGE = 'kubernetes/tls.md'
const OTHER = 'neighbour'
const SPEC = { networkPolicy: { enabled: false }, update: { minReadySeconds: 1 } }
const LOAD = { env: { LOAD_EPHEMERALS: 1, LOAD_WRITE_PAUSE_MS: 50 } }

function follow(page: string, heading: string): Promise<string> {
  const [text = ''] = commandBlocks(page, heading)
  return command('sh', '-ec', text.replaceAll(/ zk([ /])zk /g, ` zk$1${NAME} `))
}

function fileOf(secret: string, name: 'tls' | 'ca' = 'tls'): Promise<string> {
  return kubectl('get', 'secret', secret, '--ignore-not-found', `-o=jsonpath={.data.${name}\\.crt}`)
}

/** Runs `cause`, and waits until the members' Secret has another certificate. */
async function renewedAfter(cause: () => Promise<unknown>): Promise<void> {
  const old = ['', await fileOf(MEMBERS)]
  await cause()
  await until('a new certificate', async () => !old.includes(await fileOf(MEMBERS)), READY_MS, 2000)
}

/** A new pod has to open new connections, with the present certificates. */
async function assertVoterRejoins(): Promise<void> {
  await kubectl('delete', 'pod', `${NAME}-0`)
  await ready(3)
}

/** What the first voter's election port does with the certificate of this pod. */
async function verdictFor(pod: string): Promise<string> {
  const script = `
    const [key, cert] = ['key', 'crt'].map(end => fs.readFileSync('/etc/zkcluster/tls-members/tls.' + end))
    const end = verdict => () => { console.log(verdict); process.exit() }
    const socket = tls.connect(3888, '${NAME}-0.${NAME}-headless', { key, cert, rejectUnauthorized: false })
    socket.on('secureConnect', () => setTimeout(end('accepted'), 2000))
    socket.on('error', () => {}).on('close', end('refused')).resume()`
  return (await kubectl('exec', pod, '--', 'node', '-e', script)).trim()
}

void describe('member TLS that the operator manages', () => {
  before(() => installOperator())

  after(async () => {
    await kubectl('delete', 'zk', OTHER, '--ignore-not-found')
    await removeEnsemble()
  })

  void test('is enabled on a running ensemble, and clients do not notice', async () => {
    await createOlderEnsemble({ ...SPEC, voters: 3, observers: { replicas: 1 } })
    await ready(3)
    assertUnnoticed(
      await underLoad('to-managed', async () => void (await follow(PAGE, 'Members')), LOAD),
    )
    const stages = (await members()).map(
      pod => pod.metadata.annotations?.['zkcluster.dev/member-tls'],
    )
    assert.deepEqual(stages, Array(4).fill('required'))
  })

  void test('keeps a member of another ZkCluster out', async () => {
    await createEnsemble({ ...SPEC, voters: 1, storage: { ephemeral: true } }, OTHER)
    await awaitSettled(OTHER, 1, READY_MS)
    assert.equal(await verdictFor(`${NAME}-observers-0`), 'accepted')
    assert.equal(await verdictFor(`${OTHER}-0`), 'refused')
    assert.match(await kubectl('logs', `${NAME}-0`), /CN=neighbour is signed by no authority/)
  })

  void test('renews twice and replaces the CA while the operator restarts', async () => {
    const [pods, ca] = [await uids(), await fileOf(CA)]
    const work = async (): Promise<void> => {
      await renewedAfter(() => patch({ tls: { members: { lifetimeSeconds: 120 } } }))
      await renewedAfter(killOperator)
      const isReplaced = async () => (await fileOf(CA)) !== ca
      await Promise.all([
        follow(PAGE, 'Replace the CA'),
        until('a new CA', isReplaced, READY_MS, 1000).then(killOperator),
      ])
    }
    const report = await underLoad('renewals', work, LOAD)
    assertUnnoticed(report)
    assert.deepEqual([report.reconnects, await uids()], [0, pods])
    assert.equal(await fileOf(MEMBERS, 'ca'), await fileOf(CA))
    await assertVoterRejoins()
  })

  void test('recovers from the loss of both Secrets', async () => {
    const work = async (): Promise<void> => {
      await renewedAfter(() => kubectl('delete', 'secret', CA, MEMBERS))
      // With a new generation of the spec, the wait can't end on an outdated status.
      await patch({ tls: { members: { rotatedAt: null } } })
      await ready(3)
    }
    const report = await underLoad('lost-secrets', work, LOAD)
    assertUnnoticed(report)
    assert.equal(report.reconnects, 0)
    await assertVoterRejoins()
  })
})
