import assert from 'node:assert/strict'
import { test } from 'node:test'
import { failInvariant } from '../../lib/base/invariant.ts'
import { ErrorCode } from '../../lib/wire/errors.ts'
import { type SessionId, sessionId, zxid } from '../../lib/wire/ids.ts'
import { CreateMode, OpCode } from '../../lib/wire/opcodes.ts'
import { Reader } from '../../lib/wire/reader.ts'
import { createRecord } from '../../lib/wire/records/create.ts'
import { OPEN_ACL } from '../../lib/wire/records/data.ts'
import { PacketType, readForwardedRequest } from '../../lib/wire/records/quorum.ts'
import { DIGEST_VERSION, type TxnBody, writeTxn } from '../../lib/wire/records/txn.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { Writer } from '../../lib/wire/writer.ts'
import type { RoleName } from './pipeline.ts'
import type { EnsemblePort } from './ports.ts'
import type { EstablishedEpoch } from './role-change.ts'
import { assumeRole, loseRole, startServing, stopServing, useDatabase } from './role-change.ts'
import { TestEnsemble } from './testing/ensemble.ts'
import { type Keys, TestMember, type TestMemberSettings } from './testing/member.ts'
import { deliverEntry } from './writes/commit.ts'
import { proposeCloseSession } from './writes/prepare.ts'

function leader(settings: TestMemberSettings = {}): TestMember {
  const member = new TestMember({ ...settings, serverId: 1 })
  member.pipeline.isServing = false
  assumeRole(member.pipeline, 'leader')
  startServing(member.pipeline)
  return member
}

test('without a leader, an idle client stays connected, and its requests are answered later', () => {
  const member = leader()
  const client = member.connect()
  client.create('/a')
  member.settle()
  loseRole(member.pipeline, 'no leader')
  assert.ok(client.isOpen)
  const before = client.replies.length
  client.read(OpCode.getData, '/a')
  assert.equal(client.replies.length, before, 'no client is served without a role')
  assumeRole(member.pipeline, 'leader')
  startServing(member.pipeline)
  assert.equal(client.replies.length, before + 1)
  assert.equal(client.last.err, ErrorCode.ok)
  client.setData('/a', new Uint8Array(3))
  member.settle()
  assert.equal(client.last.err, ErrorCode.ok)
})

test('a client whose write has an unknown outcome is disconnected', () => {
  const member = leader()
  const idle = member.connect()
  const busy = member.connect()
  busy.create('/b')
  loseRole(member.pipeline, 'no leader')
  assert.ok(!busy.isOpen)
  assert.ok(idle.isOpen)
  assert.equal(member.pipeline.limits.outstanding, 0)
})

test('a connected health probe gets its answer while the member does not serve', () => {
  const member = leader()
  const probes = [member.open(), member.open(), member.open()]
  loseRole(member.pipeline, 'no leader')
  probes[0]!.push(utf8Bytes('ruok'))
  assert.equal(probes[0]!.text, 'imok')
  stopServing(member.pipeline, 'serving read-only from now on')
  probes[1]!.push(utf8Bytes('ruok'))
  assert.equal(probes[1]!.text, 'imok')
  assumeRole(member.pipeline, 'leader')
  startServing(member.pipeline)
  probes[2]!.push(utf8Bytes('ruok'))
  assert.equal(probes[2]!.text, 'imok')
})

test('a connection that requests a session while the member does not serve is closed', () => {
  const member = leader()
  const client = member.open()
  loseRole(member.pipeline, 'no leader')
  assert.ok(client.isOpen)
  client.attach()
  assert.ok(!client.isOpen)
})

test('a connection closes if its session has ended meanwhile, or if the tree was replaced', () => {
  const member = leader()
  const ended = member.connect()
  const other = member.connect()
  const { session } = [...member.pipeline.connections][0]!
  loseRole(member.pipeline, 'no leader')
  member.database.sessions.delete(session!.id)
  assumeRole(member.pipeline, 'leader')
  startServing(member.pipeline)
  assert.ok(!ended.isOpen)
  assert.ok(other.isOpen)
  loseRole(member.pipeline, 'no leader')
  const replaced = new TestMember({ serverId: 1 }).database
  replaced.lastZxid = member.database.lastZxid
  member.pipeline.database = replaced
  loseRole(member.pipeline, 'again')
  assumeRole(member.pipeline, 'leader')
  assert.ok(!other.isOpen, 'its watches were on the other tree')
})

