/**
 * Golden manifests. UPDATE_TRANSCRIPTS=1 rewrites them. Before you commit a rewritten one, check
 * what it means for existing clusters: most fields of a StatefulSet cannot be changed.
 */
import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { stringify } from 'yaml'
import { isUpdating } from '../../tools/test-helpers/transcript.ts'
import { contentHash, type JsonObject, type Manifest } from '../api/manifest.ts'
import { archiverObjects } from './backup.ts'
import { buildDesiredState, type DesiredState } from './desired.ts'
import { poolBudget } from './disruption-budget.ts'
import { backupSelector, clusterSelector } from './labels.ts'
import { withContentHash } from './manifest.ts'
import { ordinalOf } from './names.ts'
import { testCluster, testInput, testPool } from './testing/input.ts'
import { zooCfg } from './zoo-cfg.ts'

function everything(desired: DesiredState, voters: number): readonly Manifest[] {
  return [
    ...desired.foundation,
    ...desired.extras,
    desired.voterSet(voters),
    ...desired.later,
    ...serviceOf(desired.memberService, 0),
    ...desired.pools.flatMap(pool => [
      ...pool.objects,
      pool.set(2),
      ...serviceOf(pool.memberService, 1),
    ]),
  ]
}

function serviceOf(of: DesiredState['memberService'], ordinal: number): readonly Manifest[] {
  return of === undefined ? [] : [of(ordinal)]
}

function golden(name: string, objects: readonly Manifest[]): void {
  const path = fileURLToPath(new URL(`testdata/${name}.yaml`, import.meta.url))
  const text = objects
    .map(object => stringify(object, { lineWidth: 100, aliasDuplicateObjects: false }))
    .join('---\n')
  if (isUpdating()) writeFileSync(path, text)
  else deepEqual(text.split('\n'), readFileSync(path, 'utf8').split('\n'), path)
}

test('the default cluster', () => {
  golden('default', everything(buildDesiredState(testInput(testCluster())), 3))
})

test('a single ephemeral voter without extras', () => {
  const spec = {
    voters: 1,
    storage: { ephemeral: true },
    networkPolicy: { enabled: false },
    metrics: false,
  }
  golden('single', everything(buildDesiredState(testInput(testCluster(spec))), 1))
})

test('a security context with one field keeps the defaults of the others', () => {
  const cluster = testCluster({ pod: { securityContext: { fsGroup: 2000, runAsUser: 2000 } } })
  const { spec } = buildDesiredState(testInput(cluster)).voterSet(3) as unknown as {
    spec: { template: { spec: { securityContext: object } } }
  }
  deepEqual(spec.template.spec.securityContext, {
    runAsNonRoot: true,
    runAsUser: 2000,
    runAsGroup: 1000,
    fsGroup: 2000,
    fsGroupChangePolicy: 'OnRootMismatch',
    seccompProfile: { type: 'RuntimeDefault' },
  })
})

test('pods name no user if the spec says null or Kubernetes assigns users', () => {
  const contextOf = (given: JsonObject, givesUsers: boolean): object => {
    const input = testInput(testCluster({ pod: { securityContext: given } }))
    const { spec } = buildDesiredState({
      ...input,
      settings: { ...input.settings, givesUsers },
    }).voterSet(3) as unknown as { spec: { template: { spec: { securityContext: object } } } }
    return spec.template.spec.securityContext
  }
  const rest = {
    runAsNonRoot: true,
    fsGroupChangePolicy: 'OnRootMismatch',
    seccompProfile: { type: 'RuntimeDefault' },
  }
  deepEqual(contextOf({ runAsUser: null, runAsGroup: null, fsGroup: null }, false), rest)
  deepEqual(contextOf({ runAsUser: 1000 }, true), rest)
  deepEqual(contextOf({ fsGroup: 2000 }, true), { ...rest, fsGroup: 2000 })
})

