/**
 * Oracle quorums (`oraclePath`, quorum.md "Quorums"): when one of two voters is away, an external
 * oracle decides whether the other may continue. The oracle is asked again for each decision that
 * lacks a majority. The answer holds only for the step in which it arrives (`Peer`). In that step
 * this member alone counts as a quorum (`withoutOther`).
 *
 * No oracle can prove that an empty disk holds the history of the ensemble. A member with an empty
 * disk waits for the other voter, unless the administrator has marked it as new (`initialize`).
 */
import type { Core } from './core.ts'

export class Oracle {
  readonly #core: Core
  /** The token of the open question, or -1 if there is none. */
  #token = -1

  constructor(core: Core) {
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
   * Returns whether `token` belongs to the unanswered question, and if so, marks that question as
   * answered.
   */
  takes(token: number): boolean {
    if (token !== this.#token) return false
    this.#token = -1
    return true
  }
}
