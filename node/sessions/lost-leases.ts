import type { PeerId } from '../../lib/wire/ids.ts'

/**
 * A lease that is held by learners whose link to the leader has closed. Those learners may be cut
 * off from the leader, but still serving clients.
 */
export interface LostLease {
  readonly lostAtMs: number
  /** The members that have not come back yet. Undefined if the leader doesn't know them all. */
  readonly holders: Set<PeerId> | undefined
  /** When the lease ends. It is moved earlier if the last holder rejoins before then. */
  endMs: number
}

/** The leases that a leader has to wait for, until they end or their holders rejoin. */
export class LostLeases {
  #leases: LostLease[] = []

  add(holders: Iterable<PeerId> | undefined, endMs: number, nowMs: number): LostLease {
    const lease = { lostAtMs: nowMs, holders: holders && new Set(holders), endMs }
    this.#leases = [...this.lasting(nowMs), lease]
    return lease
  }

  /**
   * Records that the member has answered a packet that was sent at `sinceMs`, on a link that still
   * exists. A member gives up its lease before it opens another link, so it no longer holds the
   * leases that were lost before `sinceMs`. An answer to an older packet proves nothing, because it
   * may belong to a link that the member used before the lost one.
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
