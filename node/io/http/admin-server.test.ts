import assert from 'node:assert/strict'
import { request as httpRequest } from 'node:http'
import { type TestContext, test } from 'node:test'
import type { Clock, Log } from '../../../lib/base/ports.ts'
import { TimeSlicer } from '../../../lib/base/time-slicer.ts'
import { zxid } from '../../../lib/wire/ids.ts'
import { COMMAND_NAMES } from '../../admin/commands.ts'
import { FAKE_QUORUM, fakeView } from '../../admin/testing/view.ts'
import type { AdminView } from '../../admin/view.ts'
import { systemClock, systemTimers } from '../clock.ts'
import { startAdminServer } from './admin-server.ts'

const SILENT: Log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }
const OPTIONS = {
  slices: new TimeSlicer(systemClock, systemTimers),
  trustsForwardedFor: false,
  commandUrl: '/commands',
}
const DIGEST = { authorization: 'digest a:b' }

interface Answer {
  readonly status: number
  readonly headers: Readonly<Record<string, string | string[] | undefined>>
  readonly text: string
}

interface Fixture {
  readonly view: AdminView
  readonly now: { ms: number }
  readonly ask: (method: string, path: string, options?: AskOptions) => Promise<Answer>
}

interface AskOptions {
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string
}

/** A server on a free port. The test controls the time. */
async function start(
  t: TestContext,
  view: AdminView = fakeView(),
  log: Log = SILENT,
): Promise<Fixture> {
  const now = { ms: 0 }
  const clock: Clock = { wallMs: () => now.ms, monotonicMs: () => now.ms }
  const server = await startAdminServer(
    { ...OPTIONS, view, clock, log },
    { host: '127.0.0.1', port: 0, idleTimeoutMs: 30_000 },
  )
  t.after(() => server.close())
  return { view, now, ask: (method, path, options) => ask(server.port, method, path, options) }
}

function ask(
  port: number,
  method: string,
  path: string,
  { headers = {}, body }: AskOptions = {},
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port, method, path, headers, agent: false }
    const request = httpRequest(options, response => {
      const chunks: Buffer[] = []
      response.on('data', (chunk: Buffer) => chunks.push(chunk))
      response.on('error', reject)
      response.on('end', () => {
        const text = Buffer.concat(chunks).toString()
        resolve({ status: response.statusCode ?? 0, headers: response.headers, text })
      })
    })
    request.on('error', reject)
    request.end(body)
  })
}

test('ruok answers 200 and JSON', async t => {
  const { ask } = await start(t)
  const answer = await ask('GET', '/commands/ruok')
  assert.equal(answer.status, 200)
  assert.equal(answer.headers['content-type'], 'application/json')
  assert.equal(answer.text, '{\n  "command" : "ruok",\n  "error" : null\n}')
})

test('unknown commands answer 200, with both methods and below known names', async t => {
  const { ask } = await start(t)
  const table: readonly (readonly [string, string])[] = [
    ['GET', 'nosuch'],
    ['POST', 'nosuch'],
    ['GET', 'ruok/'],
    ['GET', '%zz'],
  ]
  for (const [method, name] of table) {
    const answer = await ask(method, `/commands/${name}`)
    assert.equal(answer.status, 200, name)
    assert.equal(JSON.parse(answer.text).error, `Unknown command: ${name}`)
  }
})

test('a member without a quorum answers 200 with an error', async t => {
  const { ask } = await start(t, fakeView({ isServing: () => false }))
  const error = 'This ZooKeeper instance is not currently serving requests'
  const table = [
    ['GET', 'srvr'],
    ['GET', 'server_stats'],
    ['POST', 'srvr'],
    ['GET', 'snap'],
    ['GET', 'rest'],
    ['POST', 'rest'],
  ] as const
  for (const [method, command] of table) {
    const answer = await ask(method, `/commands/${command}`)
    assert.equal(answer.status, 200)
    assert.deepEqual(JSON.parse(answer.text), { command, error })
  }
})

test('the listing has one link per line', async t => {
  const { ask } = await start(t)
  for (const path of ['/commands', '/commands/']) {
    const { status, text } = await ask('GET', path)
    assert.equal(status, 200)
    const lines = text.trimEnd().split('\n')
    assert.equal(lines.length, 2 * COMMAND_NAMES.length)
    assert.equal(lines[0], '<a href="/commands/configuration">configuration</a>')
    assert.equal(lines[1], '<br/>')
  }
})

