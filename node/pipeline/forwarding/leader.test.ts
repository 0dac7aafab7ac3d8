/** What a leader and its learners tell each other about sessions and syncs. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { NO_ZXID, type SessionId, sessionId } from '../../../lib/wire/ids.ts'
import { CreateMode, OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { writeMulti } from '../../../lib/wire/records/proto.ts'
import {
  encodeRevalidate,
  encodeSessionTouches,
  PacketType,
  type QuorumPacket,
  readRevalidated,
  readSessionTouches,
} from '../../../lib/wire/records/quorum.ts'
import { sessionPassword } from '../../sessions/ids.ts'
import { LOCAL_OWNER } from '../../sessions/tracker.ts'
import { ROOT } from '../../tree/data-tree.ts'
import { Pipeline, type RoleName } from '../pipeline.ts'
import { type EnsemblePort } from '../ports.ts'
import { assumeRole } from '../role-change.ts'
import { expireSessions } from '../sessions/expiry.ts'
import { holdConnects, releaseConnects } from '../sessions/handshake.ts'
import { TestClient } from '../testing/client.ts'
import { TestEnsemble } from '../testing/ensemble.ts'
import { TestMember } from '../testing/member.ts'
import { onForwardedPacket, onSessionTouches } from './leader.ts'

const ID = sessionId(0x0200_0000_0000_0001n)

function memberAs(role: RoleName, more: Partial<EnsemblePort> = {}) {
  const sent: QuorumPacket[] = []
  const ensemble: EnsemblePort = {
    forward: packet => sent.push(packet),
    answer: (_link, packet) => sent.push(packet),
    sync: () => {},
    onWrongTree: () => {},
    mayExpire: () => true,
    state: () => assert.fail('no reconfig'),
    ...more,
  }
  const member = new TestMember({ serverId: 1, ports: { ensemble } })
  const { pipeline } = member
  assumeRole(pipeline, role)
  const revalidated = (session: SessionId, isMove: boolean, agoMs = 0) => {
    const data = encodeRevalidate({ session, timeoutMs: 8000, isMove, agoMs })
    pipeline.cycle(() =>
      onForwardedPacket(pipeline, 7, {
        type: PacketType.revalidate,
        zxid: NO_ZXID,
        data,
        authinfo: null,
      }),
    )
    return readRevalidated(sent.at(-1)!.data!).isValid
  }
  return { member, pipeline, sent, revalidated }
}

function clientAt(ensemble: TestEnsemble, at: number): TestClient {
  const client = ensemble.members[at]!.open()
  client.attach({ timeOut: 6000 })
  ensemble.settle()
  return client
}

test('a question restarts the timeout as of its ping, and only a move takes the session', () => {
  const { member, revalidated } = memberAs('leader')
  const client = member.connect()
  const session = client.connection.session!
  const beganMs = member.clock.nowMs
  member.advance(3000)
  for (const agoMs of [1000, 2500]) {
    assert.ok(revalidated(session.id, false, agoMs))
    assert.equal(session.heardAtMs, beganMs + 2000)
  }
  assert.deepEqual([session.owner, session.links, client.isOpen], [LOCAL_OWNER, [7], true])
  assert.ok(revalidated(session.id, true))
  assert.deepEqual([session.owner, session.timeoutMs, client.isOpen], [7, 8000, false])
  member.open().reattach(session.id)
  assert.equal(session.owner, LOCAL_OWNER)
})

test('a session that is unknown or closing cannot be continued anywhere', () => {
  const { member, revalidated } = memberAs('leader')
  const client = member.connect()
  client.ask(OpCode.closeSession)
  const attempts = [ID, client.session!].map(id => {
    assert.equal(revalidated(id, true), false)
    const again = member.open()
    again.reattach(id)
    return again
  })
  assert.ok(client.isOpen)
  member.settle()
  for (const { session } of attempts) assert.equal(session, 0n)
})

test('the leader remembers each link that may serve a session, and its successor distrusts all', () => {
  const ensemble = new TestEnsemble(1)
  const id = clientAt(ensemble, 1).session!
  const { pipeline } = ensemble.leader
  const session = pipeline.sessions.global.get(id)!
  onSessionTouches(
    pipeline,
    7,
    encodeSessionTouches([ID, id].map(each => ({ session: each, timeoutMs: 9000 }))),
  )
  assert.deepEqual(
    [session.links, session.timeoutMs, session.isInherited],
    [[session.owner, 7], 9000, false],
  )
  for (const next of [0, 1]) {
    ensemble.killLeader(0, next)
    assert.ok(ensemble.leader.pipeline.sessions.global.get(id)?.isInherited)
  }
})

test('a follower passes the sessions of its observers on, once', () => {
  const { pipeline } = memberAs('learner')
  const touches = [
    { session: ID, timeoutMs: 4000 },
    { session: sessionId(5n), timeoutMs: 9000 },
  ]
  onSessionTouches(pipeline, 7, encodeSessionTouches(touches))
  assert.deepEqual(readSessionTouches(pipeline.sentToLeader.takeTouches()), touches)
  assert.deepEqual(readSessionTouches(pipeline.sentToLeader.takeTouches()), [])
})

test('a learner reports a session after each request, and to a new leader', () => {
  const ensemble = new TestEnsemble(1)
  const client = clientAt(ensemble, 1)
  const reported = () =>
    readSessionTouches(client.member.pipeline.sentToLeader.takeTouches()).length
  for (const cause of [() => client.ping(), () => ensemble.killLeader(0), () => client.ping()]) {
    cause()
    assert.deepEqual([reported(), reported()], [1, 0])
  }
})

test('a session does not expire while a learner may still serve it', () => {
  let mayExpire = false
  const { member } = memberAs('leader', { mayExpire: () => mayExpire })
  member.connect()
  member.advance(60_000)
  assert.equal(member.undelivered, 0)
  assert.ok(expireSessions(member.pipeline) <= 125, 'it is checked again soon')
  mayExpire = true
  member.advance(0)
  assert.equal(member.undelivered, 1)
})

test('a learner disconnects a silent client at its timeout, and leaves the expiry to the leader', () => {
  const client = clientAt(new TestEnsemble(1), 1)
  const { member } = client
  member.advance(5999)
  assert.equal(client.isOpen, true)
  member.advance(1)
  assert.deepEqual(
    [client.isOpen, member.undelivered, member.pipeline.sessions.global.size],
    [false, 0, 0],
  )
})

test('a member that may be outdated neither reports an expiry nor opens a session', () => {
  const returning = memberAs('leader', { isLeaseOverdue: true }).member.open()
  returning.reattach(ID)
  const fresh = memberAs('leader', { isWithoutLease: true }).member.open()
  fresh.attach()
  for (const client of [returning, fresh])
    assert.deepEqual([client.isOpen, client.receivedBytes], [false, 0])
})

for (const [at, where] of ['the leader', 'a learner'].entries()) {
  test(`each sync at ${where} waits for a quorum, and so do the reads behind it`, () => {
    const ensemble = new TestEnsemble(1)
    const clients = [clientAt(ensemble, at), clientAt(ensemble, at)]
    clientAt(ensemble, 0).create('/a')
    const paths = ['/short', '/'.padEnd(3000, 'x')]
    for (const [i, client] of clients.entries()) {
      client.ask(OpCode.sync, out => out.string(paths[i]!))
      client.read(OpCode.exists, '/a')
      assert.equal(client.replies.length, 0)
    }
    ensemble.settle()
    for (const [i, { replies }] of clients.entries()) {
      assert.deepEqual(
        [new Reader(replies[0]!.body).string(), replies[1]?.err],
        [paths[i], ErrorCode.ok],
      )
    }
  })
}

const DOUBTS: Record<string, (ensemble: TestEnsemble) => void> = {
  'half a timeout of silence': ensemble => ensemble.advance(3000),
  'a change of leader': ensemble => ensemble.killLeader(0),
}

for (const [name, cause] of Object.entries(DOUBTS)) {
  test(`after ${name}, a learner answers a lock holder once the leader has confirmed it`, () => {
    const ensemble = new TestEnsemble(1)
    const client = clientAt(ensemble, 1)
    const { gate } = client.member.pipeline
    gate.openUntil(1e9, true)
    client.create('/lock', null, CreateMode.ephemeral)
    ensemble.settle()
    cause(ensemble)
    client.ping()
    gate.doubt(client.connection)
    ensemble.settle()
    assert.equal(client.replies.length, 1, 'an answer to an earlier doubt proves nothing')
    client.ping()
    ensemble.settle()
    assert.equal(client.replies.length, 3)
    assert.equal(
      ensemble.leader.pipeline.metrics.revalidate_count.value,
      0,
      'the session has not moved',
    )
  })
}

test('clients that connect during an election are answered after it, unless they have left', () => {
  const member = new TestMember()
  const { pipeline } = member
  const [moving, staying] = [member.connect(), member.connect()]
  holdConnects(pipeline)
  const [fresh, returning, gone] = [member.open(), member.open(), member.open()]
  fresh.attach()
  returning.expectSession()
  const frame = returning.connectFrame({
    sessionId: moving.session!,
    passwd: sessionPassword(moving.session!),
  })
  returning.push(frame)
  // A socket reuses its buffer.
  frame.fill(0)
  returning.ping()
  gone.reattach(staying.session!)
  gone.connection.hangUp()
  holdConnects(pipeline)
  assert.deepEqual([member.undelivered, returning.receivedBytes], [0, 0])
  releaseConnects(pipeline)
  member.settle()
  assert.ok(fresh.session)
  assert.deepEqual([returning.session, returning.replies.length], [moving.session, 1])
  assert.deepEqual([gone.isOpen, staying.isOpen], [false, true])
  member.connect()
})

test('a learner audits the writes of its clients, and the leader does not', () => {
  const ensemble = new TestEnsemble(1)
  const lines: string[] = []
  for (const [i, { pipeline }] of ensemble.members.entries()) {
    const audit: Pipeline['audit'] = {
      isEnabled: true,
      record: event => lines.push(`${i} ${event.znode} ${event.znodeType} ${event.result}`),
    }
    Object.assign(pipeline, { audit })
  }
  const client = clientAt(ensemble, 1)
  const made = (path: string, flags: number) => ({
    path,
    flags,
    data: null,
    acl: [{ perms: 31, scheme: 'world', id: 'anyone' }],
  })
  const ops = [
    requestOf('create', made('/e', 1)),
    requestOf('create', made('/c', 4)),
    requestOf('createTtl', { ...made('/t', 5), ttl: 9n }),
  ]
  client.create('/no/parent', null, CreateMode.ephemeralSequential)
  client.ask(OpCode.multi, out => writeMulti(out, ops))
  ensemble.settle()
  assert.deepEqual(lines, [
    '1 /no/parent ephemeral_sequential failure',
    '1 /e ephemeral success',
    '1 /c container success',
    '1 /t persistent_with_ttl success',
  ])
})

test('a write that is committed first confirms the sync before it', () => {
  const ensemble = new TestEnsemble(1)
  for (const at of [0, 1]) {
    const client = clientAt(ensemble, at)
    client.ask(OpCode.sync, out => out.string('/'))
    client.read(OpCode.exists, `/${at}`)
    client.create(`/${at}`)
    ensemble.settle()
    assert.deepEqual(
      client.replies.map(({ err }) => err),
      [ErrorCode.ok, ErrorCode.noNode, ErrorCode.ok],
    )
  }
})

test('a learner whose link broke forgets its open questions, and asks them again', () => {
  const ensemble = new TestEnsemble(1)
  const [syncing, moving] = [clientAt(ensemble, 1), clientAt(ensemble, 0)]
  const moved = syncing.member.open()
  syncing.ask(OpCode.sync, out => out.string('/'))
  moved.reattach(moving.session!)
  moved.ping()
  ensemble.breakLink(1, 0)
  ensemble.settle()
  assert.deepEqual([syncing.replies.length, moved.replies.length], [1, 1])
  assert.equal(moved.member.pipeline.sentToLeader.takeRevalidation(moving.session!), undefined)
})

test('the leader checks a forwarded write with the ids of its client', () => {
  const ensemble = new TestEnsemble(1)
  const client = clientAt(ensemble, 1)
  const id = { scheme: 'digest', id: 'bob:hash' }
  client.connection.addId(id)
  client.ask(
    OpCode.setAcl,
    requestOf('setAcl', { path: '/', acl: [{ perms: 3, scheme: 'auth', id: '' }], version: -1 })
      .write,
  )
  client.ask(OpCode.setData, out => out.int(99))
  ensemble.settle()
  assert.deepEqual(client.member.database.tree.acl(ROOT), [{ perms: 3, id }])
  assert.equal(client.last.err, ErrorCode.marshallingError)
})
