/** Values that users migrate from a widely used ZooKeeper chart. */

import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { objectAt } from '../../../operator/api/read.ts'
import { only, type Rendered, render } from './render.ts'

/** Default values of that chart that have no counterpart here. Ignoring them is harmless. */
const BROUGHT = {
  clusterDomain: 'cluster.local',
  diagnosticMode: { enabled: false, command: ['sleep'] },
  auth: { client: { enabled: false, clientUser: '' }, quorum: { enabled: false } },
  tls: { client: { enabled: false, auth: 'none' }, quorum: { enabled: false } },
  heapSize: 1024,
  listenOnAllIPs: false,
  logLevel: 'ERROR',
  dataLogDir: '',
  existingConfigmap: '',
  extraEnvVarsSecret: '',
  containerPorts: { client: 2181 },
  podManagementPolicy: 'Parallel',
  resourcesPreset: 'micro',
  command: ['/scripts/setup.sh'],
  hostAliases: [],
  service: {
    ports: { client: 2181, tls: 3181 },
    disableBaseClientPort: false,
    sessionAffinity: 'None',
    externalTrafficPolicy: 'Cluster',
  },
  pdb: { create: true, maxUnavailable: '' },
  livenessProbe: { enabled: true, initialDelaySeconds: 30, successThreshold: 1 },
  podSecurityContext: { enabled: true, fsGroup: 1001 },
  containerSecurityContext: { enabled: true, runAsUser: 1001 },
  persistence: { accessModes: ['ReadWriteOnce'], existingClaim: '' },
  serviceAccount: { create: true },
  metrics: { serviceMonitor: { namespace: '' }, prometheusRule: { namespace: '' } },
}

/** A value for each setting, as JSON. */
async function rendered(values: object): Promise<readonly Rendered[]> {
  const sets = Object.entries(values).map(([name, value]) => `${name}=${JSON.stringify(value)}`)
  return render(
    'zk',
    'zk-cluster',
    [],
    sets.flatMap(set => ['--set-json', set]),
  )
}

async function specOf(values: object): Promise<Readonly<Record<string, unknown>>> {
  return only(await rendered(values), 'ZkCluster').spec ?? {}
}

test('its defaults give a ZkCluster, and values without an effect are reported', async () => {
  const notes = { kind: 'Notes', spec: { text: '{{ include "zk-cluster.foreign" . | toJson }}' } }
  const objects = await rendered({ ...BROUGHT, extraDeploy: [notes] })
  const { spec = {} } = only(objects, 'ZkCluster')
  equal(spec['logLevel'], 'error')
  deepEqual((spec['pod'] as Record<string, unknown>)['securityContext'], { fsGroup: 1001 })
  const probe = (spec['probes'] as Record<string, object>)['liveness']
  deepEqual(probe, { periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 })
  const told = String(only(objects, 'Notes').spec?.['text']).match(/(?<=\* )[\w.]+(?=:)/g)
  deepEqual(told, [
    'service.ports.tls',
    'heapSize',
    'resourcesPreset',
    'listenOnAllIPs',
    'containerPorts',
    'livenessProbe.initialDelaySeconds',
    'containerSecurityContext',
    'command',
  ])
  // The API refuses this field for a ClusterIP service.
  deepEqual(spec['clientService'], { type: 'ClusterIP' })
})

test('values that cannot be honoured are refused with a reason', async () => {
  const refused: readonly (readonly [object, RegExp])[] = [
    [{ auth: { enabled: true } }, /auth\.enabled: use `auth\.client\.enabled`/],
    [{ service: { disableBaseClientPort: true } }, /expected only with tls\.client\.enabled/],
    [{ service: { ports: { client: 2182 } } }, /service\.ports\.client: .*expected 2181/],
    [{ image: { repository: 'bitnami/zookeeper' } }, /image\.repository: .*leave `image` out/],
    [{ persistence: { existingClame: 'x' } }, /existingClame/],
  ]
  for (const [values, sentence] of refused) await rejects(rendered(values), sentence)
})

test('certificates from a Secret keep their meaning', async () => {
  const client = { enabled: true, existingSecret: 'server' }
  const quorum = { enabled: true, existingSecret: 'members' }
  const { tls } = await specOf({ tls: { client, quorum } })
  deepEqual(tls, {
    clients: { secretName: 'server', clientAuth: 'auto', plaintext: true },
    members: { secretName: 'members' },
  })
  const service = { disableBaseClientPort: true }
  const { tls: alone } = await specOf({ tls: { client }, service })
  deepEqual(alone, { clients: { secretName: 'server', clientAuth: 'auto', plaintext: false } })
  deepEqual((await specOf({}))['tls'], undefined)
})

test('updateStrategy.order reaches the ZkCluster even if it is 0', async () => {
  const orderOf = async (order: number | null): Promise<unknown> =>
    objectAt(await specOf({ updateStrategy: { order } }), 'update')['order']
  deepEqual([await orderOf(0), await orderOf(null)], [0, undefined])
})

test('maxBufferBytes reaches the ZkCluster as a whole number, and is absent by default', async () => {
  equal((await specOf({ maxBufferBytes: 4194304 }))['maxBufferBytes'], 4194304)
  equal((await specOf({}))['maxBufferBytes'], undefined)
})

test('system properties of jvmFlags reach the members', async () => {
  const flags = '-Dzookeeper.maxCnxns=500'
  const { pod } = await specOf({ jvmFlags: flags, extraEnvVars: [{ name: 'A', value: 'b' }] })
  deepEqual((pod as Record<string, unknown>)['env'], [
    { name: 'JVMFLAGS', value: flags },
    { name: 'A', value: 'b' },
  ])
})

