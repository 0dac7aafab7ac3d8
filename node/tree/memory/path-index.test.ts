import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { dataViewOf } from '../../../lib/wire/views.ts'
import { firstSlot, hashBytes, mixBits, nextSlot, PathIndex } from './path-index.ts'

function found(index: PathIndex, hash: number, id: number): boolean {
  const slots = index.segment(hash)
  for (let at = firstSlot(slots, hash); slots[at + 1] !== 0; at = nextSlot(slots, at)) {
    if (slots[at] === hash && slots[at + 1] === id + 1) return true
  }
  return false
}

test('inserted ids are found until they are removed, even if hashes collide', () => {
  let checks = 0
  fc.assert(
    fc.property(fc.integer(), fc.constantFrom(1, 3, 40, 0x100000000), (seed, distinct) => {
      const random = new TestRandom(seed)
      const hashes: number[] = []
      const index = new PathIndex()
      const inside = new Set<number>()
      for (let i = 0; i < 600; i++) {
        if (inside.size > 0 && random.oneIn(3)) {
          const id = random.pick([...inside])
          index.remove(hashes[id]!, id)
          inside.delete(id)
        } else {
          // Uses only a few segments and slots, or all of them.
          hashes.push(random.int(distinct) | 0)
          index.insert(hashes.at(-1)!, hashes.length - 1)
          inside.add(hashes.length - 1)
        }
        if (i % 20 !== 19) continue
        for (const [id, hash] of hashes.entries()) {
          assert.equal(found(index, hash, id), inside.has(id))
          checks++
        }
      }
    }),
    { numRuns: 30, endOnFailure: true },
  )
  assert.ok(checks > 10_000, 'the check found nothing to check')
})

test('the segments of a large index grow and shrink at different times', () => {
  const index = new PathIndex()
  const count = 800_000
  const resizedAt: number[] = []
  for (let step = 0, { bytes } = index; step < 2 * count; step++) {
    if (step < count) index.insert(mixBits(step), step)
    else index.remove(mixBits(step - count), step - count)
    if (Math.abs(index.bytes - bytes) >= 256 << 10) resizedAt.push(step)
    bytes = index.bytes
  }
  assert.equal(resizedAt.length, 64)
  const [grown, shrunk] = [resizedAt[31]! - resizedAt[0]!, resizedAt[63]! - resizedAt[32]!]
  assert.ok(grown > 60_000 && shrunk > 40_000, `within ${grown} and ${shrunk} steps`)
})

test('names that differ in one digit are spread over segments and slots', () => {
  const index = new PathIndex()
  const hashes = new Set<number>()
  for (let i = 0; i < 15_000; i++) {
    const bytes = utf8Bytes(`/queue/item-${String(i).padStart(10, '0')}`)
    const hash = hashBytes(dataViewOf(bytes), 0, bytes.length, 12_345)
    index.insert(hash, i)
    hashes.add(hash)
  }
  assert.equal(new Set([...hashes].map(hash => index.segment(hash))).size, 32)
  assert.ok(hashes.size > 14_990)
})

test('the hash depends on the seed and on every byte, not on their offset', () => {
  const bytes = dataViewOf(utf8Bytes('xx/a/b'))
  assert.equal(hashBytes(bytes, 2, 4, 5), hashBytes(dataViewOf(utf8Bytes('/a/b')), 0, 4, 5))
  assert.notEqual(hashBytes(bytes, 2, 4, 5), hashBytes(bytes, 2, 4, 6))
  assert.notEqual(hashBytes(bytes, 2, 4, 5), hashBytes(bytes, 2, 3, 5))
})
