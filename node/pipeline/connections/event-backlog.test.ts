/** Persistent watchers that share their events, and take them in their own turns. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { AddWatchMode, EventType, OpCode, Perms, WatcherType } from '../../../lib/wire/opcodes.ts'
import { parentOf } from '../../../lib/wire/paths.ts'
import type { Acl } from '../../../lib/wire/records/data.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import type { AnyPath } from '../../tree/encoded-path.ts'
import { SHARED_WATCHERS_MIN, WatchMode } from '../../tree/watches/watch-table.ts'
import type { TestClient } from '../testing/client.ts'
import { TimedMember } from '../testing/loop.ts'
import { addWatch, watchersOf } from '../testing/watchers.ts'

const { nodeChildrenChanged, nodeCreated, nodeDataChanged, nodeDeleted } = EventType
const { persistent, persistentRecursive } = AddWatchMode
const SECRET = { scheme: 'ip', id: '10.0.0.1' }
const SECRET_ACL = [
  { perms: Perms.all & ~Perms.read, scheme: 'world', id: 'anyone' },
  { perms: Perms.read, ...SECRET },
]
/** A few events of the long path are enough to be streamed instead of copied. */
const PATHS = ['/a', '/a/b', '/a/b/c', `/a/${'long'.repeat(1500)}`, '/d']

/** Its value is streamed from the tree, between the events. */
const LARGE = '/large'

function createSecret(client: TestClient, path: string): void {
  const { type, write } = requestOf('create', { path, data: null, acl: SECRET_ACL, flags: 0 })
  client.ask(type, write)
}

/** Works out each client's events from its watches and permissions at the moment of the change. */
function expectEvents({ database: { watches } }: TimedMember, clients: readonly TestClient[]) {
  const expected = new Map(clients.map(client => [client, [] as string[]]))
  const expect = (type: EventType, anyPath: AnyPath, acl: readonly Acl[], zxid: bigint): void => {
    const path = typeof anyPath === 'string' ? anyPath : anyPath.text
    for (const [{ connection }, events] of expected) {
      const ofChildren = type === nodeChildrenChanged
      let modes = ofChildren ? 0 : watches.data.modes(path, connection)
      if (ofChildren || type === nodeDeleted) modes |= watches.child.modes(path, connection)
      for (let above = ofChildren ? '/' : path; above !== '/'; ) {
        above = parentOf(above) || '/'
        modes |= watches.data.modes(above, connection) & WatchMode.recursive
      }
      if (modes !== 0 && connection.mayRead(acl)) events.push(`${type} ${path} ${zxid}`)
    }
  }
  for (const [method, type] of [
    ['created', nodeCreated],
    ['deleted', nodeDeleted],
  ] as const) {
    const fire = watches[method].bind(watches)
    watches[method] = (path, acl, parent, parentAcl, zxid) => {
      expect(type, path, acl, zxid)
      expect(nodeChildrenChanged, parent, parentAcl, zxid)
      fire(path, acl, parent, parentAcl, zxid)
    }
  }
  const dataChanged = watches.dataChanged.bind(watches)
  watches.dataChanged = (path, acl, zxid) => {
    expect(nodeDataChanged, path, acl, zxid)
    dataChanged(path, acl, zxid)
  }
  return expected
}

function playAtRandom(seed: number): void {
  const random = new TestRandom(seed)
  const member = new TimedMember()
  const { pipeline } = member
  const writer = member.connect()
  writer.create(LARGE, new Uint8Array(40_000))
  const clients = watchersOf(member, 4 * SHARED_WATCHERS_MIN, '/')
  for (const client of clients) {
    if (random.oneIn(2)) {
      const sendParts = (parts: Uint8Array[]) => {
        const bytes = new Uint8Array(Buffer.concat(parts))
        return client.send(bytes, bytes.length)
      }
      Object.assign(client, { sendParts })
    }
    for (const path of ['/a', '/a/b']) {
      for (const mode of [persistent, persistentRecursive]) {
        if (random.int(3) === 0) addWatch(client, path, mode)
      }
    }
  }
  const expected = expectEvents(member, clients)
  const setGate = (endMs: number) => pipeline.cycle(() => pipeline.gate.openUntil(endMs, false))
  const ofClients: ((client: TestClient, path: string) => unknown)[] = [
    (client, path) => addWatch(client, path, random.int(2)),
    (client, path) => client.read(random.pick([OpCode.exists, OpCode.getChildren]), path, true),
    client => {
      const path = random.pick(['/', '/a'])
      client.ask(OpCode.removeWatches, out => out.string(path).int(WatcherType.any))
    },
    (client, path) => client.setData(path, null),
    client => client.read(OpCode.getData, LARGE),
    client => client.ping(),
    client => pipeline.cycle(() => client.connection.addId(SECRET)),
    client => (client.isReading = false),
    client => client.drain(random.int(30_000)),
    client => random.int(10) === 0 && client.cut(),
    () => setGate(random.int(4) === 0 ? 0 : Number.POSITIVE_INFINITY),
  ]
  const ofWriter: ((path: string) => unknown)[] = [
    path => writer.create(path),
    path => createSecret(writer, path),
    path => writer.delete(path),
    path => Array.from({ length: random.int(8) }, () => writer.setData(path, null)),
    () => member.durable(random.int(20)),
    () => member.useUpSlice(),
    () => random.int(3) === 0 && member.loop.endRound(),
  ]
  for (let step = 0; step < 300; step++) {
    const path = random.pick(PATHS)
    if (random.int(3) === 0) random.pick(ofClients)(random.pick(clients), path)
    else random.pick(ofWriter)(path)
  }
  setGate(Number.POSITIVE_INFINITY)
  member.finish()
  for (const client of clients.filter(({ isOpen }) => isOpen)) {
    client.isReading = true
    client.drain()
  }
  member.finish()
  for (const [client, events] of expected) {
    assert.deepEqual(client.events, client.isOpen ? events : events.slice(0, client.events.length))
    let shownZxid = 0n
    for (const { kind, zxid } of client.received) {
      if (kind === 'reply') shownZxid = zxid
      else assert.ok(zxid > shownZxid, 'an event comes before every reply that shows its change')
    }
  }
  member.checkQuiet()
  assert.equal(member.database.watches.feeds.bytes, 0)
}