test('namespaces can be admitted by their labels', async () => {
  const team = { namespaceSelector: { matchLabels: { team: 'orders' } } }
  const { networkPolicy } = await specOf({
    networkPolicy: {
      allowExternal: false,
      ingressNSMatchLabels: { team: 'orders' },
      clientsFrom: [{ ipBlock: { cidr: '10.0.0.0/8' } }],
    },
  })
  deepEqual(networkPolicy, {
    enabled: true,
    clients: 'Labelled',
    clientsFrom: [{ ipBlock: { cidr: '10.0.0.0/8' } }, team],
  })
})

test('observers are placed and served like voters', async () => {
  const { observers } = await specOf({
    observers: {
      enabled: true,
      maxUnavailable: 1,
      podAntiAffinityPreset: 'hard',
      nodeSelector: { disk: 'none' },
      service: { type: 'LoadBalancer' },
    },
  })
  const { maxUnavailable, placement, service } = observers as Record<string, unknown>
  equal(maxUnavailable, '1')
  deepEqual(placement, { separateNodes: 'Required', nodeSelector: { disk: 'none' } })
  deepEqual(service, { type: 'LoadBalancer' })
})

test('monitors in the namespace of Prometheus still select the namespace of the release', async () => {
  const where = { enabled: true, namespace: 'monitoring' }
  const objects = await rendered({ metrics: { podMonitor: where, prometheusRule: where } })
  for (const kind of ['PodMonitor', 'PrometheusRule']) {
    equal(only(objects, kind).metadata.namespace, 'monitoring')
  }
  deepEqual(only(objects, 'PodMonitor').spec?.['namespaceSelector'], { matchNames: ['default'] })
  match(JSON.stringify(only(objects, 'PrometheusRule').spec), /namespace=\\+"default/)
})

test('an adoption keeps the ids, the log claims and the user of the old release', async () => {
  const old = { minServerId: 0, dataLogDir: '/log', containerSecurityContext: { runAsUser: 7 } }
  const parts = async (values: object): Promise<readonly unknown[]> => {
    const { adoptFrom, firstId, storage, pod } = await specOf(values)
    const part = (of: unknown, key: string): unknown => (of as Record<string, unknown>)[key]
    return [adoptFrom, firstId, part(storage, 'log'), part(pod, 'securityContext')]
  }
  const user = { runAsUser: 7, runAsGroup: 1001, fsGroup: 1001 }
  deepEqual(await parts({ ...old, adoptFrom: 'Bitnami' }), ['Bitnami', 0, {}, user])
  // Existing releases have ignored these values, and their ids cannot change.
  deepEqual(await parts(old), [undefined, undefined, undefined, undefined])
  const unused = { adoptFrom: 'Bitnami', persistence: { dataLogDir: { size: '8Gi' } } }
  deepEqual(await parts(unused), ['Bitnami', undefined, undefined, { ...user, runAsUser: 1001 }])
  await rejects(rendered({ adoptFrom: 'Bitnami', zooServers: 'a:2888:3888' }), /one StatefulSet/)
})

test('existing claims are accepted under the names that the voters will mount', async () => {
  const pinot = { adoptFrom: 'Pinot', fullnameOverride: 'zk' }
  const persistence = { existingClaim: 'data-zk-0', dataLogDir: { existingClaim: 'datalog-zk-0' } }
  const own = { ...persistence, dataLogDir: { existingClaim: 'log-zk-0' } }
  const plain = { fullnameOverride: 'zk', persistence: own }
  for (const values of [pinot, { ...pinot, persistence }, plain]) {
    match(JSON.stringify((await specOf(values))['storage']), /"log":\{\}/)
  }
  await rejects(rendered({ ...pinot, persistence, adoptFrom: 'Bitnami' }), /expected data-log-zk-0/)
})

test("without a Secret, the operator issues the members' certificates", async () => {
  const rotatedAt = '2026-11-25T14:05:59Z'
  for (const [values, members] of [
    [{}, {}],
    [{ autoGenerated: true }, {}],
    [{ rotatedAt }, { rotatedAt }],
  ]) {
    const { tls } = await specOf({ tls: { quorum: { enabled: true, ...values } } })
    deepEqual(tls, { members })
  }
})

test('TLS between members is as decided at the creation, unless a value says otherwise', async () => {
  const rotatedAt = '2026-11-25T14:05:59Z'
  for (const [quorum, tls] of [
    [{}, undefined],
    [{ enabled: false }, { members: { enabled: false } }],
    [{ rotatedAt }, { members: { rotatedAt } }],
  ]) {
    deepEqual((await specOf({ tls: { quorum } }))['tls'], tls)
  }
})

test('clients need a certificate by default, unless that would lock out those of an older release', async () => {
  const existingSecret = 'mine'
  for (const [client, quorum, expected] of [
    [{}, {}, { clientAuth: 'need' }],
    [{ dnsNames: ['zk.example'] }, {}, { clientAuth: 'need', dnsNames: ['zk.example'] }],
    [{ existingSecret }, {}, { clientAuth: 'auto', secretName: 'mine' }],
    [{ existingSecret, auth: 'want' }, {}, { clientAuth: 'want', secretName: 'mine' }],
    [
      { existingSecret },
      { enabled: true, existingSecret },
      { clientAuth: 'none', secretName: 'mine' },
    ],
  ]) {
    const spec = await specOf({ tls: { client: { enabled: true, ...client }, quorum } })
    deepEqual((spec['tls'] as { clients: unknown }).clients, { ...expected, plaintext: true })
  }
})
