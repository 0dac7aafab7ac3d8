import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import {
  hasRetentionTerms,
  initialRetentionTerms,
  RetentionAgreement,
} from './retention-agreement.ts'

const CHECK_MS = 10
const record = (retentionMs: number, proposedRetentionMs?: number) =>
  ({ cause: 'first', began: '', retentionMs, proposedRetentionMs }) as const

/** An archiver that has proposed 3000 ms instead of 7000 ms. */
function proposer(): RetentionAgreement {
  const agreement = new RetentionAgreement(3000, CHECK_MS)
  equal(hasRetentionTerms(record(7000, 3000), agreement.update(record(7000), undefined, 0)), true)
  agreement.onWritten()
  return agreement
}

test('a longer retention counts at once, and a gap never shortens one', () => {
  const terms = new RetentionAgreement(9000, CHECK_MS).update(record(7000, 3000), undefined, 0)
  deepEqual(
    [record(9000), record(7000), record(9000, 3000)].map(each => hasRetentionTerms(each, terms)),
    [true, false, false],
  )
  deepEqual(
    [3000, 9000].map(ms => initialRetentionTerms(ms, record(7000)).retentionMs),
    [7000, 9000],
  )
})

test('a shorter retention counts after five checks, however long the store was down', () => {
  for (const stepMs of [CHECK_MS, 100 * CHECK_MS]) {
    const agreement = proposer()
    const check = (n: number) =>
      agreement.update(record(7000, 3000), undefined, n * stepMs).retentionMs
    deepEqual([1, 2, 3, 4, 5].map(check), [7000, 7000, 7000, 7000, 3000])
  }
})

test('a proposal that another archiver has removed or raised never takes effect', () => {
  for (const found of [record(7000), record(7000, 5000)]) {
    const agreement = proposer()
    for (let n = 1; n < 9; n++)
      equal(hasRetentionTerms(found, agreement.update(found, undefined, n * CHECK_MS)), true)
    match(agreement.warning ?? '', /another archiver has set/)
  }
})

test('an archiver removes a proposal that is too short for it', () => {
  const terms = new RetentionAgreement(7000, CHECK_MS).update(record(7000, 3000), undefined, 0)
  equal(hasRetentionTerms(record(7000), terms), true)
})
