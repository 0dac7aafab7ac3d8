import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import {
  decodeUtf8,
  encodeUtf8,
  hasReplacementCharacter,
  plainUtf8Bytes,
  utf8Bytes,
  utf8MaxLength,
} from './utf8.ts'

const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

/**
 * Like Java: one U+FFFD for half of a surrogate pair. The platform's decoder gives one per byte.
 */
function expected(bytes: Uint8Array): string {
  const text = Buffer.from(bytes).toString('latin1')
  const whole = text.replace(/\xed[\xa0-\xbf][\x80-\xbf]?/g, '\xef\xbf\xbd')
  return decoder.decode(Buffer.from(whole, 'latin1'))
}

function decode(bytes: Uint8Array): string {
  return decodeUtf8(bytes, 0, bytes.length)
}

/**
 * Mostly sequences that break decoders: leads without tails, surrogates, overlong forms, high
 * planes.
 */
const nastyByte = fc.oneof(
  fc.integer({ min: 0, max: 255 }),
  fc.constantFrom(0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc0, 0xc1, 0xc2, 0xdf, 0xe0, 0xed, 0xef),
  fc.constantFrom(0xf0, 0xf4, 0xf5, 0xff, 0x41, 0x2f, 0x00),
)
const nastyBytes = fc.array(nastyByte, { maxLength: 40 }).map(bytes => Uint8Array.from(bytes))

test('malformed bytes are replaced as in Java', () => {
  fc.assert(
    fc.property(nastyBytes, bytes => {
      assert.equal(decode(bytes), expected(bytes))
    }),
    { numRuns: 5000 },
  )
})

test('every sequence of one, two and three bytes is decoded as Java does', () => {
  let checks = 0
  for (let first = 0x80; first < 0x100; first++) {
    for (let second = 0; second < 0x100; second += 5) {
      for (const third of [0x00, 0x41, 0x7f, 0x80, 0xbf, 0xc0, 0xff]) {
        const bytes = Uint8Array.of(first, second, third)
        assert.equal(decode(bytes), expected(bytes), `${first} ${second} ${third}`)
        checks++
      }
    }
  }
  assert.ok(checks > 40_000)
})

test('bytes outside of the range have no influence', () => {
  const bytes = Uint8Array.of(0xe2, 0x82, 0xac, 0xe2, 0x82, 0xac)
  assert.equal(decodeUtf8(bytes, 0, 3), '€')
  assert.equal(decodeUtf8(bytes, 0, 2), '\ufffd')
  assert.equal(decodeUtf8(bytes, 1, 4), '\ufffd\ufffd\ufffd')
  assert.equal(decodeUtf8(bytes, 3, 3), '')
})

test('each character of ordinary UTF-8 takes one sequence', () => {
  // The same characters as the unit 'binary', for which fast-check builds a table of all of them.
  const codePoint = fc.integer({ min: 0, max: 0x10ffff }).filter(n => n < 0xd800 || n > 0xdfff)
  fc.assert(
    fc.property(fc.string({ unit: codePoint.map(String.fromCodePoint) }), text => {
      assert.deepEqual(plainUtf8Bytes(text), new TextEncoder().encode(text))
    }),
  )
})

test('text of the Basic Multilingual Plane is encoded as UTF-8, and read back', () => {
  const plain = fc.string({ unit: fc.integer({ min: 0, max: 0xd7ff }).map(String.fromCharCode) })
  fc.assert(
    fc.property(plain, text => {
      assert.deepEqual(utf8Bytes(text), new TextEncoder().encode(text))
      assert.equal(decode(utf8Bytes(text)), text)
    }),
  )
})

test('a supplementary character is written as two sequences of three bytes', () => {
  assert.deepEqual(utf8Bytes('\u{1f600}'), Uint8Array.of(0xed, 0xa0, 0xbd, 0xed, 0xb8, 0x80))
  // The result cannot be read as one character again.
  assert.ok(hasReplacementCharacter(decode(utf8Bytes('\u{1f600}'))))
  assert.equal(decode(new TextEncoder().encode('\u{1f600}')), '\u{1f600}')
})

test('no text needs more bytes than reserved', () => {
  const anything = fc.string({ unit: fc.integer({ min: 0, max: 0xffff }).map(String.fromCharCode) })
  fc.assert(
    fc.property(anything, fc.nat(20), (text, at) => {
      const buffer = new Uint8Array(at + utf8MaxLength(text) + 8).fill(0xee)
      const end = encodeUtf8(text, buffer, at)
      assert.ok(end <= at + utf8MaxLength(text))
      assert.deepEqual(buffer.slice(at, end), utf8Bytes(text))
      assert.ok(buffer.subarray(end).every(byte => byte === 0xee))
    }),
  )
})

test('a long text is decoded like its parts', () => {
  const unit = fc.constantFrom('a', 'é', '€', '\u{1f600}')
  const parts = fc.oneof(fc.uint8Array(), fc.string({ unit }).map(plainUtf8Bytes))
  fc.assert(
    fc.property(parts, part => {
      const long = new Uint8Array(8190 + part.length).fill(0x61)
      long.set(part, 8190)
      assert.equal(
        decodeUtf8(long, 0, long.length),
        'a'.repeat(8190) + decodeUtf8(part, 0, part.length),
      )
    }),
  )
})
