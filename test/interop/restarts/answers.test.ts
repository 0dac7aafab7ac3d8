/** What the tools say about a standalone server, and about an ensemble with Apache in it. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import {
  appendFileSync,
  closeSync,
  cpSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { typed } from '../../../cli/io/testing/run.ts'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { type Member, OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { Client, ok } from '../harness/client.ts'
import { http } from '../harness/http.ts'
import { Server } from '../harness/server.ts'
import { AUTHORITY, pemStores } from '../harness/tls-files.ts'
import { poll, until } from '../harness/wait.ts'
import { needProgram, run } from '../peers/command.ts'

void test('a standalone server is refused for its size, and later for a damaged log, a copy and a typo', async t => {
  const [port = 0, adminPort = 0, metricsPort = 0] = await freePorts(3)
  const cfg = {
    'admin.enableServer': true,
    'metricsProvider.className':
      'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
    'metricsProvider.httpPort': metricsPort,
  }
  const server = new Server('ours', { cfg }, port, adminPort)
  t.after(() => server.stop())
  await server.start()
  await until('the AdminServer runs', () => server.log.includes('"event":"serving"'))
  const client = await Client.connect(port)
  for (let i = 0; i < 20; i++) ok(await client.create(`/znode-${i}`))
  await client.close()
  const zk = (line: string) => typed(server.connectString, [line])
  const obstacles = async (): Promise<string[]> => {
    const { text } = await http(metricsPort, '/metrics')
    return [...text.matchAll(/^zkcluster_stop_obstacle\{kind="(\w+)",?\} 1/gm)].map(
      ([, kind]) => kind!,
    )
  }

  const healthy = await zk('ok-to-stop')
  assert.match(
    healthy.out,
    /^The server may not stop, because writes would stop\.\nIt runs standalone/,
  )
  assert.deepEqual(await obstacles(), ['size'])
  assert.equal((await zk('status --wait 0')).exitCode, 0)

  const folder = join(server.dataDir, 'version-2')
  const log = openSync(
    join(folder, readdirSync(folder).find(name => name.startsWith('log.'))!),
    'r+',
  )
  writeSync(log, 'garbage', 400)
  closeSync(log)
  const damaged = await zk('status --wait 0')
  assert.match(damaged.out, /would not come back: its data is damaged/)
  assert.equal(damaged.exitCode, 1)
  assert.deepEqual(await obstacles(), ['start', 'size'])
  await http(adminPort, '/commands/snapshot', { headers: { Authorization: 'digest any:one' } })
  assert.equal((await zk('status --wait 0')).exitCode, 0, 'the remedy works')
  assert.equal((await zk('create /znode-after-the-remedy')).exitCode, 0)

  const settings = readFileSync(server.configFile, 'utf8')
  const withDataDir = (path: string): void =>
    writeFileSync(server.configFile, settings.replace(/^dataDir=.*/m, `dataDir=${path}`))
  const [copy, link] = [`${server.dataDir}-copy`, `${server.dataDir}-link`]
  t.after(() => [copy, link].map(path => rmSync(path, { recursive: true, force: true })))
  cpSync(server.dataDir, copy, { recursive: true })
  withDataDir(copy)
  assert.match((await zk('ok-to-stop')).out, /names other folders than those that hold its data/)
  symlinkSync(server.dataDir, link)
  withDataDir(link)
  assert.equal((await zk('status --wait 0')).exitCode, 0, 'a link names the same folder')
  writeFileSync(server.configFile, settings)

  appendFileSync(server.configFile, 'tickTime=soon\n')
  assert.match(
    (await zk('doctor --quick')).out,
    /^Problem: The server would not come back: .*tickTime=soon/,
  )
  assert.equal((await zk('status')).exitCode, 0, 'it still commits')
  await server.terminate()
  await server.start()
  assert.deepEqual((await zk('ls /')).out.match(/znode-/g)?.length, 21)
})

void test('with Apache the answer is unknown, which blocks nothing and disturbs no member', async () => {
  const plans = [{ kind: 'apache', cfg: { 'admin.enableServer': false } } as const, OURS, OURS]
  await withEnsemble(plans, { cfg: { 'admin.enableServer': true } }, async ensemble => {
    const zk = (line: string) => typed(`127.0.0.1:${ensemble.member(2).port}`, [line])
    const waited = await zk('status --wait 30')
    assert.match(
      waited.out,
      /Not checked: the files and connections of member 1,.*\n.*as far as could be checked/,
    )
    assert.equal(waited.exitCode, 0)
    const complaints = (): number =>
      ensemble.member(1).countLogged(/QuorumCnxManager|LearnerHandler/)
    const before = complaints()
    for (const id of [1, 2]) assert.equal((await zk(`ok-to-stop ${id}`)).exitCode, 2)
    assert.equal(complaints(), before)
    await ensemble.member(3).server.kill()
    await ensemble.awaitServing()
    assert.equal((await zk('ok-to-stop 1')).exitCode, 1)
  })
})

