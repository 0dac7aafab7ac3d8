import assert from 'node:assert/strict'
import { test } from 'node:test'
import { counterOf } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { createRecord } from '../../../lib/wire/records/create.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { setDataRecord } from '../../../lib/wire/records/set-data.ts'
import type { Database } from '../../tree/database.ts'
import { dataDirs, listSnapshots } from '../file-names.ts'
import { MemoryDisk } from '../memory-disk.ts'
import {
  createTxn,
  frozenClock,
  newDatabase,
  noCompression,
  promptTimers,
  RecordingLog,
  settle,
} from '../testing/fixtures.ts'
import { at, member } from '../testing/members.ts'
import { readSnapshot, snapshotSource } from './snapshot.ts'
import { SnapshotKeeper, type SnapshotKeeperOptions } from './snapshot-keeper.ts'

const DIR = '/data/version-2'
const ENTRY_BYTES = 200

function keeperOver(
  disk: MemoryDisk,
  database: Database,
  changes: Partial<SnapshotKeeperOptions> = {},
): SnapshotKeeper {
  return new SnapshotKeeper({
    database: () => database,
    disk,
    dirs: dataDirs('/data'),
    method: 'plain',
    compression: noCompression,
    timers: promptTimers,
    clock: frozenClock,
    random: { int: () => 0 },
    log: new RecordingLog(),
    snapCount: 20,
    snapSizeLimitBytes: 0,
    snapshotLogSizeFactor: 1,
    serializeLastProcessedZxid: true,
    isExact: () => true,
    loaded: null,
    txnsReplayed: 0,
    onTaken: () => undefined,
    onError: () => assert.fail('a snapshot failed'),
    onRoll: () => undefined,
    untilLogged: () => Promise.resolve(),
    ...changes,
  })
}

/**
 * Counts over `appends` entries how often the log rolls, how often a snapshot is begun, and the
 * entries that the last one lacks.
 */
async function counts(
  znodes: number,
  appends: number,
  snapshotLogSizeFactor: number,
  txnsReplayed: number = 0,
): Promise<number[]> {
  const disk = new MemoryDisk()
  await disk.makeDir()
  const database = newDatabase()
  for (let i = 1; i <= znodes; i++) database.apply(createTxn(i, `/n${i}`, new Uint8Array(100)))
  let rolls = 0
  let taken = 0
  const keeper = keeperOver(disk, database, {
    snapshotLogSizeFactor,
    txnsReplayed,
    onTaken: () => taken++,
    onRoll: () => rolls++,
  })
  for (let i = 0; i < appends; i++) {
    keeper.appended(ENTRY_BYTES)
    await settle()
    await settle()
  }
  assert.equal((await listSnapshots(disk, DIR)).length, taken > 0 ? 1 : 0)
  return [rolls, taken, keeper.txnsSinceLast]
}

test('a snapshot of a small tree is taken after snapCount transactions', async () => {
  assert.deepEqual(await counts(1, 113, 1), [10, 10, 3])
})

test('a snapshot of a large tree waits until the log is as large', async () => {
  // 100 znodes of 100 bytes are about 18 KB, or 90 entries: more than eight times eleven.
  const [rolls, taken] = await counts(100, 220, 1)
  assert.deepEqual([rolls, taken], [2, 2])
})

test('with a factor of 0 snapCount alone decides, as in Apache', async () => {
  assert.deepEqual(await counts(100, 220, 0), [20, 20, 0])
})

test('after a start without a snapshot, one is due at once', async () => {
  assert.deepEqual(await counts(1, 3, 1, 1), [0, 1, 2])
})

test('a snapshot that fails adds no log file', async () => {
  const disk = new MemoryDisk()
  disk.capacityBytes = 0
  let failures = 0
  const keeper = keeperOver(disk, newDatabase(), {
    onError: () => failures++,
    onRoll: () => assert.fail('the log is rolled'),
  })
  for (let i = 0; i < 33; i++) {
    keeper.appended(ENTRY_BYTES)
    await settle()
  }
  assert.equal(failures, 3)
})

test('a start that would make the newest snapshot need a third log file takes a snapshot', async () => {
  for (const [rolls, expected] of [
    [[], 0],
    [[2, 3], 0],
    [[2, 4], 1],
  ] as const) {
    const disk = await member(6, rolls, [0, 3])
    let taken = 0
    const keeper = keeperOver(disk, newDatabase(), { onTaken: () => taken++ })
    keeper.logReopened(at(6))
    keeper.appended(ENTRY_BYTES)
    for (let turn = 0; turn < 5; turn++) await settle()
    assert.equal(taken, expected, `logs end at ${rolls.join()}`)
  }
})

test('cancelling a snapshot also rejects the callers that wait for the next one', async () => {
  const disk = new MemoryDisk()
  const keeper = keeperOver(disk, newDatabase())
  const taken = [keeper.take(), keeper.take(), keeper.take()]
  const outcomes = Promise.allSettled(taken)
  await keeper.abandon()
  assert.equal(keeper.isWriting, false)
  assert.ok((await outcomes).every(({ status }) => status === 'rejected'))
  assert.deepEqual(await disk.list(DIR), [])
})

