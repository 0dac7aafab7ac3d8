import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { NO_LOG } from '../../pipeline/testing/member.ts'
import type { QuorumPortCall, Role } from '../../zab/effects.ts'
import type { PeerDescription } from '../../zab/peer-description.ts'
import { JoinMonitor } from './join-monitor.ts'

const CONFIG = parseMembership([1, 2, 3].map(n => `server.${n}=zk${n}:2888:3888`).join('\n'), true)
const LINK = 7

function member(peers = [2, 3]) {
  const state = {
    nowMs: 0,
    role: 'looking' as Role,
    phase: 'looking' as PeerDescription['phase'],
    warnings: [] as unknown[],
  }
  const watch = new JoinMonitor({
    describe: () => ({ id: 1, ...state, committedConfig: CONFIG }),
    observerMasterPort: 2191,
    clock: { monotonicMs: () => state.nowMs },
    log: { ...NO_LOG, warn: (_, facts) => void state.warnings.push(facts?.['why']) },
  })
  const become = (role: Role) => watch.became((state.role = role))
  const call = (port: QuorumPortCall['port'] = 'quorum') => {
    become('following')
    watch.onCall({ to: 3, attempt: 1, port, isProof: false })
  }
  become('looking')
  for (const peer of peers) watch.onPeerUp(peer)
  return { watch, state, become, call }
}

const refused = (watch: JoinMonitor) => watch.onConnectFailed(1, 'timed out')
const opened = (watch: JoinMonitor) => watch.onConnected(1, LINK)
const heard = (watch: JoinMonitor) => watch.onData(LINK)

for (const [name, port, events, expected] of [
  [
    'a closed port',
    'quorum',
    [refused],
    /connect to the quorum port of leader 3 at zk3:2888 \(timed/,
  ],
  ['an observer master', 'observerMaster', [refused], /observerMasterPort of member 3 at zk3:2191/],
  ['a silent link', 'quorum', [opened], /zk3:2888 opens, but nothing arrives/],
  ['lost large packets', 'quorum', [opened, heard], /zk3:2888 opens, but stalls .* MTU/],
] as const) {
  void test(`${name} is named until the member serves`, () => {
    const { watch, state, become, call } = member()
    call(port)
    for (const event of events) event(watch)
    assert.equal(watch.problem?.text, undefined)
    state.nowMs += 6000
    assert.match(String(watch.problem?.text), expected)
    become('looking')
    call(port)
    assert.match(String(watch.problem?.text), expected)
    assert.match(state.warnings.join(), expected)
    watch.served()
    assert.equal(watch.problem, undefined)
  })
}

void test('a member without a leader names the election ports that it cannot reach', () => {
  const { watch, state } = member([2])
  state.nowMs += 6000
  assert.match(String(watch.problem?.text), /election port of member 3 at zk3:3888$/)
})

void test('a change of leader, a long transfer and a slow disk are not blamed on a connection', () => {
  const { watch, state, become, call } = member()
  call()
  refused(watch)
  become('looking')
  call()
  opened(watch)
  for (let second = 0; second < 30; second++) {
    state.nowMs += 1000
    heard(watch)
    assert.equal(watch.problem, undefined)
  }
  state.phase = 'logging'
  state.nowMs += 30_000
  assert.equal(watch.problem, undefined)
  assert.deepEqual(state.warnings, [])
})

void test('no firewall is blamed for an attempt that a new election ends at once', () => {
  const { watch, state, become, call } = member()
  state.nowMs += 6000
  call()
  state.nowMs += 1
  become('looking')
  assert.equal(watch.problem, undefined)
  assert.deepEqual(state.warnings, [])
})

test('a znode above jute.maxbuffer is named instead of the connection', () => {
  const { watch, state, become, call } = member()
  call()
  opened(watch)
  state.nowMs += 6000
  heard(watch)
  watch.onLinkDown(LINK, 'unreadable', { kind: 'tooLarge', sizeBytes: 3_000_000 })
  become('looking')
  assert.equal(watch.problem?.kind, 'tooLarge')
  assert.match(watch.problem.text, /3000000 bytes.*jute.maxbuffer/)
})

test('attempts that keep ending on a working link are reported with their reason', () => {
  const { watch, state, call } = member()
  const kinds = [1, 2, 3].map(() => {
    state.nowMs += 6000
    call()
    opened(watch)
    heard(watch)
    watch.became((state.role = 'looking'), 'a DIFF cannot repair this log')
    watch.became('looking', 'the role has ended')
    return watch.problem?.kind
  })
  assert.deepEqual(kinds, [undefined, undefined, 'attemptsEnd'])
  assert.match(String(watch.problem?.text), /3 attempts.*a DIFF cannot repair this log/)
})

test('only the unplanned end of a role in which the member has served counts as a loss', () => {
  const { watch } = member()
  const leading: boolean[] = []
  watch.roles.onLeading = isLeading => void leading.push(isLeading)
  for (const [role, hasServed, isHandOver] of [
    ['leading', true, false],
    ['following', true, false],
    ['following', true, true],
    ['following', false, false],
    // This member has an observerMasterPort.
    ['observing', true, false],
  ] as const) {
    watch.became(role)
    if (hasServed) watch.served()
    watch.became('looking', `was ${role}`, isHandOver)
    watch.became('looking', 'the role has ended')
  }
  assert.deepEqual(watch.roles.recent(), [
    { agoMs: 0, wasLeader: false, reason: 'was following' },
    { agoMs: 0, wasLeader: true, reason: 'was leading' },
  ])
  assert.deepEqual([watch.roles.total, leading], [2, [true, false]])
})

void test('a failed handshake is named instead of the port, until an attempt fails otherwise', () => {
  const { watch, state } = member([])
  state.nowMs += 6000
  watch.onPeerDown(2)
  watch.onPeerDown(3, { kind: 'sasl', text: 'SASL: refused' })
  const text = 'its connections to member 3 fail: SASL: refused'
  assert.deepEqual(watch.problem, { kind: 'sasl', text })
  watch.onPeerDown(3)
  assert.equal(watch.problem?.kind, 'electionPort')
})
