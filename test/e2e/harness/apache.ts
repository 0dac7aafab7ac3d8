/**
 * Real Apache ensembles in pods, laid out as Bitnami's chart (13.8) and pravega's operator (0.2.15)
 * lay them out: the same objects, labels, owners, folders, users, ids and default settings. A
 * scenario that uses this file names the add-on `apache`.
 */

import { createHash } from 'node:crypto'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from '../../../client/io/index.ts'
import { poll } from '../../interop/harness/wait.ts'
import { apply, command, kubectl, read, written } from './kube.ts'
import { PRAVEGA_JOIN, PRAVEGA_READY } from './pravega-scripts.ts'

export interface ApacheOptions {
  readonly layout: 'bitnami' | 'pravega'
  /** Of the StatefulSet, and of the Helm release or the ZookeeperCluster. */
  readonly name: string
  /** It is created if necessary. Default: `default`. */
  readonly namespace?: string
  /** Default: 3.9. */
  readonly version?: '3.9' | '3.8'
  /** Default: 3. One server of Bitnami's is standalone. */
  readonly size?: number
  /** Default: off for Bitnami, on for pravega. */
  readonly reconfig?: boolean
  /** The password of the digest user `super`. Default: there is no super user. */
  readonly superPassword?: string
  /** Bitnami's `minServerId`. Default: 1, which is the only choice with pravega. */
  readonly firstId?: number
  /** Bitnami's `dataLogDir`: logs go to the claims `data-log-…`. */
  readonly hasLogClaim?: boolean
  readonly storageClassName?: string
  /** Pravega's `storageType: ephemeral`. Its pods join one by one, and have pravega's probe. */
  readonly isEphemeral?: boolean
  /** Further JVM flags. */
  readonly flags?: string
  /** Settings of zoo.cfg that replace the layout's, such as `skipACL`. */
  readonly config?: Readonly<Record<string, string>>
}

export interface ApacheEnsemble {
  readonly options: ApacheOptions
  readonly namespace: string
  /** Selects its pods, and its claims. */
  readonly selector: string
  readonly pods: readonly string[]
  readonly ids: readonly number[]
  /** The DNS names of the pods. */
  readonly hosts: readonly string[]
  /** The DNS name of the Service for clients. The port is 2181. */
  readonly clientHost: string
}

const START_MS = 180_000
const PORTS = { client: 2181, quorum: 2888, election: 3888, metrics: 7000, admin: 8080 } as const
const BITNAMI_LOG_DIR = '/bitnami/zookeeper/dataLog'
const PRAVEGA = { group: 'zookeeper.pravega.io', version: 'v1beta1', kind: 'ZookeeperCluster' }
const PRAVEGA_KIND = `zookeeperclusters.${PRAVEGA.group}`

type Labels = Readonly<Record<string, string>>

export function apacheImage(version: '3.9' | '3.8' = '3.9'): string {
  return `localhost/apache-zookeeper:${version}`
}

/**
 * Creates the ensemble, or applies other options to it, which restarts its pods one by one.
 * Resolves when every server serves.
 */
export async function startApache(options: ApacheOptions): Promise<ApacheEnsemble> {
  const ensemble = apacheEnsemble(options)
  await apply({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: ensemble.namespace } })
  await (options.layout === 'bitnami' ? installRelease(ensemble) : actAsPravega(ensemble))
  await awaitApache(ensemble)
  return ensemble
}

/** The names that an ensemble with these options has. */
export function apacheEnsemble(options: ApacheOptions): ApacheEnsemble {
  const { layout, name, namespace = 'default', size = 3, firstId = 1 } = options
  const pods = Array.from({ length: size }, (_, ordinal) => `${name}-${ordinal}`)
  return {
    options,
    namespace,
    selector: Object.entries(selectorOf(options))
      .map(pair => pair.join('='))
      .join(','),
    pods,
    ids: pods.map((_, ordinal) => firstId + ordinal),
    hosts: pods.map(pod => `${pod}.${name}-headless.${namespace}.svc.cluster.local`),
    clientHost: `${name}${layout === 'pravega' ? '-client' : ''}.${namespace}.svc.cluster.local`,
  }
}

