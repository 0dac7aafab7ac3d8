/** Checks `zk report --cluster` with a real API server, which gets its logs from a fake kubelet. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { reportFiles } from '../harness/report.ts'
import { AUTHORITY } from '../harness/tls-files.ts'
import type { ApiServer } from './api-server.ts'

const ENV = [{ name: 'JVMFLAGS', value: '-Dx=PLANTED' }]

function logOf(url: string): string {
  const line = (level: string, event: string, facts: object = {}): string =>
    `${JSON.stringify({ ts: new Date().toISOString(), level, event, ...facts })}\n`
  if (url.includes('/operator/')) return line('info', 'a line of the operator')
  if (url.includes('/sidecar')) return 'PLANTED'
  if (url.includes('previous=true')) return 'FATAL ERROR: JavaScript heap out of memory\n'
  const stuck = { activity: 'computing', stack: ['step (node/zab/peer.ts:1:2)'] }
  return (
    line('info', 'audit', { znode: '/PLANTED' }) + line('warn', 'the main thread is stuck', stuck)
  )
}

export async function checkReport(server: ApiServer): Promise<void> {
  const { key, certificate: cert } = AUTHORITY.issue({ name: 'kubelet', ...LOCALHOST })
  const kubelet = createServer({ key, cert }, ({ url = '' }, response) => response.end(logOf(url)))
  await once(kubelet.listen(0, '127.0.0.1'), 'listening')
  try {
    await createObjects(server, (kubelet.address() as AddressInfo).port)
    process.env['KUBECONFIG'] = server.kubeconfig
    const files = await reportFiles('', ['--cluster sick -n reports'])
    for (const [name, text] of Object.entries(files)) assert.doesNotMatch(text, /PLANTED/, name)
    for (const expected of [
      /sick-0 is stuck since .* computing in step \(node\/zab\/peer\.ts/,
      /of sick-0 has restarted 2 times.* OOMKilled/,
      /sick-0 has this crash .*heap out of memory/,
      /sick-1 cannot be scheduled: no node fits/,
      /Event for data-sick-1 .*no such class/,
      /could not be collected:\n(- .*\n)*- sick-0's state/,
    ]) {
      assert.match(files['summary.txt']!, expected)
    }
    assert.match(files['kubernetes/zkcluster.json']!, /"syncLimit": "7"/)
    assert.match(files['operator/operator/output.log']!, /a line of the operator/)
    assert.doesNotMatch(files['kubernetes/events.json']!, /unrelated/)
  } finally {
    kubelet.closeAllConnections()
    kubelet.close()
  }
}

async function createObjects(server: ApiServer, kubeletPort: number): Promise<void> {
  const now = new Date().toISOString()
  const create = async (kind: string, name: string, fields: object, status?: object) => {
    const apiVersion = kind === 'ZkCluster' ? 'zkcluster.dev/v1alpha1' : 'v1'
    const { labels, ...rest } = fields as { labels?: object }
    const metadata = { name, labels, annotations: { note: 'PLANTED' } }
    await server.kubectl(
      'apply -n reports -f -',
      JSON.stringify({ apiVersion, kind, metadata, ...rest }),
    )
    if (status === undefined) return
    // Blanks separate the arguments of `kubectl`, so escape those in the JSON.
    const patch = JSON.stringify({ status }).replaceAll(' ', '\\u0020')
    await server.kubectl(
      `patch -n reports ${kind} ${name} --subresource=status --type=merge -p ${patch}`,
    )
  }
  await server.kubectl('create namespace reports')
  await create(
    'Node',
    'node',
    {},
    {
      addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
      daemonEndpoints: { kubeletEndpoint: { Port: kubeletPort } },
    },
  )
  const sidecar = { name: 'sidecar', image: 'x', args: ['--login', 'PLANTED'], env: ENV }
  await create('ZkCluster', 'sick', {
    spec: {
      config: { syncLimit: '7', unknown: 'PLANTED' },
      backup: {
        destination: { url: 's3://bucket/zk', endpoint: 'https://ann:PLANTED@s3.example' },
      },
      pod: { env: ENV, sidecars: [sidecar], annotations: { note: 'PLANTED' } },
    },
  })
  const containers = [{ name: 'zookeeper', image: 'x', env: ENV }, sidecar]
  const labels = { 'zkcluster.dev/cluster': 'sick' }
  const terminated = { reason: 'OOMKilled', exitCode: 137, finishedAt: now }
  const crashed = { name: 'zookeeper', image: 'x', imageID: '', ready: false, restartCount: 2 }
  // The pod has no address, so the API server has nowhere to send requests for its AdminServer.
  await create(
    'Pod',
    'sick-0',
    { labels, spec: { nodeName: 'node', containers } },
    {
      phase: 'Running',
      containerStatuses: [{ ...crashed, lastState: { terminated } }],
    },
  )
  await create(
    'Pod',
    'sick-1',
    { labels, spec: { containers } },
    {
      conditions: [{ type: 'PodScheduled', status: 'False', message: 'no node fits' }],
    },
  )
  await create('Pod', 'operator', {
    labels: { 'app.kubernetes.io/name': 'zkcluster-operator' },
    spec: { nodeName: 'node', containers },
  })
  for (const name of ['data-sick-1', 'unrelated']) {
    const involvedObject = { kind: 'PersistentVolumeClaim', name, namespace: 'reports' }
    const facts = {
      type: 'Warning',
      reason: 'Failed',
      message: 'no such class',
      lastTimestamp: now,
    }
    await create('Event', name, { involvedObject, ...facts })
  }
}
