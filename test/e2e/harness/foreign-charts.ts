/**
 * StatefulSets that use an image as the charts of Bitnami and Pinot do: the same entry points,
 * variables, users, volumes and probes.
 */
export interface Release {
  readonly chart: 'bitnami' | 'pinot'
  readonly name: string
  readonly server: 'apache' | 'zkcluster'
  readonly replicas: number
}

interface Workload {
  readonly target: string
  readonly start: string
  readonly probe: string
  readonly env: Readonly<Record<string, string>>
  /** Mount paths by the names of claims. */
  readonly claims: Readonly<Record<string, string>>
  /** Folders that are new with each pod. */
  readonly scratch: readonly string[]
  readonly podSecurity?: object
  readonly security?: object
}

const ID = '$(($(hostname -s | sed s/.*-//) + 1))'

function bitnami(hosts: readonly string[]): Workload {
  return {
    target: 'as-bitnami',
    start: `ZOO_SERVER_ID=${ID} exec /entrypoint.sh /run.sh`,
    probe: 'ZOO_HC_TIMEOUT=2 /opt/bitnami/scripts/zookeeper/healthcheck.sh',
    env: {
      ZOO_SERVERS: hosts.map((host, i) => `${host}:2888:3888::${i + 1}`).join(' '),
      ZOO_DATA_LOG_DIR: '',
      ZOO_4LW_COMMANDS_WHITELIST: 'srvr, mntr, ruok',
      ZOO_ENABLE_AUTH: 'no',
      ALLOW_ANONYMOUS_LOGIN: 'yes',
    },
    claims: { data: '/bitnami/zookeeper' },
    scratch: ['/tmp', '/opt/bitnami/zookeeper/conf', '/opt/bitnami/zookeeper/logs'],
    podSecurity: { fsGroup: 1001 },
    security: {
      runAsUser: 1001,
      runAsGroup: 1001,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    },
  }
}

function pinot(hosts: readonly string[]): Workload {
  return {
    target: 'as-official',
    start: `ZOO_MY_ID=${ID} exec /docker-entrypoint.sh zkServer.sh start-foreground`,
    probe: 'echo ruok | nc -w 5 localhost 2181 | grep imok',
    env: {
      ZOO_SERVERS: hosts.map((host, i) => `server.${i + 1}=${host}:2888:3888;2181`).join(' '),
      ZOO_INIT_LIMIT: '10',
      ZOO_SYNC_LIMIT: '5',
      ZOO_4LW_COMMANDS_WHITELIST: 'srvr,mntr,ruok,conf',
      ZOO_ADMINSERVER_ENABLED: 'false',
      JVMFLAGS: '-Xmx128m -Djute.maxbuffer=4000000',
    },
    claims: { data: '/data', datalog: '/datalog' },
    scratch: [],
  }
}

/** A List for the default namespace. Its objects and claims have the label `app=<name>`. */
export function objectsOf(release: Release): object {
  const { chart, name, replicas } = release
  const serviceName = `${name}-headless`
  const hosts = Array.from(
    { length: replicas },
    (_, i) => `${name}-${i}.${serviceName}.default.svc.cluster.local`,
  )
  const workload = { bitnami, pinot }[chart](hosts)
  const labels = { app: name }
  const service = (name: string, more: object): object => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name, labels },
    spec: { selector: labels, ports: [{ name: 'client', port: 2181 }], ...more },
  })
  const spec = {
    serviceName,
    replicas,
    podManagementPolicy: 'Parallel',
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: podOf(release, workload) },
    volumeClaimTemplates: Object.keys(workload.claims).map(name => ({
      metadata: { name },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } },
    })),
  }
  const items = [
    service(name, {}),
    service(serviceName, { clusterIP: 'None', publishNotReadyAddresses: true }),
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name, labels }, spec },
  ]
  return { apiVersion: 'v1', kind: 'List', items }
}

function podOf({ server }: Release, workload: Workload): object {
  const probe = {
    exec: { command: ['bash', '-ec', workload.probe] },
    timeoutSeconds: 5,
    failureThreshold: 6,
  }
  const zookeeper = {
    name: 'zookeeper',
    image: `localhost/${server}-${workload.target}:${server === 'apache' ? '3.9' : 'e2e'}`,
    command: ['bash', '-ec', workload.start],
    env: Object.entries(workload.env).map(([name, value]) => ({ name, value })),
    securityContext: workload.security,
    readinessProbe: { ...probe, initialDelaySeconds: 10 },
    livenessProbe: { ...probe, initialDelaySeconds: 30 },
    volumeMounts: [
      ...Object.entries(workload.claims).map(([name, mountPath]) => ({ name, mountPath })),
      ...workload.scratch.map((mountPath, i) => ({ name: 'scratch', mountPath, subPath: `${i}` })),
    ],
  }
  const volumes = [{ name: 'scratch', emptyDir: {} }]
  return { securityContext: workload.podSecurity, containers: [zookeeper], volumes }
}
