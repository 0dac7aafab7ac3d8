import type { Zxid } from '../../lib/wire/ids.ts'

/** A member's vote for a leader. Votes are compared by epoch, then zxid, then id. */
export interface Vote {
  /** NO_VOTE if the member votes for no leader. */
  readonly leader: bigint
  readonly zxid: Zxid
  readonly round: bigint
  readonly peerEpoch: bigint
}

/** How an election ends. */
export interface Decision extends Vote {
  /**
   * The leader already has its quorum without this member. If false, the quorum includes this
   * member.
   */
  readonly isEstablished: boolean
  /** Identity of the leader's ensemble; 0: unknown. */
  readonly ensembleId: bigint
}

/**
 * quorum.md "Activating a configuration": the vote for an appointed leader is outside every round.
 */
export const APPOINTED_ROUND = -1n
