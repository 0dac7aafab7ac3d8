import { NO_ZXID, type Zxid } from '../../../lib/wire/ids.ts'
import type { RecoveredDatabase } from '../../storage/recovery/recovery.ts'
import type { DurableState, TxnEntry } from '../../zab/inputs.ts'

/** How many entries are kept, and how large they may be together. */
export interface RecentEntryLimits {
  readonly count: number
  readonly bytes: number
}

type RecentHistory = NonNullable<DurableState['recent']>

/** Collects the newest transactions while the transaction log is replayed. */
export class RecentEntries {
  readonly #limits: RecentEntryLimits
  #entries: TxnEntry[] = []
  #bytes = 0
  #before: Zxid = NO_ZXID

  constructor(limits: RecentEntryLimits) {
    this.#limits = limits
  }

  add(zxid: Zxid, bytes: Uint8Array): void {
    this.#entries.push({ zxid, bytes })
    this.#bytes += bytes.length
    if (this.#entries.length >= this.#limits.count * 2) this.#drop(this.#limits.count)
    while (this.#bytes > this.#limits.bytes) this.#drop(1)
  }

  #drop(count: number): void {
    const dropped = this.#entries.splice(0, count)
    for (const { bytes } of dropped) this.#bytes -= bytes.length
    this.#before = dropped.at(-1)!.zxid
  }

  /**
   * Returns the entries for `DurableState.recent`, together with `base`, the zxid before the first
   * entry. `base` is later looked up in the transaction log, so it must be the zxid of a real
   * transaction. Subtracting 1 from the first entry's zxid wouldn't give such a zxid if that entry
   * begins an epoch.
   */
  of({ lastZxid, snapshot }: Pick<RecoveredDatabase, 'lastZxid' | 'snapshot'>): RecentHistory {
    const [first] = this.#entries
    if (first === undefined) return { base: lastZxid, entries: [] }
    if (this.#before > 0n) return { base: this.#before, entries: this.#entries }
    return { base: snapshot?.zxid ?? ((first.zxid - 1n) as Zxid), entries: this.#entries }
  }
}
