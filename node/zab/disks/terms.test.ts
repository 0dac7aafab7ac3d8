import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseDiskReport, printDiskReport } from '../../../lib/wire/disk-report.ts'
import { makeZxid, NO_ZXID, type Zxid } from '../../../lib/wire/ids.ts'
import { LogHistory } from '../history/history.ts'
import { diskOf, termsOf } from '../testing/disks.ts'
import { haveConflictingTerms, historyContains, withOlderTerms } from './terms.ts'

function historyOf(...zxids: Zxid[]): LogHistory {
  const history = new LogHistory({ count: 1, maxBytes: 0, mostBytes: 64 << 20 }, NO_ZXID)
  for (const zxid of zxids)
    history.append({ zxid, bytes: new Uint8Array(32).fill(Number(zxid % 7n)) })
  return history
}

test('terms outlive the entries, and follow a truncation', () => {
  const history = historyOf(makeZxid(1, 1), makeZxid(1, 2), makeZxid(3, 1), makeZxid(3, 2))
  history.deliverTo(makeZxid(3, 2))
  const ends = () => history.terms.map(({ last }) => last)
  assert.deepEqual(ends(), [NO_ZXID, makeZxid(1, 2), makeZxid(3, 2)])
  history.truncate(makeZxid(1, 1), makeZxid(1, 1))
  assert.deepEqual(ends(), [NO_ZXID, makeZxid(1, 1)])
  history.reset(makeZxid(1, 7))
  assert.deepEqual(history.terms, termsOf('1?:7'), 'a snapshot may be of another history')
})

test('only the newest terms are kept', () => {
  const { terms } = historyOf(...Array.from({ length: 100 }, (_, i) => makeZxid(i + 1, 1)))
  assert.equal(terms.length, 64)
  assert.equal(historyContains(terms, terms, makeZxid(5, 1)), undefined)
  assert.equal(historyContains(terms, terms, makeZxid(50, 1)), true)
})

test('a record extends the terms only if it is of the same history and reaches them', () => {
  const own = termsOf('3?:9 4d:2')
  assert.deepEqual(withOlderTerms(own, termsOf('1a:5 3c:0')), termsOf('1a:5 3c:9 4d:2'))
  assert.deepEqual(withOlderTerms(own, termsOf('1a:5 2b:0')), own)
  assert.deepEqual(withOlderTerms(own, termsOf('1a:5 3c:9 4x:0')), own)
})

const TERM = { last: makeZxid(1, 9), timeMs: 5000 }

test('terms differ by time and header', () => {
  const own = [{ ...TERM, headerChecksum: 1 }]
  assert.ok(!haveConflictingTerms(own, [TERM]))
  assert.ok(!haveConflictingTerms(own, [{ ...TERM, headerChecksum: 1 }]))
  assert.ok(haveConflictingTerms(own, [{ ...TERM, timeMs: 5001 }]))
  assert.ok(haveConflictingTerms(own, [{ ...TERM, headerChecksum: 2 }]))
})

test('header checksums travel in a report, except after a recovery in an older format', () => {
  const terms = [{ ...TERM, headerChecksum: -3 }, ...termsOf('2b:1 3c:1')]
  const older = { epoch: 5, timeMs: 1, replaced: [], voters: [], observers: [] }
  const scope = { cutOffAt: NO_ZXID, closings: 0, heard: 0 }
  for (const recovery of [undefined, { ...older, scope }]) {
    const report = diskOf('', { terms, recovery })
    assert.deepEqual(parseDiskReport(printDiskReport(report)), report)
  }
  const read = parseDiskReport(printDiskReport(diskOf('', { terms, recovery: older })))
  assert.deepEqual([read?.recovery, read?.terms[0]], [older, TERM])
})
