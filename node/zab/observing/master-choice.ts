/** Chooses the follower to which an observer connects (quorum.md "Observer masters"). */
import type { PeerId } from '../../../lib/wire/ids.ts'

export class ObserverMasterChoice {
  readonly #failuresMax: number
  #attempts: number
  /**
   * The number of attempts to connect to a follower since a follower last accepted this observer.
   */
  #failures = 0
  /** The leader that this member has lost, until it hears from that voter again. */
  #lostLeader: PeerId | undefined = undefined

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
   * Returns the voters that may serve this observer. A lost leader's machine may have vanished, and
   * an attempt to connect to it would then take a whole timeout.
   */
  mastersAmong(voters: readonly PeerId[], leader: PeerId): readonly PeerId[] {
    return voters.filter(id => id !== leader && id !== this.#lostLeader)
  }

  /** Called when this member leaves `leader`, and no successor has been appointed. */
  onLeaderLost(leader: PeerId): void {
    this.#lostLeader = leader
  }

  onHeard(id: PeerId): void {
    if (id === this.#lostLeader) this.#lostLeader = undefined
  }

  onAccepted(): void {
    this.#failures = 0
  }
}
