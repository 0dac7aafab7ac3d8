/** From the keys of zoo.cfg to who gets an answer on each port. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { once } from 'node:events'
import { connect, createServer, Server, type Socket } from 'node:net'
import { dirname } from 'node:path'
import { type TestContext, test } from 'node:test'
import { connect as connectTls } from 'node:tls'
import { WebSocket } from 'ws'
import { digestId } from '../../lib/wire/digest-id.ts'
import { ErrorCode } from '../../lib/wire/errors.ts'
import { RequestFrames } from '../../lib/wire/frames/client-frames.ts'
import { Authority, type Certificate } from '../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../tools/test-helpers/free-ports.ts'
import { AUTHORITY, storeFile, TLS_CONFIG } from '../../tools/test-helpers/tls-stores.ts'
import { PROMETHEUS_PROVIDER } from '../config/keys/admin.ts'
import { type Keys, NO_LOG } from '../pipeline/testing/member.ts'
import { systemHash } from './hash.ts'
import { listen } from './http/http-listen.ts'
import { listenToClients, listenToHttp, listenToSecureClients } from './listening.ts'
import { memberSecurity } from './process/member-security.ts'
import { configOf, HOST, ONLY_VOTER, openServer } from './testing/server.ts'

const [PLAIN = 0, SECURE = 0, ADMIN = 0, PAGE = 0, METRICS = 0, HTTPS = 0] = await freePorts(6)

/** Each kind of port trusts another CA, so that a mix-up of the stores shows. */
function storesOf(prefix: string, name: string): [Keys, Certificate] {
  const authority = new Authority(`CA of ${name}`)
  const keys = {
    [`${prefix}keyStore.location`]: TLS_CONFIG.keyStore!.path,
    [`${prefix}trustStore.location`]: storeFile(`${name}.pem`, authority.certificate).path,
  }
  return [keys, authority.issue({ name })]
}

const [CLIENT_STORES, client] = storesOf('ssl.', 'client')
const [MEMBER_STORES, member] = storesOf('ssl.quorum.', 'member')
const [METRICS_STORES, scraper] = storesOf('metricsProvider.ssl.', 'scraper')
const STORES = { ...CLIENT_STORES, ...MEMBER_STORES, ...METRICS_STORES }

async function start(t: TestContext, keys: Keys) {
  // No timer for renewed certificates may outlive the test.
  t.mock.timers.enable({ apis: ['setInterval'] })
  const config = configOf({ clientPort: PLAIN, 'admin.serverPort': ADMIN, ...STORES, ...keys })
  const [server, security] = [await openServer(config), await memberSecurity(config, NO_LOG)]
  const open = { config, server, security, isLaptop: false, log: NO_LOG }
  const ports = [await listenToClients(open), await listenToSecureClients(open)]
  await server.serve()
  const { http } = await listenToHttp(open, undefined)
  t.after(async () => {
    for (const connection of server.pipeline.connections) connection.close('the test ends')
    for (const port of ports) port?.stopAccepting()
    for (const port of http) await port.close()
    await server.stop()
  })
  return open
}

function withTls(own?: Certificate): (port: number) => Socket {
  const identity = own && { key: own.key, cert: own.certificate }
  return port => connectTls({ host: HOST, port, ca: AUTHORITY.certificate, ...identity })
}

const CALLERS = {
  plaintext: (port: number) => connect(port, HOST),
  anonymous: withTls(),
  client: withTls(client),
  member: withTls(member),
  scraper: withTls(scraper),
}

async function exchange(socket: Socket, text: string): Promise<string> {
  let answer = ''
  socket.on('error', () => {}).on('data', chunk => (answer += String(chunk)))
  socket.write(text)
  await new Promise(resolve => socket.once('close', resolve))
  return answer
}

