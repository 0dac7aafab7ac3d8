/** Web pages and scripts at a member: the client protocol, live state, znodes over HTTP, access. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { request as httpRequest } from 'node:http'
import { type AddressInfo, connect as connectTo, createServer, type Socket } from 'node:net'
import { pipeline } from 'node:stream'
import { after, before, test } from 'node:test'
import { createWebSocketStream, WebSocket } from 'ws'
import { CREATOR_ONLY, connect } from '../../../client/io/index.ts'
import { playScenes } from '../../../client/io/testing/scenes.ts'
import { fuzzSocket } from '../../../test/fuzz/socket.ts'
import { type Server, startServer } from '../../../test/interop/harness/server.ts'
import { AUTHORITY, pemStores } from '../../../test/interop/harness/tls-files.ts'
import { poll, within } from '../../../test/interop/harness/wait.ts'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { SEED } from '../../../tools/test-helpers/seed.ts'

const SETTINGS = {
  'admin.enableServer': true,
  'admin.serverAddress': '127.0.0.1',
  'dashboard.enabled': true,
}
let server: Server
let reader: Server
before(async () => {
  const writable = {
    ...SETTINGS,
    'dashboard.writable': true,
    'dashboard.compression': true,
    extendedTypesEnabled: true,
  }
  const proxied = { ...SETTINGS, 'IPAuthenticationProvider.usexforwardedfor': true }
  const both = [{ cfg: writable }, { cfg: proxied }].map(each => startServer('ours', each))
  const [first, second] = await Promise.all(both)
  assert.ok(first !== undefined && second !== undefined)
  server = first
  reader = second
})
after(async () => {
  await Promise.all([server?.stop(), reader?.stop()])
})

/** Forwards a TCP connection to `/zk`, so that every client can use the gateway. */
const bridge = createServer(socket => {
  const stream = createWebSocketStream(new WebSocket(`ws://127.0.0.1:${server.adminPort}/zk`))
  pipeline(socket, stream, socket, () => {})
})
before(async () => {
  await once(bridge.listen(0, '127.0.0.1'), 'listening')
})
after(() => bridge.close())
const throughBridge = (): string => `127.0.0.1:${(bridge.address() as AddressInfo).port}`

playScenes((name, play) => void test(`/zk: ${name}`, play), throughBridge)

interface Answer {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly text: string
}

function ask(
  port: number,
  method: string,
  path: string,
  headers: Readonly<Record<string, string>> = {},
  body: string | Buffer = '',
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const to = { host: '127.0.0.1', port, method, path, headers, agent: false }
    const request = httpRequest(to, response => {
      let text = ''
      response.setEncoding('utf8').on('data', (chunk: string) => {
        text += chunk
      })
      response.on('end', () => {
        resolve({ status: response.statusCode ?? 0, headers: response.headers, text })
      })
    })
    request.on('error', reject)
    request.end(body)
  })
}

test('/zk: a slow reader gets all replies', async () => {
  const zk = await connect(throughBridge())
  try {
    const value = Buffer.alloc(1_000_000, 'x')
    await zk.create('/large', value)
    const all = await Promise.all(Array.from({ length: 60 }, () => zk.getData('/large')))
    assert.ok(all.every(({ data }) => data !== null && value.equals(data)))
  } finally {
    await zk.close()
  }
})

test('/zk: a client may ping while long replies are on their way', async () => {
  const sockets: WebSocket[] = []
  const pinging = createServer(socket => {
    const opened = new WebSocket(`ws://127.0.0.1:${server.adminPort}/zk`)
    sockets.push(opened)
    pipeline(socket, createWebSocketStream(opened), socket, () => {})
    opened.on('message', () => opened.readyState === opened.OPEN && opened.ping())
  })
  await once(pinging.listen(0, '127.0.0.1'), 'listening')
  const zk = await connect(`127.0.0.1:${(pinging.address() as AddressInfo).port}`)
  try {
    await zk.create('/long', Buffer.alloc(1_000_000, 'x'))
    await Promise.all(Array.from({ length: 30 }, () => zk.getData('/long')))
    assert.equal(sockets.length, 1)
  } finally {
    await zk.close()
    pinging.close()
  }
})

