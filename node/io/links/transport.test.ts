/** The dialer and the checks of addresses on real sockets. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import dns, { type LookupAddress } from 'node:dns'
import { createServer, type Server, type Socket } from 'node:net'
import { after, before, test } from 'node:test'
import type { HostPort } from '../../../lib/wire/config-string.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { WITH_SEVERAL_ADDRESSES } from '../../../tools/test-helpers/loopback.ts'
import { type SilentHost, silentHost } from '../../../tools/test-helpers/silent-host.ts'
import { dial } from '../../links/dialer.ts'
import { watchAddress } from '../../links/reachability.ts'
import { type LinkSecurity, PLAINTEXT } from './link-security.ts'
import { SYSTEM_DIALER, socketTransport } from './transport.ts'

type Answer = (error: null, addresses: readonly LookupAddress[]) => void

/** Longer than any successful step here. */
const LONG_MS = 20_000

let mute: SilentHost
let silent: HostPort
const open: Server[] = []

before(async () => {
  mute = await silentHost()
  silent = mute.at
})

after(async () => {
  await mute.close()
  for (const each of open) each.close()
})

function listen(port: number, host: string = '127.0.0.1'): Promise<Socket[]> {
  const accepted: Socket[] = []
  const server = createServer(socket => {
    accepted.push(socket)
    socket.on('error', () => undefined)
  })
  open.push(server)
  return new Promise(resolve => server.listen({ host, port }, () => resolve(accepted)))
}

function options(timeoutMs: number) {
  const checks = { reachabilityCheckEnabled: true, reachabilityCheckTimeoutMs: timeoutMs }
  return {
    ...SYSTEM_DIALER,
    connectTimeoutMs: timeoutMs,
    multiAddress: { enabled: true, ...checks },
  }
}

function reach(
  addresses: readonly HostPort[],
  timeoutMs: number = LONG_MS,
  open: LinkSecurity['open'] = PLAINTEXT.open,
): Promise<Socket> {
  const transport = socketTransport({ ...PLAINTEXT, open })
  return new Promise((onConnected, onFailed) => {
    dial(options(timeoutMs), { candidates: [addresses], transport, onConnected, onFailed })
  })
}

test('the first address that answers is used, whatever the others do', async () => {
  const [port = 0, closed = 0] = await freePorts(2)
  await listen(port)
  const socket = await reach([
    silent,
    { host: '127.0.0.1', port: closed },
    { host: '127.0.0.1', port },
  ])
  equal(socket.remotePort, port)
  socket.destroy()
})

test(
  'connecting fails when all addresses have refused, or at the timeout',
  WITH_SEVERAL_ADDRESSES,
  async () => {
    const [port = 0] = await freePorts(1)
    const refusing = ['127.0.0.1', '127.0.0.3'].map(host => ({ host, port }))
    await rejects(reach(refusing), { code: 'ECONNREFUSED' })
    await rejects(reach([silent, ...refusing], 500), { message: /ECONNREFUSED.*timed out/ })
    await rejects(reach([silent], 200), { message: 'timed out' })
  },
)

test(
  'a name with several addresses fails with the reason of each',
  WITH_SEVERAL_ADDRESSES,
  async t => {
    const [port = 0] = await freePorts(1)
    const found = ['127.0.0.4', '127.0.0.5'].map(address => ({ address, family: 4 }))
    t.mock.method(dns, 'lookup', (_name: string, _options: unknown, answer: Answer) => {
      answer(null, found)
    })
    const error = { code: 'ECONNREFUSED', message: /127\.0\.0\.4.*127\.0\.0\.5/ }
    await rejects(reach([{ host: 'twice.invalid', port }]), error)
  },
)

test(
  'a connection is closed if its address is down and another one answers',
  WITH_SEVERAL_ADDRESSES,
  async t => {
    const [port = 0] = await freePorts(1)
    const there = { host: '127.0.0.1', port }
    await listen(port)
    const talking = await reach([there])
    const gone: string[] = []
    const thrice = Promise.withResolvers<void>()
    const watch = (name: string, socket: Socket, addresses: readonly HostPort[]): void => {
      const alarm = watchAddress({ ...options(50), silentMs: 20 }, socket, addresses, () => {
        gone.push(name)
        if (gone.length >= 3) thrice.resolve()
      })
      t.after(() => alarm.cancel())
    }
    watch('its machine answers', talking, [there, silent])
    watch('no other address', mute.connection, [silent])
    watch('another address', mute.connection, [silent, there])
    await thrice.promise
    deepEqual(new Set(gone), new Set(['another address']))
    talking.destroy()
  },
)

test('a refusal at one address does not end a slow handshake at another', async () => {
  const ports = await freePorts(2)
  await listen(ports[0]!)
  const socket = await reach(
    ports.map(port => ({ host: '127.0.0.1', port })),
    LONG_MS,
    (address, keepAlive, onReady) =>
      PLAINTEXT.open(address, keepAlive, () => setTimeout(onReady, 300)),
  )
  equal(socket.remotePort, ports[0])
  socket.destroy()
})
