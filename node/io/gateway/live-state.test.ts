import { deepEqual, equal, ok, partialDeepStrictEqual } from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import type { TestContext } from 'node:test'
import { test } from 'node:test'
import type { WebSocket } from 'ws'
import { AdminClient } from '../../../lib/base/io/admin-client.ts'
import type { Timers } from '../../../lib/base/ports.ts'
import { TimeSlicer } from '../../../lib/base/time-slicer.ts'
import type { LiveMessage, Member } from '../../../lib/wire/status/live.ts'
import { silentMember } from '../../../lib/wire/status/live-member.ts'
import { NEEDS_LOGIN } from '../../../lib/wire/status/top.ts'
import { FAKE_CONNECTION, FAKE_QUORUM, fakeView } from '../../admin/testing/view.ts'
import type { AdminView, QuorumView } from '../../admin/view.ts'
import { NO_LOG, testConfig } from '../../pipeline/testing/member.ts'
import { systemClock, systemTimers } from '../clock.ts'
import { startAdminServer } from '../http/admin-server.ts'
import { until } from '../testing/server.ts'
import { LiveState } from './live-state.ts'
import { MemberProbe } from './member-probe.ts'
import { ObserverReports } from './observer-reports.ts'
import { RemoteClients } from './remote-clients.ts'

/** The part of a WebSocket that the tests need. `bufferedAmount`: what the page has not read. */
class Page extends EventEmitter {
  readonly OPEN = 1
  readyState = 1
  bufferedAmount = 0
  readonly sent: string[] = []

  send(text: string): void {
    this.sent.push(text)
  }

  terminate(): void {
    this.readyState = 3
    this.emit('close')
  }
}

/** The AdminServer at the address of this member belongs to another ensemble. */
const NEIGHBOUR = 3

/** The test fires the timers. Other members are queried only at `adminUrls`. */
function scene(view: Partial<AdminView> = {}, adminUrls = new Map<number, string>()) {
  const alarms = new Set<() => void>()
  const soon: (() => void)[] = []
  let quorum: QuorumView = FAKE_QUORUM
  const timers: Timers = {
    ...systemTimers,
    soon: callback => void soon.push(callback),
    every: (_ms, ring) => {
      alarms.add(ring)
      return { cancel: () => void alarms.delete(ring) }
    },
  }
  let calls = 0
  const known = { id: 1, isVoter: true, address: null, admin: null }
  const self = () => ({ ...silentMember(known, 'leading', null), znodes: ++calls })
  const live = new LiveState({
    view: fakeView({ quorum: () => quorum, ...view }),
    probe: {
      self,
      others: () => {},
      adminUrls: () => adminUrls,
      identified: async (id: number) =>
        id === NEIGHBOUR ? undefined : new AdminClient(adminUrls.get(id)!),
    } as unknown as MemberProbe,
    // Time stands still, so short answers come at once.
    slices: new TimeSlicer({ monotonicMs: () => 0 }, systemTimers),
    clock: systemClock,
    timers,
    log: NO_LOG,
    isWritable: false,
    hasTls: false,
    hasOwnPort: false,
  })
  const add = (): Page => {
    const page = new Page()
    live.add(page as unknown as WebSocket, {})
    return page
  }
  /** The member reports changes of the ensemble, several at a time. */
  const change = (changes: Partial<QuorumView>): void => {
    quorum = { ...quorum, ...changes }
    live.changed()
    live.changed()
    for (const callback of soon.splice(0)) callback()
  }
  return { add, alarms, change, calls: () => calls }
}

test('a member without a connected page does not poll', () => {
  const { add, alarms, calls } = scene()
  equal(calls() + alarms.size, 0)
  const [first, second] = [add(), add()]
  equal(calls(), 1)
  first.terminate()
  ok(alarms.size > 0)
  second.terminate()
  equal(alarms.size, 0)
})

test('a page that does not read is disconnected, and the others continue', () => {
  const { add, alarms } = scene()
  const [slow, quick] = [add(), add()]
  slow.bufferedAmount = 2 << 20
  const [tick] = alarms
  tick?.()
  deepEqual([slow.readyState, slow.sent.length], [3, 1])
  deepEqual([quick.readyState, quick.sent.length], [1, 2])
})

