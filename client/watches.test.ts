/** Which watches an event triggers, and which are restored on a new connection. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EventType, OpCode } from '../lib/wire/opcodes.ts'
import type { Stat } from '../lib/wire/records/data.ts'
import { setWatches2Request, setWatchesRequest } from '../lib/wire/records/proto.ts'
import { Chroot } from './chroot.ts'
import { Script } from './testing/script.ts'
import { type WatchEvent, Watches, type WatchKind } from './watches.ts'

const ALL = new Chroot('')
const KINDS = ['data', 'exist', 'child', 'persistent', 'recursive'] as const

/** The watches that receive an event at /a/b when watches of all kinds exist at /a and /a/b. */
function heard(type: number): { first: string[]; second: string[] } {
  const watches = new Watches()
  const calls: string[] = []
  for (const kind of KINDS) {
    for (const path of ['/a', '/a/b']) {
      watches.add(kind, path, () => calls.push(`${kind} ${path}`), ALL)
    }
  }
  watches.fire(type, '/a/b', 1n)
  const first = calls.splice(0)
  watches.fire(type, '/a/b', 2n)
  return { first, second: calls }
}

void test('one-shot watches hear of one event, the others of all', () => {
  const persistentWatches = ['persistent /a/b', 'recursive /a/b', 'recursive /a']
  for (const type of [EventType.nodeCreated, EventType.nodeDataChanged]) {
    const { first, second } = heard(type)
    assert.deepEqual(first, ['data /a/b', 'exist /a/b', ...persistentWatches])
    assert.deepEqual(second, persistentWatches)
  }
  const deleted = heard(EventType.nodeDeleted)
  assert.deepEqual(deleted.first, ['data /a/b', 'exist /a/b', 'child /a/b', ...persistentWatches])
  assert.deepEqual(deleted.second, persistentWatches)
  const children = heard(EventType.nodeChildrenChanged)
  assert.deepEqual(children.first, ['child /a/b', 'persistent /a/b'])
  assert.deepEqual(children.second, ['persistent /a/b'])
})

void test('a watcher with several watches is called once, with paths below its chroot', () => {
  const watches = new Watches()
  const events: WatchEvent[] = []
  const watcher = (event: WatchEvent): void => void events.push(event)
  const chroot = new Chroot('/app')
  for (const kind of KINDS) watches.add(kind, '/app/x', watcher, chroot)
  watches.add('recursive', '/app', watcher, chroot)
  watches.fire(EventType.nodeDeleted, '/app/x', 7n)
  watches.fire(EventType.nodeDeleted, '/app', -1n)
  assert.deepEqual(events, [
    { type: 'deleted', path: '/x', zxid: 7n },
    { type: 'deleted', path: '/', zxid: undefined },
  ])
})

void test('a new connection has the watches again, those of 3.6 only where there are some', () => {
  const script = Script.connected()
  const told: string[] = []
  const add = (kind: WatchKind, path: string): void => {
    script.watches.add(kind, path, ({ type }) => told.push(`${type} ${path}`), ALL)
  }
  add('data', '/d')
  add('exist', '/e')
  add('child', '/c')
  script.ask()
  script.reply(1, 0, 42n)
  script.sent()
  const reconnect = (): void => {
    script.lose()
    while (!script.isDialing) script.pass(10)
    script.open()
    script.accept()
  }
  reconnect()
  const [old] = script.sent()
  assert.equal(old?.type, OpCode.setWatches)
  const lists = { relativeZxid: 42n, data: ['/d'], exist: ['/e'], child: ['/c'] }
  assert.deepEqual(setWatchesRequest.read(old.body), lists)
  assert.deepEqual(told, [])
  add('persistent', '/p')
  add('recursive', '/r')
  reconnect()
  const [now] = script.sent()
  assert.equal(now?.type, OpCode.setWatches2)
  const more = { persistent: ['/p'], persistentRecursive: ['/r'] }
  assert.deepEqual(setWatches2Request.read(now.body), { ...lists, ...more })
  assert.deepEqual(told, ['reconnected /p', 'reconnected /r'])
  script.event(EventType.nodeDataChanged, '/d')
  assert.deepEqual(told.slice(2), ['dataChanged /d'])
})

