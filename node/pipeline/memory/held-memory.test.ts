/** The budget with holders that only claim their sizes, so that no test has to fill memory. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { type MultiOp } from '../../../lib/wire/records/proto.ts'
import { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'
import { HeldMemory, type MemoryHolder } from './held-memory.ts'
import { isLargeRead } from './large-reads.ts'
import { CLIENT_STALLED_MS } from './policy.ts'
import { SessionCount } from './session-count.ts'
import { fixedMemory, type SystemMemory } from './system-memory.ts'

const MIB = 1 << 20

function fakeHolder(address = 'a') {
  const state = { base: 0, watches: 0, requests: 0, queued: 0, sent: 0, socket: 0 }
  const calls: string[] = []
  const holder: MemoryHolder = {
    client: `${address}:1`,
    remote: { address },
    sessionId: 0xabn,
    baseBytes: () => state.base,
    watchBytes: () => state.watches,
    requestBytes: () => state.requests,
    queuedBytes: () => state.queued,
    sentBytes: () => state.sent,
    socketBytes: () => state.socket,
    continueLongReply: () => calls.push('continue'),
    drop: () => calls.push('drop'),
    refuse: reason => calls.push(reason),
  }
  return { state, calls, holder, holding: new HeldMemory(holder) }
}

/** The tree is empty, so clients have almost 16 MiB. Half of that may be unread. */
function budget(system: Partial<SystemMemory> = {}) {
  const member = new TestMember({ ports: { memory: { ...fixedMemory(64 * MIB), ...system } } })
  const { memory } = member.pipeline
  const review = (afterMs = 0) => {
    member.clock.nowMs += afterMs
    member.pipeline.cycle(() => memory.review())
  }
  const add = (sizes: Partial<ReturnType<typeof fakeHolder>['state']>, address?: string) => {
    const fake = fakeHolder(address)
    Object.assign(fake.state, sizes)
    memory.add(fake.holder)
    review()
    return fake
  }
  return { member, memory, review, add }
}

test('a client reads if its socket or the kernel moves, and is stalled after a time without that', () => {
  const { state, holding } = fakeHolder()
  const at = (nowMs: number, sendBytes?: number) => {
    const queues = sendBytes === undefined ? undefined : { sendBytes, receiveBytes: 0 }
    const isAlive = holding.measure(queues, false, nowMs)
    if (holding.isBehind) holding.checkForStall(nowMs)
    return [isAlive, holding.reader, holding.stillMs]
  }
  Object.assign(state, { sent: 900, socket: 500 })
  assert.deepEqual(at(1000), [false, 'unknown', 0])
  assert.deepEqual(at(5999, 70), [false, 'unknown', 4999])
  assert.deepEqual(at(6000), [false, 'stalled', 5000])
  assert.deepEqual(at(7000, 60), [true, 'reading', 0])
  assert.deepEqual(at(8000, 60), [false, 'reading', 1000])
  state.socket = 0
  assert.deepEqual(at(9000), [true, 'reading', 0])
  state.requests = 10_000
  assert.deepEqual(at(9100), [true, 'unknown', 0])
  assert.deepEqual(at(9300), [false, 'unknown', 200])
})

test("the kernel's queues count only if they fill the memory", () => {
  const { state, holding } = fakeHolder()
  const measured = (countsKernel: boolean) => {
    holding.measure({ sendBytes: 70, receiveBytes: 5 }, countsKernel, 0)
    state.sent += 100
    return [holding.requestBytes, holding.undeliveredBytes, holding.isBehind]
  }
  assert.deepEqual(measured(false), [0, 100, false])
  assert.deepEqual(measured(true), [5, 170, true])
})

test('a stalled client is dropped after two looks, and the status names it for ten seconds', () => {
  const { memory, review, add } = budget()
  const { calls } = add({ queued: 5 * MIB, sent: MIB, socket: MIB })
  review(1000)
  review(CLIENT_STALLED_MS - 1)
  assert.equal(calls.length, 0)
  review(1)
  assert.deepEqual(calls, ['drop', memory.offenders.latest])
  assert.match(calls[1]!, /^session 0xab from a:1 held 5.* for unread replies/)
  review(10_000)
  assert.deepEqual([memory.offenders.latest, memory.offenders.disconnections], [undefined, 1])
})

