/** Each field of the spec reaches its place in the objects. services.test.ts has the Services. */

import {
  deepEqual,
  doesNotMatch,
  equal,
  match,
  ok,
  partialDeepStrictEqual,
} from 'node:assert/strict'
import { test } from 'node:test'
import type { JsonObject } from '../api/manifest.ts'
import { listAt, numberAt, objectAt, textAt } from '../api/read.ts'
import { readPodSetup } from '../observe/pods.ts'
import { buildDesiredState } from './desired.ts'
import { poolBudget, voterBudget } from './disruption-budget.ts'
import { Label } from './labels.ts'
import { restoredClaims } from './restored-claims.ts'
import type { ObservedFacts } from './settings.ts'
import { testCluster, testInput, testPool } from './testing/input.ts'
import { zooCfg } from './zoo-cfg.ts'

function render(
  wanted: JsonObject,
  facts: Partial<ObservedFacts> = {},
  observers: JsonObject = {},
) {
  const input = testInput(testCluster(wanted), [testPool('p', observers, 20)])
  const settings = { ...input.settings, clusterDomain: 'k8s.example' }
  const desired = buildDesiredState({ ...input, settings, facts: { ...input.facts, ...facts } })
  const objects = [
    desired.foundation,
    desired.extras,
    desired.later,
    desired.archiver,
    desired.voterSet(3),
    desired.pools[0]!.set(1),
    desired.restore ? [desired.restore.job, ...desired.restore.accounts] : [],
  ].flat()
  const get = (key: string) => objects.find(each => `${each.kind}/${each.metadata.name}` === key)
  const template = (key: string) => objectAt(get(key), 'spec', 'template')
  const container = (key: string) => objectAt(listAt(template(key), 'spec', 'containers')[0])
  const env = (key: string) =>
    Object.fromEntries(
      listAt(container(key), 'env').map(
        each =>
          [
            textAt(each, 'name') ?? '',
            textAt(each, 'value') ?? objectAt(each, 'valueFrom'),
          ] as const,
      ),
    )
  /** The volume at a path of the container, together with its mount. */
  const mounted = (key: string, path: string) => {
    const mount = objectAt(
      listAt(container(key), 'volumeMounts').find(each => textAt(each, 'mountPath') === path),
    )
    return {
      ...mount,
      ...objectAt(
        listAt(template(key), 'spec', 'volumes').find(
          each => textAt(each, 'name') === mount['name'],
        ),
      ),
    }
  }
  const keys = (name: string = desired.configName) => {
    const lines = textAt(get(`ConfigMap/${name}`), 'data', 'zoo.cfg')!.matchAll(/^(.*?)=(.*)$/gm)
    return Object.fromEntries([...lines].map(([, key, value]) => [key!, value!] as const))
  }
  return { desired, get, template, container, env, mounted, keys }
}

const has: (actual: unknown, part: unknown) => void = partialDeepStrictEqual
const VOTERS = 'StatefulSet/zk'
const OBSERVERS = 'StatefulSet/p-observers'
const ARCHIVER = 'Deployment/zk-archiver'
const RESTORE = 'Job/zk-restore'
const BACKUP = { destination: { url: 's3://own/zk' } }
const memory = (limit: string) => ({ limits: { memory: limit } })
const nodes = (name: string) => ({
  nodeSelector: { group: name },
  tolerations: [{ key: name }],
  priorityClassName: name,
  affinity: { nodeAffinity: { name } },
})

