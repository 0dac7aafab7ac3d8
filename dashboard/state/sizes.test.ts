import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { ZnodeSizes } from '../../lib/wire/status/live.ts'
import { member } from '../testing/members.ts'
import { requestMaxBytes, sizeWarning } from './sizes.ts'

const MIB = 1 << 20

function membersWith(...all: readonly Partial<ZnodeSizes>[]) {
  const usual = { maxBufferBytes: 4 * MIB, valueBytes: 0, childListBytes: 0 }
  return all.map((sizes, i) => ({ ...member(i + 1, 'following'), sizes: { ...usual, ...sizes } }))
}

test('the page warns of a value or a list that is close to the limit', () => {
  const warning = (sizes: Partial<ZnodeSizes>) => sizeWarning(membersWith(sizes))?.text ?? ''
  equal(warning({ valueBytes: 2 * MIB, childListBytes: 2 * MIB }), '')
  match(warning({ valueBytes: 3.5 * MIB }), /its value has 87 % of 4.0 MiB/)
  match(warning({ childListBytes: 3.5 * MIB }), /list of children .* 87 % of 4.0 MiB/)
})

test('the page writes no more than the member with the lowest limit accepts', () => {
  equal(requestMaxBytes(membersWith({}, { maxBufferBytes: 2 * MIB })), 2 * MIB)
  equal(requestMaxBytes([member(1, 'leading')]), MIB - 1)
})