test('a small volume makes a snapshot due before the log has filled it', async () => {
  const disk = new MemoryDisk()
  const database = newDatabase()
  for (let i = 1; i <= 100; i++) database.apply(createTxn(i, `/n${i}`, new Uint8Array(1000)))
  let taken = 0
  const keeper = keeperOver(disk, database, {
    snapCount: 1_000_000,
    snapshotLogSizeFactor: 10,
    onTaken: () => taken++,
  })
  keeper.logMaxBytes = 20 * ENTRY_BYTES
  for (let i = 0; i < 63; i++) {
    keeper.appended(ENTRY_BYTES)
    for (let turn = 0; turn < 20; turn++) await settle()
  }
  assert.equal(taken, 3)
})

test('no file is removed while files may be truncated', async () => {
  const keeper = keeperOver(new MemoryDisk(), newDatabase())
  const removal = Promise.withResolvers<string>()
  const first = keeper.remove(() => removal.promise)
  assert.equal(await keeper.remove(() => assert.fail('one at a time')), undefined)
  let isAbandoned = false
  const abandoned = keeper.abandon().then(() => {
    isAbandoned = true
  })
  await settle()
  assert.equal(isAbandoned, false, 'a truncation waits for the end of a removal')
  removal.resolve('done')
  assert.equal(await first, 'done')
  await abandoned
  assert.equal(await keeper.remove(() => assert.fail('files are being truncated')), undefined)
  keeper.appended(ENTRY_BYTES)
  assert.equal(await keeper.remove(async () => 'again'), 'again')
  await keeper.abandon()
  keeper.resume()
  assert.equal(await keeper.remove(async () => 'in a new role'), 'in a new role')
})

test('a large snapshot that is due waits for its turn, but not while the log grows too long', async () => {
  const disk = new MemoryDisk()
  await disk.makeDir()
  const database = newDatabase()
  for (let i = 1; i <= 9; i++) database.apply(createTxn(i, `/n${i}`, new Uint8Array(1 << 20)))
  const turn = { isGiven: false, ended: 0, ask: () => turn.isGiven, end: () => void turn.ended++ }
  const keeper = keeperOver(disk, database, { snapshotLogSizeFactor: 0, turn })
  const log = (): void => {
    for (let i = 0; i < 20; i++) keeper.appended(ENTRY_BYTES)
  }
  log()
  assert.equal(keeper.isWriting, false)
  turn.isGiven = true
  keeper.startIfNeeded()
  assert.equal(keeper.isWriting, true)
  await keeper.abandon()
  assert.equal(turn.ended, 1)
  turn.isGiven = false
  log()
  assert.equal(keeper.isWriting, false)
  keeper.logMaxBytes = 10 * ENTRY_BYTES
  log()
  assert.equal(keeper.isWriting, true)
  await keeper.stop()
})

test('no snapshot has more newer values than a start has spare memory', async () => {
  for (const [spareBytes, expected] of [
    [600_000, 5],
    [250_000, 0],
  ] as const) {
    const [disk, database] = [new MemoryDisk(), newDatabase()]
    await disk.makeDir()
    for (let i = 1; i <= 10; i++) database.apply(createTxn(i, `/n${i}`))
    const keeper = keeperOver(disk, database, { txnsReplayed: 1, spareBytes: () => spareBytes })
    for (let counter = 0; keeper.last === null; ) {
      assert.ok(counter < 10, 'the second attempt completes')
      keeper.appended(ENTRY_BYTES)
      for (let i = 0; i < 5; i++) {
        const body = setDataRecord(OpCode.setData, `/n${++counter}`, new Uint8Array(100_000), 1)
        database.apply({ ...createTxn(10 + counter, body.path), body })
      }
      while (keeper.isWriting) await settle()
    }
    const loaded = newDatabase()
    await readSnapshot(snapshotSource(disk, noCompression, keeper.last), loaded)
    const largeValues = Math.floor(loaded.tree.approximateBytes / 100_000)
    assert.equal(10 + largeValues - counterOf(keeper.last.zxid), expected)
  }
})

test("a snapshot begins again if another server's closeSession doesn't name its znodes", async () => {
  for (const [paths, expected] of [
    [['/e'], 1],
    [null, 2],
  ] as const) {
    const [disk, database] = [new MemoryDisk(), newDatabase()]
    await disk.makeDir()
    const fields = { path: '/e', data: null, acl: OPEN_ACL, ephemeral: true, parentCVersion: 1 }
    const body = createRecord({ type: OpCode.create, ttlMs: 0, ...fields })
    database.apply({ ...createTxn(1, '/e'), body })
    const keeper = keeperOver(disk, database, { txnsReplayed: 1 })
    keeper.appended(ENTRY_BYTES)
    database.apply({ ...createTxn(2, '/e'), body: { type: OpCode.closeSession, paths } })
    while (keeper.isWriting) await settle()
    keeper.startIfNeeded()
    while (keeper.isWriting) await settle()
    const written = await listSnapshots(disk, DIR)
    assert.deepEqual(
      written.map(({ zxid }) => counterOf(zxid)),
      [expected],
    )
  }
})

