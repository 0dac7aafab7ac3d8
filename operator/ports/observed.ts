/**
 * The types of an observation, which is a snapshot of a cluster's Kubernetes objects and of its
 * members' answers.
 */

import type { OldEnsemble } from '../../client/migration/old-ensemble.ts'
import type { Membership } from '../../lib/wire/config-string.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import type { ArchiverStatus } from '../../lib/wire/status/archiver-status.ts'
import type { AuthStage } from '../api/auth-fields.ts'
import type { ClaimSettings } from '../api/claim-settings.ts'
import type { Part } from '../api/fields-in-use.ts'
import type { KerberosSetup } from '../api/kerberos-setup.ts'
import type { JsonObject, Labels, ManifestPart } from '../api/manifest.ts'
import type { MemberTls } from '../api/member-tls.ts'
import type { ZkBackup, ZkCluster, ZkObservers } from '../api/objects.ts'
import type { OldServerSettings } from '../api/old-server-settings.ts'
import type { ClientTls, MigrationRecord, RestoreStatus } from '../api/types.ts'
import type { OldRef, OldWorkload } from '../migration/old-ensemble.ts'
import type { DiskAnswer, MemberAnswer } from './ensemble-api.ts'
import type { Certificate } from './pki.ts'

/**
 * A Kubernetes object that the operator applies. This type has only the fields that the operator
 * needs to tell whether the object is up to date.
 */
export interface ObservedObject {
  readonly apiVersion: string
  readonly kind: string
  readonly name: string
  readonly uid: string
  /** Hash of the manifest that was last applied. */
  readonly applied: string | undefined
  /** Whether the spec was edited after the operator last applied it. Undefined if unknown. */
  readonly isEdited: boolean | undefined
  /**
   * The object's `metadata.generation`, which counts the changes of its spec. Undefined if its kind
   * has no generation.
   */
  readonly generation: number | undefined
  /** True if `helm uninstall` would leave the object in place. */
  readonly isKeptByHelm?: boolean
  /** The uid in the object's controller owner reference. */
  readonly controllerUid: string | undefined
  /** The object's controller, as `Kind/name`. */
  readonly controller: string | undefined
  /** True if its labels say that the operator created it. */
  readonly isManaged: boolean
  /** For a Secret, the labels that came from the ZkCluster's `spec.labels`. */
  readonly givenLabels?: Labels
}

export interface UnlabelledObject
  extends Pick<ObservedObject, 'apiVersion' | 'kind' | 'name' | 'uid'> {
  readonly missing: Labels
}

/** What a pod requires from its node and from a ResourceQuota. */
export interface PodFootprint {
  /** Requests and limits, summed over the pod's containers, with keys such as `requests.cpu`. */
  readonly amounts: ReadonlyMap<string, number>
  /** A fingerprint that is equal for pods with the same node selector and affinity. */
  readonly nodeChoice: string
}

/** The settings that a pod was created with, or that a StatefulSet's template gives to new pods. */
export interface PodSetup {
  /** Image of the member. */
  readonly image: string | undefined
  /** When `kubectl rollout restart` was last requested. */
  readonly restartedAt: string | undefined
  /**
   * When a restart of the whole cluster was last requested on the ZkCluster, for example with
   * `spec.restartedAt`.
   */
  readonly restartAsked: string | undefined
  readonly footprint?: PodFootprint
  readonly affinity?: JsonObject | undefined
  /** The ConfigMaps that the pod mounts. */
  readonly configMaps: readonly string[]
  /** How the pod uses TLS between members, or undefined for plaintext. */
  readonly memberTls: MemberTls | undefined
  /** How the pod uses TLS with clients, if at all. */
  readonly clientTls: ClientTls | undefined
  /** How the pod uses Kerberos, if at all. */
  readonly kerberos?: KerberosSetup | undefined
  /** How the pod uses `spec.auth`, if at all. */
  readonly auth?: AuthStage | undefined
}

