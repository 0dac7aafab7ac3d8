/** load.md "Limits" */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Log } from '../../../lib/base/ports.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { AddWatchMode, CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import type { TestClient } from '../testing/client.ts'
import { type Keys, NO_LOG, TestMember } from '../testing/member.ts'

const { ok, noNode, quotaExceeded, throttledOp, badArguments } = ErrorCode

function memberWith(config: Keys): { member: TestMember; warnings: unknown[] } {
  const warnings: unknown[] = []
  const log: Log = {
    ...NO_LOG,
    warn: (_, facts) => warnings.push(facts?.['limit'] ?? facts?.['reason']),
  }
  return { member: new TestMember({ config, ports: { log } }), warnings }
}

function errors({ replies }: TestClient): number[] {
  return replies.map(({ err }) => err)
}

function ephemeral(client: TestClient, path: string): void {
  client.create(path, null, CreateMode.ephemeral)
}

test('a session gets no more watches than its limit, of any kind', () => {
  const { member, warnings } = memberWith({ 'session.maxWatches': 3 })
  const [client, other] = [member.connect(), member.connect()]
  const add = (path: string, mode: number): number =>
    client.ask(OpCode.addWatch, out => out.string(path).int(mode))
  client.read(OpCode.exists, '/a', true)
  client.read(OpCode.getChildren, '/', true)
  add('/p', AddWatchMode.persistent)
  add('/r', AddWatchMode.persistentRecursive)
  assert.deepEqual(errors(client), [noNode, ok, quotaExceeded, ok])
  for (const type of [OpCode.exists, OpCode.getData, OpCode.getChildren, OpCode.getChildren2]) {
    client.read(type, '/zookeeper', true)
    assert.deepEqual([client.last.err, client.last.body.length], [quotaExceeded, 0])
    client.read(type, '/zookeeper')
    assert.equal(client.last.err, ok)
  }
  client.read(OpCode.exists, '/a', true)
  assert.equal(client.last.err, noNode)
  assert.equal(member.database.watches.size, 3)
  other.read(OpCode.getData, '/zookeeper', true)
  other.create('/a')
  member.settle()
  assert.deepEqual(errors(other), [ok, ok])
  add('/p', AddWatchMode.persistent)
  assert.equal(client.last.err, ok, 'two watches have fired')
  assert.deepEqual(warnings, ['session.maxWatches=3'])
})

test('watches above the limit are restored after a reconnect', () => {
  const { member } = memberWith({ 'session.maxWatches': 1 })
  const client = member.connect()
  client.ask(OpCode.setWatches, out => out.long(0n).strings([]).strings(['/a', '/b']).strings([]))
  client.read(OpCode.exists, '/c', true)
  assert.deepEqual(errors(client), [ok, quotaExceeded])
  assert.equal(member.database.watches.size, 2)
})

test('the limit of ephemerals counts the creates and deletes in flight', () => {
  const { member, warnings } = memberWith({ 'session.maxEphemerals': 2 })
  const [client, other] = [member.connect(), member.connect()]
  ephemeral(client, '/a')
  member.settle()
  ephemeral(client, '/b')
  client.setData('/b', null)
  ephemeral(client, '/c')
  client.create('/persistent')
  client.delete('/a')
  ephemeral(client, '/c')
  other.delete('/b')
  ephemeral(other, '/b')
  ephemeral(client, '/d')
  ephemeral(client, '/e')
  member.settle()
  assert.deepEqual(errors(client), [ok, ok, ok, quotaExceeded, ok, ok, ok, ok, quotaExceeded])
  assert.deepEqual(errors(other), [ok, ok])
  assert.deepEqual(warnings, ['session.maxEphemerals=2'])
  member.checkRecovery()
})

test('a multi does not get round the limit of ephemerals', () => {
  const { member } = memberWith({ 'session.maxEphemerals': 3 })
  const client = member.connect()
  const acl = [{ perms: 31, scheme: 'world', id: 'anyone' }]
  const flags = CreateMode.ephemeralSequential
  const part = requestOf('create', { path: '/e-', data: null, acl, flags })
  for (const count of [4, 2, 2, 1]) {
    client.ask(OpCode.multi, out => proto.writeMulti(out, Array(count).fill(part)))
  }
  member.settle()
  const refused = client.replies.map(({ body }) => {
    return JSON.stringify(proto.readMultiResults(new Reader(body))).includes(`${quotaExceeded}`)
  })
  assert.deepEqual(refused, [true, false, true, false])
  assert.equal(member.database.tree.ephemerals.count, 3)
})