test('a change in the ensemble is reported at once, and kept for the next page', () => {
  const { add, change, calls } = scene()
  change({ epoch: 7, leaderId: 4 })
  equal(calls(), 0)
  const page = add()
  const messages = (): readonly LiveMessage[] => page.sent.map(text => JSON.parse(text))
  const [state] = messages()
  deepEqual(state?.type === 'state' && state.events.map(({ text }) => text), [
    `member 1 started and became the leader in epoch ${FAKE_QUORUM.epoch}`,
    'member 4 was elected leader',
  ])
  change({ phase: 'election', leaderId: undefined })
  equal(calls(), 2)
  change({ phase: 'broadcast', epoch: 8, leaderId: 1 })
  deepEqual(
    messages().flatMap(message => (message.type === 'event' ? message.event.text : [])),
    ['member 1 was elected leader'],
  )
})

test('a query that fails is answered with an error, and the page can ask again', () => {
  const { add } = scene({
    watches: () => {
      throw new RangeError('Invalid string length')
    },
  })
  const page = add()
  const ask = (question: object): unknown => {
    page.emit('message', Buffer.from(JSON.stringify(question)))
    return JSON.parse(page.sent.at(-1)!)
  }
  const error = 'the query failed; the log of the member has the cause'
  for (let id = 1; id < 10; id++) {
    deepEqual(ask({ ask: 'watches', id }), { type: 'answer', id, error })
  }
})

test('a page that answers no ping is disconnected', () => {
  const { add, alarms } = scene()
  const [gone, alive] = [add(), add()]
  Object.assign(gone, { ping: () => {} })
  Object.assign(alive, { ping: () => {} })
  for (const expected of [1, 3]) {
    for (const ring of alarms) ring()
    alive.emit('pong')
    deepEqual([gone.readyState, alive.readyState], [expected, 1])
  }
})

test('the observers of a voter are forgotten ten seconds after its last report', () => {
  let nowMs = 0
  const reports = new ObserverReports({ ...systemClock, monotonicMs: () => nowMs })
  for (const voter of [1, 2, 1]) {
    reports.set(voter, [{ id: 20 + voter, host: 'h' }])
    nowMs += 5000
  }
  deepEqual(reports.all(), [{ id: 21, host: 'h' }])
})

const HOST = '127.0.0.1'

/** The URL of an AdminServer with this view. */
async function serve(t: TestContext, changes: Partial<AdminView>): Promise<string> {
  // A busy machine must not turn an answer into a time-out.
  t.mock.method(AbortSignal, 'timeout', () => new AbortController().signal)
  const slices = new TimeSlicer({ monotonicMs: () => 0 }, systemTimers)
  const options = { view: fakeView(changes), slices, clock: systemClock, log: NO_LOG }
  const server = await startAdminServer(
    { ...options, trustsForwardedFor: false, commandUrl: '/commands' },
    { host: HOST, port: 0, idleTimeoutMs: 30_000 },
  )
  t.after(() => server.close())
  return `http://${HOST}:${server.port}`
}

test('a query needs the right to read every znode, and its login goes only to listed members', async t => {
  const gotLogin: number[] = []
  const urls = new Map<number, string>()
  for (const id of [2, NEIGHBOUR, 9]) {
    const hasRight: AdminView['hasRight'] = (_right, { login }) => {
      if (login !== undefined) gotLogin.push(id)
      return login !== undefined
    }
    urls.set(id, await serve(t, { hasRight }))
  }
  const members = [1, 2, NEIGHBOUR].map(id => ({ ...FAKE_QUORUM.members[0]!, id }))
  const view: Partial<AdminView> = {
    quorum: () => ({ ...FAKE_QUORUM, peerId: 1, members }),
    hasRight: (_right, { login }) => login?.auth === 'super:x',
  }
  const page = scene(view, urls).add()
  const answerTo = async (id: number, auth?: string): Promise<unknown> => {
    const find = () => page.sent.find(text => text.startsWith(`{"type":"answer","id":${id},`))
    page.emit('message', JSON.stringify({ ask: 'expiries', id, auth }))
    await until(() => find() !== undefined)
    return JSON.parse(find()!)
  }
  partialDeepStrictEqual(await answerTo(1, 'digest eve:x'), { needsLogin: true })
  partialDeepStrictEqual(await answerTo(2, 'digest super:x'), {
    missing: [{ member: NEIGHBOUR }, { member: 9, reason: NEEDS_LOGIN }],
  })
  deepEqual(gotLogin, [2])
})

