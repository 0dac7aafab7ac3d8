import assert from 'node:assert/strict'
import fs, { existsSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { after, before, test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { zxid } from '../../../lib/wire/ids.ts'
import { fileSource, writeAtomically } from '../../storage/disk.ts'
import { dataDirs, listSnapshots } from '../../storage/file-names.ts'
import { LogWriter } from '../../storage/log/log-writer.ts'
import { recoverDatabase } from '../../storage/recovery/recovery.ts'
import { truncateHistory } from '../../storage/recovery/truncate.ts'
import {
  borrowedSnapshotSource,
  checkSnapshot,
  readSnapshot,
  startSnapshot,
} from '../../storage/snapshots/snapshot.ts'
import type { StorageError } from '../../storage/storage-error.ts'
import { createTxn, newDatabase, RecordingLog } from '../../storage/testing/fixtures.ts'
import { FileDisk } from './file-disk.ts'
import { zlibCompression } from './gzip.ts'

const disk = new FileDisk()
let root = ''

before(() => {
  root = mkdtempSync(`${tmpdir()}/file-disk-`)
})
after(() => rmSync(root, { recursive: true }))

const timers = {
  after: () => ({ cancel: () => undefined }),
  every: () => ({ cancel: () => undefined }),
  soon: (callback: () => void) => void setImmediate(callback),
}
const clock = { wallMs: () => Date.now(), monotonicMs: () => performance.now() }

function text(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes)
}

test('a file system that cannot sync directories is accepted', {
  skip: process.platform !== 'linux',
}, async () => {
  await disk.syncDir('/proc')
  await assert.rejects(disk.syncDir(`${root}/none`), /ENOENT/)
})

test('subdirectories are not listed as files, and read errors name the path', async () => {
  const dir = `${root}/within`
  await disk.makeDir(`${dir}/snapshot.20240101`)
  await disk.writeFile(`${dir}/snapshot.0`, new Uint8Array(1), { sync: false })
  assert.deepEqual(await disk.list(dir), ['snapshot.0'])
  await assert.rejects(disk.read(dir, 0, 1), { message: new RegExp(`EISDIR.*${dir}`) })
})

test('missing files and directories are no error where the Disk port allows it', async () => {
  assert.deepEqual(await disk.list(`${root}/none`), [])
  assert.equal(await disk.size(`${root}/none`), undefined)
  await disk.remove(`${root}/none`)
  await assert.rejects(disk.read(`${root}/none`, 0, 1), /ENOENT/)
})

test('a directory that cannot be written to is refused at once', {
  skip: process.platform !== 'linux',
}, async () => {
  // Not even root may write here.
  await assert.rejects(disk.makeDir('/proc/sys'), /EACCES.*\/proc\/sys/)
  // A parent that exists and takes no directory.
  await assert.rejects(disk.makeDir('/proc/none/version-2'), /ENOENT.*'\/proc\/none'/)
})

test('overwriting replaces the first bytes of a file and keeps the rest', async () => {
  const file = `${root}/note`
  for (const sync of [true, false]) {
    await disk.overwrite(file, new TextEncoder().encode(sync ? 'first' : 'sec'), { sync })
  }
  assert.equal(readFileSync(file, 'utf8'), 'secst')
})

// Hard links only work within a file system.
for (const other of ['', '/dev/shm']) {
  const kind = other === '' ? 'a second name' : 'a copy on another file system'
  const isThere = other === '' || existsSync(other)
  test(`changes to a file do not affect ${kind}`, { skip: !isThere }, async () => {
    const dir = `${root}/shared`
    const kept = other === '' ? `${dir}/kept` : mkdtempSync(`${other}/file-disk-`)
    await disk.makeDir(dir)
    await disk.makeDir(kept)
    const old = new TextEncoder().encode('as it was')
    for (const name of ['log.1', 'log.2']) {
      await disk.writeFile(`${dir}/${name}`, old, { sync: true })
      await disk.duplicate(`${dir}/${name}`, `${kept}/${name}`)
    }
    assert.equal(statSync(`${kept}/log.1`).nlink, other === '' ? 2 : 1)
    await disk.truncate(`${dir}/log.1`, 2)
    const log = await disk.openLog(`${dir}/log.2`, { sync: true })
    log.writeNow(new Uint8Array(3), 0)
    await log.close()
    assert.deepEqual([await disk.size(`${dir}/log.1`), await disk.size(`${dir}/log.2`)], [2, 3])
    for (const name of ['log.1', 'log.2']) {
      assert.equal(readFileSync(`${kept}/${name}`, 'utf8'), 'as it was')
    }
    assert.deepEqual((await disk.list(dir)).sort(), ['log.1', 'log.2'])
    await disk.removeDir(kept)
    await disk.removeDir(kept)
    assert.deepEqual(await disk.listDirs(dir), [])
  })
}

test('a log that keeps its length is synced, not copied, though it has a second name', async () => {
  const dir = `${root}/synced`
  await disk.makeDir(dir)
  await disk.writeFile(`${dir}/log.1`, new Uint8Array(100), { sync: true })
  await disk.duplicate(`${dir}/log.1`, `${dir}/kept`)
  await disk.truncate(`${dir}/log.1`, 100)
  assert.equal(statSync(`${dir}/log.1`).ino, statSync(`${dir}/kept`).ino)
})

test('a log with a second name can be cut where no snapshot fits any more', async t => {
  const dir = `${root}/tight`
  await disk.makeDir(dir)
  const log = new Uint8Array(20 << 20)
  await disk.writeFile(`${dir}/log.1`, log, { sync: false })
  await disk.duplicate(`${dir}/log.1`, `${dir}/kept`)
  const space = { bavail: 1000, blocks: 1_000_000, bsize: 4096 }
  t.mock.method(fs.promises, 'statfs', async () => space)
  const snapshot = await disk.openForWrite(`${dir}/snapshot.1`)
  await assert.rejects(snapshot.write(log), /ENOSPC/)
  await snapshot.abort()
  await disk.truncate(`${dir}/log.1`, log.length - 1)
  assert.deepEqual((await disk.list(dir)).sort(), ['kept', 'log.1'])
  assert.equal(await disk.size(`${dir}/log.1`), log.length - 1)
})

test('a file is replaced, read in parts and truncated', async () => {
  const dir = `${root}/a/b`
  await disk.makeDir(dir)
  await disk.makeDir(dir)
  await writeAtomically(disk, dir, 'f', new TextEncoder().encode('first, longer'))
  await writeAtomically(disk, dir, 'f', new TextEncoder().encode('second'))
  assert.equal(text(await disk.read(`${dir}/f`, 0, 100)), 'second')
  assert.equal(text(await disk.read(`${dir}/f`, 3, 2)), 'on')
  assert.equal((await disk.read(`${dir}/f`, 6, 10)).length, 0)
  await disk.truncate(`${dir}/f`, 3)
  assert.equal(await disk.size(`${dir}/f`), 3)
  assert.deepEqual(await disk.list(dir), ['f'])
})

for (const forceSync of [true, false]) {
  test(`a log is written, preallocated and read again, forceSync ${forceSync}`, async () => {
    const dir = `${root}/log-${forceSync}`
    const dirs = dataDirs(dir)
    await disk.makeDir(dirs.logs)
    const failures: StorageError[] = []
    let durable = 0n
    let writes = 0
    const log = new LogWriter({
      disk,
      dir: dirs.logs,
      lastZxid: zxid(0n),
      preAllocSizeBytes: 65_536,
      txnLogSizeLimitBytes: 0,
      forceSync,
      clock,
      onDurable: upTo => {
        durable = upTo
      },
      onFailure: error => failures.push(error),
      onWrite: () => {
        writes += 1
      },
    })
    for (let i = 1; i <= 500; i++) {
      log.append(createTxn(i, `/n${i}`, new Uint8Array(300)))
      log.flush()
      if (i % 100 === 0) await new Promise(resolve => setImmediate(resolve))
      if (i === 250) log.roll()
    }
    await log.close()
    assert.deepEqual(failures, [])
    assert.equal(durable, 0x1000001f4n)
    assert.ok(writes > 0 && writes < 100, `${writes} writes for 500 transactions`)
    assert.deepEqual((await disk.list(dirs.logs)).sort(), ['log.100000001', 'log.1000000fb'])
    const recovered = await recoverDatabase({
      disk,
      dirs,
      compression: zlibCompression,
      timers,
      clock,
      log: new RecordingLog(),
      newDatabase,
      autocreate: true,
      trustEmptySnapshot: true,
      snapshotMethod: 'plain',
    })
    assert.equal(recovered.database.tree.nodeCount, 504)
    const cut = await truncateHistory(
      {
        disk,
        dirs,
        compression: zlibCompression,
        timers,
        clock,
        log: new RecordingLog(),
        newDatabase,
        autocreate: true,
        trustEmptySnapshot: false,
        snapshotMethod: 'plain',
      },
      zxid(0x100000001n),
    ).catch((error: StorageError) => error.kind)
    assert.equal(cut, 'truncate', 'there is no snapshot to begin with')
  })
}

test('a log is written synchronously or not, at any offset', async () => {
  await disk.makeDir(`${root}/both`)
  const log = await disk.openLog(`${root}/both/log`, { sync: true })
  log.writeNow(new TextEncoder().encode('now'), 6)
  const later = new Promise(resolve => log.write(new TextEncoder().encode('later,'), 0, resolve))
  assert.equal(await later, undefined)
  await log.close()
  assert.equal(readFileSync(`${root}/both/log`, 'utf8'), 'later,now')
})

test('a failed write is reported with file and offset', async () => {
  const dir = `${root}/gone`
  const failures: StorageError[] = []
  const log = new LogWriter({
    disk,
    dir,
    lastZxid: zxid(0n),
    preAllocSizeBytes: 0,
    txnLogSizeLimitBytes: 0,
    forceSync: true,
    clock,
    onDurable: () => assert.fail('nothing is durable'),
    onFailure: error => failures.push(error),
  })
  log.append(createTxn(1, '/a'))
  log.flush()
  await log.close()
  assert.deepEqual(
    failures.map(({ kind, file, offset }) => [kind, file, offset]),
    [['io', `${dir}/log.100000001`, 0]],
  )
})

for (const method of ['plain', 'gz', 'snappy'] as const) {
  test(`a snapshot written as ${method} loads`, async () => {
    const dir = `${root}/snapshots-${method}`
    await disk.makeDir(dir)
    const database = newDatabase()
    for (let i = 1; i <= 3_000; i++) database.apply(createTxn(i, `/n${i}`, new Uint8Array(300)))
    const write = startSnapshot({
      disk,
      dir,
      database,
      method,
      compression: zlibCompression,
      timers,
    })
    const file = await write.done
    assert.deepEqual(await listSnapshots(disk, dir), [file])
    const trailer = await checkSnapshot(disk, zlibCompression, file)
    assert.equal(trailer.digest?.treeDigest, database.tree.digest)
    if (method === 'gz')
      assert.equal(text(gunzipSync(readFileSync(file.path)).subarray(0, 4)), 'ZKSN')
    await disk.truncate(file.path, (await disk.size(file.path))! - 50)
    await assert.rejects(checkSnapshot(disk, zlibCompression, file))
  })
}

test('a snapshot of many chunks loads whole, although its reader reuses memory', async () => {
  const dir = `${root}/chunks`
  await disk.makeDir(dir)
  const database = newDatabase()
  for (let i = 1; i <= 2_000; i++) {
    const length = i % 700 === 0 ? 2_500_000 : i
    database.apply(createTxn(i, `/n${i}`, new Uint8Array(length).fill(i)))
  }
  const compression = zlibCompression
  const file = await startSnapshot({ disk, dir, database, method: 'plain', compression, timers })
    .done
  const loaded = newDatabase()
  await readSnapshot(borrowedSnapshotSource(disk, compression, file), loaded)
  assert.equal(loaded.znodeCount, 2_000)
  assert.equal(loaded.tree.digest, database.tree.digest)
})

test('a cancelled compressed snapshot leaves nothing', async () => {
  const dir = `${root}/cancelled`
  await disk.makeDir(dir)
  const database = newDatabase()
  for (let i = 1; i <= 3_000; i++) database.apply(createTxn(i, `/n${i}`, new Uint8Array(300)))
  const write = startSnapshot({
    disk,
    dir,
    database,
    method: 'gz',
    compression: zlibCompression,
    timers,
  })
  write.cancel()
  await assert.rejects(write.done, /cancelled/)
  assert.deepEqual(await disk.list(dir), [])
})

test('a source ends where its file ends', async () => {
  await disk.writeFile(`${root}/source`, new Uint8Array(10), { sync: false })
  const source = fileSource(disk, `${root}/source`, 4)
  const lengths: number[] = []
  for (let part = await source.next(); part !== null; part = await source.next()) {
    lengths.push(part.length)
  }
  assert.deepEqual(lengths, [4, 4, 2])
})
