/**
 * The terms of a history: for each epoch its first and its last transaction. They outlive the log,
 * so two members can tell where their histories diverge without reading a file.
 */

import type { DiskReport, Term } from '../../../lib/wire/disk-report.ts'
import { counterOf, epochOf, type Zxid } from '../../../lib/wire/ids.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { checksumOf, headerOf } from '../../../lib/wire/records/txn-identity.ts'
import type { Entry } from '../inputs.ts'

/** The most terms that are kept, because every vote carries them. Older ones are forgotten. */
const TERMS_MAX = 64
/** Offset of `time` in TxnHeader: clientId 8, cxid 4, zxid 8. */
const TIME_OFFSET = 20

export type Terms = readonly Term[]

export function termOf(terms: Terms, zxid: Zxid): Term | undefined {
  return terms.find(({ last }) => epochOf(last) === epochOf(zxid))
}

/** The terms of the history up to `last`. If they do not reach that epoch, its past is unknown. */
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
 * Extends `own` into the past by another record of the same history: a file, or the terms of a
 * leader. A record that contradicts `own`, or ends before it begins, is of no use.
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
 * Whether the history of `terms` contains the transaction `zxid` of the history of `source`.
 * Returns undefined if the terms can't tell.
 */
export function contains(terms: Terms, source: Terms, zxid: Zxid): boolean | undefined {
  if (zxid <= 0n) return true
  // Apache names the end of a history by the next epoch, with the counter 0.
  if (counterOf(zxid) === 0) return undefined
  const term = termOf(terms, zxid)
  if (term !== undefined) return zxid <= term.last && isSameTerm(term, termOf(source, zxid))
  const [oldest] = terms
  return oldest !== undefined && zxid < oldest.last ? undefined : false
}

/**
 * The report to send to a member whose own report was `theirs`. Versions before 0.3.0 see a conflict
 * if the checksums of a term differ. So a common term gets the recipient's own checksum, and a term
 * that the recipient has not reported gets none.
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
 * recorded, only the time is left.
 */
function isSameTerm(a: Term, b: Term | undefined): boolean | undefined {
  if (b === undefined || a.timeMs === 0 || b.timeMs === 0) return undefined
  if (a.timeMs !== b.timeMs) return false
  if (a.headerChecksum === undefined || b.headerChecksum === undefined) return true
  return a.headerChecksum === b.headerChecksum
}
