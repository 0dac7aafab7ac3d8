/** Traffic counted by top-level znode and by kind of watch event. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OVERFLOW_KEY } from '../../../lib/base/metrics.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { OPEN_ACL, STAT_BYTES } from '../../../lib/wire/records/data.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { writeMulti } from '../../../lib/wire/records/proto.ts'
import { WatchMode } from '../../tree/watches/watch-table.ts'
import { NO_LOG, TestMember } from '../testing/member.ts'
import { proposeReap } from '../writes/prepare.ts'

test('reads and writes are counted by the first component of their path', () => {
  const member = new TestMember()
  const client = member.connect()
  client.create('/app', new Uint8Array(100))
  client.create('/app/x')
  client.create('/other')
  client.delete('/other')
  client.delete('/none')
  member.settle()
  client.read(OpCode.getData, '/app')
  client.read(OpCode.exists, '/app/x')
  client.read(OpCode.exists, '/none')
  client.read(OpCode.getChildren, '/')
  member.settle()
  const { read_per_namespace: reads, write_per_namespace: writes } = member.pipeline.metrics
  const counts = (set: typeof reads): unknown =>
    [...set.entries()].map(([key, summary]) => [key, summary.count])
  assert.deepEqual(counts(reads), [['app', 2]])
  assert.deepEqual(counts(writes), [
    ['app', 2],
    ['other', 2],
  ])
  assert.equal(writes.of('app').max, 104)
})

test('a name that begins like the one before is another namespace', () => {
  const member = new TestMember()
  const client = member.connect()
  for (const path of ['/ab', '/a', '/abc', '/abc/d', '/ab/c', '/é']) client.create(path, null)
  member.settle()
  const writes = member.pipeline.metrics.write_per_namespace
  const sums = [...writes.entries()].map(([key, { sum }]) => `${key} ${sum}`)
  assert.deepEqual(sums, ['ab 8', 'a 2', 'abc 10', 'é 2'])
})

test('very long names are counted together, for reads and writes', () => {
  const member = new TestMember()
  const client = member.connect()
  for (const letter of ['a', 'b']) {
    const path = `/${letter.repeat(100_000)}`
    client.create(path)
    client.setData(path, null)
    member.settle()
    client.read(OpCode.getData, path)
  }
  member.settle()
  const { read_per_namespace: reads, write_per_namespace: writes } = member.pipeline.metrics
  const counts = (set: typeof reads): unknown =>
    [...set.entries()].map(([key, summary]) => [key, summary.count])
  assert.deepEqual(counts(reads), [[OVERFLOW_KEY, 2]])
  assert.deepEqual(counts(writes), [[OVERFLOW_KEY, 4]])
})

test('the size of a read is that of path, Stat and data, or of the names of children', () => {
  const member = new TestMember()
  const client = member.connect()
  client.create('/app', new Uint8Array(100))
  client.create('/app/x')
  client.create('/app/yz', null)
  member.settle()
  const { read_per_namespace: reads } = member.pipeline.metrics
  const sizeOf = (type: number, path: string): number => {
    const before = reads.of('app').sum
    client.read(type, path)
    member.settle()
    return reads.of('app').sum - before - path.length - STAT_BYTES
  }
  assert.equal(sizeOf(OpCode.getData, '/app'), 100)
  assert.equal(sizeOf(OpCode.getData, '/app/yz'), 0)
  assert.equal(sizeOf(OpCode.exists, '/app'), 0)
  assert.equal(sizeOf(OpCode.getChildren, '/app'), 3)
  assert.equal(sizeOf(OpCode.getChildren2, '/app'), 3)
})

test('deletions of ephemerals count as writes of their namespace', () => {
  const member = new TestMember()
  const client = member.connect()
  client.create('/app', null, 1)
  member.settle()
  client.ask(OpCode.closeSession)
  member.settle()
  assert.equal(member.pipeline.metrics.write_per_namespace.of('app').count, 2)
})

test('a fired watch is counted with its number of receivers', () => {
  const member = new TestMember()
  const [writer, ...readers] = [member.connect(), member.connect(), member.connect()]
  writer.create('/a')
  member.settle()
  for (const reader of readers) reader.read(OpCode.getData, '/a', true)
  const { metrics, stats } = member.pipeline
  const sentBefore = stats.packetsSent
  writer.setData('/a', null)
  writer.setData('/a', null)
  member.settle()
  assert.equal(metrics.node_changed_watch_count.count, 1)
  // A header of 16 bytes, type and state, and the path with its length.
  assert.equal(metrics.watch_bytes.value, 2 * (16 + 8 + 4 + 2))
  assert.equal(metrics.node_changed_watch_count.sum, 2)
  assert.equal(stats.packetsSent - sentBefore, 4, 'two replies and two notifications')
})

test('events that setWatches catches up count as packets and as bytes of watches', () => {
  const member = new TestMember()
  const client = member.connect()
  const { metrics, stats } = member.pipeline
  const sentBefore = stats.packetsSent
  client.ask(OpCode.setWatches, out => out.long(0n).strings(['/a', '/b']).strings([]).strings([]))
  assert.equal(metrics.watch_bytes.value, 2 * (16 + 8 + 4 + 2))
  assert.equal(stats.packetsSent - sentBefore, 3, 'two notifications and the reply')
})

test('each part of a multi counts, unless the multi fails', () => {
  const member = new TestMember()
  const client = member.connect()
  const made = { data: null, acl: [{ perms: 31, scheme: 'world', id: 'anyone' }] }
  const ops = [
    requestOf('create2', { ...made, path: '/a', flags: 0 }),
    requestOf('createContainer', { ...made, path: '/a/c', flags: 4 }),
    requestOf('createTtl', { ...made, path: '/a/t', flags: 5, ttl: 9n }),
    requestOf('setData', { path: '/a', data: null, version: -1 }),
  ]
  for (const parts of [ops, ops.toReversed()])
    client.ask(OpCode.multi, out => writeMulti(out, parts))
  member.pipeline.cycle(() => proposeReap(member.pipeline, '/a/c'))
  member.settle()
  assert.equal(member.pipeline.metrics.write_per_namespace.of('a').count, 5)
})

test('each kind of event has its own count, also on a tree that has replaced the first', () => {
  const member = new TestMember()
  member.pipeline.startOver(new TestMember().database)
  const { watches, metrics } = member.pipeline
  for (const table of [watches.data, watches.child])
    for (const path of ['/', '/a']) table.add(path, member.open().connection, WatchMode.persistent)
  watches.created('/a', OPEN_ACL, '/', OPEN_ACL, 0n)
  for (let i = 0; i < 2; i++) watches.deleted('/a', OPEN_ACL, '/', OPEN_ACL, 0n)
  for (let i = 0; i < 4; i++) watches.dataChanged('/a', OPEN_ACL, 0n)
  const kinds = ['created', 'deleted', 'children', 'changed'] as const
  assert.deepEqual(
    kinds.map(kind => metrics[`node_${kind}_watch_count`].count),
    [1, 2, 3, 4],
  )
})

test('an exceeded quota is logged once a second, with the number of lines left out', () => {
  const unlogged: unknown[] = []
  const member = new TestMember({
    ports: { log: { ...NO_LOG, warn: (_, facts) => unlogged.push(facts?.['unlogged']) } },
  })
  for (const ms of [0, 1, 998, 1, 1000]) {
    member.advance(ms)
    member.pipeline.traffic.quotaExceeded(
      { subject: '/a', what: 'count', hard: false, limit: 1, usage: 2 },
      false,
    )
  }
  assert.deepEqual(unlogged, [0, 2, 0])
})