test("a synchronised learner reports that its tree differs from the leader's", () => {
  const { member } = learner()
  const { digest_mismatches_count: count } = member.pipeline.metrics
  loseRole(member.pipeline, 'looks')
  deliver(member, sessionId(0n), 0, created('/a'), true, 1n)
  assert.equal(count.value, 0, 'the tree may be ahead of what is delivered')
  next(member)
  deliver(member, sessionId(0n), 0, created('/b'))
  assert.equal(count.value, 0, 'a leader may have no digests')
  deliver(member, sessionId(0n), 0, created('/c'), true, 1n)
  assert.equal(count.value, 1)
})

test('a tree is compared with digests of its own role only', () => {
  const { member } = learner()
  const { digest_mismatches_count: count } = member.pipeline.metrics
  member.pipeline.cycle(() => {
    deliver(member, sessionId(0n), 0, created('/a'), true, 1n)
    assert.equal(count.value, 0, 'there may be more to come')
    loseRole(member.pipeline, 'looks')
    assert.equal(count.value, 1)
  })
})

test('digests for the comparison of members come from synchronised trees', () => {
  const { member } = learner()
  const { database, pipeline } = member
  const recorded = (): readonly bigint[] => pipeline.digests.recorded.map(one => one.zxid)
  loseRole(pipeline, 'looks')
  database.lastZxid = zxid(127n)
  deliver(member, sessionId(0n), 0, created('/a'))
  assert.deepEqual(recorded(), [], 'the tree may be ahead of what is delivered')
  next(member)
  database.lastZxid = zxid(255n)
  deliver(member, sessionId(0n), 0, created('/b'))
  assert.deepEqual(recorded(), [256n])
})

interface Learner {
  readonly member: TestMember
  /** Requests that were forwarded to the leader: xid and type. */
  readonly forwarded: (readonly [number, number])[]
}

function learner(config: Keys = {}): Learner {
  const forwarded: (readonly [number, number])[] = []
  const ensemble: EnsemblePort = {
    mayExpire: () => true,
    onWrongTree: () => undefined,
    forward: ({ type, data }) => {
      if (type !== PacketType.request) return
      const { cxid, opcode } = readForwardedRequest(new Reader(data!))
      forwarded.push([cxid, opcode])
    },
    state: () => failInvariant('a learner does not decide'),
    answer: () => failInvariant('a learner answers no other learner'),
    sync: () => failInvariant('a learner asks its leader'),
  }
  const member = leader({ config, ports: { ensemble } })
  return { member, forwarded }
}

/** A later leader is established, and this member takes the given role. */
function next(member: TestMember, role: RoleName = 'learner', isHistoryWhole = true): void {
  const { epoch } = LAST.get(member) ?? { epoch: 0 }
  serve(member, role, { epoch: epoch + 1, isHistoryWhole })
}

const LAST = new WeakMap<TestMember, EstablishedEpoch>()

function serve(member: TestMember, role: RoleName, epoch: EstablishedEpoch): void {
  LAST.set(member, epoch)
  assumeRole(member.pipeline, role, epoch)
  startServing(member.pipeline)
}

/** The member becomes a learner, and its clients stay. */
function follow(member: TestMember): void {
  loseRole(member.pipeline, 'follows')
  next(member)
}

/** The leader's history continues with this transaction. */
function deliver(
  member: TestMember,
  clientId: SessionId,
  cxid: number,
  body: TxnBody,
  isCommitted = true,
  treeDigest?: bigint,
): void {
  const { database, pipeline } = member
  const next = zxid(database.lastZxid + 1n)
  member.durableZxid = next
  const digest = treeDigest === undefined ? null : { version: DIGEST_VERSION, treeDigest }
  const writer = new Writer()
  writeTxn(writer, { clientId, cxid, zxid: next, timeMs: 0, body, digest })
  const entry = { zxid: next, bytes: writer.copy() }
  pipeline.cycle(() => deliverEntry(pipeline, entry, isCommitted))
}