test('all pods get the image, the labels and the user, and the nodes and resources of their role', () => {
  const image = { image: 'mine:1', imagePullPolicy: 'Always' }
  const [imagePullSecrets, labels, user] = [[{ name: 'pull' }], { team: 'a' }, { runAsUser: 7 }]
  const topologySpreadConstraints = [{ topologyKey: 'rack' }]
  const { template } = render(
    {
      ...image,
      imagePullSecrets,
      pod: { labels, securityContext: user },
      placement: { ...nodes('core'), topologySpreadConstraints },
      resources: memory('3Gi'),
      backup: { ...BACKUP, resources: memory('4Gi') },
      restore: {},
    },
    {},
    { placement: nodes('edge'), resources: memory('5Gi') },
  )
  for (const [key, group, limit] of [
    [VOTERS, 'core', '3Gi'],
    [OBSERVERS, 'edge', '5Gi'],
    [ARCHIVER, 'core', '4Gi'],
    [RESTORE, 'core', '3Gi'],
  ] as const) {
    const containers = [
      { ...image, resources: memory(limit), securityContext: { allowPrivilegeEscalation: false } },
    ]
    has(template(key), {
      metadata: { labels },
      spec: {
        ...nodes(group),
        imagePullSecrets,
        securityContext: user,
        automountServiceAccountToken: false,
        containers,
      },
    })
  }
  has(template(VOTERS), { spec: { topologySpreadConstraints } })
})

test('members get every field of spec.pod, and each probe its own times', () => {
  const ofPod = {
    serviceAccountName: 'mine',
    automountServiceAccountToken: true,
    terminationGracePeriodSeconds: 77,
    initContainers: [{ name: 'init' }],
    volumes: [{ name: 'extra' }],
  }
  const ofContainer = {
    env: [{ name: 'A', value: 'b' }],
    envFrom: [{ secretRef: { name: 'more' } }],
    volumeMounts: [{ name: 'extra', mountPath: '/extra' }],
  }
  const times = (n: number) => ({
    periodSeconds: n,
    timeoutSeconds: n + 1,
    failureThreshold: n + 2,
  })
  const annotations = { note: 'a' }
  const { get, template, container, env } = render({
    pod: { ...ofPod, ...ofContainer, annotations, sidecars: [{ name: 'side' }] },
    probes: { startup: times(11), liveness: times(21), readiness: times(31) },
    update: { minReadySeconds: 41 },
    backup: BACKUP,
  })
  for (const key of [VOTERS, OBSERVERS]) {
    has(template(key), {
      metadata: { annotations },
      spec: { ...ofPod, containers: [ofContainer, { name: 'side' }] },
    })
    has(container(key), {
      startupProbe: times(11),
      livenessProbe: times(21),
      readinessProbe: times(31),
    })
    has(get(key), { spec: { minReadySeconds: 41 } })
    has(env(key), {
      ZK_POD_DOMAIN: 'zk-headless.apps.svc.k8s.example',
      _JAVA_OPTIONS: { secretKeyRef: { key: 'server-jvmflags' } },
    })
  }
  has(template(ARCHIVER), { metadata: { annotations } })
  equal(get('ServiceAccount/zk'), undefined)
  has(render({ pod: { serviceAccountAnnotations: annotations } }).get('ServiceAccount/zk'), {
    metadata: { annotations },
  })
})

test("a held image and the selector's labels win over the spec", () => {
  const { template } = render(
    { image: 'old', pod: { labels: { [Label.role]: 'x' } } },
    { heldImage: 'new' },
  )
  has(template(VOTERS), {
    metadata: { labels: { [Label.role]: 'voter' } },
    spec: { containers: [{ image: 'new' }] },
  })
})

test('separateNodes and separateZones can be switched off', () => {
  doesNotMatch(
    JSON.stringify(
      render({ placement: { separateNodes: 'Off', separateZones: false } }).template(VOTERS),
    ),
    /topologyKey/,
  )
})

test('each volume has its own size, class and snapshot', () => {
  const [data, log] = [
    { size: '3Gi', storageClassName: 'big', restoreFrom: 'a' },
    { size: '2Gi', storageClassName: 'fast', restoreFrom: 'b' },
  ]
  const annotations = { note: 'a' }
  const { get, desired } = render({ storage: { data, log, annotations, whenScaled: 'Delete' } })
  const claims = [data, log].map(({ size, storageClassName }) => ({
    metadata: { annotations },
    spec: { storageClassName, resources: { requests: { storage: size } } },
  }))
  has(get(VOTERS), {
    spec: {
      volumeClaimTemplates: claims,
      persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Retain', whenScaled: 'Retain' },
    },
  })
  const restored = restoredClaims(desired.input).map(each => each.manifest)
  has(restored, claims)
  deepEqual(
    restored.map(each => textAt(each, 'spec', 'dataSource', 'name')),
    ['a', 'b'],
  )
})

