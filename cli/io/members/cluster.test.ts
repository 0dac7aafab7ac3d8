/** `zk status --cluster` with a kubeconfig and a small API server. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { typed } from '../testing/run.ts'

const FOLDER = mkdtempSync(join(tmpdir(), 'zkcluster-kube-'))
const CLUSTERS = '/apis/zkcluster.dev/v1alpha1/namespaces/db/zkclusters'
const PODS = '/api/v1/namespaces/db/pods'

const STATUS = {
  conditions: [{ type: 'QuorumAvailable', status: 'True' }],
  members: [
    { id: 1, pod: 'zk-0', role: 'unreachable', voter: true, ready: true },
    { id: 2, pod: 'zk-1', role: 'follower', voter: true, ready: true, zxid: '0x5', lag: 2 },
  ],
}
const ANSWERS: Readonly<Record<string, object>> = {
  [CLUSTERS]: { items: [{ metadata: { name: 'zk' } }] },
  [`${CLUSTERS}/zk`]: { metadata: { name: 'zk' }, status: STATUS },
  [`${PODS}/http:zk-0:8080/proxy/commands/monitor`]: { server_state: 'leader' },
  [`${PODS}/http:zk-0:8080/proxy/commands/zabstate`]: { last_zxid: '0x7' },
  [`${PODS}/http:zk-0:8080/proxy/commands/top`]: {
    server_id: 1,
    paths: [{ path: '/a', requests: 5 }],
  },
}

const api = createServer((request, response) => {
  const answer = ANSWERS[request.url ?? '']
  response.statusCode = answer === undefined ? 404 : 200
  response.end(JSON.stringify(answer ?? { message: 'not found' }))
})

before(async () => {
  await new Promise<void>(done => api.listen(0, '127.0.0.1', done))
  const server = `http://127.0.0.1:${(api.address() as AddressInfo).port}`
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'c', cluster: { server } }],
    users: [{ name: 'u', user: {} }],
    contexts: [{ name: 'x', context: { cluster: 'c', user: 'u', namespace: 'db' } }],
    'current-context': 'x',
  }
  process.env['KUBECONFIG'] = join(FOLDER, 'config')
  writeFileSync(process.env['KUBECONFIG'], JSON.stringify(config))
})
after(() => {
  api.closeAllConnections()
  api.close()
  rmSync(FOLDER, { recursive: true })
})

void test('the namespace comes from the context, and members are asked through the API server', async () => {
  const { out, err, exitCode } = await typed('', ['status --cluster zk'])
  assert.match(out, /^1 +zk-0 +leader +yes +yes +0 +0x7 +-$/m, err)
  assert.match(out, /^2 +zk-1 +follower +yes +yes +2 +0x5 +-$/m)
  assert.match(out, /out of date: zk-1: 404: not found\n$/)
  assert.equal(exitCode, 0)
})

void test('top shows the members of a ZkCluster', async () => {
  const { out, err } = await typed('', ['top --once --cluster zk'])
  assert.match(out, /^1 +zk-0 +leader +0 +- +0 +0 /m, err)
  assert.match(out, /^2 is not reachable: 404: not found$/m)
  assert.match(out, /^5 .* \/a\n\nNo clients and paths of member 2: /m)
})

void test('an unknown name causes an error that lists the valid ones', async () => {
  const missing = await typed('', ['status --cluster other'])
  assert.match(missing.err, /^There is no ZkCluster other in the namespace db\n {2}it has zk\n$/)
  const bad = await typed('', ['status --cluster ../zk'])
  assert.deepEqual([bad.err, bad.exitCode], ['../zk is not a valid Kubernetes name\n', 1])
})
