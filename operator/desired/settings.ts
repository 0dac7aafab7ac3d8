/** Inputs of the manifest builders besides the spec. */
import type { AuthStage } from '../api/auth-fields.ts'
import type { ClaimSettings } from '../api/claim-settings.ts'
import type { KerberosSetup } from '../api/kerberos-setup.ts'
import type { MemberTls } from '../api/member-tls.ts'
import type { ZkCluster, ZkObservers } from '../api/objects.ts'
import type { MigrationRecord } from '../api/types.ts'

/** How this operator was installed. */
export interface OperatorSettings {
  /** Image of members if the spec names none. */
  readonly image: string
  /** Namespace of the operator's own pods, which NetworkPolicies let through. */
  readonly operatorNamespace: string
  /** `cluster.local` in nearly every cluster. */
  readonly clusterDomain: string
  /** Kubernetes assigns users per namespace and refuses pods that ask for another (OpenShift). */
  readonly givesUsers?: boolean
}

/** Observations that the manifests depend on. */
export interface Facts {
  /**
   * Until when members may start with an empty disk, in seconds since 1970. Only before creation.
   */
  readonly firstStartUntil: number | undefined
  /** Server lines for the first start of a member, before it has its own configuration. */
  readonly startList: string
  /**
   * Secret from which members get the digest of the operator's password. Another Secret
   * means a restart.
   */
  readonly credentialsUid: string
  /** The image that members keep, because the spec's image would be a downgrade. */
  readonly heldImage: string | undefined
  /** Undefined: members use plaintext between each other. */
  readonly memberTls: MemberTls | undefined
  /** Absent: members do not use Kerberos. */
  readonly kerberos?: KerberosSetup | undefined
  /** Absent: members run without `spec.auth`. */
  readonly auth?: AuthStage | undefined
  /** When a restart of the whole cluster was last requested. */
  readonly restartAsked: string | undefined
  /** The zoo.cfg that new voters get now; undefined: there is none. */
  readonly zooCfg: string | undefined
  /** When `kubectl rollout restart` was last requested, by StatefulSet. */
  readonly restartedAt: ReadonlyMap<string, string>
  /** Ids whose kept disks are older than their removal, and the version that removed them. */
  readonly wipes: ReadonlyMap<number, string>
  /** Ids whose disks were restored from a snapshot, and the uid of that ZkCluster. */
  readonly restored: ReadonlyMap<number, string>
  /** Ids whose disks existed before this ZkCluster, and the uids of their claims. */
  readonly inherited: ReadonlyMap<number, string>
  /** By volume, from the voters' StatefulSet, in which they cannot change. Absent: there is none. */
  readonly claimSettings?: ReadonlyMap<string, ClaimSettings> | undefined
  /** spec.stopped is true, and no member has a pod. */
  readonly isStopped?: boolean
  /** The archiver must not run for now, because a voter needs its room. */
  readonly isArchiverDisplaced?: boolean
  /** The StatefulSets whose pods don't get the anti-affinity of `separateNodes` yet. */
  readonly postponedSeparations?: ReadonlySet<string>
  /** Absent: the cluster has no old members. */
  readonly migration?: MigrationRecord | undefined
}

export interface Pool {
  readonly resource: ZkObservers
  readonly firstId: number
  /** How many of its observers can't start for lack of room on the nodes or in a quota. */
  readonly waitingForRoom?: number
}

export interface DesiredInput {
  readonly cluster: ZkCluster
  readonly pools: readonly Pool[]
  readonly settings: OperatorSettings
  readonly facts: Facts
}
