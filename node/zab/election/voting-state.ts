/** What a member keeps from one election to the next. None of it outlives the process. */
import { invariant } from '../../../lib/base/invariant.ts'
import { NO_VOTE } from '../../../lib/wire/frames/notification.ts'
import { zxid } from '../../../lib/wire/ids.ts'
import type { ElectionResult, Vote } from './vote.ts'

export class VotingState {
  #round = 0n
  #vote: Vote = { leader: NO_VOTE, zxid: zxid(NO_VOTE), round: 0n, peerEpoch: NO_VOTE }
  #elected: Vote | undefined = undefined
  #isResigned = false
  #isStopping = false
  #epochFloor = 0

  /** The election round, which Apache calls the logical clock. */
  get round(): bigint {
    return this.#round
  }

  /** The vote sent to members that ask which leader this member follows. */
  get vote(): Vote {
    return this.#vote
  }

  /** The vote that this member held when a quorum last agreed on a leader. */
  get elected(): Vote | undefined {
    return this.#elected
  }

  /**
   * Whether this member has resigned as leader. If no other leader is found, the member becomes a
   * candidate again.
   */
  get isResigned(): boolean {
    return this.#isResigned && !this.#isStopping
  }

  get isStopping(): boolean {
    return this.#isStopping
  }

  /** Whether this member votes for itself when an election begins. */
  get isCandidate(): boolean {
    return !this.#isResigned && !this.#isStopping
  }

  /**
   * A lower bound for epochs: the next epoch that this member begins as leader will be higher than
   * this.
   */
  get epochFloor(): number {
    return this.#epochFloor
  }

  nextRound(): void {
    this.#round += 1n
  }

  /** Moves to the later round that another member is in. */
  catchUp(round: bigint): void {
    invariant(round > this.#round, 'a member catches up with later rounds only')
    this.#round = round
  }

  /**
   * Switches to the election round in which an established ensemble elected its leader. That round
   * may be earlier than this member's current round.
   */
  join(round: bigint): void {
    this.#round = round
  }

  resetVote(own: Vote): void {
    this.#vote = own
  }

  decide({ leader, zxid, round, peerEpoch, isEstablished }: ElectionResult): void {
    invariant(leader !== NO_VOTE, 'an election ends with a leader')
    this.#isResigned = false
    this.#vote = { leader, zxid, round, peerEpoch }
    if (!isEstablished) this.#elected = this.#vote
  }

  /**
   * Updates the vote that this member sends to others, so that it names the leader's new epoch.
   * Until now, the vote named the epoch that the leader had during the election.
   */
  establish(epoch: number): void {
    this.#vote = { ...this.#vote, peerEpoch: BigInt(epoch) }
  }

  resign(): void {
    this.#isResigned = true
  }

  /**
   * Notes that the process is about to exit. It still votes for others, but never again for itself.
   */
  prepareToStop(): void {
    this.#isStopping = true
  }

  standAgain(): void {
    this.#isResigned = false
  }

  /**
   * Records that a voter has already accepted `epoch`, which forces this leader to give up its
   * current epoch. The next time that this member leads, it chooses an epoch above `epoch`. That
   * works even if the voter reconnects too late to report `epoch` again.
   */
  skipEpoch(epoch: number): void {
    this.#epochFloor = epoch
  }
}
