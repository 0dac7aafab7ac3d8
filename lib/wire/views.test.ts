import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Reader } from './reader.ts'
import { copyRange, dataViewOf, isSameRange } from './views.ts'

/** Arrays that do not begin with their buffer. */
const inner = (length: number, fill: (i: number) => number) =>
  Uint8Array.from({ length: length + 5 }, (_, i) => fill(i)).subarray(5)

test('a copy changes exactly its range, at every length', () => {
  const from = inner(500, i => i * 7 + 1)
  for (let length = 0; length < 400; length++) {
    const to = inner(500, () => 0)
    const expected = to.slice()
    expected.set(from.subarray(3, 3 + length), 9)
    copyRange(to, dataViewOf(to), 9, dataViewOf(from), 3, length)
    assert.deepEqual(to, expected)
  }
})

test('ranges differ if any of their bytes does, and only then', () => {
  const one = inner(30, i => i)
  for (let length = 0; length < 20; length++) {
    for (let changed = 0; changed < 30; changed++) {
      const other = one.map((byte, i) => (i === changed ? byte ^ 0x80 : byte))
      const isOutside = changed < 2 || changed >= 2 + length
      assert.equal(isSameRange(dataViewOf(one), 2, dataViewOf(other), 2, length), isOutside)
    }
  }
})

test('a reader reads the right bytes after it changes between buffers and their parts', () => {
  const buffers = [0, 100].map(first => Uint8Array.from({ length: 40 }, (_, i) => first + i))
  const step = fc.tuple(fc.constantFrom(...buffers), fc.nat(20), fc.nat(20), fc.boolean())
  fc.assert(
    fc.property(fc.array(step), steps => {
      const reader = new Reader()
      for (const [buffer, start, length, isPart] of steps) {
        const part = buffer.subarray(start, start + length)
        if (isPart) reader.resetToPart(part)
        else reader.reset(part, 0, length)
        assert.equal(reader.remaining, length)
        if (length >= 4) assert.equal(reader.int(), dataViewOf(part).getInt32(0))
      }
    }),
  )
})

test('ranges are compared as bytes, even if they would be zero or NaN as doubles', () => {
  for (const filler of [0, 0xff]) {
    const one = inner(24, () => filler)
    assert.ok(isSameRange(dataViewOf(one), 0, dataViewOf(one.slice()), 0, 24))
    for (let changed = 0; changed < 24; changed++) {
      assert.ok(
        !isSameRange(dataViewOf(one), 0, dataViewOf(one.with(changed, filler ^ 0x80)), 0, 24),
      )
    }
  }
})
