import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { dataDirs } from '../file-names.ts'
import type { MemoryDisk } from '../memory-disk.ts'
import { StorageError } from '../storage-error.ts'
import { RecordingLog, recoveryOptions } from '../testing/fixtures.ts'
import { at, crashEverywhere, DIR, member } from '../testing/members.ts'
import { discardAll } from './discard.ts'
import { type RecoveryOptions, recoverDatabase } from './recovery.ts'
import { listSetAside, setAside } from './set-aside.ts'
import { truncateHistory } from './truncate.ts'

const ASIDE = '/data/set-aside'

/** A clock that is a second later at each call. */
function clockFrom(second: number): RecoveryOptions['clock'] {
  let wallMs = Date.UTC(2026, 11, 22, 1, 8, second)
  return { monotonicMs: () => 0, wallMs: () => (wallMs += 1000) }
}

/** The last transaction that a standalone member finds when it starts on a folder. */
async function lastOf(disk: MemoryDisk, folder: string): Promise<Zxid> {
  return (await recoverDatabase(recoveryOptions(disk, { dirs: dataDirs(folder) }))).lastZxid
}

test('data that is truncated afterwards is complete in the folder set aside', async () => {
  const disk = await member(20, [5, 9, 14], [0, 6, 12])
  const log = new RecordingLog()
  const options = recoveryOptions(disk, { log, clock: clockFrom(0) })
  await setAside(options, 'the leader has another history')
  await truncateHistory(options, at(8))
  const folder = `${ASIDE}/2026-12-22T01-08-01Z`
  assert.match(
    log.events.join('\n'),
    new RegExp(`is set aside ${folder} 0x100000014 the leader has another history`),
  )
  disk.crash()
  assert.deepEqual([await lastOf(disk, folder), await lastOf(disk, '/data')], [at(20), at(8)])
})

test('logs on a separate volume are set aside on that volume', async () => {
  const disk = await member(7, [5], [0, 6])
  const dirs = dataDirs('/data', '/logs')
  for (const name of await disk.list(DIR)) {
    if (!name.startsWith('log.')) continue
    disk.poke(`${dirs.logs}/${name}`, disk.peek(`${DIR}/${name}`))
    await disk.remove(`${DIR}/${name}`)
  }
  await setAside(recoveryOptions(disk, { dirs }), 'a test')
  const [name = ''] = await disk.listDirs(ASIDE)
  const places = dataDirs(`${ASIDE}/${name}`, `/logs/set-aside/${name}`)
  assert.equal((await disk.list(places.logs)).length, 2)
  assert.equal((await recoverDatabase(recoveryOptions(disk, { dirs: places }))).lastZxid, at(7))
  assert.deepEqual(await listSetAside(disk, dirs), [`${ASIDE}/${name}`])
  await disk.removeDir(`${ASIDE}/${name}`)
  assert.deepEqual(await listSetAside(disk, dirs), [`/logs/set-aside/${name}`])
})

test('no folder is removed for a new one, and names keep their order if the clock goes back', async () => {
  const disk = await member(9, [], [0])
  for (const [done, second] of [50, 40, 30, 20, 10].entries()) {
    const options = recoveryOptions(disk, { clock: clockFrom(second) })
    await setAside(options, 'a test')
    await truncateHistory(options, at(8 - done))
  }
  const folders = await listSetAside(disk, dataDirs('/data'))
  const kept = await Promise.all(folders.map(folder => lastOf(disk, folder)))
  assert.deepEqual(kept, [9, 8, 7, 6, 5].map(at))
})

test('a crash loop does not keep the same data again', async () => {
  const disk = await member(9, [4], [0, 6])
  const options = recoveryOptions(disk, { clock: clockFrom(0) })
  await setAside(options, 'another history')
  await truncateHistory(options, at(8))
  for (let start = 0; start < 5; start++) await setAside(options, 'the same again')
  assert.equal((await disk.listDirs(ASIDE)).length, 2)
})

test('a member without data has nothing to keep', async () => {
  const disk = await member(0, [], [0])
  await setAside(recoveryOptions(disk), 'a test')
  assert.deepEqual(await disk.listDirs(ASIDE), [])
})

test('without disk space nothing is set aside, and the error is logged', async () => {
  const disk = await member(9, [4], [0])
  disk.capacityBytes = disk.paths.reduce((sum, path) => sum + disk.peek(path).length, 1100)
  const log = new RecordingLog()
  await assert.rejects(setAside(recoveryOptions(disk, { log }), 'a test'), StorageError)
  assert.deepEqual(await disk.listDirs(ASIDE), [])
  assert.match(log.events.join(), /cannot be set aside: it stays unchanged .*ENOSPC/)
})

test('power lost between any two steps loses nothing, and the next start works', async () => {
  const source = await member(12, [4, 8], [0, 6])
  const discard = async (disk: MemoryDisk): Promise<void> => {
    await setAside(recoveryOptions(disk), 'the leader has another history')
    await discardAll(recoveryOptions(disk))
  }
  const crashes = await crashEverywhere(source, discard, async (disk, isDone) => {
    const { lastZxid } = await recoverDatabase(recoveryOptions(disk, { trustEmptySnapshot: true }))
    const aside = await disk.listDirs(ASIDE)
    const whole = lastZxid === at(12) ? '/data' : `${ASIDE}/${aside[0]}`
    assert.equal(await lastOf(disk, whole), at(12))
    if (isDone) assert.equal(lastZxid, zxid(0n))
    // The next copy removes what a crash left of a folder.
    if (lastZxid === at(12)) await setAside(recoveryOptions(disk), 'again')
    assert.equal((await disk.listDirs(ASIDE)).length, 1)
  })
  assert.ok(crashes > 10, `${crashes} places to crash`)
})
