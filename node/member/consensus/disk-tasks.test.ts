import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fileError } from '../../../lib/base/file-errors.ts'
import type { Alarm, Timers } from '../../../lib/base/ports.ts'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { counterOf, hex, makeZxid, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { writeTxn } from '../../../lib/wire/records/txn.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { dataDirs } from '../../storage/file-names.ts'
import { LogWriter } from '../../storage/log/log-writer.ts'
import type { LogRecord } from '../../storage/log/txn-log.ts'
import { MemoryDisk } from '../../storage/memory-disk.ts'
import { DiskRecords } from '../../storage/metadata/disk-records.ts'
import { RECORD_FILES } from '../../storage/metadata/side-files.ts'
import type { RecoveredDatabase } from '../../storage/recovery/recovery.ts'
import { recoverDatabase } from '../../storage/recovery/recovery.ts'
import { SnapshotKeeper } from '../../storage/snapshots/snapshot-keeper.ts'
import type { StorageError } from '../../storage/storage-error.ts'
import {
  createTxn,
  frozenClock,
  newDatabase,
  promptTimers,
  RecordingLog,
  recoveryOptions,
  settle,
} from '../../storage/testing/fixtures.ts'
import type { Database } from '../../tree/database.ts'
import type { DurableState, TxnEntry } from '../../zab/inputs.ts'
import { termsOf } from '../../zab/testing/disks.ts'
import { TXN } from '../../zab/testing/driver.ts'
import { durableStateOf, openMemberDisk } from '../recovery/member-disk.ts'
import { RecentEntries } from '../recovery/recent-entries.ts'
import { ReplayedTerms } from '../recovery/replayed-terms.ts'
import { ConfigStore } from './config-store.ts'
import { type Ack, type DiskTaskEvents, DiskTasks } from './disk-tasks.ts'

function entries(from: number, to: number): TxnEntry[] {
  return Array.from({ length: to - from + 1 }, (_, i) => {
    const writer = new Writer()
    writeTxn(writer, createTxn(from + i, `/n${from + i}`))
    return { zxid: makeZxid(1, from + i), bytes: writer.copy() }
  })
}

/**
 * Tasks over an empty disk. Events that `changes` does not replace must not happen, or do nothing.
 */
async function tasksOver(
  disk: MemoryDisk,
  changes: Partial<DiskTaskEvents>,
  options: {
    database?: Database
    timers?: Timers
    writeNextConfig?: () => Promise<void>
    bufferBytes?: number
    hasOthers?: boolean
    reclaimSpace?: () => Promise<boolean>
  } = {},
): Promise<DiskTasks> {
  const recovery = { ...recoveryOptions(disk), ...options }
  const database = options.database ?? (await recoverDatabase(recovery)).database
  const snapshots = new SnapshotKeeper({
    database: () => database,
    disk,
    dirs: recovery.dirs,
    method: 'plain',
    compression: recovery.compression,
    timers: recovery.timers,
    clock: frozenClock,
    random: new TestRandom(1),
    log: recovery.log,
    snapCount: 1_000_000,
    snapSizeLimitBytes: 0,
    snapshotLogSizeFactor: 0,
    serializeLastProcessedZxid: true,
    isExact: () => true,
    loaded: null,
    txnsReplayed: 0,
    onTaken: () => undefined,
    onError: () => undefined,
    onRoll: () => undefined,
    untilLogged: () => Promise.resolve(),
  })
  const events: DiskTaskEvents = {
    durable: () => undefined,
    persisted: () => undefined,
    persisting: () => undefined,
    notTruncated: () => assert.fail('nothing is truncated'),
    logRead: () => undefined,
    queuedBytes: () => undefined,
    settled: () => undefined,
    useDatabase: () => undefined,
    failed: error => assert.fail(error),
    halted: () => undefined,
    isExact: true,
    ...changes,
  }
  const openLog = (lastZxid: Zxid, onDurable: (upTo: Zxid) => void): LogWriter =>
    new LogWriter({
      disk,
      dir: recovery.dirs.logs,
      lastZxid,
      preAllocSizeBytes: 0,
      txnLogSizeLimitBytes: 0,
      forceSync: true,
      clock: frozenClock,
      ...(options.timers === undefined ? {} : { timers: options.timers }),
      onDurable,
      onFailure: error => events.failed(error),
    })
  return new DiskTasks(
    {
      recovery,
      snapshots,
      needed: { check: async () => true, change: async work => void (await work()) },
      openLog,
      configs: new ConfigStore(
        {
          writeNext: options.writeNextConfig ?? (() => Promise.resolve()),
          activate: () => Promise.resolve(),
        },
        { committed: THREE, lastSeen: THREE },
      ),
      ...(options.reclaimSpace === undefined ? {} : { reclaimSpace: options.reclaimSpace }),
      events,
      bufferBytes: options.bufferBytes ?? 64 << 20,
      storage: { commitLogCount: 500, snapshotSizeFactor: 0.33 },
    },
    {
      database,
      lastLogged: zxid(0n),
      epochs: { accepted: 1, current: 0, isPromiseLost: false },
      records: await DiskRecords.load(disk, recovery.dirs.snapshots, recovery.log),
    },
  )
}

for (const isRun of [false, true]) {
  const acks = isRun ? 'one ack for all' : 'an ack for each'
  test(`a long history is durable before ${acks} after it`, () => behindHistory(isRun))
}

async function behindHistory(isRun: boolean): Promise<void> {
  const disk = new MemoryDisk()
  let turns = 0
  const soon = (callback: () => void): void => {
    turns++
    setImmediate(callback)
  }
  const seen: string[] = []
  let durable: Zxid = zxid(0n)
  const finished = Promise.withResolvers<void>()
  const events: Partial<DiskTaskEvents> = {
    durable: (upTo, acks) => {
      assert.ok(upTo > durable, 'in order')
      durable = upTo
      for (const ack of acks) seen.push(`ack ${ack.zxid & 0xffffn} of ${durable & 0xffffn}`)
      if (upTo === makeZxid(1, 4503)) finished.resolve()
    },
    persisted: token => seen.push(`persisted ${token} at ${durable & 0xffffn}`),
    failed: error => finished.reject(error),
  }
  const tasks = await tasksOver(disk, events, { timers: { ...promptTimers, soon } })
  const history = { step: 'append', entries: entries(1, 4500) } as const
  tasks.persist(7, [history, { step: 'currentEpoch', epoch: 1 }], [])
  tasks.append({ do: 'append', entries: entries(4501, 4503), ackTo: 3, isRun })
  await finished.promise
  await tasks.stop()
  assert.ok(turns >= 2, 'the event loop ran other work in between')
  assert.deepEqual(seen, [
    'persisted 7 at 4500',
    ...(isRun ? [] : ['ack 4501 of 4503', 'ack 4502 of 4503']),
    'ack 4503 of 4503',
  ])
  assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, makeZxid(1, 4503))
}

