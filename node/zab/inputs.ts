/**
 * The inputs of consensus, which are the events that can happen to a member. The code around `Peer`
 * (node/server.ts, the simulator) turns socket, disk and timer events into these values. The
 * comment on each input says what the caller must guarantee.
 */
import type { Membership } from '../../lib/wire/config-string.ts'
import type { Lineage } from '../../lib/wire/disk-report.ts'
import type { PeerId, Zxid } from '../../lib/wire/ids.ts'
import type { Notification } from '../../lib/wire/notification.ts'
import type { QuorumPacket } from '../../lib/wire/records/quorum.ts'

/**
 * Identifies one connection on a quorum port. An id is never used again after `linkDown` or
 * `close`.
 */
export type LinkId = number

/**
 * One transaction, opaque except for its zxid: the bytes of the log entry (header, body, digest).
 * `deliver` returns the same object that was given to `propose`, so the pipeline may attach its own
 * fields to it.
 */
export interface Entry {
  readonly zxid: Zxid
  readonly bytes: Uint8Array
}

/** A piece of the log on disk. */
export interface LogSlice {
  /** The transaction directly before the first entry. */
  readonly base: Zxid
  /** The log entry of `base`, if the reader asked for what follows that transaction. */
  readonly baseEntry?: Uint8Array | undefined
  /** At least one entry. */
  readonly entries: readonly Entry[]
}

/** What a member's disk and memory hold between two roles. */
export interface DurableState {
  /**
   * The last durable transaction that follows the snapshot without a gap. It is 0 if there is none,
   * and -1 if the disk was lost.
   */
  readonly lastLogged: Zxid
  /** Last transaction that the tree in memory contains; never above lastLogged. */
  readonly delivered: Zxid
  readonly acceptedEpoch: number
  readonly currentEpoch: number
  /**
   * The id of the ensemble that the data belongs to. It is undefined if none is stored, as in
   * Apache's data.
   */
  readonly ensembleId?: bigint | undefined
  /**
   * A transaction that was committed and is in the log. This zxid may lag behind the last commit,
   * but is never ahead of it. It is undefined if no commit is known.
   */
  readonly committed?: Zxid | undefined
  /**
   * True if the disk has lost transactions. Either the log ends before `committed`, or it had a gap
   * and everything after the gap was set aside.
   */
  readonly isIncomplete?: boolean
  /**
   * If transactions are missing from the middle of the log, the zxid of a transaction after them.
   */
  readonly holeUpTo?: Zxid | undefined
  /**
   * What the disk records about the origin of its history. Its terms are used only if `recent` is
   * set too.
   */
  readonly lineage?: Lineage | undefined
  /**
   * The newest entries of the log. They end with `lastLogged`, and include at least everything
   * after `delivered`. Undefined if the entries that consensus has in memory are still correct up
   * to `lastLogged`.
   */
  readonly recent: { readonly base: Zxid; readonly entries: readonly Entry[] } | undefined
}

/** What the tree in memory holds. */
export interface TreeFacts {
  readonly lastZxid: Zxid
  /** The zxid of the newest change that a client made (`DiskReport`). */
  readonly lastWrite: Zxid
  readonly lastWriteMs: number
  readonly znodes: number
}

/**
 * An administrator's decision that this member's data is the right history. `recoveryRefusal` must
 * have allowed it.
 */
export interface RecoveryOrder {
  /** The new voters, or undefined if they stay as they are. */
  readonly voters: readonly PeerId[] | undefined
  readonly wallMs: number
  /** The number of sessions in this member's database. */
  readonly sessions: number
  /** A random number, from which the ensemble's new id is made. */
  readonly id: bigint
}

export interface HandOverRequest {
  /** The wanted successor. If undefined, any synchronised voter will do. */
  readonly to: PeerId | undefined
  /** Voters that are chosen as the successor only if no other voter can take over. */
  readonly avoided?: readonly PeerId[]
  /**
   * Set if the leader hands over because it is slow. The successor gets this much extra time to
   * answer. If the hand-over fails and an election follows, the former leader prefers other
   * candidates to itself.
   */
  readonly extraWaitMs?: number
}

export const AlarmName = {
  notify: 'notify',
  /** An observer that lost its leader begins to look for one. */
  startElection: 'startElection',
  finalize: 'finalize',
  connect: 'connect',
  tick: 'tick',
  /** A learner checks whether it has heard from its leader. */
  watch: 'watch',
  /** A leader pings between two half ticks. */
  ping: 'ping',
  /** A leader that lost its quorum through a broken link checks whether the quorum is back. */
  quorum: 'quorum',
  /** The next slice of a long history. */
  catchUp: 'catchUp',
  /**
   * The leader checks that the proposals which it sent to only some followers have been committed.
   */
  deferred: 'deferred',
  /**
   * The deadline in a hand-over. On the old leader, the successor should have answered by now. On a
   * learner, the successor should have shown that it is up.
   */
  handOver: 'handOver',
} as const
/** The name of an alarm. Setting an alarm again or clearing it cancels its earlier deadline. */
export type AlarmName = (typeof AlarmName)[keyof typeof AlarmName]