test('paths outside the command URL are 404', async t => {
  const { ask } = await start(t)
  for (const path of ['/', '/x', '/commandsx', '//']) {
    assert.equal((await ask('GET', path)).status, 404, path)
  }
})

test('methods have the status of Apache', async t => {
  const { ask } = await start(t)
  const statuses: Record<string, number> = {
    HEAD: 200,
    OPTIONS: 200,
    PUT: 405,
    DELETE: 405,
    TRACE: 403,
    PATCH: 501,
    POST: 500,
  }
  for (const [method, status] of Object.entries(statuses)) {
    const answer = await ask(method, '/commands/ruok')
    assert.equal(answer.status, status, method)
    if (method !== 'POST') assert.equal(answer.text, '', method)
  }
})

test('query parameters reach the command', async t => {
  const { ask, view } = await start(t)
  const answer = await ask('GET', '/commands/stmk?traceMask=7')
  assert.equal(JSON.parse(answer.text).tracemask, 7)
  assert.equal(view.traceMask(), 7n)
})

test('alias and name give the same answer in a quorum', async t => {
  const { ask } = await start(t, fakeView({ quorum: () => FAKE_QUORUM }))
  const [alias, name] = [await ask('GET', '/commands/lead'), await ask('GET', '/commands/leader')]
  assert.equal(alias.text, name.text)
  assert.equal(JSON.parse(name.text).leader_id, 1)
})

test('a snapshot needs credentials with all permissions on the root', async t => {
  const { ask } = await start(t)
  const table: readonly (readonly [string | undefined, number, string])[] = [
    [undefined, 401, 'Auth info is missing for the command'],
    ['foo a:b', 401, 'Not authenticated'],
    ['foo', 401, 'Not authenticated'],
    ['digest nobody:x', 403, 'Not authorized'],
  ]
  for (const [authorization, status, error] of table) {
    const headers = authorization === undefined ? {} : { authorization }
    // The answer repeats the name as typed: Apache uses the primary name only if it
    // ran the command.
    for (const command of ['snapshot', 'snap', 'rest']) {
      const answer = await ask('GET', `/commands/${command}`, { headers })
      assert.equal(answer.status, status)
      assert.deepEqual(JSON.parse(answer.text), { command, error })
    }
  }
})

test('a snapshot is streamed with its zxid and size', async t => {
  const { ask } = await start(t)
  const answer = await ask('GET', '/commands/snap', { headers: DIGEST })
  assert.equal(answer.status, 200)
  assert.equal(answer.headers['last_zxid'], '0x1a')
  assert.equal(answer.headers['snapshot_size'], '3')
  assert.equal(answer.headers['content-type'], 'application/octet-stream')
  assert.equal(answer.text, '\u0001\u0002\u0003')
})

test('a client may disconnect once it has the whole snapshot, without an error', async t => {
  const isGone = Promise.withResolvers<void>()
  const file = {
    lastZxid: zxid(1n),
    sizeBytes: 3,
    async *read(): AsyncGenerator<Uint8Array> {
      yield new Uint8Array(3)
      await isGone.promise
    },
  }
  const view = fakeView({ snapshots: { ...fakeView().snapshots, take: async () => file } })
  const errors: string[] = []
  const { ask } = await start(t, view, { ...SILENT, error: event => errors.push(event) })
  assert.equal((await ask('GET', '/commands/snapshot', { headers: DIGEST })).text.length, 3)
  // Each answer shows that the server has processed the step before it: the end of the download,
  // then the end of the file.
  await ask('GET', '/commands/ruok')
  isGone.resolve()
  await ask('GET', '/commands/ruok')
  assert.deepEqual(errors, [])
})

test('without streaming, the answer contains no snapshot', async t => {
  const { ask } = await start(t)
  // Python writes False.
  const answer = await ask('GET', '/commands/snapshot?streaming=False', { headers: DIGEST })
  assert.equal(answer.headers['last_zxid'], '0x1a')
  assert.equal(answer.text, '{\n  "command" : "snapshot",\n  "error" : null\n}')
})

