/**
 * A leader and its learners: client.md "Reply order" and "Session expiry", quorum.md "Broadcast".
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import type { SessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import { readTxn } from '../../../lib/wire/records/txn.ts'
import { Database } from '../../tree/database.ts'
import { UNREAD_REPLIES_MAX_BYTES } from '../memory/policy.ts'
import type { TestClient } from '../testing/client.ts'
import { TestEnsemble } from '../testing/ensemble.ts'
import type { TestMember } from '../testing/member.ts'
import { Asker, checkMonotonic, checkRead, readsOf } from '../testing/random-client.ts'

/** A client with a session at one of the members. */
function connect(ensemble: TestEnsemble, member: TestMember): TestClient {
  const client = member.open()
  client.attach({ timeOut: 20_000 })
  ensemble.settle()
  assert.notEqual(client.session, undefined)
  return client
}

interface Sync {
  readonly client: TestClient
  readonly xid: number
  /** The last committed zxid when the request was sent. */
  readonly atLeast: bigint
}

interface Run {
  readonly ensemble: TestEnsemble
  readonly all: Asker[]
  readonly syncs: Sync[]
}

/**
 * Clients at all members send requests, move, lose connections and expire. Links deliver at
 * random times.
 */
function run(seed: number, steps: number, changes: boolean = false): Run {
  const random = new TestRandom(seed)
  const isLocal = random.oneIn(2)
  const config = { localSessionsEnabled: isLocal, localSessionsUpgradingEnabled: isLocal }
  const ensemble = new TestEnsemble(2, config)
  const all: Asker[] = []
  const syncs: Sync[] = []
  const enter = (client: TestClient): void => void all.push(new Asker(client))
  for (const member of ensemble.members) enter(connect(ensemble, member))
  for (let step = 0; step < steps; step++) {
    for (const member of ensemble.members) member.advance(0)
    const open = all.filter(({ client }) => client.isOpen && client.session !== undefined)
    const asker = open.length > 0 ? random.pick(open) : undefined
    switch (random.int(20)) {
      case 0:
        if (open.length < 6) enter(openOne(random.pick(ensemble.members)))
        break
      case 1:
        if (random.oneIn(3)) asker?.client.cut()
        break
      case 2: {
        const session = asker?.client.session
        if (session === undefined || !random.oneIn(3)) break
        const again = random.pick(ensemble.members).open()
        again.reattach(session, { timeOut: 20_000 })
        enter(again)
        break
      }
      case 3:
        ensemble.advance(random.int(2500))
        break
      case 4:
        if (asker === undefined || !random.oneIn(4)) break
        asker.client.ask(OpCode.closeSession)
        asker.asked.push({ xid: 0, type: OpCode.closeSession, path: '', watch: false })
        break
      case 5:
      case 6:
        if (asker === undefined) break
        syncs.push(sync(ensemble, asker))
        break
      case 7:
      case 8:
      case 9:
      case 10:
      case 11:
        ensemble.stir(random)
        break
      case 12:
        if (changes && random.oneIn(3)) change(ensemble, random)
        break
      default:
        if (asker !== undefined) asker.ask(random)
    }
  }
  ensemble.settle()
  return { ensemble, all, syncs }
}

/** Changes the leader or breaks a link. */
function change(ensemble: TestEnsemble, random: TestRandom): void {
  const other = random.int(3)
  switch (random.int(3)) {
    case 0:
      ensemble.handOver(other)
      return
    case 1:
      ensemble.killLeader(random.int(ensemble.leader.undelivered + 1), other)
      return
    default:
      if (ensemble.members[other] !== ensemble.leader) ensemble.breakLink(other, random.int(4))
  }
}

function openOne(member: TestMember): TestClient {
  const client = member.open()
  client.attach({ timeOut: 20_000 })
  return client
}

function sync(ensemble: TestEnsemble, { client, asked }: Asker): Sync {
  const atLeast = ensemble.leader.database.lastZxid
  const xid = client.ask(OpCode.sync, writer => writer.string('/'))
  asked.push({ xid, type: OpCode.sync, path: '/', watch: false })
  return { client, xid, atLeast }
}