async function admitted(port: number): Promise<string> {
  const question = [PLAIN, SECURE].includes(port) ? 'srvr' : 'GET /live HTTP/1.0\r\n\r\n'
  const names: string[] = []
  for (const [name, open] of Object.entries(CALLERS)) {
    if ((await exchange(open(port), question)) !== '') names.push(name)
  }
  return names.join(' ')
}

storeFile('username', 'ann')
const DASHBOARD = { 'dashboard.enabled': true }
const WRITABLE = { ...DASHBOARD, 'dashboard.writable': true }
const LOGIN = {
  ...DASHBOARD,
  'dashboard.credentials': dirname(storeFile('password', 'right').path),
}
const OWN_PORT = { ...LOGIN, 'dashboard.port': PAGE }
const TLS_PORT = { secureClientPort: SECURE, secureClientPortAddress: HOST }
const SCRAPED = {
  'metricsProvider.className': PROMETHEUS_PROVIDER,
  'metricsProvider.exportJvmInfo': false,
  'metricsProvider.httpsPort': HTTPS,
}
const ANY_TLS = 'anonymous client member scraper'

const PORTS: Record<string, readonly [Keys, Record<number, string>]> = {
  'a secure client port': [TLS_PORT, { [PLAIN]: 'plaintext', [SECURE]: 'client' }],
  'optional client certificates': [
    { ...TLS_PORT, 'ssl.clientAuth': 'want' },
    { [SECURE]: 'anonymous client' },
  ],
  'a unified client port': [
    { 'client.portUnification': true },
    { [PLAIN]: 'plaintext client', [ADMIN]: 'plaintext' },
  ],
  'a unified AdminServer': [{ 'admin.portUnification': true }, { [ADMIN]: `plaintext ${ANY_TLS}` }],
  'an AdminServer that needs certificates': [
    { ...TLS_PORT, ...OWN_PORT, 'admin.forceHttps': true, 'admin.needClientAuth': true },
    { [ADMIN]: 'member', [PAGE]: 'member', [SECURE]: 'client' },
  ],
  'HTTPS for the dashboard alone': [
    { ...OWN_PORT, 'admin.enableServer': false, 'admin.forceHttps': true },
    { [PAGE]: ANY_TLS },
  ],
  'two ports for metrics': [
    { ...SCRAPED, 'metricsProvider.httpPort': METRICS },
    { [METRICS]: 'plaintext', [HTTPS]: 'scraper' },
  ],
  'a unified port for metrics': [
    {
      ...SCRAPED,
      'metricsProvider.httpPort': HTTPS,
      'metricsProvider.ssl.need.client.auth': false,
    },
    { [HTTPS]: 'plaintext anonymous scraper' },
  ],
}

for (const [name, [keys, expected]] of Object.entries(PORTS)) {
  test(`with ${name}, each port admits only its own callers`, async t => {
    await start(t, keys)
    for (const [port, names] of Object.entries(expected)) equal(await admitted(Number(port)), names)
  })
}

for (const [key, names] of Object.entries({
  sslQuorum: 'member',
  portUnification: 'plaintext member',
})) {
  test(`with ${key} alone, the ports between members admit: ${names}`, async t => {
    const keys = { ...ONLY_VOTER, ...STORES, sslQuorumReloadCertFiles: false, [key]: true }
    const { links } = await memberSecurity(configOf(keys), NO_LOG)
    const greet = links.receiver(socket =>
      socket
        .on('error', () => {})
        .resume()
        .end('hello'),
    )
    const running = await listen(createServer(greet), HOST, 0)
    t.after(() => running.close())
    equal(await admitted(running.port), names)
  })
}

for (const hasAdmin of [true, false]) {
  test(`only the configured addresses are bound, admin.enableServer=${hasAdmin}`, async t => {
    const { mock } = t.mock.method(Server.prototype, 'listen')
    await start(t, { ...TLS_PORT, ...OWN_PORT, ...SCRAPED, 'admin.enableServer': hasAdmin })
    const ports = [PLAIN, SECURE, HTTPS, ...(hasAdmin ? [ADMIN] : []), PAGE]
    deepEqual(
      mock.calls.map(call => (call.this as Server).address()),
      ports.map(port => ({ address: HOST, family: 'IPv4', port })),
    )
  })
}