test('a snapshot has a digest if the tree has become exact by its end', async () => {
  for (const isExactAtEnd of [false, true]) {
    const [disk, database] = [new MemoryDisk(), newDatabase()]
    await disk.makeDir()
    database.apply(createTxn(1, '/a'))
    let isExact = false
    const keeper = keeperOver(disk, database, { isExact: () => isExact })
    while (!keeper.isWriting) keeper.appended(ENTRY_BYTES)
    isExact = isExactAtEnd
    while (keeper.last === null) await settle()
    const source = snapshotSource(disk, noCompression, keeper.last)
    const { digest } = await readSnapshot(source, newDatabase())
    assert.equal(digest?.zxid, isExactAtEnd ? database.lastZxid : 0n)
  }
})

test('a snapshot on request begins again rather than copy a large deletion', async () => {
  for (const [spareBytes, expected] of [
    [3_000_000, 5],
    [600_000, 10],
  ] as const) {
    const [disk, database] = [new MemoryDisk(), newDatabase()]
    await disk.makeDir()
    for (let i = 1; i <= 5; i++) database.apply(createTxn(i, `/n${i}`, new Uint8Array(100_000)))
    const taking = keeperOver(disk, database, { spareBytes: () => spareBytes }).take()
    for (let i = 1; i <= 5; i++) {
      const body = { type: OpCode.delete, path: `/n${i}` } as const
      database.apply({ ...createTxn(5 + i, body.path), body })
    }
    assert.equal(counterOf((await taking).zxid), expected)
  }
})

test('one snapshot follows a large deletion when it has ended', async () => {
  const [disk, database] = [new MemoryDisk(), newDatabase()]
  await disk.makeDir()
  const keeper = keeperOver(disk, database)
  const begins = (): boolean => {
    keeper.checkSize()
    return keeper.isWriting
  }
  for (let i = 1; i <= 40; i++) database.apply(createTxn(i, `/n${i}`, new Uint8Array(1_000_000)))
  for (let i = 1; i <= 40; i++) {
    assert.equal(begins(), false)
    const body = { type: OpCode.delete, path: `/n${i}` } as const
    database.apply({ ...createTxn(40 + i, body.path), body })
  }
  assert.deepEqual([begins(), begins()], [false, true])
  while (keeper.isWriting) await settle()
  assert.equal(begins(), false)
})

test('a long replay requires a snapshot, which waits for an exact tree and outlasts a role', async () => {
  const loaded = await keeperOver(new MemoryDisk(), newDatabase()).take()
  for (const [txnsReplayed, isExact, expected] of [
    [9, true, false],
    [10, false, false],
    [10, true, true],
  ] as const) {
    const keeper = keeperOver(new MemoryDisk(), newDatabase(), {
      loaded,
      txnsReplayed,
      isExact: () => isExact,
    })
    for (const role of ['first', 'second']) {
      keeper.startIfNeeded()
      assert.equal(keeper.isWriting, expected, role)
      await keeper.abandon()
    }
    await keeper.stop()
    keeper.startIfNeeded()
    await assert.rejects(keeper.take(), /cancelled/)
  }
})

test('each snapshot waits ten minutes for its turn, and ends the turn when it is written', async t => {
  const database = newDatabase()
  t.mock.getter(database.tree, 'nodeCount', () => 1_000_000)
  let nowMs = 0
  const turn = { ask: () => false, end: t.mock.fn() }
  const keeper = keeperOver(new MemoryDisk(), database, {
    turn,
    clock: { ...frozenClock, monotonicMs: () => nowMs },
  })
  for (const count of [1, 2]) {
    keeper.require()
    for (const ms of [0, 600_000, 1]) {
      assert.equal(keeper.isWriting, false)
      nowMs += ms
      keeper.startIfNeeded()
    }
    while (keeper.isWriting) await settle()
    assert.equal(turn.end.mock.callCount(), count)
  }
})

test('the size of the log makes a snapshot due, which has no digest while the tree is not exact', async () => {
  const [disk, database] = [new MemoryDisk(), newDatabase()]
  database.apply(createTxn(1, '/a'))
  const keeper = keeperOver(disk, database, { snapSizeLimitBytes: 8192, isExact: () => false })
  keeper.appended(4096)
  assert.equal(keeper.isWriting, false)
  keeper.appended(1)
  while (keeper.isWriting) await settle()
  const { digest } = await readSnapshot(
    snapshotSource(disk, noCompression, keeper.last!),
    newDatabase(),
  )
  assert.equal(digest?.zxid, 0n)
})

test('a required snapshot that fails is not repeated with every write', async t => {
  const disk = new MemoryDisk()
  disk.capacityBytes = 0
  const onError = t.mock.fn()
  const keeper = keeperOver(disk, newDatabase(), { txnsReplayed: 10, onError })
  for (let i = 0; i < 3; i++) {
    keeper.appended(ENTRY_BYTES)
    while (keeper.isWriting) await settle()
  }
  assert.equal(onError.mock.callCount(), 1)
})