/** Waits until the pods are up to date and every server serves. Rejects with their logs. */
export async function awaitApache(ensemble: ApacheEnsemble): Promise<void> {
  const { namespace, options, pods, selector } = ensemble
  try {
    const set = `statefulset/${options.name}`
    await kubectl('-n', namespace, 'rollout', 'status', set, `--timeout=${START_MS}ms`)
    for (const pod of pods) {
      await poll(`${pod} serves`, () => apacheMode(ensemble, pod), START_MS, 1000)
    }
  } catch (error) {
    const state = await kubectl('-n', namespace, 'get', 'pods', '-o', 'wide')
    const logs = await kubectl(
      '-n',
      namespace,
      'logs',
      '-l',
      selector,
      '--prefix',
      '--tail=40',
    ).catch(String)
    throw new Error(`${String(error)}\n${state}\n${logs}`, { cause: error })
  }
}

/** `leader`, `follower`, `observer` or `standalone`. Undefined while the server does not serve. */
export async function apacheMode(
  ensemble: ApacheEnsemble,
  pod: string,
): Promise<string | undefined> {
  const ask = `exec 3<>/dev/tcp/127.0.0.1/${PORTS.client}; echo srvr >&3; cat <&3`
  const answer = await inApache(ensemble, pod, 'bash', '-c', ask).catch(() => '')
  return /^Mode: (\w+)$/m.exec(answer)?.[1]
}

/** Runs a program in a server's container. The image has bash, a few file tools and `zkCli.sh`. */
export function inApache(
  { namespace }: ApacheEnsemble,
  pod: string,
  ...words: readonly string[]
): Promise<string> {
  return kubectl('-n', namespace, 'exec', pod, '-c', 'zookeeper', '--', ...words)
}

/**
 * Restarts the first two pods of Bitnami's layout, so that they elect a leader with their first
 * configuration. That is a race with the calls of the members that know a later one. A
 * NetworkPolicy decides it, so no other policy may admit those members.
 */