const created = (path: string): TxnBody =>
  createRecord({
    type: OpCode.create,
    path,
    data: null,
    acl: OPEN_ACL,
    ephemeral: false,
    parentCVersion: 1,
    ttlMs: 0,
  })

test("requests that the next leader's history lacks are sent to it again, in order", () => {
  const { member, forwarded } = learner()
  const client = member.connect()
  client.create('/a')
  member.settle()
  follow(member)
  const asked = [client.setData('/a', new Uint8Array(3)), client.read(OpCode.getData, '/a')]
  asked.push(client.ask(OpCode.sync, writer => writer.string('/')))
  const sent: (readonly [number, number])[] = [
    [asked[0]!, OpCode.setData],
    [asked[2]!, OpCode.sync],
  ]
  assert.deepEqual(forwarded, sent)
  loseRole(member.pipeline, 'the leader is gone')
  assert.ok(client.isOpen)
  assert.equal(member.pipeline.limits.outstanding, 3)
  // A request that arrives while there is no role waits behind the others.
  asked.push(client.setData('/a', new Uint8Array(5)))
  loseRole(member.pipeline, 'the next one was not reached')
  assert.ok(client.isOpen)
  assert.deepEqual(forwarded, sent, 'nothing was sent in between')
  next(member)
  assert.deepEqual(forwarded, [...sent, ...sent, [asked[3], OpCode.setData]])
  assert.equal(member.pipeline.limits.outstanding, 4)
})

test("requests that the next leader's history has are answered from it, also errors and later reads", () => {
  const { member, forwarded } = learner()
  const client = member.connect()
  const id = client.session!
  follow(member)
  const asked = [client.create('/a'), client.read(OpCode.exists, '/a'), client.create('/a')]
  asked.push(client.read(OpCode.exists, '/b'), client.create('/b'))
  const before = client.replies.length
  loseRole(member.pipeline, 'the leader is gone')
  deliver(member, id, asked[0]!, created('/a'))
  assert.equal(client.replies.length, before + 2)
  // A transaction of another session with the same cxid.
  deliver(member, 77n as SessionId, asked[2]!, { type: OpCode.error, err: ErrorCode.badVersion })
  deliver(member, id, asked[2]!, { type: OpCode.error, err: ErrorCode.nodeExists })
  next(member)
  assert.deepEqual(
    client.replies.slice(before).map(({ xid, err }) => [xid, err]),
    [
      [asked[0], ErrorCode.ok],
      [asked[1], ErrorCode.ok],
      [asked[2], ErrorCode.nodeExists],
      [asked[3], ErrorCode.noNode],
    ],
  )
  assert.deepEqual(forwarded.slice(-1), [[asked[4], OpCode.create]])
  assert.equal(forwarded.length, 4, 'only the last one is asked again')
  assert.equal(member.pipeline.limits.outstanding, 1)
})

test('a new leader proposes the open requests of its own clients', () => {
  const { member } = learner()
  const client = member.connect()
  client.create('/a')
  member.settle()
  follow(member)
  const before = client.replies.length
  const asked = [client.setData('/a', new Uint8Array(3)), client.read(OpCode.getData, '/a')]
  loseRole(member.pipeline, 'the leader is gone')
  next(member, 'leader')
  member.settle()
  const replies = client.replies.slice(before)
  assert.deepEqual(
    replies.map(({ xid, err }) => [xid, err]),
    asked.map(xid => [xid, ErrorCode.ok]),
  )
  member.checkQuiet()
})

test('only a write with an unknown outcome closes its connection', () => {
  const unknown: readonly ((member: TestMember) => void)[] = [
    // The same leader may still propose it.
    member => serve(member, 'learner', { epoch: 1, isHistoryWhole: true }),
    // The rest of the history may come later.
    member => next(member, 'learner', false),
    member => {
      assumeRole(member.pipeline, 'learner')
      startServing(member.pipeline)
    },
  ]
  for (const proceed of unknown) {
    const { member, forwarded } = learner()
    const [writer, reader] = [member.connect(), member.connect()]
    follow(member)
    writer.create('/a')
    const sync = reader.ask(OpCode.sync, out => out.string('/'))
    reader.read(OpCode.exists, '/')
    loseRole(member.pipeline, 'the leader is gone')
    proceed(member)
    assert.ok(!writer.isOpen)
    assert.ok(reader.isOpen)
    assert.deepEqual(forwarded.slice(1), [
      [sync, OpCode.sync],
      [sync, OpCode.sync],
    ])
    assert.equal(member.pipeline.limits.outstanding, 2)
  }
})

