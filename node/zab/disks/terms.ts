/**
 * The terms of a history. A term records the first and the last transaction of one epoch. Terms are
 * kept even after the transaction log has been purged, so two members can tell where their
 * histories diverge without reading a file.
 */

import type { Term } from '../../../lib/wire/disk-report.ts'
import { counterOf, epochOf, type Zxid } from '../../../lib/wire/ids.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { headerChecksumOf } from '../../../lib/wire/records/txn-identity.ts'
import type { TxnEntry } from '../inputs.ts'

/**
 * The maximum number of terms that a member remembers, at one term per epoch. Older terms are
 * forgotten. The limit is low because the terms are sent with every vote.
 */
const TERMS_MAX = 64
/** Offset of `time` in TxnHeader: clientId 8, cxid 4, zxid 8. */
const TIME_OFFSET = 20

export type Terms = readonly Term[]

export function termOfZxid(terms: Terms, zxid: Zxid): Term | undefined {
  return terms.find(({ last }) => epochOf(last) === epochOf(zxid))
}

/**
 * Cuts off `terms`, the records of a history's epochs, so that the history ends at the zxid `last`.
 * If there is no term for the epoch of `last`, nothing is known about the earlier history. The
 * result is then a single placeholder term for that epoch.
 */
export function truncateTerms(terms: Terms, last: Zxid): Terms {
  const term = termOfZxid(terms, last)
  if (term === undefined) return last < 0n ? [] : [{ last, timeMs: 0 }]
  return [...terms.slice(0, terms.indexOf(term)), { ...term, last }]
}

/**
 * Returns `terms` with a new term added. `first` is the new term's first log entry, and `previous`
 * is the zxid before that entry.
 */
export function withNewTerm(terms: Terms, previous: Zxid, first: TxnEntry): Terms {
  const before = truncateTerms(terms, previous).filter(
    ({ last }) => epochOf(last) < epochOf(first.zxid),
  )
  const time = new Reader(first.bytes.subarray(TIME_OFFSET))
  const timeMs = time.remaining < 8 ? 0 : time.longAsNumber()
  const term = { last: first.zxid, timeMs, headerChecksum: headerChecksumOf(first.bytes) }
  return [...before, term].slice(-TERMS_MAX)
}

/**
 * Extends the terms in `own` into the past, by adding the older terms from `record`. `record`
 * should describe the same history, and comes from the file `lineage` or from a leader. If it
 * contradicts `own`, or lacks the epoch in which `own` begins, `own` is returned unchanged.
 */
export function withOlderTerms(own: Terms, record: Terms): Terms {
  const [first, ...rest] = own
  if (first === undefined || termOfZxid(record, first.last) === undefined) return own
  if (haveConflictingTerms(own, record)) return own
  const past = truncateTerms(record, first.last)
  return [...past.slice(0, -1), first.timeMs === 0 ? past.at(-1)! : first, ...rest].slice(
    -TERMS_MAX,
  )
}

/**
 * Whether two histories began the same epoch with different transactions, which can't happen within
 * one ensemble.
 */
export function haveConflictingTerms(a: Terms, b: Terms): boolean {
  return a.some(term => isSameTerm(term, termOfZxid(b, term.last)) === false)
}

export function haveCommonTerm(a: Terms, b: Terms): boolean {
  return a.some(term => isSameTerm(term, termOfZxid(b, term.last)) === true)
}

/**
 * Returns the newest zxid that two histories of one ensemble both have, or undefined if their terms
 * have no epoch in common.
 */
export function lastCommonZxid(a: Terms, b: Terms): Zxid | undefined {
  for (const { last } of a.toReversed()) {
    const other = termOfZxid(b, last)?.last
    if (other !== undefined) return other < last ? other : last
  }
  return undefined
}

/**
 * Checks whether a history contains the transaction `zxid`. `terms` describes the history to
 * search, and `source` describes the history that the transaction comes from. Returns undefined if
 * the terms don't hold enough information.
 */
export function historyContains(terms: Terms, source: Terms, zxid: Zxid): boolean | undefined {
  if (zxid <= 0n) return true
  // A zxid whose counter is 0 isn't a transaction, so we can't look it up. Apache reports such a
  // zxid when an epoch has begun but has no transactions yet.
  if (counterOf(zxid) === 0) return undefined
  const term = termOfZxid(terms, zxid)
  if (term !== undefined) return zxid <= term.last && isSameTerm(term, termOfZxid(source, zxid))
  const [oldest] = terms
  return oldest !== undefined && zxid < oldest.last ? undefined : false
}

/**
 * Checks whether two terms began with the same transaction. It compares the transactions' times and
 * the checksums of their headers. It ignores the checksums of the whole transactions, because two
 * Apache members may have serialized the same transaction differently. If an older zkcluster
 * version recorded one of the terms, there is no header checksum, so only the times are compared.
 */
function isSameTerm(a: Term, b: Term | undefined): boolean | undefined {
  if (b === undefined || a.timeMs === 0 || b.timeMs === 0) return undefined
  if (a.timeMs !== b.timeMs) return false
  if (a.headerChecksum === undefined || b.headerChecksum === undefined) return true
  return a.headerChecksum === b.headerChecksum
}
