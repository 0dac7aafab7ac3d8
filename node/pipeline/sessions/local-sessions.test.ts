/** client.md "Local sessions" and "Read-only mode". */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import { assumeRole, stopServing } from '../role-change.ts'
import type { TestClient } from '../testing/client.ts'
import { TestEnsemble } from '../testing/ensemble.ts'
import type { TestMember } from '../testing/member.ts'

const ACL = [{ perms: 31, scheme: 'world', id: 'anyone' }]

function attached(member: TestMember): TestClient {
  const client = member.open()
  client.attach({ timeOut: 20_000 })
  return client
}

function local(upgrading: boolean): TestEnsemble {
  return new TestEnsemble(2, {
    localSessionsEnabled: true,
    localSessionsUpgradingEnabled: upgrading,
  })
}

test('a local session causes no transaction, and only its member knows it', () => {
  const ensemble = local(true)
  for (const member of ensemble.members) {
    const client = attached(member)
    assert.notEqual(client.session, undefined)
    assert.equal(client.timeoutMs, 20_000)
  }
  assert.equal(ensemble.leader.log.entries.length, 0)
  const [, one, two] = ensemble.members
  const client = attached(one!)
  client.cut()
  const again = one!.open()
  again.reattach(client.session!)
  assert.equal(again.session, client.session)
  const elsewhere = two!.open()
  elsewhere.reattach(client.session!)
  ensemble.settle()
  assert.equal(elsewhere.session, 0n)
})

test('a local session can write, and closing it causes no transaction', () => {
  const ensemble = local(true)
  const client = attached(ensemble.members[1]!)
  client.create('/a')
  client.read(OpCode.exists, '/a')
  client.ask(OpCode.closeSession)
  ensemble.settle()
  assert.deepEqual(
    client.replies.map(reply => reply.err),
    [0, 0, 0],
  )
  assert.ok(!client.isOpen)
  assert.equal(ensemble.leader.log.entries.length, 1)
  assert.equal(ensemble.members[1]!.pipeline.sessions.local.size, 0)
})

test('a closed local session accepts no requests and is not upgraded', () => {
  for (const at of [0, 1]) {
    const ensemble = local(true)
    const client = attached(ensemble.members[at]!)
    client.create('/before')
    client.read(OpCode.exists, '/before')
    client.ask(OpCode.closeSession)
    client.create('/after')
    client.create('/e', null, 1)
    ensemble.settle()
    assert.deepEqual(
      client.replies.map(reply => reply.err),
      [0, 0, 0],
    )
    assert.ok(!client.isOpen)
    assert.equal(ensemble.leader.log.entries.length, 1)
    assert.equal(ensemble.leader.database.sessions.size, 0)
    assert.equal(ensemble.members[at]!.pipeline.limits.outstanding, 0)
  }
})

test('creating an ephemeral upgrades a local session first, also within a multi', () => {
  const part = requestOf('create', {
    path: '/e',
    data: null,
    acl: ACL,
    flags: 1,
  })
  for (const at of [0, 1]) {
    for (const asMulti of [false, true]) {
      const ensemble = local(true)
      const client = attached(ensemble.members[at]!)
      if (asMulti) client.ask(OpCode.multi, writer => proto.writeMulti(writer, [part]))
      else client.create('/e', null, 1)
      ensemble.settle()
      assert.equal(client.last.err, ErrorCode.ok)
      for (const { database } of ensemble.members) {
        assert.ok(database.sessions.has(client.session!))
        const stat = database.tree.stat(database.tree.find('/e'))
        assert.equal(stat.ephemeralOwner, client.session)
      }
      assert.equal(ensemble.leader.log.entries.length, 2)
      // The session is global now: it may move, and the leader expires it.
      const moved = ensemble.members[2]!.open()
      moved.reattach(client.session!)
      ensemble.settle()
      assert.equal(moved.session, client.session)
      ensemble.advance(30_000)
      ensemble.settle()
      assert.equal(ensemble.leader.database.tree.find('/e'), -1)
    }
  }
})

test('the leader does not mistake a closed session for a local one of a learner', () => {
  const ensemble = local(true)
  const client = attached(ensemble.members[1]!)
  client.create('/e', null, 1)
  ensemble.settle()
  ensemble.leader.advance(30_000)
  ensemble.commit(1)
  // Its member does not know yet that the session has ended.
  client.create('/late', null, 1)
  ensemble.settle()
  assert.ok(!client.isOpen)
  assert.deepEqual([...ensemble.leader.database.tree.ephemerals.owners()], [])
})

test('if upgrades are disabled, an ephemeral is refused, in order', () => {
  const ensemble = local(false)
  const client = attached(ensemble.members[1]!)
  client.create('/a')
  client.create('/e', null, 1)
  client.create('/b')
  ensemble.settle()
  assert.deepEqual(
    client.replies.map(reply => reply.err),
    [ErrorCode.ok, ErrorCode.ephemeralOnLocalSession, ErrorCode.ok],
  )
  assert.equal(ensemble.leader.database.sessions.size, 0)
})

test('a local session expires at its member, without a transaction', () => {
  const ensemble = local(true)
  const [, member] = ensemble.members
  const client = attached(member!)
  ensemble.advance(15_000)
  member!.advance(0)
  assert.ok(client.isOpen)
  client.ping()
  ensemble.advance(15_000)
  member!.advance(0)
  assert.ok(client.isOpen)
  ensemble.advance(8000)
  member!.advance(0)
  assert.ok(!client.isOpen)
  assert.equal(ensemble.leader.log.entries.length, 0)
})

