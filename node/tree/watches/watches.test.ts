import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { EventType } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { type Acl, OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { dataViewOf } from '../../../lib/wire/views.ts'
import { EncodedPath } from '../encoded-path.ts'
import { type Watcher, WatchMode } from './watch-table.ts'
import { Watches } from './watches.ts'

const CLOSED_ACL: readonly Acl[] = [{ perms: 31, id: { scheme: 'digest', id: 'u:x' } }]

class Client implements Watcher {
  readonly name: string
  readonly mayReadClosed: boolean
  events: string[] = []
  constructor(name: string, mayReadClosed: boolean) {
    this.name = name
    this.mayReadClosed = mayReadClosed
  }
  notify(frame: Uint8Array, length: number): void {
    const reader = new Reader(frame.slice(0, length))
    assert.equal(reader.int(), length - 4)
    assert.equal(reader.int(), -1)
    const zxid = reader.long()
    assert.equal(reader.int(), 0)
    const type = reader.int()
    assert.equal(reader.int(), 3)
    this.events.push(`${type} ${reader.text()} ${zxid}`)
    assert.equal(reader.remaining, 0)
  }
  follow(): boolean {
    return assert.fail('so few watchers share no feed')
  }
  cursorIn(): undefined {}
  mayRead(acl: readonly Acl[]): boolean {
    return acl === OPEN_ACL || this.mayReadClosed
  }
}

type TableName = 'data' | 'child'

interface Registration {
  readonly table: TableName
  readonly path: string
  readonly client: Client
  readonly mode: number
}

/**
 * A literal implementation of client.md "Events of each operation", over a list of registrations.
 */
class NaiveWatches {
  list: Registration[] = []

  add(one: Registration): void {
    if (!this.list.some(other => same(one, other))) this.list.push(one)
  }

  remove(table: TableName, path: string, client: Client, modes: number): void {
    this.list = this.list.filter(
      one =>
        one.table !== table ||
        one.path !== path ||
        one.client !== client ||
        (one.mode & modes) === 0,
    )
  }

  /** The clients that are notified; one-shot registrations at the path are consumed. */
  collect(table: TableName, path: string, type: number): Set<Client> {
    const reached = new Set<Client>()
    for (const one of this.list) {
      if (one.table !== table) continue
      const isRecursive = one.mode === WatchMode.recursive
      const below = one.path === '/' ? path !== '/' : path.startsWith(`${one.path}/`)
      if (one.path === path && !(isRecursive && type === EventType.nodeChildrenChanged)) {
        reached.add(one.client)
      }
      if (below && isRecursive && type !== EventType.nodeChildrenChanged) reached.add(one.client)
    }
    this.list = this.list.filter(
      one => one.table !== table || one.path !== path || one.mode !== WatchMode.standard,
    )
    return reached
  }

  fire(table: TableName, type: number, path: string, acl: readonly Acl[]): [Client, string][] {
    return this.#told(this.collect(table, path, type), type, path, acl)
  }

  delete(path: string, acl: readonly Acl[]): [Client, string][] {
    const reached = this.collect('data', path, EventType.nodeDeleted)
    for (const client of this.collect('child', path, EventType.nodeDeleted)) reached.add(client)
    return this.#told(reached, EventType.nodeDeleted, path, acl)
  }

  #told(reached: Set<Client>, type: number, path: string, acl: readonly Acl[]): [Client, string][] {
    return [...reached]
      .filter(client => client.mayRead(acl))
      .map(client => [client, `${type} ${path}`])
  }
}

function same(a: Registration, b: Registration): boolean {
  return a.table === b.table && a.path === b.path && a.client === b.client && a.mode === b.mode
}

const PATHS = ['/', '/a', '/a/b', '/a/b/c', '/ab', '/b', '/a/c'] as const

function parentOf(path: string): string {
  return path.lastIndexOf('/') === 0 ? '/' : path.slice(0, path.lastIndexOf('/'))
}

