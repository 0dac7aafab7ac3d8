/**
 * The newest entries of this member's log, which the consensus code keeps in memory:
 *
 *   base | e1 e2 ... ek | u1 u2 ... un
 *          delivered      logged or being logged, not known to be committed
 *
 * `base` is the zxid just before the oldest entry. "Delivered" entries are committed, and have been
 * applied to the tree.
 *
 * The entries have no gaps: each one directly follows the one before it, or is the first of a
 * higher epoch. A gap would be passed on to every learner that synchronises from this member
 * (ZOOKEEPER-4925).
 */
import { failInvariant, invariant } from '../../../lib/base/invariant.ts'
import { RingQueue } from '../../../lib/base/ring.ts'
import { counterOf, epochOf, hex, type Zxid } from '../../../lib/wire/ids.ts'
import { type Terms, truncateTerms, withNewTerm, withOlderTerms } from '../disks/terms.ts'
import type { TxnEntry } from '../inputs.ts'
import { DeliveredEntries } from './delivered-entries.ts'

/** Whether `next` may follow `last` in a history without gaps. */
export function isSuccessor(last: Zxid, next: Zxid): boolean {
  if (next === last + 1n) return counterOf(next) !== 0
  return epochOf(next) > epochOf(last) && counterOf(next) === 1
}

/**
 * Limits for the applied (delivered) entries that are kept so that learners can catch up. At least
 * `count` entries are kept, and more if they fit into `maxBytes`.
 */
export interface HistoryLimits {
  readonly count: number
  readonly maxBytes: number
  /**
   * The hard limit on the total size. Above it, entries are dropped even if fewer than `count`
   * remain.
   */
  readonly mostBytes: number
}

export class LogHistory {
  readonly #limits: HistoryLimits
  readonly #past = new DeliveredEntries()
  /**
   * The entries that are logged but not yet applied to the tree. They are kept as the original
   * objects, because the request pipeline stores its own fields in them.
   */
  readonly #open = new RingQueue<TxnEntry>()
  #base: Zxid
  #last: Zxid
  #delivered: Zxid
  /**
   * One term for each epoch in this history. A term is the range of that epoch's transactions. The
   * newest term really ends at `#last`. Its own `last` field may be outdated, because it isn't
   * updated for each entry.
   */
  #terms: Terms = []

  constructor(limits: HistoryLimits, base: Zxid) {
    this.#limits = limits
    this.#base = base
    this.#last = base
    this.#delivered = base
  }

  /** The transaction directly before the oldest entry. */
  get base(): Zxid {
    return this.#base
  }

  get last(): Zxid {
    return this.#last
  }

  get delivered(): Zxid {
    return this.#delivered
  }

