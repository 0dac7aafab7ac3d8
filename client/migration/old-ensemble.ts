/**
 * The port to the old ensemble of a migration. It needs only what every ZooKeeper allows: `srvr`
 * and sessions. The operator and `zk migrate` ask in the same way.
 */
import type { HostPort, Member, Membership } from '../../lib/wire/config-string.ts'
import type { Zxid } from '../../lib/wire/ids.ts'
import type { Mode } from '../../lib/wire/srvr.ts'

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
  readonly secretProblem?: string
}