void test('a member that would need voters that are not running yet gets no yes', async () => {
  await withEnsemble(
    [OURS, OURS, OURS],
    { cfg: { 'admin.enableServer': true, reconfigEnabled: false }, keepConfig: true },
    async ensemble => {
      const zk = (line: string) => typed(`127.0.0.1:${ensemble.member(2).port}`, [line])
      const { server } = ensemble.member(1)
      const addVoter = async (id: number): Promise<void> => {
        const ports = await freePorts(2)
        appendFileSync(server.configFile, `server.${id}=127.0.0.1:${ports.join(':')}\n`)
      }
      for (const id of [4, 5]) await addVoter(id)
      assert.match((await zk('ok-to-stop --wait 30 1')).out, /^Member 1 may stop/)
      await addVoter(6)
      assert.match((await zk('ok-to-stop 1')).out, /^It is unknown.*\n.*lists new voters/)
      await server.terminate()
      await server.launch()
      const report = await poll(
        'member 1 says why it is out',
        async () => {
          const { out } = await zk('status')
          return /Member 1 cannot join/.test(out) ? out : undefined
        },
        60_000,
        500,
      )
      assert.match(report, /^Quorum: 2 of 3 voters serve/m)
    },
  )
})

void test('zk gets its answer from AdminServers that demand HTTPS and a client certificate', async () => {
  const stores = pemStores('ssl.quorum.', 'admin', AUTHORITY.issue({ name: 'zk', ...LOCALHOST }))
  const cfg = {
    ...stores,
    'admin.enableServer': true,
    'admin.forceHttps': true,
    'admin.needClientAuth': true,
  }
  await withEnsemble([OURS, OURS, OURS], { cfg }, async ensemble => {
    const zk = async (line: string, own: Readonly<Record<string, string>>): Promise<string> => {
      const flags = Object.entries(own).map(([key, value]) => `-D${key}=${value}`)
      const server = ['-server', `127.0.0.1:${ensemble.member(1).port}`]
      const args = [
        join(import.meta.dirname, '../../../cli/io/zk.ts'),
        ...server,
        ...line.split(' '),
      ]
      const env = { ...process.env, CLIENT_JVMFLAGS: flags.join(' ') }
      return (await promisify(execFile)(process.execPath, args, { env })).stdout
    }
    const own = pemStores('zookeeper.ssl.', 'user', AUTHORITY.issue({ name: 'alice' }))
    assert.match(await zk('ok-to-stop --wait 30 2', own), /^Member 2 may stop\./)
    assert.equal(ensemble.member(2).logged(/a connection was refused/), undefined)
    const ports = ensemble.members.map(member => member.ports.admin).join()
    assert.match(
      await zk(`ok-to-stop --wait 30 --admin-port ${ports} 2`, own),
      /^Member 2 may stop\./,
    )
    assert.match(
      await zk('status', {}),
      /Not checked: .* HTTPS to .* has failed \(.*certificate.*\)/,
    )
  })
})

void test('self-checks replace no connection between the members, and log nothing', async () => {
  await withEnsemble(
    [OURS, OURS, OURS],
    { cfg: { 'admin.enableServer': true, syncLimit: 20 } },
    async ({ members }) => {
      const [first] = members as [Member]
      assert.equal((await typed(`127.0.0.1:${first.port}`, ['ok-to-stop --wait 30'])).exitCode, 0)
      const ports = members.flatMap(({ ports }) => [
        `sport = :${ports.election}`,
        `sport = :${ports.quorum}`,
      ])
      const links = async (): Promise<string[]> => {
        const table = await run('ss', ['-Htn', 'state', 'established', `( ${ports.join(' or ')} )`])
        return table
          .trim()
          .split('\n')
          .map(line => line.trim().split(/\s+/).slice(2).join(' '))
          .sort()
      }
      await needProgram('ss', ['iproute2'])
      // Three election links and two quorum links, without a test connection that is just open.
      const before = await poll('only the lasting links are open', async () => {
        const open = await links()
        return open.length === 5 ? open : undefined
      })
      const logged = (): number[] =>
        members.map(member => member.countLogged(/link|connection|vote/))
      const lines = logged()
      for (let i = 0; i < 10; i++) await http(first.ports.admin, '/commands/ok_to_stop')
      const after = await links()
      assert.deepEqual(
        before.filter(link => !after.includes(link)),
        [],
      )
      assert.deepEqual(logged(), lines)
    },
  )
})
