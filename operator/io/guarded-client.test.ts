import { deepEqual, rejects } from 'node:assert/strict'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { http } from '../../lib/base/io/builtin-http.ts'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { KINDS } from '../api/kinds.ts'
import type { JsonObject, Manifest } from '../api/manifest.ts'
import { GuardedClient } from './guarded-client.ts'

function setWith(volume: JsonObject, serviceAccountName: string = 'own'): Manifest {
  const volumes = [{ name: 'v', ...volume }]
  const spec = { serviceAccountName, securityContext: { runAsNonRoot: true }, volumes }
  const labels = { 'zkcluster.dev/cluster': 'zk' }
  return {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name: 'zk', namespace: 'apps', labels },
    spec: { template: { spec } },
  }
}

test('pods with access to the node or to foreign Secrets are not applied', async t => {
  const applied: string[] = []
  const server = http.createServer((request, response) => {
    if (request.method === 'PATCH') applied.push(String(request.url).replace(/\?.*/, ''))
    const label = request.url?.endsWith('/archive') === true ? 'backup-of' : 'cluster'
    const cluster = { own: 'zk', archive: 'zk', other: 'postgres' }[
      request.url?.split('/').at(-1) ?? ''
    ]
    if (request.method === 'GET' && cluster === undefined) response.writeHead(404)
    response.end(JSON.stringify({ metadata: { labels: { [`zkcluster.dev/${label}`]: cluster } } }))
  })
  const { promise, resolve } = Promise.withResolvers<void>()
  server.listen(0, '127.0.0.1', resolve)
  await promise
  t.after(() => {
    server.closeAllConnections()
    server.close()
  })
  const { port } = server.address() as AddressInfo
  const client = new GuardedClient({
    server: new URL(`http://127.0.0.1:${port}`),
    credentials: () => Promise.resolve({}),
  })
  const refused = (volume: JsonObject, message: RegExp): Promise<void> =>
    rejects(client.apply(setWith(volume)), (error: unknown) => {
      return (
        error instanceof KubeError && error.reason === 'Forbidden' && message.test(error.message)
      )
    })
  await refused({ hostPath: { path: '/' } }, /volume v is a hostPath/)
  await refused({ secret: { secretName: 'other' } }, /Secret other does not say/)
  await refused({ secret: { secretName: 'missing' } }, /the label zkcluster.dev\/cluster: zk$/)
  await rejects(client.replaceTemplate(setWith({ hostPath: { path: '/' } }), '1'), /is a hostPath/)
  await refused({ persistentVolumeClaim: { claimName: 'own' } }, /is a persistentVolumeClaim/)
  const jobWith = (claimName: string): Manifest => ({
    ...setWith({ persistentVolumeClaim: { claimName } }),
    ...KINDS.job,
  })
  await rejects(client.apply(jobWith('other')), /PersistentVolumeClaim other .*backup-of: zk$/)
  await refused({ secret: { secretName: 'archive' } }, /Secret archive does not say/)
  await rejects(client.apply(setWith({ emptyDir: {} }, 'other')), /ServiceAccount other does not/)
  deepEqual(applied, [])
  await client.apply(setWith({ secret: { secretName: 'own' } }))
  deepEqual(applied, ['/apis/apps/v1/namespaces/apps/statefulsets/zk'])
  await client.apply(jobWith('own'))
  await client.apply(jobWith('archive'))
  deepEqual(applied.at(-1), '/apis/batch/v1/namespaces/apps/jobs/zk')
})
