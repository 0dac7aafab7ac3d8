import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DiskRecords } from '../storage/disk-records.ts'
import { dataDirs, listLogs } from '../storage/file-names.ts'
import type { MemoryDisk } from '../storage/memory-disk.ts'
import { recoverMember } from '../storage/recover-member.ts'
import { at, crashEverywhere, DIR, member } from '../storage/testing/members.ts'
import { recoveryOptions } from '../storage/testing/world.ts'
import { openStandaloneDisk } from './standalone-branch.ts'

const dirs = dataDirs('/data', '/datalog')
const EMPTY = new Uint8Array(0)

async function moveLogs(disk: MemoryDisk, from: string, to: string) {
  for (const { name, path } of await listLogs(disk, from)) {
    disk.poke(`${to}/${name}`, disk.peek(path))
    await disk.remove(path)
  }
}

const standalone = (disk: MemoryDisk) =>
  openStandaloneDisk(recoveryOptions(disk, { dirs }), () => 7n)
const recordsOf = (disk: MemoryDisk) => DiskRecords.load(disk, DIR, recoveryOptions(disk).log)
const voter = async (disk: MemoryDisk) =>
  recoverMember(() => recoveryOptions(disk, { dirs, hasOthers: true }), await recordsOf(disk))

const KINDS = {
  'a standalone server': {
    record: standalone,
    notices: (disk: MemoryDisk) =>
      standalone(disk).then(
        () => false,
        (error: Error) => {
          assert.match(error.message, /0x100000009 were acknowledged/)
          return true
        },
      ),
  },
  'a voter': {
    record: async (disk: MemoryDisk) => {
      const records = await recordsOf(disk)
      records.remember(at(9))
      await records.sync()
    },
    notices: async (disk: MemoryDisk) => (await voter(disk)).holeUpTo === at(9),
  },
}

/** Nine transactions, whose log is now in /old. */
async function withoutLog(record?: (disk: MemoryDisk) => Promise<unknown>, snapshots = [0, 4]) {
  const disk = await member(9, [], snapshots)
  await moveLogs(disk, DIR, dirs.logs)
  await record?.(disk)
  await moveLogs(disk, dirs.logs, '/old')
  return disk
}

for (const [name, { record, notices }] of Object.entries(KINDS)) {
  test(`${name} notices a lost log volume at every start, until it is back`, async () => {
    const disk = await withoutLog(record)
    await crashEverywhere(disk, notices, async left => assert.ok(await notices(left)))
    assert.ok(await notices(disk))
    await moveLogs(disk, '/old', dirs.logs)
    assert.equal(await notices(disk), false)
  })

  test(`${name} accepts a restored snapshot, a complete one, and logs deleted by hand`, async () => {
    assert.equal(await notices(await withoutLog()), false)
    assert.equal(await notices(await withoutLog(record, [9])), false)
    const disk = await withoutLog(record)
    disk.poke(`${dirs.logs}/ballast`, EMPTY)
    assert.equal(await notices(disk), false)
  })
}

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
