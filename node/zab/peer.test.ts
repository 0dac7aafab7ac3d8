import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { printMembership } from '../../lib/wire/config-string.ts'
import { NO_VOTE, type Notification, SenderState } from '../../lib/wire/frames/notification.ts'
import { makeZxid, type Zxid, zxid } from '../../lib/wire/ids.ts'
import {
  encodeAckEpoch,
  encodeLeaderInfo,
  encodeLearnerInfo,
  PacketType,
  type QuorumPacket,
} from '../../lib/wire/records/quorum.ts'
import type { Effect } from './effects.ts'
import { AlarmName, type DurableState, type PeerInput } from './inputs.ts'
import { DEFAULT_ZAB_OPTIONS } from './options.ts'
import { Peer } from './peer.ts'
import { membership, reconfigTxn } from './testing/configs.ts'

/** Zxids close to each other, so that some of them are consecutive. */
const anyZxid = fc
  .oneof(
    { weight: 8, arbitrary: fc.tuple(fc.nat(3), fc.nat(6)) },
    { weight: 1, arbitrary: fc.constantFrom([-1, 0] as [number, number], [0x7fffffff, 1]) },
  )
  .map(([epoch, counter]): Zxid => makeZxid(epoch, counter))

const config = { ...membership(4, 1), version: makeZxid(2, 3) as bigint }

const anyData = fc.oneof(
  fc.constant(null),
  fc.uint8Array({ maxLength: 40 }),
  fc.nat(4).map(epoch => encodeAckEpoch(epoch - 1)),
  fc.constant(encodeLeaderInfo(1)),
  fc.nat(6).map(id =>
    encodeLearnerInfo({
      serverId: BigInt(id - 1),
      protocolVersion: 0x10000,
      configVersion: 0n,
      features: id % 2,
      ensembleId: 0n,
    }),
  ),
  fc.constant(reconfigTxn(config)),
)

const anyPacket: fc.Arbitrary<QuorumPacket> = fc.record({
  type: fc.oneof(fc.constantFrom(...Object.values(PacketType)), fc.integer()),
  zxid: anyZxid,
  data: anyData,
  authinfo: fc.constant(null),
})

const wildNotification: fc.Arbitrary<Notification> = fc.record({
  state: fc.constantFrom(...Object.values(SenderState)),
  leader: fc.oneof(fc.bigInt({ min: -1n, max: 6n }), fc.constant(NO_VOTE)),
  zxid: anyZxid,
  round: fc.bigInt({ min: 0n, max: 5n }),
  peerEpoch: fc.bigInt({ min: 0n, max: 4n }),
  version: fc.constantFrom(0, 2),
  config: fc.constantFrom(undefined, 'nonsense', 'server.1=a:1:2\nversion=ffff'),
  ensembleId: fc.constantFrom(0n, 7n),
})

/** Votes that often agree, so that elections can end. */
const plausibleNotification: fc.Arbitrary<Notification> = fc.record({
  state: fc.constantFrom(SenderState.looking, SenderState.following, SenderState.leading),
  leader: fc.bigInt({ min: 1n, max: 3n }),
  zxid: fc.constant(makeZxid(1, 4)),
  round: fc.constant(1n),
  peerEpoch: fc.constant(1n),
  version: fc.constant(2),
  config: fc.constant(undefined),
  ensembleId: fc.constant(0n),
})

const anyNotification = fc.oneof(
  { weight: 1, arbitrary: wildNotification },
  { weight: 4, arbitrary: plausibleNotification },
)

/** Events that other members or the clock can cause. */
type Outside =
  | { readonly kind: 'packet'; readonly packet: QuorumPacket }
  | { readonly kind: 'vote'; readonly from: number; readonly notification: Notification }
  | { readonly kind: 'other'; readonly what: string }

const anyOutside: fc.Arbitrary<Outside> = fc.oneof(
  { weight: 8, arbitrary: anyPacket.map(packet => ({ kind: 'packet', packet }) as const) },
  {
    weight: 4,
    arbitrary: fc
      .tuple(fc.integer({ min: 0, max: 6 }), anyNotification)
      .map(([from, notification]) => ({ kind: 'vote', from, notification }) as const),
  },
  {
    weight: 6,
    arbitrary: fc
      .constantFrom('accept', 'connect', 'refuse', 'down', 'disk', 'alarms', 'snapshot', 'fail')
      .map(what => ({ kind: 'other', what }) as const),
  },
)

