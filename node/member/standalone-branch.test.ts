import assert from 'node:assert/strict'
import { test } from 'node:test'
import { counterOf, epochOf, zxid } from '../../lib/wire/ids.ts'
import { writeTxn } from '../../lib/wire/records/txn.ts'
import { checksumOf } from '../../lib/wire/records/txn-identity.ts'
import { Writer } from '../../lib/wire/writer.ts'
import { DiskRecords } from '../storage/disk-records.ts'
import { DIR, member } from '../storage/testing/members.ts'
import { createTxn, recoveryOptions, settle } from '../storage/testing/world.ts'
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
    [epochOf(term.last), term.timeMs, term.checksum],
    [epochOf(txn.zxid), txn.timeMs, checksumOf(writer.copy())],
  )
})
