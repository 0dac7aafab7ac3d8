/** Calls over real sockets to a minimal API server. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type TestContext, test } from 'node:test'
import { http } from '../../lib/base/io/builtin-http.ts'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import { KubeClient } from './kube-client.ts'

async function clientOf(
  t: TestContext,
  answer: (request: IncomingMessage, response: ServerResponse) => void,
): Promise<KubeClient> {
  const server = http.createServer(answer)
  const { promise, resolve } = Promise.withResolvers<void>()
  server.listen(0, '127.0.0.1', resolve)
  await promise
  t.after(() => {
    server.closeAllConnections()
    server.close()
  })
  const { port } = server.address() as AddressInfo
  return new KubeClient({
    server: new URL(`http://127.0.0.1:${port}`),
    credentials: () => Promise.resolve({}),
  })
}

const PODS = { apiVersion: 'v1', kind: 'Pod' } as const

test('watches of many namespaces do not block calls', { timeout: 20_000 }, async t => {
  const watches = 40
  let begun = 0
  const all = Promise.withResolvers<void>()
  const client = await clientOf(t, (request, response) => {
    if (request.url?.includes('watch=true') !== true) {
      response.end('{"items":[],"metadata":{"resourceVersion":"1"}}')
      return
    }
    response.flushHeaders()
    if (++begun === watches) all.resolve()
  })
  const ending = new AbortController()
  const streams = Array.from({ length: watches }, (_, i) =>
    client.watch(PODS, `space-${i}`, '', () => {}, ending.signal, { since: '1' }).catch(() => {}),
  )
  await all.promise
  deepEqual(await client.list(PODS, 'space-1', ''), [])
  ending.abort()
  await Promise.all(streams)
})

test('a watch requests bookmarks, and does not report them', async t => {
  const client = await clientOf(t, (request, response) => {
    const line = (type: string, name: string): string =>
      `${JSON.stringify({ type, object: { metadata: { name } } })}\n`
    const isAsked = request.url?.includes('allowWatchBookmarks=true') === true
    if (isAsked) response.write(line('BOOKMARK', ''))
    response.end(isAsked ? line('DELETED', 'zk-1') : '{"items":[]}')
  })
  const heard: string[] = []
  const hear = (type: string, { metadata }: LiveObject): number =>
    heard.push(`${type} ${metadata.name}`)
  await client.watch(PODS, 'apps', '', hear, new AbortController().signal, { since: '1' })
  deepEqual(heard, ['DELETED zk-1'])
})

test('errors about malformed objects count as refusals, whatever their HTTP status', async t => {
  const message =
    'failed to create typed patch object (apps/zk; apps/v1, Kind=StatefulSet): ' +
    '.spec.template.spec.tolerations[0].kee: field not declared in schema'
  let said = message
  const client = await clientOf(t, (_request, response) => {
    response.writeHead(500)
    response.end(JSON.stringify({ status: 'Failure', message: said, code: 500 }))
  })
  const reason = (): Promise<string> =>
    client.apply({ ...PODS, metadata: { name: 'zk-0', namespace: 'apps' } }).then(
      () => 'none',
      (error: unknown) => (error instanceof KubeError ? error.reason : 'another error'),
    )
  equal(await reason(), 'Invalid')
  said = 'etcdserver: request timed out'
  equal(await reason(), 'Unavailable')
})

test('a quantity that the API server cannot read is named, with its value', async t => {
  const said =
    'failed to convert new object (apps/zk; apps/v1, Kind=StatefulSet) to proper version: unable ' +
    "to convert unstructured object to apps/v1, Kind=StatefulSet: quantities must match the '...'"
  const client = await clientOf(t, (_request, response) => {
    response.writeHead(500)
    response.end(JSON.stringify({ status: 'Failure', message: said, code: 500 }))
  })
  const volumes = [{ name: 'a', emptyDir: { sizeLimit: '1GB' } }]
  const containers = [{ name: 'b', resources: { limits: { cpu: 0.5, memory: '2Gi' } } }]
  const spec = { template: { spec: { volumes, containers } } }
  const manifest = { ...PODS, metadata: { name: 'zk', namespace: 'apps' }, spec }
  await rejects(client.apply(manifest), (error: unknown) => {
    ok(error instanceof KubeError && error.reason === 'Invalid')
    match(error.message, /^spec\.template\.spec\.volumes\[0\]\.emptyDir\.sizeLimit: 1GB; expected/)
    return true
  })
})

test('a patch with an outdated uid is a conflict, a patch with a bad value is not', async t => {
  let field = 'metadata.uid'
  const client = await clientOf(t, (_request, response) => {
    // The message of Kubernetes 1.36.
    const message = 'Invalid value: "x": field is immutable'
    const causes = [{ reason: 'FieldValueInvalid', message, field }]
    const details = { name: 'zk', group: 'apps', kind: 'StatefulSet', causes }
    response.writeHead(422)
    response.end(JSON.stringify({ status: 'Failure', message, reason: 'Invalid', details }))
  })
  const key = { apiVersion: 'apps/v1', kind: 'StatefulSet', namespace: 'apps', name: 'zk' }
  const reason = (): Promise<unknown> =>
    client.patch(key, { spec: {} }, { uid: 'x' }).catch((error: KubeError) => error.reason)
  equal(await reason(), 'Conflict')
  field = 'spec.serviceName'
  equal(await reason(), 'Invalid')
})

test('a snapshot has the objects of all pages', async t => {
  const client = await clientOf(t, ({ url = '' }, response) => {
    const isLast = url.includes('continue=more')
    const items = [{ metadata: { name: isLast ? 'zk-1' : 'zk-0', managedFields: [] } }]
    const metadata = { resourceVersion: '7', continue: isLast ? undefined : 'more' }
    response.end(JSON.stringify({ items, metadata }))
  })
  const { items, version } = await client.snapshot(PODS, 'apps', '')
  deepEqual(
    [version, ...items.map(each => each.metadata)],
    ['7', { name: 'zk-0' }, { name: 'zk-1' }],
  )
})
