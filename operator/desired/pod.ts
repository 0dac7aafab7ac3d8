/** Builds the pod of a member. The member may be a voter or an observer. */
import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import { KINDS } from '../api/kinds.ts'
import { MEMBER_CONTAINER_NAME } from '../api/limits.ts'
import type { Labels, ManifestPart } from '../api/manifest.ts'
import { POD_SECURITY } from '../api/pod-fields.ts'
import { DEFAULT_SIZE } from '../api/storage-fields.ts'
import type { Placement, Probe, ZkClusterSpec } from '../api/types.ts'
import { affinityOf } from './affinity.ts'
import { authMounts, authVolumes } from './auth.ts'
import { dashboardMounts, dashboardVolumes } from './dashboard.ts'
import { containerEnvironment } from './environment.ts'
import { kerberosAnnotations, kerberosMounts, kerberosVolumes } from './kerberos.ts'
import { Annotation, givenLabels, ZONE_LABEL } from './labels.ts'
import { type ClaimVolume, names, type PortName, volumeName } from './names.ts'
import type { DesiredInput } from './settings.ts'
import { hasAdminTls, tlsMountPath, tlsSecretsOf } from './tls.ts'
import { PodPath } from './zoo-cfg.ts'

/** The input for building a pod, including what differs between voters and observer pools. */
export interface PodInput {
  readonly input: DesiredInput
  /** The name of the pod's StatefulSet. */
  readonly set: string
  readonly selector: Labels
  readonly labels: Labels
  readonly configName: string
  readonly firstId: number
  readonly isVoter: boolean
  /**
   * True if the member stays an observer without being listed in the ensemble's configuration
   * (`membership: Pinned`).
   */
  readonly isPinned: boolean
  readonly resources: ManifestPart
  readonly placement: Placement
  /** Names of volumes that come from claims. */
  readonly claimed: readonly string[]
}

export function podTemplate(pod: PodInput): ManifestPart {
  const { meta, spec } = pod.input.cluster
  const { memberTls, restartAsked } = pod.input.facts
  const clientTls = spec.tls?.clients
  return {
    metadata: {
      labels: { ...podLabels(spec), ...spec.pod.memberLabels, ...pod.labels, ...pod.selector },
      annotations: {
        ...spec.pod.annotations,
        [Annotation.credentials]: pod.input.facts.credentialsUid,
        ...kerberosAnnotations(pod.input.facts.kerberos),
        ...omitUndefined({
          [Annotation.auth]: pod.input.facts.auth,
          [Annotation.memberTls]: memberTls?.stage,
          [Annotation.adminTls]: hasAdminTls(spec, memberTls) ? 'true' : undefined,
          [Annotation.clientTls]: clientTls?.clientAuth,
          [Annotation.plaintext]: clientTls?.plaintext === false ? 'false' : undefined,
          [Annotation.restartAsked]: restartAsked,
          // Copy this annotation, which `kubectl rollout restart` sets, into our template.
          // Otherwise a recreated StatefulSet would lack it, and its pods would look outdated.
          [Annotation.restartedAt]: pod.input.facts.restartedAt.get(pod.set),
        }),
      },
    },
    spec: {
      serviceAccountName: spec.pod.serviceAccountName ?? names.voters(meta.name),
      automountServiceAccountToken: spec.pod.automountServiceAccountToken ?? false,
      enableServiceLinks: false,
      terminationGracePeriodSeconds: spec.pod.terminationGracePeriodSeconds,
      securityContext: securityContext(pod.input),
      ...omitUndefined({ imagePullSecrets: spec.imagePullSecrets }),
      ...scheduling(pod),
      ...omitUndefined({ initContainers: spec.pod.initContainers }),
      containers: [container(pod), ...(spec.pod.sidecars ?? [])],
      volumes: volumes(pod),
    },
  }
}

/** The user's labels for every pod: members, the archiver and the restore. */
export function podLabels(spec: ZkClusterSpec): Labels {
  return { ...givenLabels(spec), ...spec.pod.labels }
}

const USERS: readonly string[] = ['runAsUser', 'runAsGroup', 'fsGroup']

/**
 * Returns the pod's security context. Setting a field to null in the spec removes the default for
 * that field. The default user and group ids are left out if Kubernetes assigns ids itself, as on
 * OpenShift.
 */
export function securityContext({ cluster, settings }: DesiredInput): ManifestPart {
  const defaults: ManifestPart = POD_SECURITY
  const all: ManifestPart = { ...defaults, ...cluster.spec.pod.securityContext }
  const isGiven = (key: string): boolean =>
    settings.givesUsers === true && USERS.includes(key) && all[key] === defaults[key]
  return Object.fromEntries(
    Object.entries(all).filter(([key, value]) => value !== null && !isGiven(key)),
  )
}

export const CONTAINER_SECURITY: ManifestPart = {
  allowPrivilegeEscalation: false,
  readOnlyRootFilesystem: true,
  capabilities: { drop: ['ALL'] },
}

