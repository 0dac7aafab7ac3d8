import assert from 'node:assert/strict'
import { test } from 'node:test'
import { printMembership } from '../../../lib/wire/config-string.ts'
import { NO_VOTE, SenderState } from '../../../lib/wire/frames/notification.ts'
import { zxid } from '../../../lib/wire/ids.ts'
import { AlarmName } from '../inputs.ts'
import { MembershipTracker } from '../membership/membership-tracker.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { Peer } from '../peer.ts'
import { membership } from '../testing/configs.ts'
import { diskOf } from '../testing/disks.ts'
import { coreOf, voteFor } from '../testing/driver.ts'
import { emptyState } from '../testing/state.ts'
import { DiskSurvey } from './survey.ts'

const THREE = membership(3, 0)

test('a refused candidate gets another try once a person has chosen its disk', () => {
  const survey = new DiskSurvey(new MembershipTracker(THREE, THREE, false))
  const disk = diskOf('1a:9')
  const vote = { leader: 3n, zxid: disk.last, round: 1n, peerEpoch: 1n }
  survey.refuse({ ...vote, isEstablished: false, ensembleId: 0n }, true)
  survey.hear(3, disk)
  assert.equal(survey.hasRefused(vote, false), true)
  const recovery = { epoch: 500, timeMs: 0, replaced: [], voters: [], observers: [] }
  survey.hear(3, { ...disk, recovery })
  assert.equal(survey.hasRefused(vote, false), false)
})

test('voters that followed this member, and now have no candidate, prove no duplicate id', () => {
  const questionAfter = (hasNews: boolean): string | undefined => {
    const peer = new Peer({ ...DEFAULT_ZAB_OPTIONS, me: 3 }, emptyState(0), THREE)
    peer.step({ on: 'start' })
    const base = { zxid: zxid(0n), round: 7n, peerEpoch: 5n, version: 2, ensembleId: 0n }
    for (const from of [1, 2]) {
      const say = (state: SenderState, leader: bigint): unknown =>
        peer.step({ on: 'vote', from, notification: { ...base, state, leader, config: undefined } })
      say(SenderState.following, 3n)
      if (hasNews) say(SenderState.looking, NO_VOTE)
    }
    for (let i = 0; i < 20; i++) peer.step({ on: 'alarm', name: AlarmName.notify })
    return peer.describe().question?.kind
  }
  assert.deepEqual([questionAfter(false), questionAfter(true)], ['id is in use', undefined])
})

/** Members 1 and 3 look for a leader. Member 2 has newer data, and is away or has a leader. */
function questionBehind(holder: 'away' | 'following', turns = 10) {
  const options = { ...DEFAULT_ZAB_OPTIONS, me: 3, isEmptyTrusted: true }
  const peer = new Peer(options, emptyState(0), THREE)
  peer.step({ on: 'start' })
  const say = (from: number, terms: string, round: bigint, state: SenderState): void => {
    const disk = diskOf(terms)
    const vote = { leader: BigInt(from), zxid: disk.last, round, peerEpoch: 1n }
    const rest = { state, version: 2, ensembleId: disk.ensembleId, disk }
    peer.step({ on: 'vote', from, notification: { ...vote, ...rest, config: undefined } })
  }
  say(2, '1a:9', 0n, holder === 'away' ? SenderState.looking : SenderState.following)
  if (holder === 'away') peer.step({ on: 'peerDown', peer: 2 })
  for (let i = 0; i < turns; i++) {
    say(1, '1a:2', 2n, SenderState.looking)
    peer.step({ on: 'alarm', name: AlarmName.notify })
  }
  return peer.describe().question
}

test('voters that know of newer data on a voter that is away ask for its start, not for a choice', () => {
  const question = questionBehind('away')
  assert.equal(question?.kind, 'data is lost')
  assert.match(question.text, /the newest data is that of member 2, .* Start member 2 first/)
})

test('they wait a few seconds first, because the votes that they have heard may be outdated', () => {
  assert.equal(questionBehind('away', 4), undefined)
})

test('a voter that has fallen silent may hold the newer data of an observer', () => {
  const options = { ...DEFAULT_ZAB_OPTIONS, me: 3, isEmptyTrusted: true }
  const base = zxid(0x100000001n)
  const logged = { lastLogged: base, delivered: base, recent: { base, entries: [] } }
  const peer = new Peer(options, { ...emptyState(1), ...logged }, membership(3, 1))
  peer.step({ on: 'start' })
  const say = (from: number, terms: string, state: SenderState): void => {
    const disk = diskOf(terms)
    const vote = { leader: BigInt(from), zxid: disk.last, round: 1n, peerEpoch: 1n }
    const rest = { state, version: 2, ensembleId: disk.ensembleId, disk }
    peer.step({ on: 'vote', from, notification: { ...vote, ...rest, config: undefined } })
  }
  say(2, '1a:5', SenderState.leading)
  say(4, '1a:9', SenderState.looking)
  for (let i = 0; i < 10; i++) {
    say(1, '1a:2', SenderState.looking)
    peer.step({ on: 'alarm', name: AlarmName.notify })
  }
  assert.match(peer.describe().question?.text ?? '', /that of member 4, .* Start member 2 first/)
  peer.step({ on: 'peerDown', peer: 1 })
  peer.step({ on: 'alarm', name: AlarmName.notify })
  assert.equal(peer.describe().question, undefined, 'the other two voters may be serving by now')
})