export async function forgetReconfig(ensemble: ApacheEnsemble): Promise<void> {
  const { namespace } = ensemble
  const values = ensemble.pods.slice(0, 2)
  const key = 'statefulset.kubernetes.io/pod-name'
  const podSelector = { matchExpressions: [{ key, operator: 'In', values }] }
  const metadata = { name: 'late-calls', namespace }
  const spec = { podSelector, ingress: [{ from: [{ podSelector }] }] }
  await apply({ apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy', metadata, spec })
  try {
    await kubectl('-n', namespace, 'delete', 'pod', ...values, '--now')
    const leads = async (): Promise<string | undefined> =>
      (await Promise.all(values.map(pod => apacheMode(ensemble, pod)))).find(is => is === 'leader')
    await poll('a restarted pod leads', leads, START_MS, 1000)
  } finally {
    await kubectl('-n', namespace, 'delete', 'networkpolicy', metadata.name)
  }
}

/** Deletes what is left of the ensemble, and its claims. */
export async function removeApache(ensemble: ApacheEnsemble): Promise<void> {
  const { options, namespace, selector } = ensemble
  if (options.layout === 'bitnami') {
    await command('helm', 'uninstall', options.name, '-n', namespace, '--ignore-not-found')
  } else if (
    (await kubectl('-n', namespace, 'get', PRAVEGA_KIND, options.name, '--ignore-not-found')) !== ''
  ) {
    const noFinalizer = '{"metadata":{"finalizers":null}}'
    await kubectl(
      '-n',
      namespace,
      'patch',
      PRAVEGA_KIND,
      options.name,
      '--type=merge',
      '-p',
      noFinalizer,
    )
    await kubectl('-n', namespace, 'delete', PRAVEGA_KIND, options.name, '--cascade=foreground')
  }
  await kubectl('-n', namespace, 'delete', 'pods,pvc', '-l', selector, '--timeout=120s')
}

function selectorOf({ layout, name }: ApacheOptions): Labels {
  if (layout === 'pravega') return { app: name }
  return {
    'app.kubernetes.io/name': 'zookeeper',
    'app.kubernetes.io/instance': name,
    'app.kubernetes.io/component': 'zookeeper',
  }
}

/** Writes a chart for this ensemble. Of Bitnami's values, it reads those that a migration sets. */
export async function withChart<T>(
  ensemble: ApacheEnsemble,
  use: (chart: string) => Promise<T>,
): Promise<T> {
  const chart = await mkdtemp(join(tmpdir(), 'apache-chart-'))
  const { hosts, ids } = ensemble
  const values = {
    updateStrategy: { type: 'RollingUpdate', rollingUpdate: {} },
    zooServers: '',
    ownServers: hosts.map((host, i) => `${host}:2888:3888::${ids[i]}`).join(' '),
    service: { annotations: {} },
  }
  const objects = bitnamiObjects(ensemble).map(each =>
    JSON.stringify(each).replaceAll(/"(\.Values[.\w| ]+)"/g, ' {{ $1 | toJson }} '),
  )
  try {
    await mkdir(join(chart, 'templates'))
    await writeFile(join(chart, 'Chart.yaml'), 'apiVersion: v2\nname: zookeeper\nversion: 13.8.8\n')
    await writeFile(join(chart, 'values.yaml'), JSON.stringify(values))
    await writeFile(join(chart, 'templates', 'all.yaml'), objects.join('\n---\n'))
    return await use(chart)
  } finally {
    await rm(chart, { recursive: true })
  }
}

/** A real Helm release, so that `helm uninstall` and `helm rollback` work on it. */
function installRelease(ensemble: ApacheEnsemble): Promise<void> {
  return withChart(ensemble, async chart => {
    const { options, namespace, pods, ids } = ensemble
    // Only for `helm get values`.
    const values = [
      ...(pods.length === 1 ? [] : [`replicaCount=${pods.length}`]),
      ...(ids[0] === 1 ? [] : [`minServerId=${ids[0]}`]),
      ...(options.hasLogClaim === true ? [`dataLogDir=${BITNAMI_LOG_DIR}`] : []),
    ].map(each => `--set=${each}`)
    await command('helm', 'upgrade', '--install', options.name, chart, '-n', namespace, ...values)
  })
}

/**
 * The configuration is static, and lives in an emptyDir: a new pod forgets what a reconfiguration
 * has written. Java's DNS caches keep their defaults, because they decide whether the pod learns it
 * again before an election. A `myid` on the volume wins over the ordinal.
 */
const BITNAMI_START = `
data=/bitnami/zookeeper/data conf=/opt/bitnami/zookeeper/conf/zoo.cfg
mkdir -p $data
[ -f $data/myid ] || echo $((\${HOSTNAME##*-} + FIRST_ID)) > $data/myid
[ -f $conf ] || {
  echo "$SETTINGS"
  [ "$ZOO_RECONFIG_ENABLED" != yes ] || echo reconfigEnabled=true
  [ "$ZOO_ENABLE_ADMIN_SERVER" != yes ] || echo admin.enableServer=true
  set -- $ZOO_SERVERS
  [ $# = 1 ] || for each; do echo "server.\${each#*::}=\${each%::*};${PORTS.client}"; done
} > $conf
JVMFLAGS="$SERVER_JVMFLAGS $JVMFLAGS" exec zookeeper $conf`

function bitnamiObjects(ensemble: ApacheEnsemble): readonly object[] {
  const { options, namespace } = ensemble
  const { name, hasLogClaim = false } = options
  const selector = selectorOf(options)
  const labels = { ...selector, 'helm.sh/chart': 'zookeeper-13.8.8' }
  const metadata = { name, namespace, labels }
  const settings = {
    tickTime: 2000,
    initLimit: 10,
    syncLimit: 5,
    dataDir: '/bitnami/zookeeper/data',
    ...(hasLogClaim ? { dataLogDir: BITNAMI_LOG_DIR } : {}),
    clientPort: PORTS.client,
    maxClientCnxns: 60,
    maxSessionTimeout: 40_000,
    reconfigEnabled: options.reconfig ?? false,
    'autopurge.purgeInterval': 1,
    'autopurge.snapRetainCount': 10,
    '4lw.commands.whitelist': 'srvr, mntr, ruok',
    'admin.enableServer': false,
  }
  const ports = servicePorts({
    client: PORTS.client,
    follower: PORTS.quorum,
    election: PORTS.election,
  })
  const zookeeper = {
    ...container(options, BITNAMI_START, settings, '-Dzookeeper.electionPortBindRetry=0'),
    securityContext: { runAsUser: 1001, runAsGroup: 1001, readOnlyRootFilesystem: true },
    volumeMounts: [
      { name: 'empty-dir', mountPath: '/tmp', subPath: 'tmp-dir' },
      { name: 'empty-dir', mountPath: '/opt/bitnami/zookeeper/conf', subPath: 'app-conf-dir' },
      { name: 'data', mountPath: '/bitnami/zookeeper' },
      ...(hasLogClaim ? [{ name: 'data-log', mountPath: BITNAMI_LOG_DIR }] : []),
    ],
  }
  const pod = {
    serviceAccountName: name,
    securityContext: { fsGroup: 1001, fsGroupChangePolicy: 'Always' },
    containers: [zookeeper],
    volumes: [{ name: 'empty-dir', emptyDir: {} }],
  }
  const claims = ['data', ...(hasLogClaim ? ['data-log'] : [])].map(each =>
    claim(options, each, {}),
  )
  return [
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
    service({ ...metadata, annotations: '.Values.service.annotations' }, { selector, ports }),
    service(
      { ...metadata, name: `${name}-headless` },
      { selector, ports, clusterIP: 'None', publishNotReadyAddresses: true },
    ),
    budget(metadata, selector),
    {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata,
      spec: {
        podSelector: { matchLabels: selector },
        ingress: [
          { ports: [{ port: PORTS.client }] },
          {
            ports: [{ port: PORTS.quorum }, { port: PORTS.election }],
            from: [{ podSelector: { matchLabels: selector } }],
          },
        ],
      },
    },
    statefulSet(ensemble, metadata, 'Parallel', { metadata: { labels }, spec: pod }, claims),
  ]
}

/**
 * The configuration is dynamic, and lives on the volume. At a restart the settings are written
 * anew, except the last line, which names the newest dynamic file.
 */
const PRAVEGA_START = `
conf=/data/conf/zoo.cfg
echo $((\${HOSTNAME##*-} + FIRST_ID)) > /data/myid
[ -f /data/zoo.cfg.dynamic ] || cp /conf/servers /data/zoo.cfg.dynamic
last=dynamicConfigFile=/data/zoo.cfg.dynamic
if [ -d /data/conf ]; then last=$(tail -n 1 $conf); else mkdir /data/conf; fi
printf '%s\\n%s\\n' "$SETTINGS" "$last" > $conf
cp -f /conf/env.sh /data/conf/
exec zookeeper $conf`

/**
 * Creates a ZookeeperCluster and the objects that pravega's operator derives from it. The operator
 * itself does not run. Servers with PVCs are all in the first configuration instead of joining it,
 * and already have the tcpSocket probe that a migration gives them.
 */
async function actAsPravega(ensemble: ApacheEnsemble): Promise<void> {
  const { options, namespace, hosts, ids } = ensemble
  const { name, isEphemeral = false } = options
  const uid = await createZookeeperCluster(ensemble)
  const selector = selectorOf(options)
  const labels = { ...selector, release: name }
  const apiVersion = `${PRAVEGA.group}/${PRAVEGA.version}`
  const owner = {
    apiVersion,
    kind: PRAVEGA.kind,
    name,
    uid,
    controller: true,
    blockOwnerDeletion: true,
  }
  const metadata = { name, namespace, labels, ownerReferences: [owner] }
  const named = (suffix: string): object => ({ ...metadata, name: `${name}-${suffix}` })
  const settings = {
    '4lw.commands.whitelist': 'cons, envi, conf, crst, srvr, stat, mntr, ruok',
    dataDir: '/data',
    standaloneEnabled: false,
    reconfigEnabled: options.reconfig ?? true,
    skipACL: 'yes',
    'metricsProvider.className':
      'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
    'metricsProvider.httpPort': PORTS.metrics,
    tickTime: 2000,
    initLimit: 10,
    syncLimit: 2,
    snapCount: 10_000,
    maxClientCnxns: 60,
    'autopurge.snapRetainCount': 3,
    'autopurge.purgeInterval': 1,
    'admin.serverPort': PORTS.admin,
  }
  const servers = hosts.map(
    (host, i) =>
      `server.${ids[i]}=${host}:${PORTS.quorum}:${PORTS.election}:participant;${PORTS.client}\n`,
  )
  const script = isEphemeral ? PRAVEGA_JOIN : PRAVEGA_START
  const times = { initialDelaySeconds: 10, periodSeconds: 10, timeoutSeconds: 10 }
  const readinessProbe = { exec: { command: ['bash', '-c', PRAVEGA_READY] }, ...times }
  const zookeeper = {
    // Java remembers for 10 s that a name is unknown, which here only delays the first election.
    ...container(options, script, settings, '-Dsun.net.inetaddr.negative.ttl=1'),
    ...(isEphemeral && { readinessProbe }),
    volumeMounts: [
      { name: 'data', mountPath: '/data' },
      { name: 'conf', mountPath: '/conf' },
    ],
  }
  const template = {
    metadata: { labels: { ...labels, kind: 'ZookeeperMember' } },
    spec: {
      containers: [zookeeper],
      volumes: [
        { name: 'conf', configMap: { name: `${name}-configmap` } },
        ...(isEphemeral ? [{ name: 'data', emptyDir: {} }] : []),
      ],
    },
  }
  const { client, quorum, election, metrics, admin } = PORTS
  const all = { client, quorum, 'leader-election': election, metrics, 'admin-server': admin }
  const variables = {
    CLUSTER_NAME: name,
    CLIENT_HOST: `${name}-client`,
    DOMAIN: `${name}-headless.${namespace}.svc.cluster.local`,
  }
  const data = {
    servers: servers.join(''),
    'env.sh': linesOf(variables),
    'zoo.cfg': linesOf({ ...settings, ...options.config }),
  }
  const claims = isEphemeral ? [] : [claim(options, 'data', { ...labels, uid })]
  const items = [
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: named('configmap'), data },
    service(named('client'), { selector, ports: servicePorts({ client }) }),
    service(named('admin-server'), { selector, ports: servicePorts({ 'admin-server': admin }) }),
    service(named('headless'), { selector, ports: servicePorts(all), clusterIP: 'None' }),
    budget(metadata, selector),
    statefulSet(ensemble, metadata, 'OrderedReady', template, claims),
  ]
  await apply({ apiVersion: 'v1', kind: 'List', items })
}

function linesOf(values: object): string {
  return Object.entries(values)
    .map(pair => pair.join('='))
    .join('\n')
}

/** Returns its uid. It has the finalizer that `reclaimPolicy: Delete` gives it. */
async function createZookeeperCluster({
  options,
  namespace,
  pods,
}: ApacheEnsemble): Promise<string> {
  const { group, version, kind } = PRAVEGA
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  }
  const definition = {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: PRAVEGA_KIND },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, plural: 'zookeeperclusters', shortNames: ['zk'] },
      versions: [{ name: version, served: true, storage: true, schema }],
    },
  }
  // Scenarios run side by side, and only the server can create or update in one step.
  await written(JSON.stringify(definition), 'apply', '--server-side')
  await kubectl('wait', '--for=condition=Established', `crd/${PRAVEGA_KIND}`)
  await apply({
    apiVersion: `${group}/${version}`,
    kind,
    metadata: { name: options.name, namespace, finalizers: ['cleanUpZookeeperPVC'] },
    spec: { replicas: pods.length, persistence: { reclaimPolicy: 'Delete' } },
  })
  type Created = { readonly metadata: { readonly uid: string } }
  return (await read<Created>('-n', namespace, PRAVEGA_KIND, options.name)).metadata.uid
}