test('a history and the entries behind it go to the log in bounded batches', async () => {
  const batches: number[] = []
  let last = makeZxid(1, 0)
  const durable = (upTo: Zxid): void => {
    batches.push(Number(upTo - last))
    last = upTo
  }
  const timers = { ...promptTimers, soon: (callback: () => void) => void setImmediate(callback) }
  const tasks = await tasksOver(new MemoryDisk(), { durable }, { timers, bufferBytes: 2000 })
  tasks.persist(7, [{ step: 'append', entries: entries(1, 200) }], [])
  for (const entry of entries(201, 400))
    tasks.append({ do: 'append', entries: [entry], ackTo: 3, isRun: false })
  assert.ok(tasks.waitingBytes > 200 * 32)
  await tasks.stop()
  assert.deepEqual([last, tasks.waitingBytes], [makeZxid(1, 400), 0])
  assert.ok(Math.max(...batches) < 30, batches.join())
})

test('after a refused truncation, nothing is written until the role ends', async () => {
  const disk = new MemoryDisk()
  const seen: string[] = []
  const finished = Promise.withResolvers<DurableState>()
  const tasks = await tasksOver(disk, {
    notTruncated: token => seen.push(`refused ${token}`),
    persisted: token => seen.push(`persisted ${token}`),
    durable: upTo => seen.push(`durable ${hex(upTo)}`),
    settled: (_, state) => finished.resolve(state),
  })
  tasks.append({ do: 'append', entries: entries(1, 3), ackTo: undefined, isRun: false })
  const cut = { step: 'truncate', log: makeZxid(1, 7), tree: makeZxid(1, 3) } as const
  tasks.persist(1, [cut], [])
  // The first transactions of a new epoch, sent after TRUNC and NEWLEADER.
  const live = entries(1, 2).map(({ bytes }, i) => ({ zxid: makeZxid(3, i + 1), bytes }))
  tasks.persist(2, [{ step: 'append', entries: live.slice(0, 1) }], [])
  tasks.append({ do: 'append', entries: live.slice(1), ackTo: 3, isRun: false })
  await settle()
  tasks.append({ do: 'append', entries: live.slice(1), ackTo: 3, isRun: false })
  tasks.settle(1, false)
  const { lastLogged, recent } = await finished.promise
  assert.deepEqual(seen, ['durable 0x100000003', 'refused 1'])
  assert.equal(lastLogged, makeZxid(1, 3))
  assert.deepEqual(
    recent?.entries.map(({ zxid }) => zxid),
    entries(1, 3).map(({ zxid }) => zxid),
  )
  tasks.append({ do: 'append', entries: entries(4, 4), ackTo: undefined, isRun: false })
  await tasks.stop()
  assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, makeZxid(1, 4))
})

