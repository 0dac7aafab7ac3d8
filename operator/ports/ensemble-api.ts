/**
 * The operator's interface to the members of an ensemble. Through it, the operator queries their
 * state, reconfigures them, hands over leadership, closes client connections and starts recoveries.
 */

import type { ShedRequest } from '../../lib/base/rebalance.ts'
import type { PeerId, Zxid } from '../../lib/wire/ids.ts'
import type { ArchiverStatus } from '../../lib/wire/status/archiver-status.ts'
import type { SelfCheck } from '../../lib/wire/status/self-check.ts'
import type { DelayFinding } from '../../lib/wire/status/slow-members.ts'

export type MemberRole = 'leader' | 'follower' | 'observer' | 'looking'

/** Facts that only a leader knows. */
export interface LeaderAnswer {
  readonly syncedFollowers: number
  readonly syncedNonVotingFollowers: number
  readonly syncedObservers: number
  readonly leadingForMs: number
}

/** Free space on the volumes of a member. */
export interface DiskSpace {
  readonly freeBytes: number
  /** The size of the member's largest snapshot, or 0 if it has none. */
  readonly snapshotBytes: number
  /** Set if transaction logs have their own volume. */
  readonly logFreeBytes?: number
}

/** A member's load during the last ten seconds (node/admin/load-meter.ts). */
export interface MemberLoad {
  readonly utilizationPercent: number
  /** The part of `utilizationPercent` that writes cause. */
  readonly writePercent: number
  readonly readsPerSecond: number
  /** The percentage of the requests that came from the busiest connection. */
  readonly busiestClientPercent: number
  /** Connections whose sessions own ephemeral znodes. */
  readonly ephemeralOwners: number
  /** The share of the requests that came from connections whose sessions own ephemeral znodes. */
  readonly ownerRequestPercent?: number | undefined
  /**
   * The percentage of time in which the member was either using a CPU core or waiting for one. The
   * value is the highest of the recent samples.
   */
  readonly cpuPressurePercent?: number | undefined
  /** 99th percentile of the time to flush the transaction log. */
  readonly flushMs: number
  readonly treeBytes: number
}

/** A member's report about itself. */
export interface MemberAnswer {
  readonly id: PeerId
  readonly role: MemberRole
  /** True if the member is in the broadcast phase and serves clients. */
  readonly isServing: boolean
  /** True if the member may vote in the configuration that it has committed. */
  readonly isVoting: boolean
  readonly zxid: Zxid
  readonly version: string
  /**
   * The `server.N=` and `version=` lines of the committed configuration. Undefined while the member
   * isn't serving clients.
   */
  readonly membership: string | undefined
  /**
   * The version of the newest configuration that the member has seen. During a reconfiguration, it
   * is higher than the committed version. Undefined if the member doesn't report it.
   */
  readonly lastSeenConfig: bigint | undefined
  readonly leader: LeaderAnswer | undefined
  readonly connections: number
  /** The 99th percentile of read latency, or undefined if there were no reads. */
  readonly readLatencyMs: number | undefined
  /** Absent while the member doesn't serve clients. */
  readonly load?: MemberLoad | undefined
  /** A hash of the reloadable settings that the member is currently using. */
  readonly settings: string | undefined
  /** The revision of the member's JAAS file, if the file has one. */
  readonly loginRevision?: number | undefined
  /**
   * The fingerprint of the certificate that the member presents to other members, followed by the
   * fingerprints of its CAs.
   */
  readonly certificates?: readonly string[] | undefined
  /** The member's disk space, if it reports that. */
  readonly space: DiskSpace | undefined
  /**
   * Why the member refuses to join the ensemble, if the transaction history on its disk differs
   * from the ensemble's.
   */
  readonly refusal: string | undefined
  /**
   * Set if the member has detected that a second ensemble exists. The text describes that split.
   */
  readonly split?: string | undefined
  /** The folders into which the member has moved data that it no longer uses. */
  readonly setAside: readonly string[]
  /** Set while files that the member needs are gone, so that its data is only in its memory. */
  readonly lostFiles?: string | undefined
  /** The member's latest self-check, and those that it has heard from the other voters. */
  readonly checks?: readonly SelfCheck[] | undefined
  /** Describes what the member currently rejects because it is short of memory. */
  readonly memoryTrouble?: string | undefined
  /** True if the tree has reached this member's limit, or the lower limit of another voter. */
  readonly isTreeFull?: boolean
  /** The memory that the member may use in total. */
  readonly memoryLimitBytes?: number | undefined
  /** The members and network links that this member has found to be slow. */
  readonly slow?: readonly DelayFinding[]
  /**
   * The host names of other members that this member couldn't resolve, each with its error code.
   */
  readonly failedLookups?: Readonly<Record<string, string>>
  /**
   * What the member has seen of the old ensemble. Present only if the member started during a
   * migration.
   */
  readonly shadow?: ShadowAnswer | undefined
}

