/**
 * Builds the archiver for `spec.backup`, and the Job for `spec.restore`. Only their pods get access
 * to the backup store.
 */

import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { DEFAULT_TIMES, PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import { dataDirOn } from '../../node/config/adopted-disk.ts'
import type { KerberosSetup } from '../api/kerberos-setup.ts'
import { KINDS } from '../api/kinds.ts'
import { contentHash, type Labels, type Manifest, type ManifestPart } from '../api/manifest.ts'
import { parseQuantity } from '../api/quantity.ts'
import { objectAt } from '../api/read.ts'
import type { Backup, BackupDestination, Restore } from '../api/types.ts'
import { LOGINS_FLAG, LoginsKey, loginsMount, passwordConfig } from './auth.ts'
import { maxBufferFlag } from './environment.ts'
import {
  kerberosAnnotations,
  kerberosConfig,
  kerberosFlags,
  kerberosMounts,
  kerberosVariables,
  kerberosVolumes,
} from './kerberos.ts'
import { Annotation, backupSelector, clusterSelector } from './labels.ts'
import { ownedManifest } from './manifest.ts'
import { names, podName, voterId } from './names.ts'
import { CONTAINER_SECURITY, podLabels, securityContext, wantedImage } from './pod.ts'
import type { DesiredInput } from './settings.ts'
import { accessTo, type Mount } from './store-access.ts'
import { clientPorts, TlsVolume, tlsMountPath, tlsStoreSettings } from './tls.ts'
import { PodPath } from './zoo-cfg.ts'

/**
 * The key in the operator's Secret that holds the archiver's token. The operator sends this token
 * when it asks the archiver for a full copy of the tree. The token is separate from the password
 * with which the operator logs in to members.
 */
export const ARCHIVER_TOKEN_KEY = 'server-jvmflags'

export const RESTORE_CONTAINER = 'restore'
/** The Job of a restore has this container instead if it only looks for backups. */
export const CHECK_CONTAINER = 'check'
/** On that Job: the backup that it has found, as JSON. */
export const FOUND_ANNOTATION = 'zkcluster.dev/found-backup'

/**
 * The environment variable that tells the archiver which cluster owns the archive. The value omits
 * the ZkCluster's uid. So a ZkCluster that is recreated from the same manifest still owns its
 * archive, even in a rebuilt Kubernetes cluster. We use a variable because an older image would
 * reject an unknown command-line option.
 */
function ownerVariable({ cluster: { meta } }: DesiredInput): ManifestPart {
  return { name: 'ZK_ARCHIVE_OWNER', value: `${meta.namespace}/${meta.name}` }
}

/** Builds a pod that runs `zk`, with the same image, user and choice of nodes as the members. */
function podSpec(
  input: DesiredInput,
  place: BackupDestination,
  mounts: readonly Mount[],
  container: ManifestPart,
  more: ManifestPart,
): ManifestPart {
  const { meta, spec } = input.cluster
  const { nodeSelector, tolerations, affinity } = spec.placement
  const nodeAffinity = affinity?.['nodeAffinity']
  return {
    serviceAccountName: place.serviceAccountName ?? names.backup(meta.name),
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: securityContext(input),
    ...omitUndefined({
      imagePullSecrets: spec.imagePullSecrets,
      nodeSelector,
      tolerations,
    }),
    ...(nodeAffinity === undefined ? {} : { affinity: { nodeAffinity } }),
    containers: [
      {
        image: input.facts.heldImage ?? wantedImage(input),
        imagePullPolicy: spec.imagePullPolicy,
        command: ['node', '/app/bin/zk'],
        resources: spec.resources,
        terminationMessagePolicy: 'FallbackToLogsOnError',
        securityContext: CONTAINER_SECURITY,
        volumeMounts: mounts.map(({ name, mountPath, subPath }) =>
          omitUndefined({ name, mountPath, subPath }),
        ),
        ...container,
      },
    ],
    volumes: mounts.map(({ name, source }) => ({ name, ...source })),
    ...more,
  }
}

function priorityClass(name: string | undefined): ManifestPart {
  return name === undefined || name === '' ? {} : { priorityClassName: name }
}

/** The ServiceAccount that the operator creates, unless the user has named their own. */
function accounts(input: DesiredInput, place: BackupDestination): readonly Manifest[] {
  if (place.serviceAccountName !== undefined) return []
  const name = names.backup(input.cluster.meta.name)
  const extra = { annotations: place.serviceAccountAnnotations }
  return [ownedManifest(input, KINDS.account, name, { automountServiceAccountToken: false }, extra)]
}

/**
 * Makes a pod's template depend on its ServiceAccount's annotations. The clouds' webhooks read them
 * only when a pod is created, so a corrected role needs a new pod.
 */
function identityAnnotations({ serviceAccountAnnotations: given }: BackupDestination): Labels {
  return given === undefined ? {} : { [IDENTITY_ANNOTATION]: contentHash(given) }
}

const IDENTITY_ANNOTATION = 'zkcluster.dev/identity'

/**
 * These short tolerations make Kubernetes move the archiver off a failed node quickly. By default
 * it would wait 300 s, during which nothing would be archived.
 */
const SOON_ELSEWHERE: readonly ManifestPart[] = ['not-ready', 'unreachable'].map(taint => ({
  key: `node.kubernetes.io/${taint}`,
  operator: 'Exists',
  effect: 'NoExecute',
  tolerationSeconds: 15,
}))

/**
 * A Service's Endpoints leave out a pod that has none of the Service's named ports, and kube-dns
 * then has no record of the pod. So the archiver declares the port that no program looks up through
 * the headless Service. Nothing listens on it.
 */
const PORT_FOR_DNS = { name: 'election', containerPort: PORTS.election, protocol: 'TCP' } as const

/**
 * Returns the archiver's zoo.cfg. The archiver connects to the leader like a member. So when TLS or
 * SASL between members changes in stages, this file must change with each stage too.
 */
function archiverCfg(
  { cluster: { spec }, facts: { auth = 'clients' } }: DesiredInput,
  hasTls: boolean,
  kerberos: KerberosSetup | undefined,
): string {
  const times = Object.entries(DEFAULT_TIMES).map(([key, value]) => [
    key,
    spec.config[key] ?? value,
  ])
  const tls = hasTls
    ? { sslQuorum: true, ...tlsStoreSettings('ssl.quorum.', TlsVolume.members, true) }
    : {}
  const fixed = {
    dataDir: PodPath.data,
    standaloneEnabled: false,
    reconfigEnabled: true,
    dynamicConfigFile: `${PodPath.ensemble}/members`,
  }
  const sasl = auth === 'clients' ? kerberosConfig(kerberos) : passwordConfig(auth, hasTls)
  return [...times, ...Object.entries({ ...fixed, ...tls, ...sasl })]
    .map(line => `${line.join('=')}\n`)
    .join('')
}

function kerberosMountsOf(setup: KerberosSetup | undefined): readonly Mount[] {
  const mounts = kerberosMounts(setup)
  return kerberosVolumes(setup).map(({ name, ...source }) => ({
    name: String(name),
    mountPath: String(mounts.find(each => each['name'] === name)?.['mountPath']),
    source,
  }))
}

/**
 * The archiver's default resources. It needs as much memory as a voter, because it holds a copy of
 * the tree. It serves no clients, so it requests less CPU. With a voter's CPU request, it wouldn't
 * fit next to the voters on three small nodes.
 */
function archiverResources({ resources }: Backup, ofVoters: ManifestPart): ManifestPart {
  if (resources !== undefined) return resources
  const requests = objectAt(ofVoters, 'requests')
  const cpu = requests['cpu'] ?? objectAt(ofVoters, 'limits')['cpu']
  const cores = typeof cpu === 'string' ? parseQuantity(cpu) : Number(cpu ?? 0)
  return (cores ?? 0) > 0.1 ? { ...ofVoters, requests: { ...requests, cpu: '100m' } } : ofVoters
}

/**
 * The archiver's objects, in the order in which they are applied. There are none without
 * spec.backup.
 */
export function archiverObjects(input: DesiredInput): readonly Manifest[] {
  const { meta, spec } = input.cluster
  const { backup } = spec
  if (backup === undefined) return []
  const name = names.archiver(meta.name)
  const { memberTls, credentialsUid, auth = 'clients' } = input.facts
  const tls = memberTls?.stage === 'accepted' ? undefined : memberTls
  const kerberos = input.facts.kerberos?.members && input.facts.kerberos
  const data = { 'zoo.cfg': archiverCfg(input, tls !== undefined, kerberos) }
  const { location, labels, env, mounts } = accessTo(backup.destination)
  const own: readonly Mount[] = [
    { name: 'config', mountPath: PodPath.config, source: { configMap: { name } } },
    {
      name: 'ensemble',
      mountPath: PodPath.ensemble,
      source: { configMap: { name: names.ensemble(meta.name) } },
    },
    ...(tls === undefined ? [] : [tls]).map(({ secretName }) => ({
      name: TlsVolume.members,
      mountPath: tlsMountPath(TlsVolume.members),
      source: { secret: { secretName } },
    })),
    ...kerberosMountsOf(kerberos),
    ...(auth === 'clients' ? [] : [loginsMount(input, LoginsKey.archiver)]),
  ]
  const token = { secretKeyRef: { name: names.secret(meta.name), key: ARCHIVER_TOKEN_KEY } }
  // The archiver connects to the plaintext client port. If clients must use TLS, that port stays
  // open for the super user, but only the headless Service exposes it. So use the headless Service
  // in that case.
  const service = clientPorts(spec).includes('client') ? names.client : names.headless
  const sizeFlag = maxBufferFlag(spec).trim()
  const container = {
    name: 'archiver',
    args: [
      'archive',
      `--schedule=${backup.schedule}`,
      `--retention=${backup.retention}`,
      `--interval=${backup.intervalSeconds}s`,
      `--listen=0.0.0.0:${PORTS.admin}`,
      ...(backup.takeOver === undefined ? [] : [`--take-over=${backup.takeOver}`]),
      location,
      `${PodPath.config}/zoo.cfg`,
    ],
    // ZK_ARCHIVE lets users run `zk blame` and `zk undo` in this pod with `kubectl exec`.
    env: [
      ...env,
      ...kerberosVariables(kerberos),
      ...(kerberos ? [{ name: 'SERVER_JVMFLAGS', value: kerberosFlags(kerberos).trim() }] : []),
      ...(auth === 'clients' ? [] : [{ name: 'SERVER_JVMFLAGS', value: LOGINS_FLAG }]),
      ...(sizeFlag === '' ? [] : [{ name: 'CLIENT_JVMFLAGS', value: sizeFlag }]),
      { name: 'ZK_ARCHIVE', value: location },
      ownerVariable(input),
      { name: 'ZK_ARCHIVE_TOKEN', valueFrom: token },
      { name: 'ZK_SERVER', value: `${service(meta.name)}:${PORTS.client}` },
    ],
    ports: [
      { name: 'archiver', containerPort: PORTS.admin, protocol: 'TCP' },
      ...(tls === undefined ? [] : [PORT_FOR_DNS]),
    ],
    resources: archiverResources(backup, spec.resources),
    livenessProbe: {
      httpGet: { path: '/status', port: 'archiver' },
      timeoutSeconds: 10,
      failureThreshold: 12,
    },
  }
  const selector = backupSelector(meta.name, 'archiver')
  // With TLS, the leader checks the archiver's certificate against the archiver's DNS name. A pod
  // gets such a name only if the headless Service selects it. That Service selects pods by the
  // cluster's label, so the archiver's pod needs this label too.
  const [named, asMember]: readonly [ManifestPart, Labels] =
    tls === undefined
      ? [{}, {}]
      : [{ hostname: name, subdomain: names.headless(meta.name) }, clusterSelector(meta.name)]
  const priority = priorityClass(backup.priorityClassName ?? spec.placement.priorityClassName)
  const tolerations = [...(spec.placement.tolerations ?? []), ...SOON_ELSEWHERE]
  const template = {
    metadata: {
      labels: { ...podLabels(spec), ...labels, ...asMember, ...selector },
      annotations: {
        ...spec.pod.annotations,
        ...kerberosAnnotations(kerberos),
        ...identityAnnotations(backup.destination),
        [Annotation.credentials]: credentialsUid,
        [Annotation.applied]: contentHash(data),
      },
    },
    spec: podSpec(input, backup.destination, [...own, ...mounts], container, {
      ...named,
      ...priority,
      tolerations,
    }),
  }
  const replicas =
    input.facts.isStopped === true || input.facts.isArchiverDisplaced === true ? 0 : 1
  // Stop the old pod before starting the new one (Recreate), because the archive's claim may be
  // mountable by only one pod at a time.
  const body = { replicas, strategy: { type: 'Recreate' }, revisionHistoryLimit: 0 }
  return [
    ...accounts(input, backup.destination),
    ownedManifest(input, KINDS.configMap, name, { data }),
    ownedManifest(input, KINDS.deployment, name, {
      spec: { ...body, selector: { matchLabels: selector }, template },
    }),
  ]
}

/**
 * Whether the restore asks for a specific point in time, timeline or snapshot, rather than the
 * newest data.
 */
export function hasFixedRestoreTarget({ at, before, timeline, snapshot }: Restore): boolean {
  return [at, before, timeline, snapshot].some(each => each !== undefined)
}

export interface DesiredRestore {
  readonly accounts: readonly Manifest[]
  readonly job: Manifest
}

/**
 * The objects of a restore, whose Job writes the restored data to the first voter's data PVC.
 * Undefined without spec.restore.
 */
export function restoreObjects(input: DesiredInput): DesiredRestore | undefined {
  const { meta, spec } = input.cluster
  const { restore, backup } = spec
  const source = restore?.source ?? backup?.destination
  if (restore === undefined || source === undefined) return undefined
  const { at, before, timeline, snapshot } = restore
  // Allow an empty archive if the cluster restores the newest data from its own backup destination.
  // Otherwise such a cluster could never be created for the first time, because it has no backups
  // yet.
  const mayBeEmpty = !hasFixedRestoreTarget(restore) && restore.source === undefined
  const args = [
    'restore',
    ...Object.entries(omitUndefined({ at, before, timeline, snapshot })).map(
      each => `--${each.join('=')}`,
    ),
    ...(mayBeEmpty ? ['--or-empty'] : []),
    ...(restore.acceptDamage === true ? ['--accept-damage'] : []),
    '--if-missing',
    `--myid=${voterId(input.cluster, 0)}`,
    '--report=/dev/termination-log',
    accessTo(source).location,
    dataDirOn(PodPath.data, spec.adoptFrom),
  ]
  const claimName = names.claim('data', podName(names.voters(meta.name), 0))
  const data = {
    name: 'data',
    mountPath: PodPath.data,
    source: { persistentVolumeClaim: { claimName } },
  }
  return jobObjects(input, source, [data], { name: RESTORE_CONTAINER, args })
}

/**
 * The objects that look for earlier backups of a new ensemble (plan/recovery/archive-check.ts).
 * Undefined if the spec has no backups, or takes its data from somewhere.
 */
export function archiveCheckObjects(input: DesiredInput): DesiredRestore | undefined {
  const { backup, restore, adoptFrom, migrateFrom, storage, resources } = input.cluster.spec
  const hasSource = (restore ?? adoptFrom ?? migrateFrom ?? storage.data.restoreFrom) !== undefined
  // Ephemeral storage can't be restored, so there would be no remedy.
  if (backup === undefined || hasSource || storage.ephemeral) return undefined
  return jobObjects(input, backup.destination, [], {
    name: CHECK_CONTAINER,
    args: ['backups', '--report=/dev/termination-log', accessTo(backup.destination).location],
    resources: archiverResources(backup, resources),
  })
}

function jobObjects(
  input: DesiredInput,
  place: BackupDestination,
  own: readonly Mount[],
  container: ManifestPart,
): DesiredRestore {
  const { meta, spec } = input.cluster
  const { labels, env, mounts } = accessTo(place)
  const annotations = { ...spec.pod.annotations, ...identityAnnotations(place) }
  const template = {
    metadata: {
      labels: { ...podLabels(spec), ...labels, ...backupSelector(meta.name, 'restore') },
      ...(Object.keys(annotations).length === 0 ? {} : { annotations }),
    },
    spec: podSpec(
      input,
      place,
      [...own, ...mounts],
      { ...container, env: [...env, ownerVariable(input)] },
      { restartPolicy: 'OnFailure', ...priorityClass(spec.placement.priorityClassName) },
    ),
  }
  // Retry without limit, because a store may be unavailable for any length of time.
  const body = { spec: { backoffLimit: 2 ** 31 - 1, template } }
  return {
    accounts: accounts(input, place),
    job: ownedManifest(input, KINDS.job, names.restore(meta.name), body),
  }
}
