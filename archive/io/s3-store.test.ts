/** A bucket as companies run it: behind a proxy, with a private authority, STS and a policy. */
import { deepEqual, doesNotMatch, equal, match, rejects } from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { type AddressInfo, connect, type Server, type Socket } from 'node:net'
import { devNull, tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { after, beforeEach, test } from 'node:test'
import { Authority, LOCALHOST } from '../../tools/certificates.ts'
import { openStore } from './open-store.ts'
import type { Environment } from './s3-settings.ts'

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

const authority = new Authority('company')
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
