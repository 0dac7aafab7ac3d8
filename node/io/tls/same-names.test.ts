/** Two authorities with the same name, as after a renewal with a new key, on real connections. */
import { equal } from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { type TestContext, test } from 'node:test'
import { type ConnectionOptions, connect } from 'node:tls'
import type { Log } from '../../../lib/base/ports.ts'
import { Authority, type Certificate, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { slicesOf } from '../../../tools/test-helpers/sliced-connection.ts'
import { storeFile, TLS_CONFIG } from '../../../tools/test-helpers/tls-stores.ts'
import type { TlsConfig } from '../../config/config.ts'
import { systemTimers } from '../clock.ts'
import { tlsPort } from './acceptor.ts'
import { TlsCredentials } from './credentials.ts'
import { secureLinks } from './secure-links.ts'

const SILENT: Log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }
const NAME = 'authority'
const authorities = [new Authority(NAME), new Authority(NAME)]
const trustStore = storeFile('authorities.pem', authorities.map(each => each.certificate).join(''))

function credentialsOf(name: string, { key, certificate }: Certificate, more: string = '') {
  const keyStore = storeFile(`${name}.pem`, key + certificate + more)
  const config: TlsConfig = { ...TLS_CONFIG, keyStore, trustStore }
  return TlsCredentials.load(config, 'ssl.quorum.', systemTimers, SILENT)
}

/** Splits the input, so that handshakes have to wait for more data at every step. */
async function listen(t: TestContext, take: (socket: Socket) => void): Promise<number> {
  const server = createServer(socket => take(slicesOf(socket)))
  t.after(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (server.address() as AddressInfo).port
}

test('clients of either authority are accepted, also when they resume a session', async t => {
  const own = authorities[0]!.issue({ name: 'server', ...LOCALHOST })
  const reused: boolean[] = []
  const take = tlsPort(
    await credentialsOf('server', own),
    SILENT,
  )({
    onSecure: socket => {
      reused.push(socket.isSessionReused())
      socket.on('error', () => {}).end('welcome')
    },
    onPlain: undefined,
  })
  const port = await listen(t, take)
  const come = async (options: ConnectionOptions): Promise<[string, Buffer | undefined]> => {
    let session: Buffer | undefined
    // With its own authorities, the client would also send one of them.
    const trust = { rejectUnauthorized: false, ca: [] }
    const socket = connect({ ...options, ...trust, port, host: '127.0.0.1' })
    socket.on('session', fresh => (session = fresh))
    const chunks = await socket.toArray().catch(() => [])
    return [Buffer.concat(chunks).toString(), session]
  }
  for (const authority of authorities) {
    const between = new Authority('between', authority)
    const alice = between.issue({ name: 'alice' })
    const chain = { key: alice.key, cert: alice.certificate + between.certificate }
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      const [answer, session] = await come({ ...chain, maxVersion })
      equal(answer, 'welcome')
      equal((await come({ ...chain, maxVersion, ...(session && { session }) }))[0], 'welcome')
    }
    for (const name of ['bob', NAME]) {
      const { key, certificate: cert } = authority.issue({ name })
      equal((await come({ key, cert }))[0], 'welcome', name)
    }
  }
  equal(reused.filter(each => each).length, 4)
  const { key, certificate: cert } = new Authority(NAME).issue({ name: 'mallory' })
  equal((await come({ key, cert }))[0], '')
})

test('members with certificates of different authorities can connect', async t => {
  const names = ['one', 'two', 'like its authority']
  const members = await Promise.all(
    names.map((name, i) => {
      const subject = { name: i === 2 ? NAME : name, ...LOCALHOST }
      return credentialsOf(name, authorities[i % 2]!.issue(subject))
    }),
  )
  const links = members.map(each =>
    secureLinks(each, { enabled: true, portUnification: false }, SILENT),
  )
  const reached: string[] = []
  for (const [i, accepting] of links.entries()) {
    const port = await listen(
      t,
      accepting.receiver(socket => socket.on('error', () => {}).end('welcome')),
    )
    for (const [j, opening] of links.entries()) {
      const answer = await new Promise<string>(resolve => {
        const socket = opening.open({ host: '127.0.0.1', port }, false, () => {
          socket.once('data', (chunk: Buffer) => resolve(chunk.toString()))
        })
        socket.on('error', error => resolve(error.message)).on('close', () => resolve('closed'))
      })
      if (answer === 'welcome') reached.push(`${j}-${i}`)
    }
  }
  equal(reached.length, 9, reached.join())
})
