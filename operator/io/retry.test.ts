/** API servers that are overloaded, and API servers that close idle connections. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import type { RequestListener } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { type TestContext, test } from 'node:test'
import { http } from '../../lib/base/io/builtin-http.ts'
import { requestedRetryDelayMs, retryDelayMs } from '../../lib/kubernetes/io/retry.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import { KubeClient } from './kube-client.ts'

const PODS = { apiVersion: 'v1', kind: 'Pod' } as const
const POD = { ...PODS, namespace: 'apps', name: 'zk-0' }

interface Server {
  readonly client: KubeClient
  readonly sockets: Socket[]
  readonly ending: AbortController
}

async function serve(t: TestContext, answer: RequestListener): Promise<Server> {
  const sockets: Socket[] = []
  const server = http.createServer(answer).on('connection', socket => sockets.push(socket))
  const { promise, resolve } = Promise.withResolvers<void>()
  server.listen(0, '127.0.0.1', resolve)
  await promise
  t.after(() => {
    server.closeAllConnections()
    server.close()
  })
  const { port } = server.address() as AddressInfo
  const account = {
    server: new URL(`http://127.0.0.1:${port}`),
    credentials: () => Promise.resolve({}),
  }
  const ending = new AbortController()
  const timeouts = { callMs: 2000, retryForMs: 5000, ending: ending.signal }
  return { client: new KubeClient(account, timeouts), sockets, ending }
}

const FOUND = '{"metadata":{"name":"zk-0"},"items":[{"metadata":{"name":"zk-0"}}]}'

test('calls and watches are retried when the API server asks for it', async t => {
  const asked: string[] = []
  const { client } = await serve(t, (request, response) => {
    const what = `${request.method} ${(request.url ?? '').includes('watch=true') ? 'watch' : ''}`
    asked.push(what.trim())
    const isFirst = asked.filter(each => each === what.trim()).length === 1
    if (isFirst) response.writeHead(asked.length === 1 ? 503 : 429, { 'retry-after': '0' })
    response.end(isFirst ? '{"message":"too many requests"}' : FOUND)
  })
  equal((await client.get(POD))?.metadata.name, 'zk-0')
  await client.patch(POD, { spec: {} }, { uid: 'x' })
  await client.remove(POD, { uid: 'x' })
  const seen: string[] = []
  const see = (_type: string, { metadata }: LiveObject): number => seen.push(metadata.name)
  const { items, version: since } = await client.snapshot(PODS, 'apps', '')
  for (const item of items) see('ADDED', item)
  // The response to this watch holds no event.
  await client.watch(PODS, 'apps', '', see, new AbortController().signal, { since }).catch(() => {})
  deepEqual(seen.slice(0, 1), ['zk-0'])
  deepEqual(asked.join(', '), 'GET, GET, PATCH, PATCH, DELETE, DELETE, GET, GET watch, GET watch')
})

test('retries end after a time limit', async t => {
  let asked = 0
  const { client } = await serve(t, (_request, response) => {
    response.writeHead(429, { 'retry-after': asked++ < 3 ? '0' : '3600' })
    response.end('{"message":"too many requests"}')
  })
  await rejects(client.get(POD), /429: too many requests/)
  equal(asked, 4)
})

test('a retry pause ends when the process stops', { timeout: 3500 }, async t => {
  const asked = Promise.withResolvers<void>()
  const { client, ending } = await serve(t, (_request, response) => {
    response.writeHead(429, { 'retry-after': '4' })
    response.end('{}')
    asked.resolve()
  })
  const call = rejects(client.get(POD), /AbortError|429/)
  await asked.promise
  ending.abort()
  await call
})

test('a connection that was closed while idle causes a retry, not an error', async t => {
  const { client, sockets } = await serve(t, (request, response) => {
    // The second request on a connection finds it closed, as after an idle timeout.
    const socket = request.socket as Socket & { isOld?: boolean }
    if (socket.isOld === true) {
      socket.resetAndDestroy()
      return
    }
    socket.isOld = true
    response.end(FOUND)
  })
  await client.get(POD)
  await client.patch(POD, { spec: {} }, { uid: 'x' })
  await client.get(POD)
  equal(sockets.length, 3)
})

test('calls are retried in the same cases as in client-go', () => {
  deepEqual(
    [
      requestedRetryDelayMs(429, '2'),
      requestedRetryDelayMs(503, '0'),
      requestedRetryDelayMs(429, undefined),
    ],
    [2000, 0, undefined],
  )
  deepEqual(
    [requestedRetryDelayMs(409, '1'), requestedRetryDelayMs(500, 'soon')],
    [undefined, undefined],
  )
  const error = Object.assign(new Error('reset'), { code: 'ECONNRESET' })
  equal(retryDelayMs({ method: 'GET', error, isReused: false }), 1000)
  equal(retryDelayMs({ method: 'PATCH', error, isReused: false }), undefined)
  equal(retryDelayMs({ method: 'PATCH', error, isReused: true }), 0)
  const late = new Error('no answer within 15000 ms')
  equal(retryDelayMs({ method: 'GET', error: late, isReused: true }), undefined)
})
