/** Chooses the follower to which an observer connects (quorum.md "Observer masters"). */
import type { PeerId } from '../../../lib/wire/ids.ts'

export class ObserverMasterChoice {
  readonly #failuresMax: number
  #attempts: number
  /**
   * The number of attempts to connect to a follower since a follower last accepted this observer.
   */
  #failures = 0
  /** The leaders and observer masters that this member has lost, until it hears from them again. */
  readonly #lost = new Set<PeerId>()

  constructor(me: PeerId, failuresMax: number) {
    this.#attempts = me
    this.#failuresMax = failuresMax
  }

  /**
   * Returns the next follower to try. Each observer begins with a different follower, and tries the
   * next one after a failure. After many failures, the method returns undefined, and the observer
   * connects to the leader instead.
   *
   * That fallback avoids a deadlock. Followers accept observers only after the leader is
   * established. But if an unfinished reconfig makes this observer a voter, the leader may need the
   * observer in order to become established.
   */
  next(masters: readonly PeerId[]): PeerId | undefined {
    if (masters.length === 0 || this.#failures >= this.#failuresMax) return undefined
    this.#failures++
    return masters[this.#attempts++ % masters.length]
  }

  /**
   * Returns the voters that may serve this observer. A lost voter's machine may have vanished, and
   * an attempt to connect to it would then take a whole timeout.
   */
  mastersAmong(voters: readonly PeerId[], leader: PeerId): readonly PeerId[] {
    return voters.filter(id => id !== leader && !this.#lost.has(id))
  }

  /**
   * Called when this member leaves a silent master, or a leader that has appointed no successor.
   */
  onLost(id: PeerId): void {
    this.#lost.add(id)
  }

  onHeard(id: PeerId): void {
    this.#lost.delete(id)
  }

  /** Makes the next attempts go to the leader, until a member has accepted this observer. */
  askLeader(): void {
    this.#failures = this.#failuresMax
  }

  onAccepted(): void {
    this.#failures = 0
  }
}