test('snapshots are limited to one per 0.3 s, restores to one per 5 minutes', async t => {
  const { ask, now, view } = await start(t)
  const snapshot = async (): Promise<number> =>
    (await ask('GET', '/commands/snapshot', { headers: DIGEST })).status
  const restore = async (): Promise<number> =>
    (await ask('POST', '/commands/restore', { headers: DIGEST, body: 'abc' })).status
  assert.deepEqual([await snapshot(), await snapshot(), await restore()], [200, 429, 200])
  now.ms = 300
  assert.deepEqual([await snapshot(), await restore()], [200, 429])
  now.ms = 300_000
  assert.equal(await restore(), 200)
  assert.equal(view.metrics.snapshot_rate_limited_count.value, 1)
  assert.equal(view.metrics.restore_rate_limited_count.value, 1)
})

test('restore with GET is 500, 401 without credentials', async t => {
  const { ask } = await start(t)
  assert.equal((await ask('GET', '/commands/restore')).status, 401)
  assert.equal((await ask('GET', '/commands/restore', { headers: DIGEST })).status, 500)
  assert.equal((await ask('POST', '/commands/snapshot', { headers: DIGEST })).status, 500)
})

test('restore reads the body and returns the last zxid in decimal', async t => {
  const { ask } = await start(t)
  const answer = await ask('POST', '/commands/rest', { headers: DIGEST, body: 'abcd' })
  assert.deepEqual(JSON.parse(answer.text), { last_zxid: 4, command: 'restore', error: null })
})

test('a failed restore answers 500 and is counted', async t => {
  const { ask, view } = await start(t)
  const answer = await ask('POST', '/commands/restore', { headers: DIGEST })
  assert.equal(answer.status, 500)
  assert.match(JSON.parse(answer.text).error, /\w/)
  assert.equal(view.metrics.restore_error_count.value, 1)
  const early = await ask('POST', '/commands/restore', { headers: DIGEST, body: 'abc' })
  assert.match(early.text, /the next one is taken in 300 s \(admin.rateLimiterIntervalInMS\)/)
})

test('a disabled command answers 503, an unrestorable snapshot 500', async t => {
  const { snapshots } = fakeView()
  const off = await start(
    t,
    fakeView({ snapshots: { ...snapshots, isSnapshotEnabled: false, isRestorable: false } }),
  )
  const get = (): Promise<Answer> => off.ask('GET', '/commands/snapshot', { headers: DIGEST })
  const { status, text } = await get()
  assert.equal(status, 503)
  assert.match(text, /admin.snapshot.enabled=false/)
  const restore = await off.ask('POST', '/commands/restore', { headers: DIGEST })
  assert.equal(restore.status, 500)
  assert.match(restore.text, /serializeLastProcessedZxid.enabled=true/)
})

test('a failed snapshot answers 500 and is counted, a bug answers 500 too', async t => {
  const { snapshots } = fakeView()
  const view = fakeView({
    snapshots: { ...snapshots, take: () => Promise.reject(new Error('no space')) },
    treeCounts: () => {
      throw new Error('bug')
    },
  })
  const { ask } = await start(t, view)
  assert.equal((await ask('GET', '/commands/snapshot', { headers: DIGEST })).status, 500)
  assert.equal(view.metrics.snapshot_error_count.value, 1)
  assert.equal((await ask('GET', '/commands/srvr')).status, 500)
})

test('a port in use causes a rejection', async t => {
  const view = fakeView()
  const clock: Clock = { wallMs: () => 0, monotonicMs: () => 0 }
  const options = { ...OPTIONS, view, clock, log: SILENT }
  const first = await startAdminServer(options, { host: '127.0.0.1', port: 0, idleTimeoutMs: 1000 })
  t.after(() => first.close())
  const address = { host: '127.0.0.1', port: first.port, idleTimeoutMs: 1000 }
  await assert.rejects(startAdminServer(options, address), { code: 'EADDRINUSE' })
})

test('behind a proxy, the client is the last address in X-Forwarded-For', async t => {
  const asked: string[] = []
  const view = fakeView({
    authorizeOnRoot: (_scheme, _auth, { address }) => {
      asked.push(address)
      return 'denied'
    },
  })
  const clock: Clock = { wallMs: () => 0, monotonicMs: () => 0 }
  const headers = { Authorization: 'ip', 'X-Forwarded-For': '6.6.6.6, 10.0.0.7' }
  for (const trustsForwardedFor of [false, true]) {
    const options = { ...OPTIONS, view, clock, log: SILENT, trustsForwardedFor }
    const address = { host: '0.0.0.0', port: 0, idleTimeoutMs: 1000 }
    const server = await startAdminServer(options, address)
    t.after(() => server.close())
    assert.equal((await ask(server.port, 'GET', '/commands/snapshot', { headers })).status, 403)
  }
  assert.deepEqual(asked, ['127.0.0.1', '10.0.0.7'])
})

