/**
 * The inputs of consensus, which are the events that can happen to a member. The code around `Peer`
 * (node/server.ts, the simulator) turns socket, disk and timer events into these values. The
 * comment on each input says what the caller must guarantee.
 */
import type { Membership } from '../../lib/wire/config-string.ts'
import type { Lineage } from '../../lib/wire/disk-report.ts'
import type { Notification } from '../../lib/wire/frames/notification.ts'
import type { PeerId, Zxid } from '../../lib/wire/ids.ts'
import type { QuorumPacket } from '../../lib/wire/records/quorum.ts'

/**
 * Identifies one connection on a quorum port. An id is never used again after `linkDown` or
 * `close`.
 */
export type LinkId = number

/**
 * One transaction. `bytes` is its log entry (header, body, digest), which the consensus protocol
 * treats as opaque. The effect `deliver` passes back the same object that was given to `propose`,
 * so the request pipeline may attach its own fields to it.
 */
export interface TxnEntry {
  readonly zxid: Zxid
  readonly bytes: Uint8Array
}

/** Consecutive entries that were read from the transaction log on disk. */
export interface LogSlice {
  /** The transaction directly before the first entry. */
  readonly base: Zxid
  /**
   * The log entry of `base`. It is present only if `base` equals the zxid `after` in the `readLog`
   * effect that asked for these entries.
   */
  readonly baseEntry?: Uint8Array | undefined
  /** The entries after `base`. There is always at least one. */
  readonly entries: readonly TxnEntry[]
}

/**
 * What a member has on disk and in memory before it takes a new role, such as leader or follower.
 */
export interface DurableState {
  /**
   * The zxid up to which the snapshot and the log hold all transactions durably, without a gap. It
   * is 0 if there are no transactions, and -1 if the member has lost its data.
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
   * If transactions are missing from the middle of the log, this is the zxid of a transaction after
   * the missing ones. Otherwise it is undefined.
   */
  readonly holeUpTo?: Zxid | undefined
  /** True if the tree that was loaded from the files has failed its digest. */
  readonly isTreeWrong?: boolean
  /**
   * What the disk records about the history's recent epochs, and about its last recovery from a
   * lost quorum. The list of epochs (`lineage.terms`) is ignored if the field `recent` is
   * undefined.
   */
  readonly lineage?: Lineage | undefined
  /**
   * The configurations in the member's files. They differ from what consensus has asked for if some
   * steps were never carried out. Undefined if consensus already knows them.
   */
  readonly configs?: { readonly committed: Membership; readonly lastSeen: Membership } | undefined
  /**
   * The newest entries of the log. They end with `lastLogged`, and include at least everything
   * after `delivered`. The field is undefined if the consensus protocol already has the correct
   * entries up to `lastLogged` in memory.
   */
  readonly recent: { readonly base: Zxid; readonly entries: readonly TxnEntry[] } | undefined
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
  /**
   * The voter that should become the next leader. If it is undefined, any synchronised voter will
   * do.
   */
  readonly to: PeerId | undefined
  /** Another voter becomes the successor only if none of these can take over. */
  readonly preferred?: readonly PeerId[] | undefined
  /**
   * Extra time for the successor to answer. It is set only if the leader is handing over by its own
   * decision. If such a hand-over fails, the former leader prefers the other candidates in the
   * election that follows.
   */
  readonly extraWaitMs?: number
}

export const AlarmName = {
  notify: 'notify',
  /**
   * Ends the delay before a member starts looking for a leader, for example after an observer has
   * lost its leader.
   */
  startElection: 'startElection',
  finalize: 'finalize',
  connect: 'connect',
  tick: 'tick',
  /** A learner checks whether it has heard from its leader. */
  leaderCheck: 'leaderCheck',
  /** The leader sends an extra ping between its regular pings, which come every half tick. */
  ping: 'ping',
  /** The leader checks whether it has regained the quorum that it lost when a link broke. */
  quorum: 'quorum',
  /**
   * It is time to send the next batch of past transactions to the learners that are catching up.
   */
  catchUp: 'catchUp',
  /**
   * The leader sends some followers each proposal only together with its commit
   * (`deferred-proposals.ts`). At this alarm, it checks whether those commits are taking too long.
   */
  deferred: 'deferred',
  /**
   * The deadline in a hand-over of the leadership. The old leader waits until this alarm for its
   * chosen successor to answer. A learner waits until this alarm for a sign of life from the
   * successor.
   */
  handOver: 'handOver',
} as const
/** The name of an alarm. Setting an alarm again or clearing it cancels its earlier deadline. */
export type AlarmName = (typeof AlarmName)[keyof typeof AlarmName]

