/**
 * The end-to-end test of `npm run test:all`: an ensemble is created, restarted and loses its
 * leader.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { after, before, describe, test } from 'node:test'
import { WebSocket } from 'ws'
import type { ClusterStatus } from '../../../cli/status/cluster-status.ts'
import { within } from '../../interop/harness/wait.ts'
import { apply, awaitSettled, command, forward, kubectl } from '../harness/kube.ts'
import { removeEnsemble, replaced, restartAll, STEP_MS, uidOf, uids } from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  leader,
  members,
  NAME,
  READY_MS,
  ready,
  underLoad,
} from '../harness/scenario-setup.ts'

const PASSWORD = 'a long one'

interface Seen {
  readonly id: number
  readonly znodes: number | null
}

const LOGS = '/data/version-2'

void describe('the basics', () => {
  before(async () => {
    await installOperator()
  })

  after(async () => {
    await removeEnsemble()
    await kubectl('delete', 'secret', 'page', '--ignore-not-found')
  })

  void test('apply creates three serving voters', async () => {
    const beginMs = performance.now()
    await apply({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'page' },
      type: 'kubernetes.io/basic-auth',
      stringData: { username: 'ann', password: PASSWORD },
    })
    // The API server calls the members for zk status, from an address that depends on the cluster.
    const networkPolicy = { adminFrom: [{ ipBlock: { cidr: '0.0.0.0/0' } }] }
    await createEnsemble({ voters: 3, dashboard: { secretName: 'page' }, networkPolicy })
    await awaitSettled(NAME, 3, READY_MS)
    process.stdout.write(`# ready after ${Math.round(performance.now() - beginMs)} ms\n`)
    assert.equal((await members()).length, 3)
  })

  void test('by default, the members refuse a stranger on their election port', async () => {
    // This pod passes the NetworkPolicy, as every pod would without an enforcing network plug-in.
    const script = `
      const end = verdict => () => { console.log(verdict); process.exit() }
      const socket = tls.connect(3888, '${NAME}-0.${NAME}-headless', { rejectUnauthorized: false })
      socket.on('secureConnect', () => { console.log('TLS'); setTimeout(end('accepted'), 10000) })
      socket.on('error', () => {}).on('close', end('refused')).resume()`
    const printed = await kubectl(
      'exec',
      `${NAME}-1`,
      '-c',
      'zookeeper',
      '--',
      'node',
      '-e',
      script,
    )
    assert.equal(printed.trim(), 'TLS\nrefused')
  })

  void test('the dashboard requires its password, and shows all members', async () => {
    const { url, stop } = await forward(`service/${NAME}-dashboard`, 80)
    try {
      assert.equal((await fetch(`${url}/dashboard/`)).status, 401)
      const headers = { Authorization: `Basic ${btoa(`ann:${PASSWORD}`)}` }
      const page = await fetch(`${url}/dashboard/`, { headers })
      assert.match(await page.text(), /<title>/)
      const socket = new WebSocket(`${url.replace('http', 'ws')}/live`, { headers })
      const known = new Set<number>()
      while (known.size < 3) {
        const [data] = (await within(once(socket, 'message'), 'members report', STEP_MS)) as [
          Buffer,
        ]
        const { members: seen = [] } = JSON.parse(data.toString()) as { members?: Seen[] }
        // Only the AdminServer of a member reports its number of znodes.
        for (const { id, znodes } of seen) if (znodes !== null) known.add(id)
      }
      socket.terminate()
    } finally {
      stop()
    }
  })

  void test('zk status --cluster reaches the members through the API server', async () => {
    const args = ['dist/cli/zk.js', '--json', 'status', '--cluster', NAME]
    const status = JSON.parse(await command(process.execPath, ...args)) as ClusterStatus
    assert.deepEqual([status.hasQuorum, status.gap], [true, null])
    const roles = status.members.map(({ role, isAsked }) => `${isAsked} ${role}`)
    assert.deepEqual(roles.toSorted(), ['true follower', 'true follower', 'true leader'])
  })

  void test("the image contains Apache's commands, which connect to the member of the pod", async () => {
    const pod = await leader()
    const run = async (name: string, ...args: readonly string[]): Promise<string> => {
      const program = ['node', `/app/bin/${name}`, ...args]
      return await kubectl('exec', pod, '-c', 'zookeeper', '--', ...program)
    }
    assert.match(await run('zkServer.sh', 'status'), /^Mode: leader$/m)
    assert.match(await run('zk', 'health'), /^The member serves\.$/m)
    // A new ensemble has no log yet.
    await run('zk', 'create', '/written')
    await run('zk', 'delete', '/written')
    const [log = ''] = (await run('zk', 'log', '--json', '--check', LOGS)).split('\n')
    const { file, problems } = JSON.parse(log) as { file: string; problems: readonly string[] }
    assert.deepEqual(problems, [])
    assert.match(await run('zkTxnLogToolkit.sh', file), /^EOF reached after \d+ txns\.$/m)
  })

  void test('clients do not notice a restart of all voters', async () => {
    const old = await uids()
    const report = await underLoad('restart', async () => {
      await restartAll()
      await replaced(old)
      await ready(3)
    })
    assertUnnoticed(report)
  })

  void test('the pod of the leader is deleted', async () => {
    const old = await leader()
    const report = await underLoad('leader', async () => {
      const uid = await uidOf(old)
      await kubectl('delete', 'pod', old, '--wait=false')
      await replaced(new Set([uid]))
      await ready(3)
    })
    assertUnnoticed(report)
  })
})