type Headers = Readonly<Record<string, string>>
type Row = readonly [line: string, expected: number | RegExp, headers?: Headers, body?: string]

async function check(rows: readonly Row[], port = ADMIN, open = CALLERS.plaintext): Promise<void> {
  for (const [line, expected, headers, body = ''] of rows) {
    const all = Object.entries({ Host: HOST, 'Content-Length': body.length, ...headers })
    const request = [`${line} HTTP/1.0`, ...all.map(each => each.join(': ')), '', body].join('\r\n')
    const answer = await exchange(open(port), request)
    const pattern = typeof expected === 'number' ? new RegExp(`^HTTP/1.1 ${expected} `) : expected
    match(answer, pattern, `${line} ${JSON.stringify(headers)}\n${answer}`)
  }
}

/** The statuses of upgrades to both WebSockets. */
function upgrades(headers: Headers): Promise<(number | undefined)[]> {
  const statusOf = (path: string) => {
    const socket = new WebSocket(`ws://${HOST}:${ADMIN}${path}`, { headers }).on('error', () => {})
    return new Promise<number | undefined>(resolve => {
      socket.on('open', () => resolve(101))
      socket.on('unexpected-response', (_request, { statusCode }) => resolve(statusCode))
    }).finally(() => socket.terminate())
  }
  return Promise.all(['/zk', '/dashboard/live'].map(statusOf))
}

/** Creates a znode for one id through the WebSocket, and returns the error code. */
async function createFor(path: string, scheme: string, id: string): Promise<number> {
  const socket = new WebSocket(`ws://${HOST}:${ADMIN}/zk`)
  await once(socket, 'open')
  socket.send(new RequestFrames().connect({ readOnly: true }).take())
  await once(socket, 'message')
  const acl = [{ perms: 31, scheme, id }]
  socket.send(new RequestFrames().ask(1, 'create', { path, data: null, acl, flags: 0 }).take())
  const [reply] = (await once(socket, 'message')) as [Buffer]
  socket.terminate()
  // The code follows the length, the xid and the zxid.
  return reply.readInt32BE(16)
}

test('REST changes only the given znode, at the given version', async t => {
  await start(t, WRITABLE)
  await check([
    ['POST /api/znodes/a%20b', /201 .*"path":"\/a b"/s, {}, 'one'],
    ['POST /api/znodes/a?sequential=false', /"path":"\/a"/, {}, 'one'],
    ['POST /api/znodes/a', 409],
    ['POST /api/znodes/e?ephemeral', 400],
    ['PUT /api/znodes/a', 204, { 'If-Match': '"0"' }, 'two'],
    ['PUT /api/znodes/a', 412, { 'If-Match': '"0"' }],
    ['PUT /api/znodes/a', 400, { 'If-Match': '"-1"' }],
    ['PUT /api/znodes/a', 400, { 'If-Match': '"4294967295"' }],
    ['PUT /api/znodes/a/x/..', 400],
    ['PUT /api/znodes/a', 413, { 'Content-Length': '1048576' }],
    ['PATCH /api/znodes/a', 405],
    ['DELETE /api/znodes/a', 412, { 'If-Match': '"0"' }],
    ['GET /api/znodes/a', /sandbox.*nosniff.*no-store.*ETag: "1".*octet-stream.*\ntwo$/s],
    ['PUT /api/znodes/a', 204, {}, 'x'.repeat(1_000_000)],
    ['POST /api/znodes/a/n-?sequential', 201],
    ['GET /api/znodes/a?children', /\["n-0000000000"\]/],
    ['DELETE /api/znodes/a', 409],
    ['DELETE /api/znodes/a/n-0000000000', 204],
    ['DELETE /api/znodes/a', 204, { 'If-Match': '"2"' }],
    ['GET /api/znodes/a', 404],
  ])
})