test('an adopted cluster keeps the names and folders of its former chart', () => {
  for (const [adoptFrom, name] of [
    ['Bitnami', 'data-log'],
    ['Pinot', 'datalog'],
    ['Pravega', 'log'],
  ] as const) {
    const { get, mounted, env, keys, container } = render({
      adoptFrom,
      storage: { log: {} },
      backup: BACKUP,
      restore: {},
    })
    has(get(VOTERS), { spec: { volumeClaimTemplates: [{ metadata: { name } }] } })
    has(mounted(VOTERS, '/datalog'), { name })
    ok(Object.values(env(VOTERS)).includes(adoptFrom))
    equal(listAt(container(RESTORE), 'args').at(-1), keys()['dataDir'])
    equal(get('Service/zk-client') !== undefined, adoptFrom === 'Pravega')
  }
})

test('clientsFrom and adminFrom open only their own ports', () => {
  const peer = (name: string) => [{ podSelector: { matchLabels: { name } } }]
  const policy = { clients: 'Labelled', clientsFrom: peer('shop'), adminFrom: peer('monitor') }
  const portsFor = (text: RegExp, more: JsonObject = {}) =>
    listAt(
      render({ networkPolicy: { ...policy, ...more }, backup: BACKUP, metrics: false }).get(
        'NetworkPolicy/zk',
      ),
      'spec',
      'ingress',
    )
      .filter(rule => text.test(JSON.stringify(listAt(rule, 'from'))))
      .flatMap(rule => listAt(rule, 'ports').map(each => numberAt(each, 'port')))
  deepEqual(portsFor(/shop/), [2181])
  deepEqual(portsFor(/monitor/), [8080])
  deepEqual(portsFor(/archiver/), [2888, 2181])
  deepEqual(portsFor(/shop/, { mesh: 'IstioAmbient' }), [2181, 15008])
  deepEqual(portsFor(/^\[\]$/, { mesh: 'IstioAmbient' }), [], 'no port is open to all')
})

test('the budget of voters stays until one is left, and observers without room use up none', () => {
  const input = testInput(testCluster())
  ok(voterBudget({ ...input, cluster: testCluster({ voters: 1 }) }))
  has(poolBudget(input, { ...testPool('p', { maxUnavailable: '2' }, 20), waitingForRoom: 3 }), {
    spec: { maxUnavailable: 5 },
  })
})

test('the dashboard is writable only on request, and its Service gets its settings', () => {
  const service = {
    type: 'LoadBalancer',
    loadBalancerSourceRanges: ['10.0.0.0/8'],
    externalTrafficPolicy: 'Local',
    ipFamilyPolicy: 'SingleStack',
    ipFamilies: ['IPv6'],
  }
  for (const writable of [false, true]) {
    const { keys, get } = render({
      dashboard: { secretName: 'page', writable, service: { ...service, nodePort: 30001 } },
    })
    equal(keys()['dashboard.writable'], String(writable))
    has(get('Service/zk-dashboard'), { spec: { ...service, ports: [{ nodePort: 30001 }] } })
  }
})

test('the Services of members get their IP families, and a pool all of spec.observers', () => {
  const families = { ipFamilyPolicy: 'SingleStack', ipFamilies: ['IPv6'] }
  const observers = {
    replicas: 4,
    dedicated: true,
    membership: 'Dynamic',
    autoscaling: { maxReplicas: 7 },
  }
  const { desired, get } = render({ memberServices: families, observers })
  has(desired.memberService?.(1), { spec: families })
  has(get('ZkObservers/zk'), { spec: observers })
})

