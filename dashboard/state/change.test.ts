import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { plainContent } from '../../client/values/compression.ts'
import { diffLines } from '../../client/values/diff.ts'
import { changeBetween } from './change.ts'
import { addToHistory, type PastValue } from './history.ts'

test('a sentence says what changed if two values look the same', () => {
  const value = (version: number | null, text: string | null) => ({
    version,
    content: plainContent(new TextEncoder().encode(text ?? '')),
  })
  const long = JSON.stringify(Array.from({ length: 99 }, (_, i) => i))
  const again = 'A client wrote the same data again.'
  equal(changeBetween(value(0, long), value(1, long)), again)
  equal(changeBetween(value(0, null), value(1, '')), again)
  const spaced = 'Only the whitespace changed.'
  equal(changeBetween(value(0, long), value(1, long.replaceAll(',', ', '))), spaced)
  equal(changeBetween(value(0, ''), value(null, null)), 'The znode was deleted. It had no data.')
  equal(
    changeBetween(value(null, null), value(0, '')),
    'The znode was created again, without data.',
  )
  deepEqual(changeBetween(value(0, 'a'), value(1, 'b')), diffLines('a', 'b'))
})

test('the history of a value is limited in number and size, but keeps the last two', () => {
  let past: readonly PastValue[] = []
  const value = (version: number, bytes: number): PastValue => {
    return { atMs: version, version, mzxid: BigInt(version), data: new Uint8Array(bytes) }
  }
  for (let version = 0; version < 100; version++) past = addToHistory(past, value(version, 10))
  deepEqual([past.length, past[0]?.version], [50, 99])
  equal(addToHistory(past, value(99, 10)), past)
  for (let version = 100; version < 110; version++)
    past = addToHistory(past, value(version, 6 << 20))
  ok(past.length < 4 && past[1]?.version === 108)
})