test('without dashboard.writable, neither REST nor the WebSocket changes a znode', async t => {
  await start(t, DASHBOARD)
  await check(['PUT', 'POST', 'DELETE'].map(method => [`${method} /api/znodes/a`, 403]))
  await check(['GET', 'HEAD'].map(method => [`${method} /api/znodes`, 200]))
  equal(await createFor('/a', 'world', 'anyone'), ErrorCode.notReadOnly)
})

for (const isTrusted of [true, false]) {
  test(`REST callers never share permissions, usexforwardedfor=${isTrusted}`, async t => {
    await start(t, { ...WRITABLE, 'IPAuthenticationProvider.usexforwardedfor': isTrusted })
    await createFor('/ann', 'digest', digestId(systemHash, 'SHA1', Buffer.from('ann:right')))
    await createFor('/ip', 'ip', '192.0.2.7')
    await check([
      ['GET /api/znodes/ann', 200, { Authorization: 'digest ann:right' }],
      ['GET /api/znodes/ann', 403, { Authorization: 'digest ann:wrong' }],
      ['GET /api/znodes/ann', 401, { Authorization: 'unknown ann:right' }],
      ['GET /api/znodes/ann', 403],
      ['GET /api/znodes/ip', isTrusted ? 200 : 403, { 'X-Forwarded-For': '192.0.2.1, 192.0.2.7' }],
      ['GET /api/znodes/ip', 403, { 'X-Forwarded-For': '192.0.2.7, 192.0.2.1' }],
    ])
  })
}

test('REST is no way around client.tlsRequired', async t => {
  await start(t, {
    ...DASHBOARD,
    ...TLS_PORT,
    'client.tlsRequired': true,
    'ssl.clientAuth': 'none',
    'admin.portUnification': true,
  })
  await check([['GET /api/znodes', 200]], ADMIN, CALLERS.anonymous)
  await check([['GET /api/znodes', 401]])
})

const basic = (login: string): Headers => ({ Authorization: `Basic ${btoa(login)}` })

test('the password protects the page, REST and both WebSockets, but not the probes', async t => {
  await start(t, LOGIN)
  await check([
    ['GET /dashboard/', 401],
    ['GET /api/znodes', 401],
    ['GET /api/znodes', 200, basic('ann:right')],
    ['GET /api/znodes', 401, basic('ann:wrong')],
    ['GET /dashboard/ready', 200],
  ])
  deepEqual(await upgrades({}), [401, 401])
  deepEqual(await upgrades(basic('ann:right')), [101, 101])
})

test('a dashboard with its own port shares nothing with the AdminServer', async t => {
  await start(t, { ...OWN_PORT, 'admin.commandURL': '/do' })
  const login = basic('ann:right')
  await check([
    ['GET /do/ruok', 200],
    ['GET /api/znodes', 404, login],
  ])
  await check(
    [
      ['GET /do/ruok', 404, login],
      ['GET /api/znodes', 200, login],
    ],
    PAGE,
  )
})

test('pages of other sites and unknown host names are refused on every route', async t => {
  await start(t, { ...DASHBOARD, 'dashboard.hosts': 'zk.example' })
  for (const [Host, page, isOwn] of [
    ['zk.example', 'zk.example', true],
    ['zk.example', 'other.example', false],
    ['other.example', 'other.example', false],
  ] as const) {
    const headers = { Host, Origin: `http://${page}` }
    const paths = ['/api/znodes', '/commands/ruok', '/commands/stat_reset']
    await check(paths.map(path => [`GET ${path}`, isOwn ? 200 : 403, headers]))
    deepEqual(await upgrades(headers), isOwn ? [101, 101] : [403, 403])
  }
  await check([['GET /commands/ruok', 200, { Host: 'other.example' }]])
})
