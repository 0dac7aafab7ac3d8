import type { Lineage } from '../../../lib/wire/disk-report.ts'
import { counterOf, NO_ZXID, type Zxid } from '../../../lib/wire/ids.ts'
import type { LogRecord } from '../../storage/log/txn-log.ts'
import type { RecoveredDatabase } from '../../storage/recovery/recovery.ts'
import { type Terms, truncateTerms, withNewTerm, withOlderTerms } from '../../zab/disks/terms.ts'

/**
 * Collects terms while the transaction log is replayed. A term is the range of transactions of one
 * epoch. The file `lineage` lists terms too, but those from the log are newer and more reliable.
 */
export class ReplayedTerms {
  /**
   * The first transaction of each epoch. `previous` is the zxid of the transaction before it, or
   * undefined if it directly follows the snapshot.
   */
  readonly #firsts: { zxid: Zxid; bytes: Uint8Array; previous: Zxid | undefined }[] = []
  #last: Zxid | undefined = undefined

  add({ zxid, bytes, start, end }: LogRecord): void {
    if (counterOf(zxid) === 1) {
      this.#firsts.push({ zxid, bytes: bytes.slice(start, end), previous: this.#last })
    }
    this.#last = zxid
  }

  lineage({ lastZxid, snapshot }: RecoveredDatabase, filed: Lineage): Lineage {
    const base = snapshot?.zxid ?? NO_ZXID
    let terms: Terms = []
    for (const first of this.#firsts) terms = withNewTerm(terms, first.previous ?? base, first)
    return { ...filed, terms: withOlderTerms(truncateTerms(terms, lastZxid), filed.terms) }
  }
}