/** A correct environment for a peer, whatever other members send. */
class Shell {
  readonly peer: Peer
  readonly links = new Set<number>()
  readonly jobs: Effect[] = []
  readonly alarms = new Set<AlarmName>()
  attempt = -1
  #links = 0
  #state: DurableState

  constructor(me: number, last: Zxid) {
    const recent = { base: last, entries: [] }
    this.#state = { lastLogged: last, delivered: last, acceptedEpoch: 1, currentEpoch: 1, recent }
    const options = { ...DEFAULT_ZAB_OPTIONS, me, isReconfigEnabled: true, ackTimedEvery: 1 }
    this.peer = new Peer(options, this.#state, membership(3, 1))
    this.#step({ on: 'start' })
  }

  meet(outside: Outside): void {
    const [link = 0] = this.links
    if (outside.kind === 'packet') {
      const { packet } = outside
      if (packet.type !== PacketType.snap) this.#step({ on: 'packets', link, packets: [packet] })
    } else if (outside.kind === 'vote') {
      this.#step({ on: 'vote', from: outside.from, notification: outside.notification })
    } else {
      this.#other(outside.what, link)
    }
  }

  #other(what: string, link: number): void {
    if (what === 'accept') this.#step({ on: 'accepted', link: this.#open() })
    else if (what === 'connect') {
      this.#step({ on: 'connected', attempt: this.attempt, link: this.#open() })
    } else if (what === 'refuse') this.#step({ on: 'connectFailed', attempt: this.attempt })
    else if (what === 'down' && this.links.delete(link)) this.#step({ on: 'linkDown', link })
    else if (what === 'disk') this.#write()
    else if (what === 'snapshot' && this.links.has(link)) {
      this.#step({ on: 'snapshot', link, zxid: makeZxid(1, 5), continues: 'yes' })
    } else if (what === 'fail') {
      this.jobs.splice(0, this.jobs.length, ...this.jobs.filter(job => job.do === 'settle'))
      this.#step({ on: 'diskFailed', reason: 'test' })
    } else if (what === 'alarms') {
      const rung = Array.from(this.alarms)
      this.alarms.clear()
      for (const name of rung) {
        this.#step({ on: 'alarm', name })
      }
    }
  }

  #open(): number {
    this.links.add(++this.#links)
    return this.#links
  }

  #write(): void {
    for (const job of this.jobs.splice(0)) {
      if (job.do === 'settle') {
        const { lastLogged } = this.#state
        const recent = { base: lastLogged, entries: [] }
        const state = { ...this.#state, delivered: lastLogged, recent }
        this.#step({ on: 'settled', generation: job.generation, state })
      } else if (job.do === 'append') {
        this.#logged(job.entries.at(-1)!.zxid)
        this.#step({ on: 'durable', upTo: job.entries.at(-1)!.zxid, isQuick: true })
      } else if (job.do === 'persist') {
        for (const step of job.steps) {
          if (step.step === 'append') this.#logged(step.entries.at(-1)!.zxid)
          else if (step.step === 'truncate') this.#logged(step.log)
          else if (step.step === 'install') this.#logged(step.zxid)
          else if (step.step === 'reset') this.#logged(zxid(0n))
          else if (step.step === 'acceptedEpoch') {
            assert.ok(step.epoch >= this.#state.acceptedEpoch, 'acceptedEpoch never decreases')
            this.#state = { ...this.#state, acceptedEpoch: step.epoch }
          } else if (step.step === 'currentEpoch') {
            assert.ok(step.epoch <= this.#state.acceptedEpoch, 'currentEpoch was accepted before')
            this.#state = { ...this.#state, currentEpoch: step.epoch }
          }
        }
        this.#step({ on: 'persisted', token: job.token })
      }
    }
  }

  #logged(lastLogged: Zxid): void {
    this.#state = { ...this.#state, lastLogged }
  }

  #step(input: PeerInput): void {
    for (const effect of this.peer.step(input)) {
      if (effect.do === 'append' || effect.do === 'persist') this.jobs.push(effect)
      else if (effect.do === 'settle') this.jobs.push(effect)
      else if (effect.do === 'connect') this.attempt = effect.attempt
      else if (effect.do === 'close') this.links.delete(effect.link)
      else if (effect.do === 'setAlarm') this.alarms.add(effect.name)
      else if (effect.do === 'clearAlarm') this.alarms.delete(effect.name)
    }
  }
}