test('a client that has seen more of an earlier epoch than exists is served before any write', () => {
  const isServed = (seenEpoch: number, isHistoryWhole: boolean): boolean => {
    const { member } = learner()
    loseRole(member.pipeline, 'the leader is gone')
    serve(member, 'learner', { epoch: 9, isHistoryWhole })
    const client = member.open()
    client.attach({ lastZxidSeen: (BigInt(seenEpoch) << 32n) + 5n })
    return client.isOpen
  }
  assert.deepEqual([isServed(8, true), isServed(8, false), isServed(9, true)], [true, false, false])
})

test('replacing the tree closes all connections at once', () => {
  const { member } = learner()
  const client = member.connect()
  follow(member)
  client.create('/a')
  loseRole(member.pipeline, 'the leader is gone')
  useDatabase(member.pipeline, new TestMember({ serverId: 1 }).database)
  assert.ok(!client.isOpen)
  assert.equal(member.pipeline.limits.outstanding, 0)
})

test('a transaction that a leader applies before its commit causes no reply', () => {
  const { member } = learner()
  const [writer, reader] = [member.connect(), member.connect()]
  follow(member)
  const xid = writer.create('/a')
  const before = writer.replies.length
  loseRole(member.pipeline, 'the leader is gone')
  deliver(member, writer.session!, xid, created('/a'), false)
  assert.ok(!writer.isOpen)
  assert.equal(writer.replies.length, before)
  next(member, 'leader')
  assert.ok(reader.isOpen)
  member.checkQuiet()
})

test('open requests of a session that moved are not sent again', () => {
  for (const isBefore of [true, false]) {
    const { member, forwarded } = learner()
    const client = member.connect()
    follow(member)
    const xid = client.create('/a')
    const other = (): void => deliver(member, client.session!, xid + 100, created('/elsewhere'))
    if (isBefore) other()
    loseRole(member.pipeline, 'the leader is gone')
    if (!isBefore) other()
    next(member)
    assert.ok(!client.isOpen)
    assert.equal(forwarded.length, 1)
  }
})

test('unread requests of a session that has moved meanwhile are not executed', () => {
  const { member, forwarded } = learner()
  const client = member.connect()
  follow(member)
  loseRole(member.pipeline, 'the leader is gone')
  const xid = client.create('/a')
  deliver(member, client.session!, xid + 1, created('/elsewhere'))
  next(member)
  assert.deepEqual([client.isOpen, forwarded.length], [false, 0])
})

test('open requests of a disconnected client are not sent again', () => {
  for (const [waitedMs, isKept] of [
    [6000, true],
    [7000, false],
  ] as const) {
    const { member } = learner()
    const client = member.connect(10_000)
    const idle = member.connect(10_000)
    follow(member)
    client.create('/a')
    loseRole(member.pipeline, 'the leader is gone')
    member.clock.nowMs += waitedMs
    next(member)
    assert.equal(client.isOpen, isKept)
    assert.ok(idle.isOpen)
  }
})

test('closeSession is sent again unless it was executed', () => {
  for (const isDone of [true, false]) {
    const { member, forwarded } = learner()
    const client = member.connect()
    follow(member)
    const xid = client.ask(OpCode.closeSession)
    loseRole(member.pipeline, 'the leader is gone')
    if (isDone) deliver(member, client.session!, xid, { type: OpCode.closeSession, paths: [] })
    next(member)
    assert.equal(client.isOpen, !isDone)
    if (isDone) assert.equal(client.last.xid, xid)
    assert.equal(forwarded.length, isDone ? 1 : 2)
  }
})

