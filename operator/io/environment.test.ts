import { deepEqual, equal, partialDeepStrictEqual, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { readEnvironment } from './environment.ts'

test('the name of the Lease comes from the environment', () => {
  const image = { ZKCLUSTER_NODE_IMAGE: 'node:1' }
  equal(readEnvironment(image).leaseName, 'zkcluster-operator')
  equal(readEnvironment({ ...image, ZKCLUSTER_LEASE: 'second' }).leaseName, 'second')
})

test('every variable reaches its setting', () => {
  const found = readEnvironment({
    ZKCLUSTER_NODE_IMAGE: 'node:1',
    POD_NAMESPACE: 'system',
    POD_NAME: 'first',
    ZKCLUSTER_CLUSTER_DOMAIN: 'k8s.example',
    ZKCLUSTER_NAMESPACES: 'a, b',
    ZKCLUSTER_HEALTH_PORT: '1',
    ZKCLUSTER_METRICS_PORT: '2',
    ZKCLUSTER_RATE: '3',
    ZKCLUSTER_LEASE_LABELS: 'team=a,example.com/empty=',
    LOG_LEVEL: 'warn',
  })
  partialDeepStrictEqual(found, {
    settings: { image: 'node:1', operatorNamespace: 'system', clusterDomain: 'k8s.example' },
    podName: 'first',
    namespaces: ['a', 'b'],
    leaseLabels: { team: 'a', 'example.com/empty': '' },
    healthPort: 1,
    metricsPort: 2,
    ratePerSecond: 3,
    logLevel: 'warn',
  })
})

test('a mistyped limit on upgrades is an error, and never means no limit', () => {
  const limit = (value: string | undefined) =>
    readEnvironment({ ZKCLUSTER_NODE_IMAGE: 'node:1', ZKCLUSTER_MAX_UPGRADES: value }).upgradesMax
  deepEqual([undefined, '0', '2'].map(limit), [1, 0, 2])
  for (const value of ['-1', '0.5', '10%', ' ']) throws(() => limit(value), /a number of ensembles/)
})

test('each switch turns on only its own feature', () => {
  const switches = (name: string, value: string) => {
    const found = readEnvironment({ ZKCLUSTER_NODE_IMAGE: 'node:1', [name]: value })
    return [found.guardsPods, found.settings.givesUsers, found.detectsOpenShift]
  }
  deepEqual(switches('ZKCLUSTER_GUARDS_PODS', 'true'), [true, false, false])
  deepEqual(switches('ZKCLUSTER_GIVES_USERS', 'true'), [false, true, false])
  deepEqual(switches('ZKCLUSTER_GIVES_USERS', 'auto'), [false, false, true])
})
