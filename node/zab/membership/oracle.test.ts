import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Notification, SenderState } from '../../../lib/wire/frames/notification.ts'
import { makeZxid, type PeerId, zxid } from '../../../lib/wire/ids.ts'
import { encodeLearnerInfo, PacketType } from '../../../lib/wire/records/quorum.ts'
import type { Effect } from '../effects.ts'
import { AlarmName, type PeerInput } from '../inputs.ts'
import { DEFAULT_ZAB_OPTIONS, type ZabOptions } from '../options.ts'
import { Peer } from '../peer.ts'
import { membership } from '../testing/configs.ts'

const LAST = makeZxid(1, 7)

/** Member 1 of `voters`, with or without a history. */
class Member {
  readonly peer: Peer
  effects: Effect[] = []

  constructor(
    voters: number,
    options: Partial<ZabOptions> = {},
    last = LAST,
    epoch = last === 0n ? 0 : 1,
  ) {
    const state = { lastLogged: last, delivered: last, acceptedEpoch: epoch, currentEpoch: epoch }
    const all = { ...DEFAULT_ZAB_OPTIONS, hasOracle: true, ...options, me: 1 }
    const recent = { base: last, entries: [] }
    this.peer = new Peer(all, { ...state, recent }, membership(voters, 0))
    this.step({ on: 'start' })
  }

  step(input: PeerInput): void {
    this.effects = this.peer.step(input)
  }

  alarm(name: AlarmName, times: number = 1): void {
    for (let i = 0; i < times; i++) this.step({ on: 'alarm', name })
  }

  /** The token if the last step asked the oracle. */
  get question(): number | undefined {
    return this.effects.find(effect => effect.do === 'askOracle')?.token
  }

  answer(mayLeadAlone: boolean, token: number | undefined = this.question): void {
    assert.ok(token !== undefined, 'the oracle was asked')
    this.step({ on: 'oracle', token, mayLeadAlone })
  }

  /** Reports that the last `persist` is durable. */
  persist(): void {
    const persist = this.effects.find(effect => effect.do === 'persist')
    assert.ok(persist !== undefined)
    this.step({ on: 'persisted', token: persist.token })
  }

  /** Member 2 sends a vote for `leader`. */
  hear(leader: PeerId, state: SenderState): void {
    const vote = { leader: BigInt(leader), zxid: LAST, round: 1n, peerEpoch: 1n }
    const notification: Notification = {
      ...vote,
      state,
      version: 2,
      config: undefined,
      ensembleId: 0n,
    }
    this.step({ on: 'vote', from: 2, notification })
  }

  /** Member 2 connects as a follower. */
  admit(): void {
    const info = {
      serverId: 2n,
      protocolVersion: 0x10000,
      configVersion: 0n,
      features: 0,
      ensembleId: 0n,
    }
    this.step({ on: 'accepted', link: 2 })
    const data = encodeLearnerInfo(info)
    const packet = { type: PacketType.followerInfo, zxid: makeZxid(1, 0), data, authinfo: null }
    this.step({ on: 'packets', link: 2, packets: [packet] })
  }

  get role(): string {
    return this.peer.describe().role
  }
}

test('a voter without the other one asks the oracle, but only in an ensemble of two', () => {
  const member = new Member(2)
  member.alarm(AlarmName.notify)
  member.answer(false)
  assert.equal(member.role, 'looking')
  member.alarm(AlarmName.notify)
  member.answer(true)
  assert.equal(member.role, 'leading')
  for (const other of [new Member(3), new Member(4), new Member(2, { hasOracle: false })]) {
    other.alarm(AlarmName.notify)
    assert.equal(other.question, undefined)
  }
})

test('a voter with an empty disk does not ask the oracle, unless the administrator has marked it as new', () => {
  // Epoch files may have outlived the log.
  for (const epoch of [0, 1]) {
    const member = new Member(2, {}, zxid(0n), epoch)
    member.alarm(AlarmName.notify)
    assert.equal(member.question, undefined)
  }
  const trusted = new Member(2, { isEmptyTrusted: true }, zxid(0n))
  trusted.alarm(AlarmName.notify)
  trusted.answer(true)
  assert.equal(trusted.role, 'leading')
})

test('an answer counts only for the latest question', () => {
  const member = new Member(2)
  member.alarm(AlarmName.notify)
  const first = member.question
  member.answer(false)
  member.answer(true, first)
  assert.equal(member.role, 'looking')
})

test('with an oracle, a voter follows the other one even if that leads alone', () => {
  const member = new Member(2)
  member.hear(2, SenderState.leading)
  assert.equal(member.role, 'following')
  const ordinary = new Member(2, { hasOracle: false })
  ordinary.hear(2, SenderState.leading)
  assert.equal(
    ordinary.role,
    'looking',
    'without an oracle, a leader needs the votes of a majority',
  )
})

test('if the other voter connects while the oracle is asked, the answer has no effect', () => {
  const member = new Member(2)
  member.hear(1, SenderState.looking)
  assert.equal(member.role, 'leading')
  member.alarm(AlarmName.tick, 2)
  const { question } = member
  member.admit()
  assert.equal(member.peer.describe().phase, 'accepting')
  member.answer(true, question)
  assert.equal(member.role, 'leading')
  assert.equal(member.peer.describe().epoch, 2, 'the epoch of both voters')
})

test('a leader cannot continue alone in an epoch that it began with a follower', () => {
  const member = new Member(2)
  member.hear(1, SenderState.looking)
  member.admit()
  member.persist()
  assert.equal(member.peer.describe().phase, 'promises')
  member.step({ on: 'linkDown', link: 2 })
  member.alarm(AlarmName.tick, 2)
  member.answer(true)
  assert.equal(member.role, 'looking')
})