  /**
   * One term for each epoch in the history. A term is the range of that epoch's transactions. The
   * terms reach further back than the entries in memory.
   */
  get terms(): Terms {
    return truncateTerms(this.#terms, this.#last)
  }

  get count(): number {
    return this.#past.count + this.#open.length
  }

  /** The number of entries that are logged but not delivered. */
  get undelivered(): number {
    return this.#open.length
  }

  /** The index-th oldest entry. */
  at(index: number): TxnEntry {
    if (index < this.#past.count) return this.#past.at(index)
    return this.#open.at(index - this.#past.count) ?? failInvariant('no such entry', { index })
  }

  zxidAt(index: number): Zxid {
    return index < this.#past.count ? this.#past.zxidAt(index) : this.at(index).zxid
  }

  /** The oldest entry that is not delivered. */
  get nextToDeliver(): TxnEntry | undefined {
    return this.#open.peek()
  }

  append(entry: TxnEntry): void {
    if (!isSuccessor(this.#last, entry.zxid)) {
      failInvariant('the log has no holes', { last: this.#last, next: entry.zxid })
    }
    if (counterOf(entry.zxid) === 1) this.#terms = withNewTerm(this.#terms, this.#last, entry)
    this.#open.push(entry)
    this.#last = entry.zxid
  }

  /**
   * Adds older epochs to `terms`, which lists the range of transactions in each epoch. `record` is
   * another such list for this history, from the disk or from the leader. It may reach further back
   * than `terms` does (see `withOlderTerms`).
   */
  learnPast(record: Terms): void {
    this.#terms = withOlderTerms(this.terms, record)
  }

  /** Marks the oldest undelivered entry as delivered and returns it. */
  deliverNext(): TxnEntry {
    const entry = this.#deliverOne()
    this.#trim()
    return entry
  }

  /** Marks everything up to `upTo` as delivered and returns it. */
  deliverTo(upTo: Zxid): TxnEntry[] {
    const entries: TxnEntry[] = []
    for (let next = this.nextToDeliver; next !== undefined && next.zxid <= upTo; ) {
      entries.push(this.#deliverOne())
      next = this.nextToDeliver
    }
    this.#trim()
    return entries
  }

  /** Index of the first entry above `zxid`; `count` when there is none. */
  indexAfter(zxid: Zxid): number {
    let low = 0
    let high = this.count
    while (low < high) {
      const middle = (low + high) >>> 1
      if (this.zxidAt(middle) > zxid) high = middle
      else low = middle + 1
    }
    return low
  }

  /**
   * Checks whether this history contains `zxid`, so that a history that ends there is a prefix of
   * this one. The result is false for a zxid that is older than `base`, because those entries are
   * no longer in memory.
   */
  has(zxid: Zxid): boolean {
    if (zxid === this.#base || zxid === this.#last) return true
    const index = this.indexAfter(zxid)
    return index > 0 && this.zxidAt(index - 1) === zxid
  }

  /**
   * Removes all entries after the zxid `log`. Remaining entries after the zxid `tree` are marked as
   * not delivered, so that they will be applied again.
   */
  truncate(log: Zxid, tree: Zxid): void {
    invariant(tree <= log, 'the tree is not ahead of the log')
    if (!this.has(log) || !this.has(tree)) {
      this.#endAt(log)
      return
    }
    this.#cut(this.indexAfter(log))
    this.#last = log
    if (tree < this.#delivered) this.#deliveredAre(tree)
  }

  /** Switches to another history, which ends at `zxid` in both the log and the tree. */
  reset(zxid: Zxid): void {
    this.#terms = []
    this.#endAt(zxid)
  }

  /** Forgets all entries. */
  #endAt(zxid: Zxid): void {
    this.#past.clear()
    this.#open.clear()
    this.#base = zxid
    this.#last = zxid
    this.#delivered = zxid
  }

  /** Records that the log ends at `last`, and that the tree has reached `delivered`. */
  settle(last: Zxid, delivered: Zxid): void {
    invariant(delivered <= last, 'the tree is not ahead of the log')
    if (!this.has(last) || !this.has(delivered)) {
      invariant(delivered === last, 'what is not delivered must be remembered', () => ({
        last: hex(last),
        delivered: hex(delivered),
        base: hex(this.#base),
      }))
      this.#endAt(last)
      return
    }
    this.truncate(last, last)
    this.#deliveredAre(delivered)
  }

  /** Replaces the history with the entries that recovery has read. */
  load(base: Zxid, entries: readonly TxnEntry[], delivered: Zxid): void {
    this.reset(base)
    for (const entry of entries) {
      // The log of an older release may have a gap. Drop the entries before the gap, so that they
      // are never sent to learners.
      if (!isSuccessor(this.#last, entry.zxid)) this.reset((entry.zxid - 1n) as Zxid)
      this.append(entry)
    }
    this.settle(this.#last, delivered)
    this.#trim()
  }

  /**
   * Marks the next entry as delivered. From then on, the history keeps only its zxid and its bytes,
   * not the original object.
   */
  #deliverOne(): TxnEntry {
    const entry = this.#open.shift()
    if (entry === undefined) failInvariant('there is something to deliver')
    this.#past.push(entry)
    this.#delivered = entry.zxid
    return entry
  }

  /**
   * Marks the entries up to the zxid `delivered` as applied to the tree, and all later ones as not
   * yet applied.
   */
  #deliveredAre(delivered: Zxid): void {
    const count = this.indexAfter(delivered)
    while (this.#past.count < count) this.#deliverOne()
    if (this.#past.count > count) {
      const open = takeAll(this.#open)
      const again: TxnEntry[] = []
      while (this.#past.count > count) again.push(this.#past.pop())
      for (const entry of [...again.reverse(), ...open]) this.#open.push(entry)
    }
    this.#delivered = delivered
  }

  /** Keeps the oldest `count` entries. */
  #cut(count: number): void {
    while (this.#past.count > count) this.#past.pop()
    const kept = takeAll(this.#open).slice(0, count - this.#past.count)
    for (const entry of kept) this.#open.push(entry)
  }

  #trim(): void {
    const { count, maxBytes, mostBytes } = this.#limits
    const past = this.#past
    while (past.sizeBytes > mostBytes || (past.sizeBytes > maxBytes && past.count > count)) {
      this.#base = past.zxidAt(0)
      past.dropOldest()
    }
  }
}

function takeAll(ring: RingQueue<TxnEntry>): TxnEntry[] {
  const all: TxnEntry[] = []
  for (let next = ring.shift(); next !== undefined; next = ring.shift()) all.push(next)
  return all
}