void test('many watches are restored in requests that servers accept', () => {
  const watches = new Watches()
  const paths = Array.from({ length: 3000 }, (_, i) => `/${'x'.repeat(95)}${i}`)
  for (const path of paths) watches.add('data', path, () => {}, ALL)
  const requests = watches.toRestore(1n)
  assert.equal(requests.length, 3)
  assert.deepEqual(
    requests.flatMap(({ data }) => data ?? []),
    paths,
  )
})

void test('an event that comes before the answer to its read is not lost', () => {
  const watches = new Watches()
  const calls: string[] = []
  const note = ({ type, path }: WatchEvent): void => void calls.push(`${type} ${path}`)
  const stat = { czxid: 5n, mzxid: 5n, pzxid: 7n } as Stat
  const read = (kind: 'data' | 'exist' | 'child', type: number, zxid: bigint): string[] => {
    const done = watches.expect('/a')
    watches.fire(type, '/a', zxid)
    watches.addOnce(kind, '/a', note, ALL, kind === 'exist' ? undefined : stat)
    done()
    const early = calls.splice(0)
    watches.fire(EventType.nodeDeleted, '/a', 9n)
    return [...early, '|', ...calls.splice(0)]
  }
  const { nodeChildrenChanged, nodeCreated, nodeDataChanged, nodeDeleted } = EventType
  assert.deepEqual(read('child', nodeChildrenChanged, 8n), ['childrenChanged /a', '|'])
  assert.deepEqual(read('data', nodeDataChanged, 6n), ['dataChanged /a', '|'])
  assert.deepEqual(read('data', nodeDeleted, 6n), ['deleted /a', '|'])
  assert.deepEqual(read('exist', nodeCreated, 6n), ['created /a', '|'])
  // These belong to earlier watches: the answer contains the change, or the watch is of another
  // kind.
  assert.deepEqual(read('child', nodeChildrenChanged, 7n), ['|', 'deleted /a'])
  assert.deepEqual(read('data', nodeDataChanged, 5n), ['|', 'deleted /a'])
  assert.deepEqual(read('data', nodeChildrenChanged, 8n), ['|', 'deleted /a'])
})

void test('a recursive watch of the root hears all paths, and a chroot is no mere prefix', () => {
  const watches = new Watches()
  const paths: string[] = []
  watches.add('recursive', '/', ({ path }) => paths.push(path), new Chroot('/a'))
  for (const path of ['/a', '/a/b', '/ab']) watches.fire(EventType.nodeCreated, path, 1n)
  assert.deepEqual(paths, ['/', '/b', '/ab'])
})

void test('beside a recursive watch, each change of the children is reported once by any server', () => {
  for (const isReported of [false, true]) {
    const watches = new Watches()
    const zxids: unknown[] = []
    watches.add('persistent', '/', ({ zxid }) => zxids.push(zxid), ALL)
    for (const kind of ['persistent', 'recursive'] as const) watches.server.added(kind, '/')
    for (const [type, zxid] of [
      [EventType.nodeCreated, 1n],
      [EventType.nodeDeleted, 2n],
    ] as const) {
      watches.fire(type, '/a', zxid)
      if (isReported) watches.fire(EventType.nodeChildrenChanged, '/', zxid)
    }
    watches.server.removed('recursive', '/')
    if (isReported) watches.fire(EventType.nodeChildrenChanged, '/', 3n)
    assert.deepEqual(zxids, isReported ? [1n, 2n, 3n] : [1n, 2n])
  }
})

void test('the server keeps a watch until its last watcher and the last read of its path have ended', () => {
  const watches = new Watches()
  const watchers = [() => {}, () => {}]
  let retries = 0
  const unneeded = () => watches.unneeded('/a', () => retries++)
  for (const done of [watches.expect('/a'), watches.expect('/a')]) {
    assert.deepEqual([unneeded(), retries], [[], 0])
    done()
  }
  for (const watcher of watchers) watches.add('data', '/a', watcher, ALL)
  for (const watcher of watchers) {
    assert.deepEqual(unneeded(), ['children'])
    watches.remove('data', '/a', watcher)
  }
  assert.deepEqual([unneeded(), retries], [['any'], 1])
})
