/** How clients connect, and the errors when they cannot. */

import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import { createServer as createTcpServer } from 'node:net'
import type { TestContext } from 'node:test'
import { test } from 'node:test'
import { createServer } from 'node:tls'
import { ErrorCode } from '../../lib/wire/errors.ts'
import { Reader } from '../../lib/wire/reader.ts'
import {
  type ConnectRequest,
  connectRequest,
  connectResponse,
} from '../../lib/wire/records/proto.ts'
import { Writer } from '../../lib/wire/writer.ts'
import { Authority, LOCALHOST } from '../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../tools/test-helpers/free-ports.ts'
import type { LinkEvents } from '../driver.ts'
import { SessionDriver } from '../driver.ts'
import { oldMemberQueries } from '../migration/io/questions.ts'
import { STRATEGIES, type Strategy } from '../strategy.ts'
import { ConnectionBalancer, clientAddressesInConfig } from './balance.ts'
import { type ConnectOptions, connect } from './index.ts'
import { SYSTEM_PORTS } from './ports.ts'
import { ServerChoice } from './server-choice.ts'
import { askFourLetterWord } from './sockets.ts'
import { fails } from './testing/scene-helpers.ts'
import { SocketTransport } from './transport.ts'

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

void test('a first answer that comes just too late gives an error, not a closed client', async t => {
  const answerLate = async (socket: Socket): Promise<void> => {
    const next = async () => (await once(socket, 'data'))[0] as Buffer
    await next()
    // The length, the protocol version, the timeout, the session id, and an empty password.
    socket.write(
      Buffer.from(
        '00000014 00000000 00007530 0000000000000001 00000000'.replaceAll(' ', ''),
        'hex',
      ),
    )
    // The second request closes the session, because the time is up.
    for (const request of [await next(), await next()]) {
      const reply = Buffer.alloc(20)
      reply.writeInt32BE(16)
      request.copy(reply, 4, 4, 8)
      reply.writeInt32BE(ErrorCode.noNode, 16)
      socket.write(reply)
    }
    socket.end()
  }
  const server = createTcpServer(socket => void answerLate(socket))
  t.after(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  await fails(connect(`127.0.0.1:${port}`, { connectTimeoutMs: 1000 }), 'connectionLoss')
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
  assert.match(
    message,
    new RegExp(
      `: 127.0.0.1:${port}: the other side requires a certificate, and this side has shown none( |$)`,
    ),
  )
})

void test('the servers of a configuration', () => {
  const config = [
    'server.1=zk-1:2888:3888:participant;0.0.0.0:2181',
    'server.2=zk-2:2888:3888:participant;clients-2:2182',
    'server.3=zk-3:2888:3888:observer',
    'version=100000000',
  ].join('\n')
  assert.deepEqual(clientAddressesInConfig(config, [], false), [
    { host: 'zk-1', port: 2181 },
    { host: 'clients-2', port: 2182 },
  ])
  const given = [
    { host: 'zk', port: 2281 },
    { host: 'zk-1', port: 2282 },
  ]
  assert.deepEqual(clientAddressesInConfig(config, given, true), [
    { host: 'zk-1', port: 2282 },
    { host: 'clients-2', port: 2281 },
    { host: 'zk-3', port: 2281 },
  ])
  assert.deepEqual(clientAddressesInConfig('', given, false), [])
})

void test('a client returns to the given servers if those of the configuration fail', async () => {
  const at = (port: number) => [{ host: '127.0.0.1', port }]
  const choice = new ServerChoice(
    at(1),
    { choose: all => all },
    { turn: 0, seed: 0 },
    () => undefined,
  )
  choice.found(at(2))
  for (const port of [2, 1, 2]) {
    assert.equal((await choice.inOrder())[0]?.port, port)
    choice.allFailed()
  }
})

/** A server that answers anything with this text. */
async function answering(t: TestContext, text: string) {
  const host = '127.0.0.1'
  const server = createTcpServer(socket =>
    socket.on('error', () => {}).once('data', () => socket.end(text)),
  )
  await once(server.listen(0, host), 'listening')
  t.after(() => server.close())
  return { host, port: (server.address() as AddressInfo).port }
}

const IN_ORDER = STRATEGIES['first-reachable']
const ASKING = { ...IN_ORDER, isAsking: true }
const STAYING = { ...IN_ORDER, isStaying: true }

/** Servers in these modes. '' closes the connection without an answer. */
async function serversIn(t: TestContext, modes: readonly string[], strategy: Strategy = IN_ORDER) {
  const places = await Promise.all(modes.map(mode => answering(t, mode && `Mode: ${mode}\n`)))
  const choice = new ServerChoice(places, strategy, { turn: 0, seed: 1 }, () => undefined)
  const transport = new SocketTransport(choice)
  /** Returns the index of the server, when the connection has ended. */
  const dial = async () => {
    await new Promise(lost =>
      transport.dial({
        opened: () => transport.send(Buffer.from('srvr')),
        received: () => {},
        lost,
      }),
    )
    return places.findIndex(({ host, port }) => transport.server === `${host}:${port}`)
  }
  return { choice, transport, dial }
}

void test('each server is tried in turn, a lost one last, and a preferred one once', async t => {
  const refusing = await serversIn(t, ['', '', ''])
  const rounds = t.mock.method(refusing.choice, 'allFailed').mock
  for (const index of [0, 1, 2, 0]) assert.equal(await refusing.dial(), index)
  assert.equal(rounds.callCount(), 1)
  const { choice, transport, dial } = await serversIn(t, ['leader', 'follower', 'follower'])
  for (const index of [0, 1, 0]) assert.equal(await dial(), index)
  transport.prefer((await choice.inOrder())[2]!)
  for (const index of [2, 0]) assert.equal(await dial(), index)
})

void test('a strategy that asks learns the mode and latency of the servers that serve', async t => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const { choice } = await serversIn(t, ['leader', '', 'observer'], ASKING)
  assert.deepEqual(
    (await choice.inOrder()).map(({ mode, latencyMs }) => [mode, latencyMs !== undefined]),
    [
      ['leader', true],
      [undefined, false],
      ['observer', true],
    ],
  )
})

