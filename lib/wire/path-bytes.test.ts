import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { isPlainPath, javaLength, parentLength } from './path-bytes.ts'
import { invalidPathReason } from './paths.ts'
import { plainUtf8Bytes } from './utf8.ts'
import { dataViewOf } from './views.ts'

const rangeOf = (path: string) => {
  const bytes = plainUtf8Bytes(`/x${path}/y`)
  return [dataViewOf(bytes), 2, bytes.length - 4] as const
}

test('bytes are judged as their string is', () => {
  const unit = fc.constantFrom(...Array.from('///aaa.~ \0\x1f\x7fé€😀'))
  fc.assert(
    fc.property(fc.string({ unit, maxLength: 9 }), path => {
      const range = rangeOf(path)
      const isUsual = /^[ -~]{2,}$/.test(path) && !path.includes('/.')
      assert.equal(isPlainPath(...range), isUsual && invalidPathReason(path) === undefined)
      assert.equal(javaLength(...range), path.length)
      assert.equal(parentLength(...range), Buffer.from(path).lastIndexOf('/'))
    }),
    { numRuns: 5000 },
  )
})

test('every byte is judged correctly at every place in a long name', () => {
  for (let byte = 0; byte < 256; byte++) {
    for (let at = 1; at < 16; at++) {
      const bytes = Buffer.from('/ab ~.0cdefg.hij').fill(byte, at, at + 1)
      const path = bytes.toString('latin1')
      const isUsual = /^[ -~]+$/.test(path) && !path.includes('/.') && !path.endsWith('/')
      assert.equal(isPlainPath(dataViewOf(bytes), 0, 16), isUsual && !path.includes('//'), path)
      assert.equal(parentLength(dataViewOf(bytes), 0, 16), path.lastIndexOf('/'), path)
    }
  }
})
