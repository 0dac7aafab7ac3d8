/** The archiver with a real ensemble, and a store that fails or loses objects. */
import { deepEqual, doesNotMatch, equal, match, notEqual, ok, rejects } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { copyFileSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { gunzipSync, gzipSync } from 'node:zlib'
import type { ZkClient } from '../../client/io/index.ts'
import { zxid } from '../../lib/wire/ids.ts'
import type { ArchiverStatus } from '../../lib/wire/status/archiver-status.ts'
import type { RestorableWindow } from '../catalog.ts'
import { ArchiveError } from '../errors.ts'
import { type ArchiveObject, OWNERS_PREFIX, objectKeyOf, snapshotOfCopy } from '../object-names.ts'
import { NEWEST_TARGET, type RestoreTarget } from '../target.ts'
import type { ArchiverOptions } from './archiver.ts'
import { parseSchedule } from './maintenance.ts'
import { writeHeader } from './objects.ts'
import { readCatalog } from './read-catalog.ts'
import { type Running, Stage } from './testing/archiver-setup.ts'

/** Writes the value, and waits until it is in a segment of its own. */
async function write(client: ZkClient, running: Running, value: string): Promise<RestoreTarget> {
  const { mzxid } = await client.setData('/', value)
  await running.reaches(mzxid)
  return { kind: 'zxid', zxid: zxid(mzxid) }
}

async function valueAt({ history }: Stage, target: RestoreTarget): Promise<string> {
  const { tree } = (await history.stateAt(target)).database
  return Buffer.from(tree.data(tree.find('/')) ?? []).toString()
}

async function newestWindow({ store }: Stage): Promise<RestorableWindow> {
  return (await readCatalog(store)).timelines.at(-1)!.windows.at(-1)!
}

const fileOf = ({ folder }: Stage, named: ArchiveObject): string => join(folder, objectKeyOf(named))

test('a damaged, missing or foreign object is named, and no state comes from half a chain', async () => {
  await using stage = new Stage()
  const served = await stage.serve()
  const running = stage.archive(served)
  await running.reaches(0n)
  const one = await write(served.client, running, 'one')
  await write(served.client, running, 'two')
  await write(served.client, running, 'three')
  ok(await running.stop())
  const { segments, copies } = await newestWindow(stage)
  const [first, middle, last] = segments.slice(-3).map(each => fileOf(stage, each))
  const refused = async (file: string, change: (bytes: Buffer) => unknown, text: RegExp) => {
    const bytes = readFileSync(file)
    const changed = change(Buffer.from(bytes))
    if (changed instanceof Uint8Array) writeFileSync(file, changed)
    await rejects(stage.history.stateAt(NEWEST_TARGET), (error: Error) => {
      match(error.message, text)
      ok(
        error.message.includes(
          changed === undefined && /missing/.test(text.source) ? 'timelines/' : file,
        ),
      )
      return true
    })
    if (file === middle || file === last) equal(await valueAt(stage, one), 'one')
    writeFileSync(file, bytes)
    equal(await valueAt(stage, NEWEST_TARGET), 'three')
  }
  const edited = (from: string, to: string) => (bytes: Buffer) =>
    gzipSync(Buffer.from(gunzipSync(bytes).toString('latin1').replace(from, to), 'latin1'))
  await refused(middle!, bytes => bytes.subarray(0, -9), /cannot be unpacked/)
  await refused(middle!, edited('two', 'TWO'), /has the SHA-256/)
  await refused(
    middle!,
    edited('"timeline":"2', '"timeline":"1'),
    /belongs elsewhere: its timeline/,
  )
  await refused(middle!, edited('"format":1', '"format":2'), /has format 2; expected 1/)
  await refused(
    middle!,
    edited('"afterSha256":"', '"afterSha256":"0'),
    /belongs to another history/,
  )
  await refused(middle!, () => gzipSync('hello\n'), /is no object of an archive/)
  await refused(middle!, () => copyFileSync(first!, middle!), /belongs elsewhere: its after/)
  await refused(middle!, () => rmSync(middle!), /transactions after 0x\w+ up to 0x\w+ are missing/)
  await refused(last!, () => rmSync(last!), /are missing/)
  const [manifest, data] = [fileOf(stage, copies[0]), fileOf(stage, snapshotOfCopy(copies[0]))]
  await refused(data, edited('zookeeper', 'zookeepeR'), /is damaged/)
  await refused(data, bytes => gzipSync(gunzipSync(bytes), { level: 0 }), /has the SHA-256/)
  await refused(data, () => rmSync(data), /snapshot.gz: is missing/)
  await refused(manifest, () => rmSync(manifest), /manifest of its full copy is missing/)
})

test('an older copy stands in for a damaged one, and the archiver replaces a broken chain', async () => {
  await using stage = new Stage()
  const served = await stage.serve()
  const running = stage.archive(served)
  await write(served.client, running, 'one')
  await running.copy()
  await write(served.client, running, 'two')
  await running.stop()
  writeFileSync(fileOf(stage, snapshotOfCopy((await newestWindow(stage)).copies[1]!)), 'rubbish')
  equal(await valueAt(stage, NEWEST_TARGET), 'two')
  match(stage.warnings.join(), /snapshot.gz: is damaged.*an older full copy was used/)

  const next = stage.archive(served)
  match((await next.until(each => each.reason === 'VerificationFailed')).message, /is damaged/)
  const status = await next.until(each => each.message.includes('are sound'))
  equal(status.restorableFrom, status.lastCopyTime)
  await next.copy()
  equal(next.archiver.status().reason, 'Archiving')
})

test('a store that is down or forgets is shown, and gets every transaction later', async () => {
  await using stage = new Stage()
  const served = await stage.serve()
  const running = stage.archive(served, { bufferBytes: 100_000 })
  const { timeline } = await running.reaches(0n)
  stage.store.fault = 'forgets'
  await served.client.setData('/', 'forgotten')
  match((await running.until(each => each.reason === 'StoreFails')).message, /just after the store/)
  stage.store.fault = 'down'
  // Three segments: more than the buffer holds, and less than the leader remembers.
  for (let i = 0; i < 15; i++) await served.client.setData('/', randomBytes(1_000_000))
  await running.until(() => running.lines.some(line => line.includes('the buffer is full')))
  ok(running.archiver.status().waitingBytes < 6_000_000)
  stage.store.fault = undefined
  await write(served.client, running, 'back')
  equal(running.archiver.status().timeline, timeline)
  equal(await valueAt(stage, NEWEST_TARGET), 'back')
})

test('a gap is recorded, closed by a full copy, and refused as a target', async () => {
  await using stage = new Stage()
  const served = await stage.serve({ commitLogCount: 500, snapshotSizeFactor: -1 })
  const running = stage.archive(served)
  const early = await write(served.client, running, 'early')
  await running.stop()
  const { mzxid, mtime } = await served.client.setData('/', 'in the gap')
  for (let i = 0; i < 40; i++) await served.client.setData('/', new Uint8Array(1_000_000))
  await Promise.all(Array.from({ length: 600 }, () => served.client.setData('/', '')))
  const next = stage.archive(served)
  await write(served.client, next, 'late')
  const { gapFrom = '', gapUntil = '', timeline } = next.archiver.status()
  notEqual(timeline, running.archiver.status().timeline)
  ok(Date.parse(gapFrom) <= mtime && mtime < Date.parse(gapUntil), `${gapFrom} ${gapUntil}`)
  deepEqual([await valueAt(stage, early), await valueAt(stage, NEWEST_TARGET)], ['early', 'late'])
  const window = /is outside the window: the archive holds .* to .*, and .* to /
  await rejects(valueAt(stage, { kind: 'zxid', zxid: zxid(mzxid) }), window)
  await rejects(valueAt(stage, { kind: 'time', timeMs: Date.parse(gapUntil) - 1 }), window)
})

test('another ensemble with the same zxids is refused until it takes the archive over', async () => {
  await using stage = new Stage()
  const [old, fresh] = [await stage.serve(), await stage.serve()]
  const owner = stage.archive(old, { owner: 'apps/zk' })
  const { timeline } = await owner.reaches(0n)
  const target = await write(old.client, owner, 'old')
  const isRefused = ({ reason }: ArchiverStatus): boolean => reason === 'NotOwner'
  for (const name of ['staging/zk', 'apps/zk']) {
    const refused = stage.archive(fresh, { owner: name })
    const { message } = await refused.until(isRefused)
    match(message, new RegExp(`belongs to apps/zk, .* --take-over ${timeline}`))
    await refused.stop()
  }
  equal(await valueAt(stage, NEWEST_TARGET), 'old')

  const taker = stage.archive(fresh, { takeOver: timeline, retentionMs: 1 })
  await write(fresh.client, taker, 'fresh')
  await owner.until(isRefused)
  await taker.copy()
  equal(await valueAt(stage, NEWEST_TARGET), 'fresh')
  await rejects(valueAt(stage, target), /several timelines hold 0x100000002/)
  // The option has acted, so a copy of the command line takes nothing.
  await stage.archive(old, { takeOver: timeline }).until(isRefused)
})

test('a timeline from before owner records continues, and gets its owner', async () => {
  await using stage = new Stage()
  const served = await stage.serve()
  const earlier = stage.archive(served)
  await write(served.client, earlier, 'one')
  await earlier.stop()
  const { name: timeline, header } = (await readCatalog(stage.store)).timelines[0]!
  const { cause, began, ensemble } = header!
  await writeHeader(stage.store, { kind: 'header', timeline }, { cause, began, ensemble })
  rmSync(join(stage.folder, OWNERS_PREFIX), { recursive: true })
  await write(served.client, stage.archive(served, { owner: 'apps/zk' }), 'two')
  const { timelines } = await readCatalog(stage.store)
  deepEqual(
    timelines.map(each => [each.name, each.header?.owner]),
    [[timeline, 'apps/zk']],
  )
})

test('two archivers that start together write one timeline, through a change of the leader', async () => {
  await using stage = new Stage()
  const served = await stage.serve({}, 3)
  const first = stage.archive(served)
  const second = stage.archive(served, { intervalMs: 70 })
  const { timeline } = await first.reaches(0n)
  const targets: [RestoreTarget, string][] = []
  for (let i = 0; i < 20; i++) {
    if (i === 10) {
      await served.ensemble.members.find(member => member.isLeader)?.stop()
      await served.client.exists('/')
    }
    targets.push([await write(served.client, first, `${i}`), `${i}`])
  }
  await second.copy()
  await Promise.all([first.stop(), second.stop()])
  deepEqual(
    (await readCatalog(stage.store)).timelines.map(({ name }) => name),
    [timeline],
  )
  for (const [target, value] of targets) equal(await valueAt(stage, target), value)
})

test('retention keeps the last copy before the window, and a refusal is only a warning', async () => {
  await using stage = new Stage()
  const served = await stage.serve()
  const running = stage.archive(served, { retentionMs: 1 })
  const old = await write(served.client, running, 'old')
  await write(served.client, running, 'new')
  stage.store.fault = 'never deletes'
  await running.copy()
  equal(
    (await running.until(each => /expired objects stay/.test(each.message))).reason,
    'Archiving',
  )
  equal(await valueAt(stage, old), 'old')
  stage.store.fault = undefined
  await running.copy()
  await running.until(each => each.restorableFrom === each.lastCopyTime)
  await running.until(async () => (await newestWindow(stage)).copies.length === 1)
  await rejects(valueAt(stage, old), /outside the window/)
  equal(await valueAt(stage, NEWEST_TARGET), 'new')
})

test('copies follow the schedule, which has five fields in UTC', async () => {
  const next = parseSchedule('30 */6 * * *')(Date.parse('2026-11-25T14:05:00Z'))
  equal(new Date(next).toISOString(), '2026-11-25T18:30:00.000Z')
  for (const text of ['0 0 0 * * *', '61 * * * *', '0 0 30 2 *', '2026-12-01T00:00:00']) {
    await rejects(async () => parseSchedule(text), text)
  }
  await using stage = new Stage()
  const running = stage.archive(await stage.serve(), { schedule: afterMs => afterMs + 100 })
  await running.until(each => (each.lastCopyTime ?? '') > (each.restorableFrom ?? ''))
})

test('a store that answers 403 for missing objects gets one copy, and all transactions', async () => {
  await using stage = new Stage()
  const { store, folder } = stage
  const read = store.read.bind(store)
  store.read = async function* (key) {
    if (!existsSync(join(folder, key))) throw new ArchiveError('store', `${key}: AccessDenied`)
    yield* read(key)
  }
  const keys: string[] = []
  const put = store.write.bind(store)
  store.write = async (key, chunks) => {
    const isFirstHeader = key.endsWith('/timeline.json') && !keys.includes(key)
    keys.push(key)
    if (isFirstHeader) throw new ArchiveError('store', 'SlowDown')
    await put(key, chunks)
  }
  const served = await stage.serve()
  const running = stage.archive(served)
  const { timeline = '' } = await running.reaches(0n)
  equal(await valueAt(stage, await write(served.client, running, 'one')), 'one')
  equal(keys.filter(key => key.endsWith('.snapshot.gz')).length, 1)
  const header = fileOf(stage, { kind: 'header', timeline })
  rmSync(header)
  await running.until(({ reason }) => reason === 'Archiving' && existsSync(header))
})

test('a fault of the program ends the archiver, and is not blamed on the store', async t => {
  await using stage = new Stage()
  const writes = t.mock.method(stage.store, 'write', () => Promise.reject(new TypeError('a bug')))
  const running = stage.archive(await stage.serve())
  await rejects(running.ended, /TypeError: a bug/)
  equal(writes.mock.callCount(), 1)
})

test('an immutable bucket gets every transaction, also across a restart and lost answers', async () => {
  await using stage = new Stage()
  stage.store.fault = 'immutable'
  stage.store.losesAnswers = true
  const served = await stage.serve()
  const first = stage.archive(served, { intervalMs: 100 })
  await first.until(async () => {
    const [timeline] = (await readCatalog(stage.store)).timelines
    return timeline?.objects.some(({ kind }) => kind === 'mark') === true
  })
  stage.store.losesAnswers = false
  const early = await write(served.client, first, 'early')
  await first.copy()
  equal(await first.stop(), true)

  const second = stage.archive(served, { retentionMs: 7_200_000 })
  await write(served.client, second, 'late')
  match(second.archiver.status().message, /only this archiver knows the new retention.*locked/)
  deepEqual([await valueAt(stage, early), await valueAt(stage, NEWEST_TARGET)], ['early', 'late'])
  stage.store.fault = undefined
  await second.until(({ message }) => !message.includes('retention'))
  const { timelines } = await readCatalog(stage.store)
  deepEqual(
    timelines.map(({ header }) => header?.retentionMs),
    [7_200_000],
  )
})

test("without a retention of its own, an archiver keeps the archive's, also in a new timeline", async () => {
  await using stage = new Stage()
  const served = await stage.serve()
  const [week, quarter] = [7 * 86_400_000, 90 * 86_400_000]
  const run = async (ensemble: typeof served, options: Partial<ArchiverOptions>) => {
    const running = stage.archive(ensemble, { retentionMs: undefined, ...options })
    doesNotMatch((await running.reaches(0n)).message, /retention/)
    await running.stop()
    const { name, header } = (await readCatalog(stage.store)).timelines.at(-1)!
    equal(header?.proposedRetentionMs, undefined)
    return { name, retentionMs: header?.retentionMs }
  }
  equal((await run(served, {})).retentionMs, week)
  const { name } = await run(served, { retentionMs: quarter })
  deepEqual(await run(served, {}), { name, retentionMs: quarter })
  const next = await run(await stage.serve(), { takeOver: name })
  notEqual(next.name, name)
  equal(next.retentionMs, quarter)
})
