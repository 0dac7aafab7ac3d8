/** One observation: a cluster in Kubernetes, and the answers of its members. */

import type { OldEnsemble } from '../../client/migration/old-ensemble.ts'
import type { ArchiverStatus } from '../../lib/wire/archiver-status.ts'
import type { Membership } from '../../lib/wire/config-string.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import type { AuthStage } from '../api/auth-fields.ts'
import type { ClaimSettings } from '../api/claim-settings.ts'
import type { KerberosSetup } from '../api/kerberos-setup.ts'
import type { JsonObject, Labels } from '../api/manifest.ts'
import type { MemberTls } from '../api/member-tls.ts'
import type { ZkBackup, ZkCluster, ZkObservers } from '../api/objects.ts'
import type { ClientTls, MigrationRecord, RestoreStatus } from '../api/types.ts'
import type { OldRef, OldWorkload } from '../migration/old-ensemble.ts'
import type { DiskAnswer, MemberAnswer } from './ensemble-api.ts'
import type { Certificate } from './pki.ts'

/**
 * An object that the operator applies, and of which it only needs to know whether it is up to
 * date.
 */
export interface ObservedObject {
  readonly apiVersion: string
  readonly kind: string
  readonly name: string
  readonly uid: string
  /** Hash of the manifest that was last applied. */
  readonly applied: string | undefined
  /** Whether its spec was edited since then, or undefined if that is unknown. */
  readonly isEdited: boolean | undefined
  /** The number of changes to its spec, or undefined if its kind has no such counter. */
  readonly generation: number | undefined
  /** True if `helm uninstall` would leave the object in place. */
  readonly isKeptByHelm?: boolean
  /** Uid of its controller. */
  readonly controllerUid: string | undefined
  /** Its controller as `Kind/name`. */
  readonly controller: string | undefined
  /** True if its labels say that the operator created it. */
  readonly isManaged: boolean
  /** The labels that a Secret has from `spec.labels`. */
  readonly givenLabels?: Labels
}

/** What a pod needs of a node and of a quota. */
export interface Footprint {
  /** The sums over its containers, with keys such as `requests.cpu`. */
  readonly amounts: ReadonlyMap<string, number>
  /** A fingerprint that is equal for pods with the same node selector and affinity. */
  readonly nodeChoice: string
}

/** What a pod was created with, or what the template of a set gives to new pods. */
export interface PodSetup {
  /** Image of the member. */
  readonly image: string | undefined
  /** When `kubectl rollout restart` was last requested. */
  readonly restartedAt: string | undefined
  /** When a restart of the whole cluster was last requested. */
  readonly restartAsked: string | undefined
  readonly footprint?: Footprint
  readonly affinity?: JsonObject | undefined
  /** ConfigMaps that it mounts. */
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
  /** The revision of new pods; undefined while the controller has not seen the last change. */
  readonly revision: string | undefined
  /** Requested size by volume, from the claim templates. */
  readonly claimSizes: ReadonlyMap<string, string>
  /** The StorageClass and annotations of each volume, from the claim templates. */
  readonly claimSettings: ReadonlyMap<string, ClaimSettings>
  readonly isMarkedInitialized: boolean
  /** When the operator last made the set's controller retry to create pods. */
  readonly retriedAtMs: number | undefined
  /** Id of the first member, for pools of observers. */
  readonly firstId: number | undefined
  readonly isDeleting: boolean
}

/** What is known about a voter for which the scheduler has found no node. */
export interface Unscheduled {
  /** The nodes of observers and of the archiver that would accept the voter if they had room. */
  readonly usableNodes: ReadonlySet<string>
  /** The scheduler is preempting other pods for it. */
  readonly isNominated: boolean
  /** The scheduler may preempt pods whose priority is below this value. */
  readonly preemptsBelow: number
  /** Whether no ready node can mount the voter's volume. */
  readonly isStranded: boolean
}