test('znodes are created, read, changed and deleted over HTTP, with versions', async () => {
  const port = server.adminPort
  const path = '/api/znodes/a%20b'
  const made = await ask(port, 'POST', path, {}, 'one')
  assert.deepEqual([made.status, JSON.parse(made.text)], [201, { path: '/a b' }])
  assert.equal((await ask(port, 'POST', path)).status, 409)
  const first = await ask(port, 'GET', path)
  assert.deepEqual([first.status, first.text, first.headers['etag']], [200, 'one', '"0"'])
  assert.match(String(first.headers['content-security-policy']), /sandbox/)
  assert.equal((await ask(port, 'PUT', path, { 'If-Match': '"0"' }, 'two')).status, 204)
  assert.equal((await ask(port, 'PUT', path, { 'If-Match': '"0"' }, 'three')).status, 412)
  assert.equal((await ask(port, 'PUT', path, { 'If-Match': 'x' }, 'three')).status, 400)
  await ask(port, 'POST', `${path}/child-?sequential`)
  const list = await ask(port, 'GET', `${path}?children`)
  assert.deepEqual(JSON.parse(list.text), { children: ['child-0000000000'] })
  assert.equal((await ask(port, 'DELETE', path)).status, 409)
  assert.equal((await ask(port, 'DELETE', `${path}/child-0000000000`)).status, 204)
  assert.equal((await ask(port, 'PUT', path, {}, Buffer.alloc(2 << 20))).status, 413)
  assert.equal((await ask(port, 'DELETE', path)).status, 204)
  assert.equal((await ask(port, 'GET', path)).status, 404)
})

test('a request over HTTP changes only the given znode at the given version', async () => {
  const port = server.adminPort
  await ask(port, 'PUT', '/api/znodes', {}, 'root')
  const table = [
    ['PUT', '/api/znodes/x/..', {}, 400],
    ['PUT', '/api/znodes/x/%2e%2e', {}, 400],
    ['PUT', '/api/../api/znodes', {}, 400],
    // As an integer of 32 bits it is -1: any version.
    ['PUT', '/api/znodes', { 'If-Match': '"4294967295"' }, 400],
    ['PUT', '/api/znodes', { 'If-Match': '"-1"' }, 400],
    ['DELETE', '/api/znodes', {}, 400],
    ['PUT', '/api/znodes/%zz', {}, 400],
    ['PUT', '/api/znodes/%00', {}, 400],
    ['PATCH', '/api/znodes', {}, 405],
  ] as const
  for (const [method, path, headers, status] of table) {
    assert.equal((await ask(port, method, path, headers, 'x')).status, status, `${method} ${path}`)
  }
  assert.equal((await ask(port, 'GET', '/api/znodes')).text, 'root')
  const plain = await ask(port, 'POST', '/api/znodes/plain?sequential=false')
  assert.deepEqual(JSON.parse(plain.text), { path: '/plain' })
})

test('requests that a script sends without waiting are executed one after the other', async () => {
  const socket = connectTo({ host: '127.0.0.1', port: server.adminPort })
  const lines = (line: string, ...headers: string[]): string =>
    [`${line} HTTP/1.1`, 'Host: 127.0.0.1', ...headers, '', ''].join('\r\n')
  const path = '/api/znodes/in-order'
  await ask(server.adminPort, 'POST', path, {}, 'old')
  socket.write(`${lines(`PUT ${path}`, 'Content-Length: 3')}new`)
  socket.write(
    lines(`GET ${path}`) + lines(`DELETE ${path}`) + lines(`GET ${path}`, 'Connection: close'),
  )
  let text = ''
  socket.setEncoding('utf8').on('data', (chunk: string) => {
    text += chunk
  })
  await within(once(socket, 'end'), 'all answers')
  const statuses = [...text.matchAll(/HTTP\/1.1 (\d+)/g)].map(([, status]) => status)
  assert.deepEqual(statuses, ['204', '200', '204', '404'])
  assert.match(text, /\r\n\r\nnewHTTP/)
})

test('REST uses the credentials and ACLs of clients', async () => {
  const port = server.adminPort
  const auth = [{ scheme: 'digest', auth: 'ann:secret' }]
  const zk = await connect(server.connectString, { auth })
  await zk.create('/private', 'x', { acl: CREATOR_ONLY })
  await zk.close()
  const table = [
    [403, {}],
    [403, { Authorization: 'digest ann:wrong' }],
    [401, { Authorization: 'nothing ann:secret' }],
    [200, { Authorization: 'digest ann:secret' }],
  ] as const
  for (const [status, headers] of table) {
    const answer = await ask(port, 'GET', '/api/znodes/private', headers)
    assert.equal(answer.status, status, JSON.stringify(headers))
  }
})

