import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { makeZxid, type Zxid } from '../../../lib/wire/ids.ts'
import type { TxnEntry } from '../inputs.ts'
import { isSuccessor, LogHistory } from './history.ts'

const KEEP = 5
/** Memory that a kept entry takes in addition to its bytes. */
const SLOT_BYTES = 20

function entry(zxid: Zxid): TxnEntry {
  return { zxid, bytes: new Uint8Array(0) }
}

/** A simple model: a list of all entries, and the delivered position. */
interface Model {
  base: Zxid
  all: Zxid[]
  delivered: Zxid
}

function check(history: LogHistory, model: Model): void {
  const last = model.all.at(-1) ?? model.base
  assert.equal(history.last, last)
  assert.equal(history.delivered, model.delivered)
  const undelivered = model.all.filter(zxid => zxid > model.delivered)
  assert.equal(history.undelivered, undelivered.length)
  assert.equal(history.nextToDeliver?.zxid, undelivered[0])
  const delivered = model.all.filter(zxid => zxid <= model.delivered)
  assert.ok(history.count - history.undelivered <= KEEP)
  const kept = model.all.slice(model.all.length - history.count)
  assert.deepEqual(
    Array.from({ length: history.count }, (_, i) => history.at(i).zxid),
    kept,
  )
  const before = model.all[model.all.length - history.count - 1] ?? model.base
  assert.equal(history.base, before)
  for (const zxid of [...delivered, ...undelivered, model.base]) {
    const known = zxid === history.base || kept.includes(zxid)
    assert.equal(history.has(zxid), known)
    if (known) assert.equal(history.indexAfter(zxid), kept.filter(k => k <= zxid).length)
  }
}

test('the history equals a plain list after any appends, deliveries and truncations', () => {
  const command = fc.oneof(
    { weight: 6, arbitrary: fc.constant('append') },
    { weight: 1, arbitrary: fc.constant('newEpoch') },
    { weight: 4, arbitrary: fc.constant('deliver') },
    { weight: 1, arbitrary: fc.constant('truncate') },
    { weight: 1, arbitrary: fc.constant('settle') },
  )
  let cuts = 0
  fc.assert(
    fc.property(fc.array(command, { maxLength: 300 }), fc.nat(), (commands, chance) => {
      const history = new LogHistory(
        { count: KEEP, maxBytes: 0, mostBytes: 64 << 20 },
        makeZxid(1, 3),
      )
      const model: Model = { base: makeZxid(1, 3), all: [], delivered: makeZxid(1, 3) }
      let number = chance
      for (const each of commands) {
        number = (number * 31 + 7) % 1009
        const last = history.last
        if (each === 'append' || each === 'newEpoch') {
          const next =
            each === 'append' ? ((last + 1n) as Zxid) : makeZxid(Number(last >> 32n) + 1, 1)
          history.append(entry(next))
          model.all.push(next)
        } else if (each === 'deliver') {
          if (history.undelivered === 0) continue
          model.delivered = history.deliverNext().zxid
        } else {
          // Truncates only within the entries in memory. Elsewhere the history would start over.
          const first = history.count - history.undelivered
          const at = first + (number % (history.undelivered + 1))
          const log = at === 0 ? history.base : history.at(at - 1).zxid
          if (each === 'truncate') history.truncate(log, log)
          else history.settle(log, history.delivered)
          model.all = model.all.filter(zxid => zxid <= log)
          cuts++
        }
        check(history, model)
      }
    }),
    { numRuns: 200 },
  )
  assert.ok(cuts > 100)
})

test('an entry behind a gap is refused', () => {
  const history = new LogHistory({ count: KEEP, maxBytes: 0, mostBytes: 64 << 20 }, makeZxid(1, 3))
  assert.throws(() => history.append(entry(makeZxid(1, 5))), /no holes/)
  assert.throws(() => history.append(entry(makeZxid(1, 3))), /no holes/)
  assert.throws(() => history.append(entry(makeZxid(2, 2))), /no holes/)
  history.append(entry(makeZxid(2, 1)))
  assert.ok(!isSuccessor(makeZxid(2, 1), makeZxid(1, 4)))
})

test('entries that recovery has read before a gap are not sent to learners', () => {
  const history = new LogHistory({ count: 100, maxBytes: 0, mostBytes: 64 << 20 }, makeZxid(1, 0))
  const read = [1, 2, 5, 6].map(counter => entry(makeZxid(1, counter)))
  history.load(makeZxid(1, 0), read, makeZxid(1, 6))
  assert.equal(history.count, 2)
  assert.equal(history.base, makeZxid(1, 4))
  assert.ok(!history.has(makeZxid(1, 2)))
})

test('truncating delivered entries resets the delivered position, or clears the history', () => {
  const history = new LogHistory({ count: 100, maxBytes: 0, mostBytes: 64 << 20 }, makeZxid(1, 0))
  for (let i = 1; i <= 6; i++) history.append(entry(makeZxid(1, i)))
  history.deliverTo(makeZxid(1, 5))
  history.truncate(makeZxid(1, 4), makeZxid(1, 2))
  assert.equal(history.last, makeZxid(1, 4))
  assert.equal(history.delivered, makeZxid(1, 2))
  assert.equal(history.undelivered, 2)
  history.settle(makeZxid(1, 9), makeZxid(1, 9))
  assert.equal(history.count, 0)
  assert.equal(history.base, makeZxid(1, 9))
})

test('more entries than `count` are kept if they fit into memory, without the data of their request', () => {
  const history = new LogHistory(
    { count: 2, maxBytes: 10 * (100 + SLOT_BYTES), mostBytes: 64 << 20 },
    makeZxid(1, 0),
  )
  for (let i = 1; i <= 30; i++) {
    const request = { zxid: makeZxid(1, i), bytes: new Uint8Array(100), connection: 'large' }
    history.append(request)
    assert.equal(
      history.deliverNext(),
      request,
      'the pipeline gets the same object that it has proposed',
    )
  }
  assert.equal(history.count, 10)
  assert.equal(history.base, makeZxid(1, 20))
  assert.ok(!('connection' in history.at(9)))
  history.truncate(makeZxid(1, 25), makeZxid(1, 25))
  for (let i = 26; i <= 60; i++) {
    history.append({ zxid: makeZxid(1, i), bytes: new Uint8Array(5000) })
    history.deliverNext()
  }
  assert.equal(history.count, 2, 'at least `count` entries are kept')
})

test('fewer large transactions are kept, because a learner would get all of them at once', () => {
  const history = new LogHistory({ count: 500, maxBytes: 0, mostBytes: 64 << 20 }, makeZxid(1, 0))
  const bytes = new Uint8Array(1 << 20)
  for (let i = 1; i <= 100; i++) {
    history.append({ zxid: makeZxid(1, i), bytes })
    history.deliverNext()
  }
  assert.ok(history.count > 50 && history.count < 64, `${history.count} entries are kept`)
  assert.equal(history.last, makeZxid(1, 100))
})
