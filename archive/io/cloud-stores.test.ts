/**
 * What the emulators of Azure and Google Cloud lack: identities, proxies and rare answers. The rest
 * is in test/interop/backups/stores.test.ts.
 */
import { deepEqual, doesNotMatch, equal, match, rejects } from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { type AddressInfo, connect, type Server, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { after, beforeEach, test } from 'node:test'
import { Authority, LOCALHOST } from '../../tools/test-helpers/certificates.ts'
import { storeFailure, WriteRefusal } from '../errors.ts'
import { openStore } from './open-store.ts'
import type { Environment } from './store-network.ts'
import { googleKey } from './testing/google-key.ts'
import { PART_BYTES } from './upload-parts.ts'

type Answer = readonly [status: number, body?: object | string, headers?: object]

const sockets = new Set<Socket>()
/** The local ports of the proxy's tunnels. */
const tunnels = new Set<number | undefined>()
let seen: IncomingMessage[] = []
/** The store's next answers. Afterwards, it accepts everything. */
let answers: Answer[] = []
let tokens = 0
let isAccountKnown = true

async function listen(server: Server): Promise<string> {
  server.unref().on('connection', socket => sockets.add(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

function answering(answer: (request: IncomingMessage, body: Buffer) => Answer) {
  return (request: IncomingMessage, response: ServerResponse): void =>
    void buffer(request).then(body => {
      const [status, json, headers] = answer(request, body)
      response.writeHead(status, {
        ...(json && { 'content-type': 'application/json' }),
        ...headers,
      })
      response.end(typeof json === 'string' ? json : JSON.stringify(json))
    })
}

const newToken = () => ({
  access_token: `token-${++tokens}`,
  token_type: 'Bearer',
  expires_in: 3600,
})

/** Entra ID and both stores, which can be reached only through the proxy. */
function answerAsCloud(request: IncomingMessage, body: Buffer): Answer {
  const { url = '', socket, headers } = request
  if (!tunnels.has(socket.remotePort)) return [403]
  if (url.includes('openid-configuration')) {
    const names = ['issuer', 'authorization_endpoint', 'token_endpoint', 'jwks_uri']
    return [
      200,
      Object.fromEntries(names.map(name => [name, `https://${headers.host}/tenant/${name}`])),
    ]
  }
  if (url.includes('token_endpoint')) {
    const isKnown = isAccountKnown && body.includes('client_assertion=from-kubernetes')
    return isKnown
      ? [200, newToken()]
      : [400, { error: 'invalid_client', error_description: 'AADSTS70021' }]
  }
  seen.push(request)
  return answers.shift() ?? [202]
}

// The CA file holds only this intermediate CA, as companies often hand it out.
const authority = new Authority('company', new Authority('root'))
const { key, certificate: cert } = authority.issue({ name: 'store', ...LOCALHOST })
const cloud = await listen(createTlsServer({ key, cert }, answering(answerAsCloud)))
const metadata = await listen(
  createServer(
    answering(() => (isAccountKnown ? [200, newToken(), { 'metadata-flavor': 'Google' }] : [404])),
  ),
)
const proxy = await listen(
  createServer().on('connect', ({ url }, client) => {
    if (url !== cloud) return void client.end('HTTP/1.1 403 No\r\n\r\n')
    const tunnel = connect(Number(url.split(':')[1]), '127.0.0.1', () => {
      tunnels.add(tunnel.localPort)
      client.write('HTTP/1.1 200 OK\r\n\r\n')
    })
    pipeline(client, tunnel, client, () => {})
  }),
)

const folder = mkdtempSync(join(tmpdir(), 'zkcluster-clouds-'))
function saved(name: string, content: string | Buffer): string {
  writeFileSync(join(folder, name), content)
  return join(folder, name)
}

const ENV = {
  ZK_AZURE_ENDPOINT: `https://${cloud}/account`,
  ZK_GCS_ENDPOINT: `https://${cloud}`,
  ZK_ARCHIVE_CA_BUNDLE: saved('ca.crt', authority.certificate),
  AZURE_AUTHORITY_HOST: `https://${cloud}`,
  AZURE_TENANT_ID: 'tenant',
  AZURE_CLIENT_ID: 'client',
  AZURE_FEDERATED_TOKEN_FILE: saved('token', 'from-kubernetes'),
  GCE_METADATA_HOST: metadata,
  METADATA_SERVER_DETECTION: 'assume-present',
  CLOUDSDK_CONFIG: folder,
}
// The libraries read the variables of the process, and must find none that leads to a real cloud.
for (const name of Object.keys(process.env)) {
  if (/^(AZURE|MSAL|GOOGLE|GCE)_|_PROXY$/i.test(name)) delete process.env[name]
}
Object.assign(process.env, ENV)

const WEB_PAGE = { 'content-type': 'text/html', 'content-length': 32, etag: '"1"' }
const [AZURE, GCS] = ['azure://account/backups/zk', 'gs://backups/zk']
const open = (location: string, more: Environment = {}) =>
  openStore(location, { ...ENV, HTTPS_PROXY: proxy, ...more })
const sent = (header: string) => seen.map(({ headers }) => headers[header])

beforeEach(() => {
  seen = []
  answers = []
  tokens = 0
  isAccountKnown = true
})
after(() => {
  for (const socket of sockets) socket.destroy()
  rmSync(folder, { recursive: true })
})

for (const [location, refusal] of [
  [AZURE, /AADSTS70021/],
  [GCS, /cannot log in/],
] as const) {
  test(`${location}: a workload identity works as soon as it exists, and keeps its token`, async () => {
    const store = await open(location)
    isAccountKnown = false
    await rejects(buffer(store.read('a')), { kind: 'store', message: refusal })
    await rejects(store.remove('a'), { kind: 'store' })
    isAccountKnown = true
    await store.remove('a')
    await store.remove('b')
    deepEqual(sent('authorization'), ['Bearer token-1', 'Bearer token-1'])
  })

  test(`${location}: the answer of another service is no empty archive`, async () => {
    answers = [[200, { welcome: true }]]
    await rejects((await open(location)).list('t/'), { kind: 'store' })
    const page: Answer = [200, '<html><body>Log in</body></html>', WEB_PAGE]
    answers = [page, page]
    const store = await open(location)
    await rejects(store.list('t/'), { kind: 'store', message: /check the endpoint/ })
    await rejects(buffer(store.read('a')), { kind: 'store', message: /a web page/ })
  })
}

test("an immutable bucket's answer to an overwrite is a refusal, and a bad request isn't", async () => {
  const xml = { 'content-type': 'application/xml' }
  const refusals: Readonly<Record<string, Answer>> = {
    [AZURE]: [409, '<Error><Code>BlobImmutableDueToPolicy</Code></Error>', xml],
    [GCS]: [403, { error: { code: 403, errors: [{ reason: 'retentionPolicyNotMet' }] } }],
  }
  for (const [location, refusal] of Object.entries(refusals)) {
    answers = [refusal, [400]]
    const store = await open(location)
    await rejects(store.write('a', [new Uint8Array(1)]), WriteRefusal)
    await rejects(store.write('a', [new Uint8Array(1)]), error => !(error instanceof WriteRefusal))
  }
})

const asWindowsSaves = (text: string): Buffer => Buffer.from(`\ufeff${text}\r\n`, 'utf16le')

test("Azure's Secret is reread, and an empty one doesn't fall back to an identity", async () => {
  const store = await open(AZURE, { ZK_AZURE_KEYS: folder })
  await rejects(store.remove('a'), /has neither AZURE_STORAGE_KEY nor/)
  for (const token of ['?sig=old', asWindowsSaves('sig=new')]) {
    saved('AZURE_STORAGE_SAS_TOKEN', token)
    await store.remove('a')
  }
  deepEqual(
    seen.map(({ url }) => url),
    ['old', 'new'].map(age => `/account/backups/zk/a?sig=${age}`),
  )
})

test("Google's key is reread, and a broken one isn't quoted", async () => {
  const store = await open(GCS, { GOOGLE_APPLICATION_CREDENTIALS: saved('key.json', 'PLANTED') })
  await rejects(store.remove('a'), /key\.json is not valid JSON$/)
  for (const age of ['old', 'new']) {
    saved('key.json', asWindowsSaves(googleKey(age)))
    await store.remove('a')
    const [, claims = ''] = String(sent('authorization').at(-1)).split('.')
    match(Buffer.from(claims, 'base64url').toString(), new RegExp(`${age}@example`))
  }
})

test("Google's file for an external identity may be saved as UTF-16", async () => {
  const identity = JSON.stringify({
    type: 'external_account',
    audience: 'pool',
    subject_token_type: 'urn:ietf:params:oauth:token-type:jwt',
    token_url: `http://${metadata}/token`,
    credential_source: { file: ENV.AZURE_FEDERATED_TOKEN_FILE },
  })
  const file = saved('identity.json', asWindowsSaves(identity))
  await (await open(GCS, { GOOGLE_APPLICATION_CREDENTIALS: file })).remove('a')
  deepEqual(sent('authorization'), ['Bearer token-1'])
})

test('a secret that was set instead of its path is not quoted', async () => {
  for (const [location, variable] of [
    [AZURE, 'ZK_AZURE_KEYS'],
    [GCS, 'GOOGLE_APPLICATION_CREDENTIALS'],
    ['s3://backups/zk', 'ZK_S3_KEYS'],
  ] as const) {
    const env = { [variable]: 'PLANTED', AWS_ENDPOINT_URL: `https://${cloud}` }
    await rejects((await open(location, env)).remove('a'), error => {
      match(String(error), new RegExp(`${variable} must be the path`))
      doesNotMatch(String(error), /PLANTED/)
      return true
    })
  }
})

test('a token that Google rejects is replaced, but a refusal is final', async () => {
  answers = [[401], [403, { error: { message: 'needs storage.objects.delete' } }]]
  await rejects((await open(GCS)).remove('a'), /403: needs storage.objects.delete/)
  deepEqual(sent('authorization'), ['Bearer token-1', 'Bearer token-2'])
})

test('a 404 from Google is a missing object only if Google says so', async () => {
  const store = await open(GCS)
  const asText = (text: string): Answer => [404, text, { 'content-type': 'text/html' }]
  const asJson = (message: string): Answer => [404, { error: { code: 404, message } }]
  const listing = (name: string): Answer => [200, { kind: 'storage#objects', items: [{ name }] }]
  const gateway = asText('<h1>Not Found</h1>')
  const noBucket = asJson('The specified bucket does not exist.')
  for (const [label, isMissing, ...given] of [
    ['as text', true, asText('No such object: backups/zk/a')],
    ['as JSON', true, asJson('No such object: backups/zk/a')],
    ['in other words', true, asJson('Not Found'), listing('zk/ab')],
    ['no bucket', false, noBucket, noBucket],
    ['a gateway', false, gateway, gateway],
    ['a gateway that passes listings', false, gateway, listing('zk/a')],
  ] as const) {
    answers = [...given]
    await rejects(buffer(store.read('a')), { kind: isMissing ? 'damaged' : 'store' }, label)
    answers = [...given]
    await (isMissing ? store.remove('a') : rejects(store.remove('a'), { kind: 'store' }, label))
  }
})

test('every login to Azure names a version of the API that all regions have', async () => {
  for (const login of [
    {},
    { AZURE_STORAGE_KEY: btoa('a') },
    { AZURE_STORAGE_SAS_TOKEN: 'sig=a' },
  ]) {
    const store = await open(AZURE, login)
    await store.remove('a')
    await rejects(store.list('t/'))
  }
  deepEqual([...new Set(sent('x-ms-version'))], ['2021-12-02'])
})

test("a region of Azure that can't list from a given key lists everything", async () => {
  const xml = { 'content-type': 'application/xml' }
  const blob =
    '<Blob><Name>zk/t/b</Name><Properties><Last-Modified>Thu, 02 Jan 2020 03:04:05 GMT</Last-Modified></Properties></Blob>'
  answers = [
    [400, '<Error><Code>InvalidHeaderValue</Code></Error>', xml],
    [200, `<EnumerationResults><Blobs>${blob}</Blobs></EnumerationResults>`, xml],
  ]
  const [listed] = await (await open(AZURE)).list('t/', 't/a')
  equal(listed?.key, 't/b')
  deepEqual(sent('x-ms-version'), ['2026-02-06', '2021-12-02'])
})

test('a SAS token is called expired only if it has expired', async () => {
  const [past, future] = ['2020-01-02T03:04:05Z', '2999-01-01T00:00:00Z']
  const frame = (end: string): string =>
    `Signature not valid in the specified time frame: Expiry [${new Date(end).toUTCString()}]`
  const expired = /a: the SAS token expired at 2020-01-02T03:04:05.000Z; create a new one$/
  for (const [token, detail, message] of [
    [`se=${encodeURIComponent(past)}`, '', expired],
    [`se=${future}&ske=${past}`, '', expired],
    ['si=policy', frame(past), expired],
    [`st=${future}&se=${future}`, frame(future), /a: AuthenticationFailed: Refused$/],
  ] as const) {
    const details = `<AuthenticationErrorDetail>${detail}</AuthenticationErrorDetail>`
    const body = `<Error><Code>AuthenticationFailed</Code><Message>Refused</Message>${details}</Error>`
    const refusal: Answer = [403, body, { 'content-type': 'application/xml' }]
    answers = [refusal, refusal]
    const store = await open(AZURE, { AZURE_STORAGE_SAS_TOKEN: `${token}&sig=a` })
    await rejects(store.remove('a'), { kind: 'store', message }, token)
    await rejects(buffer(store.read('a')), { kind: 'store', message }, token)
  }
})

test('an upload to Google continues from what was kept, and must be confirmed', async () => {
  const upload = async (last: Answer): Promise<void> => {
    answers = [
      [200, {}, { location: `https://${cloud}/?upload_id=1` }],
      kept(PART_BYTES / 2),
      kept(PART_BYTES),
      last,
    ]
    await (await open(GCS)).write('a', [new Uint8Array(PART_BYTES + 1)])
  }
  const kept = (bytes: number): Answer => [308, {}, { range: `bytes=0-${bytes - 1}` }]
  await upload([200])
  deepEqual(sent('content-range').slice(1), [
    `bytes 0-${PART_BYTES - 1}/*`,
    `bytes ${PART_BYTES / 2}-${PART_BYTES - 1}/*`,
    `bytes ${PART_BYTES}-${PART_BYTES}/${PART_BYTES + 1}`,
  ])
  equal(Number(sent('content-length')[2]), PART_BYTES / 2)
  await rejects(upload(kept(PART_BYTES + 1)), /the upload stopped/)
})

test('messages leave out the credentials in URLs', async () => {
  const { message } = storeFailure('a', 'request to https://ada:secret@host/a?sig=secret failed')
  equal(message, 'a: request to https://host/a failed')
  await rejects(open(`${AZURE}?sig=secret`), error => {
    doesNotMatch(String(error), /secret/)
    return true
  })
})