test('behind a trusted proxy, ACLs apply to the address that it forwards', async () => {
  const zk = await connect(reader.connectString)
  try {
    const acl = [{ perms: 31, scheme: 'ip', id: '10.0.0.7' }]
    await zk.create('/for-one', 'x', { acl, mode: 'ephemeral' })
    const headers = { 'X-Forwarded-For': '6.6.6.6, 10.0.0.7' }
    const path = '/api/znodes/for-one'
    assert.equal((await ask(reader.adminPort, 'GET', path, headers)).status, 200)
    assert.equal((await ask(reader.adminPort, 'GET', path)).status, 403)
  } finally {
    await zk.close()
  }
})

test('REST counts in the limit of clients per address', async () => {
  const full = await startServer('ours', { cfg: { ...SETTINGS, maxClientCnxns: 1 } })
  try {
    assert.equal((await ask(full.adminPort, 'GET', '/api/znodes')).status, 200)
    const headers = { Authorization: 'digest ann:secret' }
    const { status, text } = await ask(full.adminPort, 'GET', '/api/znodes', headers)
    assert.deepEqual([status, JSON.parse(text)], [503, { error: 'connectionLoss' }])
  } finally {
    await full.stop()
  }
})

test('answers that HTTP clients do not read count towards the limit for all clients', async () => {
  const cfg = { ...SETTINGS, 'client.unreadMaxBytes': 2_500_000 }
  const limited = await startServer('ours', { cfg })
  const sockets: Socket[] = []
  try {
    const zk = await connect(limited.connectString)
    await zk.create('/long', Buffer.alloc(1_000_000, 'x'))
    await zk.close()
    const get = 'GET /api/znodes/long HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n'
    for (let i = 0; i < 4; i++) {
      const socket = connectTo({ host: '127.0.0.1', port: limited.adminPort }).pause()
      sockets.push(socket.on('error', () => {}))
      // The operating system takes the first answers.
      socket.write(get.repeat(50))
    }
    const cut = /connection closed.* for unread replies/g
    const cuts = (): number => [...limited.log.matchAll(cut)].length
    // Only two answers fit. If the member stops the reads just below the limit, it disconnects the
    // clients that have read nothing for five seconds instead, and those can be three.
    await poll('the member disconnects at least two', async () => cuts() >= 2 || undefined, 30_000)
    assert.equal((await ask(limited.adminPort, 'GET', '/api/znodes/long')).text.length, 1_000_000)
  } finally {
    for (const socket of sockets) socket.destroy()
    await limited.stop()
  }
})

/** What a member answers to an upgrade: a status, or 101. */
async function statusOf(
  port: number,
  path: string,
  headers: Readonly<Record<string, string>>,
): Promise<number> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}${path}`, { headers })
  try {
    return await new Promise<number>((resolve, reject) => {
      socket.on('open', () => resolve(101))
      socket.on('unexpected-response', (_request, { statusCode }) => resolve(statusCode ?? 0))
      socket.on('error', reject)
    })
  } finally {
    socket.on('error', () => {})
    socket.terminate()
  }
}

test('pages of other sites, and host names that an attacker may own, are refused', async () => {
  const port = server.adminPort
  const own = `http://127.0.0.1:${port}`
  const table: readonly (readonly [number, Readonly<Record<string, string>>])[] = [
    [101, {}],
    [101, { Origin: own }],
    [101, { Origin: `http://localhost:${port}`, Host: `localhost:${port}` }],
    [403, { Origin: `http://127.0.0.1:${port + 1}` }],
    [403, { Origin: 'https://example.com' }],
    [403, { Origin: 'null' }],
    // The name leads here, as in DNS rebinding.
    [403, { Origin: `http://example.com:${port}`, Host: `example.com:${port}` }],
  ]
  for (const [status, headers] of table) {
    for (const path of ['/zk', '/live']) {
      assert.equal(await statusOf(port, path, headers), status, JSON.stringify(headers))
    }
    const rest = await ask(port, 'GET', '/api/znodes', headers)
    assert.equal(rest.status, status === 101 ? 200 : status, JSON.stringify(headers))
  }
})