/** Both layouts call a server ready once it listens, with or without a quorum. */
function container(
  options: ApacheOptions,
  script: string,
  settings: object,
  flags: string,
): object {
  const { version, firstId = 1, superPassword, config } = options
  const digest = createHash('sha1').update(`super:${superPassword}`).digest('base64')
  const all = [
    flags,
    ...(options.flags === undefined ? [] : [options.flags]),
    superPassword === undefined
      ? ''
      : `-Dzookeeper.DigestAuthenticationProvider.superDigest=super:${digest}`,
  ]
  const env = {
    JVMFLAGS: all.join(' '),
    FIRST_ID: String(firstId),
    SETTINGS: linesOf({ ...settings, ...config }),
    ...(options.layout === 'bitnami' && {
      ZOO_SERVERS: '.Values.zooServers | default .Values.ownServers',
    }),
  }
  return {
    name: 'zookeeper',
    image: apacheImage(version),
    imagePullPolicy: 'IfNotPresent',
    command: ['bash', '-ec', script],
    env: Object.entries(env).map(([name, value]) => ({ name, value })),
    ports: [{ name: 'client', containerPort: PORTS.client }],
    readinessProbe: { tcpSocket: { port: PORTS.client }, periodSeconds: 2 },
  }
}

function statefulSet(
  { options, pods }: ApacheEnsemble,
  metadata: object,
  podManagementPolicy: string,
  template: object,
  volumeClaimTemplates: readonly object[],
): object {
  const spec = {
    serviceName: `${options.name}-headless`,
    replicas: pods.length,
    selector: { matchLabels: selectorOf(options) },
    podManagementPolicy,
    ...(options.layout === 'bitnami' && { updateStrategy: '.Values.updateStrategy' }),
    template,
    volumeClaimTemplates,
  }
  return { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata, spec }
}