test('a snapshot waits for transactions that are queued behind another disk task', async () => {
  const held = Promise.withResolvers<void>()
  const seen: string[] = []
  const tasks = await tasksOver(
    new MemoryDisk(),
    { durable: upTo => seen.push(`durable ${hex(upTo)}`) },
    { writeNextConfig: () => held.promise },
  )
  tasks.persist(1, [PROPOSAL], [])
  tasks.append({ do: 'append', entries: entries(1, 3), ackTo: undefined, isRun: false })
  const logged = tasks.logged(makeZxid(1, 3)).then(() => seen.push('logged'))
  await settle()
  assert.deepEqual(seen, [])
  held.resolve()
  await logged
  assert.deepEqual(seen, ['durable 0x100000003', 'logged'])
  const never = assert.rejects(tasks.logged(makeZxid(1, 9)), /cancelled/)
  await tasks.stop()
  await never
})

test('entries that are committed already are written without haste', async () => {
  const disk = new MemoryDisk()
  const { database } = await recoverDatabase(recoveryOptions(disk))
  let rings = 0
  const after = (): Alarm => {
    rings++
    return { cancel: () => undefined }
  }
  const acked: Zxid[] = []
  const durable = (_: Zxid, acks: readonly Ack[]): void =>
    void acked.push(...acks.map(at => at.zxid))
  const timers = { ...promptTimers, after }
  const tasks = await tasksOver(disk, { durable }, { database, timers })
  const append = async (counter: number, isCommitted: boolean): Promise<void> => {
    tasks.append({ do: 'append', entries: entries(counter, counter), ackTo: 3, isRun: false })
    if (isCommitted) database.lastZxid = makeZxid(1, counter)
    tasks.flush()
    await settle()
  }
  await append(1, true)
  assert.deepEqual([rings, acked], [1, []])
  await append(2, false)
  assert.deepEqual([rings, acked], [1, [makeZxid(1, 1), makeZxid(1, 2)]])
  await tasks.stop()
})

const THREE = parseMembership(
  'server.1=a:1:2\nserver.2=b:1:2\nserver.3=c:1:2\nversion=100000005',
  true,
)
const PROPOSAL = { step: 'config', committed: THREE, lastSeen: { ...THREE, version: 5n } } as const

