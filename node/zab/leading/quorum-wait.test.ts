import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Notification, SenderState } from '../../../lib/wire/frames/notification.ts'
import { makeZxid, type PeerId, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import { encodeAckEpoch, encodeLearnerInfo, PacketType } from '../../../lib/wire/records/quorum.ts'
import { AlarmName, type PeerInput } from '../inputs.ts'
import { DEFAULT_ZAB_OPTIONS, type ZabOptions } from '../options.ts'
import { Peer } from '../peer.ts'
import { membership } from '../testing/configs.ts'
import { emptyState } from '../testing/state.ts'
import { QuorumWait } from './quorum-wait.ts'

const BASE = zxid(0n)
const STATE = emptyState(0)

function looking(leader: PeerId): Notification {
  const state = SenderState.looking
  const vote = { leader: BigInt(leader), zxid: BASE, round: 1n, peerEpoch: 0n }
  return { ...vote, state, version: 2, config: undefined, ensembleId: 0n }
}

interface Introduction {
  readonly take: (peer: Peer, input: PeerInput) => unknown
  readonly link: number
  readonly accepted: number
}

function introduce(peer: Peer, id: PeerId, how: Partial<Introduction> = {}): void {
  const { take = (to: Peer, input: PeerInput) => to.step(input), link = id, accepted = 0 } = how
  const info = {
    serverId: BigInt(id),
    protocolVersion: 0x10000,
    configVersion: 0n,
    features: 1,
    ensembleId: 0n,
  }
  take(peer, { on: 'accepted', link })
  const data = encodeLearnerInfo(info)
  const sent = { type: PacketType.followerInfo, zxid: makeZxid(accepted, 0), data, authinfo: null }
  take(peer, { on: 'packets', link, packets: [sent] })
}

/** Member 4 of five, elected by 2 and 3. The members in `comes` connect to its quorum port. */
function elected(comes: readonly PeerId[], options: Partial<ZabOptions> = {}): Peer {
  const all = { ...DEFAULT_ZAB_OPTIONS, ...options, me: 4 }
  const peer = new Peer(all, STATE, membership(5, 0))
  peer.step({ on: 'start' })
  for (const from of [2, 3]) peer.step({ on: 'vote', from, notification: looking(4) })
  peer.step({ on: 'alarm', name: AlarmName.finalize })
  assert.equal(peer.describe().role, 'leading')
  for (const id of comes) introduce(peer, id)
  return peer
}

function tick(peer: Peer, halfTicks: number): void {
  const alarm: PeerInput = { on: 'alarm', name: AlarmName.tick }
  for (let i = 0; i < halfTicks; i++) peer.step(alarm)
}

test('an elected leader without a quorum steps down after a tick if another voter looks for a leader', () => {
  const peer = elected([3])
  peer.step({ on: 'vote', from: 5, notification: looking(5) })
  tick(peer, 1)
  assert.equal(peer.describe().role, 'leading')
  tick(peer, 1)
  assert.equal(peer.describe().role, 'looking')
})

test('an elected leader without a quorum waits as long as no other voter looks for a leader', () => {
  const peer = elected([3])
  tick(peer, 10)
  assert.equal(peer.describe().role, 'leading')
  peer.step({ on: 'vote', from: 5, notification: looking(5) })
  assert.equal(peer.describe().role, 'looking', 'the tick is over')
})

test('an elected leader waits for a voter whose late vote is followed by word that it connects', () => {
  const peer = elected([3])
  peer.step({ on: 'vote', from: 2, notification: looking(4) })
  peer.step({ on: 'vote', from: 2, notification: { ...looking(4), state: SenderState.following } })
  tick(peer, 4)
  assert.equal(peer.describe().role, 'leading')
})

test('an elected leader with a quorum stays, even if one of its followers connected late', () => {
  const peer = elected([2, 3])
  peer.step({ on: 'vote', from: 5, notification: looking(5) })
  tick(peer, 4)
  assert.equal(peer.describe().role, 'leading')
  const other = elected([3])
  other.step({ on: 'vote', from: 2, notification: looking(2) })
  introduce(other, 2)
  other.step({ on: 'linkDown', link: 3 })
  tick(other, 4)
  assert.equal(other.describe().role, 'leading', 'the voter that looked for a leader follows now')
})

/** Member 3 has led without a quorum. Member 1 leads, and member 2 votes for 3 again. */
function failedLeader(ensembleId: bigint): Peer {
  const state = { ...STATE, ensembleId }
  const peer = new Peer({ ...DEFAULT_ZAB_OPTIONS, me: 3 }, state, membership(3, 0))
  const leading = { ...looking(1), state: SenderState.leading, round: 0n, ensembleId }
  const elect = (round: bigint): void => {
    peer.step({ on: 'vote', from: 1, notification: leading })
    peer.step({ on: 'vote', from: 2, notification: { ...looking(3), round } })
    peer.step({ on: 'alarm', name: AlarmName.finalize })
  }
  peer.step({ on: 'start' })
  elect(1n)
  assert.equal(peer.describe().role, 'leading')
  tick(peer, 2)
  const effects = peer.step({ on: 'vote', from: 2, notification: { ...looking(2), round: 2n } })
  const settle = effects.find(effect => effect.do === 'settle')
  assert.ok(settle !== undefined, 'it steps down')
  peer.step({ on: 'settled', generation: settle.generation, state })
  elect(2n)
  return peer
}

test('a leader that has failed joins another leader of its ensemble', () => {
  const peer = failedLeader(0xabn)
  peer.step({ on: 'alarm', name: AlarmName.notify })
  assert.equal(peer.describe().role, 'following')
})

test('without an identity it stands back for a while, because the other leader may hang', () => {
  const peer = failedLeader(0n)
  for (let turn = 0; turn < 5; turn++) {
    assert.equal(peer.describe().role, 'looking')
    peer.step({ on: 'alarm', name: AlarmName.notify })
  }
  peer.step({ on: 'vote', from: 2, notification: { ...looking(3), round: 3n } })
  peer.step({ on: 'alarm', name: AlarmName.finalize })
  assert.equal(peer.describe().role, 'leading')
})

// In ZOOKEEPER-3109, a leader waited for a voter that had changed its vote.
test('an elected leader without a quorum steps down if a voter has another leader', () => {
  const peer = elected([3])
  tick(peer, 2)
  peer.step({ on: 'vote', from: 5, notification: { ...looking(5), state: SenderState.leading } })
  assert.equal(peer.describe().role, 'looking')
})

test('with a short tick, it waits two seconds for a voter that says that it is connecting', () => {
  const peer = elected([3], { tickTimeMs: 1000 })
  tick(peer, 2)
  peer.step({ on: 'vote', from: 2, notification: { ...looking(4), state: SenderState.following } })
  peer.step({ on: 'vote', from: 5, notification: { ...looking(5), state: SenderState.leading } })
  assert.equal(peer.describe().role, 'leading')
  tick(peer, 2)
  assert.equal(peer.describe().role, 'looking')
})

test('a leader waits for a quorum that receives a long snapshot, as long as the transfer advances', () => {
  const { initLimitTicks } = DEFAULT_ZAB_OPTIONS
  const peer = elected([2, 3])
  for (let i = 0; i < 5; i++) {
    tick(peer, initLimitTicks)
    for (const link of [2, 3]) peer.step({ on: 'progress', link })
  }
  assert.equal(peer.describe().role, 'leading')
  tick(peer, initLimitTicks * 2 + 2)
  assert.equal(peer.describe().role, 'looking', 'the transfer has stopped')
})

/** Executes the disk effects of the leader at once, and answers LEADERINFO with ACKEPOCH. */
function step(peer: Peer, input: PeerInput): void {
  for (const effect of peer.step(input)) {
    if (effect.do === 'settle') {
      const state = { ...STATE, acceptedEpoch: peer.describe().acceptedEpoch }
      step(peer, { on: 'settled', generation: effect.generation, state })
    }
    if (effect.do === 'persist') step(peer, { on: 'persisted', token: effect.token })
    if (effect.do !== 'send' || effect.packets[0]?.type !== PacketType.leaderInfo) continue
    for (const link of effect.to) acknowledge(peer, link, PacketType.ackEpoch, BASE)
  }
}

function acknowledge(peer: Peer, link: number, type: PacketType, last: Zxid): void {
  const data = type === PacketType.ackEpoch ? encodeAckEpoch(0) : null
  step(peer, { on: 'packets', link, packets: [{ type, zxid: last, data, authinfo: null }] })
}

const MOVES: Readonly<Record<string, PeerInput>> = {
  snapshot: { on: 'progress', link: 3 },
  log: { on: 'logRead', token: 1, slice: undefined },
}

for (const [what, input] of Object.entries(MOVES)) {
  test(`a synchronised follower may be silent while another one receives a long ${what}`, () => {
    const { initLimitTicks } = DEFAULT_ZAB_OPTIONS
    const peer = elected([2])
    introduce(peer, 3, { take: step })
    assert.equal(peer.describe().phase, 'synchronisation')
    acknowledge(peer, 2, PacketType.ack, makeZxid(1, 0))
    for (let i = 0; i < 5; i++) {
      tick(peer, initLimitTicks)
      step(peer, input)
    }
    introduce(peer, 3, { take: step, link: 13 })
    acknowledge(peer, 13, PacketType.ack, makeZxid(1, 0))
    assert.equal(peer.describe().phase, 'established')
  })
}

test('a leader waits for a learner that says that it still writes its history', () => {
  const { initLimitTicks } = DEFAULT_ZAB_OPTIONS
  const peer = elected([2])
  introduce(peer, 3, { take: step })
  acknowledge(peer, 2, PacketType.ack, makeZxid(1, 0))
  for (let i = 0; i < 5; i++) {
    tick(peer, initLimitTicks)
    acknowledge(peer, 3, PacketType.ping, BASE)
  }
  acknowledge(peer, 3, PacketType.ack, makeZxid(1, 0))
  assert.equal(peer.describe().phase, 'established')
})

test('the next epoch is above that of any voter, even if the voter connects late', () => {
  const peer = elected([])
  for (const id of [2, 3]) introduce(peer, id, { take: step })
  introduce(peer, 5, { take: step, accepted: 100 })
  assert.notEqual(peer.describe().phase, 'synchronisation', 'discovery starts again')
  for (const id of [2, 3]) introduce(peer, id, { take: step, link: id + 10, accepted: 1 })
  assert.equal(peer.describe().epoch, 101)
})

test('leader.maxTimeToWaitForEpoch sets the wait', () => {
  const peer = elected([3], { tickTimeMs: 1000, epochWaitMs: 2600 })
  peer.step({ on: 'vote', from: 5, notification: looking(5) })
  tick(peer, 5)
  assert.equal(peer.describe().role, 'leading')
  tick(peer, 1)
  assert.equal(peer.describe().role, 'looking')
})

test('a short leader.timeoutMs shortens the wait, because the voters give up sooner too', () => {
  const peer = elected([3], { tickTimeMs: 2000, leaderTimeoutMs: 1000 })
  peer.step({ on: 'vote', from: 5, notification: looking(5) })
  tick(peer, 1)
  assert.equal(peer.describe().role, 'looking')
})

test('the wait doubles up to initLimit, and is reset by an established ensemble', () => {
  const quorumWait = new QuorumWait(1000, 3, undefined)
  assert.deepEqual([quorumWait.isOver(1), quorumWait.isOver(2)], [false, true])
  quorumWait.backOff()
  assert.deepEqual([quorumWait.isOver(3), quorumWait.isOver(4)], [false, true])
  quorumWait.backOff()
  quorumWait.backOff()
  assert.deepEqual([quorumWait.isOver(5), quorumWait.isOver(6)], [false, true])
  quorumWait.reset()
  assert.ok(quorumWait.isOver(2))
})

test('a configured wait does not grow', () => {
  const quorumWait = new QuorumWait(1000, 3, 1200)
  quorumWait.backOff()
  assert.deepEqual([quorumWait.isOver(2), quorumWait.isOver(3)], [false, true])
})
