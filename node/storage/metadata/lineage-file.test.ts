import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ADLER_START, adler32 } from '../../../lib/base/adler32.ts'
import { makeZxid } from '../../../lib/wire/ids.ts'
import { parseLineage, printLineage } from './lineage-file.ts'

const LINEAGE = {
  terms: [
    { last: makeZxid(1, 9), timeMs: 1_790_000_000_000 },
    { last: makeZxid(3, 0), timeMs: 0 },
  ],
  recovery: { epoch: 7, timeMs: 8, replaced: [0xaan, 0xccn], voters: [1], observers: [] },
}
const LINES = [
  'term 0x100000009 1790000000000 0',
  'term 0x300000000 0 0',
  'recovery 7 8 0xaa,0xcc 1 -',
]

test('the file has one line for each term, and survives CRLF', () => {
  const text = printLineage(LINEAGE)
  assert.deepEqual(text.split('\n').slice(0, -1), LINES)
  assert.deepEqual(parseLineage(`${text}\n`.replaceAll('\n', '\r\n')), LINEAGE)
})

test('a file of an earlier release is read without its checksum of the whole entry', () => {
  const line = 'term 0x100000009 1790000000000 -5 7'
  const seal = adler32(ADLER_START, Buffer.from(line), 0, line.length) >>> 0
  assert.deepEqual(parseLineage(`${line}\nadler32 ${seal}`)?.terms, [
    { ...LINEAGE.terms[0], headerChecksum: 7 },
  ])
})

test('a changed or cut file counts as damaged', () => {
  const text = printLineage(LINEAGE)
  for (const damaged of [text.replace('9', '8'), text.slice(0, 40), '']) {
    assert.equal(parseLineage(damaged), undefined)
  }
})

test('the scope of a recovery has a line of its own', () => {
  const recovery = {
    ...LINEAGE.recovery,
    scope: { cutOffAt: makeZxid(31_000_000, 7), closings: 3, heard: 1 },
  }
  const text = printLineage({ ...LINEAGE, recovery })
  assert.deepEqual(text.split('\n').slice(0, -1), [...LINES, 'scope 3 133143986176000007 1'])
  assert.deepEqual(parseLineage(text)?.recovery, recovery)
})
