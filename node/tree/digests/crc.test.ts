import { strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { crc32 } from 'node:zlib'
import fc from 'fast-check'
import { dataViewOf } from '../../../lib/wire/views.ts'
import {
  CRC_START,
  crcUpdate,
  crcUpdateWord,
  crcUpdateWords,
  crcUpdateZeros,
  crcValue,
} from './crc.ts'

test('the CRC-32 equals that of zlib, in any pieces', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), fc.nat(300), (bytes, cut) => {
      const first = crcUpdate(CRC_START, dataViewOf(bytes), 0, Math.min(cut, bytes.length))
      const both = crcUpdate(first, dataViewOf(bytes), Math.min(cut, bytes.length), bytes.length)
      strictEqual(crcValue(both), crc32(bytes))
    }),
  )
})

test('a word counts as its four bytes, high byte first', () => {
  fc.assert(
    fc.property(fc.integer(), fc.integer(), (crc, word) => {
      const bytes = new Uint8Array(4)
      new DataView(bytes.buffer).setInt32(0, word)
      strictEqual(crcUpdateWord(crc, word), crcUpdate(crc, dataViewOf(bytes), 0, 4))
    }),
  )
})

test('two words count as one after the other', () => {
  fc.assert(
    fc.property(fc.integer(), fc.integer(), fc.integer(), (crc, first, second) => {
      const each = crcUpdateWord(crcUpdateWord(crc, first), second)
      strictEqual(crcUpdateWords(crc, first, second), each)
    }),
  )
})

test('a run of zeros counts as its bytes', () => {
  const zeros = new DataView(new ArrayBuffer(100_000))
  fc.assert(
    fc.property(fc.integer(), fc.nat(zeros.byteLength), (crc, count) => {
      strictEqual(crcUpdateZeros(crc, count), crcUpdate(crc, zeros, 0, count))
    }),
  )
})
