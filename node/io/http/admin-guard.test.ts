import { deepEqual, equal, match } from 'node:assert/strict'
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { type TestContext, test } from 'node:test'
import type { Clock, Log } from '../../../lib/base/ports.ts'
import { TimeSlicer } from '../../../lib/base/time-slicer.ts'
import { fakeView } from '../../admin/testing/view.ts'
import type { AdminView } from '../../admin/view.ts'
import { systemClock, systemTimers } from '../clock.ts'
import { isLocal } from './admin-guard.ts'
import { startAdminServer } from './admin-server.ts'

const SILENT: Log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }
const OPTIONS = {
  slices: new TimeSlicer(systemClock, systemTimers),
  trustsForwardedFor: false,
  commandUrl: '/commands',
}
/** The header of a proxy that forwards a request from another machine. */
const REMOTE = { 'X-Forwarded-For': '10.0.0.7' }
const ANY_USER = { Authorization: 'digest a:b' }
const SUPER = { Authorization: 'digest super:x' }

interface Answer {
  readonly status: number
  readonly error: unknown
}

type Ask = (
  method: string,
  command: string,
  headers: Readonly<Record<string, string>>,
) => Promise<Answer>

async function start(
  t: TestContext,
  view: AdminView,
): Promise<{ readonly ask: Ask; readonly now: { ms: number } }> {
  const now = { ms: 0 }
  const clock: Clock = { wallMs: () => now.ms, monotonicMs: () => now.ms }
  const server = await startAdminServer(
    { ...OPTIONS, view, clock, log: SILENT },
    { host: '127.0.0.1', port: 0, idleTimeoutMs: 30_000 },
  )
  t.after(() => server.close())
  const ask: Ask = async (method, command, headers) => {
    const url = `http://127.0.0.1:${server.port}/commands/${command}`
    const response = await fetch(url, { method, headers })
    const text = await response.text()
    const isJson = response.headers.get('content-type') === 'application/json'
    return { status: response.status, error: isJson ? JSON.parse(text).error : null }
  }
  return { ask, now }
}

/** Every changing command, in the order of the tables. */
const CHANGES = [
  ['GET', 'snapshot'],
  ['GET', 'snap?streaming=false'],
  ['POST', 'restore'],
  ['POST', 'hand_over'],
  ['POST', 'shed_connections'],
  ['POST', 'shed'],
  ['POST', 'log_level?level=debug'],
  ['GET', 'crst'],
  ['GET', 'observer_connection_stat_reset'],
  ['GET', 'stat_reset'],
  ['GET', 'set_trace_mask?traceMask=1'],
] as const

test('changes from another machine need proven credentials', async t => {
  const { ask } = await start(t, fakeView())
  for (const [method, command] of CHANGES) {
    equal((await ask(method, command, REMOTE)).status, 401, command)
    const refused = await ask(method, command, { ...REMOTE, ...ANY_USER })
    equal(refused.status, 403, command)
    match(String(refused.error), /from another machine this needs the super user/, command)
  }
})

test('a page of another site does not count as a local user, under any host name', async t => {
  const server = await startAdminServer(
    { ...OPTIONS, view: fakeView(), clock: systemClock, log: SILENT },
    { host: '127.0.0.1', port: 0, idleTimeoutMs: 30_000 },
  )
  t.after(() => server.close())
  const { port } = server
  /** `fetch` sets Host by itself. */
  const ask = (headers: Readonly<Record<string, string>>): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const to = { host: '127.0.0.1', port, path: '/commands/log_level?level=info', agent: false }
      const request = httpRequest({ ...to, method: 'POST', headers: { ...ANY_USER, ...headers } })
      request.on('response', response => {
        response.resume()
        resolve(response.statusCode)
      })
      request.on('error', reject)
      request.end()
    })
  const Host = `example.com:${port}`
  const browser = { 'User-Agent': 'Mozilla/5.0', 'Accept-Language': 'en' }
  equal(await ask(browser), 200)
  equal(await ask({ Host }), 200)
  // fetch of Node.js
  equal(await ask({ Host, 'Accept-Language': '*', 'Sec-Fetch-Mode': 'cors' }), 200)
  equal(await ask({ Host, ...browser }), 403)
  for (const [site, mode, status] of [
    ['cross-site', 'cors', 403],
    // A hidden frame needs no click of the user.
    ['cross-site', 'navigate', 403],
    // An image in a page from another port of this machine has no Origin header.
    ['same-site', 'no-cors', 403],
    ['same-origin', 'cors', 200],
    ['none', 'navigate', 200],
  ] as const) {
    const headers = { ...browser, 'Sec-Fetch-Site': site, 'Sec-Fetch-Mode': mode }
    equal(await ask(headers), status, `${site} ${mode}`)
  }
})

test('from another machine, the super user may make one change per second', async t => {
  const done: string[] = []
  const view = fakeView({
    setLogLevel: level => void done.push(level),
    resetConnectionStats: () => void done.push('crst'),
  })
  const { ask, now } = await start(t, view)
  for (const [method, command] of [
    ['POST', 'log_level?level=debug'],
    ['GET', 'crst'],
  ] as const) {
    const get = async (): Promise<number> =>
      (await ask(method, command, { ...REMOTE, ...SUPER })).status
    deepEqual([await get(), await get()], [200, 429], command)
    now.ms += 1000
    equal(await get(), 200, command)
  }
  deepEqual(done, ['debug', 'debug', 'crst', 'crst'])
})

test('local changes need no credentials, as in Apache, and all machines may read', async t => {
  const { ask } = await start(t, fakeView())
  for (let times = 0; times < 3; times++) {
    equal((await ask('POST', 'hand_over', ANY_USER)).status, 200)
    equal((await ask('GET', 'stat_reset', {})).status, 200)
    equal((await ask('GET', 'monitor', REMOTE)).status, 200)
  }
})

test('a client is local if it uses loopback or the own address, without a proxy', () => {
  const from = (remoteAddress: string, localAddress: string, headers = {}): boolean =>
    isLocal({ headers, socket: { remoteAddress, localAddress } } as unknown as IncomingMessage)
  for (const address of ['127.0.0.1', '127.8.9.1', '::1', '::ffff:127.0.0.1']) {
    equal(from(address, address), true, address)
  }
  equal(from('10.0.0.5', '10.0.0.5'), true)
  equal(from('10.0.0.7', '10.0.0.5'), false)
  equal(from('::ffff:10.0.0.7', '::ffff:10.0.0.5'), false)
  equal(from('fe80::127.1', 'fe80::1'), false)
  for (const name of ['x-forwarded-for', 'x-real-ip', 'forwarded', 'via']) {
    equal(from('127.0.0.1', '127.0.0.1', { [name]: '127.0.0.1' }), false, name)
  }
})

test('a download or a restore fails if a znode becomes protected while it runs', async t => {
  let isOpen = true
  const { snapshots } = fakeView()
  const protect = (): void => {
    isOpen = false
    now.ms += 1000
  }
  const view = fakeView({
    hasRight: () => isOpen,
    snapshots: {
      ...snapshots,
      take: () => snapshots.take().finally(protect),
      restore: body => {
        const chunks = body[Symbol.asyncIterator]()
        const first = chunks.next()
        protect()
        return first.then(() => snapshots.restore(body))
      },
    },
  })
  const { ask, now } = await start(t, view)
  for (const [method, command] of [
    ['GET', 'snapshot'],
    ['POST', 'restore'],
  ] as const) {
    isOpen = true
    match(String((await ask(method, command, ANY_USER)).error), /needs the right to .* every znode/)
  }
})
