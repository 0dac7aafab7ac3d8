/** What the methods of a client send, and how they end. The test plays the server and the clock. */
import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { TestRandom } from '../lib/base/testing/random.ts'
import { ErrorCode } from '../lib/wire/errors.ts'
import {
  AddWatchMode,
  CreateMode,
  EventType,
  OpCode,
  WatcherType,
  Xid,
} from '../lib/wire/opcodes.ts'
import { intAt, Reader } from '../lib/wire/reader.ts'
import { readAcls } from '../lib/wire/records/data.ts'
import { connectResponse } from '../lib/wire/records/proto.ts'
import { Writer } from '../lib/wire/writer.ts'
import { ChildNameReader } from './child-list.ts'
import { ZkClient } from './client.ts'
import { type LinkEvents, SessionDriver } from './driver.ts'
import { op } from './multi.ts'
import type { Abortable } from './options.ts'
import { SESSION, type Sent, TIMEOUT_MS } from './testing/script.ts'
import { CREATOR_ONLY, OPEN } from './znodes.ts'

type Body = (writer: Writer) => unknown

/** A connected client with the chroot /app. */
function connected() {
  const links: LinkEvents[] = []
  const frames: Reader[] = []
  const alarms = new Set<{ atMs: number; call: () => void }>()
  let nowMs = 0
  const after = (ms: number, call: () => void) => {
    const alarm = { atMs: nowMs + ms, call }
    alarms.add(alarm)
    return { cancel: () => void alarms.delete(alarm) }
  }
  const send = (bytes: Uint8Array) => {
    for (let at = 0; at < bytes.length; at += 4 + intAt(bytes, at))
      frames.push(new Reader(bytes.slice(at + 4)))
  }
  const driver = new SessionDriver(
    {
      timeoutMs: TIMEOUT_MS,
      readOnly: false,
      renew: false,
      requestMaxBytes: 1000,
      sasl: undefined,
      auth: [],
    },
    {
      clock: { monotonicMs: () => nowMs },
      timers: { after, soon: call => queueMicrotask(call) },
      random: new TestRandom(1),
      hash: { digest: () => new Uint8Array(16) },
      transport: { server: 'zk', dial: link => links.push(link), hangUp: () => {}, send },
    },
  )
  const push = (write: Body) => {
    const writer = new Writer()
    const mark = writer.beginFrame()
    write(writer)
    writer.endFrame(mark)
    const bytes = writer.copy()
    for (let at = 0; at < bytes.length; at += 999)
      links.at(-1)!.received(bytes.subarray(at, at + 999))
  }
  const accept = (timeOut: number) => {
    links.at(-1)!.opened()
    frames.length = 0
    push(writer =>
      connectResponse.write(writer, {
        protocolVersion: 0,
        timeOut,
        sessionId: SESSION.id,
        passwd: SESSION.password,
        readOnly: false,
      }),
    )
  }
  const pass = async (ms: number) => {
    nowMs += ms
    for (const alarm of alarms) if (alarm.atMs <= nowMs && alarms.delete(alarm)) alarm.call()
    await setImmediate()
  }
  const sent = async (): Promise<Sent[]> => {
    await setImmediate()
    return frames.splice(0).map(body => ({ xid: body.int(), type: body.int(), body }))
  }
  const reply = (xid: number, err = 0, body: Body = () => {}) =>
    push(writer => body(writer.int(xid).long(1n).int(err)))
  const lose = () => links.at(-1)!.lost('the cable is cut')
  driver.start()
  accept(TIMEOUT_MS)
  return {
    zk: new ZkClient(driver, '/app'),
    links,
    alarms,
    accept,
    pass,
    sent,
    reply,
    lose,
    types: async () => (await sent()).map(({ type }) => type),
    /** Answers all requests, and returns them. */
    answer: async (err = 0, body?: Body) => {
      const requests = await sent()
      for (const { xid } of requests) reply(xid, err, body)
      return requests
    },
    /** A timeout of 0 says that the session has expired. */
    reconnect: async (timeOut = TIMEOUT_MS) => {
      lose()
      await pass(0)
      accept(timeOut)
    },
  }
}

