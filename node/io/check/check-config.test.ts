import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { freePorts } from '../dev/free-ports.ts'
import { loadMemberConfig } from '../process/member-config.ts'
import { checkConfig } from './check-config.ts'

const MAIN = join(import.meta.dirname, '..', '..', 'main.ts')
const LINUX = { skip: process.platform !== 'linux' && 'needs /proc' }
const IPV4 = '-Djava.net.preferIPv4Stack=true'
const [client, admin, metrics, ...links] = await freePorts(7)

function setUp(t: TestContext, lines: string = '') {
  const folder = mkdtempSync(join(tmpdir(), 'check-'))
  t.after(() => rmSync(folder, { recursive: true, maxRetries: 3 }))
  const path = join(folder, 'zoo.cfg')
  writeFileSync(
    path,
    `dataDir=${folder}\nclientPort=${client}\nadmin.serverPort=${admin}\n${lines}`,
  )
  const check = (flags: string = '') =>
    checkConfig(loadMemberConfig([path], new Map([['SERVER_JVMFLAGS', flags]])).config)
  return { folder, path, check }
}

test('the check names ignored settings and new ports, and writes nothing', async t => {
  const { folder, check } = setUp(t, 'tickTim=1')
  const { text, isValid } = await check('-Xmx1g')
  assert.ok(isValid)
  assert.match(text, /^Warning: tickTim in zoo.cfg has no effect/m)
  assert.match(text, /^Warning: .*-Xmx1g is meant for Java/m)
  assert.match(text, new RegExp(`^Warning: The AdminServer would open port ${admin} `, 'm'))
  assert.match(text, new RegExp(`${client} +clients +all IPv4 and IPv6 addresses`))
  assert.deepEqual(readdirSync(folder), ['zoo.cfg'])
  for (const setting of ['serverAddress=127.0.0.1', 'enableServer=false']) {
    assert.doesNotMatch((await check(`-Dzookeeper.admin.${setting}`)).text, /would open/)
  }
})

test('the check warns about data in /tmp', async t => {
  const { text } = await setUp(t, 'dataLogDir=/tmp/zookeeper').check()
  assert.match(text, /^Warning: .tmp.zookeeper.version-2 is in .tmp/m)
})

test('a key store, a data directory or a port that would stop the start is an error', async t => {
  for (const [lines, error] of [
    [
      `secureClientPort=${metrics}\nssl.keyStore.location=${MAIN}\nssl.keyStore.type=PEM`,
      /^Error: TLS/,
    ],
    [`dataLogDir=${MAIN}/logs`, /^Error: The data directory is not accessible/],
    [`admin.serverPort=${client}`, /^Error: Port \d+ is set twice: clients and AdminServer/],
    ['datadir.autocreate=false', /^Error: .*version-2 does not exist/],
  ] as const) {
    const { text, isValid } = await setUp(t, lines).check()
    assert.match(text, error)
    assert.ok(!isValid)
  }
})

test('flags that only the running Apache server has are named, without secrets', LINUX, async t => {
  const { path, check } = setUp(t, 'snapCount=500')
  const needed = ['-Djute.maxbuffer=4194304', '-Dzookeeper.ssl.keyStore.password=hunter2']
  const others = ['-Dzookeeper.snapCount=9', '-Dzookeeper.log.dir=/logs', '-Dfile.encoding=UTF-8']
  const main = 'org.apache.zookeeper.server.quorum.QuorumPeerMain'
  const apache = spawn('sh', ['-c', 'echo; read line', 'java', ...needed, ...others, main, path])
  t.after(() => apache.kill())
  await once(apache.stdout, 'data')
  const { text } = await check('-Djute.maxbuffer=2000000')
  assert.match(text, /=4194304. This member would use 2000000/)
  assert.deepEqual(
    text.match(/(?<=Apache server has )[^=]+/g),
    needed.map(flag => flag.split('=')[0]),
  )
  assert.doesNotMatch(text, /hunter2/)
  assert.doesNotMatch((await check(needed.join(' '))).text, /Apache server/)
  assert.doesNotMatch((await setUp(t).check()).text, /Apache server/)
})

test('a member opens the predicted ports, only for IPv4', { ...LINUX, tags: ['slow'] }, async t => {
  const { folder, path } = setUp(
    t,
    `initLimit=5\nsyncLimit=2\nquorumListenOnAllIPs=true\nmetricsProvider.httpPort=${metrics}
metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
server.1=127.0.0.1:${links[0]}:${links[1]}\nserver.2=127.0.0.1:${links[2]}:${links[3]}`,
  )
  writeFileSync(join(folder, 'myid'), '1')
  const env = { ...process.env, SERVER_JVMFLAGS: IPV4 }
  const member = spawn(process.execPath, [MAIN, path], {
    env: { ...env, ZK_STARTED_FD: '3', JOURNAL_STREAM: '1:1' },
    stdio: ['ignore', 'pipe', 'inherit', 'pipe'],
  })
  t.after(() => member.kill('SIGKILL'))
  // Member 2 is missing, so the start is reported without a quorum.
  const [logged] = await Promise.all([once(member.stdout!, 'data'), once(member.stdio[3]!, 'data')])
  assert.match(String(logged), /^\{.*"event":"starting","version":"\d/)
  const checked = spawnSync(process.execPath, [MAIN, '--check', path], { env, encoding: 'utf8' })
  assert.equal(checked.status, 0)
  assert.doesNotMatch(checked.stdout, /would open/)
  const open = checked.stdout.match(/\d+(?= .* all IPv4 addresses +open now)/g)?.map(Number) ?? []
  assert.deepEqual(open, [client, links[1], admin, metrics])
  // A socket for both protocols would be listed in tcp6 instead.
  const ipv4 = readFileSync('/proc/self/net/tcp', 'utf8')
  for (const port of open)
    assert.match(ipv4, new RegExp(` 0{8}:0*${port.toString(16)} \\S+ 0A `, 'i'))
})
