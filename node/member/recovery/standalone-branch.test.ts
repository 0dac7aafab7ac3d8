import assert from 'node:assert/strict'
import { test } from 'node:test'
import { counterOf, epochOf, makeZxid, zxid } from '../../../lib/wire/ids.ts'
import { writeTxn } from '../../../lib/wire/records/txn.ts'
import { headerChecksumOf } from '../../../lib/wire/records/txn-identity.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { DiskRecords } from '../../storage/metadata/disk-records.ts'
import { EPOCH_FILES, readEpoch, writeEpoch } from '../../storage/metadata/epoch-files.ts'
import { createTxn, recoveryOptions, settle } from '../../storage/testing/fixtures.ts'
import { DIR, member } from '../../storage/testing/members.ts'
import { openStandaloneDisk } from './standalone-branch.ts'

test("a standalone run on a member's data records how its epoch began", async () => {
  const disk = await member(5, [], [0])
  const options = recoveryOptions(disk)
  await (await DiskRecords.load(disk, DIR, options.log)).belongTo(7n)
  const { lastProposed, onFirst } = await openStandaloneDisk(options, () => 11n)
  assert.equal(counterOf(lastProposed), 0)
  const txn = { ...createTxn(1, '/first'), zxid: zxid(lastProposed + 1n) }
  onFirst!(txn)
  await settle()
  const writer = new Writer()
  writeTxn(writer, txn)
  const term = (await DiskRecords.load(disk, DIR, options.log)).lineage.terms.at(-1)!
  assert.deepEqual(
    [epochOf(term.last), term.timeMs, term.headerChecksum],
    [epochOf(txn.zxid), txn.timeMs, headerChecksumOf(writer.copy())],
  )
})

test("a standalone run on a member's data takes a new identity and an epoch above its promise", async () => {
  const disk = await member(5, [], [0])
  const options = recoveryOptions(disk)
  await (await DiskRecords.load(disk, DIR, options.log)).belongTo(7n)
  await writeEpoch(disk, DIR, EPOCH_FILES.accepted, 8)
  assert.equal(epochOf((await openStandaloneDisk(options, () => 10n)).lastProposed), 9)
  for (const file of [EPOCH_FILES.accepted, EPOCH_FILES.current])
    assert.equal(await readEpoch(disk, DIR, file), 9)
  assert.equal((await DiskRecords.load(disk, DIR, options.log)).ensembleId, 11n)
})

test("a standalone run is refused if the log ends before the member's last commit", async () => {
  const options = recoveryOptions(await member(5, [], [0]))
  const records = await DiskRecords.load(options.disk, DIR, options.log)
  records.remember(makeZxid(1, 9))
  await records.sync()
  await assert.rejects(
    openStandaloneDisk(options, () => 7n),
    { kind: 'lostWrites' },
  )
})
