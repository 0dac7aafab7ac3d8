/** Retention, full copies and checks of the store, and the status that they lead to. */

import { deepEqual, equal, match } from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { test } from 'node:test'
import type { Log } from '../../lib/base/ports.ts'
import { zxid } from '../../lib/wire/ids.ts'
import { ArchiveError } from '../errors.ts'
import { type FullCopy, newTimelineName, objectKeyOf, snapshotOfCopy } from '../object-names.ts'
import { newDatabase } from '../replay.ts'
import type { ObjectStore } from '../store.ts'
import { timeText } from '../target.ts'
import { creations, minute, z } from '../testing/ledger.ts'
import { Archiver, type ArchiverOptions } from './archiver.ts'
import { ArchiveMaintenance, type MaintenanceReport } from './maintenance.ts'
import { plaintextMemberAccess } from './member-access.ts'
import { writeCopy, writeHeader } from './objects.ts'
import { ArchivePruner } from './pruner.ts'
import { readCatalog } from './read-catalog.ts'
import { type RecorderReport, TimelineRecorder } from './recorder.ts'
import { RemoteClock } from './remote-clock.ts'
import { backUp, copyAt, HEADER, MemoryStore, TIMELINE } from './testing/backup.ts'
import { TimelineWriter } from './timeline-writer.ts'
import { UploadQueue } from './upload-queue.ts'

const SILENT: Log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }
const DAY_MS = 86_400_000
const NOW_MS = Date.now()
const [EARLIER, OWN] = [newTimelineName(0, 1), newTimelineName(0, 2)]
const daysAgo = (days: number) => NOW_MS - days * DAY_MS

function copyOf(days: number, timeline: string = OWN): FullCopy {
  return { kind: 'copy', timeline, zxid: zxid(1n), timeMs: daysAgo(days) }
}

/** An idle ensemble with full copies of these ages in days. */
async function archiveOf(ages: readonly number[]): Promise<MemoryStore> {
  const store = new MemoryStore()
  for (const days of ages) {
    store.nowMs = daysAgo(days)
    await writeCopy(store, copyOf(days), newDatabase())
  }
  return store
}

/** Returns the ages of the copies that stay. */
async function prune(store: ObjectStore, retentionDays: number, leaderMs: number = NOW_MS) {
  const leaderClock = new RemoteClock()
  leaderClock.see(leaderMs)
  const pruner = new ArchivePruner({ store, log: SILENT }, leaderClock)
  const catalog = await readCatalog(store)
  const own = catalog.timelines.at(-1)!
  await pruner.run(catalog, own, { history: own.history, retentionMs: retentionDays * DAY_MS })
  const objects = (await readCatalog(store)).timelines.flatMap(each => each.objects)
  const copies = objects.filter(each => each.kind === 'copy')
  return { ages: copies.map(({ timeMs }) => (NOW_MS - timeMs) / DAY_MS), warning: pruner.warning }
}

test('the copies within the retention stay, and so does the last one before it', async () => {
  const store = await archiveOf([6, 4, 2, 0])
  deepEqual(await prune(store, 5), { ages: [6, 4, 2, 0], warning: undefined })
  deepEqual(await prune(store, 3), { ages: [4, 2, 0], warning: undefined })
})

test('a copy expires only if the clocks of leader, store and archiver all say so', async () => {
  deepEqual((await prune(await archiveOf([6, 4, 2, 0]), 1, daysAgo(2))).ages, [4, 2, 0])
  deepEqual((await prune(await archiveOf([6, 4, 2]), 1)).ages, [4, 2])
  deepEqual((await prune(await archiveOf([6, 4, 2, -9]), 3, daysAgo(-9))).ages, [4, 2, -9])
})