test('commands answer programs under any host name, but only pages of this member', async () => {
  const Host = `example.com:${server.adminPort}`
  const browser = { 'User-Agent': 'Mozilla/5.0', 'Accept-Language': 'en' }
  const image = { ...browser, 'Sec-Fetch-Site': 'cross-site', 'Sec-Fetch-Mode': 'no-cors' }
  const table: readonly (readonly [number, Readonly<Record<string, string>>])[] = [
    [200, { Host }],
    [200, { Host, 'User-Agent': 'curl/8.0' }],
    [200, browser],
    // A link of another site shows what it leads to, but changes nothing.
    [401, { ...image, 'Sec-Fetch-Mode': 'navigate' }],
    [403, { ...browser, Host }],
    // A page may give itself another name.
    [403, { 'User-Agent': 'curl/8.0', 'Accept-Language': '', Host }],
    [403, image],
  ]
  for (const [status, headers] of table) {
    const answer = await ask(server.adminPort, 'GET', '/commands/stat_reset', headers)
    assert.equal(answer.status, status, JSON.stringify(headers))
  }
  const link = { ...image, 'Sec-Fetch-Mode': 'navigate' }
  assert.equal((await ask(server.adminPort, 'GET', '/commands/stats', link)).status, 200)
})

test('probes and clients that offer HTTP/2 are answered as before', async () => {
  const port = server.adminPort
  assert.deepEqual(JSON.parse((await ask(port, 'GET', '/live')).text), { live: true })
  const offer = {
    Connection: 'Upgrade, HTTP2-Settings',
    Upgrade: 'h2c',
    'HTTP2-Settings': 'AAMAAABk',
  }
  assert.equal((await ask(port, 'GET', '/commands/ruok', offer)).status, 200)
})

test('REST refuses an option that it does not know', async () => {
  const { status, text } = await ask(server.adminPort, 'POST', '/api/znodes/e?ephemeral', {}, 'x')
  assert.deepEqual([status, /no option ephemeral; expected sequential/.test(text)], [400, true])
})

test('without dashboard.writable, znodes can only be read', async () => {
  const refused = await ask(reader.adminPort, 'POST', '/api/znodes/x', {}, 'x')
  assert.deepEqual([refused.status, /dashboard.writable/.test(refused.text)], [403, true])
  assert.equal((await ask(reader.adminPort, 'GET', '/api/znodes')).status, 200)
  const readOnly = createServer(socket => {
    const stream = createWebSocketStream(new WebSocket(`ws://127.0.0.1:${reader.adminPort}/zk`))
    pipeline(socket, stream, socket, () => {})
  })
  await once(readOnly.listen(0, '127.0.0.1'), 'listening')
  const zk = await connect(`127.0.0.1:${(readOnly.address() as AddressInfo).port}`)
  try {
    await assert.rejects(zk.create('/x'), { code: 'notReadOnly' })
    assert.deepEqual((await zk.getChildren('/')).children, ['zookeeper'])
  } finally {
    await zk.close()
    readOnly.close()
  }
})

/** Sends one message on a new connection. Returns the close code of the member and its answer. */
async function closedAfter(
  path: string,
  message: string | Buffer,
): Promise<{ readonly code: number; readonly text: string }> {
  const socket = new WebSocket(`ws://127.0.0.1:${server.adminPort}${path}`)
  let text = ''
  socket.on('message', data => {
    text += (data as Buffer).toString()
  })
  socket.on('error', () => {})
  await once(socket, 'open')
  socket.send(message)
  const [code] = (await within(once(socket, 'close'), 'the member closes')) as [number]
  return { code, text }
}

test('invalid messages close their own connection only', async () => {
  assert.equal((await closedAfter('/zk', 'text')).code, 1003)
  assert.equal((await closedAfter('/zk', Buffer.alloc((2 << 20) + 1))).code, 1009)
  assert.equal((await closedAfter('/live', 'x'.repeat(5000))).code, 1009)
  // As on the client port: lengths that no request has, a request without a session, a word.
  assert.equal((await closedAfter('/zk', Buffer.from('7fffffff00000000', 'hex'))).text, '')
  assert.equal((await closedAfter('/zk', Buffer.from('0000000400000001', 'hex'))).text, '')
  assert.match((await closedAfter('/zk', Buffer.from('srvr'))).text, /^Mode: standalone/m)
  assert.equal((await ask(server.adminPort, 'GET', '/api/znodes')).status, 200)
})

test('/zk survives the same invalid input as the client port', async t => {
  t.diagnostic(`seed ${SEED}`)
  const { port } = bridge.address() as AddressInfo
  await fuzzSocket(SEED, 1000, '127.0.0.1', port)
  assert.equal((await ask(server.adminPort, 'GET', '/api/znodes')).status, 200)
})

