import assert from 'node:assert/strict'
import { connect, createServer, type Server, type Socket } from 'node:net'
import { after, test } from 'node:test'
import type { Log } from '../../../lib/base/ports.ts'
import { type HostPort, type Membership, parseMembership } from '../../../lib/wire/config-string.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { type AddressListener, followOwnServerLine, MovingPort } from './moving-port.ts'

const errors: string[] = []
const LOG: Log = {
  trace: () => undefined,
  debug: () => undefined,
  info: () => undefined,
  warn: () => undefined,
  error: event => errors.push(event),
}
const OPTIONS = { name: 'clients', retryMs: 1000, log: LOG }

const servers: Server[] = []
const sockets: Socket[] = []
after(() => {
  for (const socket of sockets) socket.destroy()
  for (const server of servers) server.close()
})

function listen({ host, port }: HostPort): Promise<AddressListener & { readonly server: Server }> {
  const server = createServer(socket => {
    sockets.push(socket)
    socket.on('error', () => undefined)
    socket.on('data', chunk => socket.write(chunk))
  })
  servers.push(server)
  return new Promise((resolve, reject) => {
    server.once('error', reject)
    server.listen({ host, port }, () => {
      const address = server.address()
      const bound = typeof address === 'object' && address !== null ? address.port : 0
      const stopAccepting = (): void => void server.close()
      resolve({ port: bound, stopAccepting, drained: () => Promise.resolve(), server })
    })
  })
}

function client(port: number): Promise<Socket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ host: '127.0.0.1', port })
    sockets.push(socket)
    socket.once('connect', () => resolve(socket))
    socket.once('error', reject)
  })
}

function echo(socket: Socket): Promise<string> {
  return new Promise(resolve => {
    socket.once('data', chunk => resolve(String(chunk)))
    socket.write('hello')
  })
}

async function until(holds: () => Promise<boolean>): Promise<void> {
  for (let i = 0; !(await holds()); i++) {
    assert.ok(i < 2000, 'in time')
    await new Promise(resolve => setImmediate(resolve))
  }
}

function lines(own: string): Membership {
  return parseMembership(`server.1=a:1:2${own}\nserver.2=b:1:2;9999`, false)
}

async function takes(port: number): Promise<boolean> {
  return client(port).then(
    () => true,
    () => false,
  )
}

test("the port follows the member's server line, and connected clients stay", async () => {
  const first = await listen({ host: '127.0.0.1', port: 0 })
  const address = { host: '127.0.0.1', port: first.port }
  const port = new MovingPort({ ...OPTIONS, open: listen }, first, address)
  const old = await client(first.port)
  followOwnServerLine(port, lines(`;127.0.0.1:${first.port}`), 1)
  followOwnServerLine(port, lines(''), 1)
  assert.equal(port.port, first.port, 'nothing has changed for this member')
  const [wanted = 0] = await freePorts(1)
  followOwnServerLine(port, lines(`;127.0.0.1:${wanted}`), 1)
  await until(() => takes(wanted))
  assert.equal(port.port, wanted)
  assert.equal(await takes(first.port), false)
  assert.equal(await echo(old), 'hello')
  // The same port at another address: both cannot be bound at the same time.
  followOwnServerLine(port, lines(`;${wanted}`), 1)
  await until(() => takes(wanted))
  await until(async () => port.port === wanted || errors.length > 0)
  assert.deepEqual(errors, [])
  port.stopAccepting()
  await until(async () => !(await takes(wanted)))
})

test('a port in use is retried, and the old one serves meanwhile', async t => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const first = await listen({ host: '127.0.0.1', port: 0 })
  const other = await listen({ host: '127.0.0.1', port: 0 })
  let attempts = 0
  const open = (address: HostPort): Promise<AddressListener> => {
    attempts++
    return listen(address)
  }
  const address = { host: '127.0.0.1', port: first.port }
  const port = new MovingPort({ ...OPTIONS, open }, first, address)
  followOwnServerLine(port, lines(`;127.0.0.1:${other.port}`), 1)
  await until(async () => attempts === 1 && (await takes(first.port)))
  await new Promise(resolve => other.server.close(resolve))
  await until(async () => {
    t.mock.timers.tick(1000)
    return port.port === other.port
  })
  assert.equal(await takes(first.port), false)
  port.stopAccepting()
})