/** Pods that more than one PodDisruptionBudget selects. */
export interface BudgetConflict {
  readonly pods: readonly string[]
  /** The names of those budgets, except for the operator's. */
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
   * Whether its node accepts no new pods or will soon be drained. Undefined if the node couldn't be
   * read.
   */
  readonly isNodeClosed: boolean | undefined
  /** Whether the pod's node is known not to be ready. */
  readonly isNodeDown?: boolean
  readonly priority?: number
  readonly unscheduled?: Unscheduled
  /** The zone of its node, or undefined if the node has none or couldn't be read. */
  readonly zone?: string | undefined
  /**
   * Address of its node for clients outside Kubernetes, or undefined if the node couldn't be read.
   */
  readonly nodeAddress: string | undefined
  /** Uid of the Secret from which it got the operator's password digest. */
  readonly credentialsUid: string | undefined
  /** Why the pod isn't running, as Kubernetes reports it. Undefined if it is running. */
  readonly problem: string | undefined
  /** When one of its containers last ended, or undefined if none is in a crash loop. */
  readonly crashedMs?: number | undefined
  /**
   * True while a backup tool is filling the pod's volumes, which it wouldn't do for a replacement.
   */
  readonly isBeingRestored?: boolean
  /** True if the pod tells the cluster autoscaler which of its local volumes may be lost. */
  readonly namesDisposableVolumes?: boolean
  /** The member's answer, or undefined if it doesn't answer. */
  readonly answer: MemberAnswer | undefined
  /**
   * What the disk holds. Only voters are asked, and only without a leader, in a split, or while a
   * member stays out.
   */
  readonly disk?: DiskAnswer | undefined
  readonly old?: undefined
}

/** A member of the old ensemble of a migration. It is ready if it serves sessions. */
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
   * Uid of the cluster whose data it holds, or `adopted` if the data comes from elsewhere.
   * Undefined if the claim isn't known to hold data.
   */
  readonly initialized: string | undefined
  readonly leftAt: string | undefined
  /**
   * The uid of the StatefulSet with which the claim will be deleted, or undefined if it is kept.
   */
  readonly ownerUid: string | undefined
  /**
   * True if the claim has the label `uid`, by which pravega's operator finds the claims to delete.
   */
  readonly hasUidLabel?: boolean
  /**
   * The uid of the cluster that restored the claim from a snapshot, or undefined if it started
   * empty.
   */
  readonly restored: string | undefined
  /** The name of that snapshot, or an identifier of `spec.restore`. */
  readonly restoredFrom: string | undefined
  readonly isDeleting: boolean
  /** Since when the volume has been larger than its file system, or undefined if it isn't. */
  readonly resizePendingSinceMs: number | undefined
  /** Why the volume doesn't grow, if its driver has reported an error. */
  readonly growthError: string | undefined
  /** The size that the operator last requested, and when. */
  readonly askedFor: { readonly size: string; readonly atMs: number | undefined } | undefined
  /** The size for which a pod was restarted, and the uid of that pod. */
  readonly restartedFor: { readonly size: string; readonly podUid: string } | undefined
}

/** A Service. Its first port is the one for connect strings. */
export interface ObservedService {
  readonly selector: JsonObject
  readonly isHeadless: boolean
  /** True if the operator has applied it for `spec.extraServices`. */
  readonly isExtra: boolean
  readonly port: number | undefined
  readonly nodePort: number | undefined
  /** Host name or address that the load balancer assigned. */
  readonly address: string | undefined
}

export interface ObservedArchiver {
  /** The archiver's pods, including one that is stopping. */
  readonly pods: readonly Pick<ObservedPod, 'name' | 'uid' | 'node' | 'priority'>[]
  /** The image in its Deployment. */
  readonly image: string | undefined
  readonly address: string | undefined
  /** The archiver's status, or undefined if it doesn't answer. */
  readonly answer: ArchiverStatus | undefined
  /** Why it does not run, as Kubernetes reports it. */
  readonly problem: string | undefined
}

export interface ObservedRestore {
  /** True if the Job has a pod, which may be using the claim. */
  readonly hasPod: boolean
  /** The restore has succeeded, but a sidecar keeps its pod running. */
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
}

/** The Secret with the passwords of `spec.auth`. */
export interface ObservedLogins {
  /** True if the Secret belongs to something else. */
  readonly isForeign: boolean
  /** Hash of the `spec.auth` whose passwords and ACLs were last in force. */
  readonly applied: string | undefined
  readonly problem: string | undefined
  readonly userNames: readonly string[]
  /** The revision that members report when they have loaded the Secret. */
  readonly revision?: number | undefined
  /**
   * Users that are still in the Secret although their ZkUser is gone. They are looked up only while
   * the cluster is paused.
   */
  readonly deletedUsers?: readonly string[]
}

