import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GrowthTrend, TREND_SAMPLE_MS } from './trend.ts'

const HOUR_S = 3600

function growths(seconds: number, valueAt: (second: number) => number): readonly number[] {
  const trend = new GrowthTrend()
  for (let ms = 0; ms <= seconds * 1000; ms += TREND_SAMPLE_MS) trend.add(ms, valueAt(ms / 1000))
  return trend.growths().map(({ perSecond }) => Math.round(perSecond))
}

test('steady growth is measured in each period that has enough samples', () => {
  assert.deepEqual(
    growths(20, at => 70 * at),
    [],
  )
  assert.deepEqual(
    growths(30, at => 70 * at),
    [70],
  )
  assert.deepEqual(
    growths(9 * 24 * HOUR_S, at => 70 * at),
    [70, 70, 70],
  )
})

test('a jump, a fall and a sawtooth are no growth', () => {
  assert.deepEqual(
    growths(600, at => (at > 300 ? 1e9 : 0)),
    [0],
  )
  assert.deepEqual(
    growths(600, at => -at),
    [0],
  )
  assert.deepEqual(
    growths(600, at => (at % 100) * 1e6),
    [0],
  )
})

test('a leak that began an hour ago shows in the shortest period', () => {
  assert.deepEqual(
    growths(49 * HOUR_S, at => Math.max(0, at - 48 * HOUR_S) * 500),
    [500, 0, 0],
  )
})