test('a copy from the future delays expiry with a warning, until its files are touched', async () => {
  const store = new MemoryStore()
  for (const [i, days] of [8, -365, 6, 4, 0].entries()) {
    store.nowMs = daysAgo(days)
    const copy = { ...copyOf(days), zxid: z(2 * i + 1) }
    await writeCopy(store, copy, creations('/n').treeAt(2 * i + 1))
  }
  const { ages, warning = '' } = await prune(store, 3)
  deepEqual(ages, [8, -365, 6, 4, 0])
  match(warning, /expired objects stay: .* dated in the future/)
  for (const object of store.objects.values()) {
    if (object.writtenMs > daysAgo(-1)) Object.assign(object, { writtenMs: daysAgo(5) })
  }
  deepEqual(await prune(store, 3), { ages: [4, 0], warning: undefined })
})

test('an expired copy stays if the next one is damaged', async () => {
  const store = await archiveOf([8, 6, 4, 0])
  await store.write(objectKeyOf(snapshotOfCopy(copyOf(4))), [Buffer.from('damaged')])
  const { ages, warning = '' } = await prune(store, 3)
  deepEqual(ages, [6, 4, 0])
  match(warning, /expired objects stay: .* is damaged/)
})

test('a store that refuses to delete causes only a warning', async t => {
  const store = await archiveOf([6, 4, 0])
  t.mock.method(store, 'remove', () => Promise.reject(new Error('locked')))
  deepEqual(await prune(store, 3), { ages: [6, 4, 0], warning: 'expired objects stay: locked' })
})

test('after a restore, the earlier history stays for the longer of both retentions', async () => {
  for (const [promisedDays, ownDays, oldest] of [
    [9, 3, 8],
    [3, 9, 8],
    [3, 3, 6],
  ] as const) {
    const store = await archiveOf([6, 0])
    store.nowMs = daysAgo(8)
    await writeCopy(store, copyOf(8, EARLIER), newDatabase())
    const began = new Date(store.nowMs).toISOString()
    await writeHeader(
      store,
      { kind: 'header', timeline: EARLIER },
      { cause: 'first', began, generation: 0, retentionMs: promisedDays * DAY_MS },
    )
    await writeHeader(
      store,
      { kind: 'header', timeline: OWN },
      { cause: 'other-history', began, generation: 1, follows: { [EARLIER]: '0x1' } },
    )
    equal((await prune(store, ownDays)).ages[0], oldest, `${promisedDays} and ${ownDays} days`)
  }
})

const OURS = creations('/n')

function optionsFor(store: ObjectStore): ArchiverOptions {
  return {
    store,
    log: SILENT,
    ensemble: plaintextMemberAccess([]),
    onMembers: () => {},
    owner: HEADER.owner,
    intervalMs: 1000,
    checkMs: 60_000,
    bufferBytes: 1 << 20,
    retentionMs: DAY_MS,
    schedule: afterMs => afterMs + 3_600_000,
  }
}

/** The maintenance of the archive of `backUp` at minute 10, with a recorder that needs no leader. */
async function maintained(t: TestContext) {
  const store = await backUp(new MemoryStore(), OURS)
  t.mock.method(Date, 'now', () => store.nowMs)
  t.mock.method(performance, 'now', () => store.nowMs)
  const outbox = new UploadQueue(SILENT, t.signal)
  const writer = await TimelineWriter.resume(
    { store, outbox },
    (await readCatalog(store)).timelines[0]!,
    HEADER,
  )
  const recorder = new TimelineRecorder(optionsFor(store), outbox)
  const leader = { isThere: true, fails: false, trees: 0 }
  t.mock.getter(recorder, 'timeline', () => writer)
  t.mock.getter(recorder, 'canCopy', () => leader.isThere)
  t.mock.method(recorder, 'takeTree', async () => {
    leader.trees++
    if (leader.fails) throw new Error('no tree')
    return { database: OURS.treeAt(9), timeMs: store.nowMs }
  })
  const maintenance = new ArchiveMaintenance(optionsFor(store), recorder)
  /** Does at most one check or copy. */
  const step = async (afterMs = 0) => {
    store.nowMs += afterMs
    const ending = new AbortController()
    const running = maintenance.run(ending.signal)
    ending.abort()
    await running
    return maintenance.report()
  }
  await step()
  return { store, recorder, leader, maintenance, step }
}