test('a client that reads no pongs is disconnected', async () => {
  const headers = {
    Connection: 'Upgrade',
    Upgrade: 'websocket',
    'Sec-WebSocket-Key': 'dGhlIHNhbXBsZSBub25jZQ==',
    'Sec-WebSocket-Version': '13',
  }
  const to = { host: '127.0.0.1', port: server.adminPort, path: '/zk', headers, agent: false }
  const [, socket] = (await once(httpRequest(to).end(), 'upgrade')) as [unknown, Socket]
  socket.pause()
  // A ping of 125 bytes, its mask zero.
  const ping = Buffer.concat([Buffer.from([0x89, 0xfd, 0, 0, 0, 0]), Buffer.alloc(125)])
  const pings = Buffer.concat(Array.from({ length: 1000 }, () => ping))
  const ended = new Promise<void>(resolve => socket.on('error', () => resolve()))
  const send = (): void => void socket.write(pings, error => error ?? send())
  send()
  await within(ended, 'the member cuts the connection')
})

interface Message {
  readonly type: string
  readonly members?: readonly {
    readonly id: number
    readonly role: string
    readonly znodes: number
  }[]
  readonly rows?: readonly Readonly<Record<string, unknown>>[]
  readonly error?: string
}

test('/live sends the state, and answers queries', async () => {
  // The other server has protected znodes by now.
  const zk = await connect(reader.connectString)
  const socket = new WebSocket(`ws://127.0.0.1:${reader.adminPort}/live`)
  const messages: Message[] = []
  const next = async (type: string): Promise<Message> => {
    for (;;) {
      const found = messages.findIndex(message => message.type === type)
      if (found >= 0) return messages.splice(found, 1)[0]!
      await within(once(socket, 'message'), type)
    }
  }
  socket.on('message', data => messages.push(JSON.parse((data as Buffer).toString()) as Message))
  try {
    const { members = [] } = await next('state')
    assert.deepEqual(
      members.map(({ id, role }) => [id, role]),
      [[0, 'leading']],
    )
    await zk.create('/watched', null, { mode: 'ephemeral' })
    await zk.exists('/watched', { watch: () => {} })
    const changed = await next('members')
    assert.ok(Number(changed.members?.[0]?.znodes) > 0)
    socket.send(JSON.stringify({ ask: 'sessions', id: 1 }))
    const own = `0x${zk.session?.id.toString(16)}`
    const { rows = [] } = await next('answer')
    const row = rows.find(({ session }) => session === own)
    assert.deepEqual([row?.['ephemerals'], row?.['watches']], [1, 1])
    socket.send(JSON.stringify({ ask: 'watches', id: 2, path: '/watched' }))
    assert.deepEqual((await next('answer')).rows, [
      { member: 0, path: '/watched', session: own, kind: 'data' },
    ])
    socket.send('{"ask":"all","id":3}')
    assert.match((await next('answer')).error ?? '', /expected sessions/)
  } finally {
    socket.terminate()
    await zk.close()
  }
})

test('with TLS on the AdminServer, browsers use it too', async () => {
  const own = AUTHORITY.issue({ name: 'server', ...LOCALHOST })
  const cfg = { ...SETTINGS, ...pemStores('ssl.quorum.', 'gateway', own), 'admin.forceHttps': true }
  const secure = await startServer('ours', { cfg })
  try {
    // The browser has compared the name with the certificate.
    const headers = { Host: 'zk.example.com', Origin: 'https://zk.example.com' }
    const options = { ca: AUTHORITY.certificate, headers }
    const socket = new WebSocket(`wss://localhost:${secure.adminPort}/zk`, options)
    await within(once(socket, 'open'), 'the connection is open')
    socket.send(Buffer.from('srvr'))
    const [text] = (await within(once(socket, 'message'), 'an answer')) as [Buffer]
    assert.match(text.toString(), /^Mode: standalone/m)
    socket.terminate()
    await assert.rejects(statusOf(secure.adminPort, '/zk', {}))
  } finally {
    await secure.stop()
  }
})

test('when the member stops, pages are disconnected without a delay', async () => {
  const socket = new WebSocket(`ws://127.0.0.1:${reader.adminPort}/live`)
  await once(socket, 'open')
  const closed = once(socket, 'close')
  await reader.terminate()
  assert.equal((await closed)[0], 1001)
})
