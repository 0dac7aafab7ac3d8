import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeZxid, type PeerId, type Zxid, zxid } from '../../../lib/wire/ids.ts'
import {
  encodeDesignatedLeader,
  encodeLeaderInfo,
  PacketType,
  type QuorumPacket,
} from '../../../lib/wire/records/quorum.ts'
import { epochZxid, PeerCore, quorumPacket } from '../core.ts'
import type { Effect } from '../effects.ts'
import { Learner } from '../following/learner.ts'
import { LogHistory } from '../history/history.ts'
import { AlarmName, type RoleInput } from '../inputs.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { membership } from '../testing/configs.ts'
import { isHistoryWhole } from './backlog-delivery.ts'

/** Two entries of epoch 1 and two of epoch 2. The first `delivered` of them are delivered. */
function history(delivered: number): LogHistory {
  const made = new LogHistory({ count: 10, maxBytes: 0, mostBytes: 64 << 20 }, makeZxid(1, 1))
  for (const zxid of [makeZxid(1, 2), makeZxid(1, 3), makeZxid(2, 1), makeZxid(2, 2)]) {
    made.append({ zxid, bytes: new Uint8Array(1) })
  }
  for (let i = 0; i < delivered; i++) made.deliverNext()
  return made
}

test('a history is whole once all transactions of earlier epochs are delivered', () => {
  const whole = [0, 1, 2, 3, 4].map(delivered => isHistoryWhole(history(delivered), 2, false))
  assert.deepEqual(whole, [false, false, true, true, true])
})

test('under an Apache observer master, only a transaction of the new epoch proves a whole history', () => {
  const whole = [0, 1, 2, 3, 4].map(delivered => isHistoryWhole(history(delivered), 2, true))
  assert.deepEqual(whole, [false, false, false, true, true])
})

const LINK = 7
const LEADER: PeerId = 3
const EPOCH = 1
/** Entries per slice. The first turn delivers two slices. */
const SLICE = 2

/** A learner that has acknowledged NEWLEADER after `count` entries, and records its effects. */
class Stage {
  readonly core: PeerCore
  readonly learner: Learner
  readonly did: string[] = []

  constructor(me: PeerId, count: number) {
    const base = zxid(0n)
    const state = { lastLogged: base, delivered: base, acceptedEpoch: 1, currentEpoch: 0 }
    const config = membership(3, 1)
    const recent = { base, entries: [] }
    const options = { ...DEFAULT_ZAB_OPTIONS, me, sliceCount: SLICE }
    this.core = new PeerCore(options, { ...state, recent }, config, config)
    const vote = { leader: BigInt(LEADER), zxid: base, round: 1n, peerEpoch: 0n }
    this.learner = new Learner(this.core, { ...vote, isEstablished: false, ensembleId: 0n })
    this.#run(() => this.learner.start())
    this.input({ on: 'connected', attempt: 1, link: LINK })
    this.packet(quorumPacket(PacketType.leaderInfo, epochZxid(EPOCH), encodeLeaderInfo(0)))
    this.packet(quorumPacket(PacketType.diff, at(count)))
    for (let i = 1; i <= count; i++) {
      this.packet(quorumPacket(PacketType.proposal, at(i), new Uint8Array(10)))
      this.packet(quorumPacket(PacketType.commit, at(i)))
    }
    this.packet(quorumPacket(PacketType.newLeader, epochZxid(EPOCH)))
    this.did.length = 0
  }

  input(input: RoleInput): void {
    this.#run(() => this.learner.on(input))
  }

  packet(sent: QuorumPacket): void {
    this.input({ on: 'packets', link: LINK, packets: [sent] })
  }

  proceed(): void {
    this.input({ on: 'alarm', name: AlarmName.catchUp })
  }

  /** Every `persist` becomes durable at once. */
  #run(work: () => void): void {
    const effects = this.core.beginStep()
    work()
    const tokens: number[] = []
    for (const effect of effects) {
      if (effect.do === 'persist') tokens.push(effect.token)
      const text = textOf(effect)
      if (text !== undefined) this.did.push(text)
    }
    for (const token of tokens) this.input({ on: 'persisted', token })
  }
}

function at(counter: number): Zxid {
  return makeZxid(EPOCH, counter)
}

function textOf(effect: Effect): string | undefined {
  if (effect.do === 'deliver') {
    return `deliver ${effect.entries.map(entry => Number(entry.zxid & 0xffffn)).join(' ')}`
  }
  if (effect.do === 'setAlarm') return effect.name === 'catchUp' ? 'later' : undefined
  if (effect.do === 'serve') return `serve${effect.isHistoryWhole ? '' : ' early'}`
  return effect.do === 'answerPing' || effect.do === 'append' ? effect.do : undefined
}

test('a long history is delivered in slices, and the learner answers pings but no clients meanwhile', () => {
  const stage = new Stage(1, 10)
  stage.packet(quorumPacket(PacketType.upToDate))
  stage.packet(quorumPacket(PacketType.ping, at(10)))
  assert.equal(stage.learner.phase, 'delivering')
  // Proposals and commits that arrive in between are acknowledged and delivered in order.
  stage.packet(quorumPacket(PacketType.proposal, at(11), new Uint8Array(10)))
  stage.packet(quorumPacket(PacketType.commit, at(11)))
  stage.proceed()
  stage.packet(quorumPacket(PacketType.proposal, at(12), new Uint8Array(10)))
  stage.proceed()
  assert.equal(stage.learner.phase, 'serving')
  stage.packet(quorumPacket(PacketType.commit, at(12)))
  assert.deepEqual(stage.did, [
    'deliver 1 2 3 4',
    'later',
    'answerPing',
    'append',
    'deliver 5 6 7 8',
    'later',
    'append',
    'deliver 9 10 11',
    'serve',
    'deliver 12',
  ])
})

test('a short history is delivered in the same turn as UPTODATE', () => {
  for (const count of [0, 1, SLICE * 2]) {
    const stage = new Stage(1, count)
    stage.packet(quorumPacket(PacketType.upToDate))
    assert.deepEqual(stage.did.slice(-1), ['serve'])
    assert.ok(!stage.did.includes('later'))
    assert.equal(stage.core.history.delivered, count === 0 ? 0n : at(count))
  }
})

test('an observer delivers INFORM packets that arrive in between in order', () => {
  const stage = new Stage(4, 6)
  stage.packet(quorumPacket(PacketType.upToDate))
  stage.packet(quorumPacket(PacketType.inform, at(7), new Uint8Array(10)))
  const data = encodeDesignatedLeader(LEADER, new Uint8Array(10))
  stage.packet(quorumPacket(PacketType.informAndActivate, at(8), data))
  stage.proceed()
  assert.deepEqual(stage.did, [
    'deliver 1 2 3 4',
    'later',
    'append',
    'append',
    'deliver 5 6 7 8',
    'serve',
  ])
})

test('the learner leaves a leader that hands over, or that commits an unknown proposal, at once', () => {
  for (const sent of [
    quorumPacket(PacketType.handOver, zxid(-1n), encodeDesignatedLeader(2, undefined)),
    quorumPacket(PacketType.commit, at(99)),
  ]) {
    const stage = new Stage(1, 10)
    stage.packet(quorumPacket(PacketType.upToDate))
    stage.packet(sent)
    assert.ok(stage.core.isLeaving)
    assert.equal(stage.core.history.delivered, at(4))
  }
})
