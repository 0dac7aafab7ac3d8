/**
 * The rules for acceptedEpoch and currentEpoch, which keep a leader change from losing committed
 * transactions (quorum.md "Discovery").
 */
import type { PeerId, Zxid } from '../../../lib/wire/ids.ts'
import { isQuorumOfAll, type QuorumRule } from '../../../lib/wire/quorum-rule.ts'

/** The current epoch and the last zxid of a member, which show how up to date its history is. */
export interface StateSummary {
  readonly currentEpoch: number
  readonly lastZxid: Zxid
}

/** Whether `peer` may have committed history that `own` lacks. */
export function isAhead(peer: StateSummary, own: StateSummary): boolean {
  if (peer.currentEpoch !== own.currentEpoch) return peer.currentEpoch > own.currentEpoch
  return peer.lastZxid > own.lastZxid
}

/**
 * The highest usable epoch. The zxids of a higher one would be negative as signed 64-bit numbers.
 */
export const EPOCH_MAX = 0x7fff_ffff

/**
 * Chooses the epoch of a new leader, like Apache's `getEpochToPropose`. The epoch is higher than
 * any that the members of a quorum have accepted.
 */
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
   * Records the epoch that a learner last accepted. The new epoch is decided as soon as a quorum of
   * voters has reported. If a new configuration has been proposed, a quorum of that configuration
   * is needed too. The new epoch is higher than every epoch reported until then, including those of
   * observers. Returns true if this call has decided the epoch.
   */
  offer(id: PeerId, acceptedEpoch: number, rules: readonly QuorumRule[]): boolean {
    if (this.#isDecided) return false
    this.#epoch = Math.max(this.#epoch, acceptedEpoch + 1)
    this.#offers.add(id)
    return this.decide(rules)
  }

  /**
   * Decides the new epoch if a quorum of members have reported their accepted epochs. The leader
   * itself always counts as having reported.
   */
  decide(rules: readonly QuorumRule[]): boolean {
    if (this.#isDecided) return false
    this.#isDecided = isQuorumOfAll(rules, id => this.#offers.has(id))
    return this.#isDecided
  }
}

/**
 * In an ensemble of two voters, a voter that begins an epoch alone skips at least this many epochs.
 * The absent voter's data is outdated from then on, so its epoch must stay below the new one. We
 * assume that it begins fewer than this many epochs while it is absent.
 */
const LONE_STRIDE = 16

/**
 * Returns the epoch for a leader that runs without the other voter of a two-voter ensemble. `place`
 * (0 or 1) is the leader's position among the two voters. It is added to the epoch, so that the two
 * voters never choose the same epoch.
 *
 * An oracle (`oraclePath`) decides whether a voter may run alone, but it may not know which voter
 * has the newest history. It may then allow first one voter, and later the other, to continue from
 * the same state. If both chose the same epoch, their transactions would have equal zxids. Each
 * voter would mistake the other's transactions for its own, and their trees would differ forever.
 * That is what happens in Apache ZooKeeper.
 */
export function epochForLoneLeader(next: number, place: number): number {
  return (Math.floor(next / LONE_STRIDE) + 2) * LONE_STRIDE + place
}

/** What a learner does with the epoch in LEADERINFO. */
export type EpochAnswer =
  /** The leader's epoch is lower than one that this member promised to another leader. */
  | 'refuse'
  /**
   * This member has accepted the same epoch before, so the leader must not count it towards the
   * quorum again. The member tells the leader by sending -1 in ACKEPOCH.
   */
  | 'known'
  /** This member accepts the epoch. acceptedEpoch must be durable before the answer is sent. */
  | 'accept'

export function answerEpoch(offered: number, acceptedEpoch: number): EpochAnswer {
  if (offered < acceptedEpoch || offered > EPOCH_MAX) return 'refuse'
  return offered === acceptedEpoch ? 'known' : 'accept'
}