export type Input =
  /** The member starts taking part. This input comes only once. */
  | { readonly on: 'start' }
  /** The process will exit soon, so this member must not be elected any more. */
  | { readonly on: 'stopping' }
  /**
   * A notification that another member has sent over an election connection. It never comes from
   * this member itself.
   */
  | { readonly on: 'vote'; readonly from: PeerId; readonly notification: Notification }
  /**
   * The election connection to a member broke, or was restored. After `peerDown`, consensus stops
   * waiting for that member sooner. After `peerUp`, it sends the member its current vote, and no
   * longer assumes that the member has the same disk as before.
   */
  | { readonly on: 'peerDown'; readonly peer: PeerId }
  | { readonly on: 'peerUp'; readonly peer: PeerId }
  /** A learner has connected to our quorum port, or to our port for observers. */
  | { readonly on: 'accepted'; readonly link: LinkId }
  /** Outcome of a `connect`. */
  | { readonly on: 'connected'; readonly attempt: number; readonly link: LinkId }
  | { readonly on: 'connectFailed'; readonly attempt: number }
  | { readonly on: 'linkDown'; readonly link: LinkId }
  /** One packet, or consecutive PROPOSALs, or consecutive REQUESTs. */
  | { readonly on: 'packets'; readonly link: LinkId; readonly packets: readonly QuorumPacket[] }
  /**
   * A SNAP and its whole snapshot have been received. The snapshot is kept ready, but hasn't
   * replaced the tree yet.
   */
  | {
      readonly on: 'snapshot'
      readonly link: LinkId
      readonly zxid: Zxid
      /**
       * Whether the snapshot can be a later state of the local tree (node/tree/continuation.ts).
       */
      readonly continues: 'yes' | 'behind' | 'unrelated' | 'unclear' | 'no'
    }
  /** A long transfer on this link makes progress. */
  | { readonly on: 'progress'; readonly link: LinkId }
  /**
   * Every appended entry up to here is durable. `isQuick` says that this disk syncs almost
   * instantly.
   */
  | { readonly on: 'durable'; readonly upTo: Zxid; readonly isQuick: boolean }
  /** All steps of the `persist` with this token are durable and its packets are on their way. */
  | { readonly on: 'persisted'; readonly token: number }
  /** A long `persist` makes progress. */
  | { readonly on: 'persisting' }
  /**
   * The `persist` with this token failed, because the log can't be truncated at the requested zxid.
   * Nothing was changed.
   */
  | { readonly on: 'notTruncated'; readonly token: number }
  /**
   * The answer to `readLog`. The slice is undefined if a snapshot is cheaper, or if the log has a
   * gap.
   */
  | { readonly on: 'logRead'; readonly token: number; readonly slice: LogSlice | undefined }
  /** A write or sync failed. Only what was reported durable before counts as durable. */
  | { readonly on: 'diskFailed'; readonly reason: string }
  /** The tree of this member differs from the leader's at the same transaction. */
  | { readonly on: 'wrongTree' }
  /** Another history is about to replace everything on disk. */
  | { readonly on: 'replaced' }
  /** An administrator has ordered a recovery. It is answered with `recovered`. */
  | { readonly on: 'recover'; readonly order: RecoveryOrder }
  /** Answer to `settle`. */
  | { readonly on: 'settled'; readonly generation: number; readonly state: DurableState }
  | { readonly on: 'alarm'; readonly name: AlarmName }
  /** Answer to `askOracle`: the oracle's verdict at this moment. */
  | { readonly on: 'oracle'; readonly token: number; readonly mayLeadAlone: boolean }
  /**
   * On the leader, the next transactions to propose. A reconfig comes alone, with the `config` that
   * it proposes.
   */
  | { readonly on: 'propose'; readonly entries: readonly Entry[]; readonly config?: Membership }
  /**
   * On a learner, REQUESTs or REVALIDATEs for the leader. They are dropped if there is no leader.
   */
  | { readonly on: 'forward'; readonly packets: readonly QuorumPacket[] }
  /**
   * On the leader, the pipeline's answer to a learner's REVALIDATE, which asks whether a session is
   * still valid.
   */
  | { readonly on: 'answer'; readonly link: LinkId; readonly packet: QuorumPacket }
  /**
   * On the leader, a sync request. If `link` is set, the request comes from a client of that
   * learner, and is answered with a SYNC packet on the link. Otherwise it comes from a client of
   * this member, and is answered with the effect `synced` and the same token. This input comes
   * after the proposals of all earlier requests.
   */
  | { readonly on: 'sync'; readonly token: number; readonly link: LinkId | undefined }
  /** On the leader, a request to hand over to `to`, or to any synchronised voter. */
  | ({ readonly on: 'handOver' } & HandOverRequest)

/** The inputs that `Peer` passes to the current role. It handles the others itself. */
export type RoleInput = Exclude<
  Input,
  {
    on:
      | 'start'
      | 'stopping'
      | 'vote'
      | 'peerDown'
      | 'peerUp'
      | 'settled'
      | 'diskFailed'
      | 'replaced'
      | 'recover'
  }
>