/**
 * During a migration, what a new member has seen of the old ensemble since the member's process
 * started.
 */
export interface ShadowAnswer {
  /** The ids of the members that have connected to the new member's election port. */
  readonly calledBy: readonly PeerId[]
  readonly hasComparedDigests: boolean
  readonly digestMismatches: number
  readonly treeBytes: number
}

/** Describes the data on a member's disk. A member reports this even without a quorum. */
export interface DiskAnswer {
  readonly id: PeerId
  readonly znodes: number
  readonly zxid: Zxid
  /** The time of the last change to a znode, or undefined if there was none. */
  readonly lastWrite: string | undefined
  readonly ensembleId: string
  /** The epoch of the last recovery that the disk knows of, or 0 if there was none. */
  readonly epochRecovered: number
  /** The voters in the member's configuration. */
  readonly voters: readonly PeerId[]
  /**
   * True if the members' transaction histories conflict, and this member is waiting for an
   * administrator to choose one.
   */
  readonly isConflict: boolean
  /** A token that identifies the reported state. A request to recover must include it. */
  readonly token?: string | undefined
}

/** What the operator needs to log in to one member. */
export interface Credentials {
  /** `user:password` */
  readonly digest: string
  /** Set if the member's AdminServer has TLS. The password then goes only to a verified member. */
  readonly trust?: MemberTrust
}

/** The public content of the Secret that a member uses for TLS with other members, as PEM. */
export interface MemberTrust {
  readonly secretName: string
  readonly certificate: string
  readonly authorities: string
}

export interface Reconfiguration {
  /** The configuration lines of the joining members, such as `server.4=...`. */
  readonly joining: readonly string[]
  readonly leaving: readonly PeerId[]
  /**
   * The configuration version on which the change is based. The leader rejects the change if its
   * own version differs.
   */
  readonly ifVersion: bigint
}

export type ReconfigOutcome =
  | { readonly ok: true }
  /** `reason` is the name of ZooKeeper's error, such as NEWCONFIGNOQUORUM. */
  | { readonly ok: false; readonly reason: string }

export interface EnsembleApi {
  /**
   * Asks the archiver for its status. It never rejects, and returns undefined if there is no answer
   * in time.
   */
  describeArchiver(host: string): Promise<ArchiverStatus | undefined>
  /**
   * Asks the archiver for a full copy of the data. Repeating a request with the same `name` doesn't
   * make another copy. Returns an error message if the request fails.
   */
  requestCopy(host: string, token: string, name: string): Promise<string | undefined>
  /**
   * Asks a member for its state. It never rejects, and returns undefined if there is no answer in
   * time. A member whose pod is ready gets more time, because it is more likely to be busy than
   * gone.
   */
  describe(host: string, isReady?: boolean): Promise<MemberAnswer | undefined>
  /**
   * Makes the voters examine themselves now, so that `describe` returns fresh self-checks. Never
   * rejects.
   */
  examine(host: string): Promise<void>
  /**
   * Asks a member what its disk holds. Never rejects. Returns undefined if there is no answer, or
   * if the member's version doesn't support recovery.
   */
  describeDisk(host: string): Promise<DiskAnswer | undefined>
  /**
   * Recovers the ensemble from the data of the member at `host`. If `voters` is given, all other
   * members become observers. The member refuses if `token` no longer matches the state of its
   * disk. Returns an error message if the request fails.
   */
  recover(
    host: string,
    as: Credentials,
    voters: readonly PeerId[] | undefined,
    token: string | undefined,
  ): Promise<string | undefined>
  /**
   * Sends a reconfiguration. Rejects if the outcome is unknown. In that case, the next
   * reconciliation finds out whether the change was applied.
   */
  reconfig(host: string, as: Credentials, change: Reconfiguration): Promise<ReconfigOutcome>
  /**
   * Asks the leader at `host` to hand over leadership to the member `to`, or to any follower if
   * `to` is undefined. Returns an error message if the request fails.
   */
  handOver(host: string, as: Credentials, to: PeerId | undefined): Promise<string | undefined>
  /**
   * Asks a member to close the share of its client connections that `request` specifies. Returns
   * the number of closed connections, or an error message.
   */
  shed(host: string, as: Credentials, request: ShedRequest): Promise<number | string>
}