type Methods = Record<string, (zk: ZkClient, options: Abortable) => Promise<unknown>>

const WRITES: Methods = {
  create: (zk, options) => zk.create('/a', null, options),
  parents: (zk, options) => zk.create('/a', null, { ...options, parents: true }),
  createOrSet: (zk, options) => zk.createOrSet('/a', null, options),
  delete: (zk, options) => zk.delete('/a', options),
  recursive: (zk, options) => zk.delete('/a', { ...options, recursive: true }),
  setJson: (zk, options) => zk.setJson('/a', 1, options),
  setAcl: (zk, options) => zk.setAcl('/a', OPEN, options),
  multi: (zk, options) => zk.multi([op.check('/a')], options),
  reconfig: (zk, options) => zk.reconfig(options),
}
const READS: Methods = {
  ...Object.fromEntries(
    (
      [
        'exists',
        'getJson',
        'getChildren',
        'getAcl',
        'getAllChildrenNumber',
        'getEphemerals',
        'sync',
        'addWatch',
      ] as const
    ).map(name => [name, (zk: ZkClient, options: Abortable) => zk[name]('/a', options)]),
  ),
  multiRead: (zk, options) => zk.multiRead([op.getData('/a')], options),
  updateJson: (zk, options) => zk.updateJson('/a', () => 1, options),
  removeWatches: (zk, options) => zk.removeWatches('/a', 'any', options),
  follow: (zk, options) => zk.follow('/a', options).next(),
  list: (zk, { signal }) => ChildNameReader.open(zk, '/a', signal),
  getConfig: (zk, options) => zk.getConfig(options),
  whoAmI: (zk, options) => zk.whoAmI(options),
}

test('each method uses the chroot, and only reads are sent again after a lost connection', async () => {
  for (const [name, call] of Object.entries({ ...WRITES, ...READS })) {
    const { zk, sent, reconnect, answer } = connected()
    const { signal } = new AbortController()
    const isWrite = name in WRITES
    const failed = rejects(
      call(zk, { signal }),
      { code: isWrite ? 'connectionLoss' : 'noAuth', mayHaveHappened: isWrite },
      name,
    )
    const bytes = Buffer.from((await sent())[0]!.body.bytes)
    equal(bytes.includes('/app/'), !['reconfig', 'getConfig', 'whoAmI'].includes(name), name)
    await reconnect()
    await answer(ErrorCode.noAuth)
    await failed
    deepEqual(getEventListeners(signal, 'abort'), [], name)
  }
})

test('a request that is aborted while it waits for a connection is never sent', async () => {
  for (const [name, call] of Object.entries({ ...WRITES, ...READS })) {
    const { zk, lose, reconnect, types } = connected()
    const aborter = new AbortController()
    lose()
    const failed = rejects(call(zk, { signal: aborter.signal }), { name: 'AbortError' }, name)
    aborter.abort()
    await reconnect()
    deepEqual(await types(), [], name)
    await failed
  }
})

test('each kind of znode is created with its flag, data and ACL', async () => {
  const { zk, sent } = connected()
  for (const [options, flags] of [
    [{ mode: 'ephemeral', sequential: true }, CreateMode.ephemeralSequential],
    [{ mode: 'container' }, CreateMode.container],
    [{ ttlMs: 7 }, CreateMode.persistentWithTtl],
    [{ ttlMs: 7, sequential: true }, CreateMode.persistentSequentialWithTtl],
  ] as const) {
    void zk.create('/a', 'x', { ...options, acl: CREATOR_ONLY })
    const { body } = (await sent())[0]!
    deepEqual(
      [body.text(), body.text(), readAcls(body)?.[0]?.id.scheme, body.int()],
      ['/app/a', 'x', 'auth', flags],
    )
    if ('ttlMs' in options) equal(body.long(), 7n)
  }
})

