import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { makeZxid, sessionId } from '../../../lib/wire/ids.ts'
import { CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { QUOTA_PATH } from '../../../lib/wire/paths.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { createRecord } from '../../../lib/wire/records/create.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { type MultiOp, readMultiResults, writeMulti } from '../../../lib/wire/records/proto.ts'
import { DataTree } from '../../tree/data-tree.ts'
import { largestSubtree } from '../../tree/largest-subtree.ts'
import { TREE_OPTIONS } from '../../tree/testing/model.ts'
import type { TestClient } from '../testing/client.ts'
import { TestEnsemble } from '../testing/ensemble.ts'
import { TestMember } from '../testing/member.ts'
import { PendingChanges } from '../writes/pending-changes.ts'
import { MemoryReserve, PATH_MAX_BYTES, TINY_VALUE_MAX_BYTES } from './reserve.ts'

/** Leaves 7.5 MiB for the tree, and 512 KiB as the reserve. */
const SMALL = { memoryLimitInMb: 64 }
const VALUE = new Uint8Array(50_000)
const FITTING = 148
const OPEN = [{ perms: 31, scheme: 'world', id: 'anyone' }]
const { notReadOnly, ok, runtimeInconsistency } = ErrorCode
const { ephemeral, ephemeralSequential } = CreateMode

function errorOf(client: TestClient, xid: number, world: { settle(): void } = client.member) {
  world.settle()
  return client.replies.findLast(reply => reply.xid === xid)!.err
}

/** How often `ask` succeeds. */
function successes(client: TestClient, ask: (i: number) => number, world?: { settle(): void }) {
  let count = 0
  while (count < 1000 && errorOf(client, ask(count), world) === ok) count++
  return count
}

function fullMember() {
  const member = new TestMember({ config: SMALL })
  const client = member.connect()
  assert.equal(
    successes(client, i => client.create(`/n${i}`, VALUE)),
    FITTING,
  )
  return { member, client }
}

test('a full tree refuses data, and nothing else', () => {
  const { member, client } = fullMember()
  const errors = [
    client.create('/tiny', Uint8Array.of(1)),
    client.create('/large', new Uint8Array(20_000), ephemeral),
    client.setData('/n0', new Uint8Array(60_000)),
    client.setData('/n0', VALUE),
    client.read(OpCode.getData, '/n0', true),
    client.delete('/n2'),
    client.create('/tiny', Uint8Array.of(1)),
  ].map(xid => errorOf(client, xid))
  assert.deepEqual(errors, [notReadOnly, notReadOnly, notReadOnly, ok, ok, ok, ok])
  assert.equal(member.pipeline.memory.tree.refusedWrites, 4)
  member.checkRecovery()
})

test('locks that have each created half of their path can complete it', () => {
  const { member, client } = fullMember()
  const empty = new Uint8Array(0)
  for (let n = 0; n < 10; n++) {
    const filler = member.connect()
    successes(filler, i => filler.create(`/n0/${n}-${i}`))
  }
  assert.equal(
    successes(client, i => client.create(`/x${i}`, empty)),
    16,
  )
  assert.equal(
    successes(client, i => client.create(`/x0/lock${i}`, empty)),
    1,
  )
  assert.equal(errorOf(client, client.create('/x0/lock0/n', empty, ephemeralSequential)), ok)
  assert.equal(errorOf(client, client.create('/x16', empty)), ok)
})

test('writes in flight count before they are applied', { tags: ['slow'] }, () => {
  const member = new TestMember({ config: SMALL })
  const client = member.connect()
  for (let i = 0; i < 2 * FITTING; i++) client.create(`/n${i}`, VALUE)
  member.settle()
  assert.equal(client.replies.filter(({ err }) => err === ok).length, FITTING)
})

test('a multi counts by its net size', () => {
  const { member, client } = fullMember()
  const errorsOf = (...parts: MultiOp[]) => {
    client.ask(OpCode.multi, writer => writeMulti(writer, parts))
    member.settle()
    const results = readMultiResults(new Reader(client.last.body))
    return results.map(result => ('err' in result ? result.err : ok))
  }
  const create = (path: string) => requestOf('create', { path, data: VALUE, acl: OPEN, flags: 0 })
  const remove = (path: string) => requestOf('delete', { path, version: -1 })
  assert.deepEqual(errorsOf(create('/a'), remove('/n0')), [ok, ok])
  const refused = errorsOf(remove('/n1'), create('/b'), create('/c'))
  assert.deepEqual(refused, [ok, notReadOnly, runtimeInconsistency])
  member.checkRecovery()
})

test('in a full tree a session takes and releases locks for ever, whoever deletes them', () => {
  const { member, client } = fullMember()
  const other = member.connect()
  for (let i = 0; i < 200; i++) {
    client.create(`/lock${i}`)
    assert.equal(errorOf(client, client.create(`/lock${i}/a`, new Uint8Array(500), ephemeral)), ok)
    client.delete(`/lock${i}/a`)
    assert.equal(errorOf(other, other.delete(`/lock${i}`)), ok)
  }
})

test('greedy sessions get less and less of the reserve, and a modest one still finds some', () => {
  const { member, client } = fullMember()
  const counts = Array.from({ length: 60 }, () => {
    const greedy = member.connect()
    return successes(greedy, () => greedy.create('/e-', null, ephemeralSequential))
  })
  assert.ok(counts[0]! < 60 && counts.at(-1)! < counts[0]! / 2, counts.join())
  const xids = [
    client.create('/brokers'),
    client.create('/brokers/1', new Uint8Array(1000), ephemeral),
    client.setData('/brokers', new Uint8Array(8)),
  ]
  assert.deepEqual(
    xids.map(xid => errorOf(client, xid)),
    [ok, ok, ok],
  )
})

test('empty znodes without an ephemeral one cannot use up the reserve', () => {
  const { member, client } = fullMember()
  const counts = Array.from({ length: 100 }, (_, n) => {
    const filler = member.connect()
    return successes(filler, i => filler.create(`/n0/${n}-${i}`))
  })
  assert.deepEqual([counts[0], counts[20], counts.at(-1)], [55, 16, 0])
  client.create('/lock')
  assert.equal(errorOf(client, client.create('/lock/a', null, ephemeral)), ok)
})

test('an administrator can set a quota and an ACL in a full tree', () => {
  const { client } = fullMember()
  const acl = [{ perms: 17, scheme: 'world', id: 'anyone' }]
  const { type, write } = requestOf('setAcl', { path: '/', acl, version: -1 })
  const xids = [
    client.create('/zookeeper/quota/n0'),
    client.create('/zookeeper/quota/n0/zookeeper_limits', Buffer.from('count=-1,bytes=1000')),
    client.ask(type, write),
  ]
  assert.deepEqual(
    xids.map(xid => errorOf(client, xid)),
    [ok, ok, ok],
  )
})

test('a tree far above a lowered limit has a reserve too', () => {
  const { member, client } = fullMember()
  member.pipeline.memory.tree.ofOthers = { bytes: 4 << 20 }
  assert.equal(errorOf(client, client.create('/lock', null, ephemeral)), ok)
})

test('a limit that wavers gives no further reserve', () => {
  const { member, client } = fullMember()
  for (let i = 0; i < 300; i++) {
    member.pipeline.memory.tree.ofOthers = { bytes: (6 + (i % 2)) << 20 }
    client.create('/e-', new Uint8Array(4000), ephemeralSequential)
  }
  member.settle()
  assert.ok(member.database.tree.footprintBytes < 8 << 20)
})

test('a learner goes on forwarding after its leader has refused growth', () => {
  const ensemble = new TestEnsemble(2, SMALL)
  const client = ensemble.members[1]!.open()
  client.attach({ timeOut: 20_000 })
  ensemble.settle()
  const acl = Array.from({ length: 25_000 }, (_, i) => ({
    perms: 1,
    scheme: 'digest',
    id: `${i}:x`,
  }))
  const { type, write } = requestOf('create', { path: '/acl', data: null, acl, flags: 0 })
  assert.equal(errorOf(client, client.ask(type, write), ensemble), notReadOnly)
  assert.equal(
    successes(client, i => client.create(`/n${i}`, VALUE), ensemble),
    FITTING,
  )
  assert.equal(errorOf(client, client.create('/tiny', Uint8Array.of(1)), ensemble), notReadOnly)
  assert.equal(errorOf(client, client.delete('/n0'), ensemble), ok)
})

test('the largest subtree is that with the most memory, not with the most znodes', () => {
  const member = new TestMember()
  const client = member.connect()
  for (const path of ['/many', '/app', '/app/queue']) client.create(path)
  for (let i = 0; i < 1000; i++) client.create(`/many/${i}`)
  for (let i = 0; i < 10; i++) client.create(`/app/queue/${i}`, VALUE)
  member.settle()
  const steps = largestSubtree(member.database.tree)
  let step = steps.next()
  while (step.done !== true) step = steps.next()
  assert.deepEqual([step.value.path, step.value.part.toFixed(1)], ['/app/queue', '0.8'])
})

test('the search for the largest subtree decodes only the start of long paths', t => {
  const member = new TestMember()
  const client = member.connect()
  client.create('/app')
  for (let i = 0; i < 10; i++) client.create(`/app/${i}${'n'.repeat(50_000)}`)
  member.settle()
  const { mock } = t.mock.method(member.database.tree, 'path')
  const steps = largestSubtree(member.database.tree)
  let step = steps.next()
  while (step.done !== true) step = steps.next()
  assert.equal(step.value.path, '/app')
  assert.equal(Math.max(...mock.calls.map(({ result = '' }) => result.length)), 200)
})

test('a pending change follows its znode when compaction moves it', () => {
  const member = new TestMember()
  const client = member.connect()
  const { tree } = member.database
  const gaps: number[] = []
  for (let i = 0; i < 20; i++) {
    for (let n = 0; n < 3000; n++) gaps.push(tree.columns.allocate())
    client.create(`/pin${i}`)
    member.settle()
  }
  client.create('/parent', Uint8Array.of(1, 2, 3))
  member.settle()
  const id = tree.find('/parent')
  client.create('/parent/first')
  for (const gap of gaps) tree.columns.free(gap)
  client.ping()
  member.timers.ring()
  assert.notEqual(tree.find('/parent'), id)
  client.create('/parent/second')
  member.settle()
  member.checkRecovery()
})

/** Another voter sets the limit, which takes less data to reach. */
function memberWithRoomFor(values: number) {
  const member = new TestMember()
  member.pipeline.memory.tree.ofOthers = { bytes: values * 53_500 }
  return { member, client: member.connect() }
}

test('a write in flight counts once, until it is applied', () => {
  const { member, client } = memberWithRoomFor(3.5)
  client.create('/applied', VALUE)
  member.settle()
  const xids = ['/a', '/b', '/c'].map(path => client.create(path, VALUE))
  assert.deepEqual(
    xids.map(xid => errorOf(client, xid)),
    [ok, ok, notReadOnly],
  )
})

test('the reserve takes counters and containers, but no long values or paths', () => {
  const { member, client } = memberWithRoomFor(99)
  for (let i = 0; i < 4; i++) client.create(`/data${i}`, new Uint8Array(900_000))
  client.create('/counter')
  member.settle()
  member.pipeline.memory.tree.ofOthers = { bytes: member.database.tree.footprintBytes }
  const bytes = (length: number) => new Uint8Array(length)
  const tiny = bytes(TINY_VALUE_MAX_BYTES)
  const longer = bytes(TINY_VALUE_MAX_BYTES + 1)
  const longPath = '/'.padEnd(PATH_MAX_BYTES + 1, 'x')
  for (const [what, xid, err] of [
    ['a long counter', client.setData('/counter', longer), notReadOnly],
    ['a short counter', client.setData('/counter', tiny), ok],
    ['a long container', client.create('/container', longer, CreateMode.container), notReadOnly],
    ['a long path', client.create(longPath, null, ephemeral), notReadOnly],
    ['an empty lock', client.create('/lock', null, ephemeral), ok],
    ['a value for the lock', client.setData('/lock', bytes(3000)), ok],
    ['a second value', client.create('/second', bytes(3000), ephemeral), notReadOnly],
    ['emptying the lock', client.setData('/lock', null), ok],
    ['the second value after that', client.create('/second', bytes(3000), ephemeral), ok],
  ] as const)
    assert.equal(errorOf(client, xid), err, what)
  const { type, write } = requestOf('createContainer', {
    path: '/container',
    data: tiny,
    acl: OPEN,
    flags: CreateMode.container,
  })
  assert.equal(errorOf(client, client.ask(type, write)), ok)
})

/** What a reserve of 2 MiB grants, which is 32 KiB for one session. */
function reserveGrants(path: string, valueBytes: number, ownerLow = 0, usedBytes = 0): boolean {
  const changes = new PendingChanges(new DataTree(TREE_OPTIONS))
  changes.begin(makeZxid(1, 1), 0)
  const fields = {
    path,
    data: new Uint8Array(valueBytes),
    acl: OPEN_ACL,
    parentCVersion: 1,
    ttlMs: 0,
  }
  changes.create(
    createRecord({ ...fields, type: OpCode.create, ephemeral: ownerLow !== 0 }),
    0,
    ownerLow,
  )
  return new MemoryReserve(1e9, 2 << 20).grants(sessionId(1n), changes, 1e9 + usedBytes)
}

test('quotas and ephemerals have their own size limits in a large reserve', () => {
  assert.deepEqual(
    [3000, 5000].map(bytes => reserveGrants(`${QUOTA_PATH}/a`, bytes)),
    [true, false],
  )
  assert.deepEqual(
    [16_384, 16_385].map(bytes => reserveGrants('/a', bytes, 1)),
    [true, false],
  )
  assert.equal(reserveGrants('/a', 16_384, 1, 1 << 20), false, 'half of the reserve is in use')
})
