import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { parseDuration, parseTime } from './time-text.ts'

test('a time is read as the usual tools print it', () => {
  const timeMs = Date.UTC(2026, 10, 5, 14, 5)
  for (const text of [
    '2026-11-05T14:05:00Z',
    '2026-11-05t14:05z',
    '2026-11-05T15:05:00+0100',
    '2026-11-05 15:05:00+01',
    '2026-11-05 10:35 -03:30',
    '2026-11-05 14:05:00 UTC',
    '2026-11-05T14:05:00,000999999+00:00',
    '2026-11-05 15:05:00.000 +0100 CET',
    '2026-11-05T15:05+01:00[Europe/Berlin]',
    '20261105T140500Z',
    'Thu Nov  5 15:05:00 CET 2026',
    'Thu Nov  5 02:05:00 PM UTC 2026',
    'Thu Nov 05 19:35:00 GMT+5:30 2026',
    'Thu  5 Nov 14:05:00 GMT 2026',
    'Thu, 05 Nov 2026 09:05:00 -0500',
    'Thu Nov 5 15:05:00 2026 +0100',
    `@${timeMs / 1000}`,
  ]) {
    equal(parseTime(text), timeMs, text)
  }
  equal(parseTime('2026-11-05T14:05:00,25Z'), timeMs + 250)
})

test('a time that needs a guess is refused', () => {
  for (const text of [
    '2026-11-05 14:05',
    '2026-11-05 02:05 PM',
    '2026-11-05 14:05 CST',
    '2026-11-05 14:05 AM UTC',
    '2026-11-05 14:05 +130',
    '2026-11-31 14:05Z',
    '2026-13-05 14:05Z',
    '2026-11-05 25:05Z',
    '5 Foo 2026 14:05 UTC',
    '05/11/2026 14:05 UTC',
  ]) {
    equal(parseTime(text), undefined, text)
  }
})

test('a duration has its units in descending order', () => {
  for (const text of ['90m', '1.5h', '1h30m', '1h30m0s', '1 hour 30 min']) {
    equal(parseDuration(text), 5_400_000, text)
  }
  for (const text of ['', '90', '1h30', '30m1h', '1M', '1 month', '-1h']) {
    equal(parseDuration(text), undefined, text)
  }
})

test('12 AM is midnight, and 12 PM is noon', () => {
  equal(parseTime('1970-01-01 12:00 AM UTC'), 0)
  equal(parseTime('1970-01-01 12:00 PM UTC'), 12 * 3_600_000)
})