test('newer data on a voter that has a leader is no question', () => {
  assert.equal(questionBehind('following'), undefined)
})

test('a report from before a new configuration raises no question until it is repeated', () => {
  const options = { ...DEFAULT_ZAB_OPTIONS, me: 3, isEmptyTrusted: true, isReconfigEnabled: true }
  const peer = new Peer(options, emptyState(0), THREE)
  peer.step({ on: 'start' })
  const say = (from: number, terms: string, config?: string): void => {
    const disk = diskOf(terms)
    const vote = { leader: BigInt(from), zxid: disk.last, round: 1n, peerEpoch: 1n }
    const rest = { state: SenderState.looking, version: 2, ensembleId: disk.ensembleId, disk }
    peer.step({ on: 'vote', from, notification: { ...vote, ...rest, config } })
  }
  const question = (): string | undefined => {
    for (let i = 0; i < 10; i++) peer.step({ on: 'alarm', name: AlarmName.notify })
    return peer.describe().question?.kind
  }
  for (const _ of [1, 2]) say(1, '1a:2')
  say(2, '1a:9', printMembership({ ...membership(3, 1), version: 0x100000005n }))
  peer.step({ on: 'peerDown', peer: 2 })
  assert.equal(question(), undefined)
  say(1, '1a:2')
  assert.equal(question(), 'data is lost')
})

test('a conflict with a member that stays out is no question for the others', () => {
  const questionWith = (staysOut: boolean): string | undefined => {
    const base = diskOf('1a:9').last
    const recent = { base, entries: [] }
    const state = { ...emptyState(1), lastLogged: base, delivered: base, committed: base, recent }
    const peer = new Peer({ ...DEFAULT_ZAB_OPTIONS, me: 3 }, state, THREE)
    peer.step({ on: 'start' })
    const disk = diskOf('2b:4', { differsFrom: [3], staysOut })
    const vote = { leader: NO_VOTE, zxid: disk.last, round: 1n, peerEpoch: 2n }
    const rest = { state: SenderState.looking, version: 2, ensembleId: 0n, disk }
    peer.step({ on: 'vote', from: 1, notification: { ...vote, ...rest, config: undefined } })
    for (let i = 0; i < 10; i++) peer.step({ on: 'alarm', name: AlarmName.notify })
    return peer.describe().question?.kind
  }
  assert.deepEqual([questionWith(false), questionWith(true)], ['histories conflict', undefined])
})

test('a member is of another ensemble only with another identity, history and address', () => {
  for (const [ensembleId, terms, address, expected] of [
    [0xcdn, '1b:9', 'other:2888', true],
    [0xcdn, '1b:9', 'host2:2999', true],
    [0xcdn, '1b:9', 'host2:2888', false],
    [0xcdn, '1b:9', '0.0.0.0:2888', false],
    [0xcdn, '1a:5', 'other:2888', false],
    [0xabn, '1b:9', 'other:2888', false],
  ] as const) {
    const config = printMembership(membership(5, 0)).replace('host2:2888', address)
    const vote = voteFor(2, 'looking', { config, ensembleId, disk: diskOf(terms) })
    assert.equal(coreOf().survey.isForeignMember(vote, diskOf('1a:9')), expected, address)
  }
})

test('a member says that it differs from a refused leader until either side has moved on', () => {
  for (const [isDifferent, terms, expected] of [
    [true, '1a:2', [2]],
    [true, '1a:3', []],
    [false, '1a:2', []],
  ] as const) {
    for (const end of ['onServing', 'onRecovery'] as const) {
      const core = coreOf()
      const { survey } = core
      survey.hear(2, diskOf(terms))
      core.stayOut({ ...voteFor(2), isEstablished: false }, 'refused', isDifferent)
      assert.deepEqual([survey.standing.differsFrom, survey.standing.staysOut], [expected, false])
      survey[end]()
      survey.addForeignMember(2)
      survey.hear(2, undefined)
      assert.deepEqual(
        [survey.hasConflicts, survey.question, survey.reports.size],
        [false, undefined, 0],
      )
    }
  }
})
