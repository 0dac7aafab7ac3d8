/**
 * Labels and annotations. Their names must stay the same across versions, because the selector of a
 * StatefulSet cannot change, and PVCs keep the labels that they were created with.
 */
import type { Labels } from '../api/manifest.ts'
import type { ZkClusterSpec } from '../api/types.ts'
import { FIELD_MANAGER } from './names.ts'

export const Label = {
  cluster: 'zkcluster.dev/cluster',
  role: 'zkcluster.dev/role',
  pool: 'zkcluster.dev/pool',
  /**
   * The NetworkPolicy admits traffic from pods with this label. Users put the label on their own
   * client pods.
   */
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

/** Kubernetes gives this label to each pod of a StatefulSet. */
export const POD_NAME_LABEL = 'statefulset.kubernetes.io/pod-name'

export const Annotation = {
  /** Marks a PVC that holds data of the ensemble. The value is the uid of the ZkCluster. */
  initialized: 'zkcluster.dev/initialized',
  /** On a PVC: the id of the member whose data it holds. */
  id: 'zkcluster.dev/id',
  /** On a PVC: the version of the configuration that removed the PVC's member from the ensemble. */
  leftAt: 'zkcluster.dev/left-at',
  /**
   * On a PVC that was restored from a snapshot: the uid of the ZkCluster that requested the
   * restore.
   */
  restored: 'zkcluster.dev/restored',
  /** On a PVC into which a backup is restored: the hash of `spec.restore`. */
  restoredFrom: 'zkcluster.dev/restored-from',
  /** On a PVC: the size that the operator last requested, and the time of that request. */
  askedFor: 'zkcluster.dev/asked-for',
  /**
   * On a PVC: records that the operator has restarted the pod that uses it, to let the file system
   * grow. The value contains the requested size and the uid of that pod.
   */
  restartedFor: 'zkcluster.dev/restarted-for',
  /**
   * Marks a PVC that is to be replaced by a PVC with another StorageClass. The value lists the new
   * classes. The operator continues the replacement as long as the spec names one of those classes.
   */
  movesTo: 'zkcluster.dev/moves-to',
  /** On a PVC: the keys of the annotations that were copied to it from `storage.annotations`. */
  givenKeys: 'zkcluster.dev/given-annotations',
  /**
   * On a PVC, Secret or ConfigMap: the keys of the labels that were copied to it from
   * `spec.labels`.
   */
  givenLabels: 'zkcluster.dev/given-labels',
  /** On the ensemble's ConfigMap: the last image with which all voters have served. */
  servedImage: 'zkcluster.dev/served-image',
  /**
   * On the ensemble's ConfigMap and on the voters' PVCs: the defaults that the ensemble was created
   * with (creation-defaults.ts).
   */
  creationDefaults: 'zkcluster.dev/creation-defaults',
  /** On the ensemble's ConfigMap: the last attempt to separate voters that share a node. */
  lastSeparation: 'zkcluster.dev/last-separation',
  /** Users put this on a member's pod, with any value, to have the operator restart that member. */
  restart: 'zkcluster.dev/restart',
  /**
   * On the ensemble's ConfigMap: `closed` while the data of an earlier ZkCluster still has its
   * restricted root znode, and otherwise `checked` (applications/earlier-data.ts).
   */
  earlierRoot: 'zkcluster.dev/earlier-root',
  /** On the Secret with the members' certificate for clients: a hash of its host names. */
  hosts: 'zkcluster.dev/hosts',
  /** On the Secret of a ZkUser: the part of its certificate's subject that a rotation changes. */
  certificateId: 'zkcluster.dev/certificate-id',
  /** On the ensemble's ConfigMap: the spec fields that are in use (api/fields-in-use.ts). */
  fieldsInUse: 'zkcluster.dev/fields-in-use',
  /**
   * On a ZkCluster or ZkObservers: gives up the fields that a rollback has taken from the operator.
   * The value is the object's generation, so that the decision doesn't apply to a later spec.
   */
  dropFields: 'zkcluster.dev/drop-unknown-fields',
  /** On every object that the operator applies: hash of the applied manifest. */
  applied: 'zkcluster.dev/applied',
  /**
   * On objects whose kind is in `KINDS_TRACKED_BY_GENERATION`: the value of `metadata.generation`
   * right after the operator last applied the object.
   */
  generation: 'zkcluster.dev/generation',
  /**
   * A timestamp that the operator changes to prompt Kubernetes to act. On a StatefulSet, it causes
   * another attempt to create missing pods. On a pod, it makes the kubelet update mounted Secrets.
   */
  touchedAt: 'zkcluster.dev/nudged-at',
  /**
   * On a pod: the time of the latest request to restart the whole cluster, as of the pod's
   * creation.
   */
  restartAsked: 'zkcluster.dev/restarted-at',
  /** On a pod: uid of the Secret from which its member got the operator's password digest. */
  credentials: 'zkcluster.dev/credentials',
  /**
   * On a pod: how far its member has got in the switch to TLS between members. A pod without this
   * annotation uses plaintext.
   */
  memberTls: 'zkcluster.dev/member-tls',
  /** Set to `true` on a pod whose AdminServer accepts TLS, which the operator must then use. */
  adminTls: 'zkcluster.dev/admin-tls',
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
   * On a pod: its stage in the switch to Kerberos between members. The value also contains the
   * members' principal.
   */
  memberKerberos: 'zkcluster.dev/member-kerberos',
  /**
   * On a pod of a cluster with `spec.auth`: the pod's stage in the switch to passwords
   * (`AUTH_STAGES`).
   */
  auth: 'zkcluster.dev/auth',
  /**
   * On the Secret with the passwords of `spec.auth`: a hash of the last `spec.auth` whose passwords
   * and ACLs took effect.
   */
  authApplied: 'zkcluster.dev/auth-applied',
  /**
   * On the Secret with the passwords of `spec.auth`: why the current `spec.auth` can't be applied.
   */
  authProblem: 'zkcluster.dev/auth-trouble',
  /**
   * On the Secret with the passwords of `spec.auth`: set to `true` if the operator may have
   * restricted the ACL of the root znode.
   */
  rootClosed: 'zkcluster.dev/root-closed',
  /**
   * On the Secret of a ZkUser or of a CA: the value that `rotatedAt` had in the spec when the
   * Secret's content was generated.
   */
  rotatedAt: 'zkcluster.dev/rotated-at',
  /**
   * On the TLS Secrets that the operator manages: the DNS domain of the members for which the
   * certificates were made.
   */
  domain: 'zkcluster.dev/member-domain',
  /**
   * On the Secret with the members' certificate, if the operator manages it: when the operator last
   * changed the Secret's content.
   */
  changedAt: 'zkcluster.dev/changed-at',
  /**
   * On an observer's pod: the local volumes that may be discarded. The cluster autoscaler may then
   * remove the pod's node despite these volumes.
   */
  disposableVolumes: 'cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes',
  /** On a StatefulSet of observers: the server id of its first member. */
  firstId: 'zkcluster.dev/first-id',
  /**
   * On a ZkCluster: lets restarts and drains go ahead despite a fault. It only counts while its
   * value equals `status.faultSince`.
   */
  ignoreFaultsSince: 'zkcluster.dev/ignore-faults-since',
  /** On the voters' PodDisruptionBudget: why it allows no eviction. */
  drainsHeld: 'zkcluster.dev/drains-held',
  /**
   * On a ZkCluster: requests a restart. It is the annotation that `kubectl rollout restart` writes
   * on other kinds.
   */
  restartedAt: 'kubectl.kubernetes.io/restartedAt',
} as const

/**
 * The kinds for which the operator uses `metadata.generation` to detect that someone else has
 * edited the spec.
 */
export const KINDS_TRACKED_BY_GENERATION: readonly string[] = [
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
 * would do harm on some objects, so they are dropped for all objects. Two examples:
 * - The setting `guardPods` keeps pods from mounting the CA's Secret, but only while that Secret
 *   lacks the cluster's label.
 * - Argo CD would prune PVCs that had the label `app.kubernetes.io/instance`.
 */
export function givenLabels({ labels = {} }: Pick<ZkClusterSpec, 'labels'>): Labels {
  const own = commonLabels('')
  const isFree = (key: string): boolean =>
    !Object.hasOwn(own, key) && !key.startsWith('zkcluster.dev/')
  return Object.fromEntries(Object.entries(labels).filter(([key]) => isFree(key)))
}

/**
 * Returns an annotation that lists the keys of `labels`, so that the operator can remove those
 * labels later.
 */
export function givenLabelsRecord(labels: Labels): Labels {
  const keys = Object.keys(labels).sort()
  return keys.length === 0 ? {} : { [Annotation.givenLabels]: keys.join(',') }
}

/** Labels of pods that serve clients of the whole cluster, not only of their pool. */
export const SERVES_ALL_CLIENTS_LABELS: Labels = { [Label.serves]: 'cluster' }

/**
 * Returns a selector for the members that serve the cluster's clients, which excludes observer
 * pools with `spec.dedicated`. The cluster's label alone would also select the archiver's pod,
 * which has that label when members use TLS.
 */
export function servingSelector(cluster: string): Labels {
  return { ...clusterSelector(cluster), ...SERVES_ALL_CLIENTS_LABELS }
}

/** Formats labels as a selector, such as `a=b,c=d`. */
export function selectorText(labels: Labels): string {
  return Object.entries(labels)
    .map(([key, value]) => `${key}=${value}`)
    .join(',')
}
