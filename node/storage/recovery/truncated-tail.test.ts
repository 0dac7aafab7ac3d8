import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { listLogs } from '../file-names.ts'
import { scanLogs } from '../log/txn-log.ts'
import { RecordingLog, recoveryOptions } from '../testing/fixtures.ts'
import { at, member } from '../testing/members.ts'
import { keepTail, TAILS_MAX, TAILS_MAX_BYTES } from './truncated-tail.ts'

const DIR = '/data/truncated'

test('the copy is a log with exactly the transactions after the given one', async () => {
  const disk = await member(9, [7], [0])
  await keepTail(recoveryOptions(disk), at(9))
  assert.deepEqual(await disk.list(DIR), [])
  await keepTail(recoveryOptions(disk), at(5))
  const found: Zxid[] = []
  await scanLogs({ disk, dir: DIR, from: at(1), visit: ({ zxid }) => found.push(zxid) > 0 })
  assert.deepEqual(found, [6, 7, 8, 9].map(at))
})

test('the oldest copies make room, by their number and by their size', async () => {
  const disk = await member(TAILS_MAX + 5, [], [0])
  const firsts = async () => (await listLogs(disk, DIR)).map(({ zxid }) => zxid)
  for (let after = 1; after <= TAILS_MAX + 2; after++)
    await keepTail(recoveryOptions(disk), at(after))
  assert.deepEqual(
    await firsts(),
    Array.from({ length: TAILS_MAX }, (_, i) => at(i + 4)),
  )
  disk.poke((await listLogs(disk, DIR)).at(-2)!.path, new Uint8Array(TAILS_MAX_BYTES))
  await keepTail(recoveryOptions(disk), at(TAILS_MAX + 3))
  assert.deepEqual(await firsts(), [at(TAILS_MAX + 3), at(TAILS_MAX + 4)])
})

test('a copy that cannot be written only causes a warning', async t => {
  const [disk, log] = [await member(9, [], [0]), new RecordingLog()]
  t.mock.method(disk, 'writeFile', () => Promise.reject(new Error('ENOSPC')))
  await keepTail(recoveryOptions(disk, { log }), at(5))
  assert.match(log.events.join(), /cannot be copied .*ENOSPC/)
})