test('a reconfig whose configuration cannot be stored is not logged, and the member stops', async () => {
  const failed = Promise.withResolvers<StorageError>()
  const tasks = await tasksOver(
    new MemoryDisk(),
    {
      persisted: () => assert.fail('nothing is acknowledged'),
      durable: () => assert.fail('nothing is logged'),
      failed: failed.resolve,
    },
    { writeNextConfig: () => Promise.reject(fileError('ENOSPC', 'write')) },
  )
  tasks.persist(1, [PROPOSAL], [])
  tasks.append({ do: 'append', entries: entries(1, 1), ackTo: undefined, isRun: false })
  assert.match((await failed.promise).message, /ENOSPC/)
})

test('a configuration that finds no disk space waits for it, as the log does', async () => {
  const persisted = Promise.withResolvers<number>()
  let isFull = true
  const tasks = await tasksOver(
    new MemoryDisk(),
    { persisted: persisted.resolve },
    {
      writeNextConfig: async () => {
        if (isFull) throw fileError('ENOSPC', 'write')
      },
      reclaimSpace: async () => {
        isFull = false
        return true
      },
    },
  )
  tasks.persist(1, [PROPOSAL], [])
  assert.equal(await persisted.promise, 1)
  await tasks.stop()
})

test('an epoch that cannot be written is a storage failure, and nothing is written after it', async () => {
  const disk = new MemoryDisk()
  disk.broken.add('/data/version-2/acceptedEpoch.tmp')
  const failed = Promise.withResolvers<StorageError>()
  const tasks = await tasksOver(disk, {
    persisted: () => assert.fail('nothing is acknowledged'),
    failed: failed.resolve,
  })
  tasks.persist(1, [{ step: 'acceptedEpoch', epoch: 2 }], [])
  tasks.persist(2, [], [])
  const error = await failed.promise
  assert.equal(error.kind, 'io')
  assert.match(error.message, /\/data\/version-2/)
})

test('the recent entries that recovery keeps have a limit in bytes', () => {
  const recent = new RecentEntries({ count: 500, bytes: 64 << 20 })
  const bytes = new Uint8Array(10 << 20)
  for (let i = 1; i <= 20; i++) recent.add(makeZxid(1, i), bytes)
  const { base, entries: kept } = recent.of({ lastZxid: makeZxid(1, 20), snapshot: null })
  assert.deepEqual([base, kept.length], [makeZxid(1, 14), 6])
})

test('the recent entries that recovery keeps begin after the snapshot, even in another epoch', () => {
  const recent = new RecentEntries({ count: 500, bytes: 64 << 20 })
  recent.add(makeZxid(2, 1), new Uint8Array(1))
  const zxid = makeZxid(1, 7)
  const snapshot = { name: 'snapshot.100000007', path: '', zxid, method: 'plain' } as const
  assert.equal(recent.of({ lastZxid: makeZxid(2, 1), snapshot }).base, zxid)
})

for (const isHistory of [false, true]) {
  const what = isHistory ? 'the received history' : 'every earlier append'
  test(`an epoch is written, and reported as persisted, once ${what} is on disk`, async () => {
    const disk = new MemoryDisk()
    const persisted = Promise.withResolvers<number>()
    const tasks = await tasksOver(disk, { persisted: token => persisted.resolve(token) })
    let isPersisted = false
    void persisted.promise.then(() => {
      isPersisted = true
    })
    disk.hold()
    const epoch = { step: 'currentEpoch', epoch: 1 } as const
    if (isHistory) {
      tasks.persist(7, [{ step: 'append', entries: entries(1, 3) }, epoch], [])
    } else {
      tasks.append({ do: 'append', entries: entries(1, 3), ackTo: undefined, isRun: false })
      tasks.persist(7, [epoch], [])
    }
    for (let i = 0; i < 5; i++) await settle()
    assert.deepEqual([disk.heldWrites, isPersisted], [1, false])
    assert.equal(await disk.size('/data/version-2/currentEpoch'), undefined)
    disk.completeNext()
    assert.equal(await persisted.promise, 7)
    assert.equal(await disk.size('/data/version-2/currentEpoch'), 1)
  })
}

