/** Chooses between DIFF, TRUNC and SNAP (quorum.md "DIFF, TRUNC or SNAP"), as one pure function. */
import { counterOf, epochOf, type Zxid } from '../../../lib/wire/ids.ts'
import type { LogHistory } from '../history/history.ts'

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
 * Decides how to synchronise a learner whose last logged zxid is `peer`. `history` holds the
 * leader's recent transactions. `max` is the leader's last committed zxid, which is either in
 * `history` or equal to `history.base`.
 *
 * The plan never leaves a gap in the learner's log, for two reasons. `history` itself has no gaps,
 * and a learner that needs older transactions gets a snapshot (ZOOKEEPER-2846, 4352, 3526, 4925).
 */
export function planSync(peer: Zxid, history: LogHistory, max: Zxid): SyncPlan {
  if (peer === max) return { kind: 'diff', zxid: peer, from: history.indexAfter(peer) }
  // No transaction has a zxid with the counter 0. An Apache learner reports such a zxid if it has
  // entered an epoch, but has no transaction from that epoch.
  const isNewEpoch = counterOf(peer) === 0 && peer !== 0n
  if (peer > max) {
    if (isNewEpoch) return { kind: 'snap' }
    return { kind: 'trunc', zxid: max, from: history.indexAfter(max) }
  }
  if (peer < history.base) return { kind: 'snap' }
  const from = history.indexAfter(peer)
  if (history.has(peer)) return { kind: 'diff', zxid: max, from }
  if (isNewEpoch) return { kind: 'diff', zxid: max, from }
  // The learner's last transaction is one that the leader lacks. Truncate the learner's log if that
  // can be done within the same epoch. Otherwise send a snapshot, because Apache learners fail to
  // truncate across an epoch boundary.
  const next = history.zxidAt(from)
  if (epochOf(next) !== epochOf(peer)) return { kind: 'snap' }
  return { kind: 'trunc', zxid: from === 0 ? history.base : history.zxidAt(from - 1), from }
}
