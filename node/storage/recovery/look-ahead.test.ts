import { deepEqual, ok } from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { decodeUtf8 } from '../../../lib/wire/utf8.ts'
import { bytesInRange, dataViewOf } from '../../../lib/wire/views.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { beginRecord, ENTRY_MIN_BYTES, endRecord, RECORD_HEAD_BYTES } from '../log/txn-log.ts'
import { ReplayLookAhead } from './look-ahead.ts'

/** An index that records the paths for which it is warmed. */
function watched() {
  const paths: string[] = []
  const warm: string[] = []
  const ahead = new ReplayLookAhead({
    hashOf: (view, start, length) => {
      ok(start + length <= view.byteLength)
      return paths.push(decodeUtf8(bytesInRange(view, start, length), 0, length)) - 1
    },
    warm: (hashes, count) => hashes.subarray(0, count).forEach(hash => warm.push(paths[hash]!)),
  })
  return { ahead, warm }
}

/** A number stands for an entry without a path, such as the time-out of a session. */
function logOf(bodies: readonly (string | number)[]) {
  const writer = new Writer()
  const starts = bodies.map(body => {
    const mark = beginRecord(writer)
    writer.raw(new Uint8Array(ENTRY_MIN_BYTES))
    if (typeof body === 'string') writer.string(body)
    else writer.int(body)
    endRecord(writer, mark)
    return mark + RECORD_HEAD_BYTES
  })
  return { bytes: writer.copy(), starts }
}

test('the index is warmed once for each path, before its entry is replayed', () => {
  const paths = Array.from({ length: 100 }, (_, i) => `/n${i}`)
  const bodies = paths.flatMap((path, i) => (i % 7 === 0 ? [30_000, path, -110] : [path]))
  const { bytes, starts } = logOf(bodies)
  const { ahead, warm } = watched()
  for (const view of [dataViewOf(bytes), dataViewOf(bytes)]) {
    for (const [i, body] of bodies.entries()) {
      ahead.from(view, starts[i]!)
      if (typeof body === 'string') ok(warm.includes(body), body)
    }
    deepEqual(warm.splice(0), paths)
  }
})

test('damaged or incomplete entries ahead are not read beyond their window', () => {
  const { bytes, starts } = logOf(['/first', '/second', 30_000, '/third'])
  const behindFirst = fc.integer({ min: starts[1]! - RECORD_HEAD_BYTES, max: bytes.length })
  fc.assert(
    fc.property(behindFirst, behindFirst, fc.nat(255), (end, at, byte) => {
      const window = bytes.slice(0, end).fill(byte, at, at + 1)
      const { ahead, warm } = watched()
      ahead.from(dataViewOf(window), starts[0]!)
      deepEqual(warm[0], '/first')
    }),
    { numRuns: 2000 },
  )
})
