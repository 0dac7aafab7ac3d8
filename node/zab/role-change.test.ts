import { deepEqual, equal, partialDeepStrictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { DiskReport } from '../../lib/wire/disk-report.ts'
import type { Notification } from '../../lib/wire/frames/notification.ts'
import { NO_VOTE } from '../../lib/wire/frames/notification.ts'
import type { Zxid } from '../../lib/wire/ids.ts'
import { makeZxid, NO_ZXID } from '../../lib/wire/ids.ts'
import {
  encodeAckEpoch,
  encodeDesignatedLeader,
  PacketType,
} from '../../lib/wire/records/quorum.ts'
import { quorumPacket } from './core.ts'
import type { Effect } from './effects.ts'
import { APPOINTED_ROUND } from './election/vote.ts'
import { DEFAULT_ZAB_OPTIONS } from './options.ts'
import { Peer } from './peer.ts'
import { membership } from './testing/configs.ts'
import { diskOf } from './testing/disks.ts'
import { infoOf, voteFor } from './testing/driver.ts'
import { emptyState } from './testing/state.ts'

/** Member 1, which follows member 2 in an empty ensemble. */
function following(config = membership(3, 1)) {
  const peer = new Peer(
    { ...DEFAULT_ZAB_OPTIONS, me: 1, isEmptyTrusted: true },
    emptyState(1),
    config,
  )
  const hear = (from: number, notification: Notification) =>
    peer.step({ on: 'vote', from, notification })
  const receive = (type: PacketType, at?: Zxid, data?: Uint8Array, link = 2) =>
    peer.step({ on: 'packets', link, packets: [quorumPacket(type, at, data)] })
  const write = (effects: Effect[]) =>
    peer.step({ on: 'persisted', token: effects.find(each => each.do === 'persist')!.token })
  const settled = (state = emptyState(1)) => peer.step({ on: 'settled', generation: 1, state })
  peer.step({ on: 'start' })
  hear(3, voteFor(2, 'following', { round: 5n }))
  const { attempt } = hear(2, voteFor(2, 'leading')).find(each => each.do === 'connect')!
  peer.step({ on: 'connected', attempt, link: 2 })
  receive(PacketType.leaderInfo, makeZxid(1, 0))
  receive(PacketType.diff, NO_ZXID)
  write(receive(PacketType.newLeader, makeZxid(1, 0)))
  receive(PacketType.upToDate)
  const handOver = (to: number) =>
    receive(PacketType.handOver, NO_ZXID, encodeDesignatedLeader(to, undefined))
  return { handOver, hear, peer, receive, settled, write }
}

const notified = (effects: Effect[]) =>
  effects.flatMap(each => (each.do === 'notify' ? each.to : []))

test('an appointment counts only for a voter, and only on an intact disk', () => {
  for (const [to, isIncomplete, leader] of [
    [1, false, 1],
    [3, false, 3],
    [4, false, undefined],
    [1, true, undefined],
  ] as const) {
    const { handOver, peer, settled } = following()
    handOver(to)
    settled({ ...emptyState(1), isIncomplete })
    partialDeepStrictEqual(peer.describe(), { leader, isAppointed: leader !== undefined })
  }
})

test('a successor announces itself to all members except those of Apache', () => {
  const { handOver, settled } = following()
  handOver(1)
  deepEqual(notified(settled()), [4])
})

test("only the successor's own announcement is a sign of life, even if it comes early", () => {
  for (const [from, state, isAlive] of [
    [3, 'leading', true],
    [2, 'leading', false],
    [3, 'looking', false],
  ] as const) {
    const { handOver, hear, settled } = following()
    hear(from, voteFor(from, state, { round: APPOINTED_ROUND }))
    handOver(3)
    equal(
      settled().findLast(each => 'name' in each && each.name === 'handOver')?.do,
      isAlive ? 'clearAlarm' : 'setAlarm',
    )
  }
})

test('a vote from the last two half ticks of a role counts in the next election', () => {
  for (const halfTicks of [0, 1, 2]) {
    const { hear, peer, settled } = following()
    hear(3, voteFor(3, 'looking', { round: 9n }))
    for (let i = 0; i < halfTicks; i++) peer.step({ on: 'alarm', name: 'tick' })
    peer.step({ on: 'linkDown', link: 2 })
    settled()
    equal(peer.describe().round, halfTicks < 2 ? 9n : 2n)
  }
})

test('a member answers those that look for a leader, but not while its disk settles', () => {
  const { hear, peer } = following()
  const answers = (state: 'looking' | 'following') =>
    [1, 3, 4, 9].flatMap(id => notified(hear(id, voteFor(2, state))))
  deepEqual([answers('looking'), answers('following')], [[3, 4, 9], []])
  peer.step({ on: 'linkDown', link: 2 })
  deepEqual(answers('looking'), [])
  partialDeepStrictEqual(peer.step({ on: 'accepted', link: 9 }), [{ do: 'close', link: 9 }])
})

test('a stopping member does not vote for itself', () => {
  const { peer, settled } = following()
  peer.step({ on: 'stopping' })
  peer.step({ on: 'linkDown', link: 2 })
  equal(settled().find(each => each.do === 'notify')?.notification.leader, NO_VOTE)
})

test('only the disks that stay out or were chosen are remembered after a role', () => {
  const { hear, peer } = following()
  const recovery = { epoch: 20, timeMs: 9, replaced: [], voters: [], observers: [] }
  const report = (id: number, rest: Partial<DiskReport>) =>
    hear(id, voteFor(id, 'looking', { disk: diskOf('1a:2', rest) }))
  report(2, {})
  report(3, { staysOut: true })
  deepEqual([...peer.disks().keys()], [1, 3])
  report(4, { recovery })
  deepEqual([...peer.disks().keys()], [1, 3, 4])
})

test('a new leader sends a snapshot to an Apache member that has reconnected since the last role', () => {
  for (const reconnected of [2, 3]) {
    const { handOver, peer, receive, settled, write } = following()
    const last = makeZxid(1, 1)
    peer.step({ on: 'peerUp', peer: reconnected })
    handOver(1)
    settled({ ...emptyState(1), lastLogged: last, delivered: last, recent: undefined })
    peer.step({ on: 'accepted', link: 3 })
    write(receive(PacketType.followerInfo, NO_ZXID, infoOf(3, { features: 0 }), 3))
    equal(
      write(receive(PacketType.ackEpoch, last, encodeAckEpoch(1), 3)).some(
        each => each.do === 'sendSnapshot',
      ),
      reconnected === 3,
    )
  }
})

test('a leader without a quorum gives way to a conflicting history on a listed member', () => {
  for (const [from, terms, role] of [
    [4, '2b:1', 'looking'],
    [9, '2b:1', 'leading'],
    [4, '1?:1', 'leading'],
  ] as const) {
    const { handOver, hear, peer, settled } = following()
    const last = makeZxid(1, 1)
    handOver(1)
    settled({
      ...emptyState(1),
      lastLogged: last,
      delivered: last,
      committed: last,
      recent: undefined,
    })
    hear(from, voteFor(from, 'looking', { disk: diskOf(`0?:0 ${terms}`) }))
    equal(peer.describe().role, role)
  }
})

test('a process with a duplicate id pauses for a tick before it tries again', () => {
  const { handOver, peer, receive, settled } = following()
  handOver(3)
  peer.step({
    on: 'connected',
    link: 3,
    attempt: settled().find(each => each.do === 'connect')!.attempt,
  })
  receive(PacketType.idInUse, undefined, undefined, 3)
  deepEqual(peer.step({ on: 'settled', generation: 2, state: emptyState(1) }), [
    { do: 'setAlarm', name: 'startElection', afterMs: 2000 },
  ])
})