test('a received snapshot replaces a longer log', async () => {
  const disk = new MemoryDisk()
  const persisted = Promise.withResolvers<number>()
  const tasks = await tasksOver(disk, { persisted: token => persisted.resolve(token) })
  tasks.append({ do: 'append', entries: entries(1, 5), ackTo: undefined, isRun: false })
  const staged = newDatabase()
  for (let i = 1; i <= 3; i++) staged.apply(createTxn(i, `/leaders${i}`))
  tasks.staged = staged
  tasks.persist(7, [{ step: 'install', zxid: makeZxid(1, 3) }], [])
  await persisted.promise
  assert.deepEqual(await disk.list('/data/version-2'), ['snapshot.100000003'])
  const { database, lastZxid } = await recoverDatabase(recoveryOptions(disk))
  assert.equal(lastZxid, makeZxid(1, 3))
  assert.ok(database.tree.find('/leaders3') >= 0 && database.tree.find('/n3') < 0)
})

test('the last commit is recorded once it is durable, and reported when the role ends', async () => {
  const disk = new MemoryDisk()
  const settled = Promise.withResolvers<DurableState>()
  const tasks = await tasksOver(disk, { settled: (_, state) => settled.resolve(state) })
  tasks.persist(1, [{ step: 'ensembleId', id: 0xabcn }], [])
  await settle()
  disk.hold()
  tasks.append({ do: 'append', entries: entries(1, 3), ackTo: 3, isRun: false })
  tasks.remember(makeZxid(1, 2))
  tasks.flush()
  await settle()
  assert.equal(await disk.size(`/data/version-2/${RECORD_FILES.committed}`), undefined)
  disk.completeNext()
  await settle()
  // Nothing waits for the note, and it does not delay the next write.
  tasks.append({ do: 'append', entries: entries(4, 4), ackTo: 3, isRun: false })
  tasks.remember(makeZxid(1, 9))
  tasks.flush()
  await settle()
  assert.equal(disk.heldWrites, 1)
  disk.completeNext()
  tasks.settle(1, false)
  const { ensembleId, committed, isIncomplete } = await settled.promise
  assert.deepEqual([ensembleId, committed, isIncomplete], [0xabcn, makeZxid(1, 2), false])
  await tasks.stop()
  const records = await DiskRecords.load(disk, '/data/version-2', new RecordingLog())
  assert.deepEqual([records.ensembleId, records.committed], [0xabcn, makeZxid(1, 2)])
})

test('the recorded commit is never after the end of a truncated log', async () => {
  const disk = new MemoryDisk()
  const done: PromiseWithResolvers<void>[] = [1, 2, 3].map(() => Promise.withResolvers())
  const tasks = await tasksOver(disk, { persisted: token => done[token]?.resolve() })
  const noted = async (): Promise<bigint | undefined> =>
    (await DiskRecords.load(disk, '/data/version-2', new RecordingLog())).committed
  tasks.append({ do: 'append', entries: entries(1, 5), ackTo: undefined, isRun: false })
  tasks.remember(makeZxid(1, 5))
  const cut = makeZxid(1, 3)
  tasks.persist(0, [{ step: 'truncate', log: cut, tree: cut }], [])
  await done[0]?.promise
  assert.equal(await noted(), cut)
  tasks.persist(1, [{ step: 'reset' }], [])
  await done[1]?.promise
  assert.equal(await noted(), 0n)
})

test('transactions are set aside before a truncation, and later ones go to another file', async () => {
  const disk = new MemoryDisk()
  const persisted = Promise.withResolvers<number>()
  const tasks = await tasksOver(disk, { persisted: token => persisted.resolve(token) })
  tasks.append({ do: 'append', entries: entries(1, 5), ackTo: undefined, isRun: false })
  const cut = makeZxid(1, 3)
  tasks.persist(
    7,
    [
      { step: 'setAside', reason: 'the leader has another history' },
      { step: 'truncate', log: cut, tree: cut },
      { step: 'append', entries: entries(4, 4) },
    ],
    [],
  )
  await persisted.promise
  const [name] = await disk.listDirs('/data/set-aside')
  const dirs = dataDirs(`/data/set-aside/${name}`)
  assert.equal((await recoverDatabase(recoveryOptions(disk, { dirs }))).lastZxid, makeZxid(1, 5))
  assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, makeZxid(1, 4))
})

