import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { type TestContext, test } from 'node:test'
import { connect as connectTls, createServer as createTlsServer } from 'node:tls'
import { makeMetrics } from '../../../lib/base/metrics.ts'
import { Authority, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import type { Connection, Transport } from '../../pipeline/connections/connection.ts'
import { ConnectionLimits } from '../../pipeline/limits/connection-limits.ts'
import { FairQueue } from '../../pipeline/scheduling/fair-queue.ts'
import { TimeUsage } from '../../pipeline/scheduling/time-usage.ts'
import { NO_LOG, TestMember } from '../../pipeline/testing/member.ts'
import type { Server } from '../../server.ts'
import { systemClock, systemLoop } from '../clock.ts'
import type { TlsPort } from '../tls/acceptor.ts'
import { ClientListener } from './client-listener.ts'
import { DESCRIPTORS_KEPT_FREE, FileDescriptorBudget } from './descriptors.ts'

const OPTIONS = { host: '127.0.0.1', port: 0, backlog: -1, keepAlive: false }

/** The parts of a member that a listener needs. */
function makeMember(maxClientConnections: number = 3): Server {
  const metrics = makeMetrics()
  const ports = { clock: systemClock, log: { ...NO_LOG } }
  const limits = { maxClientConnections, maxConnections: 0, outstandingHandshakes: 0 }
  const { memory } = new TestMember().pipeline
  const connections = new ConnectionLimits(limits, memory, metrics, ports)
  const member = {
    metrics,
    pipeline: {
      ports,
      cycle: (work: () => void) => work(),
      broke: () => {},
      memory,
      limits: { connections },
    },
    accept: (transport: Transport) => ({
      close: () => {},
      hangUp: () => transport.destroy(),
      isOpen: true,
    }),
  }
  return member as unknown as Server
}

/** Opens five connections, of which three may stay. Resolves when the others are closed. */
async function callFiveTimes(t: TestContext, port: number): Promise<Iterable<Socket>> {
  const open = new Set<Socket>()
  t.after(() => open.forEach(socket => socket.destroy()))
  await new Promise<void>(resolve => {
    for (let i = 0; i < 5; i++) {
      const socket = connect(port, '127.0.0.1')
      open.add(socket)
      socket.on('error', () => {})
      socket.once('close', () => {
        open.delete(socket)
        if (open.size === 3) resolve()
      })
    }
  })
  return open
}

for (const isSecure of [false, true]) {
  test(`a reset reaches the client as one, ${isSecure ? 'with' : 'without'} TLS`, async t => {
    const authority = new Authority('authority')
    const { key, certificate: cert } = authority.issue({ name: 'server', ...LOCALHOST })
    const tls: TlsPort = ({ onSecure }) => {
      const server = createTlsServer({ key, cert }, onSecure)
      return socket => server.emit('connection', socket)
    }
    const member = makeMember()
    const accepted = Promise.withResolvers<Transport>()
    const accept = member.accept.bind(member)
    member.accept = (transport, ...rest) => {
      accepted.resolve(transport)
      return accept(transport, ...rest)
    }
    const listener = await ClientListener.listen(member, {
      ...OPTIONS,
      tls: isSecure ? tls : undefined,
    })
    t.after(() => listener.stopAccepting())
    const to = { port: listener.port, host: '127.0.0.1' }
    const client = isSecure ? connectTls({ ...to, ca: authority.certificate }) : connect(to)
    const transport = await accepted.promise
    transport.send(new Uint8Array(1), 1)
    await once(client, 'data')
    transport.reset?.()
    await assert.rejects(once(client, 'end'), { code: 'ECONNRESET' })
    await listener.drained()
  })
}

test('client connections leave file descriptors for the log', async t => {
  const member = makeMember()
  const options = {
    ...OPTIONS,
    descriptors: new FileDescriptorBudget(DESCRIPTORS_KEPT_FREE.clients + 3),
  }
  const warn = t.mock.method(member.pipeline.ports.log, 'warn')
  const listener = await ClientListener.listen(member, options)
  t.after(() => listener.stopAccepting())
  await callFiveTimes(t, listener.port)
  assert.equal(member.metrics.connection_rejected.value, 2)
  assert.deepEqual(
    warn.mock.calls.map(call => call.arguments[1]?.['reason']),
    ['the process may have 99 files and sockets open (ulimit -n)'],
  )
})

test('the two client ports together leave file descriptors for the log', {
  timeout: 10_000,
}, async t => {
  const member = makeMember()
  const options = {
    ...OPTIONS,
    descriptors: new FileDescriptorBudget(DESCRIPTORS_KEPT_FREE.clients + 3),
  }
  const ports = [
    await ClientListener.listen(member, options),
    await ClientListener.listen(member, options),
  ]
  t.after(() => ports.forEach(port => port.stopAccepting()))
  await callFiveTimes(t, ports[0]!.port)
  const late = connect(ports[1]!.port, '127.0.0.1')
  t.after(() => late.destroy())
  await once(late.resume(), 'close')
  assert.equal(member.metrics.connection_rejected.value, 3)
})

test('a client that stays connected after the last reply is disconnected', async t => {
  const accepted = Promise.withResolvers<Transport>()
  const accept = (transport: Transport): unknown => {
    accepted.resolve(transport)
    return { close: () => {}, hangUp: () => {}, isOpen: false }
  }
  const member = Object.assign(makeMember(), { accept })
  const listener = await ClientListener.listen(member, OPTIONS)
  t.after(() => listener.stopAccepting())
  const client = connect({ port: listener.port, host: '127.0.0.1', allowHalfOpen: true })
  t.after(() => client.destroy())
  const transport = await accepted.promise
  t.mock.timers.enable({ apis: ['setTimeout'] })
  transport.end()
  await once(client.resume(), 'end')
  t.mock.timers.tick(10_000)
  // Data for a closed socket is answered with a reset.
  const reset = once(client, 'error')
  void writeOn(client)
  const [error] = (await reset) as [Error]
  assert.match(error.message, /ECONNRESET|EPIPE/)
})

async function writeOn(client: Socket): Promise<void> {
  for (let i = 0; !client.destroyed; i++) {
    if (i === 5000) client.destroy(new Error('still open'))
    client.write('x')
    await new Promise(resolve => setImmediate(resolve))
  }
}

test('connections without a TLS handshake count towards maxClientCnxns', async t => {
  const member = makeMember()
  const warn = t.mock.method(member.pipeline.ports.log, 'warn')
  const taken: Promise<unknown>[] = []
  const tls: TlsPort = () => socket => taken.push(once(socket.resume(), 'close'))
  const listener = await ClientListener.listen(member, { ...OPTIONS, tls })
  t.after(() => listener.stopAccepting())
  for (const rejected of [2, 4]) {
    for (const socket of await callFiveTimes(t, listener.port)) socket.destroy()
    await Promise.all(taken)
    assert.equal(member.metrics.connection_rejected.value, rejected)
  }
  assert.equal(warn.mock.callCount(), 1, 'repeated refusals are logged once')
})

test('maxClientCnxns=-1 is no limit for TLS either', async t => {
  const taken = Promise.withResolvers<void>()
  const tls: TlsPort = () => () => taken.resolve()
  const listener = await ClientListener.listen(makeMember(-1), { ...OPTIONS, tls })
  t.after(() => listener.stopAccepting())
  const client = connect(listener.port, '127.0.0.1').on('error', () => {})
  t.after(() => client.destroy())
  const refused = once(client.resume(), 'close').then(() => 'refused')
  assert.equal(await Promise.race([taken.promise, refused]), undefined)
})

test('the buffers of what clients have sent do not pile up', async t => {
  const member = makeMember()
  const piece = new Uint8Array(1 << 20)
  const before = process.memoryUsage().arrayBuffers
  let most = 0
  member.pipeline.receive = () => {
    most = Math.max(most, process.memoryUsage().arrayBuffers - before)
  }
  const listener = await ClientListener.listen(member, OPTIONS)
  t.after(() => listener.stopAccepting())
  const socket = connect(listener.port, '127.0.0.1')
  for (let i = 0; i < 128; i++) socket.write(piece)
  await once(socket.end().resume(), 'close')
  assert.ok(most > 0 && most < 16 << 20, `${most} bytes of buffers`)
})

test('a busy member accepts waiting connections without serving all clients for each', async t => {
  const [readers, newcomers] = [30, 100]
  const transports: Transport[] = []
  const accept = (transport: Transport) => {
    transports.push(transport)
    return { transport, usage: new TimeUsage(), hangUp: () => transport.destroy() }
  }
  const member = Object.assign(makeMember(), { accept })
  // Only requests take time, so the result does not depend on the machine.
  let requests = 0
  const startMs = systemClock.monotonicMs()
  t.mock.method(performance, 'now', () => startMs + requests)
  t.mock.method(process, 'cpuUsage', () => ({ user: requests * 1000, system: 0 }))
  const echo = ({ transport }: Connection): void => {
    requests++
    transport.send(Uint8Array.of(0), 1)
  }
  const queue = new FairQueue(systemLoop, echo)
  member.pipeline.receive = connection => {
    if (queue.hasTime()) echo(connection)
    else queue.add(connection, 1)
  }
  const listener = await ClientListener.listen(member, OPTIONS)
  t.after(() => listener.stopAccepting())
  const open = async (count: number) => {
    const total = transports.length + count
    const sockets = Array.from({ length: count }, () => connect(listener.port, '127.0.0.1'))
    t.after(() => sockets.forEach(socket => socket.destroy()))
    while (transports.length < total) await new Promise(resolve => setImmediate(resolve))
    return sockets
  }
  for (const socket of await open(readers)) socket.on('data', () => socket.write('x')).write('x')
  await open(newcomers)
  assert.ok(requests > 0 && requests < 5 * readers, `${requests} requests meanwhile`)
})