export type PeerInput =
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
   * The election connection to `peer` has broken (`peerDown`) or has opened (`peerUp`). After
   * `peerDown`, this member waits less long for that peer, for example in an election. After
   * `peerUp`, this member sends the peer its current vote. It also stops assuming that the peer
   * still has the data from its last synchronisation, because the peer's disk may have been
   * replaced.
   */
  | { readonly on: 'peerDown'; readonly peer: PeerId }
  | { readonly on: 'peerUp'; readonly peer: PeerId }
  /** A learner has connected to our quorum port, or to our port for observers. */
  | { readonly on: 'accepted'; readonly link: LinkId }
  /** Outcome of a `connect`. */
  | { readonly on: 'connected'; readonly attempt: number; readonly link: LinkId }
  | { readonly on: 'connectFailed'; readonly attempt: number }
  | { readonly on: 'linkDown'; readonly link: LinkId }
  /**
   * Packets have arrived on a link. The list holds a single packet, a run of PROPOSALs, or a run of
   * REQUESTs.
   */
  | { readonly on: 'packets'; readonly link: LinkId; readonly packets: readonly QuorumPacket[] }
  /**
   * A SNAP packet and the whole snapshot after it have been received. The snapshot hasn't replaced
   * this member's tree yet.
   */
  | {
      readonly on: 'snapshot'
      readonly link: LinkId
      readonly zxid: Zxid
      /**
       * Whether the snapshot could be a later state of this member's tree.
       * node/tree/continuation.ts explains the values.
       */
      readonly continues: 'yes' | 'behind' | 'unrelated' | 'unclear' | 'no'
    }
  /** A long transfer on this link is still making progress. */
  | { readonly on: 'progress'; readonly link: LinkId }
  /**
   * All appended entries up to `upTo` are durable. `isQuick` is true if an fsync on this disk is
   * almost instant.
   */
  | { readonly on: 'durable'; readonly upTo: Zxid; readonly isQuick: boolean }
  /**
   * The `persist` effect with this token has finished: all of its changes are durable, and its
   * packets are being sent.
   */
  | { readonly on: 'persisted'; readonly token: number }
  /** A long-running `persist` effect is still making progress. */
  | { readonly on: 'persisting' }
  /**
   * The `persist` with this token failed, because the log can't be truncated at the requested zxid.
   * Nothing was changed.
   */
  | { readonly on: 'notTruncated'; readonly token: number }
  /**
   * The answer to `readLog`. `slice` is undefined if the log has a gap, or if sending the learner a
   * snapshot would be cheaper than sending the transactions.
   */
  | { readonly on: 'logRead'; readonly token: number; readonly slice: LogSlice | undefined }
  /**
   * A write or an fsync has failed. Only the data that was already reported as durable can be
   * assumed to be on disk.
   */
  | { readonly on: 'diskFailed'; readonly reason: string }
  /** The tree of this member differs from the leader's at the same transaction. */
  | { readonly on: 'wrongTree' }
  /** A restore is about to replace everything on disk with another history. */
  | { readonly on: 'replaced' }
  /** An administrator has ordered a recovery. It is answered with `recovered`. */
  | { readonly on: 'recover'; readonly order: RecoveryOrder }
  /** Answer to `settle`. */
  | { readonly on: 'settled'; readonly generation: number; readonly state: DurableState }
  | { readonly on: 'alarm'; readonly name: AlarmName }
  /**
   * The answer to `askOracle`: whether the oracle currently allows this member to continue without
   * the other voter.
   */
  | { readonly on: 'oracle'; readonly token: number; readonly mayLeadAlone: boolean }
  /**
   * On the leader, the next transactions to propose. A reconfig must be the only entry, and
   * `config` is then the configuration that it proposes.
   */
  | { readonly on: 'propose'; readonly entries: readonly TxnEntry[]; readonly config?: Membership }
  /**
   * On a learner, REQUESTs or REVALIDATEs for the leader. They are dropped if there is no leader.
   */
  | { readonly on: 'forward'; readonly packets: readonly QuorumPacket[] }
  /**
   * On the leader, the reply to send for a learner's REVALIDATE, which asks whether a session is
   * still valid. The reply comes from the request pipeline.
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
  PeerInput,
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