test('a reconfiguration sends each list in its own field', async () => {
  const { zk, sent } = connected()
  void zk.reconfig({ joining: ['a', 'b'], leaving: [1, 2], fromConfig: 0n })
  void zk.reconfig({ members: ['c', 'd'] })
  deepEqual(
    (await sent()).map(({ body }) => [body.string(), body.string(), body.string(), body.long()]),
    [
      ['a,b', '1,2', null, 0n],
      [null, null, 'c,d', -1n],
    ],
  )
})

test('a write may have happened if its answer is unreadable, late, or cut off by close', async () => {
  const endings: Record<string, (server: ReturnType<typeof connected>) => Promise<unknown>> = {
    marshallingError: ({ answer }) => answer(),
    requestTimeout: ({ pass }) => pass(TIMEOUT_MS),
    closing: ({ zk, pass }) => Promise.all([zk.close(), pass(3000)]),
  }
  for (const [code, end] of Object.entries(endings)) {
    const server = connected()
    await Promise.all([
      rejects(server.zk.setData('/a', ''), { code, mayHaveHappened: true }),
      rejects(server.zk.getData('/a'), { code, mayHaveHappened: false }),
      setImmediate().then(() => end(server)),
    ])
  }
})

test('addAuth fails after the timeout, and with the end of the session', async () => {
  const { zk, lose, pass } = connected()
  lose()
  await Promise.all([
    rejects(zk.addAuth('digest', 'a:b'), { code: 'requestTimeout' }),
    pass(TIMEOUT_MS),
  ])
  await Promise.all([
    rejects(zk.addAuth('digest', 'a:b'), { code: 'sessionExpired' }),
    pass(TIMEOUT_MS / 2),
  ])
  await rejects(zk.addAuth('digest', 'a:b'), { code: 'sessionExpired' })
})

test('listeners hear their own events, and nothing of an earlier connection', async () => {
  const { zk, links, accept, pass, lose } = connected()
  const heard: string[] = []
  const removed = () => heard.push('removed')
  zk.once('state', state => {
    heard.push(`once ${state}`)
    zk.off('state', removed)
  })
  zk.on('state', removed)
  for (const event of ['connected', 'doubt', 'certain'] as const)
    zk.on(event, () => heard.push(event))
  lose()
  await pass(TIMEOUT_MS)
  accept(TIMEOUT_MS)
  links[0]!.lost('late')
  links[0]!.received(new Uint8Array(99))
  deepEqual(heard, ['once connecting', 'doubt', 'connected', 'certain'])
  equal(zk.state, 'connected')
})

test('a session is guarded until each guard has ended, also if one is ended twice', async () => {
  const { zk, pass, answer, types } = connected()
  const [first, second] = [zk.guardSession(), zk.guardSession()]
  first()
  first()
  await pass(TIMEOUT_MS / 10)
  equal((await answer())[0]?.type, OpCode.sync)
  second()
  await pass(TIMEOUT_MS / 10)
  deepEqual(await types(), [])
})

test('a back-off doubles up to two seconds, and ends early with a new state', async () => {
  for (const [failures, maxMs] of [
    [1, 100],
    [2, 200],
    [99, 2000],
  ] as const) {
    const { zk, pass, lose } = connected()
    let ended = 0
    void zk.backOff(failures).then(() => ended++)
    await pass(maxMs / 2 - 1)
    equal(ended, 0)
    await pass(maxMs / 2)
    equal(ended, 1)
    void zk.backOff(failures).then(() => ended++)
    lose()
    await pass(0)
    equal(ended, 2)
  }
})

