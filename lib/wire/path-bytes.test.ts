import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { isPlainPath, javaLength, parentLength } from './path-bytes.ts'
import { pathFault } from './paths.ts'
import { plainUtf8Bytes } from './utf8.ts'
import { viewOf } from './views.ts'

const rangeOf = (path: string) => {
  const bytes = plainUtf8Bytes(`/x${path}/y`)
  return [viewOf(bytes), 2, bytes.length - 4] as const
}

test('bytes are judged as their string is', () => {
  const unit = fc.constantFrom(...Array.from('///aaa.~ \0\x1f\x7fé€😀'))
  fc.assert(
    fc.property(fc.string({ unit, maxLength: 9 }), path => {
      const range = rangeOf(path)
      const isUsual = /^[ -~]{2,}$/.test(path) && !path.includes('/.')
      assert.equal(isPlainPath(...range), isUsual && pathFault(path) === undefined)
      assert.equal(javaLength(...range), path.length)
      assert.equal(parentLength(...range), Buffer.from(path).lastIndexOf('/'))
    }),
    { numRuns: 5000 },
  )
})
