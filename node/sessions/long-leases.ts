import type { PeerId } from '../../lib/wire/ids.ts'
import { NEVER } from './lease-times.ts'

/**
 * Decides when a leader may grant long session leases (docs/internals/sessions.md), which last for
 * the whole of syncLimit. Learners of version 0.2 need them. If such a learner gets a shorter
 * lease, it considers its leader outdated, and never tells a client that its session has expired.
 *
 * Before the leader grants a long lease, it announces to the other members that there will be long
 * leases. Otherwise one of them could tell the next leader that all leases were short, and the next
 * leader would expire sessions too early.
 */
export class LongLeases {
  /**
   * The members that still believe that all leases are short. A member is removed when it answers a
   * packet that announces long leases.
   */
  readonly #unaware = new Set<PeerId>()
  #shortAtMs = NEVER
  #endMs = NEVER

  /** Records that a learner may hold a long lease until this time. */
  neededUntil(endMs: number): void {
    this.#endMs = Math.max(this.#endMs, endMs)
  }

  /**
   * Returns whether a packet that is being sent to the member `to` must announce long leases. If it
   * needn't, this method records that `to` now expects only short leases.
   */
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
   * Checks whether a long lease may be granted. The other members must first have been told that
   * there will be long leases. `confirmedAtMs` is the time at which we sent the last packet that a
   * quorum has answered.
   */
  mayGrant(confirmedAtMs: number): boolean {
    return this.#unaware.size === 0 && confirmedAtMs > this.#shortAtMs
  }
}