test('on every member, each request gets a reply, in order', { tags: ['slow'] }, () => {
  let answers = 0
  fc.assert(
    fc.property(fc.integer(), seed => {
      const { ensemble, all } = run(seed, 350)
      for (const { client, asked } of all) {
        const xids = client.replies.map(reply => reply.xid)
        const expected = asked.filter(one => one.type !== OpCode.closeSession).map(one => one.xid)
        const withoutClose = xids.filter(xid => expected.includes(xid))
        assert.deepEqual(withoutClose, expected.slice(0, withoutClose.length))
        if (client.isOpen && client.session !== undefined) assert.equal(xids.length, asked.length)
        checkMonotonic(client.received)
        answers += xids.length
      }
      for (const { pipeline, database } of ensemble.members) {
        assert.equal(pipeline.limits.outstanding, 0)
        assert.equal(pipeline.limits.heldBack.size, 0)
        assert.equal(pipeline.metrics.digest_mismatches_count.value, 0)
        assert.equal(database.tree.digest, ensemble.leader.database.tree.digest)
        assert.deepEqual(new Map(database.sessions), ensemble.leader.database.sessions)
      }
      ensemble.leader.checkQuiet()
      ensemble.leader.checkRecovery()
    }),
    { numRuns: 60, endOnFailure: true },
  )
  assert.ok(answers > 1500, `${answers}: too few cases were checked`)
})

test('across changes of leader and broken links, each request gets a reply and is executed at most once', () => {
  let answers = 0
  let checked = 0
  fc.assert(
    fc.property(fc.integer(), seed => {
      const { ensemble, all } = run(seed, 350, true)
      // Other connections of a session start again with xid 1.
      const sessions = all.map(({ client }) => client.session)
      const single = new Set(
        sessions.filter(id => sessions.indexOf(id) === sessions.lastIndexOf(id)),
      )
      const writes = new Set<string>()
      for (const { txn } of ensemble.history) {
        if (txn.cxid === 0 || !single.has(txn.clientId)) continue
        const write = `${txn.clientId} ${txn.cxid}`
        assert.ok(!writes.has(write), `${write} is proposed once`)
        writes.add(write)
      }
      checked += writes.size
      for (const { client, asked } of all) {
        const xids = client.replies.map(reply => reply.xid)
        const expected = asked.filter(one => one.type !== OpCode.closeSession).map(one => one.xid)
        const withoutClose = xids.filter(xid => expected.includes(xid))
        assert.deepEqual(withoutClose, expected.slice(0, withoutClose.length))
        if (client.isOpen && client.session !== undefined) assert.equal(xids.length, asked.length)
        checkMonotonic(client.received)
        answers += xids.length
      }
      const { tree, sessions: living } = ensemble.leader.database
      for (const { pipeline, database } of ensemble.members) {
        assert.equal(pipeline.limits.outstanding, 0)
        assert.equal(database.tree.digest, tree.digest)
        assert.deepEqual(new Map(database.sessions), living)
      }
      for (const owner of tree.ephemerals.owners()) assert.ok(living.has(owner as SessionId))
      ensemble.leader.checkQuiet()
      for (const { client } of all) if (client.isOpen) client.cut()
      for (let i = 0; i < 15; i++) {
        ensemble.advance(2000)
        for (const member of ensemble.members) member.advance(0)
        ensemble.settle()
      }
      assert.equal(living.size, 0)
      assert.deepEqual([...tree.ephemerals.owners()], [])
      for (const { pipeline } of ensemble.members) {
        assert.equal(pipeline.sessions.global.size + pipeline.sessions.local.size, 0)
        assert.equal(pipeline.sessions.attached.size + pipeline.connections.size, 0)
      }
    }),
    { numRuns: 40, endOnFailure: true },
  )
  assert.ok(answers > 1000 && checked > 500, 'too few cases were checked')
})

test('on every member, reads show the state of their zxid', { tags: ['slow'] }, () => {
  let checks = 0
  fc.assert(
    fc.property(fc.integer(), seed => {
      const { ensemble, all } = run(seed, 350)
      const reads = all.flatMap(readsOf)
      const database = new Database(ensemble.leader.database.tree.options)
      for (const { bytes } of ensemble.leader.log.entries) {
        database.apply(readTxn(new Reader(bytes)))
        for (const read of reads) {
          if (read.zxid !== database.lastZxid) continue
          checkRead(database, read)
          checks++
        }
      }
    }),
    { numRuns: 40, endOnFailure: true },
  )
  assert.ok(checks > 250, `${checks}: too few cases were checked`)
})

test('after a sync, a member has everything that the leader had committed before it', {
  tags: ['slow'],
}, () => {
  let checks = 0
  fc.assert(
    fc.property(fc.integer(), seed => {
      for (const { client, xid, atLeast } of run(seed, 350).syncs) {
        const reply = client.replies.find(one => one.xid === xid)
        if (reply === undefined || reply.err !== ErrorCode.ok) continue
        assert.ok(reply.zxid >= atLeast, `sync at ${reply.zxid}, asked at ${atLeast}`)
        checks++
      }
    }),
    { numRuns: 40, endOnFailure: true },
  )
  assert.ok(checks > 120, `${checks}: too few cases were checked`)
})

