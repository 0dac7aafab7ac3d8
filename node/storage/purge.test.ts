import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dataDirs } from './file-names.ts'
import { MemoryDisk } from './memory-disk.ts'
import { newestIntactSnapshot, purgeBefore, purgeOldFiles } from './purge.ts'
import { recoverDatabase } from './recovery/recovery.ts'
import { noCompression, recoveryOptions } from './testing/fixtures.ts'
import { member } from './testing/members.ts'

const DIR = '/data/version-2'
const VALID = Uint8Array.from([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0x2f])

function diskWith(valid: readonly string[], others: readonly string[]): MemoryDisk {
  const disk = new MemoryDisk()
  for (const name of valid) disk.poke(`${DIR}/${name}`, VALID)
  for (const name of others) disk.poke(`${DIR}/${name}`, new Uint8Array(20))
  return disk
}

async function left(disk: MemoryDisk, retain: number): Promise<string[]> {
  await purgeOldFiles(disk, dataDirs('/data'), retain)
  return (await disk.list(DIR)).sort()
}

// In ZOOKEEPER-3231 and 2574, logs were purged that the oldest snapshot needed.
test('purging keeps the newest snapshots, and every log that the oldest of them needs', async () => {
  const disk = diskWith(
    ['snapshot.10', 'snapshot.20', 'snapshot.30', 'snapshot.40', 'snapshot.50'],
    ['log.1', 'log.11', 'log.2a', 'log.31', 'log.41', 'currentEpoch'],
  )
  assert.deepEqual(await left(disk, 3), [
    'currentEpoch',
    'log.2a',
    'log.31',
    'log.41',
    'snapshot.30',
    'snapshot.40',
    'snapshot.50',
  ])
})

test('damaged snapshots do not count, and newer ones are not removed', async () => {
  const disk = diskWith(
    ['snapshot.10', 'snapshot.20', 'snapshot.30', 'snapshot.40'],
    ['snapshot.35', 'snapshot.5', 'snapshot.60.tmp', 'log.1', 'log.20', 'log.21'],
  )
  assert.deepEqual(await left(disk, 3), [
    'log.20',
    'log.21',
    'snapshot.20',
    'snapshot.30',
    'snapshot.35',
    'snapshot.40',
    'snapshot.60.tmp',
  ])
})

test('a needed log stays, whatever copies are beside it', async () => {
  const disk = diskWith(['snapshot.20', 'snapshot.30', 'snapshot.40'], ['log.11', 'log.11.bak'])
  assert.equal((await left(disk, 3)).length, 5)
})

test('with too few snapshots nothing is removed, and at least three stay', async () => {
  const names = ['snapshot.10', 'snapshot.20']
  assert.equal((await left(diskWith(names, ['log.1', 'log.11', 'snapshot.5']), 3)).length, 5)
  const five = ['snapshot.1', 'snapshot.2', 'snapshot.3', 'snapshot.4', 'snapshot.5']
  assert.deepEqual(await left(diskWith(five, []), 1), ['snapshot.3', 'snapshot.4', 'snapshot.5'])
})

test('a nearly full disk keeps one intact snapshot, and the log from there', async () => {
  const dirs = dataDirs('/data')
  for (const isNewestWhole of [true, false]) {
    const disk = await member(20, [5, 9, 14], [0, 6, 12, 17])
    if (!isNewestWhole) {
      // The end of the file is intact, and the precheck reads nothing else.
      const bytes = disk.peek(`${DIR}/snapshot.100000011`)
      bytes[bytes.length >> 1]! ^= 1
      disk.poke(`${DIR}/snapshot.100000011`, bytes)
    }
    const kept = await newestIntactSnapshot(disk, dirs, noCompression)
    assert.ok(kept !== undefined)
    assert.equal(kept.name, isNewestWhole ? 'snapshot.100000011' : 'snapshot.10000000c')
    await purgeBefore(disk, dirs, kept)
    assert.equal((await disk.list(DIR)).length, isNewestWhole ? 2 : 4)
    assert.equal(await newestIntactSnapshot(disk, dirs, noCompression), undefined)
    assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, 0x100000014n)
    await disk.remove(kept.path)
    assert.deepEqual(await purgeBefore(disk, dirs, kept), [], 'it was truncated meanwhile')
  }
})

test('snapshots are removed before logs, each oldest first, so that an interruption leaves no gap', async () => {
  const disk = diskWith(
    [1, 2, 3, 4, 5].map(n => `snapshot.${n}`),
    ['log.1', 'log.2', 'log.3'],
  )
  assert.deepEqual(
    await purgeOldFiles(disk, dataDirs('/data'), 3),
    ['snapshot.1', 'snapshot.2', 'log.1', 'log.2'].map(name => `${DIR}/${name}`),
  )
})
