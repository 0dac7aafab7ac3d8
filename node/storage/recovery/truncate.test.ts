import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { hex, zxid } from '../../../lib/wire/ids.ts'
import { MemoryDisk } from '../memory-disk.ts'
import { startSnapshot } from '../snapshots/snapshot.ts'
import { StorageError } from '../storage-error.ts'
import {
  createTxn,
  newDatabase,
  noCompression,
  promptTimers,
  recoveryOptions,
} from '../testing/fixtures.ts'
import { at, crashEverywhere, DIR, member } from '../testing/members.ts'
import { installDatabase } from './install.ts'
import { recoverDatabase } from './recovery.ts'
import { loadDatabaseAt, truncateHistory } from './truncate.ts'

const DISK = new URL('../testdata/disk/', import.meta.url)

function bytesOf(name: string): Uint8Array {
  return new Uint8Array(readFileSync(new URL(name, DISK)))
}

async function files(disk: MemoryDisk): Promise<string[]> {
  return (await disk.list(DIR)).sort()
}

test('a deposed leader loses its uncommitted transactions, as in the test vector', async () => {
  const disk = new MemoryDisk()
  const before = new Uint8Array(65_552)
  before.set(bytesOf('log.100000001.before-TRUNC'))
  disk.poke(`${DIR}/log.100000001`, before)
  disk.poke(`${DIR}/snapshot.0`, bytesOf('snapshot.0'))
  const recovered = await truncateHistory(recoveryOptions(disk), at(0x23))
  assert.equal(recovered.lastZxid, at(0x23))
  assert.equal(hex(recovered.database.tree.digest), '0x8fd088fb7')
  assert.deepEqual(
    disk.peek(`${DIR}/log.100000001`),
    bytesOf('log.100000001.after-TRUNC-to-100000023'),
  )
  disk.crash()
  assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, at(0x23))
})

// In ZOOKEEPER-1489, the log was cut in the wrong place.
test('truncating after any transaction gives exactly the history up to it', async () => {
  for (let target = 1; target <= 20; target++) {
    const disk = await member(20, [5, 6, 14], [0, 6, 9, 17])
    const recovered = await truncateHistory(recoveryOptions(disk), at(target))
    assert.equal(recovered.lastZxid, at(target))
    disk.crash()
    const again = await recoverDatabase(recoveryOptions(disk))
    assert.equal(again.lastZxid, at(target), `cut at ${target}`)
    assert.equal(again.database.tree.nodeCount, 4 + target)
    assert.equal(again.database.tree.digest, recovered.database.tree.digest)
  }
})

test('newer snapshots are removed first, so that no removed transaction returns (ZOOKEEPER-4837)', async () => {
  const disk = await member(10, [], [0, 4, 10])
  await truncateHistory(recoveryOptions(disk), at(8))
  assert.deepEqual(await files(disk), ['log.100000001', 'snapshot.0', 'snapshot.100000004'])
})

test('a fuzzy snapshot from before the target is removed if it shows later transactions', async () => {
  const disk = await member(10, [], [0])
  const database = newDatabase()
  for (let i = 1; i <= 4; i++) database.apply(createTxn(i, `/n${i}`))
  const write = startSnapshot({
    disk,
    dir: DIR,
    database,
    method: 'plain',
    compression: noCompression,
    timers: promptTimers,
  })
  for (let i = 5; i <= 9; i++) database.apply(createTxn(i, `/n${i}`))
  await write.done
  const recovered = await truncateHistory(recoveryOptions(disk), at(7))
  assert.equal(recovered.database.tree.nodeCount, 4 + 7)
  assert.deepEqual(await files(disk), ['log.100000001', 'snapshot.0'])
})

test('a snapshot at the target suffices without a log', async () => {
  const disk = await member(10, [6], [6])
  await disk.remove(`${DIR}/log.100000001`)
  const recovered = await truncateHistory(recoveryOptions(disk), at(6))
  assert.equal(recovered.lastZxid, at(6))
  assert.deepEqual(await files(disk), ['snapshot.100000006'])
})