export interface ObservedStatefulSet extends ObservedObject, PodSetup {
  readonly replicas: number
  /** The pod template, with the API server's defaults. */
  readonly template?: ManifestPart
  /**
   * The revision that new pods get. Undefined until the StatefulSet controller has seen the last
   * change.
   */
  readonly revision: string | undefined
  /** The size that the StatefulSet's claim templates request for each volume. */
  readonly claimSizes: ReadonlyMap<string, string>
  /** The StorageClass and annotations of each volume, from the claim templates. */
  readonly claimSettings: ReadonlyMap<string, ClaimSettings>
  readonly isMarkedInitialized: boolean
  /** When the operator last made the StatefulSet controller try again to create missing pods. */
  readonly retriedAtMs: number | undefined
  /** If the StatefulSet runs a pool of observers, the server id of its first pod. */
  readonly firstId: number | undefined
  readonly isDeleting: boolean
  readonly deletedMs?: number | undefined
}

/** A part of a pod template, such as its image or a key of its zoo.cfg. */
export interface TemplatePart {
  /** What a message calls it. */
  readonly name: string
  /** What a change of it affects. `unread` stands for a zoo.cfg whose ConfigMap is gone. */
  readonly topic:
    | 'image'
    | 'restart'
    | 'memberSecurity'
    | 'clientSecurity'
    | 'network'
    | 'unread'
    | 'other'
  /** True for a key of zoo.cfg. */
  readonly isSetting?: boolean
  /** Only for comparisons, because it may contain a secret. */
  readonly content: string
}

/** What is known about a voter for which the scheduler has found no node. */
export interface UnscheduledVoter {
  /** True if the scheduler is preempting other pods to make room for the voter. */
  readonly isNominated: boolean
  /** True if a rule of the spec keeps the voter out of the zones of the other voters. */
  readonly isConfined: boolean
  /** True if none of the ready nodes can mount the voter's volume. */
  readonly isStranded: boolean
}

/** Pods that more than one PodDisruptionBudget selects. */
export interface BudgetConflict {
  readonly pods: readonly string[]
  /**
   * The names of the PodDisruptionBudgets that select these pods. The operator's own budgets are
   * left out.
   */
  readonly foreignBudgets: readonly string[]
}

export interface ObservedPod extends PodSetup {
  readonly name: string
  readonly uid: string
  readonly set: string
  readonly ordinal: number
  readonly id: PeerId
  readonly isVoter: boolean
  readonly isReady: boolean
  /** When the pod last became ready or unready. */
  readonly changedMs: number
  readonly isTerminating: boolean
  readonly revision: string | undefined
  readonly address: string | undefined
  readonly node: string | undefined
  /**
   * Whether the pod's node is cordoned or about to be drained. Undefined if the node couldn't be
   * read.
   */
  readonly isNodeClosed: boolean | undefined
  /** Whether the pod's node is known not to be ready. */
  readonly isNodeDown?: boolean
  readonly unscheduled?: UnscheduledVoter
  /**
   * If the voter shares its node with too many others, the nodes that could take it. Absent if the
   * operator may not read them.
   */
  readonly otherNodes?: readonly string[]
  /** True if a user has annotated the pod to have it restarted. */
  readonly isRestartRequested?: boolean
  /** The zone of its node, or undefined if the node has none or couldn't be read. */
  readonly zone?: string | undefined
  /**
   * The address at which clients outside Kubernetes can reach the pod's node. Undefined if the node
   * couldn't be read.
   */
  readonly nodeAddress: string | undefined
  /** The uid of the Secret from which the pod got the digest of the operator's password. */
  readonly credentialsUid: string | undefined
  /** Why the pod isn't running, as Kubernetes reports it. Undefined if it is running. */
  readonly problem: string | undefined
  /** When a container that is in a crash loop last exited. Undefined if there is no crash loop. */
  readonly crashedMs?: number | undefined
  /** When the member's container started. Undefined if it isn't running. */
  readonly startedMs?: number | undefined
  /**
   * True while Velero is restoring the files in the pod's volumes. The pod must not be replaced
   * during that time, because Velero wouldn't continue the restore in a new pod.
   */
  readonly isBeingRestored?: boolean
  /**
   * True if the pod has the annotation that tells the cluster autoscaler which local volumes it may
   * discard.
   */
  readonly namesDisposableVolumes?: boolean
  /** The member's answer, or undefined if it doesn't answer. */
  readonly answer: MemberAnswer | undefined
  /**
   * What the member's disk holds. The operator asks only voters for this, and only in three cases:
   * there is no leader, the ensemble has split, or a member refuses to join.
   */
  readonly disk?: DiskAnswer | undefined
  readonly old?: undefined
}

/** A member of the ensemble that a migration replaces. It counts as ready if it serves clients. */
export interface OldMember
  extends Pick<ObservedPod, 'name' | 'id' | 'isReady' | 'address' | 'problem' | 'answer'> {
  readonly old: OldRef
}