void test('with observers-first, the first connection goes to the observer', async t => {
  // Without timers, no answer can be too late.
  t.mock.timers.enable({ apis: ['setTimeout'] })
  for (const index of [0, 1, 2]) {
    const modes = ['leader', 'follower'].toSpliced(index, 0, 'observer')
    const { dial } = await serversIn(t, modes, STRATEGIES['observers-first'])
    assert.equal(await dial(), index)
  }
})

for (const [what, state, first, at, strategy, movesTo, nextMs] of [
  ['returns to its preferred server', 'connected', 'leader', 1, IN_ORDER, 0, 120_000],
  ['stays with its preferred server', 'connected', 'leader', 0, IN_ORDER, undefined, 60_000],
  ['stays if its strategy says so', 'connected', 'leader', 1, STAYING, undefined, 60_000],
  ['avoids a server that does not serve', 'connected', '', 1, IN_ORDER, undefined, 60_000],
  ['avoids a server without a quorum', 'connected', 'read-only', 1, IN_ORDER, undefined, 60_000],
  ['leaves a server without a quorum', 'read-only', 'read-only', 0, STAYING, 2, 1000],
  ['leaves a server that has answered', 'connected', 'leader', 2, ASKING, 0, 120_000],
  [
    "stays with a server whose mode it doesn't know",
    'connected',
    'leader',
    1,
    ASKING,
    undefined,
    60_000,
  ],
] as const) {
  void test(`at a periodic check, a client ${what}`, async t => {
    const { choice, transport, dial } = await serversIn(t, [first, '', 'follower'], strategy)
    transport.prefer((await choice.inOrder())[at]!)
    await dial()
    const driver = new SessionDriver(
      { timeoutMs: 1, readOnly: true, renew: false, requestMaxBytes: 1, sasl: undefined, auth: [] },
      { ...SYSTEM_PORTS, transport },
    )
    t.mock.getter(driver.session, 'state', () => state)
    const moves = t.mock.method(driver, 'move').mock
    t.mock.method(Math, 'random', () => 0.5)
    // No timer fires by itself. Only that of the next check is unreferenced.
    let planned = Promise.withResolvers<{ check: () => void; ms: number }>()
    t.mock.method(globalThis, 'setTimeout', (check: () => void, ms: number) => ({
      unref: () => planned.resolve({ check, ms }),
    }))
    const nextPlan = async () => {
      const plan = await planned.promise
      planned = Promise.withResolvers()
      return plan
    }
    const balance = new ConnectionBalancer(
      driver,
      transport,
      choice,
      state === 'read-only' ? 0 : 60_000,
    )
    const { check } = await nextPlan()
    check()
    assert.equal((await nextPlan()).ms, nextMs)
    assert.equal(moves.callCount() > 0 ? await dial() : undefined, movesTo)
    balance.serversChanged()
    assert.equal((await nextPlan()).ms, Math.min(nextMs, 15_000))
  })
}