/** Applies one change to both implementations, and returns the events that each client must get. */
function change(
  random: TestRandom,
  watches: Watches,
  naive: NaiveWatches,
  zxid: bigint,
): [Client, string][] {
  const path = random.pick(PATHS.slice(1))
  const parent = parentOf(path)
  const acl = random.oneIn(3) ? CLOSED_ACL : OPEN_ACL
  const parentAcl = random.oneIn(3) ? CLOSED_ACL : OPEN_ACL
  switch (random.int(3)) {
    case 0:
      watches.created(path, acl, parent, parentAcl, zxid)
      return [
        ...naive.fire('data', EventType.nodeCreated, path, acl),
        ...naive.fire('child', EventType.nodeChildrenChanged, parent, parentAcl),
      ]
    case 1:
      watches.deleted(path, acl, parent, parentAcl, zxid)
      return [
        ...naive.delete(path, acl),
        ...naive.fire('child', EventType.nodeChildrenChanged, parent, parentAcl),
      ]
    default:
      watches.dataChanged(path, acl, zxid)
      return naive.fire('data', EventType.nodeDataChanged, path, acl)
  }
}

function assertTables(watches: Watches, naive: NaiveWatches, clients: readonly Client[]): void {
  for (const table of ['data', 'child'] as const) {
    const own = naive.list.filter(one => one.table === table)
    const pairs = new Set(own.map(one => `${one.path} ${one.client.name}`))
    assert.equal(watches[table].size, pairs.size)
    assert.equal(watches[table].pathCount, new Set(own.map(one => one.path)).size)
    assert.equal(watches[table].watcherCount, new Set(own.map(one => one.client)).size)
    const listed = [...watches[table].byPath].flatMap(([path, watchers]) =>
      [...watchers.keys()].map(watcher => `${path} ${(watcher as Client).name}`),
    )
    assert.deepEqual(listed.sort(), [...pairs].sort())
    for (const client of clients) {
      for (const path of PATHS) {
        const modes = own
          .filter(one => one.client === client && one.path === path)
          .reduce((bits, one) => bits | one.mode, 0)
        assert.equal(watches[table].modes(path, client), modes)
      }
    }
  }
}

for (const numRuns of [6, 60]) {
  const tags = numRuns > 6 ? ['slow'] : []
  test(`watches fire as specified, for any registrations and changes (runs: ${numRuns})`, {
    tags,
  }, () => {
    let fired = 0
    fc.assert(
      fc.property(fc.integer(), seed => {
        const random = new TestRandom(seed)
        const watches = new Watches(7)
        const naive = new NaiveWatches()
        let counted = 0
        watches.onFired((_type, notified) => (counted += notified))
        const clients = [new Client('x', true), new Client('y', false), new Client('z', true)]
        let told = 0
        for (let i = 1; i <= 200; i++) {
          const table = random.pick(['data', 'child'] as const)
          const path = random.pick(PATHS)
          const client = random.pick(clients)
          const mode = random.pick([1, 1, 2, table === 'data' ? 4 : 1])
          switch (random.int(8)) {
            case 0:
              watches[table].remove(path, client, mode)
              naive.remove(table, path, client, mode)
              break
            case 1:
              if (!random.oneIn(4)) break
              Array.from(watches.removeWatcher(client))
              naive.list = naive.list.filter(one => one.client !== client)
              break
            case 2:
            case 3:
            case 4:
              watches[table].add(path, client, mode)
              naive.add({ table, path, client, mode })
              break
            default: {
              const expected = change(random, watches, naive, BigInt(i))
              for (const one of clients) {
                const own = expected
                  .filter(([to]) => to === one)
                  .map(([, event]) => `${event} ${i}`)
                assert.deepEqual(one.events, own)
                one.events = []
              }
              told += expected.length
            }
          }
          assertTables(watches, naive, clients)
        }
        assert.equal(counted, told)
        fired += told
      }),
      { numRuns, endOnFailure: true },
    )
    assert.ok(fired > (numRuns > 6 ? 2000 : 60), 'the check found nothing to check')
  })
}