test('a target that cannot be reached exactly is refused before any change', async () => {
  const disk = await member(10, [4], [4, 9])
  const before = await files(disk)
  for (const target of [zxid(0x200000001n), at(11), at(2)]) {
    await assert.rejects(
      truncateHistory(recoveryOptions(disk), target),
      (error: unknown) => error instanceof StorageError && error.kind === 'truncate',
      hex(target),
    )
  }
  assert.deepEqual(await files(disk), before)
  assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, at(10))
})

test('a power loss between any two steps leaves a history without gaps', async () => {
  const source = await member(20, [5, 9, 14], [0, 6, 12, 17])
  const cut = (disk: MemoryDisk): Promise<unknown> => truncateHistory(recoveryOptions(disk), at(8))
  const crashes = await crashEverywhere(source, cut, async disk => {
    const after = await recoverDatabase(recoveryOptions(disk))
    assert.ok(after.lastZxid >= at(8))
    assert.equal(after.database.tree.nodeCount, 4 + Number(after.lastZxid & 0xffffn))
    // The leader asks again, and this time it succeeds.
    assert.equal((await truncateHistory(recoveryOptions(disk), at(8))).lastZxid, at(8))
  })
  assert.ok(crashes >= 5, `${crashes} places to crash`)
})

test('a power loss during the installation of a SNAP leaves either the old or the new history', async () => {
  // The log is longer than the leader's. The extra records must not be applied to the leader's
  // tree.
  const source = await member(20, [5, 9, 14], [0, 6])
  const seen = new Set<string>()
  const install = async (disk: MemoryDisk): Promise<void> => {
    const sent = newDatabase()
    for (let i = 1; i <= 8; i++) sent.apply(createTxn(i, `/sent${i}`))
    await installDatabase(recoveryOptions(disk), sent)
  }
  const crashes = await crashEverywhere(source, install, async disk => {
    const { database, lastZxid } = await recoverDatabase(recoveryOptions(disk))
    const isNew = database.tree.find('/sent1') >= 0
    seen.add(isNew ? 'new' : 'old')
    assert.equal(database.tree.nodeCount, 4 + Number(lastZxid & 0xffffn))
    if (isNew) assert.equal(lastZxid, at(8))
    else assert.equal(lastZxid, at(20))
    // If the new snapshot is damaged later, an older one must still have its log.
    const others = disk.paths.filter(path => !path.endsWith('snapshot.100000008'))
    if (others.some(path => path.includes('/snapshot.'))) {
      assert.ok(
        others.some(path => path.endsWith('/log.100000001')),
        others.join(),
      )
    }
  })
  assert.ok(crashes >= 10, `${crashes} places to crash`)
  assert.deepEqual([...seen], ['old', 'new'])
})

test('a received snapshot is dropped if the directory has another snapshot', async () => {
  const disk = await member(20, [5, 9, 14], [0, 6])
  const { dirs } = recoveryOptions(disk)
  const older = await disk.read(`${dirs.snapshots}/snapshot.100000006`, 0, 1 << 20)
  await disk.writeFile(`${dirs.snapshots}/received.snapshot.100000006`, older, {
    sync: true,
  })
  assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, at(20))
  assert.deepEqual(
    disk.paths.filter(path => path.includes('received')),
    [],
  )
})

test('the data can be set aside when a truncation is certain, and before any file changes', async () => {
  const disk = await member(6, [3], [0, 5])
  const before = await files(disk)
  const fail = () => Promise.reject(new Error('not set aside'))
  await assert.rejects(truncateHistory(recoveryOptions(disk), at(7), fail), { kind: 'truncate' })
  await assert.rejects(truncateHistory(recoveryOptions(disk), at(2), fail), /not set aside/)
  assert.deepEqual(await files(disk), before)
  assert.equal(await loadDatabaseAt(recoveryOptions(disk), at(7)), undefined)
})

test('a damaged snapshot does not hide an older one with traces of removed transactions', async () => {
  const disk = await member(9, [], [0, 3, 4, 8])
  await disk.rename(`${DIR}/snapshot.100000008`, `${DIR}/snapshot.100000002`)
  disk.poke(`${DIR}/snapshot.100000003`, Uint8Array.of(0))
  await disk.truncate(`${DIR}/snapshot.100000004`, 50)
  await truncateHistory(recoveryOptions(disk), at(5))
  assert.equal(await disk.size(`${DIR}/snapshot.100000002`), undefined)
})
