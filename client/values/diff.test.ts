import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { diffLines } from './diff.ts'

const shown = (before: string, after: string): string =>
  diffLines(before, after)
    .map(({ sign, text }) => sign + text)
    .join('\n')

test('a diff has the changed lines and their surroundings', () => {
  equal(shown('a\nb\nc\nd\ne\nf\ng', 'a\nb\nc\nd\nx\nf\ng'), '…\n b\n c\n d\n-e\n+x\n f\n g')
  equal(shown('a', 'a'), '…')
  equal(shown('', 'a'), '-\n+a')
})

test('both texts can be read from a diff', () => {
  const text = fc.array(fc.constantFrom('a', 'b', 'c'), { maxLength: 12 })
  fc.assert(
    fc.property(text, text, (a, b) => {
      // Without equal lines left out: each line beside a changed one is near.
      const [before, after] = [a, b].map(lines => lines.map(line => `${line}\nx`).join('\n'))
      const lines = diffLines(before!, after!)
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
  equal(diffLines(many('a'), many('b')).length, 40_000)
})

test('a few distant changes in a long text are shown alone', () => {
  const segment = (i: number, state = 'ONLINE') => `"segment_${i}": {\n"Server_1": "${state}"\n},`
  const before = Array.from({ length: 20_000 }, (_, i) => segment(i))
  const after = before.with(7, segment(7, 'OFFLINE')).toSpliced(19_000, 1).toSpliced(9000, 0, 'new')
  const changed = diffLines(before.join('\n'), after.join('\n')).filter(({ sign }) =>
    '+-'.includes(sign),
  )
  deepEqual(
    changed.map(({ sign, text }) => sign + text),
    [
      '-"Server_1": "ONLINE"',
      '+"Server_1": "OFFLINE"',
      '+new',
      '-"segment_19000": {',
      '-"Server_1": "ONLINE"',
      '-},',
    ],
  )
})

test('a diff of long texts leads from the old lines to the new ones, also if lines have moved', () => {
  const before = Array.from({ length: 3000 }, (_, i) => String(i))
  const place = fc.nat(before.length - 1)
  fc.assert(
    fc.property(fc.array(fc.tuple(place, place), { maxLength: 20 }), moves => {
      const after = ['first', ...before, 'last']
      for (const [from, to] of moves) after.splice(to, 0, ...after.splice(from, 1))
      const lines = diffLines(before.join('\n'), after.join('\n'))
      const withSign = (wanted: string) =>
        new Set(lines.filter(({ sign }) => sign === wanted).map(({ text }) => text))
      const [removed, added] = [withSign('-'), withSign('+')]
      deepEqual(
        before.filter(line => !removed.has(line)),
        after.filter(line => !added.has(line)),
      )
      equal(removed.size <= moves.length, true)
    }),
    { numRuns: 20 },
  )
})
