/**
 * Names of all objects of a cluster. They must never change, because the operator would lose track
 * of the object with the old name.
 */

import { type PORTS, VOTER_ID_OFFSET } from '../../lib/kubernetes/zk-cluster.ts'
import { POOL_FIRST_ID, POOL_IDS, POOLS_MAX } from '../api/limits.ts'
import type { ZkCluster } from '../api/objects.ts'
import type { DesiredInput } from './settings.ts'

export const FIELD_MANAGER = 'zkcluster-operator'

/**
 * The name of a second field manager for server-side apply. Before the operator stops setting
 * `replicas` for a pool of observers, it applies the current value under this name. Without an
 * owner, Kubernetes would reset the field to its default. This way, the field keeps its value until
 * another client writes it.
 */
export const KEEPING_MANAGER = 'zkcluster-operator-kept'

export const names: {
  readonly voters: (cluster: string) => string
  readonly pool: (pool: string) => string
  readonly headless: (cluster: string) => string
  readonly client: (cluster: string) => string
  readonly config: (cluster: string, hash: string) => string
  readonly ensemble: (cluster: string) => string
  readonly secret: (cluster: string) => string
  /** The Secret with the passwords of `spec.auth`. */
  readonly logins: (cluster: string) => string
  /** The Secret with the CA that the operator creates for TLS between members. */
  readonly managedCa: (cluster: string) => string
  /** The Secret with the members' certificate, which the operator's CA issues. */
  readonly managedTls: (cluster: string) => string
  /** The Secret with the CA that the operator creates for TLS with clients. */
  readonly clientCa: (cluster: string) => string
  /** The Secret with the certificate that the members present to clients, from that CA. */
  readonly clientTls: (cluster: string) => string
  readonly claim: (volume: VolumeName, pod: string) => string
  /** The ConfigMap that tells clients where the ensemble is. */
  readonly discovery: (cluster: string) => string
  readonly dashboard: (cluster: string) => string
  /** The Service of one member, for clients outside Kubernetes. */
  readonly member: (pod: string) => string
  /**
   * The ServiceAccount of the archiver and of the restore Job. Identities at cloud providers are
   * bound to this name.
   */
  readonly backup: (cluster: string) => string
  readonly archiver: (cluster: string) => string
  readonly restore: (cluster: string) => string
} = {
  voters: cluster => cluster,
  pool: pool => `${pool}-observers`,
  headless: cluster => `${cluster}-headless`,
  client: cluster => cluster,
  config: (cluster, hash) => `${cluster}-config-${hash}`,
  ensemble: cluster => `${cluster}-ensemble`,
  secret: cluster => `${cluster}-operator`,
  logins: cluster => `${cluster}-logins`,
  managedCa: cluster => `${cluster}-managed-ca`,
  managedTls: cluster => `${cluster}-managed-tls`,
  clientCa: cluster => `${cluster}-managed-client-ca`,
  clientTls: cluster => `${cluster}-managed-client-tls`,
  claim: (volume, pod) => `${volume}-${pod}`,
  discovery: cluster => `${cluster}-discovery`,
  dashboard: cluster => `${cluster}-dashboard`,
  member: pod => `${pod}-external`,
  backup: cluster => `${cluster}-backup`,
  archiver: cluster => `${cluster}-archiver`,
  restore: cluster => `${cluster}-restore`,
}

export type ClaimVolume = 'data' | 'log'

/**
 * The name of a volume in a pod. It is also the prefix of the names of that volume's
 * PersistentVolumeClaims.
 */
type VolumeName = ClaimVolume | 'data-log' | 'datalog'

/**
 * Returns the name of a volume. PersistentVolumeClaims can't be renamed, so a cluster that adopts
 * the claims of a Helm chart keeps using that chart's volume name.
 */
export function volumeName(
  { adoptFrom }: Pick<ZkCluster['spec'], 'adoptFrom'>,
  volume: ClaimVolume,
): VolumeName {
  if (volume === 'log' && adoptFrom === 'Pinot') return 'datalog'
  return volume === 'log' && adoptFrom === 'Bitnami' ? 'data-log' : volume
}

export type PortName = keyof typeof PORTS

export function podName(set: string, ordinal: number): string {
  return `${set}-${ordinal}`
}

/** The ordinal of a pod or claim of this set, or undefined if the name belongs to another set. */
export function ordinalOf(set: string, name: string): number | undefined {
  if (!name.startsWith(`${set}-`)) return undefined
  const text = name.slice(set.length + 1)
  return /^(0|[1-9]\d{0,3})$/.test(text) ? Number(text) : undefined
}

export function voterId({ firstId }: Pick<ZkCluster, 'firstId'>, ordinal: number): number {
  return ordinal + (firstId ?? VOTER_ID_OFFSET)
}

/** Returns the pod name for the voter with this id. The pod need not exist. */
export function voterName(cluster: ZkCluster, id: number): string {
  return podName(names.voters(cluster.meta.name), id - voterId(cluster, 0))
}

/** Whether an id belongs to a pool of observers. */
export function isPoolId(id: number): boolean {
  return id >= POOL_FIRST_ID && id < POOL_FIRST_ID + POOLS_MAX * POOL_IDS
}

type Place = Pick<DesiredInput, 'cluster' | 'settings'>

/** The DNS name of the Service for clients inside Kubernetes. */
export function clientHost({ cluster: { meta }, settings }: Place): string {
  return `${names.client(meta.name)}.${meta.namespace}.svc.${settings.clusterDomain}`
}

/**
 * The DNS domain of the members' pods. A pod's DNS name stays the same when its IP address changes.
 */
export function memberDomain({ cluster: { meta }, settings }: Place): string {
  return `${names.headless(meta.name)}.${meta.namespace}.svc.${settings.clusterDomain}`
}
