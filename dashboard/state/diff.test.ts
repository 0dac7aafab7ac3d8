import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { changeOf } from './change.ts'
import { diffOf } from './diff.ts'
import { type Past, remembered } from './history.ts'

const shown = (before: string, after: string): string =>
  diffOf(before, after)
    .map(({ sign, text }) => sign + text)
    .join('\n')

test('a diff has the changed lines and their surroundings', () => {
  equal(shown('a\nb\nc\nd\ne\nf\ng', 'a\nb\nc\nd\nx\nf\ng'), '…\n c\n d\n-e\n+x\n f\n g')
  equal(shown('a', 'a'), '…')
  equal(shown('', 'a'), '-\n+a')
})

test('a sentence says what changed if two values look the same', () => {
  const value = (version: number | null, text: string | null): Past => {
    const data = text === null ? null : new TextEncoder().encode(text)
    return { atMs: 0, version, mzxid: 0n, data }
  }
  const long = JSON.stringify(Array.from({ length: 99 }, (_, i) => i))
  const again = 'A client wrote the same data again.'
  equal(changeOf(value(0, long), value(1, long)), again)
  equal(changeOf(value(0, null), value(1, '')), again)
  const spaced = 'Only the whitespace in the JSON changed.'
  equal(changeOf(value(0, long), value(1, long.replaceAll(',', ', '))), spaced)
  equal(changeOf(value(0, ''), value(null, null)), 'The znode was deleted. It had no data.')
  equal(changeOf(value(null, null), value(0, '')), 'The znode was created again, without data.')
  deepEqual(changeOf(value(0, 'a'), value(1, 'b')), diffOf('a', 'b'))
})

test('both texts can be read from a diff', () => {
  const text = fc.array(fc.constantFrom('a', 'b', 'c'), { maxLength: 12 })
  fc.assert(
    fc.property(text, text, (a, b) => {
      // Without equal lines left out: each line beside a changed one is near.
      const [before, after] = [a, b].map(lines => lines.map(line => `${line}\nx`).join('\n'))
      const lines = diffOf(before!, after!)
      if (lines.some(({ sign }) => sign === '…')) return
      const read = (without: string): string =>
        lines
          .filter(({ sign }) => sign !== without)
          .map(line => line.text)
          .join('\n')
      deepEqual([read('+'), read('-')], [before, after])
    }),
  )
})

test('texts without a common line are compared in less than a second', () => {
  const many = (word: string): string =>
    Array.from({ length: 20_000 }, (_, i) => word + i).join('\n')
  equal(diffOf(many('a'), many('b')).length, 40_000)
})

test('the history of a value is limited in number and size, but keeps the last two', () => {
  let past: readonly Past[] = []
  const value = (version: number, bytes: number): Past => {
    return { atMs: version, version, mzxid: BigInt(version), data: new Uint8Array(bytes) }
  }
  for (let version = 0; version < 100; version++) past = remembered(past, value(version, 10))
  deepEqual([past.length, past[0]?.version], [50, 99])
  equal(remembered(past, value(99, 10)), past)
  for (let version = 100; version < 110; version++) past = remembered(past, value(version, 6 << 20))
  ok(past.length < 4 && past[1]?.version === 108)
})
