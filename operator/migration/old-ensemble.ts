/**
 * The operator's interface to the old ensemble of a migration, and the types that describe the
 * Kubernetes objects which run it.
 */

import type { OldMemberQueries } from '../../client/migration/old-ensemble.ts'
import type { HostPort } from '../../lib/wire/config-string.ts'
import type { JsonObject, Labels } from '../api/manifest.ts'
import type { OldServerSettings } from '../api/old-server-settings.ts'
import type { ExtraService, MigrationSource } from '../api/types.ts'
import type { ReconfigOutcome, Reconfiguration } from '../ports/ensemble-api.ts'

/** The data of a Secret, in base64. */
type SecretData = Readonly<Record<string, string | undefined>>

export interface OldCredentials {
  readonly superUser?: SecretData
  readonly sasl?: SecretData
  readonly tls?: SecretData
}

export interface OldEnsembleApi {
  questions(credentials: OldCredentials): OldMemberQueries
  /** Reconfigures the old ensemble. Rejects if no session could be opened. */
  reconfig(
    leader: HostPort,
    credentials: OldCredentials,
    change: Reconfiguration,
  ): Promise<ReconfigOutcome>
}

/** The address and settings that the operator uses to connect to an old member. */
export interface OldRef {
  readonly place: HostPort
  readonly source: MigrationSource
}

/** The StatefulSet of the old members. */
export interface OldWorkload {
  readonly namespace: string
  readonly name: string
  readonly layout: 'bitnami' | 'pravega' | 'zkcluster' | 'other'
  readonly release:
    | { readonly name: string; readonly namespace: string; readonly version: string }
    | undefined
  readonly labels: Labels
  readonly selector: JsonObject
  /** True if a change of the template doesn't restart any pod. */
  readonly isOnDelete: boolean
  readonly container: string
  /** The container's environment in the pod template. A variable with `valueFrom` maps to ''. */
  readonly variables: ReadonlyMap<string, string>
  readonly settings: OldServerSettings
  readonly hasScriptProbe: boolean
  /** True if a pod's data is deleted with the pod. */
  readonly isEphemeral: boolean
  /**
   * True if the old chart has a NetworkPolicy, and no additional policy admits the new members and
   * the operator yet.
   */
  readonly isIsolated: boolean
  readonly pods: readonly OldPod[]
  /** Services in the namespace of the ZkCluster that still lead clients to the old members. */
  readonly services: readonly OldService[]
}

export interface OldPod {
  readonly name: string
  /** When the pod was created or, if it is terminating, when it was deleted. */
  readonly changedMs: number | undefined
  /** When the pod became ready, or undefined if it isn't ready. */
  readonly readySinceMs: number | undefined
  /**
   * True if this pod must restart to get a setting that the migration needs. The pod template
   * already has the setting.
   */
  readonly needsRestart: boolean
  readonly hasScriptProbe: boolean
}

export interface OldService {
  readonly entry: ExtraService
  /** True if `helm uninstall` of the old release would delete the Service. */
  readonly goesWithRelease: boolean
}
