/**
 * The port to the old ensemble of a migration. It needs only what every ZooKeeper allows: `srvr`
 * and sessions. The operator and `zk migrate` ask in the same way.
 */

import type { HostPort, Member, Membership } from '../../lib/wire/config-string.ts'
import type { Zxid } from '../../lib/wire/ids.ts'
import type { Mode } from '../../lib/wire/srvr.ts'
import type { JsonObject } from '../api/manifest.ts'
import type { ExtraService, MigrationSource } from '../api/types.ts'
import type { ReconfigOutcome, Reconfiguration } from '../ports/ensemble-api.ts'

/** The answer to `srvr`. */
export interface OldState {
  /** Undefined: it does not serve. */
  readonly mode: Mode | undefined
  readonly version: string
  readonly zxid: Zxid
  /** Without the connection of the question. */
  readonly connections: number
}

/** What a session shows. */
export interface OldSession {
  /** The text of /zookeeper/config; empty if there is none. */
  readonly config: string
  readonly maxSessionTimeoutMs: number
}

/** An absent value could not be found out. */
export interface OldSettings {
  readonly mayReconfig?: boolean | undefined
  readonly skipsAcl?: boolean | undefined
  readonly isOfPravega?: boolean | undefined
  readonly tickTimeMs?: number | undefined
  /** Keys of zoo.cfg, and system properties without the prefix `zookeeper.`. */
  readonly keys?: ReadonlyMap<string, string> | undefined
  /** Members of an Apache ensemble show only those keys of zoo.cfg that become properties. */
  readonly hasAllKeys?: boolean | undefined
}

export interface Failure {
  readonly failure: string
}

/** Questions with one log-in. None of them changes a znode, and none rejects. */
export interface OldQuestions {
  state(place: HostPort): Promise<OldState | Failure>
  session(place: HostPort): Promise<OldSession | Failure>
  settings(place: HostPort, adminPort: number): Promise<OldSettings>
}

/** The data of a Secret, in base64. */
type SecretData = Readonly<Record<string, string | undefined>>

export interface OldCredentials {
  readonly superUser?: SecretData
  readonly sasl?: SecretData
  readonly tls?: SecretData
}

export interface OldEnsembleApi {
  questions(logins: OldCredentials): OldQuestions
  /** Rejects if no session could be opened. */
  reconfig(
    leader: HostPort,
    logins: OldCredentials,
    change: Reconfiguration,
  ): Promise<ReconfigOutcome>
}

/** How a step reaches an old member. */
export interface OldRef {
  readonly place: HostPort
  readonly source: MigrationSource
}

export interface OldServer {
  readonly place: HostPort
  /** Undefined: the configuration is unknown, and the user has named this server. */
  readonly member: Member | undefined
  readonly state: OldState | undefined
  readonly session: OldSession | undefined
  /** Why it has no state or no session. */
  readonly failure: string | undefined
}

export interface OldEnsemble {
  /** Undefined: no server has shown one. */
  readonly membership: Membership | undefined
  readonly servers: readonly OldServer[]
  /** Absent: they were not read, because no old member leads or votes have moved. */
  readonly settings?: OldSettings
  /** Why the servers were not asked: a Secret is unusable. */
  readonly lack?: string
}

/** The StatefulSet of the old members. */
export interface OldWorkload {
  readonly namespace: string
  readonly name: string
  readonly layout: 'bitnami' | 'pravega' | 'zkcluster' | 'other'
  readonly release:
    | { readonly name: string; readonly namespace: string; readonly version: string }
    | undefined
  readonly selector: JsonObject
  /** A change of the template restarts no pod. */
  readonly isOnDelete: boolean
  readonly container: string
  /** Those of new pods. A value that comes from elsewhere is empty. */
  readonly variables: ReadonlyMap<string, string>
  readonly hasScriptProbe: boolean
  /** The chart's NetworkPolicy exists, and the one that the status suggests does not. */
  readonly isIsolated: boolean
  readonly pods: readonly OldPod[]
  /** Services in the namespace of the ZkCluster that still lead clients to the old members. */
  readonly services: readonly OldService[]
}

export interface OldPod {
  readonly name: string
  /** Undefined: it is not ready. */
  readonly readySinceMs: number | undefined
  /** The template has a setting for the migration that this pod lacks. */
  readonly needsRestart: boolean
}

export interface OldService {
  readonly entry: ExtraService
  /** `helm uninstall` of the old release would delete it. */
  readonly goesWithRelease: boolean
}
