/** The comparison with Apache can fail. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compare } from './compare.ts'
import { judge } from './majority.ts'
import type { Outcome, Row } from './outcome.ts'

const UNDISTURBED: Row = {
  name: '',
  library: 'go',
  timeoutMs: 4000,
  home: 1,
  traffic: 'writes',
  toldMs: undefined,
  movedMs: undefined,
  expiredMs: undefined,
  goneMs: undefined,
  lateMs: undefined,
  pauseMs: 500,
  missedEvents: 0,
}

function outcome(...changes: readonly Partial<Row>[]): Outcome {
  const rows = changes.map((change, i) => ({ ...UNDISTURBED, name: `session-${i}`, ...change }))
  return { began: new Date(0), rows, pauseMs: 500, violations: [] }
}

void test('a session that only Apache keeps counts, also if Apache loses more', () => {
  const lost = { goneMs: 9000 }
  const worse = compare(undefined, outcome(lost, {}, {}), outcome({}, lost, lost))
  assert.deepEqual([...worse.keys()], ['session-0'])
})

void test('a known cost excuses its own session, but not a higher total', () => {
  const lost = { goneMs: 9000 }
  const scene = { mayExpire: ({ timeoutMs }: { timeoutMs: number }) => timeoutMs === 12_000 }
  const known = { ...lost, timeoutMs: 12_000 }
  const worse = (ours: Outcome, apache: Outcome) => [
    ...compare(undefined, ours, apache, scene).keys(),
  ]
  assert.deepEqual(worse(outcome(known, {}), outcome({}, lost)), [])
  assert.deepEqual(worse(outcome(lost, {}), outcome({}, lost)), ['session-0'])
  assert.deepEqual(worse(outcome(known, {}), outcome({}, {})), ['expired sessions'])
})

void test('a client that may reconnect must still keep its session and its events', () => {
  const count = (change: Partial<Row>, mayReconnect: boolean): number =>
    compare('stays', outcome(change), outcome({}), { mayReconnect: () => mayReconnect }).size
  assert.deepEqual([count({ toldMs: 1 }, false), count({ toldMs: 1 }, true)], [1, 0])
  assert.deepEqual([count({ goneMs: 1 }, true), count({ missedEvents: 1 }, true)], [2, 1])
})

void test('a longer pause and a later end count beyond their tolerances', () => {
  const pauses = [2500, 2600].map(pauseMs => compare(undefined, outcome({ pauseMs }), outcome({})))
  const ends = [6000, 6100].map(goneMs =>
    compare('ends', outcome({ goneMs }), outcome({ goneMs: 5000 })),
  )
  assert.deepEqual(
    [...pauses, ...ends].map(worse => worse.size),
    [0, 1, 0, 1],
  )
})

void test('the majority of the plays decides, but one broken promise is enough', () => {
  assert.equal(judge(['ok'], 3), undefined)
  assert.equal(judge(['ok', 'ok'], 3), true)
  assert.equal(judge(['worse', 'void', 'ok'], 3), undefined)
  assert.equal(judge(['worse', 'ok', 'worse'], 3), false)
  assert.equal(judge(['ok', 'broken'], 3), false)
  assert.equal(judge(['void', 'ok', 'void', 'void'], 3), false)
  assert.equal(judge(['ok', 'worse'], 2), false)
})
