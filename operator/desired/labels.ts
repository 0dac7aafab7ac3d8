/**
 * Labels and annotations. Their names must stay the same across versions, because the selector of a
 * StatefulSet cannot change, and claims keep the labels that they were created with.
 */
import type { Labels } from '../api/manifest.ts'
import type { ZkClusterSpec } from '../api/types.ts'
import { FIELD_MANAGER } from './names.ts'

export const Label = {
  cluster: 'zkcluster.dev/cluster',
  role: 'zkcluster.dev/role',
  pool: 'zkcluster.dev/pool',
  /** Client pods with this label pass the NetworkPolicy. Users put it on their own pods. */
  client: 'zkcluster.dev/client',
  /** Marks the pods that receive clients from the cluster's Service. */
  serves: 'zkcluster.dev/serves',
  /** Marks the pods of the archiver and of a restore. The value is the name of their cluster. */
  backupOf: 'zkcluster.dev/backup-of',
  /**
   * Marks the Secret of a ZkUser and the ConfigMap of a ZkNode. The value is `ZkUser` or `ZkNode`.
   */
  application: 'zkcluster.dev/made-for',
  managedBy: 'app.kubernetes.io/managed-by',
} as const

/** The standard label with a node's zone. */
export const ZONE_LABEL = 'topology.kubernetes.io/zone'

export const Annotation = {
  /** Marks a claim that holds data of the ensemble. The value is the uid of the ZkCluster. */
  initialized: 'zkcluster.dev/initialized',
  /** On a claim: the id of the member whose data it holds. */
  id: 'zkcluster.dev/id',
  /** On a claim: version of the configuration that removed its member. */
  leftAt: 'zkcluster.dev/left-at',
  /** On a claim that was restored from a snapshot: uid of the ZkCluster that asked for it. */
  restored: 'zkcluster.dev/restored',
  /** On a claim into which a backup is restored: the hash of `spec.restore`. */
  restoredFrom: 'zkcluster.dev/restored-from',
  /** On a claim: the size that the operator last requested, and when. */
  askedFor: 'zkcluster.dev/asked-for',
  /**
   * On a claim: records that its pod was restarted so that the file system could grow. The value
   * has the requested size and the uid of that pod.
   */
  restartedFor: 'zkcluster.dev/restarted-for',
  /**
   * Marks a claim whose voter is being moved to new claims. The value lists the target
   * StorageClasses, and the move continues as long as the spec names one of them.
   */
  movesTo: 'zkcluster.dev/moves-to',
  /** On a claim: the keys of its annotations that come from `storage.annotations`. */
  givenKeys: 'zkcluster.dev/given-annotations',
  /** On a claim, Secret or ConfigMap: the keys of its labels that come from `spec.labels`. */
  givenLabels: 'zkcluster.dev/given-labels',
  /** On every object that the operator applies: hash of the applied manifest. */
  applied: 'zkcluster.dev/applied',
  /** On kinds with a generation: the generation after the operator last applied the object. */
  generation: 'zkcluster.dev/generation',
  /**
   * A timestamp that the operator changes to prompt Kubernetes to act. On a StatefulSet, it causes
   * another attempt to create missing pods. On a pod, it makes the kubelet update mounted Secrets.
   */
  touchedAt: 'zkcluster.dev/nudged-at',
  /** On a pod: when a restart of the whole cluster was last requested. */
  restartAsked: 'zkcluster.dev/restarted-at',
  /** On a pod: uid of the Secret from which its member got the operator's password digest. */
  credentials: 'zkcluster.dev/credentials',
  /**
   * On a pod: how far its member has got in the switch to TLS between members. A pod without this
   * annotation uses plaintext.
   */
  memberTls: 'zkcluster.dev/member-tls',
  /**
   * On a pod: whether TLS clients need a certificate. A pod without this annotation has no TLS port
   * for clients.
   */
  clientTls: 'zkcluster.dev/client-tls',
  /** Set to `false` on a pod whose clients must use TLS. */
  plaintext: 'zkcluster.dev/client-plaintext',
  /** On a pod with Kerberos: its krb5.conf. */
  krb5Conf: 'zkcluster.dev/krb5-conf',
  /** On a pod with Kerberos: its JAAS file. */
  jaas: 'zkcluster.dev/jaas-conf',
  /**
   * On a pod: how far it has got in the switch to Kerberos between members, and the members'
   * principal.
   */
  memberKerberos: 'zkcluster.dev/member-kerberos',
  /** On a pod with `spec.auth`, its stage of switching to passwords. */
  auth: 'zkcluster.dev/auth',
  /** On the logins Secret: a hash of the last `spec.auth` whose passwords and ACLs took effect. */
  authApplied: 'zkcluster.dev/auth-applied',
  /** On the logins Secret: why the current `spec.auth` can't be applied. */
  authProblem: 'zkcluster.dev/auth-trouble',
  /** On the logins Secret: `true` if the operator may have restricted the ACL of the root znode. */
  rootClosed: 'zkcluster.dev/root-closed',
  /** On the Secret of a ZkUser or of a CA: the `rotatedAt` for which its content was generated. */
  rotatedAt: 'zkcluster.dev/rotated-at',
  /** On the Secrets of managed TLS: the DNS domain of the members that they were made for. */
  domain: 'zkcluster.dev/member-domain',
  /** On the members' Secret of managed TLS: when the operator last changed its content. */
  changedAt: 'zkcluster.dev/changed-at',
  /**
   * On an observer's pod, the local volumes that don't prevent the cluster autoscaler from removing
   * its node.
   */
  disposableVolumes: 'cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes',
  /** On a StatefulSet of observers: id of its first member. */
  firstId: 'zkcluster.dev/first-id',
  /**
   * On a ZkCluster: requests a restart. It is the annotation that `kubectl rollout restart` writes
   * on other kinds.
   */
  restartedAt: 'kubectl.kubernetes.io/restartedAt',
} as const

