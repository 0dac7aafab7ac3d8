import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, NO_ZXID, type Zxid } from '../../../lib/wire/ids.ts'
import { History } from '../history.ts'
import { termsOf } from '../testing/disks.ts'
import { contains, withPast } from './terms.ts'

function historyOf(...zxids: Zxid[]): History {
  const history = new History({ count: 1, maxBytes: 0, mostBytes: 64 << 20 }, NO_ZXID)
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
  assert.equal(contains(terms, terms, makeZxid(5, 1)), undefined)
  assert.equal(contains(terms, terms, makeZxid(50, 1)), true)
})

test('a record extends the terms only if it is of the same history and reaches them', () => {
  const own = termsOf('3?:9 4d:2')
  assert.deepEqual(withPast(own, termsOf('1a:5 3c:0')), termsOf('1a:5 3c:9 4d:2'))
  assert.deepEqual(withPast(own, termsOf('1a:5 2b:0')), own)
  assert.deepEqual(withPast(own, termsOf('1a:5 3c:9 4x:0')), own)
})
