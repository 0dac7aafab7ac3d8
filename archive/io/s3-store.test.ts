/** A bucket as companies run it: behind a proxy, with a private authority, STS and a policy. */
import {
  deepEqual,
  doesNotMatch,
  equal,
  match,
  ok,
  partialDeepStrictEqual,
  rejects,
} from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { type AddressInfo, connect, type Server, type Socket } from 'node:net'
import { devNull, tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { after, beforeEach, type TestContext, test } from 'node:test'
import { S3Client } from '@aws-sdk/client-s3'
import { Authority, LOCALHOST } from '../../tools/test-helpers/certificates.ts'
import { openStore } from './open-store.ts'
import { encryptionHeaders, s3ClientConfig } from './s3-settings.ts'
import type { Environment } from './store-network.ts'

const SSE = 'x-amz-server-side-encryption'
const sockets = new Set<Socket>()
/** The local ports of the proxy's tunnels. */
const tunnels = new Set<number | undefined>()
let seen: string[] = []

function note(what: string, { socket }: IncomingMessage): void {
  seen.push(`${what} ${tunnels.has(socket.remotePort) ? 'by proxy' : 'direct'}`)
}

function answerAsS3(request: IncomingMessage, response: ServerResponse): void {
  const { method, url = '', headers } = request
  const refuse = (status: number, code: string): void =>
    void response.writeHead(status).end(`<Error><Code>${code}</Code><Message>no</Message></Error>`)
  request.resume().on('end', () => {
    note(`${method} ${String(headers[`${SSE}-aws-kms-key-id`] ?? '-')}`, request)
    if (!headers.authorization?.includes('from-sts')) return refuse(403, 'InvalidAccessKeyId')
    if (method === 'DELETE') return refuse(404, 'NoSuchKey')
    // Only the first request of an upload has the header.
    if (url.includes('uploadId') === SSE in headers) return refuse(403, 'AccessDenied')
    response.writeHead(200, { etag: '"1"' }).end('<Result><UploadId>1</UploadId></Result>')
  })
}

function answerAsSts(request: IncomingMessage, response: ServerResponse): void {
  note('STS', request)
  const tag = (name: string, ...inner: string[]): string => `<${name}>${inner.join('')}</${name}>`
  const keys = ['AccessKeyId', 'SecretAccessKey', 'SessionToken'].map(name => tag(name, 'from-sts'))
  const credentials = tag('Credentials', ...keys, tag('Expiration', '2999-01-01T00:00:00Z'))
  const action = 'AssumeRoleWithWebIdentity'
  response.end(tag(`${action}Response`, tag(`${action}Result`, credentials)))
}

async function listen(server: Server): Promise<string> {
  server.unref().on('connection', socket => sockets.add(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

// The CA file holds only this intermediate CA, as companies often hand it out.
const authority = new Authority('company', new Authority('root'))
const { key, certificate: cert } = authority.issue({ name: 'store', ...LOCALHOST })
const s3 = await listen(createTlsServer({ key, cert }, answerAsS3))
const sts = await listen(createTlsServer({ key, cert }, answerAsSts))
const proxy = await listen(
  createServer().on('connect', ({ url = '', headers }, client) => {
    const isKnown = headers['proxy-authorization'] === `Basic ${btoa('ada:s@fe')}`
    if (!isKnown || ![s3, sts].includes(url)) return void client.end('HTTP/1.1 407 No\r\n\r\n')
    const tunnel = connect(Number(url.split(':')[1]), '127.0.0.1', () => {
      tunnels.add(tunnel.localPort)
      client.write('HTTP/1.1 200 OK\r\n\r\n')
    })
    pipeline(client, tunnel, client, () => {})
  }),
)

const folder = mkdtempSync(join(tmpdir(), 'zkcluster-s3-'))
writeFileSync(join(folder, 'ca.crt'), authority.certificate)
writeFileSync(join(folder, 'token'), 'made-up')
const ENV = {
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CONFIG_FILE: devNull,
  AWS_SHARED_CREDENTIALS_FILE: devNull,
  AWS_ENDPOINT_URL_S3: `https://${s3}`,
  AWS_ENDPOINT_URL_STS: `https://${sts}`,
  AWS_CA_BUNDLE: join(folder, 'ca.crt'),
  AWS_ROLE_ARN: 'arn:aws:iam::000000000000:role/backup',
  AWS_WEB_IDENTITY_TOKEN_FILE: join(folder, 'token'),
  HTTPS_PROXY: `http://ada:s%40fe@${proxy}`,
  ZK_S3_KMS_KEY_ID: 'key',
}
// The SDK reads the variables of the process, and must find no others.
for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name]
Object.assign(process.env, ENV)

const open = (more: Environment = {}) => openStore('s3://backups/zk', { ...ENV, ...more })
const upload = async (bytes: number, more?: Environment) =>
  await (await open(more)).write('object', [new Uint8Array(bytes)])

beforeEach(() => void (seen = []))
after(() => {
  for (const socket of sockets) socket.destroy()
  rmSync(folder, { recursive: true })
})

test('STS and every part of an encrypted upload go through the proxy', async () => {
  await upload(9 << 20)
  const requests = ['STS', 'POST key', 'PUT -', 'PUT -', 'POST -']
  deepEqual(
    seen,
    requests.map(each => `${each} by proxy`),
  )
})

test('NO_PROXY names exceptions, and a large object keeps the private authority', async () => {
  await upload(3 << 20, { https_proxy: `ada:s%40fe@${proxy}`, NO_PROXY: `example.com, ${s3}` })
  deepEqual(seen, ['STS by proxy', 'PUT key direct'])
})

test('refusals name their cause, and no password', async () => {
  await rejects(upload(1, { ZK_S3_KMS_KEY_ID: '' }), /AccessDenied.*set ZK_S3_ENCRYPTION/)
  await rejects(open({ ZK_S3_ENCRYPTION: 'AES256' }), /expected aws:kms/)
  await rejects(open({ HTTPS_PROXY: `socks5://${proxy}` }), /names no HTTP proxy/)
  const message = String(
    await upload(1, { HTTPS_PROXY: `http://ada:wrong@${proxy}` }).catch(String),
  )
  match(message, /407/)
  doesNotMatch(message, /wrong/)
})

test('deleting a missing object is no error', async () => {
  await (await open()).remove('object')
  equal(seen.at(-1), 'DELETE - by proxy')
})

/** Opens a store whose endpoint sends the page that `answer` gives for the request's query. */
async function storeAnswering(
  answer: (query: URLSearchParams) => string,
  type = 'application/xml',
) {
  const server = createServer(({ url = '' }, response) => {
    const page = answer(new URLSearchParams(url.split('?')[1]))
    response.writeHead(200, { 'content-type': type }).end(page)
  })
  return await open({ AWS_ENDPOINT_URL_S3: `http://${await listen(server)}` })
}

function listing(keys: readonly string[], isTruncated: boolean, more = ''): string {
  const contents = keys.map(each => `<Contents><Key>zk/p/${each}</Key></Contents>`).join('')
  const start = `<Name>backups</Name><IsTruncated>${isTruncated}</IsTruncated>`
  return `<ListBucketResult>${start}${more}${contents}</ListBucketResult>`
}

test('the answer of another service is neither an empty archive nor a damaged object', async () => {
  const page = await storeAnswering(() => '<html><body>Log in</body></html>', 'text/html')
  await rejects(buffer(page.read('a')), { kind: 'store', message: /a web page/ })
  await rejects(page.list('p/'), { kind: 'store', message: /check the endpoint/ })
  const buckets = '<ListAllMyBucketsResult><Buckets/></ListAllMyBucketsResult>'
  const elsewhere = listing(['a'], false).replace('zk/p', 'other')
  const cutOff = listing(['a', 'b'], false).replace(/<Contents><Key>zk.p.b.*/, '')
  for (const text of ['', 'OK', '{}', '<!doctype html><br>', buckets, elsewhere, cutOff]) {
    await rejects((await storeAnswering(() => text)).list('p/'), { kind: 'store' }, text)
  }
  deepEqual(await (await storeAnswering(() => listing([], false))).list('p/'), [])
})

test('a truncated listing without a token is completed, or fails', async () => {
  const keys = ['a', 'b', 'c', 'd', 'e']
  const withMarkers = await storeAnswering(query => {
    const rest = keys.filter(each => `zk/p/${each}` > (query.get('marker') ?? ''))
    return listing(rest.slice(0, 2), rest.length > 2)
  })
  deepEqual(
    (await withMarkers.list('p/')).map(each => each.key.slice(2)),
    keys,
  )
  const sameToken = '<NextContinuationToken>1</NextContinuationToken>'
  for (const page of [listing(keys, true), listing([], true), listing(keys, true, sameToken)]) {
    await rejects((await storeAnswering(() => page)).list('p/'), /the listing is incomplete/)
  }
})

test("requests are signed for the default profile's region, or else for us-east-1", async t => {
  t.after(() => void (process.env['AWS_CONFIG_FILE'] = devNull))
  for (const [region, settings] of [
    ['eu-west-1', 'region = eu-west-1'],
    ['us-east-1', 'output = json'],
  ] as const) {
    process.env['AWS_CONFIG_FILE'] = join(folder, region)
    writeFileSync(join(folder, region), `[default]\n${settings}\n`)
    let signature = ''
    const server = createServer(({ headers }, response) => {
      signature = headers.authorization ?? ''
      response.writeHead(204).end()
    })
    await (await open({ AWS_ENDPOINT_URL_S3: `http://${await listen(server)}` })).remove('a')
    match(signature, new RegExp(`/${region}/s3/`))
  }
})

type Input = Readonly<Record<string, unknown>>

/** Answers in place of the SDK. Returns the commands that it gets. */
function answering(t: TestContext, answer: (input: Input) => object): readonly Input[] {
  const sent: Input[] = []
  t.mock.method(S3Client.prototype, 'send', async (command: { input: Input }) => {
    sent.push({ ...command.input, name: command.constructor.name })
    return answer(command.input)
  })
  return sent
}

test('a listing has all pages, with keys that are relative to the archive', async t => {
  const first = [{ Key: 'zk/p/' }, { Key: 'zk/p/b', Size: 1, LastModified: new Date(2) }]
  const second = ['GLACIER', 'DEEP_ARCHIVE', 'GLACIER_IR'].map(StorageClass => ({
    Key: 'zk/p/c',
    StorageClass,
  }))
  const pages = [
    { Contents: first, IsTruncated: true, NextContinuationToken: 'next' },
    { Contents: second, IsTruncated: false },
  ]
  const sent = answering(t, () => pages.shift()!)
  const [plain, ...others] = await (await open()).list('p/', 'p/a')
  deepEqual(plain, { key: 'p/b', bytes: 1, writtenMs: 2, isCold: false })
  deepEqual(
    others.map(each => each.isCold),
    [true, true, false],
  )
  partialDeepStrictEqual(sent[1], {
    Bucket: 'backups',
    Prefix: 'zk/p/',
    StartAfter: 'zk/p/a',
    ContinuationToken: 'next',
  })
})

test('the parts of an upload add up to the object, and a failed upload is aborted', async t => {
  const sent = answering(t, input => {
    if ('MultipartUpload' in input) throw new Error('refused')
    return { UploadId: 'id', ETag: input['PartNumber'] }
  })
  const chunks = [Buffer.alloc(5 << 20, 1), Buffer.alloc((3 << 20) + 1, 2)]
  await rejects((await open()).write('object', chunks), { kind: 'store' })
  const parts = sent.map(each => each['Body']).filter(each => each instanceof Uint8Array)
  equal(Buffer.concat(parts).equals(Buffer.concat(chunks)), true)
  partialDeepStrictEqual(sent.slice(-2), [
    { Key: 'zk/object', MultipartUpload: { Parts: [1, 2].map(n => ({ PartNumber: n, ETag: n })) } },
    { name: 'AbortMultipartUploadCommand', UploadId: 'id' },
  ])
})

test('a missing or cold object is damage, but a refusal is a failure of the store', async t => {
  const error = new Error('no')
  answering(t, () => Promise.reject(error))
  const store = await open()
  for (const [name, kind] of Object.entries({
    NoSuchKey: 'damaged',
    InvalidObjectState: 'damaged',
    AccessDenied: 'store',
  })) {
    error.name = name
    await rejects(buffer(store.read('object')), { kind })
  }
  await rejects(store.remove('object'), /AccessDenied/)
})

test('the variables choose endpoint, region and encryption', () => {
  const cases: [Environment, object][] = [
    [{ AWS_ENDPOINT_URL: 'all' }, { endpoint: 'all', forcePathStyle: true }],
    [{ AWS_ENDPOINT_URL: 'all', AWS_ENDPOINT_URL_S3: 's3' }, { endpoint: 's3' }],
    [{ AWS_ENDPOINT_URL: 'all', ZK_S3_VIRTUAL_HOSTS: 'true' }, { forcePathStyle: false }],
    [{ AWS_DEFAULT_REGION: 'default' }, { region: 'default' }],
    [{ AWS_DEFAULT_REGION: 'default', AWS_REGION: 'own' }, { region: 'own' }],
    [{ ZK_S3_ENCRYPTION: 'AES256' }, { ServerSideEncryption: 'AES256' }],
    [{ ZK_S3_KMS_KEY_ID: 'k' }, { ServerSideEncryption: 'aws:kms', SSEKMSKeyId: 'k' }],
  ]
  for (const [env, expected] of cases)
    partialDeepStrictEqual({ ...s3ClientConfig(env), ...encryptionHeaders(env) }, expected)
})

test('the keys of a mounted Secret are read again for each request', async () => {
  const { credentials } = s3ClientConfig({ ZK_S3_KEYS: folder })
  ok(typeof credentials === 'function')
  for (const age of ['old', 'new']) {
    for (const [i, name] of ['ACCESS_KEY_ID', 'SECRET_ACCESS_KEY', 'SESSION_TOKEN'].entries())
      writeFileSync(join(folder, `AWS_${name}`), `${age}${i}\n`)
    const { expiration, ...keys } = await credentials()
    deepEqual(keys, { accessKeyId: `${age}0`, secretAccessKey: `${age}1`, sessionToken: `${age}2` })
    ok(Number(expiration) <= Date.now())
  }
})
