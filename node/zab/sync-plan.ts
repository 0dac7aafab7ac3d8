/** Chooses between DIFF, TRUNC and SNAP (quorum.md "DIFF, TRUNC or SNAP"), as one pure function. */
import { counterOf, epochOf, type Zxid } from '../../lib/wire/ids.ts'
import type { History } from './history.ts'

export type SyncPlan =
  /**
   * The learner's history is a prefix of the leader's. Send it the rest, starting at the index
   * `from` of the leader's history.
   */
  | { readonly kind: 'diff'; readonly zxid: Zxid; readonly from: number }
  /** The learner truncates its log after `zxid`, then continues as with DIFF. */
  | { readonly kind: 'trunc'; readonly zxid: Zxid; readonly from: number }
  /** The learner gets the whole tree, and then everything after the tree's zxid. */
  | { readonly kind: 'snap' }

/**
 * How to synchronise a learner whose log ends with `peer`. The leader's committed history ends with
 * `max` (an entry of `history`, or its base). The learner's log never gets a gap: `history` has
 * none, and a learner that needs older transactions gets a snapshot (ZOOKEEPER-2846, 4352, 3526,
 * 4925).
 */
export function planSync(peer: Zxid, history: History, max: Zxid): SyncPlan {
  if (peer === max) return { kind: 'diff', zxid: peer, from: history.indexAfter(peer) }
  // A zxid with the counter 0 isn't a transaction. Apache reports it for a history that ends before
  // that epoch.
  const isNewEpoch = counterOf(peer) === 0 && peer !== 0n
  if (peer > max) {
    if (isNewEpoch) return { kind: 'snap' }
    return { kind: 'trunc', zxid: max, from: history.indexAfter(max) }
  }
  if (peer < history.base) return { kind: 'snap' }
  const from = history.indexAfter(peer)
  if (history.has(peer)) return { kind: 'diff', zxid: max, from }
  if (isNewEpoch) return { kind: 'diff', zxid: max, from }
  // The learner has a transaction that the leader lacks. Truncate it, but only within its epoch:
  // Apache learners fail to truncate across an epoch boundary.
  const next = history.zxidAt(from)
  if (epochOf(next) !== epochOf(peer)) return { kind: 'snap' }
  return { kind: 'trunc', zxid: from === 0 ? history.base : history.zxidAt(from - 1), from }
}