test('a member without disk space to set data aside stops before the truncation', async () => {
  const disk = new MemoryDisk()
  const failed = Promise.withResolvers<StorageError>()
  const tasks = await tasksOver(disk, { failed: failed.resolve })
  tasks.append({ do: 'append', entries: entries(1, 5), ackTo: undefined, isRun: false })
  tasks.flush()
  await settle()
  disk.capacityBytes = 0
  tasks.persist(7, [{ step: 'setAside', reason: 'a test' }, { step: 'reset' }], [])
  assert.match((await failed.promise).message, /ENOSPC.*set-aside/)
  disk.capacityBytes = Number.MAX_SAFE_INTEGER
  assert.equal((await recoverDatabase(recoveryOptions(disk))).lastZxid, makeZxid(1, 5))
})

for (const step of ['append', 'currentEpoch'] as const) {
  test(`a disk with lost transactions is complete again after ${step}`, async () => {
    const disk = new MemoryDisk()
    const isIncomplete = async (): Promise<boolean> =>
      (await DiskRecords.load(disk, '/data/version-2', new RecordingLog())).isIncomplete
    const lost = await DiskRecords.load(disk, '/data/version-2', new RecordingLog())
    await lost.lose('a hole')
    const done = [0, 1].map(() => Promise.withResolvers<void>())
    const tasks = await tasksOver(disk, { persisted: token => done[token]?.resolve() })
    tasks.persist(0, [{ step: 'acceptedEpoch', epoch: 2 }], [])
    await done[0]?.promise
    assert.equal(await isIncomplete(), true)
    const level = step === 'append' ? { step, entries: entries(1, 2) } : { step, epoch: 1 }
    tasks.persist(1, [level], [])
    await done[1]?.promise
    assert.equal(await isIncomplete(), false)
  })
}

test('a restored history replaces the log, and raises the epochs only if it is ahead of them', async () => {
  for (const [epoch, acceptedEpoch] of [
    [2, 3],
    [5, 5],
  ] as const) {
    const settled = Promise.withResolvers<DurableState>()
    const tasks = await tasksOver(new MemoryDisk(), {
      settled: (_, state) => settled.resolve(state),
    })
    tasks.persist(
      1,
      [
        { step: 'acceptedEpoch', epoch: 3 },
        { step: 'append', entries: entries(1, 3) },
      ],
      [],
    )
    const lastZxid = makeZxid(epoch, 7)
    await tasks.replace(Object.assign(newDatabase(), { lastZxid }))
    tasks.settle(1, true)
    assert.partialDeepStrictEqual(await settled.promise, {
      acceptedEpoch,
      currentEpoch: epoch,
      lastLogged: lastZxid,
      delivered: lastZxid,
    })
  }
})

for (const cause of ['given up for a snapshot that never came', 'ahead of the log'] as const) {
  test(`a tree that is ${cause} is read again when the role ends`, async () => {
    const disk = new MemoryDisk()
    const { database } = await recoverDatabase(recoveryOptions(disk))
    const used: Database[] = []
    const settled = Promise.withResolvers<number>()
    const tasks = await tasksOver(
      disk,
      { settled: settled.resolve, useDatabase: each => void used.push(each) },
      { database, bufferBytes: 1 },
    )
    tasks.append({ do: 'append', entries: entries(1, 1), ackTo: undefined, isRun: false })
    database.apply(createTxn(1, '/n1'))
    const incoming = newDatabase()
    tasks.staged = incoming
    if (cause === 'ahead of the log') database.apply(createTxn(2, '/n2'))
    else tasks.releaseTreeFor(incoming)
    tasks.settle(1, false)
    await settled.promise
    assert.deepEqual([used[0]!.isStandIn, used.at(-1)!.isStandIn], [true, false])
    assert.deepEqual(
      ['/n1', '/n2'].map(path => used.at(-1)!.tree.find(path) >= 0),
      [true, false],
    )
    assert.deepEqual(
      [database.tree.isDiscarded, incoming.tree.isDiscarded, tasks.staged],
      [true, true, undefined],
    )
  })
}

