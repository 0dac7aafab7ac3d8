import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import type { Timers } from '../../lib/base/ports.ts'
import { parseMembership } from '../../lib/wire/config-string.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { TestEnsemble } from '../pipeline/testing/ensemble.ts'
import type { Role } from '../zab/effects.ts'
import type { Peer } from '../zab/peer.ts'
import { ClientService } from './client-service.ts'
import type { Leases } from './leases.ts'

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
  const after: Timers['after'] = (ms, callback) => {
    const timer = setTimeout(callback, ms)
    return { cancel: () => clearTimeout(timer) }
  }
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
