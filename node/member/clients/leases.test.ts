import { deepEqual, equal, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { PingNotes } from '../../../lib/wire/records/ping-notes.ts'
import { PingNotice, readPingNotes } from '../../../lib/wire/records/ping-notes.ts'
import { PacketType } from '../../../lib/wire/records/quorum.ts'
import { TestMember } from '../../pipeline/testing/member.ts'
import { FOR_EVER, NEVER } from '../../sessions/lease-times.ts'
import { SESSION } from '../../storage/testing/fixtures.ts'
import { quorumPacket } from '../../zab/core.ts'
import type { Role } from '../../zab/effects.ts'
import { DEFAULT_ZAB_OPTIONS } from '../../zab/options.ts'
import type { Peer } from '../../zab/peer.ts'
import { membership } from '../../zab/testing/configs.ts'
import { Leases } from './leases.ts'

/** With a tick of a second and syncLimit=10. */
const [LEASE_MS, SERVICE_MS] = [5500, 10_500]
const PING = quorumPacket(PacketType.ping)
const OBSERVER = 6

/** Member 1 of five voters. A link has the id of the member at its other end. */
function memberAs(role: Role) {
  const { pipeline, clock } = new TestMember({ serverId: 1 })
  const learners = [2, 3, 4, OBSERVER].map(id => ({
    id,
    link: id,
    isSynced: true,
    isObserver: id === OBSERVER,
  }))
  const state = { committedConfig: pipeline.config.quorum!.membership, quorum: 3 }
  const peer = {
    describe: () => ({ role, epoch: 1, isServing: true, learners, ...state }),
    isQuorum: (has: (id: number) => boolean) =>
      [1, 2, 3, 4, 5].filter(id => has(id)).length >= state.quorum,
  }
  const notices: number[] = []
  const leases = new Leases({
    zab: { ...DEFAULT_ZAB_OPTIONS, me: 1, tickTimeMs: 1000, syncLimitTicks: 10 },
    peer: peer as unknown as Peer,
    nowMs: () => clock.nowMs,
    pipeline: () => pipeline,
    send: link => void notices.push(link),
    onChange: () => {},
  })
  leases.became(role)
  return { leases, clock, learners, notices, pipeline, state }
}

function leader(introductions: Record<number, PingNotes> = {}, member = memberAs('leading')) {
  const { leases, clock, learners } = member
  for (const { link } of learners) {
    leases.received(
      link,
      quorumPacket(PacketType.followerInfo),
      introductions[link] ?? { clock: 0, notices: 1 },
    )
    for (const type of [PacketType.newLeader, PacketType.upToDate])
      leases.sending(link, quorumPacket(type))
  }
  const ping = (link: number, atMs: number) => {
    clock.nowMs = atMs
    leases.sending(link, PING)
    clock.nowMs += 100
    leases.received(link, PING, { clock: atMs })
    return leases.endMs - LEASE_MS
  }
  return { ...member, ping }
}

test("a leader's lease begins when it sent the last ping that a quorum has answered", () => {
  const { leases, ping } = leader()
  deepEqual(
    [ping(2, 6000), ping(OBSERVER, 7000), ping(3, 8000), ping(4, 9000)],
    [5000, 5000, 6000, 8000],
  )
  equal(leases.serviceEndMs, 8000 + SERVICE_MS)
})

test('a leader that is cut off expires no session', () => {
  const { leases, ping } = leader()
  const session = new TestMember().pipeline.sessions.global.add(SESSION, 10_000, 5000)
  equal(leases.mayExpire(session, 90_000), false)
  for (const [i, link] of [2, 3, 4, OBSERVER].entries()) ping(link, 90_000 + i * 100)
  equal(leases.mayExpire(session, 91_000), true)
  leases.became('looking')
  equal(leases.mayExpire(session, 91_000), false)
})

function follower(isOfApache = false) {
  const member = memberAs('following')
  const { leases } = member
  leases.sending(2, quorumPacket(PacketType.followerInfo))
  leases.received(
    2,
    quorumPacket(PacketType.newLeader),
    isOfApache ? {} : { 'lease-length': LEASE_MS },
  )
  equal(leases.endMs, NEVER)
  leases.received(
    2,
    quorumPacket(PacketType.upToDate),
    isOfApache ? {} : { 'lease-end': 5000 + LEASE_MS },
  )
  return member
}

test('only a later end from the leader renews a lease, and a new role begins without one', () => {
  const { leases } = follower()
  leases.received(2, PING, { 'lease-end': 12_000 })
  leases.received(2, PING, { 'lease-end': 11_000 })
  leases.received(2, PING, {})
  leases.received(3, PING, { 'lease-end': 13_000 })
  leases.confirmedByOracle(20_000)
  leases.became('looking')
  leases.received(2, PING, { 'lease-end': 14_000 })
  equal(leases.endMs, 12_000)
  leases.became('following')
  equal(leases.endMs, NEVER)
})

test('without pings, the leader counts as silent, then the lease as overdue, then it ends', () => {
  const { leases, clock } = follower()
  for (const [afterMs, ...expected] of [
    [1000, false, false, false],
    [1001, true, false, false],
    [1500, true, false, false],
    [1501, true, true, true],
    [SERVICE_MS - 1, true, true, true],
    [SERVICE_MS, true, true, false],
  ] as const) {
    clock.nowMs = 5000 + afterMs
    deepEqual(
      [leases.isLeaderSilent, leases.isOverdue, leases.isRunningOut],
      expected,
      `${afterMs}`,
    )
  }
})

test('a lease that was handed back is not used up', () => {
  const { leases, clock, notices } = follower()
  leases.handBack()
  clock.nowMs += 2000
  deepEqual([notices, leases.isRunningOut], [[2], false])
})

test('a follower of Apache needs no lease, and sends no notice', () => {
  const { leases, notices } = follower(true)
  leases.handBack()
  deepEqual([leases.endMs, leases.notesForLeader(), notices], [FOR_EVER, {}, []])
})

const notesOf = (leases: Leases, link: number, type: PacketType = PacketType.ping) =>
  readPingNotes(leases.sending(link, quorumPacket(type)).authinfo)

/** What the member says to its next leader. */
function introduction(leases: Leases): PingNotes {
  leases.became('looking')
  leases.became('following')
  return notesOf(leases, 9, PacketType.followerInfo)
}

test('a former leader names the learners that may still serve under its leases', () => {
  const returns = (leases: Leases) => leases.received(2, PING, { notice: PingNotice.leaseReturned })
  const breaks = (leases: Leases) => leases.onLinkDown(2)
  const table: readonly [
    string,
    Record<number, PingNotes>,
    number,
    (leases: Leases) => void,
    number[],
  ][] = [
    ['a broken link', {}, 0, breaks, [2, 3, 4, 6]],
    ['a returned lease', {}, 0, returns, [3, 4, 6]],
    ['Apache leaves', { 2: {} }, 999, breaks, [3, 4, 6]],
    ['Apache was silent', { 2: {} }, 1000, breaks, [2, 3, 4, 6]],
    ['Apache is dropped', { 2: {} }, 0, leases => leases.closing(2), [2, 3, 4, 6]],
    ['an archiver', { 6: {} }, 0, breaks, [2, 3, 4]],
    [
      'observers of a master',
      {},
      0,
      leases => leases.received(2, PING, { observer: [7, 8] }),
      [2, 7, 8, 3, 4, 6],
    ],
    [
      'a new observer',
      {},
      0,
      leases => leases.received(2, PING, { notice: PingNotice.observerJoined, joined: [7] }),
      [2, 7, 3, 4, 6],
    ],
    [
      'a lost observer',
      {},
      0,
      leases => leases.received(2, PING, { lost: [7], 'lost-lease': 100 }),
      [7, 2, 3, 4, 6],
    ],
  ]
  for (const [name, introductions, afterMs, act, holders] of table) {
    const member = memberAs('leading')
    member.state.committedConfig = membership(5, 0)
    member.leases.reconfigured()
    const { clock, leases } = leader(introductions, member)
    clock.nowMs += afterMs
    act(leases)
    deepEqual(introduction(leases).holder, holders, name)
  }
})

test('a leader announces that a member without a server line may hold a lease', () => {
  for (const observers of [0, 1]) {
    const member = memberAs('leading')
    member.state.committedConfig = membership(5, observers)
    member.leases.reconfigured()
    member.clock.nowMs += SERVICE_MS
    equal(notesOf(leader({}, member).leases, 2)['other-leases'], observers === 0 ? LEASE_MS : 0)
  }
})

test('a follower passes on what its leader has said, and the lease of a removed member', () => {
  for (const [voters, unlistedMs] of [
    [9, 700],
    [4, LEASE_MS],
  ] as const) {
    const { clock, leases, state } = follower()
    leases.received(2, PING, { 'longest-lease': 6000, 'other-leases': 1000 })
    clock.nowMs += 300
    leases.onVote(3)
    state.committedConfig = membership(voters, 0)
    leases.reconfigured()
    partialDeepStrictEqual(introduction(leases), {
      'known-lease': 6000,
      'unlisted-lease': unlistedMs,
    })
  }
})

test('the only voter needs a lease from the moment that others vote', () => {
  const { leases, state } = memberAs('leading')
  state.quorum = 1
  leases.established()
  equal(leases.endMs, FOR_EVER)
  state.quorum = 2
  leases.reconfigured()
  equal(leases.endMs, 5000 + LEASE_MS)
})

test('a follower that closes its link hands the lease back only right after a reconfig', () => {
  for (const [link, isPinged, afterMs, expected] of [
    [2, false, 0, [2]],
    [6, false, 0, []],
    [2, true, 0, []],
    [2, false, 2000, []],
  ] as const) {
    const { clock, leases, notices } = follower()
    leases.reconfigured()
    if (isPinged) leases.received(2, PING, {})
    clock.nowMs += afterMs
    leases.closing(link)
    deepEqual(notices, expected)
  }
})

test('an observer master grants no more than it has, and reports an observer that comes back', () => {
  for (const isOfApache of [true, false]) {
    const { clock, leases, notices } = follower(isOfApache)
    clock.nowMs = 6000
    leases.received(OBSERVER, quorumPacket(PacketType.observerInfo), { clock: 6000, notices: 1 })
    equal(
      notesOf(leases, OBSERVER, PacketType.newLeader)['lease-length'],
      isOfApache ? undefined : LEASE_MS,
    )
    equal(
      notesOf(leases, OBSERVER, PacketType.upToDate)['lease-end'],
      isOfApache ? undefined : 5000 + LEASE_MS,
    )
    if (isOfApache) continue
    clock.nowMs += LEASE_MS
    deepEqual([leases.notesForLeader().lost, notices], [[OBSERVER], [2]])
    leases.heard(OBSERVER, clock.nowMs)
    leases.onLinkDown(OBSERVER)
    deepEqual([leases.notesForLeader()['lost-lease'], notices], [LEASE_MS, [2, 2]])
  }
})

test("a session doesn't expire while the reports of its observer lag", () => {
  const { leases, ping, pipeline } = leader()
  const session = pipeline.sessions.global.add(SESSION, 10_000, 5000)
  session.heardOn(4)
  for (const link of [2, 3]) ping(link, 15_900)
  for (const [lagMs, mayExpire] of [
    [6001, false],
    [6000, true],
  ] as const) {
    leases.sending(4, PING)
    leases.received(4, PING, { 'observer-lag': lagMs })
    equal(leases.mayExpire(session, 16_000), mayExpire)
  }
})

test('a leader that inherits sessions waits for earlier leases, and passes the wait on', () => {
  for (const [voters, hasSessions, waitMs] of [
    [5, false, 0],
    [5, true, SERVICE_MS],
    [4, true, LEASE_MS],
  ] as const) {
    const member = memberAs('leading')
    member.state.committedConfig = membership(voters, 0)
    member.leases.reconfigured()
    if (hasSessions) member.pipeline.database.sessions.set(SESSION, 4000)
    const { leases } = leader({}, member)
    equal(notesOf(leases, 2)['other-leases'], Math.max(waitMs, LEASE_MS))
    partialDeepStrictEqual(introduction(leases), {
      'led-epoch': 1,
      'known-epoch': 1,
      'unnamed-lease': waitMs,
    })
  }
})

test('a lost learner that rejoins no longer delays the expiry of its sessions', () => {
  const member = leader()
  const session = member.pipeline.sessions.global.add(SESSION, 10_000, 5000)
  session.heardOn(2)
  member.leases.onLinkDown(2)
  member.clock.nowMs = 6000
  leader({}, member)
  equal(session.lostLeases[0]?.endMs, 6000)
})
