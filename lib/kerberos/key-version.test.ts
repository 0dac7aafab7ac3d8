import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { withoutKeyVersion } from './key-version.ts'

function der(tag: number, ...parts: number[][]): number[] {
  const content = parts.flat()
  const { length } = content
  return [tag, ...(length < 128 ? [length] : [0x82, length >> 8, length & 0xff]), ...content]
}

/** An AP-REQ (RFC 4120, 5.5.1) with some of its fields. */
function tokenWith(version?: number): Uint8Array {
  const integer = (tag: number, value: number) => der(tag, der(2, [value]))
  const kvno = version === undefined ? [] : integer(0xa1, version)
  const encrypted = der(0x30, integer(0xa0, 18), kvno, der(0xa2, Array<number>(300).fill(7)))
  const ticket = der(0x61, der(0x30, integer(0xa0, 5), der(0xa3, encrypted)))
  return Uint8Array.from(
    der(0x60, der(6, [42]), [1, 0], der(0x6e, der(0x30, integer(0xa1, 14), der(0xa3, ticket)))),
  )
}

test('only the key version of a ticket changes, and only in a copy', () => {
  const token = tokenWith(9)
  deepEqual([withoutKeyVersion(token), token], [tokenWith(0), tokenWith(9)])
  equal(withoutKeyVersion(tokenWith()), undefined)
  equal(withoutKeyVersion(token.subarray(0, -1)), undefined)
})
