import assert from 'node:assert/strict'
import { test } from 'node:test'
import { dataDirs, listLogs } from '../../storage/file-names.ts'
import type { MemoryDisk } from '../../storage/memory-disk.ts'
import { DiskRecords } from '../../storage/metadata/disk-records.ts'
import { recoverMember } from '../../storage/recovery/recover-member.ts'
import { recoveryOptions } from '../../storage/testing/fixtures.ts'
import { at, crashEverywhere, DIR, member, memberWith } from '../../storage/testing/members.ts'
import { openStandaloneDisk } from './standalone-branch.ts'

const SEPARATE = dataDirs('/data', '/datalog')
const SHARED = dataDirs('/data')
const OTHER = dataDirs('/data', '/other')
const EMPTY = new Uint8Array(0)

async function moveLogs(disk: MemoryDisk, from: string, to: string) {
  for (const { name, path } of await listLogs(disk, from)) {
    disk.poke(`${to}/${name}`, disk.peek(path))
    await disk.remove(path)
  }
}

const standalone = (disk: MemoryDisk, dirs = SEPARATE) =>
  openStandaloneDisk(recoveryOptions(disk, { dirs }), () => 7n)
const recordsOf = (disk: MemoryDisk) => DiskRecords.load(disk, DIR, recoveryOptions(disk).log)
const voter = async (disk: MemoryDisk, dirs = SEPARATE) =>
  recoverMember(() => recoveryOptions(disk, { dirs, hasOthers: true }), await recordsOf(disk))

const KINDS = {
  'a standalone server': {
    record: standalone,
    start: standalone,
    notices: (disk: MemoryDisk, dirs = SEPARATE) =>
      standalone(disk, dirs).then(
        () => false,
        (error: Error) => {
          assert.match(error.message, /0x100000009 were acknowledged/)
          return true
        },
      ),
  },
  'a voter': {
    record: async (disk: MemoryDisk) => {
      await voter(disk)
      const records = await recordsOf(disk)
      records.remember(at(9))
      await records.sync()
    },
    start: voter,
    notices: async (disk: MemoryDisk, dirs = SEPARATE) =>
      (await voter(disk, dirs)).holeUpTo === at(9),
  },
}

/** A snapshot that was begun after four transactions and shows six, without any log. */
async function loneFuzzySnapshot(name = 'snapshot.100000004') {
  const zxids = Array.from({ length: 6 }, (_, i) => at(i + 1))
  const disk = await memberWith({ zxids, rolls: [], snapshots: [at(6)], digestAt: (_, it) => it })
  const bytes = disk.peek(`${DIR}/snapshot.100000006`)
  for (const path of disk.paths) await disk.remove(path)
  disk.poke(`${DIR}/${name}`, bytes)
  return disk
}

test('a fuzzy snapshot without its log counts as a loss, and an exact one does not', async () => {
  await assert.rejects(standalone(await loneFuzzySnapshot(), SHARED), /parts of the writes/)
  assert.equal((await voter(await loneFuzzySnapshot(), SHARED)).holeUpTo, at(6))
  const exact = 'snapshot.100000006'
  await standalone(await loneFuzzySnapshot(exact), SHARED)
  assert.equal((await voter(await loneFuzzySnapshot(exact), SHARED)).holeUpTo, undefined)
})

test('once a fuzzy snapshot is accepted, its zxids are not used again', async () => {
  const disk = await loneFuzzySnapshot()
  disk.poke('/data/recover', EMPTY)
  const start = (each: MemoryDisk) => standalone(each, SHARED)
  await crashEverywhere(disk, start, async crashed => {
    for (const time of ['first', 'second']) {
      assert.equal((await start(crashed)).recovered.lastZxid, at(6), time)
    }
  })
})

/** Nine transactions, whose log is now in /old. */
async function withoutLog(record?: (disk: MemoryDisk) => Promise<unknown>, snapshots = [0, 4]) {
  const disk = await member(9, [], snapshots)
  await moveLogs(disk, DIR, SEPARATE.logs)
  await record?.(disk)
  await moveLogs(disk, SEPARATE.logs, '/old')
  return disk
}

