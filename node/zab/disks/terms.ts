/**
 * The terms of a history: for each epoch its first and its last transaction. They outlive the log,
 * so two members can tell where their histories diverge without reading a file.
 */
import { ADLER_START, adler32 } from '../../../lib/base/adler32.ts'
import type { Term } from '../../../lib/wire/disk-report.ts'
import { counterOf, epochOf, type Zxid } from '../../../lib/wire/ids.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import type { Entry } from '../inputs.ts'

/** Every vote carries the terms. Older ones are forgotten. */
const TERMS_MAX = 64
/** Offset of `time` in TxnHeader: clientId 8, cxid 4, zxid 8. */
const TIME_OFFSET = 20

export type Terms = readonly Term[]

/** Adler-32 of a transaction as it stands in the log. */
export function checksumOf({ bytes }: Entry): number {
  return adler32(ADLER_START, bytes, 0, bytes.length) | 0
}

export function termOf(terms: Terms, zxid: Zxid): Term | undefined {
  return terms.find(({ last }) => epochOf(last) === epochOf(zxid))
}

/** The terms of the history up to `last`. If they do not reach that epoch, its past is unknown. */
export function endingAt(terms: Terms, last: Zxid): Terms {
  const term = termOf(terms, last)
  if (term === undefined) return last < 0n ? [] : [{ last, timeMs: 0, checksum: 0 }]
  return [...terms.slice(0, terms.indexOf(term)), { ...term, last }]
}

/** `first` follows `previous`, and begins a term. */
export function withTerm(terms: Terms, previous: Zxid, first: Entry): Terms {
  const before = endingAt(terms, previous).filter(({ last }) => epochOf(last) < epochOf(first.zxid))
  const time = new Reader(first.bytes.subarray(TIME_OFFSET))
  const timeMs = time.remaining < 8 ? 0 : time.longAsNumber()
  return [...before, { last: first.zxid, timeMs, checksum: checksumOf(first) }].slice(-TERMS_MAX)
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
  return [...past.slice(0, -1), first.checksum === 0 ? past.at(-1)! : first, ...rest].slice(
    -TERMS_MAX,
  )
}

/** Whether both began one epoch with different transactions. No leader of one ensemble does. */
export function areDifferent(a: Terms, b: Terms): boolean {
  return a.some(term => isSameTerm(term, termOf(b, term.last)) === false)
}

export function haveCommonTerm(a: Terms, b: Terms): boolean {
  return a.some(term => isSameTerm(term, termOf(b, term.last)) === true)
}

/**
 * Whether the history of `terms` contains the transaction `zxid` of the history of `source`.
 * Undefined: the terms do not tell.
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

function isSameTerm(a: Term, b: Term | undefined): boolean | undefined {
  if (b === undefined || a.checksum === 0 || b.checksum === 0) return undefined
  return a.checksum === b.checksum && a.timeMs === b.timeMs
}