/** A member that has lost its quorum. */
function readOnly(localSessions: boolean, localSessionsUpgrading: boolean = false): TestMember {
  const ensemble = new TestEnsemble(1, {
    localSessionsEnabled: localSessions,
    localSessionsUpgradingEnabled: localSessionsUpgrading,
  })
  const client = attached(ensemble.leader)
  client.create('/a')
  ensemble.settle()
  const member = ensemble.members[1]!
  stopServing(member.pipeline, 'no quorum')
  assumeRole(member.pipeline, 'readOnly')
  member.pipeline.isServing = true
  return member
}

test('a read-only member accepts clients that allow it, and answers only reads', () => {
  const member = readOnly(true)
  const plain = attached(member)
  assert.ok(!plain.isOpen)
  const client = member.open()
  client.attach({ readOnly: true })
  assert.notEqual(client.session, undefined)
  client.read(OpCode.exists, '/a')
  client.create('/b')
  client.setData('/a', null)
  client.ask(OpCode.sync, writer => writer.string('/'))
  client.ask(OpCode.multi, writer => proto.writeMulti(writer, []))
  client.ping()
  client.ask(OpCode.closeSession)
  const { ok, notReadOnly } = ErrorCode
  assert.deepEqual(
    client.replies.map(reply => reply.err),
    [ok, notReadOnly, notReadOnly, notReadOnly, notReadOnly, ok, ok],
  )
  assert.ok(!client.isOpen)
  assert.equal(member.pipeline.limits.outstanding, 0)
})

test('a session stays local when a read-only member refuses its ephemeral', () => {
  const member = readOnly(true, true)
  const client = member.open()
  client.attach({ readOnly: true })
  client.create('/e', null, 1)
  assert.equal(client.last.err, ErrorCode.notReadOnly)
  client.cut()
  const again = member.open()
  again.reattach(client.session!, { readOnly: true })
  assert.equal(again.session, client.session)
  again.ask(OpCode.closeSession)
  assert.equal(again.last.err, ErrorCode.ok)
})

test('a read-only member with local sessions disabled refuses new sessions', () => {
  const member = readOnly(false)
  const client = member.open()
  client.attach({ readOnly: true })
  assert.ok(!client.isOpen)
  assert.equal(client.receivedBytes, 0)
  const [known] = member.database.sessions.keys()
  const again = member.open()
  again.reattach(known!, { readOnly: true })
  assert.ok(!again.isOpen)
})

test('a read-only member reports an earlier local session as expired, but no global one', () => {
  const keys = { localSessionsEnabled: true, localSessionsUpgradingEnabled: true }
  const ensemble = new TestEnsemble(1, keys)
  const member = ensemble.members[1]!
  const [local, global] = [attached(member), attached(member)]
  global.create('/e', null, 1)
  ensemble.settle()
  stopServing(member.pipeline, 'no quorum')
  assumeRole(member.pipeline, 'readOnly')
  member.pipeline.isServing = true
  const unknown = attached(ensemble.leader)
  unknown.create('/f', null, 1)
  ensemble.commit(2)
  const outcomes = [local, global, unknown].map(({ session, replies }) => {
    const again = member.open()
    again.reattach(session!, { readOnly: true, lastZxidSeen: replies.at(-1)?.zxid ?? 0n })
    assert.ok(!again.isOpen)
    return again.receivedBytes > 0 && again.timeoutMs === 0 ? 'expired' : 'closed'
  })
  assert.deepEqual(outcomes, ['expired', 'closed', 'closed'])
})

test('the response says whether the member is read-only', () => {
  const member = readOnly(true)
  const client = member.open()
  const sent: Uint8Array[] = []
  const send = client.send.bind(client)
  client.send = (bytes, length) => {
    sent.push(bytes.slice(0, length))
    return send(bytes, length)
  }
  client.attach({ readOnly: true })
  const response = proto.connectResponse.read(new Reader(sent[0]!.slice(4)))
  assert.equal(response.readOnly, true)
})

test('a local session continues with its new timeout, and create2 upgrades it', () => {
  const config = { localSessionsEnabled: true, localSessionsUpgradingEnabled: true }
  const ensemble = new TestEnsemble(1, config)
  const member = ensemble.members[1]!
  const [first, second] = [member.connect(4000), member.open()]
  second.reattach(first.session!, { timeOut: 9000 })
  const acl = [{ perms: 31, scheme: 'world', id: 'anyone' }]
  second.ask(OpCode.create2, requestOf('create2', { path: '/a', data: null, acl, flags: 3 }).write)
  ensemble.settle()
  assert.deepEqual(
    [first.isOpen, second.last.err, member.pipeline.sessionCount],
    [false, ErrorCode.ok, 1],
  )
  assert.equal(ensemble.leader.database.sessions.get(first.session!), 9000)
})

test('a new connection of a local session inherits neither replies nor an unexecuted close', () => {
  const ensemble = new TestEnsemble(1, { localSessionsEnabled: true })
  const member = ensemble.members[1]!
  const [first, second] = [member.connect(), member.open()]
  first.create('/answered')
  ensemble.settle()
  first.create('/a')
  const xid = first.create('/b')
  first.ask(OpCode.closeSession)
  second.reattach(first.session!)
  second.push(second.requestFrame(xid, OpCode.delete, out => out.string('/missing').int(-1)))
  ensemble.settle()
  assert.deepEqual(
    second.replies.map(({ err }) => err),
    [ErrorCode.noNode],
  )
})
