/** Inputs of the manifest builders besides the spec. */
import type { AuthStage } from '../api/auth-fields.ts'
import type { ClaimSettings } from '../api/claim-settings.ts'
import type { KerberosSetup } from '../api/kerberos-setup.ts'
import type { ManifestPart } from '../api/manifest.ts'
import type { MemberTls } from '../api/member-tls.ts'
import type { ZkCluster, ZkObservers } from '../api/objects.ts'
import type { MigrationRecord } from '../api/types.ts'

/** How this operator was installed. */
export interface OperatorSettings {
  /** Image of members if the spec names none. */
  readonly image: string
  /** Namespace of the operator's own pods, which NetworkPolicies let through. */
  readonly operatorNamespace: string
  /** The DNS domain, which is `cluster.local` in nearly every cluster. */
  readonly clusterDomain: string
  /**
   * True if the platform assigns user ids to each namespace, and refuses pods that ask for a
   * different user id. OpenShift does this.
   */
  readonly givesUsers?: boolean
}

/** What the voters' PodDisruptionBudget allows instead of the usual one voter at a time. */
export type DrainPolicy =
  /** A drain could stop writes, lose a voter or destroy the last copy of the data. */
  | { readonly allows: 'nothing'; readonly cause: string }
  /** The ensemble has no data yet. */
  | { readonly allows: 'unreadyPods' }

/** Observations that the manifests depend on. */
export interface ObservedFacts {
  /**
   * The time until which members may start with an empty disk, in seconds since 1970. Undefined
   * once the ensemble has been created.
   */
  readonly firstStartUntil: number | undefined
  /**
   * The `server.N` lines that a member uses for its first start, before it has its own
   * configuration.
   */
  readonly startList: string
  /**
   * The uid of the Secret from which members get the digest of the operator's password. If it
   * changes, they must restart.
   */
  readonly credentialsUid: string
  /**
   * The image that the members keep, because the one in the spec would be a downgrade or would
   * refuse their configuration, or because their release is too old for a rolling upgrade.
   */
  readonly heldImage: string | undefined
  /** The reloadable settings that stay, because a rollback has endangered a field. */
  readonly keptSettings?: string | undefined
  /**
   * The existing pod templates that stay, by StatefulSet: until the ensemble's upgrade, or because
   * a rollback has endangered a field.
   */
  readonly keptTemplates?: ReadonlyMap<string, ManifestPart | undefined>
  /** True if the archiver's objects stay as they are until the ensemble's upgrade. */
  readonly keepsArchiver?: boolean
  /** TLS between members, or undefined if they use plaintext. */
  readonly memberTls: MemberTls | undefined
  /** The members' Kerberos settings. Absent if they don't use Kerberos. */
  readonly kerberos?: KerberosSetup | undefined
  /**
   * The stage that the members have reached in switching to password authentication (see
   * `AUTH_STAGES`). Absent if they run without `spec.auth`.
   */
  readonly auth?: AuthStage | undefined
  /** When a restart of the whole cluster was last requested. */
  readonly restartAsked: string | undefined
  /** The zoo.cfg that new voters currently get, if there is one. */
  readonly zooCfg: string | undefined
  /** For each StatefulSet, the time at which `kubectl rollout restart` was last run on it. */
  readonly restartedAt: ReadonlyMap<string, string>
  /**
   * The voters that must wipe their disks, because the data dates from before they were removed
   * from the ensemble. Maps each id to the configuration version that removed the voter.
   */
  readonly wipes: ReadonlyMap<number, string>
  /**
   * The voters whose disks were restored from a snapshot. Maps each id to the uid of the ZkCluster
   * that restored the disk.
   */
  readonly restored: ReadonlyMap<number, string>
  /**
   * The voters whose disks existed before this ZkCluster. Maps each voter's id to the uid of its
   * PVC.
   */
  readonly inherited: ReadonlyMap<number, string>
  /**
   * The PVC settings of each volume. They are read from the voters' StatefulSet, whose claim
   * templates can't be changed. Absent if there is no StatefulSet.
   */
  readonly claimSettings?: ReadonlyMap<string, ClaimSettings> | undefined
  readonly drainPolicy?: DrainPolicy | undefined
  /** True if spec.stopped is set and no member has a pod. */
  readonly isStopped?: boolean
  /**
   * True if the archiver must stay stopped for now, because a voter needs the archiver's resources.
   */
  readonly isArchiverDisplaced?: boolean
  /**
   * The names of the StatefulSets that lack the anti-affinity rule for `separateNodes`, and that
   * the operator won't add it to yet. Adding the rule would restart their pods.
   */
  readonly postponedSeparations?: ReadonlySet<string>
  /**
   * The stored state of a migration from another ensemble. Absent unless members of the old
   * ensemble are part of this cluster.
   */
  readonly migration?: MigrationRecord | undefined
}

export interface ObserverPool {
  readonly resource: ZkObservers
  readonly firstId: number
  /**
   * The number of the pool's observers that can't start, because the nodes are full or a quota is
   * used up.
   */
  readonly waitingForRoom?: number
}

export interface DesiredInput {
  readonly cluster: ZkCluster
  readonly pools: readonly ObserverPool[]
  readonly settings: OperatorSettings
  readonly facts: ObservedFacts
}