test('a loop gets its queued events, then the expiry once, and no timer stays', async () => {
  const { zk, answer, reply, reconnect, alarms } = connected()
  const [busy, idle] = await Promise.all([
    zk.addWatch('/a', { recursive: true }),
    zk.addWatch('/b'),
    answer(0, writer => writer.int(0)),
  ])
  for (const path of ['/app/a/1', '/app/a/2'])
    reply(Xid.notification, 0, writer => writer.int(EventType.nodeCreated).int(3).string(path))
  await Promise.all([rejects(idle.next(), { code: 'sessionExpired' }), reconnect(0)])
  for (const path of ['/a/1', '/a/2']) equal((await busy.next()).value?.path, path)
  await rejects(busy.next(), { code: 'sessionExpired' })
  deepEqual([(await busy.next()).done, alarms.size], [true, 0])
})

test('a client leaves a server that refuses to restore its watches', () => {
  for (const err of [ErrorCode.quotaExceeded, ErrorCode.throttledOp]) {
    const { zk, reply } = connected()
    reply(Xid.setWatches, err)
    equal(zk.state, 'connecting')
  }
})

test('a recursive watch that an older server has replaced is added again, and told so', async () => {
  const { zk, answer, sent, reply } = connected()
  const heard: string[] = []
  await Promise.all([
    zk.addWatch('/a', { recursive: true, watch: ({ type }) => heard.push(type) }),
    answer(0, writer => writer.int(0)),
  ])
  const added = zk.addWatch('/a')
  const requests = await sent()
  for (const { xid, type } of requests)
    reply(xid, type === OpCode.checkWatches ? ErrorCode.noWatcher : 0, writer => writer.int(0))
  await added
  const { body } = requests.at(-1)!
  deepEqual(
    [body.text(), body.int(), heard],
    ['/app/a', AddWatchMode.persistentRecursive, ['reconnected']],
  )
  await rejects(zk.removeWatches('/a', 'children'), { code: 'noWatcher' })
})

test('watches are removed by type, after an aborted read, and without a connection', async () => {
  const { zk, answer, sent, lose, reconnect, types } = connected()
  for (const type of ['children', 'data', 'any', 'persistent', 'recursive'] as const) {
    const [, [request]] = await Promise.all([zk.removeWatches('/a', type), answer()])
    deepEqual(
      [request?.body.text(), request?.body.int()],
      ['/app/a', WatcherType[type === 'recursive' ? 'persistentRecursive' : type]],
    )
  }
  await Promise.all([zk.exists('/a', { watch: () => {} }), answer(ErrorCode.noNode)])
  lose()
  deepEqual(await zk.removeWatches('/a', 'data', { local: true }), ['exist'])
  await reconnect()
  deepEqual(await types(), [])
  const aborter = new AbortController()
  await Promise.all([
    rejects(zk.getData('/a', { watch: () => {}, signal: aborter.signal })),
    sent().then(() => aborter.abort()),
  ])
  deepEqual(await types(), [OpCode.removeWatches])
})

test('a long list of children is read in parts, which have each name once', async () => {
  const { zk, answer } = connected()
  const names = Array.from({ length: 300 }, (_, i) => String(i).padStart(300, '0'))
  const send = () =>
    answer(0, writer => names.reduce((to, name) => to.string(name), writer.int(names.length)))
  const [list] = await Promise.all([ChildNameReader.open(zk, '/a'), send()])
  deepEqual([list.listBytes, list.heldBytes], [300 * 304, 0])
  const found: string[] = []
  while (list.hasMore) {
    await Promise.all([list.readMore('/a', 30_000), send()])
    ok(list.heldBytes < list.listBytes)
    for (let name = list.next(); !name.done; name = list.next()) found.push(name.value)
  }
  deepEqual(found.sort(), names)
})

test('each addAuth gets its own answer, also if an earlier one was lost', async () => {
  const { zk, reconnect, answer } = connected()
  const added: string[] = []
  const add = (auth: string) => void zk.addAuth('digest', auth).then(() => added.push(auth))
  add('a:1')
  await reconnect()
  add('b:2')
  await answer()
  await setImmediate()
  deepEqual(added, ['a:1', 'b:2'])
})
