import type { PeerId } from '../../lib/wire/ids.ts'

/**
 * A lease that is held by learners whose link to the leader has closed. Until the lease ends, those
 * learners may still be serving clients, although they can't reach the leader.
 */
export interface LostLease {
  readonly lostAtMs: number
  /**
   * The members that hold this lease and haven't rejoined yet. It is undefined if the leader
   * doesn't know which members hold the lease.
   */
  readonly holders: Set<PeerId> | undefined
  /**
   * When the lease ends. The lease is cut short as soon as all members in `holders` have rejoined.
   */
  endMs: number
}

/**
 * The leases of disconnected learners. The leader must wait until each lease ends, or until all
 * learners that hold it have rejoined.
 */
export class LostLeases {
  #leases: LostLease[] = []

  add(holders: Iterable<PeerId> | undefined, endMs: number, nowMs: number): LostLease {
    const lease = { lostAtMs: nowMs, holders: holders && new Set(holders), endMs }
    this.#leases = [...this.lasting(nowMs), lease]
    return lease
  }

  /**
   * Records that `member` is connected: it has answered a packet that was sent at `sinceMs`, and
   * its link is still open. A member gives up its lease before it opens a new link. So `member` no
   * longer holds any lease whose link closed before `sinceMs`. It may still hold a lease whose link
   * closed later, because the answer may have come over an even older link.
   */
  present(member: PeerId, sinceMs: number, nowMs: number): void {
    for (const lease of this.#leases) {
      if (sinceMs < lease.lostAtMs || lease.holders?.delete(member) !== true) continue
      if (lease.holders.size === 0) lease.endMs = Math.min(lease.endMs, nowMs)
    }
  }

  lasting(nowMs: number): readonly LostLease[] {
    return this.#leases.filter(({ endMs }) => endMs > nowMs)
  }
}
