/** Which of several addresses is used, and when the one in use counts as down. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import dns, { type LookupAddress } from 'node:dns'
import { createServer, type Server, type Socket } from 'node:net'
import { after, before, test } from 'node:test'
import type { HostPort } from '../../../lib/wire/config-string.ts'
import { freePorts } from '../../../tools/free-ports.ts'
import { WITH_SEVERAL_ADDRESSES } from '../../../tools/loopback.ts'
import { type SilentHost, silentHost } from '../../../tools/silent-host.ts'
import { connectToAny, watchAddress } from './any-address.ts'
import { PLAINTEXT } from './link-security.ts'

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

function reach(addresses: readonly HostPort[], timeoutMs: number = LONG_MS): Promise<Socket> {
  return new Promise((resolve, reject) => {
    connectToAny(addresses, { timeoutMs, security: PLAINTEXT }, resolve, reject)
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
  'connecting fails soon after a refusal, or at the timeout if no address answers',
  WITH_SEVERAL_ADDRESSES,
  async () => {
    const [port = 0] = await freePorts(1)
    const refusing = ['127.0.0.1', '127.0.0.3'].map(host => ({ host, port }))
    await rejects(reach(refusing), /ECONNREFUSED/)
    await rejects(reach([silent, ...refusing]), /ECONNREFUSED/)
    await rejects(reach([silent], 200), /timed out/)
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
  async () => {
    const [port = 0] = await freePorts(1)
    const there = { host: '127.0.0.1', port }
    await listen(port)
    const talking = await reach([there])
    const gone: string[] = []
    const thrice = Promise.withResolvers<void>()
    const watch = (name: string, socket: Socket, addresses: readonly HostPort[]): void =>
      watchAddress(socket, addresses, { silentMs: 20, timeoutMs: 50 }, () => {
        gone.push(name)
        if (gone.length >= 3) thrice.resolve()
      })
    watch('its machine answers', talking, [there, silent])
    watch('no other address', mute.connection, [silent])
    watch('another address', mute.connection, [silent, there])
    await thrice.promise
    deepEqual(new Set(gone), new Set(['another address']))
    talking.destroy()
  },
)
