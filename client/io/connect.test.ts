/** How clients connect, and the errors when they cannot. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { createServer } from 'node:tls'
import { Authority, LOCALHOST } from '../../tools/certificates.ts'
import { freePorts } from '../../tools/free-ports.ts'
import { serversOf } from './balance.ts'
import { Choice } from './choice.ts'
import { type ConnectOptions, connect } from './index.ts'
import { fails } from './testing/stage.ts'

const [unusedPort = 0] = await freePorts(1)
const NO_SERVER = `127.0.0.1:${unusedPort}`

void test('no server listens: each is named, with its reason', async () => {
  const error = await fails(connect(NO_SERVER, { connectTimeoutMs: 2000 }), 'connectionLoss')
  assert.match(error.message, new RegExp(`${NO_SERVER}: connect ECONNREFUSED`))
  const reason = new Error('enough')
  const signal = AbortSignal.timeout(100)
  await assert.rejects(connect(NO_SERVER, { signal }), { name: 'TimeoutError' })
  await assert.rejects(connect(NO_SERVER, { signal: AbortSignal.abort(reason) }), reason)
  // @ts-expect-error: as JavaScript may call it
  await fails(connect(NO_SERVER, { strategy: 'best' }), 'badArguments')
  await fails(connect(NO_SERVER, { sessionTimeoutMs: Number.NaN }), 'badArguments')
  await fails(connect(NO_SERVER, { rebalanceMs: -1 }), 'badArguments')
  // JavaScript lets callers pass such values.
  await fails(connect(NO_SERVER, { auth: 'digest:a:b' as unknown as [] }), 'badArguments')
  await fails(connect(undefined as unknown as string), 'badArguments')
  const unset = undefined as unknown as string
  const wrong: readonly ConnectOptions[] = [
    { auth: [{ scheme: unset, auth: 'a:b' }] },
    { sasl: { user: 'a', password: unset } },
    { session: { id: 5 as unknown as bigint, password: new Uint8Array(16) } },
    { session: { id: 5n, password: JSON.parse('{"0":1}') as Uint8Array } },
  ]
  for (const options of wrong) await fails(connect(NO_SERVER, options), 'badArguments')
})

void test('a client waits for servers longer than a request may take', async () => {
  const startedMs = performance.now()
  const options = { sessionTimeoutMs: 100, connectTimeoutMs: 500 }
  await fails(connect(NO_SERVER, options), 'connectionLoss')
  const tookMs = performance.now() - startedMs
  assert.ok(tookMs > 490, `it gives up after ${tookMs} ms`)
})

void test('a server that asks for a certificate: the error says only that', async t => {
  const authority = new Authority('authority')
  const { key, certificate: cert } = authority.issue({ name: 'server', ...LOCALHOST })
  const ca = authority.certificate
  const server = createServer({ key, cert, ca, requestCert: true, rejectUnauthorized: true })
  t.after(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const tls = { ca, servername: 'localhost' }
  const attempt = connect(`127.0.0.1:${port}`, { tls, connectTimeoutMs: 2000 })
  const { message } = await fails(attempt, 'connectionLoss')
  assert.match(message, new RegExp(`: 127.0.0.1:${port}: tlsv13 alert certificate required( |$)`))
})

void test('the servers of a configuration', () => {
  const config = [
    'server.1=zk-1:2888:3888:participant;0.0.0.0:2181',
    'server.2=zk-2:2888:3888:participant;clients-2:2182',
    'server.3=zk-3:2888:3888:observer',
    'version=100000000',
  ].join('\n')
  assert.deepEqual(serversOf(config, [], false), [
    { host: 'zk-1', port: 2181 },
    { host: 'clients-2', port: 2182 },
  ])
  const given = [
    { host: 'zk', port: 2281 },
    { host: 'zk-1', port: 2282 },
  ]
  assert.deepEqual(serversOf(config, given, true), [
    { host: 'zk-1', port: 2282 },
    { host: 'clients-2', port: 2281 },
    { host: 'zk-3', port: 2281 },
  ])
  assert.deepEqual(serversOf('', given, false), [])
})

void test('a client returns to the given servers if those of the configuration fail', async () => {
  const at = (port: number) => [{ host: '127.0.0.1', port }]
  const choice = new Choice(at(1), { choose: all => all }, { turn: 0, seed: 0 }, () => undefined)
  choice.found(at(2))
  for (const port of [2, 1, 2]) {
    assert.equal((await choice.inOrder())[0]?.port, port)
    choice.allFailed()
  }
})