test('client TLS reaches zoo.cfg and the connect string, and can be read from the pods', () => {
  for (const [clientAuth, plaintext, port] of [
    ['need', false, 2281],
    ['want', true, 2181],
    ['none', true, 2181],
  ] as const) {
    const clients = { secretName: 'server', clientAuth, plaintext }
    const { keys, get, template } = render({ tls: { clients } })
    equal(keys()['ssl.clientAuth'], clientAuth)
    equal('ssl.trustStore.location' in keys(), clientAuth !== 'none')
    has(get('ConfigMap/zk-discovery'), { data: { ZOOKEEPER: `zk.apps.svc.k8s.example:${port}` } })
    deepEqual(readPodSetup(template(VOTERS)).clientTls, clients)
  }
})

for (const [stage, isSpoken, isRequired] of [
  ['accepted', false, false],
  ['spoken', true, false],
  ['required', true, true],
] as const) {
  test(`members and the archiver agree on TLS and SASL at the stage ${stage}`, () => {
    const memberTls = { stage, secretName: 'peers' }
    const kerberos = {
      secretName: 'keytab',
      krb5Conf: '[realms]',
      members: { stage, principal: 'zk/a' },
    }
    for (const facts of [
      { memberTls, kerberos },
      { memberTls, auth: stage },
    ]) {
      const { keys, template, env, mounted } = render({ backup: BACKUP }, facts)
      has(readPodSetup(template(VOTERS)), facts)
      equal(keys()['portUnification'] === 'true', !isRequired)
      for (const [key, found] of [
        [VOTERS, keys()],
        [ARCHIVER, keys('zk-archiver')],
      ] as const) {
        has(found, {
          'quorum.auth.enableSasl': 'true',
          'quorum.auth.learnerRequireSasl': String(isSpoken),
          'quorum.auth.serverRequireSasl': String(isRequired),
        })
        equal(found['sslQuorum'] === 'true', isSpoken)
        if (isSpoken)
          has(mounted(key, found['ssl.quorum.trustStore.location']!), {
            secret: { secretName: 'peers' },
          })
        const [, folder = ''] = /login.config=(.*)\/jaas.conf/.exec(
          textAt(env(key), 'SERVER_JVMFLAGS')!,
        )!
        const items = [{ key: key === VOTERS ? 'jaas.conf' : 'archiver-jaas.conf' }]
        has(
          mounted(key, folder),
          'auth' in facts
            ? { secret: { secretName: 'zk-logins', items } }
            : { name: 'kerberos-files' },
        )
      }
    }
  })
}

test('auth.required admits only SASL users and the operator', () => {
  const keysOf = (wanted: JsonObject) => render(wanted, { auth: 'clients' }).keys()
  has(keysOf({ auth: { required: true } }), {
    'enforce.auth.enabled': 'true',
    'enforce.auth.schemes': 'sasl,super',
    'sasl.closeRemovedUsers': 'true',
    enforceQuota: 'true',
  })
  const own = { enforceQuota: 'false', letAnySaslUserDoX: 'everyone' }
  const optional = keysOf({ auth: {}, config: own })
  has(optional, own)
  doesNotMatch(Object.keys(optional).join(), /enforce\.auth|quorum\.auth|hostnameVerification/)
})

test('members keep their zoo.cfg if they would refuse the new one', () => {
  const running = { zooCfg: zooCfg(testCluster({ config: { snapCount: '500' } }).spec, undefined) }
  equal(render({ config: { snapCount: 'many' } }, running).keys()['snapCount'], '500')
  equal(render({ config: { snapCount: '600' } }, running).keys()['snapCount'], '600')
})