function container(pod: PodInput): ManifestPart {
  const { spec } = pod.input.cluster
  return {
    name: MEMBER_CONTAINER_NAME,
    image: pod.input.facts.heldImage ?? wantedImage(pod.input),
    imagePullPolicy: spec.imagePullPolicy,
    args: ['--pod'],
    env: containerEnvironment(pod),
    ...omitUndefined({ envFrom: spec.pod.envFrom }),
    ports: memberPortNames(spec).map(name => ({
      name,
      containerPort: PORTS[name],
      protocol: 'TCP',
    })),
    resources: pod.resources,
    startupProbe: probe('/live', spec.probes.startup),
    livenessProbe: probe('/live', spec.probes.liveness),
    readinessProbe: probe('/ready', spec.probes.readiness),
    terminationMessagePolicy: 'FallbackToLogsOnError',
    securityContext: CONTAINER_SECURITY,
    volumeMounts: [
      { name: 'data', mountPath: PodPath.data },
      ...(spec.storage.log === undefined
        ? []
        : [{ name: volumeName(spec, 'log'), mountPath: PodPath.log }]),
      { name: 'config', mountPath: PodPath.config, readOnly: true },
      { name: 'ensemble', mountPath: PodPath.ensemble, readOnly: true },
      ...tlsSecretsOf(pod.input).map(({ volume }) => ({
        name: volume,
        mountPath: tlsMountPath(volume),
        readOnly: true,
      })),
      ...kerberosMounts(pod.input.facts.kerberos),
      ...authMounts(pod.input),
      ...dashboardMounts(spec),
      ...(spec.pod.volumeMounts ?? []),
    ],
  }
}

/** The names of the ports that members listen on, in the order in which manifests list them. */
export function memberPortNames(spec: ZkClusterSpec): readonly PortName[] {
  return [
    'client',
    ...(spec.tls?.clients === undefined ? [] : (['secure'] as const)),
    'quorum',
    'election',
    'admin',
    ...(spec.metrics ? (['metrics'] as const) : []),
    ...(spec.dashboard === undefined ? [] : (['dashboard'] as const)),
  ]
}

/** The image that the spec asks for. */
export function wantedImage({
  cluster,
  settings,
}: Pick<DesiredInput, 'cluster' | 'settings'>): string {
  return cluster.spec.image ?? settings.image
}

function probe(path: string, times: Probe): ManifestPart {
  return { httpGet: { path, port: 'admin' }, ...times }
}

function volumes(pod: PodInput): readonly ManifestPart[] {
  const { spec, meta } = pod.input.cluster
  const needed: readonly ClaimVolume[] = spec.storage.log === undefined ? ['data'] : ['data', 'log']
  return [
    ...needed
      .filter(name => !pod.claimed.includes(name))
      .map(name => ({ name: volumeName(spec, name), emptyDir: {} })),
    { name: 'config', configMap: { name: pod.configName } },
    { name: 'ensemble', configMap: { name: names.ensemble(meta.name) } },
    ...tlsSecretsOf(pod.input).map(({ volume, name }) => ({
      name: volume,
      secret: { secretName: name },
    })),
    ...kerberosVolumes(pod.input.facts.kerberos),
    ...authVolumes(pod.input),
    ...dashboardVolumes(spec),
    ...(spec.pod.volumes ?? []),
  ]
}

/**
 * Spreads the members of a group over nodes and zones. Pods outside the group aren't taken into
 * account.
 */
function scheduling({ input, set, placement, selector }: PodInput): ManifestPart {
  const isPostponed = input.facts.postponedSeparations?.has(set) === true
  return omitUndefined({
    nodeSelector: placement.nodeSelector,
    tolerations: placement.tolerations,
    priorityClassName: placement.priorityClassName,
    affinity: isPostponed ? placement.affinity : affinityOf(placement, selector),
    topologySpreadConstraints:
      placement.topologySpreadConstraints ?? zoneSpread(placement, selector),
  })
}

function zoneSpread(
  { separateZones }: Placement,
  selector: Labels,
): readonly ManifestPart[] | undefined {
  if (!separateZones) return undefined
  return [
    {
      maxSkew: 1,
      topologyKey: ZONE_LABEL,
      whenUnsatisfiable: 'ScheduleAnyway',
      labelSelector: { matchLabels: selector },
    },
  ]
}

/** The template of a volume claim. */
export function claimTemplate(
  spec: ZkClusterSpec,
  volume: ClaimedVolume,
  selector: Labels,
): ManifestPart {
  const labels = { ...volume.givenLabels, ...selector }
  const name = volumeName(spec, volume.name)
  const metadata = omitUndefined({ name, labels, annotations: volume.annotations })
  return { ...KINDS.claim, metadata, spec: claimSpec(volume) }
}

export function claimSpec({ size, storageClassName }: ClaimedVolume): ManifestPart {
  return {
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: size } },
    ...omitUndefined({ storageClassName }),
  }
}

export interface ClaimedVolume {
  readonly name: ClaimVolume
  readonly size: string
  readonly storageClassName?: string | undefined
  readonly annotations?: Labels | undefined
  readonly givenLabels?: Labels | undefined
  readonly restoreFrom?: string
}

/** Returns the pod's volumes that are backed by PersistentVolumeClaims. */
export function claimedVolumes(spec: ZkClusterSpec): readonly ClaimedVolume[] {
  const { ephemeral, data, log } = spec.storage
  if (ephemeral) return []
  const labels = givenLabels(spec)
  const common = {
    size: DEFAULT_SIZE,
    annotations: claimAnnotations(spec),
    givenLabels: Object.keys(labels).length === 0 ? undefined : labels,
  }
  return [
    { name: 'data' as const, ...common, ...data },
    ...(log === undefined ? [] : [{ name: 'log' as const, ...common, ...log }]),
  ]
}

/**
 * Returns the annotations for the PersistentVolumeClaims, or undefined if the spec has none. An
 * extra annotation lists their keys, so that the operator can remove them later.
 */
function claimAnnotations({ storage }: ZkClusterSpec): Labels | undefined {
  const keys = Object.keys(storage.annotations ?? {}).sort()
  if (keys.length === 0) return undefined
  return { ...storage.annotations, [Annotation.givenKeys]: keys.join(',') }
}
