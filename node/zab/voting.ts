/** What a member keeps from one election to the next. None of it outlives the process. */
import { invariant } from '../../lib/base/invariant.ts'
import { zxid } from '../../lib/wire/ids.ts'
import { NO_VOTE } from '../../lib/wire/notification.ts'
import type { Decision, Vote } from './vote.ts'

export class Voting {
  #round = 0n
  #vote: Vote = { leader: NO_VOTE, zxid: zxid(NO_VOTE), round: 0n, peerEpoch: NO_VOTE }
  #elected: Vote | undefined = undefined
  #isResigned = false
  #isStopping = false
  #epochFloor = 0

  /** Apache's "logical clock". */
  get round(): bigint {
    return this.#round
  }

  /** The vote sent to members that ask which leader this member follows. */
  get vote(): Vote {
    return this.#vote
  }

  /** This member's vote when a quorum last agreed. */
  get elected(): Vote | undefined {
    return this.#elected
  }

  /** This member gave up the leadership, but stands again if no other leader is found. */
  get isResigned(): boolean {
    return this.#isResigned && !this.#isStopping
  }

  /** Whether this member votes for itself when an election begins. */
  get isCandidate(): boolean {
    return !this.#isResigned && !this.#isStopping
  }

  /** The next epoch that this member begins is above this one. */
  get epochFloor(): number {
    return this.#epochFloor
  }

  nextRound(): void {
    this.#round += 1n
  }

  /** Another member is in a later round. */
  catchUp(round: bigint): void {
    invariant(round > this.#round, 'a member catches up with later rounds only')
    this.#round = round
  }

  /** An established ensemble remembers the round of its election, which may be an earlier one. */
  join(round: bigint): void {
    this.#round = round
  }

  resetVote(own: Vote): void {
    this.#vote = own
  }

  decide({ leader, zxid, round, peerEpoch, isEstablished }: Decision): void {
    invariant(leader !== NO_VOTE, 'an election ends with a leader')
    this.#isResigned = false
    this.#vote = { leader, zxid, round, peerEpoch }
    if (!isEstablished) this.#elected = this.#vote
  }

  /** From now on the vote names the epoch of the leader, and no longer that of its history. */
  establish(epoch: number): void {
    this.#vote = { ...this.#vote, peerEpoch: BigInt(epoch) }
  }

  resign(): void {
    this.#isResigned = true
  }

  /** The process is about to exit. It still votes for others, but never again for itself. */
  prepareToStop(): void {
    this.#isStopping = true
  }

  standAgain(): void {
    this.#isResigned = false
  }

  /**
   * This leader ends its epoch because a voter has accepted `epoch`. The next one admits the voter,
   * even if the voter connects too late to report its epoch again.
   */
  skipEpoch(epoch: number): void {
    this.#epochFloor = epoch
  }
}