test('a snapshot must wait until the former tree has been released', async () => {
  const disk = new MemoryDisk()
  const { database } = await recoverDatabase(recoveryOptions(disk))
  const tasks = await tasksOver(disk, {}, { database, bufferBytes: 1 })
  disk.hold()
  tasks.append({ do: 'append', entries: entries(1, 1), ackTo: undefined, isRun: false })
  tasks.persist(1, [], [])
  assert.equal(tasks.isReleasingTree, false)
  tasks.releaseTreeFor(newDatabase())
  await settle()
  assert.deepEqual([tasks.isReleasingTree, database.tree.isDiscarded], [true, false])
  disk.completeNext()
  await tasks.stop()
  assert.deepEqual([tasks.isReleasingTree, database.tree.isDiscarded], [false, true])
})

test('a restart finds the epochs, the identity and the recovery, which accepts a loss', async () => {
  const disk = new MemoryDisk()
  await (await DiskRecords.load(disk, '/data/version-2', new RecordingLog())).lose('a hole')
  const tasks = await tasksOver(disk, {})
  const recovery = { epoch: 4, timeMs: 9, replaced: [2n], voters: [1], observers: [2] }
  tasks.append({ do: 'append', entries: entries(1, 2), ackTo: undefined, isRun: false })
  tasks.remember(makeZxid(1, 1))
  tasks.persist(
    1,
    [
      { step: 'acceptedEpoch', epoch: 5 },
      { step: 'lineage', lineage: { terms: [], recovery } },
      { step: 'currentEpoch', epoch: 4 },
      { step: 'ensembleId', id: 7n },
    ],
    [],
  )
  await tasks.stop()
  const state = durableStateOf(
    await openMemberDisk(recoveryOptions(disk), { count: 1, bytes: 1000 }),
  )
  const last = makeZxid(1, 2)
  assert.partialDeepStrictEqual(state, {
    acceptedEpoch: 5,
    currentEpoch: 4,
    ensembleId: 7n,
    isIncomplete: false,
    lastLogged: last,
    lineage: { recovery, terms: [{ last }] },
    recent: { base: makeZxid(1, 1), entries: [{ zxid: last }] },
  })
})

test('a disk that has lost transactions says so at each start, until the file initialize accepts it', async () => {
  const disk = new MemoryDisk()
  await recoverDatabase(recoveryOptions(disk))
  await (await DiskRecords.load(disk, '/data/version-2', new RecordingLog())).lose('a hole')
  const isIncomplete = async () =>
    durableStateOf(await openMemberDisk(recoveryOptions(disk), { count: 1, bytes: 1000 }))
      .isIncomplete
  assert.equal(await isIncomplete(), true)
  disk.poke('/data/initialize', new Uint8Array(0))
  assert.deepEqual([await isIncomplete(), await isIncomplete()], [false, false])
})

test('an ack leaves only for durable entries, and a run never covers another link', async () => {
  const disk = new MemoryDisk()
  const batches: number[][] = []
  const tasks = await tasksOver(disk, {
    durable: (_, acks) => void batches.push(acks.map(ack => counterOf(ack.zxid))),
  })
  tasks.persist(1, [], [])
  await settle()
  disk.hold()
  for (const [n, ackTo] of [
    [1, 7],
    [2, 7],
    [3, 8],
    [4, 8],
  ] as const) {
    tasks.append({ do: 'append', entries: entries(n, n), ackTo, isRun: true })
    if (n === 3) tasks.flush()
    await settle()
  }
  let isLogged = false
  void tasks.logged(makeZxid(1, 4)).then(() => (isLogged = true))
  disk.completeNext()
  await settle()
  assert.deepEqual([batches, isLogged], [[[2, 3]], false])
})