test('no input from other members makes a peer throw or violate its own rules', {
  tags: ['slow'],
}, () => {
  const reached = new Set<string>()
  fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 5 }),
      fc.oneof(
        fc.constant(makeZxid(1, 4)),
        anyZxid.filter(last => last < makeZxid(3, 0)),
      ),
      fc.array(anyOutside, { maxLength: 80 }),
      (me, last, events) => {
        const shell = new Shell(me, last)
        for (const event of events) {
          shell.meet(event)
          reached.add(shell.peer.describe().phase)
        }
      },
    ),
    { numRuns: 3000 },
  )
  for (const phase of ['looking', 'settling', 'discovery', 'connecting', 'accepting']) {
    assert.ok(reached.has(phase), `${phase} of ${[...reached].join(' ')}`)
  }
})

const LAST = makeZxid(1, 4)
const DISK: Outside = { kind: 'other', what: 'disk' }

function packetOf(type: number, z: Zxid, data: Uint8Array | null): Outside {
  return { kind: 'packet', packet: { type, zxid: z, data, authinfo: null } }
}

function voteOf(from: number, state: SenderState): Outside {
  const base = {
    leader: 3n,
    zxid: LAST,
    round: 1n,
    peerEpoch: 1n,
    version: 2,
    config: undefined,
    ensembleId: 0n,
  }
  return { kind: 'vote', from, notification: { ...base, state } }
}

/** Member 1 joins a correct leader and serves. */
const LEARNER_WAY: readonly Outside[] = [
  voteOf(2, SenderState.following),
  voteOf(3, SenderState.leading),
  { kind: 'other', what: 'connect' },
  packetOf(PacketType.leaderInfo, makeZxid(2, 0), encodeLeaderInfo(1)),
  DISK,
  packetOf(PacketType.diff, LAST, null),
  packetOf(PacketType.newLeader, makeZxid(2, 0), null),
  DISK,
  packetOf(PacketType.upToDate, zxid(-1n), null),
  packetOf(PacketType.proposal, makeZxid(2, 1), new Uint8Array(8)),
  DISK,
  packetOf(PacketType.commit, makeZxid(2, 1), null),
]

const ME = {
  serverId: 1n,
  protocolVersion: 0x10000,
  configVersion: 0n,
  features: 1,
  ensembleId: 0n,
}

/** Member 3 is elected, and a correct follower establishes it. */
const LEADER_WAY: readonly Outside[] = [
  voteOf(1, SenderState.looking),
  voteOf(2, SenderState.looking),
  { kind: 'other', what: 'accept' },
  packetOf(PacketType.followerInfo, makeZxid(1, 0), encodeLearnerInfo(ME)),
  DISK,
  packetOf(PacketType.ackEpoch, LAST, encodeAckEpoch(1)),
  DISK,
  packetOf(PacketType.ack, makeZxid(2, 0), null),
  packetOf(PacketType.ack, makeZxid(2, 0), null),
  packetOf(PacketType.ping, zxid(0n), new Uint8Array(0)),
]

function garbageOnTheWay(me: number, way: readonly Outside[]): Set<string> {
  const reached = new Set<string>()
  fc.assert(
    fc.property(fc.nat(way.length), fc.array(anyOutside, { maxLength: 12 }), (point, events) => {
      const shell = new Shell(me, LAST)
      for (const event of way.slice(0, point)) shell.meet(event)
      reached.add(shell.peer.describe().phase)
      for (const event of events) shell.meet(event)
      for (const event of way.slice(point)) shell.meet(event)
    }),
    { numRuns: 3000 },
  )
  return reached
}

