import type { PeerId } from '../../lib/wire/ids.ts'
import { NEVER } from './lease-times.ts'

/**
 * A learner of version 0.2 expects a lease for the whole of syncLimit. If it gets a shorter one, it
 * considers its leader outdated, and never tells a client that its session has expired. So a leader
 * grants such a learner a long lease. Before it does, it announces to the other members that there
 * will be long leases. Otherwise one of them could tell the next leader that all leases were short,
 * and that leader would expire sessions too early.
 */
export class LongLeases {
  /** The members that may still believe that all leases are short. */
  readonly #unaware = new Set<PeerId>()
  #shortAtMs = NEVER
  #endMs = NEVER

  /** Records that a learner may hold a long lease until this time. */
  neededUntil(endMs: number): void {
    this.#endMs = Math.max(this.#endMs, endMs)
  }

  /** Returns whether a packet that is sent to `to` now must announce that long leases may exist. */
  announce(to: PeerId | undefined, nowMs: number): boolean {
    if (nowMs < this.#endMs) return true
    this.#shortAtMs = nowMs
    if (to !== undefined) this.#unaware.add(to)
    return false
  }

  answered(member: PeerId, sentAtMs: number): void {
    if (sentAtMs > this.#shortAtMs) this.#unaware.delete(member)
  }

  /**
   * Whether a long lease may be granted. `confirmedAtMs` is the send time of the last packet that a
   * quorum has answered.
   */
  mayGrant(confirmedAtMs: number): boolean {
    return this.#unaware.size === 0 && confirmedAtMs > this.#shortAtMs
  }
}