for (const [name, { record, start, notices }] of Object.entries(KINDS)) {
  test(`${name} notices a lost log volume at every start, until it is back`, async () => {
    const disk = await withoutLog(record)
    await crashEverywhere(disk, notices, async left => assert.ok(await notices(left)))
    assert.ok(await notices(disk))
    await moveLogs(disk, '/old', SEPARATE.logs)
    assert.equal(await notices(disk), false)
  })

  test(`${name} accepts a restored snapshot and a complete one, but no logs deleted by hand`, async () => {
    assert.equal(await notices(await withoutLog()), false)
    assert.equal(await notices(await withoutLog(record, [9])), false)
    const disk = await withoutLog(record)
    disk.poke(`${SEPARATE.logs}/ballast`, EMPTY)
    assert.ok(await notices(disk))
  })

  test(`${name} does not start without the line dataLogDir, and changes nothing`, async () => {
    for (const snapshots of [[0], [0, 4], [9]]) {
      const disk = await withoutLog(record, snapshots)
      await moveLogs(disk, '/old', SEPARATE.logs)
      const files = async () =>
        (await disk.list(DIR)).map(file => [file, disk.peek(`${DIR}/${file}`).slice()])
      const before = await files()
      await assert.rejects(start(disk, SHARED), /dataLogDir was \/datalog at the last start/)
      assert.deepEqual(await files(), before)
      assert.equal(await notices(disk), false)
      disk.poke('/data/recover', EMPTY)
      await assert.doesNotReject(start(disk, SHARED))
    }
  })

  test(`${name} notices that dataLogDir and its volume are gone, also in an upgrade`, async () => {
    for (const isUpgrade of [false, true]) {
      const disk = await withoutLog(record)
      if (isUpgrade) await disk.remove(`${DIR}/logLocation`)
      const noticesShared = async (left: MemoryDisk) => assert.ok(await notices(left, SHARED))
      await crashEverywhere(disk, each => notices(each, SHARED), noticesShared)
      await noticesShared(disk)
      await moveLogs(disk, '/old', SEPARATE.logs)
      assert.equal(await notices(disk), false)
    }
  })

  test(`${name} notices another dataLogDir that is empty or has an older log`, async () => {
    const older = await member(6, [], [0])
    for (const logs of [[], await listLogs(older, DIR)]) {
      const disk = await withoutLog(record)
      disk.poke(`${OTHER.logs}/ballast`, EMPTY)
      for (const log of logs) disk.poke(`${OTHER.logs}/${log.name}`, older.peek(log.path))
      assert.ok(await notices(disk, OTHER))
    }
  })

  test(`${name} accepts a log that moves with dataLogDir, and notices its later deletion`, async () => {
    for (const to of [SHARED, OTHER]) {
      const disk = await withoutLog(record)
      disk.poke(`${to.logs}/ballast`, EMPTY)
      await moveLogs(disk, '/old', to.logs)
      assert.equal(await notices(disk, to), false)
      await moveLogs(disk, to.logs, '/old')
      assert.ok(await notices(disk, to))
    }
  })
}

test('a standalone server whose newest log was deleted waits for the file recover', async () => {
  const disk = await member(9, [6], [0, 4])
  await standalone(disk, SHARED)
  await disk.remove(`${DIR}/log.100000007`)
  const refusal = { kind: 'lostWrites', message: /0x100000009 .* end at 0x100000006/ }
  for (const time of ['first', 'second'])
    await assert.rejects(standalone(disk, SHARED), refusal, time)
  disk.poke('/data/recover', EMPTY)
  for (const time of ['first', 'second']) {
    assert.equal((await standalone(disk, SHARED)).recovered.lastZxid, at(6), time)
  }
})

for (const marker of ['/data/recover', '/datalog/initialize']) {
  test(`${marker} lets a standalone server accept one loss`, async () => {
    const disk = await withoutLog(standalone)
    disk.poke(marker, EMPTY)
    assert.equal((await standalone(disk)).recovered.lastZxid, at(4))
    const { lastLogged } = await standalone(disk)
    lastLogged?.advance(at(5))
    lastLogged?.advance(at(6))
    await lastLogged?.close()
    await assert.rejects(standalone(disk), /0x100000006 were acknowledged/)
  })
}

/** Apache's data, whose newest snapshot is damaged. The log ends with the transaction `last`. */
async function withDamagedSnapshot(last: 6 | 9) {
  const disk = await member(9, [6], [0, 9])
  if (last === 6) await disk.remove(`${DIR}/log.100000007`)
  disk.poke(`${DIR}/snapshot.100000009`, Uint8Array.of(0xff), 100)
  return disk
}

test('a damaged snapshot is a loss only if the log does not reach it', async () => {
  assert.equal((await standalone(await withDamagedSnapshot(9), SHARED)).recovered.lastZxid, at(9))
  assert.equal((await voter(await withDamagedSnapshot(9), SHARED)).holeUpTo, undefined)
  const [alone, ofVoter] = [await withDamagedSnapshot(6), await withDamagedSnapshot(6)]
  await assert.rejects(standalone(alone, SHARED), /0x100000009 were acknowledged/)
  alone.poke('/data/recover', EMPTY)
  for (const time of ['first', 'second']) {
    assert.equal((await standalone(alone, SHARED)).recovered.lastZxid, at(6), time)
    assert.equal((await voter(ofVoter, SHARED)).holeUpTo, at(9), time)
  }
  for (const disk of [alone, ofVoter])
    assert.equal((await disk.listDirs('/data/set-aside')).length, 1)
})
