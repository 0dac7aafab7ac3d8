import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { connect } from '../../../client/io/index.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { Server } from '../harness/server.ts'
import { pause, poll } from '../harness/wait.ts'

test('a standalone server that is paused does not blame its disk', async t => {
  const [port = 0, adminPort = 0] = await freePorts(2)
  const server = new Server('ours', { cfg: { forceSync: 'yes' } }, port, adminPort)
  await server.start()
  t.after(() => server.stop())
  await using zk = await connect(server.connectString)
  // The watchdog starts two seconds after the server.
  await pause(3000)
  const end = new AbortController()
  const writing = (async () => {
    while (!end.signal.aborted) await zk.setData('/', 'value')
  })()
  // Most of these pauses begin during a write.
  for (let i = 0; i < 4; i++) {
    await pause(400)
    await server.suspend()
    await pause(1500)
    server.resume()
  }
  end.abort()
  await writing
  assert.doesNotMatch(server.log, /slow write|does not end/)
})

test('an ACL on the root hides the log, the settings and the user names', async t => {
  const [port = 0, adminPort = 0] = await freePorts(2)
  const cfg = {
    'admin.enableServer': true,
    'DigestAuthenticationProvider.superDigest': `super:${createHash('sha1').update('super:secret').digest('base64')}`,
    snapCount: 123_456,
  }
  const server = new Server('ours', { cfg }, port, adminPort)
  await server.start()
  t.after(() => server.stop())
  await using zk = await connect(server.connectString, {
    auth: [{ scheme: 'digest', auth: 'alice:x' }],
  })
  await zk.setAcl('/', [{ scheme: 'auth', id: '', perms: 31 }])
  const ask = async (command: string, authorization?: string): Promise<string> => {
    await zk.exists('/zookeeper')
    const headers = authorization === undefined ? {} : { authorization }
    return (await fetch(`http://127.0.0.1:${adminPort}/commands/${command}`, { headers })).text()
  }
  await ask('top', 'digest super:secret')
  await pause(1100)
  for (const [command, detail] of [
    ['top', /alice/],
    ['cons?users=true&details=true', /alice/],
    ['diagnostics', /123456/],
    ['icfg', /123456/],
    ['sysp', /123456/],
    ['conf', /data_dir/],
    ['env', /host\.name/],
    ['recent_log', /starting/],
  ] as const) {
    assert.match(await ask(command, 'digest super:secret'), detail, command)
    for (const login of [undefined, 'digest bob:x']) {
      assert.doesNotMatch(await ask(command, login), detail, command)
    }
  }
  assert.match(await ask('monitor'), /standalone/)
})

test('a refusal and a crash reach zabstate and Prometheus, and the address needs a login', async t => {
  const [port = 0, adminPort = 0, metricsPort = 0] = await freePorts(3)
  const cfg = {
    'admin.enableServer': true,
    'DigestAuthenticationProvider.superDigest': `super:${createHash('sha1').update('super:secret').digest('base64')}`,
    'metricsProvider.className':
      'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
    'metricsProvider.httpPort': metricsPort,
    '4lw.commands.whitelist': 'srvr',
  }
  const server = new Server('ours', { cfg }, port, adminPort)
  t.after(() => server.stop())
  const get = (url: string, authorization?: string): Promise<string> =>
    poll(`${url} answers`, () =>
      fetch(url, { headers: authorization === undefined ? {} : { authorization } }).then(
        response => response.text(),
        () => undefined,
      ),
    )
  const zabState = `http://127.0.0.1:${adminPort}/commands/zabstate`
  for (const end of ['terminate', 'kill'] as const) {
    await server.start()
    await get(zabState)
    await server[end]()
  }
  await server.start()
  await using zk = await connect(server.connectString)
  await zk.setAcl('/', [{ scheme: 'digest', id: 'alice:hash', perms: 31 }])
  await assert.rejects(zk.getData('/'))
  await fourLetter(port, 'mntr')
  const open = await get(zabState)
  assert.match(open, /"noAuth".*"fourLetterWord".*"killed".*needs_login/s)
  assert.doesNotMatch(open, /127\.0\.0\.1|mntr/)
  assert.match(await get(zabState, 'digest super:secret'), /"fourLetterWord".*127\.0\.0\.1.*mntr/s)
  const metrics = await get(`http://127.0.0.1:${metricsPort}/metrics`)
  assert.match(metrics, /^zkcluster_refusals_total\{kind="noAuth",?\} 1(\.0)?$/m)
  assert.match(metrics, /^zkcluster_recent_crashes 1(\.0)?$/m)
  assert.doesNotMatch(metrics, /127\.0\.0\.1/)
})