test('writes of a moved session through the old member are refused, and their connection is closed', () => {
  const ensemble = new TestEnsemble(2)
  const [leader, one, two] = ensemble.members
  const old = connect(ensemble, one!)
  old.create('/a')
  ensemble.settle()
  assert.equal(old.last.err, ErrorCode.ok)
  const moved = two!.open()
  moved.reattach(old.session!)
  ensemble.settle()
  assert.equal(moved.session, old.session)
  // The old member does not know that the session has moved: reads still work there.
  assert.ok(old.isOpen)
  old.read(OpCode.exists, '/a')
  assert.equal(old.last.err, ErrorCode.ok)
  old.create('/b')
  ensemble.settle()
  assert.ok(!old.isOpen)
  assert.equal(old.replies.length, 2)
  assert.equal(leader!.database.tree.find('/b'), -1)
  moved.create('/b')
  ensemble.settle()
  assert.equal(moved.last.err, ErrorCode.ok)
})

test('a multi of a moved session is refused as a whole, and its connection is closed', () => {
  const ensemble = new TestEnsemble(2)
  const old = connect(ensemble, ensemble.members[1]!)
  ensemble.members[2]!.open().reattach(old.session!)
  ensemble.settle()
  const part = requestOf('delete', { path: '/a', version: -1 })
  old.ask(OpCode.multi, out => proto.writeMulti(out, [part, part]))
  ensemble.settle()
  assert.ok(!old.isOpen)
  assert.equal(old.replies.length, 0)
})

test('a session stays with its learner when the learner reconnects to the same leader', () => {
  const ensemble = new TestEnsemble(2)
  const [, one, two] = ensemble.members
  const [client, moved] = [connect(ensemble, one!), connect(ensemble, one!)]
  client.create('/a')
  moved.create('/b')
  ensemble.settle()
  const elsewhere = two!.open()
  elsewhere.reattach(moved.session!, { timeOut: 20_000 })
  ensemble.settle()
  ensemble.advance(14_000)
  client.ping()
  elsewhere.ping()
  ensemble.breakLink(1, 0)
  client.create('/a/x')
  moved.create('/b/x')
  ensemble.settle()
  assert.ok(client.isOpen)
  assert.equal(client.last.err, ErrorCode.ok)
  assert.ok(!moved.isOpen, 'its client has long been silent here')
  elsewhere.create('/b/x')
  ensemble.settle()
  assert.equal(elsewhere.last.err, ErrorCode.ok)
})

test('a reply to an earlier connection of the session is not given to the present one', () => {
  for (const to of [1, 2]) {
    const ensemble = new TestEnsemble(2)
    const old = connect(ensemble, ensemble.members[1]!)
    old.create('/old')
    ensemble.pumpLeader(1, 1)
    old.cut()
    const again = ensemble.members[to]!.open()
    again.reattach(old.session!)
    ensemble.pumpLeader(to, 1)
    ensemble.pump(to, 1)
    assert.equal(again.session, old.session)
    // Clients like kazoo start each connection with the same xids.
    const xid = again.create('/new')
    assert.equal(xid, 1)
    ensemble.commit(1)
    ensemble.pump(to, 1)
    assert.equal(again.replies.length, 0)
    ensemble.settle()
    assert.equal(proto.pathOnly.read(new Reader(again.last.body)).path, '/new')
    assert.equal(again.last.zxid, ensemble.leader.database.lastZxid)
    again.read(OpCode.exists, '/old')
    assert.equal(again.last.err, ErrorCode.ok)
  }
})

test('a reply to the old connection is not given to a new one that is being attached', () => {
  const ensemble = new TestEnsemble(1)
  const old = connect(ensemble, ensemble.members[1]!)
  const again = ensemble.members[1]!.open()
  again.reattach(old.session!)
  if (old.isOpen) old.create('/old')
  ensemble.pumpLeader(1, 2)
  ensemble.pump(1, 1)
  assert.equal(again.session, old.session)
  again.create('/new')
  ensemble.settle()
  assert.equal(proto.pathOnly.read(new Reader(again.last.body)).path, '/new')
})

