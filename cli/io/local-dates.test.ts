import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dateText, shortDateText } from './local-dates.ts'

process.env['TZ'] = 'Europe/Berlin'

test('many dates need few formats and look-ups', t => {
  const lookUps = t.mock.method(Intl.DateTimeFormat.prototype, 'formatToParts').mock
  const formats = t.mock.method(Intl, 'DateTimeFormat').mock
  for (let i = 0; i < 10_000; i++) {
    const wallMs = Date.UTC(2025, i % 2, 1) + 1000 * i
    assert.match(`${dateText(wallMs)} ${shortDateText(wallMs)}`, /CET 2025 .* CET$/)
  }
  assert.ok(formats.callCount() <= 4 && lookUps.callCount() <= 16)
})

test('dates are right on both sides of a change of daylight saving time', () => {
  for (const [wallMs, long, short] of [
    [Date.UTC(2026, 2, 29, 1) - 1, 'Sun Mar 29 01:59:59 CET 2026', '3/29/26, 1:59:59 AM CET'],
    [Date.UTC(2026, 2, 29, 1), 'Sun Mar 29 03:00:00 CEST 2026', '3/29/26, 3:00:00 AM CEST'],
    [Date.UTC(2026, 9, 25, 1), 'Sun Oct 25 02:00:00 CET 2026', '10/25/26, 2:00:00 AM CET'],
    [Date.UTC(2026, 9, 25, 0), 'Sun Oct 25 02:00:00 CEST 2026', '10/25/26, 2:00:00 AM CEST'],
    [Date.UTC(2008, 11, 31, 23), 'Thu Jan 01 00:00:00 CET 2009', '1/1/09, 12:00:00 AM CET'],
    [Date.UTC(2026, 6, 1, 10, 5), 'Wed Jul 01 12:05:00 CEST 2026', '7/1/26, 12:05:00 PM CEST'],
  ] as const) {
    assert.deepEqual([dateText(wallMs), shortDateText(wallMs)], [long, short])
  }
})
