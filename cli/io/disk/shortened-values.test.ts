import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { newDatabase } from '../../../archive/replay.ts'
import { snapshotBytes } from '../../../archive/snapshot-bytes.ts'
import { z } from '../../../archive/testing/ledger.ts'
import { sessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { createRecord } from '../../../lib/wire/records/create.ts'
import { type SnapshotRead, snapshotReport } from '../../disk/snapshot-file.ts'
import { storedZnodeText, znodesBelow } from '../../disk/snapshot-znodes.ts'
import { readSnapshot } from './snapshot-command.ts'

const VALUES = {
  '/a': Buffer.from('short'),
  '/a/ü': Buffer.from('€'.repeat(5000)),
  '/a/binary': Buffer.alloc(70_000, 0x80),
  [`/a/${'long'.repeat(2000)}`]: null,
  '/zookeeper/quota/a': null,
  '/zookeeper/quota/a/zookeeper_limits': Buffer.from('count=-1,bytes=1000000'),
  '/zookeeper/quota/a/zookeeper_stats': Buffer.from('count=0,bytes=0'),
}

function listingOf(read: SnapshotRead): string {
  return Array.from(znodesBelow(read.database, '/'), each => storedZnodeText(read, each)).join('\n')
}

test('a snapshot with shortened values has the same listing, sizes and quota usage', async t => {
  const database = newDatabase()
  const acl = [{ perms: 31, id: { scheme: 'world', id: 'anyone' } }]
  const same = { type: OpCode.create, acl, ephemeral: false, parentCVersion: -1, ttlMs: 0 }
  for (const [i, [path, data]] of Object.entries(VALUES).entries()) {
    const body = createRecord({ ...same, path, data })
    database.apply({
      clientId: sessionId(1n),
      cxid: i,
      zxid: z(i + 1),
      timeMs: 1,
      body,
      digest: null,
    })
  }
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-shortened-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'snapshot.1')
  writeFileSync(file, Buffer.concat(Array.from(snapshotBytes(database), part => Buffer.from(part))))

  const whole = await readSnapshot(file)
  const shortened = await readSnapshot(file, undefined, '/', 'shortened')
  equal(listingOf(shortened), listingOf(whole))
  match(listingOf(shortened), /\(70000 bytes\)/)
  match(listingOf(shortened), /"count=4,bytes=85005"/)
  deepEqual(snapshotReport(shortened), snapshotReport(whole))
  ok(shortened.database.tree.approximateDataSize < whole.database.tree.approximateDataSize - 80_000)
})