void test('a migration reads the state of a server, without counting its own connection', async t => {
  const stateOf = async (text: string) => await oldMemberQueries({}).state(await answering(t, text))
  assert.deepEqual(
    await stateOf(
      'Zookeeper version: 3.8.14-abc\nConnections: 3\nZxid: 0x10000000a\nMode: leader\n',
    ),
    { mode: 'leader', version: '3.8.14', zxid: 0x10000000an, connections: 2 },
  )
  assert.deepEqual(await stateOf('HTTP/1.1 400'), { failure: 'its answer is not that of srvr' })
  assert.ok(
    'mode' in (await stateOf('This ZooKeeper instance is not currently serving requests\n')),
  )
})

void test('an unknown certificate needs the consent of `objectionTo`, and the name of the host', async t => {
  const authority = new Authority('authority')
  const { key, certificate: cert } = authority.issue({ name: 'server', ...LOCALHOST })
  const server = createServer({ key, cert }, socket =>
    socket.on('error', () => {}).once('data', () => socket.end('imok')),
  )
  t.after(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const place = { ...(server.address() as AddressInfo), name: 'zk' }
  for (const [host, tls, expected] of [
    ['localhost', { objectionTo: () => undefined }, /^imok/],
    ['localhost', { objectionTo: () => 'unknown' }, /certificate: unknown/],
    ['localhost', { objectionTo: () => 'unknown', ca: authority.certificate }, /^imok/],
    ['other', { objectionTo: () => undefined }, /and not for other/],
    ['other', { ca: authority.certificate }, /and not for other/],
  ] as const) {
    const { text, reason } = await askFourLetterWord({ ...place, host }, 'ruok', { ca: [], ...tls })
    assert.match(text || reason, expected)
  }
})

void test('the options reach the session, which needs no access to the root', async t => {
  let link: LinkEvents
  let greeting: ConnectRequest | undefined
  t.mock.method(SocketTransport.prototype, 'dial', (dialled: LinkEvents) => {
    link = dialled
    queueMicrotask(() => link.opened())
  })
  t.mock.method(SocketTransport.prototype, 'send', (bytes: Uint8Array) => {
    const [reader, writer] = [new Reader(bytes.slice(4)), new Writer()]
    const mark = writer.beginFrame()
    if (greeting === undefined) {
      greeting = connectRequest.read(reader)
      connectResponse.write(writer, { ...greeting, readOnly: false })
    } else writer.int(reader.int()).long(0n).int(ErrorCode.noAuth)
    writer.endFrame(mark)
    queueMicrotask(() => link.received(writer.copy()))
  })
  const password = Uint8Array.of(1)
  await using zk = await connect(NO_SERVER, {
    readOnly: true,
    sessionTimeoutMs: 77_000,
    requestMaxBytes: 99,
    session: { id: 2n ** 64n - 2n, password },
  })
  assert.partialDeepStrictEqual(greeting, {
    readOnly: true,
    timeOut: 77_000,
    sessionId: -2n,
    passwd: password,
  })
  await fails(zk.setData('/', new Uint8Array(99)), 'badArguments')
})