test("random input at any point of a learner's start", { tags: ['slow'] }, () => {
  const reached = garbageOnTheWay(1, LEARNER_WAY)
  for (const phase of ['promising', 'promised', 'syncing', 'logging', 'acked', 'serving']) {
    assert.ok(reached.has(phase), `${phase} of ${[...reached].join(' ')}`)
  }
})

test("random input at any point of a leader's start", { tags: ['slow'] }, () => {
  const reached = garbageOnTheWay(3, LEADER_WAY)
  for (const phase of ['discovery', 'promises', 'synchronisation', 'established']) {
    assert.ok(reached.has(phase), `${phase} of ${[...reached].join(' ')}`)
  }
})

test('an ack for a zxid that was never proposed is ignored', () => {
  const shell = new Shell(3, LAST)
  for (const event of LEADER_WAY) shell.meet(event)
  // The zxid is after the last one of the former epoch and before the first one of this epoch.
  shell.meet(packetOf(PacketType.ack, makeZxid(1, 5), null))
  assert.equal(shell.peer.describe().phase, 'established')
})

test('a member uses a configuration that it learned from a vote, but does not send it to others', () => {
  const options = { ...DEFAULT_ZAB_OPTIONS, me: 1, isReconfigEnabled: true }
  const last = makeZxid(1, 4)
  const epochs = { acceptedEpoch: 1, currentEpoch: 1 }
  const state = { ...epochs, lastLogged: last, delivered: last, recent: undefined }
  const peer = new Peer(options, state, membership(3, 0))
  peer.step({ on: 'start' })
  const heard = printMembership({ ...membership(4, 0), version: makeZxid(1, 5) })
  const vote = {
    leader: 2n,
    zxid: last,
    round: 1n,
    peerEpoch: 1n,
    version: 2,
    config: heard,
    ensembleId: 0n,
  }
  const notification = { ...vote, state: SenderState.looking }
  const effects = peer.step({ on: 'vote', from: 2, notification })
  const told = effects.filter(effect => effect.do === 'notify')
  assert.equal(peer.describe().committedConfig.members.length, 4)
  assert.deepEqual(
    told.map(({ to }) => to),
    [[2, 3, 4]],
  )
  assert.doesNotMatch(told[0]?.notification.config ?? '', /server\.4/)
})

test('a restarted member does not lead because of late votes from its earlier term', () => {
  const options = { ...DEFAULT_ZAB_OPTIONS, me: 3 }
  const last = makeZxid(1, 4)
  const epochs = { acceptedEpoch: 1, currentEpoch: 1 }
  const state = { ...epochs, lastLogged: last, delivered: last, recent: undefined }
  const peer = new Peer(options, state, membership(3, 0))
  peer.step({ on: 'start' })
  const vote = { version: 2, config: undefined, ensembleId: 0n, round: 1n, peerEpoch: 1n }
  const { following, leading } = SenderState
  // The first election of this ensemble was also round 1, when all logs were empty.
  const late = { ...vote, leader: 3n, zxid: zxid(0n), state: following }
  for (const from of [1, 2]) peer.step({ on: 'vote', from, notification: late })
  assert.equal(peer.describe().role, 'looking')
  const present = { ...vote, leader: 2n, zxid: last }
  peer.step({ on: 'vote', from: 1, notification: { ...present, state: following } })
  peer.step({ on: 'vote', from: 2, notification: { ...present, state: leading } })
  assert.equal(peer.describe().role, 'following')
})

test('a commit between two epochs, which names no transaction, ends the role', () => {
  const shell = new Shell(1, LAST)
  const garbage = [
    packetOf(PacketType.proposal, makeZxid(3, 1), new Uint8Array(8)),
    packetOf(PacketType.commit, makeZxid(2, 0), null),
  ]
  for (const event of [...LEARNER_WAY.slice(0, 6), ...garbage, ...LEARNER_WAY.slice(6, 9)]) {
    shell.meet(event)
  }
  assert.equal(shell.peer.describe().role, 'looking')
})
