import type { PeerId } from '../../lib/wire/ids.ts'
import { NEVER } from './lease-times.ts'

/**
 * Decides when a leader may grant long leases. A learner answers the owners of ephemeral znodes
 * only while it holds a lease from its leader (docs/internals/leases.md). A long lease lasts for
 * the whole of syncLimit. Learners that run zkcluster 0.2 need long leases. If such a learner gets
 * a shorter one, it considers its leader outdated, and never tells a client that its session has
 * expired.
 *
 * Before the leader grants a long lease, it announces to the other members that there will be long
 * leases. Otherwise one of them could tell the next leader that all leases were short, and the next
 * leader would expire sessions too early.
 */
export class LongLeases {
  /**
   * The members that were last told that all leases are short. A member is removed from this set
   * when it answers a packet that announces long leases.
   */
  readonly #unaware = new Set<PeerId>()
  #shortAtMs = NEVER
  #endMs = NEVER

  /** Records that a learner may hold a long lease until `endMs`. */
  neededUntil(endMs: number): void {
    this.#endMs = Math.max(this.#endMs, endMs)
  }

  /**
   * Call this before a packet is sent to the member `to`. Returns true if the packet must announce
   * that the leader may grant long leases. If the result is false, this method also records that
   * `to` now expects only short leases.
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
   * Checks whether a long lease may be granted. That requires the other members to have received
   * the announcement that there will be long leases. `confirmedAtMs` is the time at which the
   * leader sent the newest packet that a quorum has answered.
   */
  mayGrant(confirmedAtMs: number): boolean {
    return this.#unaware.size === 0 && confirmedAtMs > this.#shortAtMs
  }
}