test('a shortage is reviewed without traffic until it ends', () => {
  const { member, memory, add } = budget()
  const { state, calls } = add({ queued: 7 * MIB })
  const roomWith = (mib: number) => {
    state.queued = mib * MIB
    member.timers.ring()
    return [memory.hasRoom(false), memory.hasRoom(true)]
  }
  assert.deepEqual(roomWith(7), [false, false])
  assert.deepEqual(roomWith(5), [false, true])
  assert.deepEqual(roomWith(0), [true, true])
  member.timers.ring()
  assert.deepEqual(calls, ['continue', 'continue', 'continue'])
})

test('large output is dropped only while that of dropped clients still fills the memory', () => {
  const { member, memory, add } = budget()
  const isDropped = (bytes: number) => {
    const { holder, calls } = add({})
    memory.beforeLargeOutput(holder, bytes)
    return calls.includes('drop')
  }
  add({ queued: 50 * MIB })
  assert.deepEqual([isDropped(20_000), isDropped(9 * MIB)], [false, true])
  member.timers.ring()
  assert.equal(isDropped(9 * MIB), false)
})

test('clients get less if the process and its sockets are large', () => {
  const { memory } = budget({ usedBytes: () => 41 * MIB, socketBytes: () => MIB })
  assert.equal(memory.clientsMaxBytes, 6 * MIB)
})

test('when watches fill the memory, only new ones of the largest holder are refused', t => {
  const { member, memory, review, add } = budget()
  const [leaking, other] = [member.connect(), member.connect()]
  const watch = (client: TestClient, path: string) => {
    client.read(OpCode.exists, path, true)
    return client.last.err
  }
  watch(leaking, '/old')
  t.mock.method(leaking.connection, 'watchBytes', () => MIB)
  t.mock.method(member.database.watches, 'holdLessThan', () => false)
  review()
  assert.equal(watch(leaking, '/new'), ErrorCode.quotaExceeded)
  assert.equal(watch(leaking, '/old'), ErrorCode.noNode)
  assert.equal(watch(other, '/new'), ErrorCode.noNode)
  assert.deepEqual([memory.offenders.refusedWatches, member.database.watches.size], [1, 2])
  const { type, write } = requestOf('setWatches', {
    relativeZxid: 0n,
    data: [],
    exist: ['/new'],
    child: [],
  })
  leaking.ask(type, write)
  assert.ok(leaking.isEnded, 'a client would not notice that a watch was not restored')

  const cache = add({ watches: MIB }, 'cache')
  assert.equal(memory.admitsWatch(cache.holder, 1), false)
  for (let i = 0; i < 18; i++) add({ watches: MIB / 2 }, 'crowd')
  assert.equal(memory.admitsWatch(cache.holder, 1), true)
})

test('many small sessions lower the limit of the tree, by a quarter at most', () => {
  const {
    memory: { tree },
    add,
  } = budget()
  const full = 7.5 * MIB
  add({ base: 5 * MIB })
  assert.deepEqual([tree.bytes, tree.isLowered], [full, false])
  add({ base: 1000 })
  assert.deepEqual([tree.bytes, tree.isLowered], [(full * 31) / 32, true])
  add({ base: 5 * MIB })
  assert.equal(tree.bytes, full * 0.75)
  tree.ofOthers = { bytes: 15_000 }
  assert.deepEqual([tree.bytes, tree.reserveBytes, tree.ownBytes], [15_000, 1000, full * 0.75])
  assert.equal(budget({ heapLimitBytes: 100 }).memory.tree.bytes, 100, 'ACL lists fill the heap')
})