test('the clients of another member have exact ids, and are asked for again after two seconds', async t => {
  const { sessionId } = FAKE_CONNECTION
  const watches = [
    ['/', 'recursive'],
    ['/parent', 'children'],
  ] as const
  const url = await serve(t, {
    connections: isSecure => fakeView().connections(!isSecure),
    watches: () => watches.map(watch => [sessionId, [watch]]),
  })
  let nowMs = 0
  const remote = new RemoteClients({ ...systemClock, monotonicMs: () => nowMs })
  const clients = await remote.ask(new Map([[2, { admin: new AdminClient(url), auth: undefined }]]))
  deepEqual(clients, [
    {
      member: 2,
      sessions: [{ sessionId, address: '127.0.0.1:43048', timeoutMs: 10_000 }],
      watches: { bySession: new Map([[sessionId, watches]]), hasChildWatches: true },
    },
  ])
  equal(await remote.ask(new Map()), clients)
  nowMs = 2001
  deepEqual(await remote.ask(new Map()), [])
})

test('a probe believes only the expected member, and never links to an unlisted observer', {
  timeout: 30_000,
}, async t => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const srvr = createServer(socket => socket.resume().end('Mode: follower\n'))
  t.after(() => srvr.close())
  await once(srvr.listen(0, HOST), 'listening')
  const { port } = srvr.address() as AddressInfo
  // Member 2 leads and serves observer 4. All URLs lead to member 2.
  const members = [1, 2, 3].map(id => ({
    ...FAKE_QUORUM.members[0]!,
    id,
    clientAddress: { host: '0.0.0.0', port },
  }))
  const quorum = { ...FAKE_QUORUM, members, leaderId: 2 }
  const url = await serve(t, {
    quorum: () => ({ ...quorum, peerId: 2 }),
    mode: () => 'leader',
    configuration: () => ({ ...fakeView().configuration(), serverId: 2 }),
  })
  const { admin } = testConfig({
    'dashboard.enabled': true,
    'dashboard.members': [1, 2, 3, 4].map(id => `${id}=${url}`).join(),
    'dashboard.links': '2=http://outside',
  })
  const probe = new MemberProbe(
    fakeView({
      quorum: () => ({ ...quorum, role: 'following', observers: undefined }),
      mode: () => 'follower',
    }),
    admin,
  )
  const states = new Map<number, Member>([[1, probe.self()]])
  await new Promise<void>(resolve =>
    probe.others(state => {
      if (states.set(state.id, state).size === 4) resolve()
    }),
  )
  partialDeepStrictEqual(Object.fromEntries(states), {
    1: { role: 'following', isVoter: true, address: `${HOST}:${port}` },
    2: {
      role: 'leading',
      znodes: 8,
      admin: 'http://outside',
      disk: { freeBytes: 38e9, sizeBytes: 50e9 },
      memory: { limitBytes: 1000, treeBytes: 100, treeMaxBytes: 600 },
    },
    3: { role: 'following', znodes: null, admin: null },
    4: { role: 'observing', isVoter: false, admin: null },
  })
  deepEqual(probe.pageUrls(), [url, 'http://outside', url])
})

test("another member's AdminServer is expected at its host, with this member's port and scheme", () => {
  const members = [{ ...FAKE_QUORUM.members[0]!, quorumAddresses: [{ host: 'fd00::1', port: 1 }] }]
  const { admin } = testConfig({ 'admin.serverPort': 9, 'admin.forceHttps': true })
  const probe = new MemberProbe(fakeView({ quorum: () => ({ ...FAKE_QUORUM, members }) }), admin)
  equal(new URL(probe.adminUrls().get(1)!).origin, 'https://[fd00::1]:9')
})