test('a deletion notifies a connection once, though both its watches are consumed', () => {
  const watches = new Watches(7)
  const client = new Client('x', true)
  watches.data.add('/a', client, WatchMode.standard)
  watches.child.add('/a', client, WatchMode.standard)
  watches.deleted('/a', OPEN_ACL, '/', OPEN_ACL, 9n)
  assert.deepEqual(client.events, ['2 /a 9'])
  assert.equal(watches.size, 0)
})

test('an event without read permission is not sent, and its watch is consumed', () => {
  const watches = new Watches(7)
  const client = new Client('x', false)
  watches.data.add('/a', client, WatchMode.standard)
  watches.dataChanged('/a', CLOSED_ACL, 9n)
  watches.dataChanged('/a', OPEN_ACL, 10n)
  assert.deepEqual(client.events, [])
  assert.equal(watches.size, 0)
})

test('a connection finds each of its watches while their number grows and shrinks', () => {
  const watches = new Watches(7)
  const { data } = watches
  const [client, other] = [new Client('x', true), new Client('y', true)]
  const paths = Array.from({ length: 13_000 }, (_, i) => `/${i}`)
  for (const path of paths) data.add(path, other, WatchMode.persistent)
  const { footprintBytes } = data
  // These sizes cross the points at which an index is built, dropped and split into segments.
  for (const count of [8, 9, 4, 3, 9, 1000, 20, 13_000, 5, 0, 100]) {
    for (const path of paths.slice(0, count)) data.add(path, client, WatchMode.standard)
    for (const path of paths.slice(count, data.countOf(client)))
      data.collect(path, { watchers: [], feeds: [] }, true)
    assert.equal(data.countOf(client), count)
    const found = paths.filter(path => data.modes(path, client) === WatchMode.standard)
    assert.deepEqual(found, paths.slice(0, count))
  }
  const removal = watches.removeWatcher(client)
  removal.next()
  watches.dataChanged('/0', OPEN_ACL, 1n)
  Array.from(removal)
  assert.equal(data.size, paths.length)
  assert.equal(data.footprintBytes, footprintBytes)
})

test('the memory of watches counts for their connection until it ends', () => {
  const watches = new Watches(1)
  const [leaving, staying] = [0, 1].map(() => new Client('any', true))
  for (let i = 0; i < 100; i++)
    watches.data.add(`/${i}`.padEnd(500, 'x'), leaving!, WatchMode.standard)
  watches.child.add('/'.padEnd(5000, 'x'), staying!, WatchMode.standard)
  assert.ok(watches.bytesOf(leaving!) > 50_000 && watches.bytesOf(staying!) > 5000)
  assert.deepEqual(
    [watches.holdLessThan(watches.heldBytes), watches.holdLessThan(watches.heldBytes + 1)],
    [false, true],
  )
  const removal = watches.removeWatcher(leaving!)
  assert.equal(removal.next().done, false)
  assert.equal(watches.heldBytes, watches.bytesOf(staying!))
  Array.from(removal)
  assert.deepEqual([watches.size, watches.heldBytes], [1, watches.bytesOf(staying!)])
  assert.ok(watches.data.footprintBytes < 5000)
})

test('watches are listed by path and by connection, without those that end meanwhile', () => {
  const { data } = new Watches(1)
  const [a, b] = [0, 1].map(() => new Client('any', true))
  for (const path of ['/x', '/y', '/z']) data.add(path, a!, WatchMode.standard)
  data.add('/y', b!, WatchMode.persistent)
  assert.deepEqual(
    [...data.byPath].map(([path, all]) => `${path} ${all.size}`),
    ['/x 1', '/y 2', '/z 1'],
  )
  const listed: string[] = []
  for (const [, paths] of data.byWatcher)
    for (const path of paths) {
      listed.push(path)
      data.remove('/z', a!, WatchMode.standard)
      data.add('/new', b!, WatchMode.standard)
    }
  assert.deepEqual(listed, ['/x', '/y', '/y', '/new'])
})

test('malformed UTF-8 in a requested path is replaced at any position', () => {
  for (let at = 0; at < 6; at++) {
    const bytes = utf8Bytes('/abcde').with(at, 0xff)
    assert.equal(new EncodedPath().ofRequest(dataViewOf(bytes), 0, 6).length, 8)
  }
})