test('everything that can be set', () => {
  const cluster = testCluster({
    voters: 5,
    image: 'example/zk:1.2',
    imagePullSecrets: [{ name: 'pull' }],
    config: {
      maxClientCnxns: '300',
      observerMasterPort: '2191',
      '4lw.commands.whitelist': 'cons',
    },
    logLevel: 'debug',
    storage: {
      data: { size: '20Gi', storageClassName: 'fast' },
      log: { size: '4Gi' },
      whenDeleted: 'Delete',
    },
    placement: {
      separateNodes: 'Required',
      separateZones: false,
      nodeSelector: { disk: 'ssd' },
      tolerations: [{ key: 'dedicated', operator: 'Exists' }],
      priorityClassName: 'high',
    },
    clientService: { type: 'LoadBalancer', annotations: { 'a/b': 'c' } },
    memberServices: {
      host: '$(POD).zk.example.com',
      annotations: { 'external-dns.alpha.kubernetes.io/hostname': '$(POD).zk.example.com' },
      loadBalancerClass: 'example.com/lb',
      loadBalancerSourceRanges: ['10.0.0.0/8'],
      externalTrafficPolicy: 'Local',
    },
    networkPolicy: { clients: 'Labelled' },
    tls: {
      clients: { secretName: 'zk-server', clientAuth: 'want' },
      members: { secretName: 'zk-members' },
    },
    dashboard: { secretName: 'zk-page', service: { annotations: { 'c/d': 'e' } } },
    pod: {
      labels: { team: 'a' },
      env: [{ name: 'JVMFLAGS', value: '-Djute.maxbuffer=2097152' }],
    },
    observers: { replicas: 2 },
  })
  const pools = [
    testPool('zk', { replicas: 2, memberServices: { type: 'NodePort', firstNodePort: 31000 } }, 20),
    testPool('far', { membership: 'Dynamic', maxUnavailable: '1' }, 40),
  ]
  const input = testInput(cluster, pools)
  const memberTls = { stage: 'required', secretName: 'zk-members' } as const
  const facts = { ...input.facts, memberTls, restartAsked: '2026-11-25T14:00:00Z' }
  golden('everything', everything(buildDesiredState({ ...input, facts }), 5))
})

test('with labelled clients, the archiver reaches the client port only if backups are on', () => {
  const clientPeers = (more: object): string => {
    const cluster = testCluster({ networkPolicy: { clients: 'Labelled' }, ...more })
    const objects = everything(buildDesiredState(testInput(cluster)), 3)
    const policy = objects.find(each => each.kind === 'NetworkPolicy')
    ok(policy !== undefined)
    const { ingress } = policy['spec'] as { ingress: { ports: { port: number }[] }[] }
    return JSON.stringify(ingress.filter(({ ports }) => ports.some(({ port }) => port === 2181)))
  }
  match(clientPeers({ backup: { destination: { claimName: 'backups' } } }), /archiver/)
  ok(!clientPeers({}).includes('archiver'))
})

