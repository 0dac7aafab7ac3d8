import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Notification, SenderState } from '../../lib/wire/frames/notification.ts'
import { type PeerId, zxid } from '../../lib/wire/ids.ts'
import type { Effect } from './effects.ts'
import { AlarmName, type PeerInput } from './inputs.ts'
import { DEFAULT_ZAB_OPTIONS, type ZabOptions } from './options.ts'
import { Peer } from './peer.ts'
import { membership } from './testing/configs.ts'
import { emptyState } from './testing/state.ts'

const BASE = zxid(0n)
const STATE = emptyState(1)

class Member {
  readonly peer: Peer
  effects: Effect[] = []
  attempt = -1
  generation = -1

  constructor(me: PeerId, options: Partial<ZabOptions>) {
    const all = { ...DEFAULT_ZAB_OPTIONS, ...options, me }
    this.peer = new Peer(all, STATE, membership(3, 9))
    this.step({ on: 'start' })
  }

  step(input: PeerInput): void {
    this.effects = this.peer.step(input)
    for (const effect of this.effects) {
      if (effect.do === 'connect') this.attempt = effect.attempt
      if (effect.do === 'settle') this.generation = effect.generation
    }
  }

  /** The delay of the alarm that the last step has set. */
  alarm(name: AlarmName): number | undefined {
    const set = this.effects.findLast(effect => effect.do === 'setAlarm' && effect.name === name)
    return set?.do === 'setAlarm' ? set.afterMs : undefined
  }

  get notified(): boolean {
    return this.effects.some(effect => effect.do === 'notify')
  }

  /** Two voters report that member 1 leads. */
  observe(): void {
    for (const from of [1, 2]) {
      const state = from === 1 ? SenderState.leading : SenderState.following
      const vote = { leader: 1n, zxid: BASE, round: 1n, peerEpoch: 1n }
      const notification: Notification = {
        ...vote,
        state,
        version: 2,
        config: undefined,
        ensembleId: 0n,
      }
      this.step({ on: 'vote', from, notification })
    }
    assert.equal(this.peer.describe().role, 'observing')
  }

  settle(): void {
    this.step({ on: 'settled', generation: this.generation, state: STATE })
  }
}

test('a reconnected member gets the vote soon, even if the pauses between votes have become long', () => {
  const member = new Member(1, { maxNotificationMs: 60_000 })
  for (let i = 0; i < 6; i++) member.step({ on: 'alarm', name: AlarmName.notify })
  assert.equal(member.alarm(AlarmName.notify), 12_800)
  member.step({ on: 'peerUp', peer: 2 })
  assert.equal(member.alarm(AlarmName.notify), 200)
  member.step({ on: 'peerUp', peer: 3 })
  assert.equal(
    member.alarm(AlarmName.notify),
    undefined,
    'a second connection does not postpone it',
  )
  member.step({ on: 'alarm', name: AlarmName.notify })
  assert.ok(member.notified)
  assert.equal(member.alarm(AlarmName.notify), 400)
})

test('observers that lost their leader start their elections at different times', () => {
  const pauses = new Set<number>()
  for (let id = 4; id <= 12; id++) {
    const member = new Member(id, { observerElectionDelayMs: 200, connectRetryMs: [] })
    member.observe()
    member.step({ on: 'connectFailed', attempt: member.attempt })
    member.settle()
    const pauseMs = member.alarm(AlarmName.startElection)
    assert.ok(pauseMs !== undefined && pauseMs > 0 && pauseMs < 200, `${pauseMs}`)
    assert.ok(!member.notified)
    assert.equal(member.peer.describe().phase, 'looking')
    pauses.add(pauseMs)
    member.step({ on: 'alarm', name: AlarmName.startElection })
    assert.ok(member.notified)
    member.observe()
  }
  assert.ok(pauses.size > 5, [...pauses].join(' '))
})

test('voters do not pause before an election, nor do observers after a disk failure', () => {
  const voter = new Member(2, { observerElectionDelayMs: 200, connectRetryMs: [] })
  const vote = { leader: 3n, zxid: BASE, round: 1n, peerEpoch: 1n }
  const notification = {
    ...vote,
    state: SenderState.looking,
    version: 2,
    config: undefined,
    ensembleId: 0n,
  }
  voter.step({ on: 'vote', from: 3, notification })
  voter.step({ on: 'vote', from: 1, notification })
  assert.equal(voter.peer.describe().role, 'following')
  voter.step({ on: 'connectFailed', attempt: voter.attempt })
  voter.settle()
  assert.ok(voter.notified)
  const observer = new Member(4, { observerElectionDelayMs: 200, connectRetryMs: [] })
  observer.observe()
  observer.step({ on: 'connectFailed', attempt: observer.attempt })
  observer.settle()
  observer.step({ on: 'diskFailed', reason: 'test' })
  assert.ok(
    observer.effects.some(
      each => each.do === 'clearAlarm' && each.name === AlarmName.startElection,
    ),
  )
  observer.settle()
  assert.ok(observer.notified)
})

test('an observer that no follower accepts pauses after each round of attempts, then asks the leader', () => {
  const masters = { hasObserverMasters: true, observerReconnectDelayMs: 5000 }
  const member = new Member(4, { ...masters, connectRetryMs: [10, 10, 10, 10, 10, 10] })
  member.observe()
  const calls: string[] = []
  const waits: number[] = []
  for (let i = 0; i < 7; i++) {
    const call = member.effects.find(effect => effect.do === 'connect')
    calls.push(`${call?.to} ${call?.port}`)
    member.step({ on: 'connectFailed', attempt: member.attempt })
    waits.push(member.alarm(AlarmName.connect) ?? -1)
    member.step({ on: 'alarm', name: AlarmName.connect })
  }
  const turn = ['2 observerMaster', '3 observerMaster']
  assert.deepEqual(calls, [...turn, ...turn, ...turn, '1 quorum'])
  assert.deepEqual([waits[0], waits[2], waits[4]], [10, 10, 10])
  const pauses = [waits[1]!, waits[3]!, waits[5]!]
  assert.ok(
    pauses.every(ms => ms > 10 && ms < 5010),
    waits.join(' '),
  )
})
