/**
 * The terms of a history. A term records the first and the last transaction of one epoch. Terms are
 * kept even after the transaction log has been purged, so two members can tell where their
 * histories diverge without reading a file.
 */

import type { DiskReport, Term } from '../../../lib/wire/disk-report.ts'
import { counterOf, epochOf, type Zxid } from '../../../lib/wire/ids.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { checksumOf, headerOf } from '../../../lib/wire/records/txn-identity.ts'
import type { Entry } from '../inputs.ts'

/**
 * The maximum number of terms that are kept. The limit is low because the terms are sent with every
 * vote. Older terms are forgotten.
 */
const TERMS_MAX = 64
/** Offset of `time` in TxnHeader: clientId 8, cxid 4, zxid 8. */
const TIME_OFFSET = 20

export type Terms = readonly Term[]

export function termOf(terms: Terms, zxid: Zxid): Term | undefined {
  return terms.find(({ last }) => epochOf(last) === epochOf(zxid))
}

/**
 * Returns the terms of the history that ends at `last`. If `terms` has no term for the epoch of
 * `last`, nothing is known about the earlier history, so the result has only a placeholder for that
 * epoch.
 */
export function endingAt(terms: Terms, last: Zxid): Terms {
  const term = termOf(terms, last)
  if (term === undefined) return last < 0n ? [] : [{ last, timeMs: 0, checksum: 0 }]
  return [...terms.slice(0, terms.indexOf(term)), { ...term, last }]
}

/** Adds the term that begins with the entry `first`, which follows the zxid `previous`. */
export function withTerm(terms: Terms, previous: Zxid, first: Entry): Terms {
  const before = endingAt(terms, previous).filter(({ last }) => epochOf(last) < epochOf(first.zxid))
  const time = new Reader(first.bytes.subarray(TIME_OFFSET))
  const timeMs = time.remaining < 8 ? 0 : time.longAsNumber()
  const term = {
    last: first.zxid,
    timeMs,
    checksum: checksumOf(first.bytes),
    headerChecksum: checksumOf(headerOf(first.bytes)),
  }
  return [...before, term].slice(-TERMS_MAX)
}

/**
 * Prepends older terms to `own`, taken from another record of the same history: the file `lineage`,
 * or a leader's terms. The record is ignored if it contradicts `own`, or ends before `own` begins.
 */
export function withPast(own: Terms, record: Terms): Terms {
  const [first, ...rest] = own
  if (first === undefined || termOf(record, first.last) === undefined) return own
  if (areDifferent(own, record)) return own
  const past = endingAt(record, first.last)
  return [...past.slice(0, -1), first.timeMs === 0 ? past.at(-1)! : first, ...rest].slice(
    -TERMS_MAX,
  )
}

/**
 * Whether two histories began the same epoch with different transactions, which can't happen within
 * one ensemble.
 */
export function areDifferent(a: Terms, b: Terms): boolean {
  return a.some(term => isSameTerm(term, termOf(b, term.last)) === false)
}

export function haveCommonTerm(a: Terms, b: Terms): boolean {
  return a.some(term => isSameTerm(term, termOf(b, term.last)) === true)
}

/**
 * Whether the history that `terms` describes contains the transaction `zxid`, which belongs to the
 * history that `source` describes. Returns undefined if the terms can't tell.
 */
export function contains(terms: Terms, source: Terms, zxid: Zxid): boolean | undefined {
  if (zxid <= 0n) return true
  // A zxid with the counter 0 isn't a transaction, so we can't look it up. Apache uses it for a
  // history that ends just before that epoch.
  if (counterOf(zxid) === 0) return undefined
  const term = termOf(terms, zxid)
  if (term !== undefined) return zxid <= term.last && isSameTerm(term, termOf(source, zxid))
  const [oldest] = terms
  return oldest !== undefined && zxid < oldest.last ? undefined : false
}

/**
 * Adapts this member's report for a recipient whose own report was `theirs`. Versions before 0.3.0
 * see a conflict if the checksums of a term differ. To avoid a false conflict, a term that both
 * members have is sent with the recipient's own checksum. A term that the recipient hasn't reported
 * is sent without a checksum.
 */
export function reportFor(own: DiskReport, theirs: DiskReport | undefined): DiskReport {
  const terms = own.terms.map(term => {
    const other = termOf(theirs?.terms ?? [], term.last)
    const isSame = isSameTerm(term, other)
    if (isSame === false) return term
    return { ...term, checksum: isSame === true ? other!.checksum : 0 }
  })
  return { ...own, terms }
}

/**
 * Whether two terms are the same. The checksum of the whole entry is ignored, because Apache may
 * have sent the transaction to two members in different forms. For a term that an older version
 * recorded, only the time can be compared.
 */
function isSameTerm(a: Term, b: Term | undefined): boolean | undefined {
  if (b === undefined || a.timeMs === 0 || b.timeMs === 0) return undefined
  if (a.timeMs !== b.timeMs) return false
  if (a.headerChecksum === undefined || b.headerChecksum === undefined) return true
  return a.headerChecksum === b.headerChecksum
}
