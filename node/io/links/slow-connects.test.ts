/** Connecting to a member whose name has a silent address, or whose handshake is slow. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import dns, { type LookupAddress } from 'node:dns'
import { once } from 'node:events'
import { createServer, type Socket } from 'node:net'
import { type TestContext, test } from 'node:test'
import type { HostPort } from '../../../lib/wire/config-string.ts'
import { freePorts } from '../../../tools/free-ports.ts'
import { WITH_SEVERAL_ADDRESSES } from '../../../tools/loopback.ts'
import { silentHost } from '../../../tools/silent-host.ts'
import { connectToAny } from './any-address.ts'
import { type LinkSecurity, PLAINTEXT } from './link-security.ts'

type Answer = (error: null, addresses: readonly LookupAddress[]) => void

const host = '127.0.0.1'

function reach(
  addresses: readonly HostPort[],
  open: LinkSecurity['open'] = PLAINTEXT.open,
): Promise<Socket> {
  const options = { timeoutMs: 20_000, security: { ...PLAINTEXT, open } }
  return new Promise((resolve, reject) => void connectToAny(addresses, options, resolve, reject))
}

async function listen(t: TestContext, port: number): Promise<void> {
  const server = createServer(socket => socket.on('error', () => undefined))
  t.after(() => void server.close())
  await once(server.listen({ host, port }), 'listening')
}

test(
  'a silent address of a name hides no refusal, and is tried last from then on',
  WITH_SEVERAL_ADDRESSES,
  async t => {
    const silent = await silentHost()
    t.after(silent.close)
    const found = [silent.at.host, host].map(address => ({ address, family: 4 }))
    t.mock.method(dns, 'lookup', (name: string, _options: unknown, answer: Answer) => {
      setImmediate(answer, null, name === host ? found.slice(1) : found)
    })
    const named = [{ host: 'dual.invalid', port: silent.at.port }]
    await rejects(reach(named), { code: 'ECONNREFUSED' }, 'the silent address comes first')
    await rejects(reach(named), { code: 'ECONNREFUSED' }, 'the silent address comes last')
    await listen(t, silent.at.port)
    const socket = await reach(named)
    socket.destroy()
    deepEqual(socket.autoSelectFamilyAttemptedAddresses, [`${host}:${silent.at.port}`])
  },
)

test('a refusal at one address does not end a slow handshake at another', async t => {
  const ports = await freePorts(2)
  await listen(t, ports[0]!)
  const socket = await reach(
    ports.map(port => ({ host, port })),
    (address, keepAlive, onReady) =>
      PLAINTEXT.open(address, keepAlive, () => setTimeout(onReady, 300)),
  )
  equal(socket.remotePort, ports[0])
  socket.destroy()
})