test('entries count as waiting only until they reach the log', async () => {
  const tasks = await tasksOver(new MemoryDisk(), {})
  tasks.persist(1, [], [])
  tasks.append({ do: 'append', entries: entries(1, 2), ackTo: undefined, isRun: false })
  assert.equal(tasks.waitingBytes, 2 * entries(1, 1)[0]!.bytes.length)
  await tasks.stop()
  assert.equal(tasks.waitingBytes, 0)
})

test('a truncation takes the tree back further than the log, if it is told to', async () => {
  const disk = new MemoryDisk()
  let { database } = await recoverDatabase(recoveryOptions(disk))
  const tasks = await tasksOver(disk, { useDatabase: each => (database = each) }, { database })
  for (const n of [1, 2]) database.apply(createTxn(n, `/n${n}`))
  const [tree, log] = [makeZxid(1, 1), makeZxid(1, 2)]
  tasks.persist(
    1,
    [
      { step: 'append', entries: entries(1, 3) },
      { step: 'truncate', log, tree },
    ],
    [],
  )
  await tasks.stop()
  assert.deepEqual(
    [database.lastZxid, (await recoverDatabase(recoveryOptions(disk))).lastZxid],
    [tree, log],
  )
})

test('each replayed term ends where the next begins, and older ones come from the file', () => {
  const replayed = new ReplayedTerms()
  const lastZxid = makeZxid(4, 1)
  for (const at of [makeZxid(3, 1), makeZxid(3, 2), lastZxid])
    replayed.add({ zxid: at, bytes: TXN, start: 0, end: TXN.length } as LogRecord)
  const recovered = { lastZxid, snapshot: { zxid: makeZxid(2, 7) } } as RecoveredDatabase
  const { terms } = replayed.lineage(recovered, {
    terms: termsOf('1a:5 2b:3'),
    recovery: undefined,
  })
  assert.deepEqual(
    terms.map(({ last }) => last),
    [makeZxid(1, 5), makeZxid(2, 7), makeZxid(3, 2), lastZxid],
  )
})

test('a shorter snapshot lowers the recorded commit, so that the next start sees no loss', async () => {
  for (const isRestored of [true, false]) {
    const tasks = await tasksOver(new MemoryDisk(), {})
    tasks.append({ do: 'append', entries: entries(1, 5), ackTo: undefined, isRun: false })
    tasks.remember(makeZxid(1, 5))
    const lastZxid = makeZxid(1, 3)
    tasks.staged = Object.assign(newDatabase(), { lastZxid })
    if (isRestored) await tasks.replace(tasks.staged)
    else tasks.persist(1, [{ step: 'install', zxid: lastZxid }], [])
    await tasks.stop()
    assert.equal(tasks.committed, lastZxid)
  }
})

test('consensus learns of a hole that is found when the files are loaded again', async () => {
  const disk = new MemoryDisk()
  const states: DurableState[] = []
  const tasks = await tasksOver(
    disk,
    { settled: (_, state) => void states.push(state) },
    { hasOthers: true },
  )
  tasks.append({ do: 'append', entries: entries(1, 3), ackTo: undefined, isRun: false })
  tasks.remember(makeZxid(1, 3))
  await tasks.stop()
  disk.poke('/data/version-2/log.100000001', Uint8Array.of(0xff), 40)
  tasks.settle(1, true)
  await tasks.stop()
  assert.partialDeepStrictEqual(states, [{ isIncomplete: true, holeUpTo: makeZxid(1, 3) }])
})

test("data that is saved before a recovery's history has arrived is incomplete", async () => {
  for (const isRefilled of [true, false]) {
    const disk = new MemoryDisk()
    const tasks = await tasksOver(disk, {})
    tasks.persist(1, [], [])
    tasks.persist(2, isRefilled ? [{ step: 'refill' }, PROPOSAL] : [PROPOSAL], [])
    await tasks.halt()
    await tasks.rewrite()
    const records = await DiskRecords.load(disk, '/data/version-2', new RecordingLog())
    assert.equal(records.isIncomplete, isRefilled)
  }
})