export type ObservedMember = ObservedPod | OldMember

export interface ObservedClaim extends ClaimSettings {
  readonly name: string
  readonly uid: string
  readonly volume: 'data' | 'log'
  readonly ordinal: number
  readonly id: PeerId
  readonly requested: string
  readonly capacityBytes: number | undefined
  /**
   * The uid of the ZkCluster whose data this PVC holds, or `adopted` if the data comes from
   * elsewhere. Undefined if the PVC isn't known to hold data.
   */
  readonly initialized: string | undefined
  readonly leftAt: string | undefined
  /**
   * The uid of the StatefulSet that owns this PVC. Deleting that StatefulSet also deletes the PVC.
   * Undefined if no StatefulSet owns it.
   */
  readonly ownerUid: string | undefined
  /**
   * True if the claim has the label `uid`, by which pravega's operator finds the claims to delete.
   */
  readonly hasUidLabel?: boolean
  /**
   * The uid of the ZkCluster that restored this PVC from a volume snapshot. Undefined if the PVC
   * started empty.
   */
  readonly restored: string | undefined
  /**
   * The name of the volume snapshot that this PVC was restored from. For a restore from a backup,
   * this is the hash of `spec.restore`.
   */
  readonly restoredFrom: string | undefined
  readonly isDeleting: boolean
  /**
   * The time since which the file system has been waiting to grow to the volume's new size, or
   * undefined if it isn't waiting.
   */
  readonly resizePendingSinceMs: number | undefined
  /** Why the volume doesn't grow, if its driver has reported an error. */
  readonly growthError: string | undefined
  /** The size that the operator last requested for this PVC, and the time of that request. */
  readonly askedFor: { readonly size: string; readonly atMs: number | undefined } | undefined
  /**
   * Set if the operator has restarted a pod in order to grow this volume. It holds the requested
   * size and the pod's uid from the last such restart.
   */
  readonly restartedFor: { readonly size: string; readonly podUid: string } | undefined
}

/** A Service. `port` and `nodePort` describe its first port, which is used in connect strings. */
export interface ObservedService {
  readonly selector: JsonObject
  readonly isHeadless: boolean
  /** True if the operator created this Service from `spec.extraServices`. */
  readonly isExtra: boolean
  readonly port: number | undefined
  readonly nodePort: number | undefined
  /** Host name or address that the load balancer assigned. */
  readonly address: string | undefined
}

export interface ObservedArchiver {
  /** The archiver's pods, including one that is stopping. */
  readonly pods: readonly Pick<ObservedPod, 'name' | 'uid' | 'node' | 'isTerminating'>[]
  /** The container image in the archiver's Deployment. */
  readonly image: string | undefined
  readonly address: string | undefined
  /** The archiver's status, or undefined if it doesn't answer. */
  readonly answer: ArchiverStatus | undefined
  readonly pod?: BackupPod | undefined
  /** Why the archiver isn't running, as Kubernetes reports it. */
  readonly problem: string | undefined
}

/** The current pod of the archiver or of the restore Job. */
export interface BackupPod extends ObservedObject {
  readonly createdMs: number
}

/** The restore Job while it only looks for earlier backups (plan/recovery/archive-check.ts). */
export interface ObservedArchiveCheck {
  readonly createdMs: number
  readonly hasFailed: boolean
  readonly isComplete: boolean
  /** The latest backup of this cluster, if the Job has found one. */
  readonly found: Pick<RestoreStatus, 'timeline' | 'time'> | undefined
  /** True once an annotation of the Job has `found`, so that it outlasts the Job's pod. */
  readonly isRecorded: boolean
}

export interface ObservedRestore {
  /** The pod, if its last attempt has failed and the next one hasn't begun. */
  readonly failedPod?: BackupPod | undefined
  /** True if the restore Job has a pod. That pod may be using the PVC that is being restored. */
  readonly hasPod: boolean
  /**
   * True if the restore has succeeded, but a sidecar container keeps the restore Job's pod running.
   */
  readonly isLingering?: boolean
  /** The result, or undefined until the restore has succeeded. */
  readonly result: RestoreStatus | undefined
  readonly problem: string | undefined
  /** True if the last attempt has failed. */
  readonly hasFailed: boolean
}