test('with TLS required, only the operator and our own pods may reach the plaintext port', () => {
  const tls = { clients: { secretName: 'zk-server', plaintext: false } }
  const backup = { destination: { claimName: 'archive' } }
  const specOf = (
    config: Readonly<Record<string, string>>,
    kind: string,
    name: string,
  ): unknown => {
    const objects = everything(
      buildDesiredState(testInput(testCluster({ tls, backup, config }))),
      3,
    )
    const found = objects.find(each => each.kind === kind && each.metadata.name === name)
    ok(found !== undefined)
    return found['spec'] ?? found['data']
  }
  const portsWith = (config: Readonly<Record<string, string>>): readonly number[] => {
    const { ports } = specOf(config, 'Service', 'zk') as { ports: { port: number }[] }
    return ports.map(({ port }) => port)
  }
  deepEqual(portsWith({}), [2281])
  deepEqual(portsWith({ 'client.portUnification': 'true' }), [2281, 2181])
  const { ingress } = specOf({}, 'NetworkPolicy', 'zk') as {
    ingress: { from?: object[]; ports: { port: number }[] }[]
  }
  const rules = ingress.filter(({ ports }) => ports.some(({ port }) => port === 2181))
  const inOperatorNamespace = { matchLabels: { 'kubernetes.io/metadata.name': 'zk-system' } }
  deepEqual(
    rules.flatMap(({ from }) => from),
    [
      { podSelector: { matchLabels: clusterSelector('zk') } },
      {
        namespaceSelector: inOperatorNamespace,
        podSelector: { matchLabels: { 'app.kubernetes.io/name': 'zkcluster-operator' } },
      },
      { podSelector: { matchLabels: backupSelector('zk', 'archiver') } },
    ],
  )
  const archiver = JSON.stringify(archiverObjects(testInput(testCluster({ tls, backup }))))
  match(archiver, /"ZK_SERVER","value":"zk-headless:2181"/)
  match(zooCfg(testCluster({ tls }).spec, undefined), /^client.tlsRequired=true$/m)
})

test('selectors do not depend on the spec', () => {
  const selectorOf = (spec: Parameters<typeof testCluster>[0]): unknown => {
    const set = buildDesiredState(testInput(testCluster(spec))).voterSet(3)
    const { selector, serviceName } = set['spec'] as Record<string, unknown>
    return { selector, serviceName }
  }
  deepEqual(selectorOf({}), selectorOf({ voters: 5, pod: { labels: { team: 'a' } } }))
})

test('settings that members re-read cause no restart, others create a new ConfigMap', () => {
  const base = buildDesiredState(testInput(testCluster()))
  const hot = buildDesiredState(testInput(testCluster({ logLevel: 'debug' })))
  const cold = buildDesiredState(testInput(testCluster({ config: { snapCount: '5000' } })))
  deepEqual(base.voterSet(3), hot.voterSet(3))
  notEqual(base.settingsHash, hot.settingsHash)
  notEqual(base.configName, cold.configName)
  equal(base.settingsHash, cold.settingsHash)
})

test("the operator's own keys override those of spec.config", () => {
  const spec = { config: { dataDir: '/elsewhere', 'db.autocreate': 'true', initLimit: '20' } }
  const [map] = buildDesiredState(testInput(testCluster(spec))).foundation.filter(
    object => object.kind === 'ConfigMap',
  )
  const text = ((map?.['data'] ?? {}) as Record<string, string>)['zoo.cfg'] ?? ''
  ok(text.includes('dataDir=/data\n') && text.includes('db.autocreate=false\n'), text)
  ok(text.includes('initLimit=20\n'), text)
})

test('pods of a set are distinguished from those of a set with a longer name', () => {
  equal(ordinalOf('zk', 'zk-12'), 12)
  equal(ordinalOf('zk', 'zk-observers-1'), undefined)
  equal(ordinalOf('zk', 'zk-01'), undefined)
})

test('the hash of an object does not depend on the order of its keys', () => {
  equal(contentHash({ a: 1, b: [1, 2] }), contentHash({ b: [1, 2], a: 1 }))
  notEqual(contentHash({ a: 1 }), contentHash({ a: 2 }))
  const object = buildDesiredState(testInput(testCluster())).voterSet(3)
  deepEqual(withContentHash(withContentHash(object)), object)
})

test('a drain evicts no more observers than a rolling restart stops', () => {
  const away = (maxUnavailable: string, replicas: number): unknown => {
    const pool = testPool('readers', { maxUnavailable, replicas }, 20)
    const { spec } = poolBudget(testInput(testCluster(), [pool]), pool)
    return (spec as { maxUnavailable: unknown }).maxUnavailable
  }
  // Kubernetes would round 34% of three up to 2.
  deepEqual([away('34%', 3), away('34%', 6), away('34%', 0), away('5', 3)], [1, 2, 1, 5])
})
