import { deepEqual, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject, Manifest } from '../api/manifest.ts'
import { SERVICE_SCHEMA } from '../api/service-fields.ts'
import { clusterSelector, poolSelector, SERVES_ALL_CLIENTS_LABELS } from './labels.ts'
import {
  clientService,
  extraServices,
  headlessService,
  observerServices,
  poolService,
} from './services.ts'
import { testCluster, testInput, testPool } from './testing/input.ts'

const FAMILIES = { ipFamilyPolicy: 'RequireDualStack', ipFamilies: ['IPv6', 'IPv4'] }
const annotations = { 'example.com/internal': 'true' }

function servicesOf(clusterSpec: JsonObject, poolSpec: JsonObject = {}) {
  const pool = testPool('p', poolSpec, 20)
  const input = testInput(testCluster(clusterSpec), [pool])
  return {
    client: clientService(input),
    pool: poolService(input, pool),
    headless: headlessService(input),
    extra: extraServices(input),
  }
}

const SERVING = { ...clusterSelector('zk'), ...SERVES_ALL_CLIENTS_LABELS }
const selectorOf = (service: Manifest) => (service['spec'] as JsonObject)['selector']

test('every setting reaches the Service of a cluster, and that of a pool', () => {
  const copied = {
    ...FAMILIES,
    type: 'LoadBalancer',
    loadBalancerSourceRanges: ['10.0.0.0/8'],
    externalTrafficPolicy: 'Local',
  }
  const service = { ...copied, annotations, nodePort: 31_000 }
  deepEqual(Object.keys(service).sort(), Object.keys(SERVICE_SCHEMA.fields).sort())
  const ports = [{ port: 2181, nodePort: 31_000 }]
  const expected = { metadata: { annotations }, spec: { ...copied, ports } }
  partialDeepStrictEqual(servicesOf({ clientService: service }).client, expected)
  partialDeepStrictEqual(servicesOf({}, { service }).pool, expected)
})

test('the headless Service and extra Services get their settings', () => {
  const { headless, extra } = servicesOf({
    tls: { clients: { secretName: 'tls' } },
    headlessService: FAMILIES,
    extraServices: [
      { ...FAMILIES, name: 'old', type: 'NodePort', annotations, port: 1, securePort: 2 },
    ],
  })
  partialDeepStrictEqual(headless, { spec: FAMILIES })
  const ports = [
    { port: 1, targetPort: 'client' },
    { port: 2, targetPort: 'secure' },
  ]
  partialDeepStrictEqual(extra, [
    { metadata: { name: 'old', annotations }, spec: { ...FAMILIES, type: 'NodePort', ports } },
  ])
})

test("the cluster's Service keeps its selector when a pool is dedicated", () => {
  deepEqual(selectorOf(servicesOf({}).client), SERVING)
  deepEqual(selectorOf(servicesOf({}, { dedicated: true }).client), SERVING)
})

test('the Service of a pool that may be empty also leads to the voters', () => {
  const withMinimum = (minReplicas: number) =>
    selectorOf(servicesOf({}, { autoscaling: { minReplicas, maxReplicas: 3 } }).pool)
  deepEqual(withMinimum(0), SERVING)
  deepEqual(withMinimum(1), poolSelector('zk', 'p'))
})

test("the annotations of an observer's Service get its pod name and id", () => {
  const pool = testPool('p', { memberServices: { annotations: { member: '$(POD) $(ID)' } } }, 20)
  partialDeepStrictEqual(observerServices(testInput(testCluster(), [pool]), pool)?.(2), {
    metadata: { annotations: { member: 'p-observers-2 22' } },
  })
})
