/** kubeconfig files against realistic servers: renewed certificates, plaintext, proxies. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { IncomingMessage, Server } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import type { TLSSocket } from 'node:tls'
import { http, https } from '../../lib/base/io/builtin-http.ts'
import { findAccount, type KubeAccount } from '../../lib/kubernetes/io/account.ts'
import { Authority, LOCALHOST } from '../../tools/test-helpers/certificates.ts'
import { KubeClient } from './kube-client.ts'

const PODS = { apiVersion: 'v1', kind: 'Pod' } as const

async function listen(t: TestContext, server: Server): Promise<number> {
  const { promise, resolve } = Promise.withResolvers<void>()
  server.listen(0, '127.0.0.1', resolve)
  await promise
  t.after(() => {
    server.closeAllConnections()
    server.close()
  })
  return (server.address() as AddressInfo).port
}

/** The account for a kubeconfig with this cluster and user. */
async function accountOf(
  t: TestContext,
  cluster: object,
  user: object,
  env: Readonly<Record<string, string>> = {},
): Promise<KubeAccount> {
  const folder = mkdtempSync(join(tmpdir(), 'kubeconfig-'))
  const before = process.env['KUBECONFIG']
  process.env['KUBECONFIG'] = join(folder, 'config')
  t.after(() => {
    if (before === undefined) delete process.env['KUBECONFIG']
    else process.env['KUBECONFIG'] = before
    rmSync(folder, { recursive: true })
  })
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'c', cluster }],
    users: [{ name: 'u', user }],
    contexts: [{ name: 'x', context: { cluster: 'c', user: 'u' } }],
    'current-context': 'x',
  }
  writeFileSync(join(folder, 'config'), JSON.stringify(config))
  return findAccount({ KUBECONFIG: join(folder, 'config'), ...env }, () => 0, folder)
}

const authority = new Authority('clients')
const server = authority.issue({ name: 'server', ...LOCALHOST, hosts: ['api.example.com'] })
const trusted = Buffer.from(authority.certificate).toString('base64')

/** An API server that records its callers. */
function secureServer(callers: string[]): Server {
  const { key, certificate: cert } = server
  const options = { key, cert, ca: authority.certificate, requestCert: true }
  return https.createServer(options, (request: IncomingMessage, response) => {
    const { subject } = (request.socket as TLSSocket).getPeerCertificate()
    callers.push(String(subject?.CN))
    response.end('{"items":[]}')
  })
}

interface ClientFiles {
  readonly user: object
  /** Writes the certificate, calls `between`, and writes the key. */
  readonly renew: (name: string, between?: () => Promise<void>) => Promise<void>
}

/** Files with a client certificate that the test can renew. */
function clientFiles(t: TestContext): ClientFiles {
  const folder = mkdtempSync(join(tmpdir(), 'client-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const [certificatePath, keyPath] = [join(folder, 'tls.crt'), join(folder, 'tls.key')]
  return {
    user: { 'client-certificate': certificatePath, 'client-key': keyPath },
    renew: async (name, between) => {
      const { key, certificate } = authority.issue({ name })
      writeFileSync(certificatePath, certificate)
      await between?.()
      writeFileSync(keyPath, key)
    },
  }
}

test('a renewed client certificate is used from then on', async t => {
  const callers: string[] = []
  const port = await listen(t, secureServer(callers))
  const files = clientFiles(t)
  await files.renew('old')
  const cluster = { server: `https://127.0.0.1:${port}`, 'certificate-authority-data': trusted }
  const client = new KubeClient(await accountOf(t, cluster, files.user))
  await client.list(PODS, 'apps', '')
  // Until the new key is written too, the old certificate stays in use.
  await files.renew('new', async () => void (await client.list(PODS, 'apps', '')))
  await client.list(PODS, 'apps', '')
  deepEqual(callers, ['old', 'old', 'new'])
})

test('a certificate without its key is named if no earlier one is valid', async t => {
  const port = await listen(t, secureServer([]))
  const files = clientFiles(t)
  await files.renew('old')
  const cluster = { server: `https://127.0.0.1:${port}`, 'certificate-authority-data': trusted }
  const client = new KubeClient(await accountOf(t, cluster, files.user))
  const unusable = /the client certificate of the kubeconfig is unusable: .*key values mismatch/
  await files.renew('new', async () => rejects(client.list(PODS, 'apps', ''), unusable))
})

test('a server without TLS gets requests without credentials', async t => {
  const secrets: unknown[] = []
  const plain = http.createServer((request, response) => {
    secrets.push(request.headers.authorization)
    response.end('{"items":[]}')
  })
  const port = await listen(t, plain)
  const cluster = { server: `http://127.0.0.1:${port}` }
  const client = new KubeClient(await accountOf(t, cluster, { token: 'secret' }))
  deepEqual(await client.list(PODS, 'apps', ''), [])
  deepEqual(secrets, [undefined])
})

test('HTTPS_PROXY and proxy-url select a proxy, with the newest certificate', async t => {
  const callers: string[] = []
  const port = await listen(t, secureServer(callers))
  const asked: string[] = []
  const proxy = http.createServer().on('connect', (request: IncomingMessage, socket) => {
    asked.push(String(request.url))
    const onward = connect(port, '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n')
      socket.pipe(onward).pipe(socket)
    })
    for (const end of [socket, onward]) end.on('error', () => onward.destroy())
    t.after(() => socket.destroy())
  })
  const url = `http://127.0.0.1:${await listen(t, proxy)}`
  const files = clientFiles(t)
  await files.renew('old')
  const cluster = {
    server: 'https://api.example.com:6443',
    'certificate-authority-data': trusted,
  }
  const byVariable = await accountOf(t, cluster, files.user, { HTTPS_PROXY: url })
  const client = new KubeClient(byVariable)
  for (let calls = 0; calls < 3; calls++) await client.list(PODS, 'apps', '')
  equal(asked.length, 1, 'calls share a connection')
  await files.renew('new')
  await new KubeClient(byVariable).list(PODS, 'apps', '')
  const byFile = await accountOf(t, { ...cluster, 'proxy-url': url }, files.user)
  await new KubeClient(byFile).list(PODS, 'apps', '')
  deepEqual(callers, ['old', 'old', 'old', 'new', 'new'])
  deepEqual(new Set(asked), new Set(['api.example.com:6443']))
  const excepted = { HTTPS_PROXY: url, NO_PROXY: '.example.com' }
  const direct = await accountOf(t, cluster, files.user, excepted)
  equal((await direct.credentials()).agent, undefined)
})

test('a CA file may hold only the intermediate CA, as for kubectl', async t => {
  const intermediate = new Authority('intermediate', authority)
  const { key, certificate: cert } = intermediate.issue({ name: 'server', ...LOCALHOST })
  const api = https.createServer({ key, cert }, (_, response) => response.end('{"items":[]}'))
  const url = `https://127.0.0.1:${await listen(t, api)}`
  const listWith = async ({ certificate }: Authority): Promise<unknown> => {
    const cluster = { server: url, 'certificate-authority-data': btoa(certificate) }
    return await new KubeClient(await accountOf(t, cluster, {})).list(PODS, 'apps', '')
  }
  deepEqual(await listWith(intermediate), [])
  await rejects(listWith(new Authority('sibling', authority)), /certificate/)
})
