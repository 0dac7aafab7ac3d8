import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { Timers } from '../../../lib/base/ports.ts'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { loseRole } from '../../pipeline/role-change.ts'
import { TestEnsemble } from '../../pipeline/testing/ensemble.ts'
import { type Keys, TestMember } from '../../pipeline/testing/member.ts'
import type { Role } from '../../zab/effects.ts'
import type { Peer } from '../../zab/peer.ts'
import { ClientService } from './client-service.ts'
import type { Leases } from './leases.ts'

const after: Timers['after'] = (ms, callback) => {
  const timer = setTimeout(callback, ms)
  return { cancel: () => clearTimeout(timer) }
}

/** A serving member, and a session that a client has opened on the leader. */
function serving(t: TestContext, first: 'following' | 'leading' = 'following') {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const ensemble = new TestEnsemble(1)
  const earlier = ensemble.leader.open()
  earlier.attach()
  ensemble.settle()
  const member = ensemble.members[first === 'leading' ? 0 : 1]!
  const committedConfig = parseMembership('server.1=127.0.0.1:1:2:participant', true)
  const state = { role: first as Role, committedConfig }
  const leases = { endMs: Number.POSITIVE_INFINITY, isLeaderSilent: false }
  const service = new ClientService(
    member.pipeline,
    { describe: () => state } as unknown as Peer,
    leases as unknown as Leases,
    { timers: { after } as Timers, onServe: () => {}, onLooking: () => {} },
  )
  const become = (role: Role) => {
    state.role = role
    service.become(role, 'test')
  }
  const follow = () => {
    become('following')
    service.serve({ do: 'serve', role: 'following', epoch: 1, isHistoryWhole: true })
    ensemble.settle()
  }
  const connect = () => {
    const client = member.open()
    client.attach()
    return client
  }
  return { become, connect, earlier, follow, leases, member }
}

test('clients that connect during an election get their sessions after it', t => {
  const { become, connect, earlier, follow, member } = serving(t)
  become('looking')
  const [fresh, moved, probe] = [connect(), member.open(), member.open()]
  moved.reattach(earlier.session!)
  moved.ping()
  probe.push(utf8Bytes('ruok'))
  assert.deepEqual([fresh.receivedBytes, moved.receivedBytes, probe.text], [0, 0, 'imok'])
  follow()
  assert.notEqual(fresh.session, undefined)
  assert.deepEqual([moved.session, moved.replies.length], [earlier.session, 1])
})

test('a connection that its client has given up does not take the session back', t => {
  const { become, earlier, follow, member } = serving(t)
  become('looking')
  const abandoned = member.open()
  abandoned.reattach(earlier.session!)
  abandoned.connection.hangUp()
  follow()
  assert.deepEqual([abandoned.isOpen, abandoned.receivedBytes, earlier.isOpen], [false, 0, true])
})

test('without a quorum, clients wait only during the first half second', t => {
  const { become, connect } = serving(t)
  become('looking')
  t.mock.timers.tick(499)
  const client = connect()
  assert.ok(client.isOpen)
  t.mock.timers.tick(1)
  assert.ok(!client.isOpen)
  become('following')
  become('looking')
  assert.ok(!connect().isOpen, 'further elections do not make clients wait again')
})

test('clients wait up to a second while the member synchronises with the new leader', t => {
  const { become, connect } = serving(t)
  become('looking')
  const client = connect()
  become('following')
  t.mock.timers.tick(500)
  assert.ok(client.isOpen)
  t.mock.timers.tick(500)
  assert.ok(!client.isOpen)
})

for (const role of ['following', 'leading'] as const) {
  test(`a member that was cut off while ${role} refuses clients at once`, t => {
    const { become, connect, leases } = serving(t, role)
    leases.isLeaderSilent = role === 'following'
    become('looking')
    assert.ok(!connect().isOpen)
  })
}

/** A leader with two clients, of which one holds a lock. A tick lasts two seconds. */
function leading(t: TestContext, config: Keys = {}, mustEndSessions = false) {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const member = new TestMember({ config, serverId: 1 })
  const [owner, reader] = [member.connect(10_000), member.connect(10_000)]
  owner.create('/lock', null, CreateMode.ephemeral)
  member.settle()
  const committedConfig = member.pipeline.config.quorum!.membership
  const state = { role: 'looking', phase: 'looking', lastLogged: 3n, committedConfig }
  const { nowMs } = member.clock
  const leases = { endMs: nowMs + 1000, serviceEndMs: nowMs + 9000, isGranted: false }
  const service = new ClientService(
    member.pipeline,
    { describe: () => state, nextZxid: 4n, mustEndSessions } as unknown as Peer,
    leases as unknown as Leases,
    { timers: { after } as Timers, onServe: () => {}, onLooking: () => {} },
  )
  loseRole(member.pipeline, 'an election')
  service.serve({ do: 'serve', role: 'leading', epoch: 0, isHistoryWhole: true })
  const pass = (ms: number) => {
    for (let left = ms; left > 0; left -= 100) {
      member.clock.nowMs += 100
      t.mock.timers.tick(100)
    }
    return [owner.isOpen, reader.isOpen]
  }
  return { leases, member, pass, service, state }
}