test('a copy waits for its time and a leader, and a failed one for a pause or a request', async t => {
  const { leader, maintenance, step } = await maintained(t)
  equal((await step()).nextCopyMs, minute(65))
  leader.isThere = false
  await step(55 * 60_000)
  await step()
  equal(leader.trees, 0)
  Object.assign(leader, { isThere: true, fails: true })
  deepEqual((await step()).failure, { reason: 'CopyFailed', message: 'no tree' })
  await step(999)
  equal(leader.trees, 1)
  await step(1)
  leader.fails = false
  for (const name of ['a', 'b']) maintenance.request(name)
  const { failure, requests, nextCopyMs } = await step()
  deepEqual([failure, nextCopyMs, leader.trees], [undefined, minute(125) + 1000, 3])
  deepEqual([requests['a']?.zxid, requests['b']?.zxid], ['0x100000009', '0x100000009'])
})

test('damage leads to a new copy at once, but an outage of the store does not', async t => {
  const { store, leader, step } = await maintained(t)
  t.mock.method(store, 'list', () => Promise.reject(new ArchiveError('store', 'down')), {
    times: 1,
  })
  equal((await step(60_000)).failure?.reason, 'StoreFails')
  await step()
  await store.remove(objectKeyOf(snapshotOfCopy(copyAt(5))))
  equal((await step(1000)).failure?.reason, 'VerificationFailed')
  const { failure, findings } = await step()
  deepEqual([failure, findings?.newest.zxid, leader.trees], [undefined, z(9), 1])
})

test('a request is not confirmed with a copy that could not be verified', async t => {
  const { store, maintenance, step } = await maintained(t)
  t.mock.method(store, 'list', () => Promise.reject(new ArchiveError('store', 'down')))
  maintenance.request('a')
  deepEqual((await step()).requests, { a: null })
})

test('a check writes lost records again, and notices a loss, a fork and a take-over', async t => {
  const { store, recorder, step } = await maintained(t)
  const leave = t.mock.method(recorder, 'leave').mock
  for (const kind of ['header', 'owner'] as const) {
    const key = objectKeyOf({ kind, timeline: TIMELINE })
    await store.remove(key)
    await step(60_000)
    equal(store.objects.has(key), true, kind)
  }
  await store.remove(objectKeyOf(copyAt(1)))
  const other = { ...HEADER, ensemble: '0xb', firstZxid: '0x1' }
  await writeHeader(store, { kind: 'owner', timeline: OWN }, other)
  const { loss = '', fork } = await step(60_000)
  match(loss, /lost before they expired/)
  deepEqual([fork?.isContested, leave.callCount()], [true, 0])
  await writeHeader(store, { kind: 'owner', timeline: OWN }, { ...other, replaces: [TIMELINE] })
  await step(60_000)
  equal(leave.callCount(), 1)
})

test('a check deletes what has expired', async t => {
  const { store, recorder, step } = await maintained(t)
  recorder.leaderClock.see(store.nowMs)
  await step(2 * DAY_MS)
  deepEqual(
    [1, 5].map(n => store.objects.has(objectKeyOf(copyAt(n)))),
    [false, true],
  )
})

