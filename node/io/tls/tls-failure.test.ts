/** Tests the translation of TLS errors with errors that OpenSSL and Node.js have really made. */
import assert from 'node:assert/strict'
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { type AddressInfo, createServer as createPlainServer, type Server } from 'node:net'
import { test } from 'node:test'
import {
  type ConnectionOptions,
  connect,
  createSecureContext,
  createServer,
  type TlsOptions,
} from 'node:tls'
import { explainTlsError, plainErrorText } from '../../../lib/base/tls-failure.ts'
import { Authority, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'

const authority = new Authority('authority')
const ca = authority.certificate

function keys(subject: object = LOCALHOST, issuer = authority) {
  const { key, certificate: cert } = issuer.issue({ name: 'server', ...subject })
  return { key, cert }
}

async function errorAt(server: Server, options: ConnectionOptions, writesFirst: boolean) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const socket = connect({ host: '127.0.0.1', port, servername: 'localhost', ca, ...options })
  if (writesFirst) socket.write('hello')
  const [error] = (await once(socket.resume(), 'error')) as [Error]
  server.close()
  return error
}

const asksForCertificate = { ca, requestCert: true, rejectUnauthorized: true }
const oldCipher = (ciphers: string) => ({ maxVersion: 'TLSv1.2', ciphers }) as const
const HANDSHAKES: [string, TlsOptions | 'plain', ConnectionOptions][] = [
  ['notTls', 'plain', {}],
  ['versions', { ...keys(), minVersion: 'TLSv1.3' }, { maxVersion: 'TLSv1.2' }],
  [
    'handshakeRefused',
    { ...keys(), ...oldCipher('ECDHE-RSA-AES128-GCM-SHA256') },
    oldCipher('ECDHE-RSA-AES256-GCM-SHA384'),
  ],
  ['certificateNeeded', { ...keys(), ...asksForCertificate }, {}],
  ['peerUntrusted', keys(LOCALHOST, new Authority('another')), {}],
  ['peerExpired', keys({ ...LOCALHOST, days: -0.5 }), {}],
  ['peerName', keys({ hosts: ['example.org'] }), {}],
  [
    'peerPurpose',
    keys({ ...LOCALHOST, extensions: [{ name: 'extKeyUsage', clientAuth: true }] }),
    {},
  ],
]

for (const [kind, serverOptions, options] of HANDSHAKES) {
  void test(`a failed handshake: ${kind}`, async () => {
    // Node.js reports the same failure in another form if a write is waiting.
    for (const writesFirst of [false, true]) {
      const server =
        serverOptions === 'plain'
          ? createPlainServer(
              socket =>
                void socket
                  .on('error', () => {})
                  .resume()
                  .end('HTTP/1.1 400 Bad'),
            )
          : createServer(serverOptions)
      const error = await errorAt(server, options, writesFirst)
      const failure = explainTlsError(error)
      assert.equal(failure?.kind, kind, error.message)
      assert.match(failure.text, /TLS|certificate/)
      assert.ok(error.message.includes(failure.raw))
      assert.doesNotMatch(failure.raw, /\.c:\d/)
    }
  })
}

void test('a wrong host name is shown beside the right ones', async () => {
  const error = await errorAt(createServer(keys({ hosts: ['a.example', 'b.example'] })), {}, false)
  assert.match(explainTlsError(error)!.text, /is for a.example, b.example, and not for localhost$/)
})

const own = keys()
const locked = createPrivateKey(own.key).export({
  type: 'pkcs8',
  format: 'pem',
  cipher: 'aes-256-cbc',
  passphrase: 'right',
})
for (const [kind, load] of Object.entries({
  password: () => createPrivateKey({ key: locked, passphrase: '' }),
  keyMismatch: () => createSecureContext({ key: keys().key, cert: own.cert }),
  malformed: () => new X509Certificate(own.cert.replace(/\r?\n.{64}/, '')),
})) {
  void test(`a file that cannot be loaded: ${kind}`, () => {
    assert.throws(load, error => {
      // About one wrong password in 256 happens to decrypt to valid padding.
      const accepted = kind === 'password' && !/decrypt/.test(String(error)) ? 'other' : kind
      assert.equal(explainTlsError(error)?.kind, accepted, String(error))
      return true
    })
  })
}

void test('a connection that ends during the handshake is described in plain words', async () => {
  await using server = createPlainServer(socket => socket.resume().end())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const [error] = (await once(connect({ host: '127.0.0.1', port }), 'error')) as [Error]
  assert.match(plainErrorText(error), /^the other side ended the connection during the TLS/)
})

void test('other errors are left alone', async () => {
  const server = createPlainServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  const [error] = (await once(connect({ host: '127.0.0.1', port }), 'error')) as [Error]
  assert.equal(explainTlsError(error), undefined)
  assert.equal(explainTlsError(undefined), undefined)
})