test('without a lease, the holder of a lock is disconnected first, and then every client', t => {
  const { leases, pass, service } = leading(t)
  assert.deepEqual(pass(5900), [true, true])
  assert.deepEqual(pass(100), [false, true], 'half a session timeout after the lease')
  assert.deepEqual([pass(3400), service.isWithoutLease], [[false, true], false])
  assert.deepEqual([pass(100), service.isWithoutLease], [[false, false], true])
  Object.assign(leases, { endMs: 60_000, serviceEndMs: 60_000 })
  service.onLeaseChange()
  assert.equal(service.isWithoutLease, false)
})

test('clients wait a second for an election', t => {
  const { pass, service } = leading(t)
  service.become('looking', 'test')
  assert.deepEqual([...pass(900), ...pass(100)], [true, true, false, false])
})

test('clients wait four seconds for a member that synchronises', t => {
  const { pass, service } = leading(t)
  service.become('looking', 'test')
  service.become('following', 'test')
  assert.deepEqual([...pass(3900), ...pass(100)], [true, true, false, false])
})

test('with leaderServes=no, a new leader sends its clients away', t => {
  const { member, pass } = leading(t, { leaderServes: 'no' })
  assert.deepEqual([pass(0), member.pipeline.isServing], [[false, false], false])
})

test('the leader of a recovery that may have dropped writes ends all sessions', t => {
  const { member } = leading(t, {}, true)
  member.settle()
  assert.deepEqual([member.database.sessions.size, member.database.tree.ephemerals.count], [0, 0])
})

const READ_ONLY: readonly [name: string, isEnabled: boolean, state: object, serves: boolean][] = [
  ['with intact data', true, {}, true],
  ['whose peers have lost their data', true, { question: { kind: 'data is lost' } }, true],
  ['without readonlymode.enabled', false, {}, false],
  ['without data', true, { lastLogged: -1n }, false],
  ['with a hole in its log', true, { hasHole: true }, false],
  ['with a conflicting history', true, { question: { kind: 'histories conflict' } }, false],
  ['that is still reloading', true, { phase: 'settling' }, false],
]

for (const [name, isEnabled, changes, serves] of READ_ONLY) {
  test(`a member ${name} ${serves ? 'serves' : 'does not serve'} read-only`, t => {
    const { member, pass, service, state } = leading(t, { 'readonlymode.enabled': isEnabled })
    const { pipeline } = member
    const servesAfter = (ms: number) => {
      pass(ms)
      return pipeline.isServing && pipeline.role
    }
    Object.assign(state, changes)
    service.become('looking', 'test')
    assert.deepEqual([servesAfter(1900), servesAfter(100)], [false, serves && 'readOnly'])
    service.become('following', 'test')
    assert.equal(pipeline.isServing, false)
  })
}

test('clients stay for the rest of the lease after the role, and read-only service waits for that', t => {
  const { leases, member, pass, service } = leading(t, { 'readonlymode.enabled': true })
  Object.assign(leases, { isRunningOut: true })
  for (const reason of ['the role ends', 'the election begins']) service.become('looking', reason)
  assert.deepEqual([pass(8900), member.pipeline.isServing], [[false, true], false])
  assert.deepEqual(pass(100), [false, false])
  pass(1000)
  assert.deepEqual([member.pipeline.role, service.isWithoutLease], ['readOnly', false])
})

test('clients that outlasted a role wait four seconds for the next one', t => {
  const { leases, pass, service } = leading(t)
  Object.assign(leases, { isRunningOut: true })
  service.become('looking', 'test')
  pass(2000)
  service.become('following', 'test')
  assert.deepEqual([...pass(3900), ...pass(100)], [true, true, false, false])
})

for (const isDone of [true, false]) {
  test(`clients ${isDone ? 'stay after a hand-over' : 'leave a hand-over that hangs'}`, t => {
    const { pass, service } = leading(t)
    service.stopProposing()
    assert.deepEqual(pass(3900), [true, true])
    if (isDone) {
      for (const role of ['looking', 'following'] as const) service.become(role, 'test')
      service.serve({ do: 'serve', role: 'following', epoch: 1, isHistoryWhole: true })
    }
    assert.deepEqual(pass(1500), [isDone, isDone])
  })
}
