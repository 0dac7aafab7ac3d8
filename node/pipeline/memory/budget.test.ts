import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { memoryShares } from '../../config/memory.ts'
import type { TestClient } from '../testing/client.ts'
import { TestEnsemble } from '../testing/ensemble.ts'
import { TestMember, testConfig } from '../testing/member.ts'
import { fixedMemory, type SocketQueues, type SystemMemory } from './system-memory.ts'

const MIB = 1 << 20
const { noNode, ok, quotaExceeded } = ErrorCode

/** The tree has 8 MiB, and clients another 8. */
function smallMember(system: Partial<SystemMemory> = {}) {
  const ports = { memory: { ...fixedMemory(64 * MIB), ...system } }
  const member = new TestMember({ config: { maxClientCnxns: 0 }, ports })
  const { memory } = member.pipeline
  return { member, memory, review: () => member.pipeline.cycle(() => memory.review()) }
}

/** Sets up to `count` watches of 16 KiB each, and returns how many it has got. */
function watch(client: TestClient, count: number): number {
  for (let i = 0; i < count; i++) {
    client.read(OpCode.exists, `/${client.session}-${i}`.padEnd(16_000, 'w'), true)
    if (!client.isOpen || client.last.err !== noNode) return i
  }
  return count
}

test('with many connections, the regular review waits only for a while, and only with memory to spare', () => {
  for (const [usedMib, mayWait] of [
    [100, true],
    [700, false],
  ] as const) {
    const ports = { memory: { ...fixedMemory(1024 * MIB), usedBytes: () => usedMib * MIB } }
    const member = new TestMember({ config: { maxClientCnxns: 0 }, ports })
    const { memory } = member.pipeline
    for (let i = 0; i < 2000; i++) member.open()
    member.pipeline.cycle(() => memory.review())
    member.advance(500)
    assert.equal(memory.canReviewWait, mayWait)
    member.advance(500)
    assert.equal(memory.canReviewWait, false)
  }
})

test('the shares are those that the manual states', () => {
  const rows = [256, 1024, 4096].map(limitMib => {
    const { dataBytes, reserveBytes, clientBytes } = memoryShares(testConfig(), limitMib * MIB)
    return [dataBytes - reserveBytes, reserveBytes, clientBytes].map(bytes => bytes >>> 20).join()
  })
  assert.deepEqual(rows, ['112,7,20', '652,43,116', '2812,187,500'])
})

test('the smaller of the key and of the real limit counts, also after a change', () => {
  let limitBytes = 256 * MIB
  const ports = { memory: { ...fixedMemory(MIB), limitBytes: () => limitBytes } }
  const { memory } = new TestMember({ config: { memoryLimitInMb: 1024 }, ports }).pipeline
  assert.equal(memory.tree.bytes >>> 20, 112)
  limitBytes = 4096 * MIB
  assert.ok(memory.followLimit())
  assert.equal(memory.tree.bytes >>> 20, 652)
})

test('a client that leaks watches is refused and named, and the others are not', {
  tags: ['slow'],
}, () => {
  const { member, memory } = smallMember()
  const treeBytes = memory.tree.bytes
  const [leaking, other] = [member.connect(), member.connect()]
  const count = watch(leaking, 1000)
  assert.ok(count > 600 && count < 650, `${count} watches`)
  assert.equal(leaking.last.err, quotaExceeded)
  assert.match(memory.offenders.latest ?? '', new RegExp(`0x${leaking.session?.toString(16)} `))
  assert.equal(watch(leaking, 1), 1, 'a watch that exists needs no memory')
  assert.equal(watch(other, 50), 50)
  assert.deepEqual([leaking.isOpen, memory.tree.bytes], [true, treeBytes])
})

test('the largest holder of watches is disconnected when others or the tree need its memory', {
  tags: ['slow'],
}, () => {
  for (const needs of ['watches', 'tree']) {
    const { member } = smallMember()
    const [leaking, other] = [member.connect(), member.connect()]
    watch(leaking, 1000)
    if (needs === 'watches') assert.equal(watch(other, 300), 300)
    else for (let i = 0; i < 70; i++) other.create(`/n${i}`, new Uint8Array(100_000))
    member.settle()
    assert.deepEqual([leaking.isOpen, other.isOpen], [false, true], needs)
    assert.ok(other.replies.every(({ err }) => err === ok || err === noNode))
  }
})

test('stalled requests pay before a larger one that is just arriving', () => {
  const { member, memory, review } = smallMember()
  const writer = member.connect()
  const frameOf = (bytes: number) =>
    writer.requestFrame(1, OpCode.setData, out =>
      out.string('/').buffer(new Uint8Array(bytes)).int(-1),
    )
  const stalled = Array.from({ length: 52 }, () => member.connect())
  for (const client of stalled) client.push(frameOf(300_000).subarray(0, -1))
  review()
  assert.equal(memory.offenders.disconnections, 0)
  member.clock.nowMs += 1000
  const frame = frameOf(1_000_000)
  writer.push(frame.subarray(0, -1))
  writer.push(frame.subarray(-1))
  member.settle()
  assert.equal(writer.last.err, ok)
  assert.match(memory.offenders.latest ?? '', /held 293 KiB for requests, and was disconnected/)
})

test('what the kernel holds for a client counts as its memory', () => {
  const byPeer = new Map<string, SocketQueues>()
  const system = { socketBytes: () => 20 * MIB, socketBytesByPeer: () => byPeer }
  const { member, review } = smallMember(system)
  const clients = [5, 14, 1].map(mib => {
    const client = member.connect()
    byPeer.set(client.connection.client, { sendBytes: mib * MIB, receiveBytes: 0 })
    return client
  })
  review()
  assert.deepEqual(
    clients.map(({ isOpen }) => isOpen),
    [true, false, true],
  )
})