function claim({ storageClassName }: ApacheOptions, name: string, labels: Labels): object {
  const resources = { requests: { storage: '1Gi' } }
  return {
    metadata: { name, labels },
    spec: { accessModes: ['ReadWriteOnce'], resources, storageClassName },
  }
}

function service(metadata: object, spec: object): object {
  return { apiVersion: 'v1', kind: 'Service', metadata, spec }
}

function servicePorts(ports: Readonly<Record<string, number>>): readonly object[] {
  return Object.entries(ports).map(([name, port]) => ({
    name: `tcp-${name}`,
    port,
    targetPort: name === 'client' ? name : port,
  }))
}

function budget(metadata: object, matchLabels: Labels): object {
  const spec = { maxUnavailable: 1, selector: { matchLabels } }
  return { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', metadata, spec }
}

export const NON_ASCII_PATH = '/größe-服务'

/** Apache runs on Java 17 without a locale here, so it hashes this znode differently than we do. */
export async function createNonAsciiZnode({ namespace, pods }: ApacheEnsemble): Promise<void> {
  const address = await kubectl(
    '-n',
    namespace,
    'get',
    'pod',
    pods[0]!,
    '-o=jsonpath={.status.podIP}',
  )
  await using zk = await connect(`${address}:2181`)
  await zk.create(NON_ASCII_PATH, 'value')
}
