/** Accepted and current epoch: the rules that protect history (quorum.md "Discovery"). */
import type { PeerId, Zxid } from '../../lib/wire/ids.ts'
import { isQuorumOfAll, type QuorumRule } from './quorum.ts'

/** How far a member's history reaches. */
export interface Summary {
  readonly currentEpoch: number
  readonly lastZxid: Zxid
}

/** Whether `peer` may have committed history that `own` lacks. */
export function isAhead(peer: Summary, own: Summary): boolean {
  if (peer.currentEpoch !== own.currentEpoch) return peer.currentEpoch > own.currentEpoch
  return peer.lastZxid > own.lastZxid
}

/**
 * The highest usable epoch. The zxids of a higher one would be negative as signed 64-bit numbers.
 */
export const EPOCH_MAX = 0x7fff_ffff

/** On the leader, finds an epoch that a quorum has never accepted ("getEpochToPropose"). */
export class EpochProposal {
  readonly #offers = new Set<PeerId>()
  #epoch: number
  #isDecided = false

  constructor(me: PeerId, ownAcceptedEpoch: number) {
    this.#epoch = ownAcceptedEpoch + 1
    this.#offers.add(me)
  }

  /** The epoch, once decided. */
  get decided(): number | undefined {
    return this.#isDecided ? this.#epoch : undefined
  }

  /**
   * Records the epoch that a learner accepted last. The new epoch will be higher than every epoch
   * that is reported before it is fixed, even by an observer. It is fixed once a quorum of voters
   * has reported, in both the current and any proposed configuration. Returns true if this call has
   * fixed the epoch.
   */
  offer(id: PeerId, acceptedEpoch: number, rules: readonly QuorumRule[]): boolean {
    if (this.#isDecided) return false
    this.#epoch = Math.max(this.#epoch, acceptedEpoch + 1)
    this.#offers.add(id)
    return this.decide(rules)
  }

  /**
   * Fixes the new epoch if a quorum has reported its accepted epochs. The leader itself always
   * counts as having reported.
   */
  decide(rules: readonly QuorumRule[]): boolean {
    if (this.#isDecided) return false
    this.#isDecided = isQuorumOfAll(rules, id => this.#offers.has(id))
    return this.#isDecided
  }
}

/**
 * A voter that begins an epoch alone skips at least this many epochs. The other, outdated voter
 * begins fewer epochs than that, so it can't catch up.
 */
const LONE_STRIDE = 16

/**
 * The epoch that one of two voters begins without the other. `place` (0 or 1) is its position among
 * the two voters, and makes sure that they never choose the same epoch. If the oracle does not know
 * which voter has the newest history, both may continue alone from the same state, one after the
 * other. With equal epochs their transactions would have equal zxids. Each voter would mistake the
 * other's transactions for its own, and their trees would differ for ever, as Apache's do.
 */
export function loneEpoch(next: number, place: number): number {
  return (Math.floor(next / LONE_STRIDE) + 2) * LONE_STRIDE + place
}

/** What a learner does with the epoch in LEADERINFO. */
export type EpochAnswer =
  /** The leader's epoch is lower than one that this member promised to another leader. */
  | 'refuse'
  /**
   * This member has accepted the same epoch before, so it must not be counted towards the leader's
   * quorum again. It signals that by sending -1 in ACKEPOCH.
   */
  | 'known'
  /** This member accepts the epoch. acceptedEpoch must be durable before the answer is sent. */
  | 'accept'

export function answerEpoch(offered: number, acceptedEpoch: number): EpochAnswer {
  if (offered < acceptedEpoch || offered > EPOCH_MAX) return 'refuse'
  return offered === acceptedEpoch ? 'known' : 'accept'
}
