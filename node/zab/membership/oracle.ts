/**
 * Implements oracle quorums (`oraclePath`, quorum.md "Quorums"). When one of two voters is
 * unavailable, an external oracle decides whether the other may continue. The oracle is asked again
 * each time this member would need the missing voter for a quorum. If the oracle agrees, this
 * member alone counts as a quorum (`loneVoterRule`), but only during the call of `Peer.step` that
 * handles the answer.
 *
 * No oracle can prove that a member with an empty disk has the ensemble's history. Such a member
 * therefore waits for the other voter, unless the administrator has marked it as new with an
 * `initialize` file.
 */
import type { PeerCore } from '../core.ts'

export class Oracle {
  readonly #core: PeerCore
  /** The number that identifies the unanswered request to the oracle, or -1 if there is none. */
  #token = -1

  constructor(core: PeerCore) {
    this.#core = core
  }

  /**
   * Asks the oracle, unless an earlier question is still unanswered. Returns whether an answer will
   * come.
   */
  ask(): boolean {
    const { disk, history, me, members, options } = this.#core
    if (!options.hasOracle || !members.isOneOfTwo(me)) return false
    if (history.last < 0n || disk.isUnprovenEmpty) return false
    if (this.#token < 0) {
      this.#token = this.#core.nextNumber()
      this.#core.emit({ do: 'askOracle', token: this.#token })
    }
    return true
  }

  /**
   * Checks whether `token` identifies the request that the oracle has yet to answer. If so, marks
   * that request as answered.
   */
  takes(token: number): boolean {
    if (token !== this.#token) return false
    this.#token = -1
    return true
  }
}
