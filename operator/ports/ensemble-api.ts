/**
 * The operator's interface to the members: the answers of their admin commands, one conditional
 * reconfiguration, the hand-over of leadership, the shedding of clients, and the recovery.
 */

import type { ShedRequest } from '../../lib/base/rebalance.ts'
import type { ArchiverStatus } from '../../lib/wire/archiver-status.ts'
import type { PeerId, Zxid } from '../../lib/wire/ids.ts'
import type { DelayFinding } from '../../lib/wire/slow-members.ts'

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
  /** The share of the requests that came from one connection. */
  readonly busiestClientPercent: number
  /** Connections whose sessions own ephemeral znodes. */
  readonly ephemeralOwners: number
  /** The share of the requests that came from those connections. Reported from 0.4.0 on. */
  readonly ownerRequestPercent?: number | undefined
  /** The recent peak of the time that it ran or waited for a core. Reported from 0.4.0 on. */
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
   * Server lines and `version=` of the committed configuration; undefined while it does not serve.
   */
  readonly membership: string | undefined
  /**
   * Version of the newest configuration that it has seen. During a reconfiguration, that is above
   * the committed one. It is undefined if the member doesn't report it.
   */
  readonly lastSeenConfig: bigint | undefined
  readonly leader: LeaderAnswer | undefined
  readonly connections: number
  /** The 99th percentile of read latency, or undefined if there were no reads. */
  readonly readLatencyMs: number | undefined
  /** The member's load, which it reports from 0.3.0 on. */
  readonly load?: MemberLoad | undefined
  /** A hash of the reloadable settings that the member has in force. */
  readonly settings: string | undefined
  /** The revision of the member's JAAS file, if the file has one. */
  readonly loginRevision?: number | undefined
  /** Fingerprints of its certificate for other members, then of its CAs. Reported from 0.4.0 on. */
  readonly certificates?: readonly string[] | undefined
  /** Absent if the member's version ignores the subtrees of users. */
  readonly confinesUsers?: boolean
  /**
   * True if the member limits the memory of clients, which distinguishes release 0.2.0 from its
   * development build.
   */
  readonly hasClientBudget?: boolean
  /** The member's disk space, if it reports that. */
  readonly space: DiskSpace | undefined
  /** Why the member stays out of the ensemble, if its disk holds another history. */
  readonly refusal: string | undefined
  /** Describes a second ensemble that the member has detected. */
  readonly split?: string | undefined
  /** Folders with data that it has set aside. */
  readonly setAside: readonly string[]
  /** What the member refuses for lack of memory. */
  readonly memoryProblem?: string | undefined
  /** The members and links that it has found to be slow. Reported from 0.5.0 on. */
  readonly slow?: readonly DelayFinding[]
  /** The error code for each member's name that it couldn't resolve. Reported from 0.5.0 on. */
  readonly failedLookups?: Readonly<Record<string, string>>
  /** Reported only by a member that started during a migration. */
  readonly shadow?: ShadowAnswer | undefined
}

/** What a new member has seen of the old ensemble since its process started. */
export interface ShadowAnswer {
  /** Members that have opened a connection to it. */
  readonly calledBy: readonly PeerId[]
  readonly hasComparedDigests: boolean
  readonly digestMismatches: number
  readonly treeBytes: number
}

/** What the disk of a member holds. It also answers without a quorum. */
export interface DiskAnswer {
  readonly id: PeerId
  readonly znodes: number
  readonly zxid: Zxid
  /** The time of the last change to a znode, or undefined if there was none. */
  readonly lastWrite: string | undefined
  readonly ensembleId: string
  /** The epoch of the last recovery that the disk knows of, or 0 if there was none. */
  readonly epochRecovered: number
  /** The voters of its configuration. */
  readonly voters: readonly PeerId[]
  /** True if the member waits for an administrator to choose between histories. */
  readonly isConflict: boolean
  /** A token for this state, which a recovery must present. Older members don't send one. */
  readonly token?: string | undefined
}

/** Digest credentials of the operator, `user:password`. */
export interface Credentials {
  readonly digest: string
}

export interface Reconfiguration {
  /** The server lines of the joining members, such as `server.4=...`. */
  readonly joining: readonly string[]
  readonly leaving: readonly PeerId[]
  /** The version that the change was decided on. The leader refuses it for any other version. */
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
  /** Asks the archiver for a full copy, once for each name. Returns the refusal, if any. */
  requestCopy(host: string, token: string, name: string): Promise<string | undefined>
  /**
   * Asks a member for its state. It never rejects, and returns undefined if there is no answer in
   * time. A member whose pod is ready gets more time, because it is more likely to be busy than
   * gone.
   */
  describe(host: string, isReady?: boolean): Promise<MemberAnswer | undefined>
  /**
   * Asks what a member's disk holds. It never rejects, and returns undefined if there is no answer
   * or the member is too old to recover.
   */
  describeDisk(host: string): Promise<DiskAnswer | undefined>
  /**
   * Makes the history at `host` the chosen one. With `voters`, all other members become observers.
   * The member refuses if `token` is no longer that of its disk. Returns the refusal, if any.
   */
  recover(
    host: string,
    as: Credentials,
    voters: readonly PeerId[] | undefined,
    token: string | undefined,
  ): Promise<string | undefined>
  /**
   * Sends a reconfiguration. Rejects if the outcome is unknown, which the next reconciliation then
   * finds out.
   */
  reconfig(host: string, as: Credentials, change: Reconfiguration): Promise<ReconfigOutcome>
  /**
   * Asks the leader at `host` to hand over to `to`, or to any follower. Returns the
   * refusal, if any.
   */
  handOver(host: string, as: Credentials, to: PeerId | undefined): Promise<string | undefined>
  /** Closes this share of the client connections. Returns their number, or the refusal. */
  shed(host: string, as: Credentials, request: ShedRequest): Promise<number | string>
}
