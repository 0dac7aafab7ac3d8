import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { dataDirs } from '../file-names.ts'
import { MemoryDisk } from '../memory-disk.ts'
import { DiskRecords } from '../metadata/disk-records.ts'
import { readLogLocation, recordLogLocation } from '../metadata/log-location.ts'
import { adviceForStorageError, StorageError } from '../storage-error.ts'
import { recoveryOptions } from '../testing/fixtures.ts'
import { at, DIR, member } from '../testing/members.ts'
import { findLostLog } from './lost-log.ts'
import { recoverMember } from './recover-member.ts'

interface Setup {
  /** `dataLogDir` now, and at the last start. */
  readonly now: string
  readonly before?: string
  /** Where the log with five transactions is. The snapshot has three of them. */
  readonly logIn?: string
  readonly file?: string
  readonly acknowledged?: number
}

async function prepare({ now, before, logIn, file }: Setup) {
  const disk = await member(5, [], [3])
  const log = disk.peek(`${DIR}/log.100000001`)
  await disk.remove(`${DIR}/log.100000001`)
  if (logIn !== undefined) disk.poke(`${logIn}/version-2/log.100000001`, log)
  if (file !== undefined) disk.poke(file, utf8Bytes(''))
  const optionsFor = (logs: string) => recoveryOptions(disk, { dirs: dataDirs('/data', logs) })
  if (before !== undefined) await recordLogLocation(optionsFor(before))
  return optionsFor(now)
}

const FINE = /^undefined$/
const MISSING = /0x100000005 were acknowledged, .* 0x100000003 and the transaction log is missing$/
const REMOVED = { now: '/data', before: '/log', logIn: '/log' }
const CASES: Record<string, readonly [Setup, RegExp]> = {
  'a new volume': [{ now: '/log', before: '/log' }, MISSING],
  'a new volume after Apache': [{ now: '/log' }, MISSING],
  'a snapshot with all writes': [{ now: '/log', before: '/log', acknowledged: 3 }, FINE],
  'logs that were deleted on purpose': [{ now: '/data', before: '/data' }, FINE],
  'an emptied folder after Apache': [{ now: '/log', file: '/log/version-2/other' }, FINE],
  'a short log after Apache': [{ now: '/data', logIn: '/data', acknowledged: 6 }, FINE],
  'neither log nor record': [{ now: '/data' }, MISSING],
  'logs that were left in dataDir': [{ now: '/log', before: '/data', logIn: '/data' }, FINE],
  'a log that was moved': [{ now: '/new', before: '/log', logIn: '/new' }, FINE],
  'an old copy of the log': [
    { now: '/new', before: '/log', logIn: '/new', acknowledged: 6 },
    /log ends at 0x100000005/,
  ],
  'a changed dataLogDir': [{ ...REMOVED, now: '/new' }, /missing \(dataLogDir was \/log at/],
  'a removed dataLogDir': [REMOVED, /^Put the line dataLogDir back/],
  'a removed dataLogDir and volume': [{ now: '/data', before: '/log' }, /^writes up to/],
  'the file recover': [{ ...REMOVED, file: '/data/recover' }, /^writes up to/],
  'the file initialize': [{ ...REMOVED, file: '/data/initialize' }, /^writes up to/],
}

for (const [name, [setup, expected]] of Object.entries(CASES)) {
  test(`the check for a lost log, with ${name}`, async () => {
    const found = await findLostLog(await prepare(setup), at(setup.acknowledged ?? 5)).catch(
      (error: StorageError) => adviceForStorageError(error, true),
    )
    match(String(found), expected)
  })
}

test('a member counts a lost log as a hole up to its last commit, and records the new folder', async () => {
  const options = await prepare({ now: '/new', before: '/log' })
  const records = await DiskRecords.load(options.disk, DIR, options.log)
  records.remember(at(5))
  const { lastZxid, holeUpTo } = await recoverMember(() => options, records)
  deepEqual([lastZxid, holeUpTo, records.isIncomplete], [at(3), at(5), true])
  equal(await readLogLocation(options), '/new/version-2')
})

test('a copy of dataDir does not look for its log in the original', async () => {
  const disk = new MemoryDisk()
  await recordLogLocation(recoveryOptions(disk))
  await disk.duplicate(`${DIR}/logLocation`, '/copy/version-2/logLocation')
  equal(
    await readLogLocation(recoveryOptions(disk, { dirs: dataDirs('/copy') })),
    '/copy/version-2',
  )
})

test('the advice for the only copy of the data is never to delete or truncate what is intact', () => {
  for (const [kind, offset, expected] of [
    ['lostLog', undefined, /Reattach the volume/],
    ['gap', 16, /^put the missing log files back/],
    ['missing', undefined, /put an intact copy/],
    ['corrupt', undefined, /put an intact copy/],
    ['io', 16, FINE],
  ] as const) {
    match(
      String(adviceForStorageError(new StorageError(kind, '/f', offset, 'a test'), false)),
      expected,
    )
  }
})