test('a reply to the old connection of a local session is not given to the new one', () => {
  const config = { localSessionsEnabled: true, localSessionsUpgradingEnabled: true }
  const ensemble = new TestEnsemble(1, config)
  const member = ensemble.members[1]!
  const old = connect(ensemble, member)
  old.create('/old')
  old.create('/older')
  old.cut()
  const again = member.open()
  again.reattach(old.session!)
  again.create('/new')
  again.read(OpCode.exists, '/old')
  ensemble.settle()
  const [created, read] = again.replies
  assert.equal(proto.pathOnly.read(new Reader(created!.body)).path, '/new')
  assert.equal(read!.err, ErrorCode.ok)
  again.create('/newer')
  ensemble.settle()
  assert.equal(proto.pathOnly.read(new Reader(again.last.body)).path, '/newer')
})

test('a session is kept alive through its learner, and expires when that is silent', () => {
  const ensemble = new TestEnsemble(1)
  const client = connect(ensemble, ensemble.members[1]!)
  client.create('/e', null, 1)
  ensemble.settle()
  for (let i = 0; i < 5; i++) {
    ensemble.advance(15_000)
    client.ping()
    ensemble.ping(1)
    ensemble.settle()
    assert.ok(client.isOpen)
  }
  ensemble.advance(15_000)
  ensemble.advance(8000)
  ensemble.settle()
  assert.ok(!client.isOpen)
  for (const { database } of ensemble.members) assert.equal(database.tree.find('/e'), -1)
})

test('the newest negotiated time-out survives a change of leader', () => {
  for (const at of [0, 1]) {
    const ensemble = new TestEnsemble(1)
    const first = ensemble.members[at]!.open()
    first.attach({ timeOut: 4000 })
    ensemble.settle()
    const client = ensemble.members[at]!.open()
    client.reattach(first.session!, { timeOut: 40_000 })
    ensemble.settle()
    ensemble.killLeader(0)
    for (let i = 0; i < 4; i++) {
      client.ping()
      ensemble.ping(1)
      ensemble.settle()
      ensemble.advance(13_000)
      ensemble.settle()
      assert.ok(client.isOpen)
    }
  }
})

test('requests before a closeSession are answered', () => {
  const ensemble = new TestEnsemble(1)
  for (const member of ensemble.members) {
    const client = connect(ensemble, member)
    const xids = [client.create('/a'), client.read(OpCode.getData, '/a')]
    xids.push(
      client.ask(OpCode.sync, out => out.string('/')),
      client.delete('/a'),
    )
    xids.push(client.read(OpCode.getChildren, '/'), client.ask(OpCode.closeSession))
    ensemble.settle()
    assert.deepEqual(
      client.replies.map(({ xid, err }) => [xid, err]),
      xids.map(xid => [xid, ErrorCode.ok]),
    )
  }
})

test('ephemerals are deleted at the same zxid on every member, with their events', () => {
  const ensemble = new TestEnsemble(2)
  const [owner, ...watchers] = ensemble.members.map(member => connect(ensemble, member))
  owner!.create('/e', null, 1)
  ensemble.settle()
  for (const watcher of watchers) watcher.read(OpCode.exists, '/e', true)
  owner!.ask(OpCode.closeSession)
  ensemble.settle()
  const newest = ensemble.leader.database.lastZxid
  for (const watcher of watchers) assert.deepEqual(watcher.events, [`2 /e ${newest}`])
})

test('an unreadable packet from a learner closes only its link', () => {
  const ensemble = new TestEnsemble(1)
  const random = new TestRandom(3)
  const client = connect(ensemble, ensemble.members[1]!)
  const port = ensemble.members[1]!.pipeline.ports.ensemble!
  for (let i = 0; i < 500; i++) {
    const type = random.pick([1, 6])
    const data = random.oneIn(8) ? null : random.bytes(random.int(40))
    port.forward({ type, zxid: -1n as never, data, authinfo: null })
  }
  client.create('/a')
  ensemble.settle()
  assert.equal(client.last.err, ErrorCode.ok)
})

test("an oversized reply closes the client's connection, not the learner's link", () => {
  const ensemble = new TestEnsemble(1)
  const client = connect(ensemble, ensemble.members[1]!)
  client.create('/big', new Uint8Array(900_000))
  ensemble.settle()
  client.isReading = false
  client.ask(OpCode.sync, out => out.string('/'))
  for (let i = 0; i < 100; i++) client.read(OpCode.getData, '/big')
  client.create('/behind')
  // Large values are streamed, so the replies exceed the limit only in a socket that is full.
  client.otherQueuedBytes = UNREAD_REPLIES_MAX_BYTES
  // The write is committed before the sync is answered, so the reads are answered first, all at
  // once.
  ensemble.pumpLeader(1, 10)
  ensemble.commit(1)
  ensemble.pump(1, 10)
  assert.ok(!client.isOpen)
  ensemble.settle()
  assert.ok(ensemble.members[1]!.database.tree.find('/behind') > 0)
})