test('clients get less when the process is larger than the sums explain', {
  tags: ['slow'],
}, () => {
  let usedBytes = 0
  const { member, review } = smallMember({ usedBytes: () => usedBytes })
  const [large, small] = [member.connect(), member.connect()]
  assert.deepEqual([watch(large, 400), watch(small, 10)], [400, 10])
  usedBytes = 63 * MIB
  review()
  assert.deepEqual([large.isOpen, small.isOpen], [false, true])
})

test('the path of a quota counts for the tree until the quota is deleted', () => {
  const { member } = smallMember()
  const [client, { tree }] = [member.connect(), member.database]
  const folder = '/zookeeper/quota/'.padEnd(100_000, 'q')
  client.create(folder)
  member.settle()
  const before = tree.footprintBytes
  client.create(`${folder}/zookeeper_limits`, new Uint8Array(0))
  member.settle()
  assert.ok(tree.footprintBytes > before + 290_000)
  client.delete(`${folder}/zookeeper_limits`)
  member.settle()
  assert.equal(tree.footprintBytes, before)
})

test('near its limit, a member keeps less for slow learners and for a slow disk', () => {
  let usedBytes = 0
  const { memory, review } = smallMember({ ...fixedMemory(256 * MIB), usedBytes: () => usedBytes })
  review()
  const { backlogMaxBytes, unwrittenMaxBytes } = memory
  usedBytes = 255 * MIB
  review()
  assert.equal(memory.backlogMaxBytes, backlogMaxBytes / 4)
  assert.ok(memory.unwrittenMaxBytes < unwrittenMaxBytes)
})

test('an address that floods the member with connections is refused, and pays first', () => {
  const { member, memory } = smallMember()
  const first = member.open('127.0.0.2')
  let count = 0
  for (; count < 2000 && memory.admitsConnection('127.0.0.2'); count++) member.open('127.0.0.2')
  assert.ok(count > 1000 && count < 1100, `${count} connections`)
  assert.ok(memory.admitsConnection('127.0.0.3'))
  const others = Array.from({ length: 300 }, (_, i) => member.open(`127.0.1.${i % 100}`))
  assert.ok(memory.offenders.disconnections > 0)
  assert.ok([first, ...others].every(({ isOpen }) => isOpen))
  assert.equal(memory.tree.bytes, 7.5 * MIB * 0.75, 'the tree leaves memory to small sessions')
})

test('an address with too many sessions can still send four-letter words', () => {
  const { member, memory } = smallMember()
  for (let i = 0; i < 1200; i++) {
    member.open().attach()
    member.settle()
  }
  const admitted = [memory.admitsSession('127.0.0.1', true), memory.admitsConnection('127.0.0.1')]
  assert.deepEqual([...admitted, memory.offenders.disconnections], [false, true, 0])
})

test('a crowd of small watchers displaces neither a larger cache nor a new client', {
  tags: ['slow'],
}, () => {
  const { member, memory } = smallMember()
  const cache = member.connect()
  watch(cache, 20)
  for (let i = 0; i < 300; i++) watch(member.connect(), 3)
  assert.ok(memory.offenders.disconnections > 0)
  assert.deepEqual([cache.isOpen, watch(member.connect(), 1)], [true, 1])
})

test('an address that abandons its sessions gets no more, and another one does', () => {
  const { member } = smallMember()
  const opens = (address: string): boolean => {
    const client = member.open(address)
    client.attach()
    member.settle()
    client.cut()
    return client.session !== undefined
  }
  let count = 0
  while (count < 10_000 && opens('127.0.0.2')) count++
  assert.deepEqual([count, opens('127.0.0.3')], [8192, true])
})

test('heavy writes wait for each other, and lighter ones pass them', () => {
  const member = new TestMember({ config: { memoryLimitInMb: 256 } })
  const clients = Array.from({ length: 30 }, () => member.connect())
  for (const client of clients.slice(1)) client.setData('/', new Uint8Array(MIB / 2))
  assert.equal(member.undelivered, 2)
  clients[0]!.setData('/', new Uint8Array(10_000))
  assert.equal(member.undelivered, 3)
  member.settle()
  for (const client of clients) assert.equal(client.last.err, ok)
  assert.equal(member.pipeline.limits.lanes.bytes, 0)
})

test('a forwarded write stays in its lane after its client has gone, until it is committed', () => {
  const ensemble = new TestEnsemble(1)
  const learner = ensemble.members[1]!
  const client = learner.open()
  client.attach()
  ensemble.settle()
  client.setData('/', new Uint8Array(500_000))
  client.cut()
  assert.ok(learner.pipeline.limits.lanes.bytes > 500_000)
  ensemble.settle()
  assert.equal(learner.pipeline.limits.lanes.bytes, 0)
})

test('a large buffer with little output leads to a review, also while the gate is closed', t => {
  for (const isClosed of [false, true]) {
    const { member, memory } = smallMember()
    const { connection } = member.connect()
    if (isClosed) member.pipeline.gate.close()
    const review = t.mock.method(memory, 'review')
    member.pipeline.cycle(() => connection.out().reserve(4 * MIB))
    assert.equal(review.mock.callCount(), 1)
  }
})

test('the largest session keeps its watches if many smaller ones of another address leak', {
  tags: ['slow'],
}, () => {
  const { member, memory, review } = smallMember()
  const steady = member.open('10.0.0.2')
  steady.attach({ timeOut: 10_000 })
  member.settle()
  watch(steady, 20)
  while (member.database.watches.heldBytes < memory.watchesMaxBytes) watch(member.connect(), 10)
  review()
  assert.equal(watch(steady, 25), 25)
})