test('requests above the rate wait, and other sessions do not', () => {
  const { member, warnings } = memberWith({ 'session.maxRequestsPerSecond': 10 })
  const [client, other] = [member.connect(), member.connect()]
  for (let i = 0; i < 40; i++) client.read(OpCode.exists, '/')
  assert.equal(client.replies.length, 11)
  other.read(OpCode.exists, '/')
  assert.equal(other.replies.length, 1)
  for (const expected of [21, 31, 40]) {
    for (let i = 0; i < 10; i++) {
      member.clock.nowMs += 100
      member.timers.ring()
    }
    assert.equal(client.replies.length, expected)
  }
  assert.deepEqual(new Set(errors(client)), new Set([ok]))
  assert.equal(member.pipeline.stats.latencyMaxMs, 0)
  assert.deepEqual(warnings, ['session.maxRequestsPerSecond=10'])
  member.checkQuiet()
})

test('requests that wait do not keep a session alive for ever', () => {
  const { member, warnings } = memberWith({ 'session.maxRequestsPerSecond': 1 })
  const client = member.connect(4000)
  for (let i = 0; i < 100; i++) client.read(OpCode.exists, '/')
  for (let i = 0; i < 6; i++) {
    assert.ok(client.isOpen)
    member.advance(1000)
    member.timers.ring()
  }
  assert.ok(!client.isOpen)
  assert.match(String(warnings.at(-1)), /waited longer than its session timeout/)
  member.checkQuiet()
})

test('requests above the rate can be refused, in their order; pings are free', () => {
  const { member } = memberWith({
    'session.maxRequestsPerSecond': 3,
    'session.refuseAboveRate': true,
  })
  const client = member.connect()
  for (let i = 0; i < 4; i++) client.create(`/${i}`)
  client.ping()
  member.settle()
  member.advance(400)
  for (let i = 0; i < 2; i++) client.read(OpCode.exists, '/3')
  assert.deepEqual(errors(client), [ok, ok, ok, throttledOp, ok, noNode, throttledOp])
  member.checkQuiet()
})

test('old clients get an error that they know', () => {
  for (const isSet of [true, false]) {
    const { member } = memberWith({
      'session.maxWatches': 1,
      'session.maxEphemerals': 1,
      'session.maxRequestsPerSecond': 4,
      'session.refuseAboveRate': true,
      'session.oldErrorCodes': isSet,
    })
    const client = member.connect()
    client.connection.hasReadOnlyByte = isSet
    for (const path of ['/a', '/b']) client.read(OpCode.exists, path, true)
    for (const path of ['/c', '/d', '/e']) ephemeral(client, path)
    member.settle()
    assert.deepEqual(errors(client), [noNode, badArguments, ok, badArguments, badArguments])
  }
})

test('requests that clients send by themselves are free, and refused ones use no rate', () => {
  const { member } = memberWith({
    'session.maxRequestsPerSecond': 1,
    'session.refuseAboveRate': true,
  })
  const { connection } = member.connect()
  const at = (nowMs: number, type: number = OpCode.getData) =>
    member.pipeline.limits.sessions.rateRefusal(connection, type, nowMs)
  assert.deepEqual(
    [at(0), at(0), at(999), at(1000), at(9000), at(9000)],
    [ok, throttledOp, throttledOp, ok, ok, throttledOp],
  )
  for (const name of ['ping', 'closeSession', 'setWatches', 'setWatches2'] as const)
    assert.equal(at(9000, OpCode[name]), ok, name)
})

test('each limit alone turns the new error codes into an old one, and no other code', () => {
  for (const key of ['maxWatches', 'maxEphemerals', 'maxRequestsPerSecond'])
    for (const limit of [0, 1]) {
      const { member } = memberWith({ [`session.${key}`]: limit })
      const { connection } = member.open()
      const codes = [quotaExceeded, throttledOp, noNode]
      assert.deepEqual(
        codes.map(err => member.pipeline.limits.sessions.knownTo(connection, err)),
        limit === 0 ? codes : [badArguments, badArguments, noNode],
      )
    }
})

test('a session at its limit of ephemerals may update them and create other znodes', () => {
  const { member } = memberWith({ 'session.maxEphemerals': 2 })
  const client = member.connect()
  ephemeral(client, '/a')
  client.setData('/a', null)
  ephemeral(client, '/b')
  client.create('/persistent')
  ephemeral(client, '/c')
  member.settle()
  assert.deepEqual(errors(client), [ok, ok, ok, ok, quotaExceeded])
})