test('sessions have a limit for every address, and an offender is forgiven when they are few', () => {
  const owner = { sessionCount: 0 }
  const sessions = new SessionCount(budget().memory, owner)
  const admitted = (part: number) => {
    owner.sessionCount = part * 8192
    return [sessions.admits('offender'), sessions.admits('other')].join()
  }
  admitted(0.5)
  for (let i = 0; i < 100; i++) sessions.admits('offender')
  assert.deepEqual([1, 1.25, 0.25, 1].map(admitted), [
    'false,true',
    'false,false',
    'true,true',
    'true,true',
  ])
})

for (const isBehindWrite of [false, true]) {
  test(`a large read waits for room and keeps its session (behind a write: ${isBehindWrite})`, () => {
    const { member, review, add } = budget()
    const [client, other] = [member.connect(4000), member.connect(40_000)]
    other.create('/big', new Uint8Array(40_000))
    member.settle()
    const { state } = add({ queued: 5 * MIB })
    const read = () => {
      if (isBehindWrite) client.setData('/', null)
      const xid = client.read(OpCode.getData, '/big')
      member.settle()
      return () => client.replies.some(reply => reply.xid === xid)
    }
    const hasFirst = read()
    assert.equal(other.read(OpCode.getData, '/'), other.last.xid)
    review(999)
    assert.equal(hasFirst(), false)
    review(1)
    assert.equal(hasFirst(), true, 'a delay ends within a quarter of the timeout')
    state.queued = 7 * MIB
    review()
    const hasSecond = read()
    for (let i = 0; i < 10; i++) {
      member.advance(1000)
      review()
    }
    assert.equal(hasSecond(), false)
    state.queued = 0
    review()
    assert.equal(hasSecond(), true)
    member.checkQuiet()
  })
}

test('a read is large if its reply will be', () => {
  const member = new TestMember()
  const client = member.connect()
  const long = '/list/'.padEnd(40_000, 'x')
  client.create('/value', new Uint8Array(40_000))
  client.create('/half', new Uint8Array(20_000))
  for (const path of ['/list', long]) client.create(path)
  member.settle()
  const isLarge = ({ type, write }: MultiOp) => {
    const reader = new Reader(client.frameOf(write).subarray(4))
    const result = isLargeRead(member.database.tree, type, reader)
    assert.equal(reader.position, 0)
    return result
  }
  for (const [name, large] of [
    ['getData', '/value'],
    ['getChildren', '/list'],
    ['getChildren2', '/list'],
    ['exists', ''],
  ] as const) {
    for (const path of ['/value', '/half', '/list', '/missing']) {
      assert.equal(
        isLarge(requestOf(name, { path, watch: false })),
        path === large,
        `${name} ${path}`,
      )
    }
  }
  const half = requestOf('getData', { path: '/half', watch: false })
  const list = requestOf('getChildren', { path: '/list', watch: false })
  assert.deepEqual(
    [[half], [half, half], [list]].map(ops => isLarge(requestOf('multiRead', { ops }))),
    [false, true, true],
  )
  assert.deepEqual(
    ['/', long].map(path => isLarge(requestOf('sync', { path }))),
    [false, true],
  )
  for (const type of [OpCode.getData, OpCode.multiRead]) {
    assert.equal(isLarge({ type, write: out => out.int(99) }), false, 'a truncated request')
  }
})

test('a closed connection leaves the budget, and one with TLS counts for more', () => {
  const { member, memory, review } = budget()
  const clients = [member.open('a', true), member.open('a', false)]
  for (const kib of [74, 64, 0]) {
    review()
    assert.equal(memory.clientsBytes, kib << 10)
    clients.pop()?.cut()
  }
})

test('a member with too many sessions still lets existing ones return', t => {
  const { member } = budget()
  const { session } = member.connect()
  t.mock.getter(member.pipeline, 'sessionCount', () => 11_000)
  const [fresh, returning] = [member.open(), member.open()]
  fresh.attach()
  returning.reattach(session!)
  assert.deepEqual([fresh.isOpen, returning.session], [false, session])
})
