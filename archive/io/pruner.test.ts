import { deepEqual, equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import type { Log } from '../../lib/base/ports.ts'
import { zxid } from '../../lib/wire/ids.ts'
import { type Copy, dataOf, keyOf, timelineName } from '../names.ts'
import { newDatabase } from '../replay.ts'
import type { Store } from '../store.ts'
import { writeCopy, writeHeader } from './objects.ts'
import { Pruner } from './pruner.ts'
import { readCatalog } from './read-catalog.ts'
import { RemoteClock } from './remote-clock.ts'
import { MemoryStore } from './testing/backup.ts'

const SILENT: Log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }
const DAY_MS = 86_400_000
const NOW_MS = Date.now()
const [EARLIER, OWN] = [timelineName(0, 1), timelineName(0, 2)]
const daysAgo = (days: number) => NOW_MS - days * DAY_MS

function copyOf(days: number, timeline: string = OWN): Copy {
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
async function prune(store: Store, retentionDays: number, leaderMs: number = NOW_MS) {
  const leaderClock = new RemoteClock()
  leaderClock.see(leaderMs)
  const pruner = new Pruner({ store, log: SILENT }, leaderClock)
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

test('an expired copy stays if the next one is damaged', async () => {
  const store = await archiveOf([8, 6, 4, 0])
  await store.write(keyOf(dataOf(copyOf(4))), [Buffer.from('damaged')])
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
