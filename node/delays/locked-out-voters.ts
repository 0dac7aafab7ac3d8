/**
 * Finds the voters that are running but don't connect to this leader, perhaps because a firewall
 * closes its quorum port to them. Another leader might gain these voters.
 */
import type { PeerId } from '../../lib/wire/ids.ts'

/** A voter that knows its leader connects within this time. */
const CONNECT_MS = 2000

/** `silent` means that the voter isn't heard, so it may be down. */
export type VoterActivity = 'serving' | 'leaderless' | 'silent'

interface Voter {
  readonly activity: VoterActivity
  /** From this time on, the voter has had long enough to connect to the present leader. */
  readonly dueAtMs: number
}

export class LockedOutVoters {
  readonly #callLimitMs: number
  readonly #awaitedInVain = new Set<PeerId>()
  #voters: ReadonlyMap<PeerId, Voter> = new Map()
  #epoch: number | undefined = undefined

  /** `callLimitMs` is how long a voter keeps calling a leader whose port doesn't answer. */
  constructor(callLimitMs: number) {
    this.#callLimitMs = callLimitMs
  }

  /** Call this regularly while the member serves, as a leader or as a follower. */
  update(epoch: number, activities: ReadonlyMap<PeerId, VoterActivity>, nowMs: number): void {
    const voters = new Map<PeerId, Voter>()
    for (const [id, activity] of activities) {
      if (activity === 'serving') this.#awaitedInVain.delete(id)
      voters.set(id, { activity, dueAtMs: this.#dueAtMs(id, activity, epoch, nowMs) })
    }
    this.#voters = voters
    this.#epoch = epoch
  }

  /**
   * Records that this member has handed over for these voters. It does that only once until they
   * have served again, because two leaders must not take turns for a voter that joins neither.
   */
  onHandedOver(awaited: readonly PeerId[]): void {
    for (const id of awaited) this.#awaitedInVain.add(id)
  }

  ids(nowMs: number): readonly PeerId[] {
    return [...this.#voters]
      .filter(([, { activity, dueAtMs }]) => activity === 'leaderless' && nowMs >= dueAtMs)
      .map(([id]) => id)
      .filter(id => !this.#awaitedInVain.has(id))
  }

  #dueAtMs(id: PeerId, activity: VoterActivity, epoch: number, nowMs: number): number {
    const former = this.#voters.get(id)
    const soonMs = nowMs + CONNECT_MS
    if (activity === 'serving' || former?.activity === 'serving') return soonMs
    // A voter that was missing under the former leader may still be calling that leader.
    if (former === undefined || epoch !== this.#epoch) return soonMs + this.#callLimitMs
    return activity === 'silent' ? Math.max(former.dueAtMs, soonMs) : former.dueAtMs
  }
}
