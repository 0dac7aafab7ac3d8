/** The answers for members whose client ports refuse some clients, now or after a restart. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { Authority, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { Ensemble, OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { Client } from '../harness/client.ts'
import { Server } from '../harness/server.ts'
import { splice } from '../harness/splice.ts'
import { AUTHORITY, pemStores } from '../harness/tls-files.ts'
import { until } from '../harness/wait.ts'

void test('a restart that would lock out the TLS clients gets no yes', async t => {
  const [port = 0, adminPort = 0, securePort = 0] = await freePorts(3)
  const stores = pemStores('ssl.', 'server', AUTHORITY.issue({ name: 'zk', ...LOCALHOST }))
  const cfg = { ...stores, secureClientPort: securePort, 'admin.enableServer': true }
  const server = new Server('ours', { cfg }, port, adminPort)
  t.after(() => server.stop())
  await server.start()
  await until('the AdminServer runs', () => server.log.includes('"event":"serving"'))
  const { key, certificate: cert } = AUTHORITY.issue({ name: 'application' })
  const tls = { key, cert, ca: AUTHORITY.certificate }
  const client = await Client.connect(securePort, {}, '127.0.0.1', tls)
  const status = () => typed(server.connectString, ['status --wait 0'])
  assert.doesNotMatch((await status()).out, /TLS/)

  const trustStore = stores['ssl.trustStore.location']!
  const other = new Authority('staging').certificate
  writeFileSync(trustStore, AUTHORITY.certificate + other)
  assert.doesNotMatch((await status()).out, /TLS/, 'a further CA locks out nobody')
  writeFileSync(trustStore, other)
  assert.match((await status()).out, /trust store no longer accepts .* its TLS clients/)
  writeFileSync(trustStore, AUTHORITY.certificate)

  const settings = readFileSync(server.configFile, 'utf8')
  writeFileSync(server.configFile, settings.replace(/^secureClientPort=.*/m, ''))
  const refused = await status()
  assert.match(refused.out, /TLS clients could not connect again, .* has no TLS port/)
  assert.equal(refused.exitCode, 1)
  await client.close()
  assert.equal((await status()).exitCode, 0, 'an unused port may go')
})

void test('a leader with leaderServes=no counts as a healthy voter', async t => {
  const cfg = { 'admin.enableServer': true, leaderServes: 'no' }
  const ensemble = await Ensemble.prepare([OURS, OURS, OURS], { cfg })
  t.after(() => ensemble.stop())
  for (const { server } of ensemble.members) await server.launch()
  const servers = ensemble.members.map(({ port }) => `127.0.0.1:${port}`).join()
  const ports = ensemble.members.map(({ ports }) => ports.admin).join()
  const zk = (line: string) => typed(servers, [`${line} --wait 60 --admin-port ${ports}`])
  assert.match((await zk('status')).out, /\n\nQuorum: 3 of 3 voters serve; 1 of them may fail\.\n$/)
  for (const { id } of ensemble.members) assert.equal((await zk(`ok-to-stop ${id}`)).exitCode, 0)
})

void test('zk opens its session on a follower that has only just begun to serve', async t => {
  const cfg = { 'admin.enableServer': true, leaderServes: 'no' }
  const ensemble = await Ensemble.prepare([OURS, OURS, OURS], { cfg })
  t.after(() => ensemble.stop())
  for (const { server } of ensemble.members) await server.launch()
  const ports = ensemble.members.map(({ ports }) => ports.admin).join()
  const all = ensemble.members.map(({ port }) => `127.0.0.1:${port}`).join()
  const table = (await typed(all, [`status --wait 60 --admin-port ${ports}`])).out
  const portOf = (role: string) => Number(new RegExp(`:(\\d+) +${role} `).exec(table)?.[1])

  let connections = 0
  const late = createServer(socket => {
    if (connections++ > 0) splice(socket, connect(portOf('follower'), '127.0.0.1'))
    else socket.resume().end('This ZooKeeper instance is not currently serving requests\n')
  })
  const [latePort = 0] = await freePorts(1)
  await once(late.listen(latePort, '127.0.0.1'), 'listening')
  t.after(() => late.close())
  const { out } = await typed(`127.0.0.1:${portOf('leader')},127.0.0.1:${latePort}`, ['status'])
  assert.match(out, /^Quorum: 3 of 3 voters serve; 1 of them may fail\.$/m)
})

void test('zk finds the other members although it can open no session', async () => {
  const cfg = {
    'admin.enableServer': true,
    'enforce.auth.enabled': true,
    'enforce.auth.schemes': 'digest',
  }
  await withEnsemble([OURS, OURS, OURS], { cfg }, async ensemble => {
    const { out, exitCode } = await typed(`127.0.0.1:${ensemble.member(1).port}`, [
      'status --wait 30',
    ])
    assert.match(out, /^Not checked: whether clients can open sessions/m)
    assert.match(out, /^Quorum: 3 of 3 voters serve; .* as far as could be checked/m)
    assert.equal(exitCode, 0)
  })
})
