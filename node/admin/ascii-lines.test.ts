import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { hex } from '../../lib/wire/ids.ts'
import { AsciiLines } from './ascii-lines.ts'

test('numbers and ids look as they do in strings, whatever their length is', () => {
  const lines = new AsciiLines()
  for (let bits = 0n; bits < 64n; bits++) {
    for (const id of [1n << bits, (1n << bits) - 1n, -(1n << bits)]) {
      equal(lines.text('id=').hex(id).take(), `id=${hex(id)}`)
    }
  }
  for (let limit = 1; limit <= 1e17; limit *= 10) {
    for (const value of [limit - 1, limit, limit + 1.5, -limit]) {
      equal(lines.number(value).text(',').take(), `${Math.floor(value)},`)
    }
  }
})
