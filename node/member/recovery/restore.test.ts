import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import { isCollected } from '../../../lib/base/io/testing/garbage.ts'
import { makeZxid, zxid } from '../../../lib/wire/ids.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { zlibCompression } from '../../io/disk/gzip.ts'
import type { Pipeline } from '../../pipeline/pipeline.ts'
import { TestMember } from '../../pipeline/testing/member.ts'
import { MemoryDisk } from '../../storage/memory-disk.ts'
import { startSnapshot } from '../../storage/snapshots/snapshot.ts'
import type { SnapshotKeeper } from '../../storage/snapshots/snapshot-keeper.ts'
import {
  createTxn,
  newDatabase,
  promptTimers,
  RecordingLog,
  recoveryOptions,
} from '../../storage/testing/fixtures.ts'
import type { Database } from '../../tree/database.ts'
import { chunksWithinMemoryLimit, installRestoredTree, readRestoredSnapshot } from './restore.ts'
import { closeRestoredSessions, readRestoredSessions } from './restored-sessions.ts'

test('a restored tree is served only once it is on disk', async () => {
  const pipeline = {
    isServing: true,
    connections: [],
    proposed: [],
    lastProposed: zxid(7n),
    startOver: () => undefined,
  }
  const snapshots = { take: () => Promise.reject(new Error('ENOSPC')) }
  const restored = installRestoredTree(
    newDatabase(),
    pipeline as unknown as Pipeline,
    snapshots as unknown as SnapshotKeeper,
    promptTimers,
    () => undefined,
  )
  await assert.rejects(restored, /ENOSPC/)
  assert.equal(pipeline.isServing, false)
})

for (const method of ['plain', 'gz', 'snappy'] as const) {
  test(`a backup can be restored unchanged, ${method}`, async () => {
    const disk = new MemoryDisk()
    const { dirs, timers } = recoveryOptions(disk)
    const database = newDatabase()
    database.apply(createTxn(1, '/a'))
    const dir = dirs.snapshots
    const options = { disk, dir, database, method, compression: zlibCompression, timers }
    const { path } = await startSnapshot(options).done
    const bytes = disk.peek(path)
    async function* body(): AsyncGenerator<Uint8Array> {
      yield bytes.subarray(0, 0)
      yield bytes.subarray(0, 1)
      yield bytes.subarray(1)
    }
    const restored = newDatabase()
    const log = new RecordingLog()
    assert.equal(await readRestoredSnapshot(body(), restored, zlibCompression, log), makeZxid(1, 1))
    assert.ok(restored.tree.find('/a') >= 0)
    assert.deepEqual(log.events, [])
  })
}

/** Returns a pipeline over a new database, and the one that it had before. */
function replaced(): { readonly pipeline: Pipeline; readonly before: WeakRef<Database> } {
  const { pipeline } = new TestMember()
  const before = new WeakRef(pipeline.database)
  const database = newDatabase()
  database.lastZxid = zxid(1n)
  pipeline.startOver(database)
  return { pipeline, before }
}

test('the replaced tree does not stay in memory after a restore', async () => {
  const { pipeline, before } = replaced()
  assert.ok(await isCollected(before))
  assert.equal(pipeline.database.lastZxid, 1n)
})

test('a restore stops when both trees together no longer fit into memory', async () => {
  const [database, incoming] = [newDatabase(), newDatabase()]
  const shares = { dataBytes: 2 * database.tree.footprintBytes }
  const pipeline = { database, memory: { shares } } as unknown as TestMember['pipeline']
  const read = () =>
    Readable.from(
      chunksWithinMemoryLimit(Readable.from([Uint8Array.of(1)]), incoming, pipeline),
    ).toArray()
  assert.equal((await read()).length, 1)
  shares.dataBytes--
  await assert.rejects(read(), /does not fit/)
  assert.deepEqual([database.tree.isDiscarded, incoming.tree.isDiscarded], [false, true])
})

test('sessions count as restored until a later epoch, and only those are closed', async () => {
  const [disk, member] = [new MemoryDisk(), new TestMember()]
  const old = [member.connect(), member.connect()]
  const read = () => readRestoredSessions(disk, '/data', member.database)
  assert.deepEqual(await read(), [])
  disk.poke('/data/restoredEpoch', utf8Bytes('0'))
  const restored = await read()
  const later = member.connect()
  closeRestoredSessions(member.pipeline, restored)
  member.settle()
  assert.deepEqual(
    [...old, later].map(client => client.isOpen),
    [false, false, true],
  )
  member.database.lastZxid = makeZxid(1, 1)
  assert.deepEqual(await read(), [])
})

test('a restore disconnects clients, and continues after every zxid that was used', async t => {
  const member = new TestMember()
  const client = member.connect()
  const [database, rollLog] = [newDatabase(), t.mock.fn()]
  const next = member.pipeline.lastProposed + 1n
  await installRestoredTree(
    database,
    member.pipeline,
    { take: async () => {} } as unknown as SnapshotKeeper,
    promptTimers,
    rollLog,
  )
  assert.deepEqual(
    [client.isOpen, database.lastZxid, rollLog.mock.callCount(), member.pipeline.isServing],
    [false, next, 1, true],
  )
})
