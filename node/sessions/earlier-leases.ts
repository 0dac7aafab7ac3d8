import type { PeerId } from '../../lib/wire/ids.ts'
import { NEVER } from './learner-lease.ts'

/**
 * Tells a new leader when the leases of earlier leaders have ended. They end one lease after its
 * own start at the latest. They end sooner if every member joins it, because a member gives up its
 * lease with its role. The leader cannot wait for members that no configuration lists, so each
 * member tells it how long the leases last that it has granted to those.
 */
export class EarlierLeases {
  readonly #joinedAtMs = new Map<PeerId, number>()
  #awaited: readonly PeerId[] = []
  #latestEndMs = Number.POSITIVE_INFINITY
  #knownEndMs = NEVER

  /** `others`: the other members of the configuration. */
  established(others: readonly PeerId[], nowMs: number, leaseMs: number): void {
    this.#awaited = others
    this.#latestEndMs = nowMs + leaseMs
  }

  joined(member: PeerId, nowMs: number): void {
    if (!this.#joinedAtMs.has(member)) this.#joinedAtMs.set(member, nowMs)
  }

  /** A member without a server line may hold a lease until this time. */
  heldUntil(endMs: number): void {
    this.#knownEndMs = Math.max(this.#knownEndMs, endMs)
  }

  get endMs(): number {
    let endMs = this.#knownEndMs
    for (const id of this.#awaited) {
      endMs = Math.max(endMs, this.#joinedAtMs.get(id) ?? Number.POSITIVE_INFINITY)
    }
    return Math.min(endMs, this.#latestEndMs)
  }
}