/** Kinds whose `metadata.generation` shows edits of the spec by other clients. */
export const COUNTED_KINDS: readonly string[] = [
  'StatefulSet',
  'PodDisruptionBudget',
  'NetworkPolicy',
]

export const Role = {
  voter: 'voter',
  observer: 'observer',
  archiver: 'archiver',
  restore: 'restore',
  extraService: 'extra-service',
} as const

/** Selects all pods of a cluster. */
export function clusterSelector(cluster: string): Labels {
  return { [Label.cluster]: cluster }
}

export function voterSelector(cluster: string): Labels {
  return { [Label.cluster]: cluster, [Label.role]: Role.voter }
}

export function poolSelector(cluster: string, pool: string): Labels {
  return { [Label.cluster]: cluster, [Label.role]: Role.observer, [Label.pool]: pool }
}

export function backupSelector(cluster: string, role: 'archiver' | 'restore'): Labels {
  return { [Label.backupOf]: cluster, [Label.role]: Role[role] }
}

/** Labels of all objects, for people and tools. No selector uses them. */
export function commonLabels(cluster: string): Labels {
  return {
    'app.kubernetes.io/name': 'zookeeper',
    'app.kubernetes.io/instance': cluster,
    [Label.managedBy]: FIELD_MANAGER,
    [Label.cluster]: cluster,
  }
}

/**
 * Returns the labels of `spec.labels`, without the keys that the operator uses itself. Those keys
 * are dropped even for objects on which the operator doesn't set them, because their absence can
 * matter. For example, `guardPods` protects the CA's Secret only because that Secret lacks the
 * cluster's label, and Argo CD would prune claims that had an instance label.
 */
export function givenLabels({ labels = {} }: Pick<ZkClusterSpec, 'labels'>): Labels {
  const own = commonLabels('')
  const isFree = (key: string): boolean =>
    !Object.hasOwn(own, key) && !key.startsWith('zkcluster.dev/')
  return Object.fromEntries(Object.entries(labels).filter(([key]) => isFree(key)))
}

/** The annotation that lists these labels, so that the operator can remove them later. */
export function givenLabelsRecord(labels: Labels): Labels {
  const keys = Object.keys(labels).sort()
  return keys.length === 0 ? {} : { [Annotation.givenLabels]: keys.join(',') }
}

/** Labels of pods that serve clients of the whole cluster, not only of their pool. */
export const SERVES_ALL: Labels = { [Label.serves]: 'cluster' }

/**
 * Selects all members, except observers of dedicated pools. The label of the cluster isn't enough,
 * because the archiver has it too when members use TLS.
 */
export function servingSelector(cluster: string): Labels {
  return { ...clusterSelector(cluster), ...SERVES_ALL }
}

/** Formats labels as a selector, such as `a=b,c=d`. */
export function selectorText(labels: Labels): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',')
}
