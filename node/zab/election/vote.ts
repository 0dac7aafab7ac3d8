import type { Zxid } from '../../../lib/wire/ids.ts'

/** A member's vote for a leader. Votes are compared by epoch, then zxid, then id. */
export interface Vote {
  /** NO_VOTE if the member votes for no leader. */
  readonly leader: bigint
  readonly zxid: Zxid
  readonly round: bigint
  readonly peerEpoch: bigint
}

/** The outcome of an election. */
export interface ElectionResult extends Vote {
  /**
   * True if the leader already has a quorum without this member. False if this member's vote was
   * counted towards the quorum that elected the leader.
   */
  readonly isEstablished: boolean
  /** The id of the leader's ensemble, or 0 if it is unknown. */
  readonly ensembleId: bigint
}

/**
 * The `round` of a vote for a leader that was appointed instead of elected (quorum.md "Activating a
 * configuration"). No election has this round number.
 */
export const APPOINTED_ROUND = -1n
