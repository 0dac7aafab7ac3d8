/** The small files by which a start notices lost transactions. */
import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid } from '../../../lib/wire/ids.ts'
import { MemoryDisk } from '../memory-disk.ts'
import { promptTimers, RecordingLog, recoveryOptions, settle } from '../testing/fixtures.ts'
import { at, DIR } from '../testing/members.ts'
import { DiskRecords } from './disk-records.ts'
import { forgetHole, readHole, recordHole } from './hole.ts'
import { LastLogged, readLastLogged } from './last-logged.ts'

test('the record of a hole only grows, and each change survives a power loss', async () => {
  const disk = new MemoryDisk()
  for (const [recorded, kept] of [
    [5, 5],
    [4, 5],
    [6, 6],
  ] as const) {
    await recordHole(disk, DIR, at(recorded))
    disk.crash()
    equal(await readHole(disk, DIR), at(kept))
  }
  await forgetHole(disk, DIR)
  disk.crash()
  equal(await readHole(disk, DIR), undefined)
})

test('lastLogged follows the log within a second, and is synced at a start and a stop', async t => {
  const disk = new MemoryDisk()
  const timers = { ...promptTimers }
  const { mock } = t.mock.method(timers, 'after')
  const options = recoveryOptions(disk, { timers })
  const record = await LastLogged.open(options, at(1))
  await disk.syncDir(DIR)
  disk.crash()
  equal(await readLastLogged(options), at(1))

  for (const counter of [2, 3]) {
    record.advance(at(counter))
    await settle()
    equal(await readLastLogged(options), at(2))
  }
  const [ms, ring] = mock.calls[0]!.arguments
  ring()
  await settle()
  deepEqual([ms, await readLastLogged(options)], [1000, at(3)])

  record.advance(at(4))
  await record.close()
  disk.crash()
  equal(await readLastLogged(options), at(4))
})

type Change = (records: DiskRecords) => Promise<void> | void

/** Each begins with a record of the commit at(5). */
const CHANGES: Record<string, readonly [Change, committed: bigint, isIncomplete: boolean]> = {
  'a truncation before the commit': [records => records.cutTo(at(4)), at(4), false],
  'a truncation after the commit': [records => records.cutTo(at(6)), at(5), false],
  'the first commit of an epoch': [
    records => records.remember(makeZxid(2, 1)),
    makeZxid(2, 1),
    false,
  ],
  'a log that ends with the commit': [records => records.compareWith(at(5)), at(5), false],
  'a log that lacks the commit': [records => records.compareWith(at(4)), at(5), true],
  'an accepted loss': [
    records => records.lose('a test').then(() => records.acceptLoss(at(3))),
    at(3),
    false,
  ],
}

for (const [name, [change, ...expected]] of Object.entries(CHANGES)) {
  test(`the records are right after ${name} and a power loss`, async () => {
    const disk = new MemoryDisk()
    const load = () => DiskRecords.load(disk, DIR, new RecordingLog())
    const records = await load()
    records.remember(at(5))
    await settle()
    await disk.syncDir(DIR)
    await change(records)
    await settle()
    disk.crash()
    const { committed, isIncomplete } = await load()
    deepEqual([committed, isIncomplete], expected)
  })
}
