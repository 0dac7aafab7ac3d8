/**
 * The interface to the old ensemble of a migration. It needs only what every ZooKeeper allows:
 * `srvr` and sessions. The operator and `zk migrate` both use it.
 */
import type { HostPort, Member, Membership } from '../../lib/wire/config-string.ts'
import type { Zxid } from '../../lib/wire/ids.ts'
import type { SrvrMode } from '../../lib/wire/status/srvr.ts'

/** The answer to `srvr`. */
export interface OldMemberState {
  /** The server's mode, or undefined if it does not serve. */
  readonly mode: SrvrMode | undefined
  readonly version: string
  readonly zxid: Zxid
  /** The number of client connections, not counting the one that asked. */
  readonly connections: number
}

/** What a short session reveals about an old server. */
export interface OldSession {
  /** The text of /zookeeper/config; empty if there is none. */
  readonly config: string
  readonly maxSessionTimeoutMs: number
}

/** The settings of the old ensemble. A field is absent if its value could not be determined. */
export interface OldSettings {
  readonly mayReconfig?: boolean | undefined
  readonly skipsAcl?: boolean | undefined
  readonly isOfPravega?: boolean | undefined
  readonly tickTimeMs?: number | undefined
  /** Keys of zoo.cfg, and system properties without the prefix `zookeeper.`. */
  readonly keys?: ReadonlyMap<string, string> | undefined
  /**
   * Whether `keys` contains all of the server's settings. This is false for a member of an Apache
   * ensemble. Such a member reveals a key of zoo.cfg only if it has turned that key into a system
   * property.
   */
  readonly hasAllKeys?: boolean | undefined
  /**
   * Further values, which are known even without an AdminServer or which `keys` doesn't show. A
   * setting that is missing here may have any value.
   */
  readonly moreKeys?: ReadonlyMap<string, string> | undefined
}

export interface QueryFailure {
  readonly failure: string
}

/**
 * The queries to the old servers, all with the same credentials. The queries never change a znode,
 * and their promises never reject.
 */
export interface OldMemberQueries {
  state(place: HostPort): Promise<OldMemberState | QueryFailure>
  session(place: HostPort): Promise<OldSession | QueryFailure>
  settings(place: HostPort, adminPort: number): Promise<OldSettings>
}

export interface OldServer {
  readonly place: HostPort
  /**
   * The server's entry in the ensemble's configuration. It is undefined if the configuration is
   * unknown, and we know of this server only because the user named it.
   */
  readonly member: Member | undefined
  readonly state: OldMemberState | undefined
  readonly session: OldSession | undefined
  /** Why the server's state or session could not be read. */
  readonly failure: string | undefined
}

export interface OldEnsemble {
  /** The ensemble's configuration, or undefined if no server has returned one. */
  readonly membership: Membership | undefined
  readonly servers: readonly OldServer[]
  /**
   * Absent if the settings weren't read. That happens when no old member is the leader, or when the
   * new members have already replaced the old ones as voters.
   */
  readonly settings?: OldSettings
  /** Set if the servers weren't asked because a Secret is unusable. It describes the problem. */
  readonly secretProblem?: string
}