/** One of the two Secrets of the member TLS that the operator manages. */
export interface CertificateSecret extends ObservedObject {
  readonly resourceVersion: string
  /** Undefined if `tls.crt` is unreadable, or doesn't belong to `tls.key`. */
  readonly certificate: Certificate | undefined
  /** The CAs in `ca.crt`. */
  readonly trusted: readonly Certificate[]
  /** The one of those CAs that has signed the certificate. */
  readonly issuer: Certificate | undefined
  readonly domain: string | undefined
  readonly rotatedAt: string | undefined
  readonly changedMs: number
}

/** The Secrets of managed TLS. One that doesn't exist is undefined. */
export interface ObservedCertificates {
  readonly authority: CertificateSecret | undefined
  readonly members: CertificateSecret | undefined
}

export interface ObservedMigration {
  /** True once the record is stored, so that members may have started next to the old ones. */
  readonly hasBegun: boolean
  readonly record: MigrationRecord
  readonly old: OldEnsemble
  /**
   * What runs the old members. It is `unknown` if they have the names of pods, but no StatefulSet
   * could be read.
   */
  readonly workload: OldWorkload | 'unknown' | 'machines'
  /** The old members that the configuration lists. */
  readonly members: readonly OldMember[]
  /** The server lines that are known even without a leader, or '' if there are none. */
  readonly knownList: string
}

/** The StatefulSet whose claims the cluster is about to adopt. */
export interface ObservedPredecessor {
  /** Keys of zoo.cfg that its variables `ZOO_CFG_*` set. */
  readonly configKeys: readonly string[]
  /** Pinot's `-Djute.maxbuffer=…`. Without it, members could not read its largest znodes. */
  readonly maxBufferFlag: string | undefined
  /** The user of its servers. */
  readonly user: number
  /** A claim whose volume ignores `fsGroup`, if one is known. */
  readonly claimWithFixedOwner: string | undefined
}

/** The leader of one side of a split. */
export interface SplitLeader {
  readonly name: string
  readonly voters: readonly PeerId[]
  /**
   * True if the committed voters didn't choose this leader, so that the operator doesn't follow it.
   */
  readonly isStray: boolean
}

export interface Observed {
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
  /** The objects that the operator applies, including StatefulSets, by `Kind/name`. */
  readonly objects: ReadonlyMap<string, ObservedObject>
  /** Objects with a needed name but without the cluster's label, by `Kind/name`. */
  readonly sameNamed: ReadonlyMap<string, ObservedObject>
  readonly sets: ReadonlyMap<string, ObservedStatefulSet>
  readonly services: ReadonlyMap<string, ObservedService>
  /** The pods, sorted by set and then by ordinal. */
  readonly pods: readonly ObservedPod[]
  /** Why Kubernetes refuses to create missing pods, by name. */
  readonly refusedPods: ReadonlyMap<string, string>
  readonly budgetConflict?: BudgetConflict | undefined
  /** Claims of voters, by ordinal. */
  readonly claims: readonly ObservedClaim[]
  /** A StorageClass that voters should move to, and that does not exist. */
  readonly missingClass?: string | undefined
  /** Existing Secrets for TLS, by name, with their non-empty keys. */
  readonly secrets: ReadonlyMap<string, ReadonlySet<string>>
  /**
   * ConfigMaps of templates that a StatefulSet can roll back to, or undefined if they are unknown.
   */
  readonly keptConfigMaps: ReadonlySet<string> | undefined
  /** Uid of the Secret with the operator's password, or undefined if this cluster has none. */
  readonly credentialsUid: string | undefined
  /** The present start list in the ConfigMap. */
  readonly startList: string | undefined
  readonly firstStartUntil: number | undefined
  /** Uids of the claims that the ConfigMap lists as inherited. */
  readonly inherited: ReadonlySet<string>
  /** zoo.cfg in the ConfigMap that new voters mount. */
  readonly zooCfg?: string | undefined
  /**
   * The configuration that the leader has committed; undefined unless exactly one leader counts.
   */
  readonly committed: Membership | undefined
  /** Absent unless two leaders can both commit, a stray one serves, or a member reports a split. */
  readonly split?: readonly SplitLeader[] | undefined
}

/** The pods, and during a migration the old members. */
export function allMembers({ pods, migration }: Observed): readonly ObservedMember[] {
  return migration === undefined ? pods : [...pods, ...migration.members]
}