test('a session upgrade survives a change of leader together with its write, or not at all', () => {
  for (const isGlobal of [true, false]) {
    const { member, forwarded } = learner({
      localSessionsEnabled: true,
      localSessionsUpgradingEnabled: true,
    })
    follow(member)
    const client = member.open()
    client.attach()
    const xid = client.create('/e', null, CreateMode.ephemeral)
    assert.deepEqual(forwarded, [
      [0, OpCode.createSession],
      [xid, OpCode.create],
    ])
    loseRole(member.pipeline, 'the leader is gone')
    const body: TxnBody = { type: OpCode.createSession, timeoutMs: 10_000 }
    if (isGlobal) deliver(member, client.session!, 0, body)
    next(member)
    assert.equal(client.isOpen, isGlobal)
    assert.deepEqual(forwarded.slice(2), isGlobal ? [[xid, OpCode.create]] : [])
  }
})

test('a connection that breaks between two roles drops its open requests', () => {
  const { member, forwarded } = learner()
  const client = member.connect()
  follow(member)
  client.create('/a')
  loseRole(member.pipeline, 'the leader is gone')
  client.cut()
  assert.equal(member.pipeline.limits.outstanding, 0)
  const before = forwarded.length
  next(member)
  assert.equal(forwarded.length, before)
  member.checkQuiet()
})

test('a paused connection stays paused while the member has no role', () => {
  const { member, forwarded } = learner()
  member.pipeline.limits.outstandingLimit = 0
  const client = member.connect()
  follow(member)
  const asked = [client.create('/a'), client.create('/b'), client.create('/c')]
  const before = forwarded.length
  loseRole(member.pipeline, 'the leader is gone')
  member.pipeline.cycle(() => {})
  assert.equal(forwarded.length, before, 'nothing is forwarded')
  next(member)
  assert.deepEqual(
    forwarded.slice(before).map(([xid]) => xid),
    asked.slice(0, before),
  )
})

test('waiting large requests count towards the limit across a change of leader', () => {
  const { member } = learner({ largeRequestThreshold: 100, largeRequestMaxBytes: 1000 })
  const client = member.connect()
  follow(member)
  client.create('/large', new Uint8Array(300))
  const totalBytes = member.pipeline.limits.largeBytes
  assert.ok(totalBytes > 300)
  loseRole(member.pipeline, 'the leader is gone')
  assert.equal(member.pipeline.limits.largeBytes, totalBytes)
  next(member)
  assert.equal(member.pipeline.limits.largeBytes, totalBytes)
  client.cut()
  assert.equal(member.pipeline.limits.largeBytes, 0)
})

for (const next of [1, 2]) {
  test(`a session that moves to a learner is attached under the next leader, ${next}`, () => {
    const ensemble = new TestEnsemble(3)
    const first = ensemble.leader.open()
    first.attach()
    ensemble.settle()
    const [waiting, gone] = [ensemble.members[1]!.open(), ensemble.members[2]!.open()]
    for (const client of [waiting, gone]) client.reattach(first.session!)
    gone.connection.hangUp()
    const xid = waiting.create('/behind-the-handshake')
    ensemble.killLeader(0, next)
    ensemble.settle()
    assert.equal(waiting.session, first.session)
    assert.deepEqual([waiting.last.xid, waiting.last.err], [xid, ErrorCode.ok])
    assert.ok(!gone.isOpen)
  })
}

test('neither a local session nor an expiring one outlasts its role', () => {
  const local = leader({ config: { localSessionsEnabled: true } }).connect()
  const expiring = leader().connect()
  proposeCloseSession(expiring.member.pipeline, expiring.session!)
  for (const client of [local, expiring]) {
    loseRole(client.member.pipeline, 'no leader')
    assert.equal(client.isOpen, false)
  }
})

test('a member that becomes read-only keeps no global session', () => {
  const member = leader()
  const client = member.connect()
  loseRole(member.pipeline, 'no leader')
  assumeRole(member.pipeline, 'readOnly')
  assert.equal(client.isOpen, false)
})

test('the time without a leader counts from the first of several failed roles', () => {
  for (const [stepMs, isKept] of [
    [1999, true],
    [2000, false],
  ] as const) {
    const ensemble = new TestEnsemble(1)
    const member = ensemble.members[1]!
    const client = member.open()
    client.attach({ timeOut: 6000 })
    ensemble.settle()
    client.create('/a')
    for (let i = 0; i < 2; i++) {
      loseRole(member.pipeline, 'no leader')
      member.clock.nowMs += stepMs
    }
    ensemble.killLeader(0)
    assert.equal(client.isOpen, isKept)
  }
})