test('the archiver and a restore get every field of their store', () => {
  const annotations = { role: 'backup' }
  const store = {
    url: 's3://b/$(X)',
    endpoint: 'https://s3.example',
    stsEndpoint: 'https://sts.example',
    region: 'north',
    virtualHosts: true,
    secretName: 'keys',
    caSecretName: 'ca',
    proxy: 'http://proxy.example',
    noProxy: '.svc',
    encryption: 'aws:kms',
    kmsKeyId: 'key-1',
    serviceAccountAnnotations: annotations,
  }
  for (const key of [ARCHIVER, RESTORE]) {
    const using = (place: JsonObject) =>
      render(key === ARCHIVER ? { backup: { destination: place } } : { restore: { source: place } })
    const { env, mounted, container, get } = using(store)
    has(env(key), {
      AWS_ENDPOINT_URL_S3: store.endpoint,
      AWS_ENDPOINT_URL_STS: store.stsEndpoint,
      AWS_REGION: 'north',
      AWS_CA_BUNDLE: '/etc/zkcluster/s3-ca/ca.crt',
      ZK_S3_VIRTUAL_HOSTS: 'true',
      ZK_S3_ENCRYPTION: 'aws:kms',
      ZK_S3_KMS_KEY_ID: 'key-1',
      HTTP_PROXY: store.proxy,
      HTTPS_PROXY: store.proxy,
      NO_PROXY: '.svc',
      ZK_ARCHIVE_OWNER: 'apps/zk',
    })
    has(mounted(key, textAt(env(key), 'ZK_S3_KEYS')!), { secret: { secretName: 'keys' } })
    has(mounted(key, '/etc/zkcluster/s3-ca'), { secret: { secretName: 'ca' } })
    has(container(key), { args: ['s3://b/$$(X)'] })
    has(get('ServiceAccount/zk-backup'), { metadata: { annotations } })
    has(using({ url: 's3://b', proxySecretName: 'proxy' }).env(key), {
      HTTPS_PROXY: { secretKeyRef: { name: 'proxy', key: 'url' } },
    })
    has(using({ claimName: 'disk', path: 'zk' }).mounted(key, '/archive'), {
      subPath: 'zk',
      persistentVolumeClaim: { claimName: 'disk' },
    })
  }
})

test('pods log in to Azure and Google Cloud with a Secret, or else with their identity', () => {
  const USE = 'azure.workload.identity/use'
  const [azure, gs] = [{ url: 'azure://account/b' }, { url: 'gs://b' }]
  const own = { endpoint: 'https://store.example', secretName: 'keys', caSecretName: 'ca' }
  for (const key of [ARCHIVER, RESTORE]) {
    const using = (place: JsonObject) =>
      render(key === ARCHIVER ? { backup: { destination: place } } : { restore: { source: place } })
    const label = (place: JsonObject, of = key) =>
      objectAt(using(place).get(of), 'spec', 'template', 'metadata', 'labels')[USE]
    for (const [place, endpoint, keys, file] of [
      [azure, 'ZK_AZURE_ENDPOINT', 'ZK_AZURE_KEYS', ''],
      [gs, 'ZK_GCS_ENDPOINT', 'GOOGLE_APPLICATION_CREDENTIALS', '/credentials.json'],
    ] as const) {
      const { env, mounted } = using({ ...place, ...own, proxy: 'http://p', noProxy: '.svc' })
      const volume = (name: string, end: string) =>
        mounted(key, textAt(env(key), name)!.replace(end, ''))
      has(env(key), { [endpoint]: own.endpoint, NO_PROXY: '.svc,169.254.169.254' })
      has(volume(keys, file), { secret: { secretName: 'keys' } })
      has(volume('ZK_ARCHIVE_CA_BUNDLE', '/ca.crt'), { secret: { secretName: 'ca' } })
      equal(using(place).env(key)[keys], undefined)
    }
    equal(label(azure), 'true')
    equal(label(azure, 'StatefulSet/zk'), undefined)
    for (const place of [{ ...azure, ...own }, gs]) equal(label(place), undefined)
    const serviceAccountAnnotations = { 'azure.workload.identity/client-id': 'id' }
    has(using({ ...azure, serviceAccountAnnotations }).env(key), { AZURE_CLIENT_ID: 'id' })
    has(using(gs).env(key), { METADATA_SERVER_DETECTION: 'assume-present' })
  }
})

