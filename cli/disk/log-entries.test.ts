import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sessionId, zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { setDataRecord } from '../../lib/wire/records/set-data.ts'
import { writeTxn } from '../../lib/wire/records/txn.ts'
import { Writer } from '../../lib/wire/writer.ts'
import type { Disk } from '../../node/storage/disk.ts'
import { beginRecord, endRecord, writeLogHeader } from '../../node/storage/log/txn-log.ts'
import { type LogEnd, logEntries } from './log-entries.ts'

const FILE_BYTES = 4 << 20

/** A preallocated log with values of these sizes. */
function logOf(...sizes: readonly number[]): Uint8Array {
  const writer = new Writer()
  writeLogHeader(writer)
  for (const [i, size] of sizes.entries()) {
    const mark = beginRecord(writer)
    const body = setDataRecord(OpCode.setData, '/a', new Uint8Array(size).fill(7), i)
    const place = { clientId: sessionId(1n), cxid: i, zxid: zxid(BigInt(i + 1)), timeMs: 0 }
    writeTxn(writer, { ...place, body, digest: null })
    endRecord(writer, mark)
  }
  const bytes = new Uint8Array(FILE_BYTES)
  bytes.set(writer.written())
  return bytes
}

/** Each read sees the next content, and the last one stays. */
function diskOf(...contents: readonly Uint8Array[]): Disk {
  const left = [...contents]
  const disk: Pick<Disk, 'size' | 'read'> = {
    size: async () => FILE_BYTES,
    read: async (_, at, length) => {
      const bytes = left.length > 1 ? left.shift() : left[0]
      return (bytes ?? new Uint8Array(0)).slice(at, at + length)
    },
  }
  return disk as Disk
}

async function read(
  disk: Disk,
): Promise<{ readonly ids: readonly bigint[]; readonly end: LogEnd }> {
  const ids: bigint[] = []
  const entries = logEntries(disk, '/log.1')
  for (;;) {
    const next = await entries.next()
    if (next.done === true) return { ids, end: next.value }
    ids.push(next.value.zxid)
  }
}

test('a log that grows while it is read does not count as damaged', async () => {
  // The first megabyte was read before the second transaction was written, the next one after it.
  const { ids, end } = await read(diskOf(logOf(10), logOf(10, 2 << 20, 10)))
  assert.deepEqual([ids, end.kind], [[1n, 2n, 3n], 'end'])
})

test('bytes after the end that stay are damage', async () => {
  const bytes = logOf(10)
  bytes[3 << 20] = 1
  const { ids, end } = await read(diskOf(bytes))
  assert.deepEqual([ids, end.kind], [[1n], 'damaged'])
  assert.match(end.problem ?? '', /more data follows: \/log\.1 at byte \d+$/)
})

test('a log of several batches yields each entry once', async () => {
  assert.deepEqual((await read(diskOf(logOf(1 << 20, 10, 10)))).ids, [1n, 2n, 3n])
})
