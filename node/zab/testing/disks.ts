/** Disk reports for tests. */
import type { DiskReport, Term } from '../../../lib/wire/disk-report.ts'
import { makeZxid, NO_ZXID } from '../../../lib/wire/ids.ts'

/**
 * Parses a list of terms, each of which describes one epoch of a member's history. `1a:9` is epoch
 * 1, whose last zxid has the counter 9. The letter stands for the time of the epoch's first
 * transaction, and `?` means that the time is unknown.
 */
export function termsOf(text: string): Term[] {
  return [...text.matchAll(/(\d+)(.):(\d+)/g)].map(([, epoch, letter = '', counter]) => {
    const timeMs = letter === '?' ? 0 : letter.charCodeAt(0) * 1000
    return { last: makeZxid(Number(epoch), Number(counter)), timeMs }
  })
}

/** Unless `rest` says otherwise, the last transaction is a committed change of a znode. */
export function diskOf(text: string, rest: Partial<DiskReport> = {}): DiskReport {
  const terms = termsOf(text)
  const last = terms.at(-1)?.last ?? NO_ZXID
  return {
    ensembleId: 0xabn,
    acceptedEpoch: 9,
    last,
    committed: last,
    lastWrite: last,
    lastWriteMs: 0,
    znodes: 5,
    differsFrom: [],
    isStarting: true,
    staysOut: false,
    terms,
    recovery: undefined,
    ...rest,
  }
}