test('the archiver gets its schedule, the timing of the members, and little CPU', () => {
  const backup = {
    ...BACKUP,
    schedule: '0 3 * * *',
    retention: '9d',
    intervalSeconds: 17,
    takeOver: 'abc',
  }
  const { container, keys, get } = render({
    backup,
    config: { tickTime: '700' },
    resources: { requests: { cpu: '2', memory: '3Gi' } },
  })
  has(container(ARCHIVER), {
    args: ['--schedule=0 3 * * *', '--retention=9d', '--interval=17s', '--take-over=abc'],
    resources: { requests: { cpu: '100m', memory: '3Gi' } },
  })
  equal(keys('zk-archiver')['tickTime'], '700')
  has(get(ARCHIVER), { spec: { replicas: 1, strategy: { type: 'Recreate' } } })
  for (const facts of [{ isStopped: true }, { isArchiverDisplaced: true }])
    has(render({ backup }, facts).get(ARCHIVER), { spec: { replicas: 0 } })
})

test('a restore gets its moment and source, and may find nothing only without both', () => {
  const argsOf = (wanted: JsonObject) =>
    listAt(render({ backup: BACKUP, restore: wanted }).container(RESTORE), 'args')
  has(argsOf({}), ['--or-empty', '--if-missing', '--myid=1', 's3://own/zk'])
  has(argsOf({ source: { url: 's3://other' } }), ['s3://other'])
  for (const field of ['at', 'before', 'timeline', 'snapshot'])
    deepEqual(argsOf({ [field]: 'x' }).slice(0, 3), ['restore', `--${field}=x`, '--if-missing'])
})

test('with TLS and passwords, certificates are checked as before, and the archiver has a name', () => {
  const facts = { auth: 'required', memberTls: { stage: 'required', secretName: 'peers' } } as const
  const key = 'ssl.quorum.hostnameVerification'
  const { keys, template } = render({ backup: BACKUP }, facts)
  for (const found of [keys(), keys('zk-archiver')])
    has(found, { [key]: 'false', 'fips-mode': 'false' })
  equal(render({ config: { 'fips-mode': 'false' } }, facts).keys()[key], undefined)
  has(template(ARCHIVER), {
    metadata: { labels: { [Label.cluster]: 'zk' } },
    spec: { hostname: 'zk-archiver', subdomain: 'zk-headless' },
  })
})

test('the archiver restarts with a new password or configuration, and soon leaves a lost node', () => {
  const templateOf = (wanted: JsonObject, facts: Partial<ObservedFacts> = {}) =>
    JSON.stringify(render({ backup: BACKUP, ...wanted }, facts).template(ARCHIVER))
  equal(
    new Set([
      templateOf({}),
      templateOf({ config: { syncLimit: '77' } }),
      templateOf({}, { credentialsUid: 'next' }),
    ]).size,
    3,
  )
  match(templateOf({}), /unreachable[^}]*"tolerationSeconds":15/)
})

test('ids follow firstId in a restore and in the Services of members', () => {
  const cluster = testCluster({
    backup: BACKUP,
    restore: {},
    memberServices: { annotations: { id: '$(ID)' } },
  })
  const desired = buildDesiredState(testInput({ ...cluster, firstId: 11 }))
  match(JSON.stringify(desired.restore?.job), /"--myid=11"/)
  has(desired.memberService?.(2), { metadata: { annotations: { id: '13' } } })
})

test('an extra Service does not replace one that the cluster has anyway', () => {
  const { desired } = render({
    adoptFrom: 'Pravega',
    extraServices: ['zk', 'zk-client', 'more'].map(name => ({ name })),
  })
  deepEqual(
    desired.extraServices.map(each => each.metadata.name),
    ['more'],
  )
})

test('voters, observers and the archiver get maxBufferBytes', () => {
  const { desired, env } = render({ backup: BACKUP, maxBufferBytes: 4194304 })
  for (const set of [desired.voterSet(3), desired.pools[0]!.set(1)]) {
    match(JSON.stringify(set), / -Djute\.maxbuffer=4194304"/)
  }
  equal(env(ARCHIVER)['CLIENT_JVMFLAGS'], '-Djute.maxbuffer=4194304')
  equal(render({ backup: BACKUP }).env(ARCHIVER)['CLIENT_JVMFLAGS'], undefined)
})