test('commands that Apache lacks need POST and credentials', async t => {
  const levels: string[] = []
  const { ask } = await start(
    t,
    fakeView(fakeView({ setLogLevel: level => void levels.push(level) })),
  )
  assert.equal((await ask('POST', '/commands/log_level?level=debug')).status, 401)
  const headers = { Authorization: 'digest u:p' }
  assert.equal((await ask('GET', '/commands/log_level?level=debug', { headers })).status, 405)
  const bad = await ask('POST', '/commands/log_level?level=loud', { headers })
  assert.equal(bad.status, 400)
  assert.match(bad.text, /level=loud: expected one of trace, debug, info, warn, error/)
  assert.equal((await ask('POST', '/commands/log_level?level=debug', { headers })).status, 200)
  assert.deepEqual(levels, ['debug'])
  assert.equal((await ask('POST', '/commands/hand_over?to=x', { headers })).status, 400)
})

test('shed_connections can fail the readiness probe, and checks its further fields', async t => {
  let withdrawnMs = 0
  const view = fakeView({
    withdraw: ms => void (withdrawnMs = ms),
    isWithdrawn: () => withdrawnMs > 0,
  })
  const { ask } = await start(t, view)
  const statuses = async (fields: object) => {
    const body = JSON.stringify({ percentage: 0, ...fields })
    const shed = await ask('POST', '/commands/shed', {
      headers: { Authorization: 'digest u:p' },
      body,
    })
    return [shed.status, (await ask('GET', '/ready')).status]
  }
  assert.deepEqual(await statuses({ exempt_ephemeral_owners: true }), [200, 200])
  assert.deepEqual(await statuses({ exempt_ephemeral_owners: 'yes' }), [400, 200])
  assert.deepEqual(await statuses({ unready_seconds: 601 }), [400, 200])
  assert.deepEqual(await statuses({ unready_seconds: 30 }), [200, 503])
  assert.equal(withdrawnMs, 30_000)
})

test('shed_connections takes a percentage by POST, with credentials', async t => {
  const asked: number[] = []
  const shedConnections = async ({ percentage }: { percentage: number }) =>
    percentage === 99 ? undefined : asked.push(percentage)
  const { ask } = await start(t, fakeView({ shedConnections }))
  const headers = { Authorization: 'digest u:p' }
  const shed = (body: string): Promise<Answer> => ask('POST', '/commands/shed', { headers, body })
  assert.deepEqual(JSON.parse((await shed('{"percentage": 25}')).text), {
    connections_shed: 1,
    percentage_requested: 25,
    command: 'shed_connections',
    error: null,
  })
  await shed('\ufeff{"percentage": "100"}\r\n')
  await shed('{"percentage": 0.9}')
  const bad = ['-1', '101', '"half"', 'null', '[5]'].map(value => `{"percentage": ${value}}`)
  for (const body of ['', '{', '{}', 'null', '5', ...bad]) {
    assert.equal((await shed(body)).status, 400, body)
  }
  assert.equal((await shed(' '.repeat(5000))).status, 413)
  assert.equal((await shed('{"percentage": 99}')).status, 409)
  assert.equal((await ask('POST', '/commands/shed', { body: '{"percentage": 5}' })).status, 401)
  assert.equal((await ask('GET', '/commands/shed_connections', { headers })).status, 405)
  assert.deepEqual(asked, [25, 100, 0])
  const looking = await start(t, fakeView({ isServing: () => false }))
  assert.match((await looking.ask('POST', '/commands/shed')).text, /not currently serving/)
})

test('a restore that the member refuses changes nothing, and may be repeated at once', async t => {
  const refusals = ['not now']
  const snapshots = { ...fakeView().snapshots, restoreRefusal: () => refusals.pop() }
  const { ask } = await start(t, fakeView({ snapshots }))
  assert.equal((await ask('GET', '/commands/snapshot', { headers: DIGEST })).status, 200)
  for (const status of [500, 200]) {
    assert.equal(
      (await ask('POST', '/commands/restore', { headers: DIGEST, body: 'a' })).status,
      status,
    )
  }
})
