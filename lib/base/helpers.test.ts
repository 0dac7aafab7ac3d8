/** The small helpers that have no test file of their own. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { DAY_MS, formatBytes, formatCount, formatDuration, formatRoughTime } from './amounts.ts'
import { Backoff } from './backoff.ts'
import { isSameBytes } from './bytes.ts'
import { escapedJson, escapeName, escapeText } from './escape-text.ts'
import { largestItems } from './largest.ts'
import { RingQueue } from './ring.ts'

test('amounts change their unit at the right size', () => {
  deepEqual([1023, 1024, 10 << 20, 2 ** 50].map(formatBytes), [
    '1023 B',
    '1.0 KiB',
    '10 MiB',
    '1024 TiB',
  ])
  equal(formatCount(1_234_566.6), '1,234,567')
  deepEqual([119_000, 120_000, DAY_MS, 2 * DAY_MS, 730 * DAY_MS].map(formatRoughTime), [
    '119 seconds',
    '2 minutes',
    '24 hours',
    '2 days',
    '2 years',
  ])
  deepEqual(
    [59, 60, 3720, 93_600].map(seconds => formatDuration(seconds * 1000)),
    ['59 s', '1 min', '1 h 2 min', '1 d 2 h'],
  )
})

test('text of other users cannot control the terminal', () => {
  const text = '\u009b\u202e\t\r\n'
  equal(escapeText(text), '\\x9b\\u202e\t\n')
  equal(escapeName(text), String.raw`\x9b\u202e\t\r\n`)
  equal(escapedJson(text), String.raw`"\u009b\u202e\t\r\n"`)
})

test('pauses double up to their limit, and begin again after a success', () => {
  const backoff = new Backoff(10, 50)
  deepEqual(
    Array.from({ length: 4 }, () => backoff.nextMs()),
    [10, 20, 40, 50],
  )
  backoff.reset()
  equal(backoff.nextMs(), 10)
})

test('a prefix is not the same bytes, and null is not empty', () => {
  deepEqual(
    [[1, 2], [1], [0, 2], [1, 0]].map(each => isSameBytes(each, [1, 2])),
    [true, false, false, false],
  )
  deepEqual([isSameBytes(null, null), isSameBytes(null, [])], [true, false])
})

test('the largest items come first, equal ones in their order, and empty ones never', () => {
  const top = (count: number) =>
    largestItems(['a', '', 'bb', 'cc', 'ddd'], count, text => text.length).join()
  deepEqual([top(2), top(9)], ['ddd,bb', 'ddd,bb,cc,a'])
})

test('a ring keeps its order while it wraps around and grows, also after it was cleared', () => {
  const ring = new RingQueue<number>()
  for (const count of [80, 5]) {
    const model: number[] = []
    for (let i = 0; i < count; i++) {
      ring.push(i)
      model.push(i)
      if (i % 3 === 0) equal(ring.shift(), model.shift())
      deepEqual(
        [ring.peek(), ring.at(ring.length - 1), ring.at(ring.length)],
        [model[0], model.at(-1), undefined],
      )
    }
    ring.clear()
  }
})