test('the status names the most urgent fault, and promises no copy that has expired', t => {
  type Facts = Partial<MaintenanceReport & RecorderReport>
  const ago = (ms: number) => ({ wallMs: NOW_MS - ms, monotonicMs: -ms })
  const findings = {
    soundMs: [3, 2, 0].map(daysAgo),
    newest: copyOf(0),
    verifiedMs: 1,
    olderDamage: undefined,
  }
  let facts: Facts = {}
  t.mock.method(performance, 'now', () => 0)
  t.mock.method(Date, 'now', () => NOW_MS)
  t.mock.method(ArchiveMaintenance.prototype, 'report', () => ({
    findings,
    requests: {},
    retentionMs: DAY_MS,
    ...facts,
  }))
  t.mock.method(TimelineRecorder.prototype, 'report', () => ({
    heard: ago(0),
    caughtUp: ago(0),
    ...facts,
  }))
  const statusWith = (given: Facts) => {
    facts = given
    return new Archiver(optionsFor(new MemoryStore())).status()
  }
  const failure = { reason: 'StoreFails', message: '' } as const
  const cases: [Facts, string][] = [
    [{ linkFailure: 'lost', heard: ago(10_000) }, 'Archiving'],
    [{ linkFailure: 'lost', heard: ago(10_001) }, 'NoLeader'],
    [{ refusal: 'no', failure }, 'NotOwner'],
    [{ failure, findings: undefined }, 'StoreFails'],
    [{ fork: { isContested: true, message: '' } }, 'Forked'],
    [{ findings: { ...findings, olderDamage: 'bad' } }, 'VerificationFailed'],
    [{ findings: { ...findings, soundMs: [1] }, loss: 'gone' }, 'VerificationFailed'],
    [{ findings: undefined }, 'Starting'],
    [{ caughtUp: undefined }, 'Starting'],
    [{ caughtUp: ago(12_000) }, 'Archiving'],
    [{ caughtUp: ago(12_001) }, 'Behind'],
  ]
  deepEqual(
    cases.map(([given]) => statusWith(given).reason),
    cases.map(([, reason]) => reason),
  )
  equal(
    statusWith({ loss: 'a', warning: 'b', fork: { isContested: false, message: 'c' } }).message,
    'transactions go to memory; a; b; c',
  )
  equal(statusWith({}).restorableFrom, timeText(daysAgo(2)))
  equal(statusWith({ failure }).restorableFrom, timeText(daysAgo(1)))
  const stored = { header: HEADER, zxid: z(1), untilMs: NOW_MS - 1000 }
  t.mock.getter(TimelineRecorder.prototype, 'timeline', () => ({ stored }))
  equal(statusWith({}).restorableUntil, timeText(NOW_MS))
  const fromTomorrow = { ...findings, newest: copyOf(-1) }
  equal(statusWith({ findings: fromTomorrow }).restorableUntil, timeText(stored.untilMs))
})

test('a pruner remembers damage and refusals until it is told to try again', async t => {
  t.mock.method(performance, 'now', () => 0)
  for (const kind of ['damaged', 'store'] as const) {
    const store = await archiveOf([6, 4, 0])
    const clock = new RemoteClock()
    clock.see(NOW_MS)
    const pruner = new ArchivePruner({ store, log: SILENT }, clock)
    const catalog = await readCatalog(store)
    const own = catalog.timelines[0]!
    const keepsOldest = async () => {
      await pruner.run(catalog, own, { history: own.history, retentionMs: DAY_MS })
      return store.objects.has(objectKeyOf(copyOf(6)))
    }
    t.mock.method(
      store,
      'read',
      () => {
        throw new ArchiveError(kind, 'once')
      },
      { times: 1 },
    )
    deepEqual([await keepsOldest(), await keepsOldest()], [true, true])
    pruner.retry()
    deepEqual([await keepsOldest(), pruner.warning], [false, undefined])
  }
})

test('the clock of an idle machine keeps running', t => {
  let nowMs = 5
  t.mock.method(performance, 'now', () => nowMs)
  const clock = new RemoteClock()
  for (const [shownMs, expectedMs] of [
    [100, 110],
    [100, 120],
    [50, 60],
  ] as const) {
    clock.see(shownMs)
    nowMs += 10
    equal(clock.nowMs, expectedMs)
  }
})