test('each watcher gets its events once, in order, and before the replies that show them', () => {
  fc.assert(fc.property(fc.noShrink(fc.integer()), playAtRandom), { numRuns: 25 })
})

function burst(count: number, paths = ['/a']) {
  const member = new TimedMember()
  const writer = member.connect()
  for (const path of paths) writer.create(path)
  const watchers = watchersOf(member, 40, '/')
  for (let i = 0; i < count; i++) writer.setData(paths[i % paths.length]!, null)
  member.loop.runUntilIdle()
  member.useUpSlice()
  member.settle()
  return { member, waiting: watchers.filter(({ events }) => events.length === 0), writer }
}

test('a watcher that waits for its turn needs only a cursor, and then gets all events in one write', () => {
  const { member, waiting } = burst(900)
  assert.ok(waiting.length > 20)
  const writes = waiting.map(client => test.mock.method(client, 'send').mock)
  for (const { connection } of waiting) assert.ok(connection.queuedBytes() < 100)
  member.finish()
  for (const { events } of waiting) assert.equal(events.length, 900)
  for (const each of writes) assert.equal(each.callCount(), 1)
})

test('a direct event costs the same however far its watcher is behind', t => {
  const member = new TimedMember()
  const { watches } = member.database
  const writer = member.connect()
  for (const path of ['/a', '/b']) createSecret(writer, path)
  writer.create('/b/open')
  const watchers = watchersOf(member, 40, '/a')
  for (const client of watchers) {
    member.pipeline.cycle(() => client.connection.addId(SECRET))
    addWatch(client, '/b', persistentRecursive)
    client.read(OpCode.exists, '/end', true)
  }
  for (let i = 0; i < 900; i++) writer.setData(i % 2 === 0 ? '/a' : '/b/open', null)
  writer.create('/end')
  member.loop.runUntilIdle()
  member.useUpSlice()
  // The ACL alternates, so each event that is looked at costs one check.
  const checks = watchers.map(({ connection }) => t.mock.method(connection, 'mayRead').mock)
  const checkCount = (): number => checks.reduce((sum, each) => sum + each.callCount(), 0)
  let inCommit = 0
  const created = watches.created.bind(watches)
  watches.created = (...change) => {
    created(...change)
    inCommit = checkCount()
  }
  member.settle()
  assert.equal(inCommit, watchers.length)
  assert.ok(checkCount() < (900 * watchers.length) / 2, 'most watchers wait for their turn')
  member.finish()
  for (const { events } of watchers) {
    assert.equal(events.length, 901)
    assert.match(events.at(-1)!, /^1 \/end /)
  }
})

test('the statistics count shared events like others', () => {
  const { member, waiting } = burst(900)
  member.finish()
  const [{ connection, received, events }] = waiting as [TestClient]
  assert.equal(connection.stats.sent, received.length + 1)
  const eventBytes = 28 + '/a'.length
  assert.equal(member.pipeline.metrics.watch_bytes.value, 40 * events.length * eventBytes)
})

test('a client that authenticates gets no events of earlier changes that it could not read', () => {
  const { member, waiting, writer } = burst(1)
  const [late, early] = waiting as [TestClient, TestClient]
  member.pipeline.cycle(() => early.connection.addId(SECRET))
  createSecret(writer, '/secret')
  member.loop.endRound()
  member.useUpSlice()
  late.otherQueuedBytes = early.otherQueuedBytes = 1 << 16
  member.finish()
  for (const client of [late, early]) {
    member.pipeline.cycle(() => client.connection.addId(SECRET))
    client.otherQueuedBytes = 0
    client.drain()
  }
  member.finish()
  const seesSecret = ({ events }: TestClient) => events.some(event => event.includes('/secret'))
  assert.deepEqual([seesSecret(late), seesSecret(early)], [false, true])
})

test('a watcher of hundreds of shared paths gets their events in order', () => {
  const member = new TimedMember()
  const writer = member.connect()
  const paths = Array.from({ length: 600 }, (_, i) => `/${i}`)
  const watchers = watchersOf(member, SHARED_WATCHERS_MIN, '/')
  for (const client of watchers) for (const path of paths) addWatch(client, path, persistent)
  const expected = expectEvents(member, watchers)
  for (const path of paths) writer.create(path)
  for (const path of paths.toReversed()) writer.delete(path)
  member.finish()
  for (const [{ events }, wanted] of expected) assert.deepEqual(events, wanted)
})

test('the rest of a long backlog is withheld when the member loses its lease', () => {
  const { member, waiting } = burst(100, [PATHS[0]!, PATHS[3]!])
  const { pipeline } = member
  const client = waiting[0]!
  client.isReading = false
  member.finish()
  pipeline.gate.close()
  client.isReading = true
  client.drain()
  member.finish()
  assert.ok(client.events.length > 0 && client.events.length < 100)
  pipeline.cycle(() => pipeline.gate.openUntil(Number.POSITIVE_INFINITY, false))
  member.finish()
  assert.equal(client.events.length, 100)
})
