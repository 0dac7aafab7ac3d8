import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { PacketType } from '../../lib/wire/records/quorum.ts'
import { TestMember } from '../pipeline/testing/member.ts'
import { FOR_EVER, NEVER } from '../sessions/lease-times.ts'
import { SESSION } from '../storage/testing/world.ts'
import { packet } from '../zab/core.ts'
import type { Role } from '../zab/effects.ts'
import { DEFAULT_ZAB_OPTIONS } from '../zab/options.ts'
import type { Peer } from '../zab/peer.ts'
import { Leases } from './leases.ts'

/** With a tick of a second and syncLimit=10. */
const [LEASE_MS, SERVICE_MS] = [5500, 10_500]
const PING = packet(PacketType.ping)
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
  const committedConfig = pipeline.config.quorum!.membership
  const peer = {
    describe: () => ({ role, epoch: 1, isServing: true, learners, committedConfig }),
    isQuorum: (has: (id: number) => boolean) => [1, 2, 3, 4, 5].filter(id => has(id)).length >= 3,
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
  return { leases, clock, learners, notices }
}

function leader() {
  const { leases, clock, learners } = memberAs('leading')
  for (const { link } of learners) {
    leases.received(link, packet(PacketType.followerInfo), { clock: 0, notices: 1 })
    for (const type of [PacketType.newLeader, PacketType.upToDate])
      leases.sending(link, packet(type))
  }
  const ping = (link: number, atMs: number) => {
    clock.nowMs = atMs
    leases.sending(link, PING)
    clock.nowMs += 100
    leases.received(link, PING, { clock: atMs })
    return leases.endMs - LEASE_MS
  }
  return { leases, ping }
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
  leases.sending(2, packet(PacketType.followerInfo))
  leases.received(2, packet(PacketType.newLeader), isOfApache ? {} : { 'lease-length': LEASE_MS })
  equal(leases.endMs, NEVER)
  leases.received(
    2,
    packet(PacketType.upToDate),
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
