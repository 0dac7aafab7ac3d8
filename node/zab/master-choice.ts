/** Which follower an observer asks to serve it (quorum.md "Observer masters"). */
import type { PeerId } from '../../lib/wire/ids.ts'

export class MasterChoice {
  readonly #failuresMax: number
  #attempts: number
  /** The number of followers that this observer has tried since one last accepted it. */
  #failures = 0

  constructor(me: PeerId, failuresMax: number) {
    this.#attempts = me
    this.#failuresMax = failuresMax
  }

  /**
   * Returns the next follower to try. Each observer begins with a different follower, and tries the
   * next when one fails. Followers accept observers once the leader is established. But if an open
   * reconfig makes this observer a voter, the leader may need it in order to become established. So
   * after many failures the method returns undefined, and the observer connects to the leader.
   */
  next(masters: readonly PeerId[]): PeerId | undefined {
    if (masters.length === 0 || this.#failures >= this.#failuresMax) return undefined
    this.#failures++
    return masters[this.#attempts++ % masters.length]
  }

  onAccepted(): void {
    this.#failures = 0
  }
}
