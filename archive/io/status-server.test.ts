/** One archiver with a real leader, as its status port and its store show it. */
import { deepEqual, equal, match, ok, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { askHttp } from '../../lib/base/io/query-member.ts'
import { hex } from '../../lib/wire/ids.ts'
import { freePorts } from '../../tools/test-helpers/free-ports.ts'
import { NEWEST_TARGET } from '../target.ts'
import { parseSchedule } from './maintenance.ts'
import { plaintextMemberAccess } from './member-access.ts'
import { readCatalog } from './read-catalog.ts'
import { serveStatus } from './status-server.ts'
import { Stage } from './testing/archiver-setup.ts'

const WAIT_MS = 30_000
const host = '127.0.0.1'

test('a copy needs the token, and /health fails while the store does', async t => {
  await using stage = new Stage()
  const served = await stage.serve()
  const settings = { owner: 'prod/zk', intervalMs: 150, retentionMs: 7_200_000 }
  const running = stage.archive(served, { ...settings, checkMs: 60_000 })
  const [port = 0, tokenless = 0] = await freePorts(2)
  for (const [each, token] of [
    [port, 'secret'],
    [tokenless, undefined],
  ] as const) {
    const server = await serveStatus(running.archiver, { host, port: each }, token)
    t.after(() => server.close())
  }
  const get = (path: string) => askHttp(`http://${host}:${port}${path}`, WAIT_MS)
  const post = async (at: number, token: string) => {
    return (await askHttp(`http://${host}:${at}/copies/${token}`, WAIT_MS, `Bearer ${token}`, {}))
      .status
  }
  await running.reaches(0n)
  equal((await get('/health')).status, 200)
  const { owner, intervalMs, retentionMs } = (await readCatalog(stage.store)).timelines[0]!.header!
  deepEqual({ owner, intervalMs, retentionMs }, settings)

  const copied = await served.client.setData('/', 'copied')
  deepEqual(
    [await post(port, 'wrong'), await post(tokenless, 'undefined'), await post(port, 'secret')],
    [401, 401, 200],
  )
  const status = await running.until(each => each.requests['secret'] !== null)
  deepEqual(Object.keys(status.requests), ['secret'])
  equal(status.requests['secret']?.zxid, hex(copied.mzxid))
  ok(status.restorableFrom! < status.lastCopyTime!)
  await post(port, 'secret')
  deepEqual(running.archiver.status().requests, status.requests)

  stage.store.fault = 'down'
  const { mzxid } = await served.client.setData('/', 'during the outage')
  equal((await running.until(each => each.reason === 'StoreFails')).lastZxid, hex(copied.mzxid))
  equal((await get('/health')).status, 503)
  match((await get('/metrics')).text, /^zkcluster_backup_healthy 0$/m)
  stage.store.fault = undefined
  equal(await running.stop(), true)
  equal((await stage.history.stateAt(NEWEST_TARGET)).database.lastZxid, mzxid)
})

test('a restarted archiver continues its timeline, and takes the copy that is due', async () => {
  await using stage = new Stage()
  const served = await stage.serve()
  const pace = { intervalMs: 150, checkMs: 60_000, owner: 'prod/zk' }
  const first = stage.archive(served, pace)
  const { timeline, lastCopyTime = '' } = await first.reaches(0n)
  await first.stop()
  const { mzxid } = await served.client.setData('/', 'while it was away')
  const schedule = (afterMs: number) =>
    afterMs + (afterMs > Date.parse(lastCopyTime) ? 3_600_000 : 1)
  const second = stage.archive(served, { ...pace, schedule, retentionMs: 9_000_000 })
  const status = await second.until(each => (each.lastCopyTime ?? '') > lastCopyTime)
  deepEqual([status.timeline, status.lastZxid], [timeline, hex(mzxid)])
  equal((await readCatalog(stage.store)).timelines[0]?.header?.retentionMs, 9_000_000)
  await stage
    .archive(served, { ...pace, owner: 'test/zk' })
    .until(each => each.reason === 'NotOwner')
})

test('a schedule has five fields, in UTC', () => {
  equal(parseSchedule('30 2 * * *')(Date.UTC(2030, 0, 1, 2, 30)), Date.UTC(2030, 0, 2, 2, 30))
  throws(() => parseSchedule('* * * * * *'), /five fields/)
})

test("the leader's members are added to the given ones, except for 0.0.0.0", () => {
  const members = plaintextMemberAccess([{ host: 'given', port: 1 }])
  members.learn('server.1=0.0.0.0:2:3\nserver.2=new:4:5')
  deepEqual(members.addresses(), [
    { host: 'given', port: 1 },
    { host: 'new', port: 4 },
  ])
})
