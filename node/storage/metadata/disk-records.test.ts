import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../../../lib/wire/ids.ts'
import { MemoryDisk } from '../memory-disk.ts'
import { StorageError } from '../storage-error.ts'
import { RecordingLog } from '../testing/fixtures.ts'
import { DiskRecords } from './disk-records.ts'
import { RECORD_FILES } from './side-files.ts'

const DIR = '/data/version-2'
const NOTE = `${DIR}/${RECORD_FILES.committed}`

function load(disk: MemoryDisk, log: RecordingLog = new RecordingLog()): Promise<DiskRecords> {
  return DiskRecords.load(disk, DIR, log)
}

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

test('the disk of a new member, or of Apache, has no records', async () => {
  const { ensembleId, committed, isIncomplete } = await load(new MemoryDisk())
  assert.deepEqual([ensembleId, committed, isIncomplete], [undefined, undefined, false])
})

test('the ensemble id survives a power loss once it is stored', async () => {
  const disk = new MemoryDisk()
  await (await load(disk)).belongTo(0xfedcba9876543210n)
  disk.crash()
  assert.equal((await load(disk)).ensembleId, 0xfedcba9876543210n)
})

for (const text of ['', '0x', 'green', '0x12345678901234567']) {
  test(`the invalid ensemble id '${text}' is refused`, async () => {
    const disk = new MemoryDisk()
    disk.poke(`${DIR}/${RECORD_FILES.ensemble}`, bytes(text))
    await assert.rejects(load(disk), (error: unknown) => {
      assert.ok(error instanceof StorageError)
      assert.match(error.message, /hexadecimal id of an ensemble: .*ensembleId/)
      return true
    })
  })
}

test('a power loss loses only the newest record of a commit', async () => {
  const disk = new MemoryDisk()
  const records = await load(disk)
  records.remember(makeZxid(1, 5))
  await records.sync()
  await disk.syncDir(DIR)
  records.remember(makeZxid(1, 9))
  // The process ends first, then the machine.
  await new Promise(setImmediate)
  assert.equal((await load(disk)).committed, makeZxid(1, 9))
  disk.crash()
  assert.equal((await load(disk)).committed, makeZxid(1, 5))
})

test('a torn record of a commit counts as missing, with a warning', async () => {
  const disk = new MemoryDisk()
  const records = await load(disk)
  records.remember(makeZxid(1, 0xff))
  await records.sync()
  const old = disk.peek(NOTE)
  records.remember(makeZxid(2, 1))
  await records.sync()
  const whole = disk.peek(NOTE)
  for (let cut = 0; cut < whole.length; cut++) {
    const isSame = old.subarray(cut).every((byte, i) => byte === whole[cut + i])
    disk.poke(NOTE, old)
    disk.poke(NOTE, whole.subarray(0, cut))
    const log = new RecordingLog()
    const { committed } = await load(disk, log)
    if (committed !== undefined) {
      assert.ok(committed === makeZxid(1, 0xff) || (isSame && committed === makeZxid(2, 1)))
    } else assert.match(log.events.join(), /torn and counts as missing .*lastCommitted/)
  }
  await disk.truncate(NOTE, 0)
  assert.equal((await load(disk)).committed, undefined)
})

test('a log that ends before the last known commit is incomplete until the rest was sent again', async () => {
  const disk = new MemoryDisk()
  const before = await load(disk)
  before.remember(makeZxid(1, 9))
  await before.sync()
  const log = new RecordingLog()
  const records = await load(disk, log)
  await records.compareWith(makeZxid(1, 9))
  assert.equal(records.isIncomplete, false)
  await records.compareWith(makeZxid(1, 8))
  assert.match(log.events.join(), /ends with 0x100000008, 0x100000009 was committed/)
  // A leader has the log truncated further: that alone restores nothing.
  await records.cutTo(makeZxid(1, 4))
  disk.crash()
  const again = await load(disk)
  assert.deepEqual([again.isIncomplete, again.committed], [true, makeZxid(1, 4)])
  await again.complete()
  disk.crash()
  assert.equal((await load(disk)).isIncomplete, false)
})

test('a later commit completes the log', async () => {
  const disk = new MemoryDisk()
  const records = await load(disk)
  await records.lose('a hole')
  records.remember(makeZxid(2, 1))
  await records.sync()
  assert.deepEqual([records.isIncomplete, (await load(disk)).isIncomplete], [false, false])
})

test('a failed record of a commit is logged once, and the member continues', async () => {
  const disk = new MemoryDisk()
  disk.broken.add(NOTE)
  const log = new RecordingLog()
  const records = await load(disk, log)
  for (const counter of [1, 2, 3]) {
    records.remember(makeZxid(1, counter))
    await new Promise(setImmediate)
  }
  assert.equal(log.events.length, 1)
  assert.match(log.events[0] ?? '', /cannot be recorded .*EIO/)
})

test('a lineage is stored with a commit, and a damaged one counts as missing', async () => {
  const disk = new MemoryDisk()
  const records = await load(disk)
  for (const epoch of [1, 2]) {
    const term = { last: makeZxid(epoch, 0), timeMs: 5, headerChecksum: 7 }
    const lineage = { terms: [term], recovery: undefined }
    records.remember(makeZxid(epoch, 1), lineage)
    await records.sync()
    disk.crash()
    assert.deepEqual([records.lineage, (await load(disk)).lineage], [lineage, lineage])
  }
  disk.poke(`${DIR}/${RECORD_FILES.lineage}`, bytes('x'))
  assert.deepEqual((await load(disk)).lineage.terms, [])
})

test('the identity is no longer final if the log ends in an epoch that no record knows', async () => {
  for (const [committedIn, termOf, logEndsIn, id] of [
    [2, 1, 2, 7n],
    [1, 2, 2, 7n],
    [2, 2, 3, 6n],
  ] as const) {
    const records = await load(new MemoryDisk())
    await records.belongTo(3n)
    await records.belongTo(7n)
    const terms = [0, termOf].map(epoch => ({ last: makeZxid(epoch, 0), timeMs: 0 }))
    records.remember(makeZxid(committedIn, 1), { terms, recovery: undefined })
    await records.sync()
    await records.compareWith(makeZxid(logEndsIn, 5))
    assert.equal(records.ensembleId, id)
  }
})

test('the same commit completes the log, and a stop syncs a commit that was only written', async () => {
  const disk = new MemoryDisk()
  const records = await load(disk)
  records.remember(makeZxid(1, 1))
  await records.lose('a hole')
  records.remember(makeZxid(1, 1))
  assert.equal(records.isIncomplete, false)
  await records.sync()
  records.remember(makeZxid(1, 2))
  await new Promise(setImmediate)
  await records.sync()
  disk.crash()
  assert.equal((await load(disk)).committed, makeZxid(1, 2))
})