export interface ObservedBackups {
  /** ZkBackups of the cluster. */
  readonly requests: readonly ZkBackup[]
  readonly archiver?: ObservedArchiver
  readonly restore?: ObservedRestore
  readonly check?: ObservedArchiveCheck | undefined
}

/** The Secret with the passwords of `spec.auth`. */
export interface ObservedLogins {
  /** True if the Secret wasn't created by the operator, and merely has the expected name. */
  readonly isForeign: boolean
  /**
   * A hash of the `spec.auth` settings that the operator last applied. The hash also covers the
   * passwords and ACLs.
   */
  readonly applied: string | undefined
  readonly problem: string | undefined
  readonly userNames: readonly string[]
  /**
   * The revision number in the Secret. Members report this number after they have loaded the
   * Secret.
   */
  readonly revision?: number | undefined
  /**
   * The names of users that are still in the Secret although their ZkUser has been deleted. The
   * list is always empty unless `spec.paused` is set.
   */
  readonly deletedUsers?: readonly string[]
  /** Why the operator's last attempt to bring the Secret up to date has failed. */
  readonly failure?: string | undefined
}

/** A Secret that the operator manages for TLS, with a CA or with the members' certificate. */
export interface CertificateSecret extends ObservedObject {
  readonly resourceVersion: string
  /** Undefined if `tls.crt` is unreadable, or doesn't belong to `tls.key`. */
  readonly certificate: Certificate | undefined
  /** The CAs in `ca.crt`. */
  readonly trusted: readonly Certificate[]
  /** The CA in `trusted` that signed `certificate`. */
  readonly issuer: Certificate | undefined
  readonly domain: string | undefined
  readonly hosts?: string | undefined
  readonly rotatedAt: string | undefined
  readonly changedMs: number
}

/** The two Secrets of operator-managed TLS. A field is undefined if its Secret doesn't exist. */
export interface ObservedCertificates {
  readonly authority: CertificateSecret | undefined
  readonly members: CertificateSecret | undefined
}

export interface ObservedMigration {
  /**
   * True once the operator has stored `record`, its state for this migration. From then on, new
   * members may be running alongside the old ones.
   */
  readonly hasBegun: boolean
  readonly record: MigrationRecord
  readonly old: OldEnsemble
  /**
   * The Kubernetes workload that runs the old members, or `machines` if they don't run in pods. It
   * is `unknown` if their host names look like those of pods, but no StatefulSet could be read.
   */
  readonly workload: OldWorkload | 'unknown' | 'machines'
  /** The old members that the configuration lists. */
  readonly members: readonly OldMember[]
  /**
   * The `server.N=` lines of the newest configuration that the operator knows, which is available
   * even without a leader. It is '' if no configuration is known.
   */
  readonly knownList: string
}

/** The existing StatefulSet whose PVCs the cluster is about to take over (`spec.adoptFrom`). */
export interface ObservedPredecessor {
  readonly settings: OldServerSettings
  /** The id of the user that the StatefulSet's servers run as. */
  readonly user: number
  /**
   * The name of a claim whose volume ignores `fsGroup`, so that its files keep their owner.
   * Undefined if no such claim is known.
   */
  readonly claimWithFixedOwner: string | undefined
}

/** The leader of one part of an ensemble that has split. */
export interface SplitLeader {
  readonly name: string
  readonly voters: readonly PeerId[]
  /**
   * True if the voters of the committed configuration didn't choose this leader. The operator
   * ignores the configuration of such a leader.
   */
  readonly isStray: boolean
}

/** A field that is in use, but that this operator doesn't know or can no longer read. */
export interface EndangeredField {
  readonly owner: { readonly kind: string; readonly name: string; readonly generation: number }
  readonly path: string
  readonly problem: 'unknown' | 'hidden'
  /** The objects that were built from the field. */
  readonly parts: readonly Part[]
}

export interface ObservedFields {
  /** The record of the fields in use, as it is stored and as it should be. */
  readonly stored: string | undefined
  readonly current: string
  readonly endangered: readonly EndangeredField[]
}

export interface ObservedDefaults {
  /** The defaults that the ensemble was created with. They are already filled into its spec. */
  readonly names: readonly string[]
  /** The record of those names on the ensemble's ConfigMap. */
  readonly stored: string | undefined
}

