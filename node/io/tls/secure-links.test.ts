import { deepEqual, equal } from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import type { Log } from '../../../lib/base/ports.ts'
import { Authority, type Certificate, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { AUTHORITY, storeFile, TLS_CONFIG } from '../../../tools/test-helpers/tls-stores.ts'
import type { TlsConfig } from '../../config/config.ts'
import { systemTimers } from '../clock.ts'
import { TlsCredentials } from './credentials.ts'
import { secureLinks } from './secure-links.ts'

const SILENT: Log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }

test('a connection that was cancelled during its certificate check is not used', async t => {
  const credentials = await TlsCredentials.load(TLS_CONFIG, 'ssl.quorum.', systemTimers, SILENT)
  const links = secureLinks(credentials, { enabled: true, portUnification: false }, SILENT)
  const server = createServer(links.receiver(socket => socket.on('error', () => {}).resume()))
  t.after(() => server.close())
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  const ready: string[] = []
  const open = (name: string): Socket =>
    links.open({ host: '127.0.0.1', port }, false, () => ready.push(name)).on('error', () => {})
  const late = open('late')
  late.once('secureConnect', () => late.destroy())
  await new Promise(resolve => late.once('close', resolve))
  const good = open('good')
  await new Promise(resolve => good.once('secureConnect', () => setImmediate(resolve)))
  good.destroy()
  deepEqual(ready, ['good'])
})

test('a member without TLS is logged where all members should use it', async t => {
  const credentials = await TlsCredentials.load(TLS_CONFIG, 'ssl.quorum.', systemTimers, SILENT)
  for (const enabled of [false, true]) {
    const told: string[] = []
    const log = { ...SILENT, warn: (event: string): void => void told.push(event) }
    const links = secureLinks(credentials, { enabled, portUnification: true }, log)
    const taken = Promise.withResolvers<void>()
    const take = links.receiver(socket => {
      socket.destroy()
      taken.resolve()
    })
    const server = createServer(take)
    t.after(() => server.close())
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    const { port } = server.address() as AddressInfo
    connect(port, '127.0.0.1')
      .on('error', () => {})
      .end('plain')
    await taken.promise
    deepEqual(told, enabled ? ['a member connected without TLS'] : [])
  }
})

type Side = Partial<TlsConfig> & { enabled?: boolean; portUnification?: boolean }

async function linksOf(
  { enabled = true, portUnification = false, ...changes }: Side,
  log = SILENT,
) {
  const config = { ...TLS_CONFIG, ...changes }
  const credentials = await TlsCredentials.load(config, 'ssl.quorum.', systemTimers, SILENT)
  return secureLinks(credentials, { enabled, portUnification }, log)
}

function presenting(name: string, { key, certificate }: Certificate): Side {
  return { keyStore: storeFile(`${name}.pem`, key + certificate) }
}

const elsewhere = AUTHORITY.issue({ name: 'elsewhere', hosts: ['elsewhere.invalid'] })
const foreign = new Authority('other').issue({ name: 'foreign', ...LOCALHOST, renews: elsewhere })
const [MISNAMED, FOREIGN] = [presenting('misnamed', elsewhere), presenting('foreign', foreign)]
const signedWith = (digest: 'md5' | 'sha1'): Side => ({
  ...presenting(digest, AUTHORITY.issue({ name: digest, digest, ...LOCALHOST, renews: elsewhere })),
  allowWeakCertificates: true,
})
const EXPIRED = presenting(
  'expired',
  AUTHORITY.issue({ name: 'expired', days: -0.5, ...LOCALHOST }),
)
const PLAIN = { enabled: false, portUnification: true }

const LINKS: readonly [name: string, caller: Side, listener: Side, works: boolean][] = [
  ['with TLS on both sides', {}, {}, true],
  ['from plaintext to a TLS port', PLAIN, {}, false],
  ['from plaintext to a unified port', PLAIN, { portUnification: true }, true],
  ['from TLS to a member that still calls in plaintext', {}, PLAIN, true],
  ['from an expired certificate', EXPIRED, {}, false],
  ['to an expired certificate', {}, EXPIRED, false],
  ['to a SHA-1 signature', {}, signedWith('sha1'), false],
  [
    'to a SHA-1 signature where weak ones are allowed',
    { allowWeakCertificates: true },
    signedWith('sha1'),
    true,
  ],
  [
    'to an MD5 signature where weak ones are allowed',
    { allowWeakCertificates: true },
    signedWith('md5'),
    false,
  ],
  ['from a certificate of another CA', FOREIGN, {}, false],
  ['to a certificate of another CA', {}, FOREIGN, false],
  ['to another CA without hostname verification', { hostnameVerification: false }, FOREIGN, false],
  ['to a certificate for another host', {}, MISNAMED, false],
  ['to another host without verification', { hostnameVerification: false }, MISNAMED, true],
  ['from a certificate for another host', MISNAMED, { clientHostnameVerification: true }, false],
  ['from another host without verification', MISNAMED, {}, true],
]

for (const [name, caller, listener, works] of LINKS) {
  test(`a link ${name} ${works ? 'works' : 'is refused'}`, async t => {
    const [from, to] = [await linksOf(caller), await linksOf(listener)]
    const server = createServer(to.receiver(each => each.on('error', () => {}).pipe(each)))
    t.after(() => server.close())
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { port } = server.address() as AddressInfo
    const socket: Socket = from.open({ host: '127.0.0.1', port }, false, () =>
      socket.write('hello'),
    )
    let echo = ''
    socket.on('error', () => {})
    socket.once('data', bytes => {
      echo = String(bytes)
      socket.destroy()
    })
    await new Promise(resolve => socket.once('close', resolve))
    equal(echo === 'hello', works)
  })
}

/** Returns the warnings of both members about one connection, which `end` or a failure closes. */
async function warningsAbout(
  listener: Side,
  end: (caller: Socket, accepted: Promise<Socket>) => Promise<unknown>,
): Promise<readonly string[]> {
  const told: string[] = []
  const log = { ...SILENT, warn: (event: string): void => void told.push(event) }
  const [from, to] = [await linksOf({}, log), await linksOf(listener, log)]
  const server = createServer(to.receiver(each => each.on('error', () => {}).pipe(each)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const accepted = once(server, 'connection').then(([socket]) => socket)
  const { port } = server.address() as AddressInfo
  const caller: Socket = from.open({ host: '127.0.0.1', port }, false, () => caller.write('hello'))
  const closed = new Promise(resolve => caller.on('error', () => {}).once('close', resolve))
  await Promise.all([end(caller, accepted), closed])
  await new Promise(resolve => server.close(resolve))
  // The listener reports a failed handshake just after its connection has closed.
  await pause(50)
  return told
}

test('a call that is abandoned during its handshake causes no warning', async () => {
  const abandon = async (caller: Socket, accepted: Promise<Socket>) => {
    await once(await accepted, 'data')
    caller.destroy()
  }
  deepEqual(await warningsAbout({}, abandon), [])
})

test('a connection that is reset after its handshake causes no warning', async () => {
  const reset = async (caller: Socket, accepted: Promise<Socket>) => {
    await once(caller, 'data')
    const socket = await accepted
    socket.resetAndDestroy()
  }
  deepEqual(await warningsAbout({}, reset), [])
})

test("the member that doesn't trust a certificate logs that", async () => {
  deepEqual(await warningsAbout(FOREIGN, async () => {}), ['a TLS connection to a member failed'])
})
