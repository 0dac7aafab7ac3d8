/**
 * What users put into spec.pod, how a pod stops, and what a namespace or the operator refuses.
 *
 * Add-ons: nodes.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import { apply, awaitSettled, command, isReady, kubectl } from '../harness/kube.ts'
import { awaitCondition, kept, removeEnsemble, replaced, uids } from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  member,
  NAME,
  patch,
  READY_MS,
  ready,
} from '../harness/scenario-setup.ts'

/** The StatefulSet controller's own back-off is longer by then. */
const REFUSED_MS = 45_000
const BACK_MS = 30_000

/**
 * Connects to the Service every 10 ms for 8 s, and prints how many attempts got no answer. TCP
 * repeats an attempt after a second, so 2.5 s aren't exceeded by a single lost packet.
 */
const KNOCK = `
  const { address } = await dns.promises.lookup('${NAME}')
  const counts = { connect: 0, refused: 0, unanswered: 0 }
  process.on('exit', () => console.log(JSON.stringify(counts)))
  for (const endMs = Date.now() + 8000; Date.now() < endMs; await timers.promises.setTimeout(10)) {
    const socket = net.connect({ host: address, port: 2181, timeout: 2500 })
    const end = outcome => (counts[outcome]++, socket.destroy())
    socket.on('connect', () => end('connect')).on('timeout', () => end('unanswered'))
    socket.on('error', ({ code }) => end(code.startsWith('ECONN') ? 'refused' : 'unanswered'))
  }`

/** Deletes a pod while the first voter's kube-proxy lags by two seconds, as in a busy cluster. */
async function deleteUnnoticed(pod: string): Promise<void> {
  const node = await kubectl('get', 'pod', `${NAME}-0`, '-o=jsonpath={.spec.nodeName}')
  const proxy = [node.replace('node-', ''), 'kube-proxy']
  const script = 'test/e2e/cluster/node.sh'
  await command('env', 'E2E_SIGNAL=STOP', script, 'stop', ...proxy)
  try {
    await kubectl('delete', 'pod', pod, '--wait=false')
    await pause(2000)
  } finally {
    await command('env', 'E2E_SIGNAL=CONT', script, 'stop', ...proxy)
    await command(script, 'go', ...proxy)
  }
}

void describe('pods', () => {
  before(async () => {
    await installOperator()
    await createEnsemble({ voters: 3 })
    await awaitSettled(NAME, 3, READY_MS)
  })

  after(async () => {
    await kubectl('delete', 'quota', 'none', '--ignore-not-found')
    await removeEnsemble()
    await installOperator('guardPods=false')
  })

  void test('flags of the user are merged with those of the operator', async () => {
    const before = await uids()
    const value = '-Dzookeeper.snapCount=5000'
    await patch({ pod: { env: [{ name: 'SERVER_JVMFLAGS', value }] } })
    await replaced(before)
    await ready(3)
    const script = 'console.log(process.env.SERVER_JVMFLAGS)'
    const flags = await kubectl('exec', `${NAME}-0`, '-c', 'zookeeper', '--', 'node', '-e', script)
    assert.match(flags, /^-Dzookeeper\.snapCount=5000 -D\S*superDigest=/)
  })

  void test('no connection to the Service hangs while a pod stops', async () => {
    const node = ['node', '-e', `(async () => {${KNOCK}})()`]
    const [printed] = await Promise.all([
      kubectl('exec', `${NAME}-0`, '-c', 'zookeeper', '--', ...node),
      pause(2000).then(() => deleteUnnoticed(`${NAME}-1`)),
    ])
    assert.match(printed, /"connect":[1-9].*"unanswered":0/)
    await ready(3)
  })

  void test('a voter returns within seconds after a quota that prevented it', async () => {
    const metadata = { name: 'none', namespace: 'default' }
    await apply({
      apiVersion: 'v1',
      kind: 'ResourceQuota',
      metadata,
      spec: { hard: { pods: '0' } },
    })
    await kubectl('delete', 'pod', `${NAME}-1`)
    await awaitCondition('Degraded', 'True', /^demo-1 cannot be created: .*exceeded quota: none/)
    await pause(REFUSED_MS)
    await kubectl('delete', 'quota', 'none')
    await kubectl('wait', '--for=create', `pod/${NAME}-1`, `--timeout=${BACK_MS}ms`)
    await ready(3)
    assert.ok(isReady(await member(1)))
  })

  void test('with guardPods, a host path is refused, and the members continue', async () => {
    await installOperator('guardPods=true')
    const before = await uids()
    await patch({ pod: { volumes: [{ name: 'node', hostPath: { path: '/' } }] } })
    const { reason } = await awaitCondition(
      'Degraded',
      'True',
      /volume node is a hostPath; expected/,
    )
    assert.equal(reason, 'KubernetesForbidden')
    assert.equal(await kept(before), 3)
    await patch({ pod: { volumes: null } })
    await ready(3)
    assert.equal(await kept(before), 3)
  })
})
