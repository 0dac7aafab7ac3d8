/** The dashboard on its own port, which more people can reach, requires its password. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from 'node:http'
import { get as httpsGet } from 'node:https'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { WebSocket } from 'ws'
import { PASSWORD_CHANGED } from '../../../lib/wire/status/live.ts'
import { Server, startServer } from '../../../test/interop/harness/server.ts'
import { AUTHORITY, pemStores } from '../../../test/interop/harness/tls-files.ts'
import { poll } from '../../../test/interop/harness/wait.ts'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'

const folder = mkdtempSync(join(tmpdir(), 'zkcluster-login-'))
const setPassword = (password: string): void => writeFileSync(join(folder, 'password'), password)
let server: Server
let port = 0

before(async () => {
  ;[port = 0] = await freePorts(1)
  writeFileSync(join(folder, 'username'), 'ann')
  setPassword('s3cret:ü\n')
  const cfg = {
    'admin.enableServer': true,
    'admin.serverAddress': '127.0.0.1',
    'dashboard.enabled': true,
    'dashboard.port': port,
    'dashboard.credentials': folder,
  }
  server = await startServer('ours', { cfg })
})
after(async () => {
  await server?.stop()
  rmSync(folder, { recursive: true })
})

interface Answer {
  readonly status: number
  readonly headers: IncomingHttpHeaders
}

function ask(
  path: string,
  headers: Readonly<Record<string, string>> = {},
  to = port,
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const request = httpRequest({ host: '127.0.0.1', port: to, path, headers, agent: false })
    request.on('response', response => {
      response.resume()
      resolve({ status: response.statusCode ?? 0, headers: response.headers })
    })
    request.on('upgrade', (response, socket) => {
      socket.destroy()
      resolve({ status: response.statusCode ?? 0, headers: response.headers })
    })
    request.on('error', reject)
    request.end()
  })
}

const basic = (text: string): { Authorization: string } => ({
  Authorization: `Basic ${Buffer.from(text).toString('base64')}`,
})
const WEB_SOCKET = {
  Connection: 'Upgrade',
  Upgrade: 'websocket',
  'Sec-WebSocket-Key': 'dGhlIHNhbXBsZSBub25jZQ==',
  'Sec-WebSocket-Version': '13',
}

test('all pages need the password', async () => {
  for (const headers of [
    {},
    basic('ann:wrong'),
    basic('s3cret:ü'),
    { Cookie: `zkcluster-${port}=` },
  ]) {
    for (const path of ['/dashboard/', '/api/znodes']) {
      const { status, headers: said } = await ask(path, headers)
      assert.equal(status, 401, path)
      assert.match(said['www-authenticate'] ?? '', /^Basic /)
      assert.equal(said['set-cookie'], undefined)
    }
    for (const path of ['/live', '/zk']) {
      assert.equal((await ask(path, { ...headers, ...WEB_SOCKET })).status, 401, path)
    }
  }
  // Pages that the AdminServer serves without credentials do not exist on this port.
  for (const path of ['/commands/monitor', '/commands', '/pod']) {
    assert.equal((await ask(path, basic('ann:s3cret:ü'))).status, 404, path)
  }
})

test('after the log-in a cookie is enough, under any host name, from pages of this host only', async () => {
  const page = await ask('/api/znodes', basic('ann:s3cret:ü'))
  assert.equal(page.status, 200)
  const [set = ''] = page.headers['set-cookie'] ?? []
  assert.match(set, /; HttpOnly; SameSite=Strict$/)
  const Cookie = `other=1; ${set.split(';')[0]}`
  assert.equal((await ask('/api/znodes', { Cookie })).status, 200)
  // An Ingress has a host name that the member does not know. Each port has its own cookie.
  const named = { Host: `zk.example.com:${port}`, Origin: `https://zk.example.com:${port}` }
  for (const path of ['/live', '/zk']) {
    const headers = { ...WEB_SOCKET, Cookie }
    assert.equal((await ask(path, { ...headers, ...named })).status, 101)
    assert.equal((await ask(path, { ...headers, Origin: 'https://example.com' })).status, 403)
  }
  const start = await ask('/', { 'User-Agent': 'Mozilla/5.0', Host: 'zk.example.com' })
  assert.deepEqual([start.status, start.headers.location], [302, 'dashboard/'])
  for (const path of ['/live', '/ready', '/dashboard/live']) {
    assert.equal((await ask(path, { Host: 'balancer.example.com' })).status, 200, path)
  }
  // Credentials of a ZooKeeper user can be sent beside the cookie.
  const user = await ask('/api/znodes', { Cookie, Authorization: 'digest bob:x' })
  assert.equal(user.status, 200)

  // The cookie is enough while this address has to wait after wrong passwords.
  for (const path of ['/api/znodes', '/zk']) {
    const answers: string[] = []
    for (let i = 0; i < 20; i++) {
      const headers = { ...(path === '/zk' ? WEB_SOCKET : {}), ...basic(`ann:${path}${i}`) }
      const answer = await ask(path, headers)
      answers.push(`${answer.status} ${answer.headers['retry-after']}`)
    }
    assert.ok(answers.includes('429 1'), answers.join())
  }
  assert.equal((await ask('/api/znodes', { Cookie })).status, 200)
  await poll('the right password works soon', async () => {
    return (await ask('/api/znodes', basic('ann:s3cret:ü'))).status === 200 || undefined
  })

  setPassword('new')
  assert.equal((await ask('/api/znodes', { Cookie })).status, 401)
  assert.equal((await ask('/api/znodes', basic('ann:new'))).status, 200)
  setPassword('')
  assert.equal((await ask('/api/znodes', basic('ann:'))).status, 503)
})

test('a new password ends the open connections, and tells the page to log in again', async () => {
  setPassword('old')
  const open = async (path: string, password: string): Promise<WebSocket> => {
    const socket = new WebSocket(`ws://127.0.0.1:${port}${path}`, { auth: `ann:${password}` })
    await once(socket, 'open')
    return socket
  }
  const sockets = [await open('/live', 'old'), await open('/zk', 'old')]
  const closed = Promise.all(sockets.map(async socket => (await once(socket, 'close'))[0]))
  writeFileSync(join(folder, 'next'), 'new')
  renameSync(join(folder, 'next'), join(folder, 'password'))
  const current = await open('/live', 'new')
  assert.deepEqual(await closed, [PASSWORD_CHANGED, PASSWORD_CHANGED])
  current.ping()
  await once(current, 'pong')
  current.terminate()
})

test('if clients need a certificate, the dashboard needs one too, or its own password', async t => {
  setPassword('s3cret')
  const own = AUTHORITY.issue({ name: 'server', ...LOCALHOST })
  const ann = AUTHORITY.issue({ name: 'ann' })
  for (const hasPassword of [false, true]) {
    const [clientPort = 0, adminPort = 0] = await freePorts(2)
    const cfg = {
      clientPort: null,
      clientPortAddress: null,
      secureClientPort: clientPort,
      secureClientPortAddress: '127.0.0.1',
      'admin.enableServer': true,
      'admin.serverAddress': '127.0.0.1',
      'admin.portUnification': true,
      'admin.needClientAuth': true,
      'dashboard.enabled': true,
      'dashboard.credentials': hasPassword ? folder : null,
      ...pemStores('ssl.', 'clients', own),
      ...pemStores('ssl.quorum.', 'members', own),
    }
    const member = new Server('ours', { cfg }, clientPort, adminPort)
    t.after(() => member.stop())
    await member.launch()
    const statusOf = async (path: string, headers = {}) =>
      (await ask(path, headers, adminPort)).status
    await poll('it is ready', () =>
      statusOf('/ready').then(
        status => status === 200 || undefined,
        () => undefined,
      ),
    )
    const login = hasPassword ? basic('ann:s3cret') : {}
    assert.equal(await statusOf('/api/znodes', login), hasPassword ? 200 : 403)
    assert.equal(await statusOf('/zk', { ...login, ...WEB_SOCKET }), hasPassword ? 101 : 403)
    assert.equal(await statusOf('/live', { ...login, ...WEB_SOCKET }), 101)
    const tls = { ca: AUTHORITY.certificate, key: ann.key, cert: ann.certificate, agent: false }
    const call = httpsGet(`https://localhost:${adminPort}/api/znodes`, tls)
    const [response] = (await once(call, 'response')) as [IncomingMessage]
    assert.equal(response.resume().statusCode, hasPassword ? 401 : 200)
  }
})

test('with admin.forceHttps, the password is never sent in plaintext, even without the AdminServer', async () => {
  const own = AUTHORITY.issue({ name: 'server', ...LOCALHOST })
  const [securePort = 0] = await freePorts(1)
  const cfg = {
    'admin.enableServer': false,
    'admin.serverAddress': '127.0.0.1',
    'admin.forceHttps': true,
    'dashboard.enabled': true,
    'dashboard.port': securePort,
    'dashboard.credentials': folder,
    ...pemStores('ssl.quorum.', 'page-login', own),
  }
  const secure = await startServer('ours', { cfg })
  try {
    const to = { host: 'localhost', port: securePort, ca: AUTHORITY.certificate, agent: false }
    const [response] = (await once(httpsGet(to), 'response')) as [IncomingMessage]
    response.resume()
    assert.equal(response.statusCode, 302)
    await assert.rejects(once(httpRequest(to).end(), 'response'))
  } finally {
    await secure.stop()
  }
})