export interface ObservedState {
  readonly defaults?: ObservedDefaults | undefined
  readonly fields?: ObservedFields | undefined
  /** The settings that members re-read while they run, as the ConfigMap currently has them. */
  readonly settings?: string | undefined
  /** Absent if no migration was asked for, or if it is over. */
  readonly migration?: ObservedMigration | undefined
  readonly predecessor?: ObservedPredecessor | undefined
  readonly nowMs: number
  readonly cluster: ZkCluster
  readonly pools: readonly ZkObservers[]
  readonly backups: ObservedBackups
  readonly logins?: ObservedLogins | undefined
  /** Absent unless the operator manages the members' certificates. */
  readonly certificates?: ObservedCertificates | undefined
  /** Absent unless the operator manages the certificates of the client port. */
  readonly certificatesForClients?: ObservedCertificates | undefined
  /** The objects that the operator applies, including StatefulSets, by `Kind/name`. */
  readonly objects: ReadonlyMap<string, ObservedObject>
  /**
   * Existing objects that lack the cluster's label, but occupy a name that the cluster needs. The
   * key is `Kind/name`.
   */
  readonly sameNamed: ReadonlyMap<string, ObservedObject>
  readonly sets: ReadonlyMap<string, ObservedStatefulSet>
  readonly services: ReadonlyMap<string, ObservedService>
  /** The pods, sorted by set and then by ordinal. */
  readonly pods: readonly ObservedPod[]
  /** Why Kubernetes refuses to create each missing pod, by pod name. */
  readonly refusedPods: ReadonlyMap<string, string>
  /**
   * The objects that Kubernetes has to update when a StatefulSet is recreated, and that lack a
   * label of `spec.labels`.
   */
  readonly unlabelled?: readonly UnlabelledObject[]
  readonly budgetConflict?: BudgetConflict | undefined
  /** True if the voters' PodDisruptionBudget, as it is now, allows no eviction at all. */
  readonly areDrainsHeld?: boolean
  /** Claims of voters, by ordinal. */
  readonly claims: readonly ObservedClaim[]
  /**
   * The name of a StorageClass that doesn't exist, although the spec asks to move the voters'
   * volumes to it.
   */
  readonly missingClass?: string | undefined
  /** Existing Secrets for TLS, by name, with their non-empty keys. */
  readonly secrets: ReadonlyMap<string, ReadonlySet<string>>
  /**
   * The names of the ConfigMaps that a StatefulSet would need if it were rolled back to an earlier
   * template.
   */
  readonly keptConfigMaps: ReadonlySet<string>
  /** The parts of the templates of outdated pods and of their successors, by revision. */
  readonly templateParts?: ReadonlyMap<string, readonly TemplatePart[]> | undefined
  /** Uid of the Secret with the operator's password, or undefined if this cluster has none. */
  readonly credentialsUid: string | undefined
  /** The list of servers that members start with, as the ConfigMap currently has it. */
  readonly startList: string | undefined
  readonly firstStartUntil: number | undefined
  /**
   * The uids of the PVCs that existed before this ZkCluster. They are read from the ensemble's
   * ConfigMap.
   */
  readonly inherited: ReadonlySet<string>
  /** The last image with which all voters have served, if the operator has recorded one. */
  readonly servedImage?: string | undefined
  /** The record of the last restart that should have separated the voters, if it is still open. */
  readonly lastSeparation?: string | undefined
  /** The certificate that members present to clients, or the CA of clients if that ends sooner. */
  readonly clientCertificate?: { readonly secret: string; readonly untilMs: number } | undefined
  /** True if `/` is still closed by an earlier ZkCluster, whose data this one has taken over. */
  readonly isEarlierRootClosed?: boolean
  /** The text of zoo.cfg in the ConfigMap that new voter pods mount. */
  readonly zooCfg?: string | undefined
  /**
   * The ensemble's committed configuration, as the leader reports it. Undefined unless there is
   * exactly one leader. A leader that the voters didn't elect is ignored (see
   * `SplitLeader.isStray`).
   */
  readonly committed: Membership | undefined
  /**
   * The leaders of a split ensemble. The field is present only in these cases:
   * - Two leaders can both commit writes.
   * - A leader serves clients although the voters didn't elect it.
   * - A member reports a split.
   */
  readonly split?: readonly SplitLeader[] | undefined
}

/** The pods, and during a migration the old members. */
export function allMembers({ pods, migration }: ObservedState): readonly ObservedMember[] {
  return migration === undefined ? pods : [...pods, ...migration.members]
}
