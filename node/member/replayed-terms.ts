import type { Lineage } from '../../lib/wire/disk-report.ts'
import { counterOf, NO_ZXID, type Zxid } from '../../lib/wire/ids.ts'
import type { Recovered } from '../storage/recovery.ts'
import type { LogRecord } from '../storage/txn-log.ts'
import { endingAt, type Terms, withPast, withTerm } from '../zab/disks/terms.ts'

/**
 * The terms that are found while the transaction log is replayed. A term is the range of
 * transactions of one epoch. These terms are newer and more reliable than those in the file
 * `lineage`.
 */
export class ReplayedTerms {
  /**
   * The first transaction of each epoch, with the zxid before it. `previous` is undefined if the
   * transaction directly follows the snapshot.
   */
  readonly #firsts: { zxid: Zxid; bytes: Uint8Array; previous: Zxid | undefined }[] = []
  #last: Zxid | undefined = undefined

  add({ zxid, bytes, start, end }: LogRecord): void {
    if (counterOf(zxid) === 1) {
      this.#firsts.push({ zxid, bytes: bytes.slice(start, end), previous: this.#last })
    }
    this.#last = zxid
  }

  lineage({ lastZxid, snapshot }: Recovered, filed: Lineage): Lineage {
    const base = snapshot?.zxid ?? NO_ZXID
    let terms: Terms = []
    for (const first of this.#firsts) terms = withTerm(terms, first.previous ?? base, first)
    return { ...filed, terms: withPast(endingAt(terms, lastZxid), filed.terms) }
  }
}
