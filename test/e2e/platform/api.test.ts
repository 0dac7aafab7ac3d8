/** A real API server validates the API: defaults, bounds, CEL rules, transition rules, scale. */
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict'
import { globSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { after, before, test } from 'node:test'
import { parse } from 'yaml'
import { withDefaults } from '../../../operator/api/defaults.ts'
import type { JsonObject } from '../../../operator/api/manifest.ts'
import { ZK_CLUSTER } from '../../../operator/api/zk-cluster.ts'
import { poll } from '../../interop/harness/wait.ts'
import { apply, command, kubectl, read, written } from '../harness/kube.ts'

const CRDS = 'manifests/crd'
const NAMESPACE = 'zk-api-test'

/** False if the CRDs existed before. Then they stay: deleting them would delete every ZkCluster. */
let isOurs = false

before(async () => {
  isOurs = (await kubectl('get', '--ignore-not-found', '-f', CRDS)).trim() === ''
  if (isOurs) await kubectl('apply', '--server-side', '-f', CRDS)
  await kubectl('wait', '--for=condition=Established', '--timeout=60s', '-f', CRDS)
  await kubectl('create', 'namespace', NAMESPACE)
})

after(async () => {
  await kubectl('delete', 'namespace', NAMESPACE, '--wait=false')
  if (isOurs) await kubectl('delete', '-f', CRDS)
})

function cluster(name: string, spec: JsonObject): object {
  const metadata = { name, namespace: NAMESPACE }
  return { apiVersion: 'zkcluster.dev/v1alpha1', kind: 'ZkCluster', metadata, spec }
}

const own = ['-n', NAMESPACE] as const

test('every example is accepted', async () => {
  // Examples that need third-party CRDs are tested where these exist: in monitoring and restore.
  const files = globSync('manifests/examples/*.yaml').filter(
    file => !/-monitor|backup|tls/.test(file),
  )
  ok(files.length > 8, 'the check found nothing to check')
  for (const file of files) await kubectl('apply', ...own, '--dry-run=server', '-f', file)
})

test('defaults of the API server equal those of the operator', async () => {
  await apply(cluster('plain', {}))
  const { spec } = await read<{ spec: JsonObject }>('zk', 'plain', ...own)
  deepEqual(spec, withDefaults(ZK_CLUSTER.spec, {}))
})

const PASSWORD = 'SASLAuthenticationProvider.superPassword'
const DIGEST = 'zookeeper.DigestAuthenticationProvider.superDigest'

function pod(fields: JsonObject): JsonObject {
  return { pod: fields }
}

const REFUSED: readonly (readonly [name: string, spec: JsonObject, reason: RegExp])[] = [
  ['even', { voters: 4 }, /an even number needs allowEvenVoters/],
  ['many', { voters: 11 }, /less than or equal to 9/],
  ['x-observers', {}, /names that end in -observers/],
  ['a'.repeat(53), {}, /at most 52 characters/],
  ['a'.repeat(41), { observers: {} }, /create a ZkObservers with a shorter name/],
  ['label', { labels: { team: 'two words' } }, /spec.labels.team/],
  ['key', { config: { dataDir: '/x' } }, /the operator sets the keys for dataDir/],
  ['family', { config: { 'ssl.keyStore.location': '/x' } }, /the operator sets the keys/],
  ['leader', { config: { leaderServes: 'no' } }, /connects to the leader without SASL/],
  ['scheme', { config: { 'enforce.auth.schemes': 'sasl' } }, /schemes must contain digest/],
  ['line', { config: { a: 'x\ny' } }, /spec.config.a/],
  ['time', { config: { tickTime: '2s' } }, /syncLimit must be whole numbers/],
  ['unknown', { nosuch: 1 }, /unknown field "spec.nosuch"/],
  ['port', { clientService: { nodePort: 30000 } }, /nodePort: only with type NodePort/],
  [
    'both',
    { observers: { replicas: 1, autoscaling: { maxReplicas: 3 } } },
    /replicas: not together with autoscaling/,
  ],
  [
    'bounds',
    { observers: { autoscaling: { minReplicas: 5, maxReplicas: 3 } } },
    /minReplicas: at most maxReplicas/,
  ],
  [
    'a pool that could never leave zero',
    { observers: { autoscaling: { minReplicas: 0, maxReplicas: 3 } } },
    /minReplicas: 0 needs/,
  ],
  [
    'a dedicated pool without observers',
    {
      observers: {
        dedicated: true,
        autoscaling: { minReplicas: 0, maxReplicas: 3, connectionsPerMember: 9 },
      },
    },
    /a dedicated pool needs at least 1/,
  ],
  ['secret', { tls: { members: { secretName: 'A b' } } }, /spec.tls.members.secretName/],
  [
    'own-names',
    { tls: { clients: { secretName: 'own', dnsNames: ['zk.example.com'] } } },
    /only to certificates that the operator issues/,
  ],
  [
    'shared',
    { tls: { clients: { secretName: 'one' }, members: { secretName: 'one' } } },
    /members: use a separate Secret/,
  ],
  ['role', pod({ env: [{ name: 'ZK_POD_ROLE', value: 'x' }] }), /env: the operator sets POD_NAME/],
  [
    'flags',
    pod({ env: [{ name: 'JVMFLAGS', value: `-D${DIGEST}=x` }] }),
    /sets superDigest itself/,
  ],
  [
    'account',
    pod({ serviceAccountName: 'a', serviceAccountAnnotations: { b: 'c' } }),
    /not together with serviceAccountName/,
  ],
  ['twice', pod({ env: [{ name: 'A' }, { name: 'A' }] }), /env: each name may occur only once/],
  ['volume', pod({ volumes: [{ name: 'data', emptyDir: {} }] }), /members have volumes data/],
  [
    'disk',
    { storage: { log: {} }, ...pod({ volumes: [{ name: 'log', emptyDir: {} }] }) },
    /with storage.log members have a volume log/,
  ],
  [
    'mount',
    pod({ volumeMounts: [{ name: 'x', mountPath: '/data/version-2' }] }),
    /members keep their data in \/data/,
  ],
  ['member', pod({ sidecars: [{ name: 'zookeeper', image: 'x' }] }), /the container of the member/],
  ['password', { config: { [PASSWORD]: 'x' } }, /a password would be readable .*secretKeyRef/],
  [
    'memory',
    { resources: { limits: { memory: '1GB' } } },
    /spec.resources.limits.memory: .*expected an amount of memory such as 512Mi/,
  ],
  ['milli', { resources: { limits: { memory: '512m' } } }, /limits: .*512m means half a byte/],
  ['bytes', { resources: { requests: { memory: 512 } } }, /requests: .*expected 1Mi or more/],
  [
    'pool',
    { observers: { resources: { limits: { memory: '512m' } } } },
    /observers.resources.limits: .*512m means half a byte/,
  ],
  [
    'beside',
    pod({ sidecars: [{ name: 'x', resources: { requests: { cpu: 'one' } } }] }),
    /spec.pod.sidecars\[0\].resources.requests.cpu: Invalid value: "one"/,
  ],
  ['limit', { resources: { limit: { cpu: 1 } } }, /unknown field "spec.resources.limit"/],
  ['log', { storage: { ephemeral: true, log: {} } }, /log: not allowed with ephemeral storage/],
  ['stop', { stopped: true, storage: { ephemeral: true } }, /stopped: with ephemeral storage/],
  ['size', { storage: { data: { size: 'lots' } } }, /data.size: .*expected a size such as 8Gi/],
  ['half', { storage: { data: { restoreFrom: 'x' }, log: {} } }, /set it for both data and log/],
  [
    'gone',
    { storage: { ephemeral: true, data: { restoreFrom: 'x' } } },
    /restoreFrom: not allowed with ephemeral storage/,
  ],
]

for (const [name, spec, reason] of REFUSED) {
  test(`refused: ${reason.source}`, async () => {
    await rejects(apply(cluster(name, spec)), (error: Error & { stderr?: string }) => {
      match(error.stderr ?? error.message, reason)
      return true
    })
  })
}

const CHANGES: readonly (readonly [change: JsonObject, reason: RegExp | undefined])[] = [
  [{ storage: { data: { size: '16Gi' } } }, undefined],
  [{ storage: { data: { size: '4Gi' } } }, /a claim cannot shrink/],
  [{ storage: { data: { storageClassName: 'x' } } }, undefined],
  [{ storage: { annotations: { 'zkcluster.dev/id': '1' } } }, /the operator sets zkcluster.dev/],
  [{ storage: { data: { restoreFrom: 'x' } } }, /can only be set in a new ZkCluster/],
  [{ storage: { ephemeral: true } }, /ephemeral: cannot be changed/],
  [{ storage: { log: {} } }, /a log volume cannot be added/],
  [{ config: { tickTime: '8000' } }, undefined],
  [{ config: { tickTime: '9000' } }, /by a factor of four at most/],
  [{ config: { tickTime: '400' } }, /by a factor of four at most/],
  [{ config: { syncLimit: '20' } }, undefined],
  [{ config: { syncLimit: '21' } }, /by a factor of four at most/],
  [{ tls: { members: { secretName: 'others' } } }, /secretName: cannot be changed/],
  [{ tls: { members: null, clients: { secretName: 'server' } } }, undefined],
  [{ memberServices: { loadBalancerClass: 'b' } }, /loadBalancerClass: cannot be changed/],
  [{ memberServices: { loadBalancerClass: null } }, /loadBalancerClass: cannot be changed/],
  [{ memberServices: { type: 'NodePort', loadBalancerClass: null } }, undefined],
  [{ memberServices: null }, undefined],
  [{ resources: { limits: { cpu: 0.5, memory: '1e9', 'example.com/x': 1 } } }, undefined],
  [{ resources: { limits: { memory: 1_000_000_000 }, requests: { memory: '0' } } }, undefined],
  [{ resources: { limits: { memory: '1288490188800m' } } }, undefined],
  [{ resources: { limits: { memory: '512m' } } }, /limits: .*expected 4Mi or more/],
  [pod({ env: [{ name: 'POD_NAME', value: 'x' }] }), /env: the operator sets POD_NAME/],
  [pod({ volumes: [{ name: 'data', emptyDir: {} }] }), /members have volumes data/],
  [pod({ env: [{ name: 'A', value: 'x' }] }), undefined],
  [{ config: { [PASSWORD]: 'x' } }, /a password would be readable/],
]

for (const [change, reason] of CHANGES) {
  const text = JSON.stringify(change)
  test(`${reason === undefined ? 'allowed' : 'refused'}: ${text}`, async () => {
    const tls = { members: { secretName: 'members' } }
    const memberServices = { loadBalancerClass: 'a' }
    await apply(cluster('changing', { config: { tickTime: '2000' }, tls, memberServices }))
    // Other rules apply once an object has a status, as every running cluster does.
    const status = ['--subresource=status', '--type=merge', '-p', '{"status":{"summary":"runs"}}']
    await kubectl('patch', 'zk', 'changing', ...own, ...status)
    const patch = JSON.stringify({ spec: change })
    const how = ['--dry-run=server', '--type=merge', '-p', patch]
    const patching = kubectl('patch', 'zk', 'changing', ...own, ...how)
    if (reason === undefined) await patching
    else {
      await rejects(patching, (error: Error & { stderr?: string }) => {
        match(error.stderr ?? error.message, reason)
        return true
      })
    }
  })
}

test('a size can be reverted as long as the volumes have not grown', async () => {
  const resize = async (name: string, size: string): Promise<string> => {
    const patch = JSON.stringify({ spec: { storage: { data: { size } } } })
    return kubectl('patch', 'zk', name, ...own, '--type=merge', '-p', patch)
  }
  await apply(cluster('grown', { storage: { data: { size: '900Gi' } } }))
  await rejects(resize('grown', '8Gi'), /a claim cannot shrink/)
  const status = JSON.stringify({ status: { dataSize: '8Gi' } })
  await kubectl(
    'patch',
    'zk',
    'grown',
    ...own,
    '--subresource=status',
    '--type=merge',
    '-p',
    status,
  )
  await resize('grown', '8Gi')
  await rejects(resize('grown', '7Gi'), /a claim cannot shrink/)
  // A spec below the actual size of the volumes must not block other changes.
  const more = JSON.stringify({ status: { dataSize: '9Gi' } })
  await kubectl('patch', 'zk', 'grown', ...own, '--subresource=status', '--type=merge', '-p', more)
  await kubectl('patch', 'zk', 'grown', ...own, '--type=merge', '-p', '{"spec":{"paused":true}}')
})

test('ZkObservers can be scaled like a Deployment', async () => {
  await kubectl('apply', ...own, '-f', 'manifests/examples/observers-dynamic.yaml')
  await kubectl('scale', ...own, 'zkobservers', 'named', '--replicas=5')
  const { spec } = await read<{ spec: { replicas: number } }>('zkobservers', 'named', ...own)
  equal(spec.replicas, 5)
})

/**
 * A spec that was accepted before the validation rules existed. Objects that already have it must
 * stay editable.
 */
const OLD_SPEC: JsonObject = {
  config: { [PASSWORD]: 'x' },
  resources: { limits: { memory: '512m' } },
  pod: {
    env: [{ name: 'POD_NAME', value: 'x' }],
    volumes: [{ name: 'data', emptyDir: {} }],
    volumeMounts: [{ name: 'x', mountPath: '/data/version-2' }],
  },
}

test('rules that are added later do not block changes and status updates of existing objects', async () => {
  // A separate API group, so that the rules for the clusters here stay unchanged.
  const group = 'before.zkcluster.dev'
  const text = (await readFile(`${CRDS}/zkclusters.yaml`, 'utf8')).replaceAll(
    'zkcluster.dev',
    group,
  )
  const crd = parse(text.replace(/ *shortNames:\n +- zk\n/, '')) as object
  const withoutRules = JSON.stringify(crd, (key, value: unknown) =>
    key === 'x-kubernetes-validations' ? undefined : value,
  )
  const kind = `zkclusters.${group}`
  const metadata = { name: 'old', namespace: NAMESPACE }
  const old = { apiVersion: `${group}/v1alpha1`, kind: 'ZkCluster', metadata, spec: OLD_SPEC }
  const patch = (change: object, ...more: readonly string[]): Promise<string> =>
    kubectl('patch', kind, 'old', ...own, '--type=merge', '-p', JSON.stringify(change), ...more)
  try {
    await written(withoutRules, 'apply', '--server-side')
    await poll(
      'the kind is served',
      () =>
        apply(old).then(
          () => true,
          () => undefined,
        ),
      30_000,
    )
    await patch({ status: { summary: 'as the operator writes it' } }, '--subresource=status')
    await written(JSON.stringify(crd), 'apply', '--server-side')
    const again = { ...old, metadata: { ...metadata, name: 'new' } }
    const isRefused = (): Promise<true | undefined> =>
      written(JSON.stringify(again), 'apply', '--dry-run=server').then(
        () => undefined,
        () => true,
      )
    await poll('the API server applies the rules', isRefused, 30_000)
    await patch({ status: { summary: 'still' } }, '--subresource=status')
    await patch({
      spec: { voters: 5, config: { maxClientCnxns: '300' }, pod: { labels: { a: 'b' } } },
    })
    const env = [...(OLD_SPEC['pod'] as { env: JsonObject[] }).env, { name: 'B', value: 'c' }]
    await patch({ spec: { pod: { env } } })
    await patch({ spec: { config: { [PASSWORD]: null } } })
    await rejects(patch({ spec: { config: { [PASSWORD]: 'y' } } }), /a password would be readable/)
  } finally {
    await kubectl('delete', 'crd', kind, '--ignore-not-found')
  }
})

test('the alert about a missing operator finds its pods, even with long names', async () => {
  for (const length of [11, 45, 46, 47, 48, 50, 53]) {
    const release = 'zk-operator'.padEnd(length, 'x')
    const values = 'metrics.prometheusRule.enabled=true'
    const how = ['--kube-version', '1.33.0', '--set', values]
    const text = await command('helm', 'template', release, 'charts/zk-operator', ...how)
    const [, pattern = ''] = /absent\(.*pod=~"([^"]*)"/.exec(text) ?? []
    const [, deployment = ''] = /kind: Deployment\nmetadata:\n {2}name: (\S+)/.exec(text) ?? []
    for (const hash of ['5d4f8c7b9', '6b7f9c8d4d']) {
      // Generated like the API server's names: k8s.io/apiserver/pkg/storage/names.
      const name = `${`${deployment}-${hash}-`.slice(0, 58)}x7k2p`
      match(name, new RegExp(`^(?:${pattern})$`), `${length}`)
    }
  }
})
