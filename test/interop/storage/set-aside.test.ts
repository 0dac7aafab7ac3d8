/**
 * Both servers start with a disk that has our additional files, and with one from which an earlier
 * history was set aside.
 */
import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { zxid } from '../../../lib/wire/ids.ts'
import { systemClock, systemTimers } from '../../../node/io/clock.ts'
import { FileDisk } from '../../../node/io/disk/file-disk.ts'
import { zlibCompression } from '../../../node/io/disk/gzip.ts'
import { dataDirs } from '../../../node/storage/file-names.ts'
import { DiskRecords } from '../../../node/storage/metadata/disk-records.ts'
import { setAside } from '../../../node/storage/recovery/set-aside.ts'
import { truncateHistory } from '../../../node/storage/recovery/truncate.ts'
import { newDatabase, RecordingLog } from '../../../node/storage/testing/fixtures.ts'
import { Client, ok } from '../harness/client.ts'
import { dumpTree, over, write } from './disk.ts'

void test('a history that was set aside can be opened as a data directory', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'zkcluster-aside-'))
  try {
    const written = await over('ours', dataDir, {}, write)
    const recovery = {
      disk: new FileDisk(),
      dirs: dataDirs(dataDir),
      compression: zlibCompression,
      timers: systemTimers,
      clock: systemClock,
      log: new RecordingLog(),
      newDatabase,
      autocreate: true,
      trustEmptySnapshot: false,
      snapshotMethod: 'plain',
      digestEnabled: true,
    } as const
    const past = await DiskRecords.load(recovery.disk, recovery.dirs.snapshots, recovery.log)
    await past.belongTo(0xabcdef0123456789n)
    past.remember(zxid(written.lastZxid))
    await past.sync()
    await setAside(recovery, 'a test')
    // A member of an ensemble has no `lastLogged`, and lowers its last commit before it truncates.
    rmSync(join(recovery.dirs.snapshots, 'lastLogged'))
    await past.cutTo(zxid(2n))
    // /disk exists and has no children.
    const cut = await truncateHistory(recovery, zxid(2n))
    assert.ok(cut.database.tree.find('/disk') > 0)
    const [folder = ''] = readdirSync(join(dataDir, 'set-aside'))
    for (const kind of ['apache', 'ours'] as const) {
      const aside = await over(kind, join(dataDir, 'set-aside', folder), {}, dumpTree)
      assert.deepEqual(aside, written.picture)
      await over(kind, dataDir, {}, async port => {
        const client = await Client.connect(port)
        assert.equal(ok(await client.exists('/disk')).numChildren, 0)
        await client.close()
      })
    }
  } finally {
    rmSync(dataDir, { recursive: true })
  }
})
